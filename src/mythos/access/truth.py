"""Compile a directive's `who` into a function that returns true, false, or `None` for unknown.

This is Kleene's strong three-valued logic: a result is unknown unless the known parts settle it. Even a
tautology over an unknown fact is unknown, so a refusal based on it applies.

`FactBits` encodes a person's facts as one integer, with a bit for each condition that the directives test.
People whom no directive tells apart get the same integer and share one cached decision.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final, TypeVar

from mythos.access.directive import FACTS_READ, Who
from mythos.access.people import NONE, Entities, Facts

Truth = bool | None
Predicate = Callable[[int], Truth]

MEMO_LIMIT: Final = 1 << 16
_Key = TypeVar("_Key")
_Value = TypeVar("_Value")

_NAMES: Final = (*Facts._fields, "headquartered_in", "parent")
"""The facts that can be unknown. Bit i is set when `_NAMES[i]` is unknown."""
_BIT: Final = {name: 1 << place for place, name in enumerate(_NAMES)}
_BY_NAME: Final = tuple((_BIT[name], name) for name in sorted(_NAMES))


class Memo(dict[_Key, _Value]):
    """Memoises a pure function as a dict, so that a hit costs no Python call. Cleared when full."""

    __slots__ = ("_function",)

    def __init__(self, function: Callable[[_Key], _Value]) -> None:
        self._function = function

    def __missing__(self, key: _Key) -> _Value:
        if len(self) >= MEMO_LIMIT:
            self.clear()

        value = self._function(key)
        self[key] = value
        return value


class FactBits:
    """Assigns a bit to each condition in some `who` expressions, and encodes facts with those bits.

    Attributes:
        citizenships, residencies, protected, entity, place: map the value of one fact to its bits. A
            person's bits are the union of the five.
    """

    __slots__ = (
        "_bit_of_condition",
        "_entities",
        "citizenships",
        "entity",
        "place",
        "protected",
        "residencies",
    )

    def __init__(self, whos: Iterable[Who], entities: Entities) -> None:
        self._entities = entities

        # The lowest bits say which facts are unknown. Each distinct condition gets a bit above them.
        self._bit_of_condition: dict[Who, int] = {}
        position = len(_NAMES)
        for atom in dict.fromkeys(atom for who in whos for atom in who.atoms()):
            self._bit_of_condition[atom] = 1 << position
            position += 1
            if atom.word == "headquartered_in":
                position += 1  # for `_unknown_headquarters`

        foreign_person = self._conditions("foreign_person_of")
        citizen = self._conditions("citizen_of")
        self.citizenships = Memo(self._list_encoder("citizenships", foreign_person + citizen))
        self.residencies = Memo(self._list_encoder("permanent_residencies", foreign_person))
        self.protected = Memo(self._list_encoder("protected_in", foreign_person))
        self.entity = Memo(self._encode_entity)
        self.place = Memo(self._encode_place)

    def encode(self, facts: Facts) -> int:
        """Encode a person's facts as bits."""
        citizenships, residencies, protected, entity, place = facts
        return (
            self.citizenships[citizenships]
            | self.residencies[residencies]
            | self.protected[protected]
            | self.entity[entity]
            | self.place[place]
        )

    def holds(self, who: Who) -> Predicate:
        """Compile `who` into a function of encoded facts."""
        match who.word:
            case "any":
                return lambda _bits: True
            case "not":
                return _negated(self.holds(who.parts[0]))
            case "all_of" | "any_of" as word:
                return _joined(tuple(self.holds(part) for part in who.parts), decisive=word == "any_of")
            case "foreign_person_of":
                # Its bit is set for the opposite: a citizen, permanent resident or protected person.
                return _negated(_bit_test(self._bit_of_condition[who], self._unknown_mask(who)))
            case _:
                return _bit_test(self._bit_of_condition[who], self._unknown_mask(who))

    def memoised(self, who: Who) -> tuple[int, Memo[int, Truth]]:
        """The mask of the bits that `who` depends on, and its memoised value for those bits."""
        mask = 0
        for atom in who.atoms():
            mask |= self._bit_of_condition[atom] | self._unknown_mask(atom)
        return mask, Memo(self.holds(who))

    def _unknown_mask(self, atom: Who) -> int:
        """The bits that make an atom unknown."""
        if atom.word == "headquartered_in":
            return _unknown_headquarters(self._bit_of_condition[atom])
        return sum(_BIT[name] for name in FACTS_READ[atom.word])

    def _conditions(self, word: str) -> list[tuple[frozenset[str], int]]:
        """List the values and the bit of each condition of one kind."""
        return [
            (frozenset(atom.values), bit) for atom, bit in self._bit_of_condition.items() if atom.word == word
        ]

    def _list_encoder(
        self, name: str, conditions: list[tuple[frozenset[str], int]]
    ) -> Callable[[tuple[str, ...] | None], int]:
        """Return a function that encodes the list of countries `name`, such as a person's citizenships.

        It sets the bit of each condition that has one of those countries, or the bit for an unknown fact.
        """

        def bits(codes: tuple[str, ...] | None) -> int:
            if codes is None:
                return _BIT[name]
            return sum(bit for values, bit in conditions if not values.isdisjoint(codes))

        return bits

    def _encode_place(self, place: str | None) -> int:
        if place is None:
            return _BIT["located_in"]
        return sum(bit for values, bit in self._conditions("located_in") if place in values)

    def _encode_entity(self, entity: str | None) -> int:
        """Return the bits of the conditions that a person's entity meets, and of what is unknown about it.

        `headquartered_in` is met by the entity or any ancestor, and is false only if all of them are known.
        """
        headquarters = self._conditions("headquartered_in")
        if entity is None:
            return _BIT["entity"] + sum(_unknown_headquarters(bit) for _, bit in headquarters)
        if entity == NONE:
            return 0

        bits = sum(bit for values, bit in self._conditions("entity_in") if entity in values)
        if not headquarters:
            return bits

        chain = self._entities.chain(entity)
        for countries, bit in headquarters:
            if not countries.isdisjoint(chain.seats):
                bits += bit
            elif not chain.complete:
                bits += _unknown_headquarters(bit)

        return bits + sum(_BIT[name] for name in chain.missing)


def _unknown_headquarters(condition_bit: int) -> int:
    """The bit that marks a condition on headquarters as unknown, which no single fact decides."""
    return condition_bit << 1


def facts_read(whos: Iterable[Who]) -> int:
    """The bit mask of the facts that these expressions read."""
    words = {atom.word for who in whos for atom in who.atoms()}
    names = {name for word in words for name in FACTS_READ[word]}
    if "headquartered_in" in words:
        names |= {"headquartered_in", "parent"}
    return sum(_BIT[name] for name in names)


def unknown_facts(bits: int, mask: int) -> tuple[str, ...]:
    """The sorted names of the unknown facts under `mask`."""
    return tuple([name for bit, name in _BY_NAME if bit & bits & mask])


def _bit_test(true_mask: int, unknown_mask: int) -> Predicate:
    def holds(bits: int) -> Truth:
        if bits & true_mask:
            return True
        return None if bits & unknown_mask else False

    return holds


def _negated(part: Predicate) -> Predicate:
    def holds(bits: int) -> Truth:
        value = part(bits)
        return None if value is None else not value

    return holds


def _joined(parts: tuple[Predicate, ...], *, decisive: bool) -> Predicate:
    """Join predicates as `any_of` or `all_of`. One part that equals `decisive` settles the result.

    `decisive` is true for `any_of` and false for `all_of`. Without such a part, an unknown one makes the
    result unknown.
    """

    def holds(bits: int) -> Truth:
        result: Truth = not decisive
        for part in parts:
            value = part(bits)
            if value is decisive:
                return decisive
            if value is None:
                result = None
        return result

    return holds
