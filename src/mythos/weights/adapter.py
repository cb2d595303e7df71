"""An adapter's lineage: the digests of its base model, training data and settings.

The document is one of the adapter's files, so the adapter's own digest covers it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, Self

from mythos.errors import DigestError, EvidenceError, FormatError, InputError
from mythos.evidence.canonical_json import canonical, fields, parse_canonical, text
from mythos.units import Digest

LINEAGE: Final = "lineage.json"
ADAPTER: Final = "adapter.gguf"
"""The adapter's matrices in the format that llama.cpp reads."""


@dataclass(frozen=True, slots=True)
class Lineage:
    """lineage.json of an adapter."""

    name: str
    base: Digest
    data: Digest
    configuration: Digest

    def to_bytes(self) -> bytes:
        """Serialise it as canonical JSON."""
        document = {
            "name": self.name,
            "base": str(self.base),
            "data": str(self.data),
            "configuration": str(self.configuration),
        }
        return canonical(document)

    @classmethod
    def parse(cls, data: bytes) -> Self:
        """Parse lineage.json, or raise `FormatError`."""
        try:
            document = fields(parse_canonical(data), "base", "configuration", "data", "name", what=LINEAGE)
            texts = {name: text(value, what=name) for name, value in document.items()}
            return cls(
                name=texts["name"],
                base=Digest.parse(texts["base"]),
                data=Digest.parse(texts["data"]),
                configuration=Digest.parse(texts["configuration"]),
            )
        except (EvidenceError, InputError) as error:
            raise FormatError("not a valid adapter lineage", found=str(error)[:200]) from error

    def check_base(self, base: Digest) -> None:
        """Raise `DigestError` if the adapter was trained on another base."""
        if self.base != base:
            raise DigestError("the adapter is for another base", expected=str(self.base), found=str(base))
