"""Signs and verifies packs: files of updated legal rules that are distributed apart from releases.

A pack's first line is a DSSE envelope with a `law-pack` statement, whose subject is the digest of the body.
The body is a JSON object with the text of each YAML file by name. It is parsed only after verification.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import date
from typing import Final

from mythos._base import strict_json
from mythos.errors import MythosError, RegimeError
from mythos.evidence.note import SigningKey, VerifyKey
from mythos.evidence.statement import Envelope, Statement, Subject, predicate_type
from mythos.regimes.pack import Edition, Pack, amended, shipped
from mythos.regimes.parsing import read
from mythos.regimes.scalar import day
from mythos.units import Digest, Instant

ACT: Final = "law-pack"
MAX_BYTES: Final = 16 << 20
_FETCH_AGAIN: Final = "Get the file again from its publisher. The installed law stays."


@dataclass(frozen=True, slots=True)
class Signed:
    """A pack's file, split into envelope and body but not yet verified."""

    envelope: Envelope
    body: bytes

    @classmethod
    def of(
        cls,
        files: Mapping[str, str],
        title: str,
        now: Instant,
        key: SigningKey,
        reviewed_to: date | None = None,
    ) -> Signed:
        """Date and sign some files, given by name and text.

        `reviewed_to` also signs that these files and the rules which this release ships were reviewed.
        """
        body = json.dumps(dict(files), ensure_ascii=False, indent=0, sort_keys=True).encode()
        subject = Subject(title, Digest.of(body))

        predicate = {"issuedAt": str(now)}
        if reviewed_to:
            predicate["reviewedTo"] = str(reviewed_to)
            predicate["reviewedLaw"] = str(shipped().digest)

        statement = Statement((subject,), predicate_type(ACT), predicate)
        return cls(Envelope.sign(statement, key), body)

    @classmethod
    def parse(cls, data: bytes) -> Signed:
        """Split a file into envelope and body.

        Raises:
            RegimeError: it carries no signature.
        """
        first_line, _, body = data.partition(b"\n")
        try:
            return cls(Envelope.parse(first_line.rstrip(b"\r")), body)
        except MythosError as error:
            raise RegimeError(
                "the pack is not signed",
                expected="a file made by `mythos regimes pack build`",
                found=error.message,
                code="pack_unsigned",
            ) from error

    def cosigned(self, key: SigningKey) -> Signed:
        """Add a signature, for a trust root that asks for several."""
        return replace(self, envelope=self.envelope.add_signature(key))

    def to_bytes(self) -> bytes:
        """Return the file's content."""
        return self.envelope.to_bytes() + b"\n" + self.body

    def edition(self, keys: Iterable[VerifyKey]) -> Edition:
        """Verify the file against its publishers' keys, and return what they signed.

        A review counts only if it was of the very rules that this release ships.

        Raises:
            RegimeError: none of the keys signed it, or it was altered.
        """
        try:
            signers = self.envelope.verify(keys)
        except MythosError as error:
            raise RegimeError("the pack was altered", advice=_FETCH_AGAIN, code="pack_altered") from error
        if not signers:
            raise unknown_publisher(self.envelope.signers)

        statement = self.envelope.statement()
        if statement.predicate_type != predicate_type(ACT) or len(statement.subjects) != 1:
            raise RegimeError(
                "what was signed is not a pack of law", advice=_FETCH_AGAIN, code="pack_unsigned"
            )
        if statement.subjects[0].digest != Digest.of(self.body):
            raise RegimeError("the pack was altered", advice=_FETCH_AGAIN, code="pack_altered")

        issued_at = Instant.parse(str(statement.predicate.get("issuedAt")))
        edition = Edition(statement.subjects[0].name, signers, issued_at)

        if "reviewedTo" not in statement.predicate:
            return edition
        if statement.predicate.get("reviewedLaw") != str(shipped().digest):
            return replace(edition, reviewed_other_law=True)
        return replace(edition, reviewed_to=day(statement.predicate["reviewedTo"], "the pack's reviewedTo"))

    def open(self, keys: Iterable[VerifyKey]) -> Pack:
        """Verify the file, and return the shipped law amended by the rules in the file."""
        edition = self.edition(keys)
        try:
            files: dict[str, str] = read(dict[str, str], strict_json.loads(self.body), "the pack")
        except ValueError as error:
            raise RegimeError("the pack's content is not JSON", advice=_FETCH_AGAIN) from error

        return amended({name: text.encode() for name, text in files.items()}, edition)


def unknown_publisher(signers: Iterable[str]) -> RegimeError:
    """Build the error for a pack whose signers may not publish law."""
    return RegimeError(
        "the trust root does not name this publisher of law",
        found=", ".join(signers)[:200],
        advice="If they may publish: mythos trust add NAME --role counsel --out next.json; sign and publish.",
        code="pack_publisher",
    )
