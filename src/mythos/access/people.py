"""Persons, the entities they work for, and facts about both.

An unknown fact is `None`. An empty list, or `"none"` as an entity or parent, means known to have none. All of
a person's facts become unknown at `verified_until`. See docs/reference/facts-collected.md.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final, NamedTuple, NoReturn, cast

from mythos._base import strict_json
from mythos.access.countries import COUNTRIES, country, country_list
from mythos.errors import AccessError, InputError
from mythos.units import Instant

NONE: Final = "none"
"""In `entity` and `parent`: known to have none."""


class Facts(NamedTuple):
    """What a decision may read about a person; `None` is unknown, an empty tuple is "known: none"."""

    citizenships: tuple[str, ...] | None
    permanent_residencies: tuple[str, ...] | None
    protected_in: tuple[str, ...] | None
    entity: str | None
    located_in: str | None


UNKNOWN: Final = Facts(None, None, None, None, None)


class Person(NamedTuple):
    """A natural person, or a legal person whose `citizenships` are its countries of incorporation."""

    id: str
    facts: Facts
    verified_until: Instant | None = None

    def to_dict(self) -> dict[str, Any]:
        """The person as a line of the persons file."""
        until = None if self.verified_until is None else str(self.verified_until)
        return {"id": self.id, **facts_to_dict(self.facts), "verified_until": until}


def facts_to_dict(facts: Facts) -> dict[str, Any]:
    """Facts by name, lists as lists."""
    return {
        name: list(value) if isinstance(value, tuple) else value
        for name, value in zip(Facts._fields, facts, strict=True)
    }


class Chain(NamedTuple):
    """A summary of an entity and its ancestors."""

    seats: frozenset[str]
    """Countries where it or an ancestor is known to be headquartered."""
    complete: bool
    """Whether all headquarters and parents are known, up to the ultimate parent."""
    missing: tuple[str, ...]
    """The facts of the chain that are unknown: `headquartered_in`, `parent`."""


_UNKNOWN_CHAIN: Final = Chain(frozenset(), complete=False, missing=("headquartered_in", "parent"))


@dataclass(frozen=True, slots=True)
class Entity:
    """A line of the entities file."""

    id: str
    name: str | None = None
    headquartered_in: str | None = None
    parent: str | None = None

    def to_dict(self) -> dict[str, Any]:
        """The entity as a line of the entities file."""
        return {
            "id": self.id,
            "name": self.name,
            "headquartered_in": self.headquartered_in,
            "parent": self.parent,
        }


@dataclass(frozen=True, slots=True)
class Entities:
    """All entity lines by id, with the chain of each worked out once."""

    lines: Mapping[str, Entity]
    chains: Mapping[str, Chain]

    @classmethod
    def of(cls, entities: Iterable[Entity]) -> Entities:
        """Index the lines.

        Raises:
            AccessError: an id is repeated, or the parents form a cycle.
        """
        lines: dict[str, Entity] = {}
        for entity in entities:
            if entity.id in lines:
                message = f"two lines describe the entity {entity.id!r}"
                _reject(message, "one line for each entity", repr(entity.id)[:80])
            lines[entity.id] = entity

        chains: dict[str, Chain] = {}
        for start in lines:
            for entity_id in reversed(_path_upwards(start, lines, chains)):
                chains[entity_id] = _chain_of(lines[entity_id], chains)

        return cls(lines, chains)

    def chain(self, entity: str) -> Chain:
        """The chain of an entity; entirely unknown if the id is not in the file."""
        return self.chains.get(entity, _UNKNOWN_CHAIN)


def _path_upwards(start: str, lines: Mapping[str, Entity], chains: Mapping[str, Chain]) -> list[str]:
    """List an entity and its ancestors, ending before the first that is unknown or has its chain already.

    Parents that form a cycle raise `AccessError`.
    """
    path: dict[str, None] = {}
    entity_id: str | None = start
    while entity_id is not None and entity_id in lines:
        if entity_id in chains:
            break
        if entity_id in path:
            _reject("the entities' parents form a cycle", "a tree", " -> ".join([*path, entity_id])[-300:])
        path[entity_id] = None
        entity_id = lines[entity_id].parent
    return list(path)


def _chain_of(entity: Entity, chains: Mapping[str, Chain]) -> Chain:
    """Sum up where an entity and its ancestors are headquartered, and what is unknown about them.

    The parent's summary is already in `chains`, unless the file has no line for the parent.
    """
    if entity.parent is None:
        above = Chain(frozenset(), complete=False, missing=("parent",))
    elif entity.parent == NONE:
        above = Chain(frozenset(), complete=True, missing=())
    else:
        above = chains.get(entity.parent, _UNKNOWN_CHAIN)

    if entity.headquartered_in is None:
        missing = tuple(sorted({*above.missing, "headquartered_in"}))
        return Chain(above.seats, complete=False, missing=missing)
    return Chain(above.seats | {entity.headquartered_in}, above.complete, above.missing)


def read_entities(data: bytes, *, where: str = "entities") -> Entities:
    """Read a JSONL file of entities; raises `AccessError` with the line's number."""
    return Entities.of(_read_entity(document, at) for document, at in json_lines(data, where=where))


def _read_entity(document: Mapping[str, Any], at: str) -> Entity:
    name = document.get("name")
    if name is not None and not isinstance(name, str):
        _reject(f"{at}: name", "text or null", name)

    identity = _identifier(document.get("id"), where=f"{at}: id")

    headquarters = document.get("headquartered_in")
    if headquarters is not None:
        country(headquarters, where=f"{at}: headquartered_in")

    parent = document.get("parent")
    if parent is not None:
        _entity(parent, where=f"{at}: parent")

    return Entity(identity, name, headquarters, parent)


def read_persons(data: bytes, *, where: str = "persons") -> Iterator[Person]:
    """Read a JSONL file of persons; raises `AccessError` with the line's number."""
    for document, at in json_lines(data, where=where):
        yield person(document, where=at)


def person(document: Mapping[str, Any], *, where: str = "person") -> Person:
    """Validate one person's JSON object, ignoring unrelated keys.

    A misspelt fact is an unknown fact, and an unknown fact never allows anything.

    Raises:
        AccessError: a value of another type, an unknown country code, a time without a zone.
    """
    # Each value is first tested in place. The validator, which words the error, runs only for a wrong one.
    identity = document.get("id")
    if type(identity) is not str or not identity:
        _identifier(identity, where=f"{where}: id")

    entity = document.get("entity")
    if entity is not None and (type(entity) is not str or not entity):
        _entity(entity, where=f"{where}: entity")

    located_in = document.get("located_in")
    if located_in is not None and (type(located_in) is not str or located_in not in COUNTRIES):
        country(located_in, where=f"{where}: located_in")

    facts = Facts(
        _codes(document.get("citizenships"), "citizenships", where),
        _codes(document.get("permanent_residencies"), "permanent_residencies", where),
        _codes(document.get("protected_in"), "protected_in", where),
        entity,
        located_in,
    )

    until = document.get("verified_until")
    verified_until = None if until is None else time_field(until, where, "verified_until")
    return Person(cast("str", identity), facts, verified_until)


def _codes(value: Any, name: str, where: str) -> tuple[str, ...] | None:
    """Validate a list of countries; `None` stays unknown. The slower validator only words the error."""
    if value is None:
        return None

    if type(value) is list:
        codes = cast("list[Any]", value)
        try:
            if COUNTRIES.issuperset(codes):
                return tuple(codes)
        except TypeError:
            pass  # an item cannot be hashed, and `country_list` names it

    return country_list(value, where=f"{where}: {name}")


@lru_cache(1 << 16)
def _micros_of_day(text: str) -> int:
    return Instant.parse(f"{text}T00:00:00Z").micros


@lru_cache(1 << 16)
def _micros_of_time(text: str) -> int:
    return Instant.parse(f"1970-01-01{text}").micros


_EARLIEST: Final = Instant.parse("0001-01-01T00:00:00Z").micros
_LATEST: Final = Instant.parse("9999-12-31T23:59:59.999999Z").micros


def instant(text: str) -> Instant:
    """A faster `Instant.parse` that caches dates and times of day, which repeat in a persons file."""
    micros = _micros_of_day(text[:10]) + _micros_of_time(text[10:])
    return Instant(micros) if _EARLIEST <= micros <= _LATEST else Instant.parse(text)


def is_cleared(value: Any) -> bool:
    """Whether a directory has emptied a fact. Entra ID sends no empty value, so a word stands for it."""
    match value:
        case str(text) | [str(text)]:
            return text.strip().lower() in {"", "unknown"}
        case _:
            return False


def time_field(value: Any, where: str, name: str) -> Instant:
    """Parse the time in a person's field `name`; raises `AccessError`."""
    if type(value) is not str:
        _reject(f"{where}: {name}", "RFC 3339 with a zone, or null", value)

    # .NET writes seven decimals; cutting them never lengthens a validity.
    text = _BEYOND_MICROSECONDS.sub("", value) if len(value) > _LENGTH_WITH_MICROSECONDS else value
    try:
        return instant(text)
    except InputError as error:
        raise AccessError(
            f"{where}: {name} is {error.message}",
            expected=error.expected,
            found=repr(value)[:80],
            advice="Give a time with its zone, such as 2027-03-31T00:00:00Z.",
        ) from error


def _identifier(value: Any, *, where: str) -> str:
    if not isinstance(value, str) or not value or value == NONE:
        _reject(where, 'text that is not empty and not the word "none"', value)
    return value


def _entity(value: Any, *, where: str) -> str:
    if not isinstance(value, str) or not value:
        _reject(where, 'an entity id, "none" or null', value)
    return value


def _reject(message: str, expected: str, found: Any) -> NoReturn:
    raise AccessError(message, expected=expected, found=repr(found)[:80])


_LENGTH_WITH_MICROSECONDS: Final = len("2027-03-31T00:00:00.000000Z")
_BEYOND_MICROSECONDS: Final = re.compile(r"(?<=\.\d{6})\d+")
_SURROGATE: Final = re.compile(r"\\u[dD][89a-fA-F]")


def json_object(line: str, *, where: str) -> dict[str, Any]:
    """One line as a JSON object without duplicate keys; raises `AccessError`."""
    line = line.strip(" \t\r\n")
    try:
        document = strict_json.loads(line)
    except strict_json.JsonError as error:
        detail = f"{line[:80]!r}: {error.found or error.message}"
        raise AccessError(f"{where} is not a JSON object", found=detail) from error

    if type(document) is not dict:
        _reject(f"{where} is not a JSON object", "{…}", line[:80])

    # An escaped surrogate is valid only as one half of a pair, which encoding the document tests.
    if "\\u" in line and _SURROGATE.search(line):
        try:
            json.dumps(document, ensure_ascii=False).encode()
        except UnicodeEncodeError as error:
            raise AccessError(f"{where}: a string is not valid Unicode", found="a lone surrogate") from error

    return cast("dict[str, Any]", document)


def read_object(data: bytes, *, where: str) -> dict[str, Any]:
    """A whole file as a JSON object; raises `AccessError`."""
    try:
        text = data.decode(json.detect_encoding(data))  # PowerShell writes UTF-16, or a byte order mark
    except UnicodeDecodeError as error:
        raise AccessError(f"{where} is not UTF-8", found=f"byte {error.start}") from error
    return json_object(text, where=where)


def json_lines(data: bytes, *, where: str) -> Iterator[tuple[dict[str, Any], str]]:
    """Yield each object of a JSONL file with its location, skipping empty lines."""
    for number, line in enumerate(text_lines(data, where=where), 1):
        if line and not line.isspace():
            at = f"{where} line {number}"
            yield json_object(line, where=at), at


def text_lines(data: bytes, *, where: str) -> list[str]:
    """UTF-8 lines; only a line feed ends a line (JSON text may hold U+2028)."""
    try:
        return data.decode().split("\n")
    except UnicodeDecodeError as error:
        raise AccessError(f"{where} is not UTF-8", found=f"byte {error.start}") from error
