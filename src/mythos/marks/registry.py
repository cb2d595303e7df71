"""The owner's watermark registry: one secret, and a small record of each marked copy that was sealed."""

from __future__ import annotations

import secrets
import shutil
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from mythos._base.files import locked_folder, private_folder, read_private, write_private
from mythos.errors import FormatError, InputError, MalformedError
from mythos.evidence.canonical_json import canonical, parse_canonical
from mythos.evidence.predicates.codec import Record
from mythos.evidence.stores import read_secret
from mythos.evidence.stores.keystore import write_secret
from mythos.marks.code import SCHEME, Code
from mythos.units import Digest

_SECRET_BYTES: Final = 32


@dataclass(frozen=True, slots=True)
class Copy(Record):
    """A sealed copy.

    Attributes:
        weights: its own digest.
        original: the digest of the model that it was made from.
        tensors: the digest of that model's weight files alone, from which the mark is derived.
        key: identifies the secret, so that a wrong one is not mistaken for an absent mark.
        drafts: whether it has the original's draft models.
    """

    hub: str
    name: str
    weights: Digest
    original: Digest
    tensors: Digest
    key: Digest
    drafts: bool = False


def key_id(code: Code) -> Digest:
    """A digest that identifies the scheme and the secret without revealing the secret."""
    return Digest.of(SCHEME.encode() + code.secret)


class Registry:
    """The folder `marks` in a party's private folder."""

    def __init__(self, party: Path) -> None:
        self._path = party / "marks"
        self._secret = self._path / "secret"

    def code(self, tensors: Digest) -> Code:
        """The code of the original whose weight files have this digest."""
        if not self._secret.exists():
            raise InputError(
                "this home has no secret for marks",
                expected=str(self._secret),
                advice="Use the --home in which `mythos seal --mark` ran, or restore it from a backup.",
            )
        code = Code(read_secret(self._secret), tensors)
        if len(code.secret) != _SECRET_BYTES or any(copy.key != key_id(code) for copy in self.copies()):
            raise FormatError(
                f"{self._secret} is not the secret that marked the copies", advice="Restore it from a backup."
            )
        return code

    def copies(self) -> list[Copy]:
        """All copies, by model and hub."""
        copies: list[Copy] = []
        for path in self._path.glob("*.json"):
            try:
                copies.append(Copy.from_dict(parse_canonical(read_private(path), 1 << 16)))
            except MalformedError as error:
                raise FormatError(f"{path} is damaged", advice="Restore it from a backup.") from error
        return sorted(copies, key=lambda copy: (copy.name, copy.hub))

    def copies_from(self, fingerprint: Digest) -> list[Copy]:
        """The copies whose original was recorded with this fingerprint."""
        return [copy for copy in self.copies() if self._fingerprint_path(copy, fingerprint).exists()]

    def add(self, copy: Copy, fingerprint: Digest) -> None:
        """Record a copy durably, with the fingerprint by which its original is recognised quickly."""
        write_private(self._fingerprint_path(copy, fingerprint), b"")
        write_private(self._path / f"{copy.weights.hex}.json", canonical(copy.to_dict()))

    def prepare(self) -> None:
        """Create the secret on first use."""
        with locked_folder(private_folder(self._path)):
            if not self._secret.exists() and not self.copies():
                write_secret(self._secret, secrets.token_bytes(_SECRET_BYTES))

        # Up to release 0.4.0, a seal that was killed left a plain copy of the model here.
        shutil.rmtree(self._path / "run", ignore_errors=True)

    def _fingerprint_path(self, copy: Copy, fingerprint: Digest) -> Path:
        return self._path / f"{copy.original.hex}.{fingerprint.hex}.fingerprint"
