"""The base exception and the errors of proofs. The stand-alone verifier ships this module.

Import them from `mythos.errors`, which shows the whole tree. They are in a separate file because trust roots
pin the verifier's digest: adding an error for another package must not change the verifier's bytes.
"""

from __future__ import annotations


class MythosError(Exception):
    """The root of every exception Mythos raises.

    Args:
        message: one sentence, what is wrong.
        expected: what should have been there.
        found: what was there instead. Never a secret.
        advice: what the reader can do now.
        code: a stable machine-readable name; the class name in snake case when not given.
    """

    exit_status: int = 3

    def __init__(
        self, message: str, *, expected: str = "", found: str = "", advice: str = "", code: str = ""
    ) -> None:
        super().__init__(message)
        self.message = message
        self.expected = expected
        self.found = found
        self.advice = advice
        self.code = code or _snake_case(type(self).__name__.removesuffix("Error"))

    def __str__(self) -> str:
        parts = [self.message]
        if self.expected:
            parts.append(f"expected {self.expected}")
        if self.found:
            parts.append(f"found {self.found}")

        text = "; ".join(parts)
        return f"{text}. {self.advice}" if self.advice else text


def _snake_case(name: str) -> str:
    """Turn a name such as `NotTrusted` into `not_trusted`, which is the default code of that error."""
    pieces = [f"_{letter.lower()}" if letter.isupper() else letter for letter in name]
    return "".join(pieces).lstrip("_")


class InputError(MythosError):
    """The call or its input is wrong."""

    exit_status = 2


class FormatError(InputError):
    """A file is not in the format it should have."""


class EvidenceError(MythosError):
    """A proof is invalid."""

    exit_status = 1


class MalformedError(EvidenceError):
    """Bytes that are not in canonical form."""


class NotIncludedError(EvidenceError):
    """An inclusion proof is invalid (RFC 6962 section 2.1.1)."""


class InconsistentError(EvidenceError):
    """A fork, a rollback, or an invalid consistency proof (RFC 6962 section 2.1.2)."""


class BadSignatureError(EvidenceError):
    """A signature by a known key does not verify."""


class NotTrustedError(EvidenceError):
    """No key that the trust root names for this act signed it."""


class QuorumError(EvidenceError):
    """Too few witnesses cosigned."""


class ClockError(EvidenceError):
    """A time lies in the future, or a clock went backwards."""


class NoTrustError(EvidenceError):
    """The reader holds no policy; a policy that arrives with the evidence is never used."""


class QuotaError(EvidenceError):
    """A signer sent too much, or an entry is too large."""
