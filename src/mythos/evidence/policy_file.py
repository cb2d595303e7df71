"""Read a trust policy: the log, the witnesses and the root keys that a reader trusts (protocol 5.1).

The policy is a C2SP tlog-policy (5ba5ee8, 2026-07-22) with two more kinds of line: `root VKEY` names a key
that may sign the first trust root, `threshold K` how many of them must. It never arrives with the evidence.

    log mythos.example/log+5d1f…+AX…
    witness regulator regulator+3e…+BM…
    witness host host-witness+91…+BK…
    group both all regulator host
    quorum both
    root owner+7c…+AY…
    threshold 1
"""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import dataclass
from typing import Any, Final, Self

from mythos.evidence.note import VerifyKey, decimal
from mythos.evidence.trust_fields import read_key
from mythos.proof_errors import FormatError, MalformedError

MAX_POLICY: Final = 1 << 20
"""The size of the largest policy that is read, in bytes."""

_CONTROL_CHARACTER: Final = re.compile(rb"[\x00-\x08\x0b-\x1f\x7f]")
"""Any ASCII control character but the tab and the line feed."""

_WORD: Final = re.compile(r"[^ \t]+")


@dataclass(frozen=True, slots=True)
class Group:
    """`threshold` of `members` (witnesses or groups) count as this group."""

    threshold: int
    members: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Policy:
    """The logs, witnesses, quorum and root keys a reader trusts; `addresses` are URLs by key id."""

    logs: tuple[VerifyKey, ...]
    witnesses: dict[str, VerifyKey]
    groups: dict[str, Group]
    quorum: str
    roots: tuple[VerifyKey, ...]
    threshold: int
    addresses: dict[str, str]

    @classmethod
    def parse(cls, data: bytes | str) -> Self:
        """Read a policy file.

        Raises:
            FormatError: a line is invalid, uses an undefined name or repeats a key. The message gives the
                line.
        """
        try:
            return cls(**_PolicyReader().read(data))
        except MalformedError as error:
            raise FormatError(f"no trust policy can be read: {error}") from error

    def met(self, cosigners: Collection[VerifyKey]) -> bool:
        """Tell whether these witnesses satisfy the policy's quorum."""
        # Protocol 5.1: `quorum none` is always satisfied.
        return self.quorum == "none" or self._is_satisfied(self.quorum, frozenset(cosigners))

    def _is_satisfied(self, name: str, cosigners: frozenset[VerifyKey]) -> bool:
        """Tell whether the named witness cosigned, or enough members of the named group are satisfied."""
        if name in self.witnesses:
            return self.witnesses[name] in cosigners

        group = self.groups[name]
        satisfied_members = sum(self._is_satisfied(member, cosigners) for member in group.members)
        return satisfied_members >= group.threshold


class _PolicyReader:
    """Reads a policy line by line; later lines may only use names of earlier ones."""

    def __init__(self) -> None:
        self.logs: list[VerifyKey] = []
        self.roots: list[VerifyKey] = []
        self.witnesses: dict[str, VerifyKey] = {}
        self.groups: dict[str, Group] = {}
        self.members: set[str] = set()
        self.addresses: dict[str, str] = {}
        self.quorum: str | None = None
        self.threshold: int | None = None

    def read(self, data: bytes | str) -> dict[str, Any]:
        """Read a whole policy, and return the arguments of `Policy`."""
        for number, line in enumerate(_decode_policy(data).split("\n"), start=1):
            # Protocol 5.1: empty lines, and lines that begin with `#`, are ignored.
            words = _WORD.findall(line)
            if not words or words[0].startswith("#"):
                continue

            try:
                self._read_line(words)
            except MalformedError as error:
                raise MalformedError(f"policy line {number}: {error}") from error

        self._check_complete()
        return {
            "logs": tuple(self.logs),
            "witnesses": self.witnesses,
            "groups": self.groups,
            "quorum": self.quorum,
            "roots": tuple(self.roots),
            # Only a policy without root keys has no threshold, and it accepts no trust root at all.
            "threshold": self.threshold or 0,
            "addresses": self.addresses,
        }

    def _check_complete(self) -> None:
        """Refuse a policy without a quorum, or whose `root` and `threshold` lines do not fit each other."""
        # Protocol 5.1: a policy has exactly one `quorum` line.
        if self.quorum is None:
            raise MalformedError(
                "the policy has no quorum line", advice="Add `quorum NAME` or `quorum none`."
            )

        # Protocol 5.1: it has exactly one `threshold` line if it has `root` lines.
        lacks_threshold = self.threshold is None and len(self.roots) > 0
        lacks_roots = self.threshold is not None and self.threshold > len(self.roots)
        if lacks_threshold or lacks_roots:
            raise MalformedError(
                "the policy's threshold does not fit its root keys",
                expected=f"`threshold K` with K from 1 to {len(self.roots)}",
                found=str(self.threshold),
            )

    def _read_line(self, words: list[str]) -> None:
        """Read one of the kinds of line in the table of protocol 5.1."""
        match words:
            case ["log", vkey, *url] if len(url) < 2:
                self.logs.append(self._read_key(vkey, self.logs, url))

            case ["witness", name, vkey, *url] if len(url) < 2:
                key = self._read_key(vkey, self.witnesses.values(), url, cosigner=True)
                self._require_unused(name)
                self.witnesses[name] = key

            case ["group", name, count, *members] if members:
                self._read_group(name, count, members)

            case ["quorum", name] if self.quorum is None:
                if name != "none":
                    self._require_defined(name)
                self.quorum = name

            case ["root", vkey]:
                self.roots.append(self._read_key(vkey, self.roots, url=[]))

            case ["threshold", count] if self.threshold is None:
                self.threshold = decimal(count, what="threshold")
                if self.threshold == 0:
                    raise MalformedError("a threshold of nobody", expected="at least 1")

            case _:
                raise MalformedError("not a policy line", found=" ".join(words)[:80])

    def _read_key(
        self, vkey: str, others: Collection[VerifyKey], url: list[str], *, cosigner: bool = False
    ) -> VerifyKey:
        """Parse a key that must differ from the `others` of its kind, and note its URL if it has one.

        A key that was listed twice could count twice towards a quorum or a threshold.
        """
        key = read_key(vkey, cosigner=cosigner)
        if any(other.public == key.public for other in others):
            raise MalformedError("a public key appears twice", found=key.id)

        if url:
            self.addresses[key.id] = url[0]
        return key

    def _read_group(self, name: str, count: str, members: list[str]) -> None:
        """Define a group of earlier witnesses or groups. `count` is a number, `any` or `all`."""
        self._require_unused(name)

        for member in members:
            # `none` is reserved for `quorum none`. A member that is named twice could count twice.
            if member == "none" or member in self.members:
                raise MalformedError("a name can be a member of only one group, once", found=member)
            self._require_defined(member)
            self.members.add(member)

        if count == "any":
            threshold = 1
        elif count == "all":
            threshold = len(members)
        else:
            threshold = decimal(count, what="threshold")
        if not 1 <= threshold <= len(members):
            raise MalformedError("no such threshold", expected=f"1 to {len(members)}", found=count)

        self.groups[name] = Group(threshold, tuple(members))

    def _require_unused(self, name: str) -> None:
        """Refuse a new witness or group whose name is reserved or already defined."""
        if name == "none" or name in self.witnesses or name in self.groups:
            raise MalformedError("the name is taken", found=name)

    def _require_defined(self, name: str) -> None:
        """Refuse a name that no earlier line gave to a witness or a group."""
        if name not in self.witnesses and name not in self.groups:
            raise MalformedError("this name is not defined on an earlier line", found=name)


def _decode_policy(data: bytes | str) -> str:
    """Return a policy as text, unless it is too large or has a control character."""
    # The format allows any bytes above ASCII, so those that are not UTF-8 are carried along.
    encoded = data.encode(errors="surrogateescape") if isinstance(data, str) else data

    if len(encoded) > MAX_POLICY:
        raise MalformedError("the policy is too large", expected=f"at most {MAX_POLICY} bytes")
    if _CONTROL_CHARACTER.search(encoded):
        raise MalformedError("a control character", advice="Save it with LF line endings.")

    return encoded.decode(errors="surrogateescape")
