"""Which weights may answer a request: a tenant's digests, each alone or bound to the name of a model."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Self

from mythos.errors import InputError
from mythos.units import Digest


@dataclass(frozen=True, slots=True)
class AllowedWeights:
    """The weights that a tenant accepts.

    Attributes:
        bare: digests that may answer under every name that is not bound.
        bound: pairs of a name and a digest. Only its own digests may answer under such a name.
    """

    bare: tuple[str, ...] = ()
    bound: tuple[tuple[str, str], ...] = ()

    @classmethod
    def parse(cls, demands: Iterable[Digest | str]) -> Self:
        """Read demands of the forms `DIGEST` and `NAME=DIGEST`, or raise `InputError`."""
        bare: list[str] = []
        bound: list[tuple[str, str]] = []

        for demand in demands:
            name, separator, text = str(demand).rpartition("=")
            digest = str(Digest.parse(text))
            if not separator:
                bare.append(digest)
            elif name:
                bound.append((name, digest))
            else:
                raise InputError("the model's name is missing", expected="NAME=DIGEST", found=str(demand))

        return cls(tuple(bare), tuple(bound))

    @property
    def digests(self) -> tuple[str, ...]:
        """Every digest, under whatever name."""
        return (*self.bare, *(digest for _, digest in self.bound))

    def binds(self, name: str) -> bool:
        """Tell whether a name has digests of its own."""
        return any(bound_name == name for bound_name, _ in self.bound)

    def under(self, name: str) -> tuple[str, ...]:
        """Return the digests that may answer a request for this model, which may be named by its digest."""
        if name in self.digests:
            return (name,)

        bound_digests = tuple(digest for bound_name, digest in self.bound if bound_name == name)
        return bound_digests or self.bare
