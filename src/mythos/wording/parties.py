"""Name parties by their organisations, and countries by their names. Key names and codes come after."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Self

from mythos.evidence.oversight import key_name
from mythos.evidence.trust import Trust
from mythos.texts import TEXTS, Phrase, phrase


class PartyNames:
    """The organisation of each key and hub, by its name. A later trust root overrides an earlier one."""

    def __init__(self, organisations: Mapping[str, str], witnesses: Mapping[str, str]) -> None:
        self._organisations = organisations
        self._witnesses = witnesses

    @classmethod
    def of(cls, roots: Iterable[Trust], hubs: Mapping[str, str] | None = None) -> Self:
        """Collect the names from trust roots. `hubs` has the organisations of hubs as grants name them."""
        organisations = dict(hubs or {})
        witnesses: dict[str, str] = {}
        for root in roots:
            organisations |= {key_name(key): name for key, name in root.organisations.items()}
            witnesses |= {key_name(key): name for key, name in root.witnessing.items()}

        return cls(organisations, witnesses)

    def organisation(self, key: str) -> str:
        """Return the organisation of a key or hub, or its own name if no trust root lists it."""
        return self._organisations.get(key_name(key), key_name(key))

    def signers(self, keys: Iterable[str]) -> str:
        """List the organisations of these keys."""
        return ", ".join(dict.fromkeys(map(self.organisation, keys)))

    def witnesses(self, names: Iterable[str]) -> str:
        """List the organisations of these witnesses. The oldest trust roots state none."""
        return ", ".join(dict.fromkeys(self._witnesses.get(name, name) for name in names))

    def hub(self, name: str) -> Phrase:
        """Name a hub after its operator."""
        operator = self._organisations.get(name)
        if operator is None:
            return phrase("oversight.names", "hub-unlisted" if name else "hub-unnamed", hub=name)
        return phrase("oversight.names", "hub", operator=operator, hub=name)

    def hubs(self, names: Iterable[str]) -> tuple[Phrase, ...]:
        """Name each of these hubs once."""
        return tuple(map(self.hub, dict.fromkeys(names)))


def country(code: str) -> Phrase | str:
    """Name a country. Anything but a country's code is returned as it is."""
    return phrase("countries", code) if code in TEXTS["countries"] else code


def route(legs: Sequence[Mapping[str, str]]) -> tuple[Phrase, ...]:
    """Describe the legs of a route, as a statement has them."""
    return tuple(
        phrase(
            "oversight.names", "leg", start=country(leg["from"]), end=country(leg["to"]), act=_act(leg["act"])
        )
        for leg in legs
    )


def _act(name: str) -> Phrase | str:
    return phrase("oversight.legs", name) if name in TEXTS["oversight.legs"] else name
