"""Convert predicates to and from JSON, driven by their type annotations.

A predicate is a frozen dataclass whose fields are `str`, `int`, `bool`, `Digest`, `Instant`, `Count`, `Json`
(an object of another standard), a nested record, `tuple[X, ...]`, `dict[str, X]`, or any of these `| None`.
`snake_case` becomes `lowerCamelCase` (in-toto guidelines for new predicates) and `from_` is `from`. Reading
is strict: missing fields, unknown fields and non-canonical values are rejected, so conversion round-trips in
both directions. A field with a default was added after its record was first released. It is omitted when it
has the default value, so that older documents remain canonical.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from typing import Any, ClassVar, Final, Self, cast, get_type_hints

from mythos._base.records import Reader, exactly, misread
from mythos.errors import InputError, MalformedError
from mythos.evidence.canonical_json import UPGRADE_ADVICE, Json, canonical
from mythos.evidence.statement import Statement, Subject, predicate_type
from mythos.units import Digest, Flop, Instant

_MAX_DECIMAL_DIGITS: Final = 60


class Count(int):
    """A whole number that may pass 2**53; JSON carries it as decimal text."""

    __slots__ = ()

    def __str__(self) -> str:
        return int.__repr__(self)


@dataclass(frozen=True, slots=True)
class Record:
    """A part of a predicate."""

    def to_dict(self) -> Json:
        """Return the JSON object of this record."""
        default_values = defaults(type(self))
        document: Json = {}

        for field_name, json_name, _ in shape(type(self)):
            value = getattr(self, field_name)

            # Protocol 2: a field is left out when it has its default value.
            if json_name not in default_values or value != default_values[json_name]:
                document[json_name] = _to_json(value)

        return document

    @classmethod
    def from_dict(cls, document: Any) -> Self:
        """Read the JSON object; the inverse of `to_dict`.

        Raises:
            MalformedError: a missing or unknown field, or a value of another type or spelling.
        """
        return _READER.read(cls, document, cls.__name__)


@dataclass(frozen=True, slots=True)
class Predicate(Record):
    """The body of a statement; `NAME` is the statement's name in the table of statements."""

    NAME: ClassVar[str]

    def type_version(self) -> int:
        """Return the version of the predicate type that this instance needs.

        A predicate that has several formats overrides this, and decides by the fields that are set.
        """
        return 1

    def statement(self, *subjects: Subject) -> Statement:
        """Make a statement about `subjects`. If none is given, the predicate itself is the subject."""
        body = self.to_dict()
        if not subjects:
            # Protocol 4: a statement has at least one subject.
            body_digest = Digest.of(canonical(body))
            subjects = (Subject(self.NAME, body_digest),)
        return Statement(subjects, predicate_type(self.NAME, self.type_version()), body)

    @classmethod
    def of(cls, statement: Statement) -> Self:
        """Read the predicate from a statement of this type.

        Raises:
            MalformedError: the statement is of another type, or its predicate is malformed.
        """
        if statement.act != cls.NAME:
            raise _other_type(statement, expected=predicate_type(cls.NAME))

        # The version in the type must be the one that the predicate's fields call for.
        predicate = cls.from_dict(statement.predicate)
        expected_type = predicate_type(cls.NAME, predicate.type_version())
        if statement.predicate_type != expected_type:
            raise _other_type(statement, expected=expected_type)

        return predicate


def _other_type(statement: Statement, *, expected: str) -> MalformedError:
    """Build the error for a statement that does not have the expected predicate type."""
    return MalformedError(
        "the statement has a different predicate type",
        expected=expected,
        found=statement.predicate_type[:120],
    )


@cache
def shape(record: type[Record]) -> tuple[tuple[str, str, Any], ...]:
    """Return the name in Python, the name in JSON and the type of every field of a record."""
    types = get_type_hints(record)
    return tuple(
        (field.name, _camel_case(field.name), types[field.name]) for field in dataclasses.fields(record)
    )


@cache
def defaults(record: type[Record]) -> dict[str, Any]:
    """Return the defaults of a record's optional fields, by JSON name."""
    optional_fields = [
        field for field in dataclasses.fields(record) if field.default is not dataclasses.MISSING
    ]
    return {_camel_case(field.name): field.default for field in optional_fields}


def _camel_case(name: str) -> str:
    """Return a field's name in JSON: `not_after` gives `notAfter`, and `from_` gives `from`."""
    first, *rest = name.split("_")
    return first + "".join(part.capitalize() for part in rest)


def _to_json(value: Any) -> Any:
    """Convert the value of a field to what JSON holds for it."""
    if isinstance(value, Record):
        return value.to_dict()
    if isinstance(value, Digest | Instant | Count | Flop):
        return str(value)
    if isinstance(value, tuple):
        return [_to_json(item) for item in cast("tuple[Any, ...]", value)]
    if isinstance(value, dict):
        return {key: _to_json(item) for key, item in cast("dict[str, Any]", value).items()}
    return value


def _read_text(value: Any) -> str:
    """Return a field's value if it is text."""
    if not isinstance(value, str):
        raise misread("text", value)
    return value


def _read_integer(value: Any) -> int:
    """Return a field's value if it is a whole number from 0."""
    # Protocol 2: an integer is not negative, and a boolean is not an integer.
    if type(value) is not int or value < 0:
        raise misread("a whole number from 0", value)
    return value


def _decimal(kind: type[Any]) -> Callable[[Any], Any]:
    """Return a reader for a whole number that is written as decimal text, without leading zeros.

    Such a number may be too large for canonical JSON, whose numbers are below 2**53.
    """

    def read(value: Any) -> Any:
        text = _read_text(value)
        is_decimal = text.isascii() and text.isdigit() and len(text) <= _MAX_DECIMAL_DIGITS
        if not is_decimal or str(int(text)) != text:
            raise misread("a canonical decimal", value)
        return kind(int(text))

    return read


def _canonical_text(parse: Callable[[str], Any], expected: str) -> Callable[[Any], Any]:
    """Return a reader that accepts only a value's canonical text.

    A record must have one spelling, because it is signed and referred to by its digest.
    """

    def read(value: Any) -> Any:
        text = _read_text(value)
        try:
            parsed = parse(text)
        except InputError as error:
            raise misread(expected, value) from error

        # Protocol 2: a value in another spelling is refused.
        if str(parsed) != text:
            raise misread(str(parsed), value)
        return parsed

    return read


# Protocol 2: records are strict. The reader refuses an unknown field, a missing one and an explicit default.
_READER: Final = Reader(
    {
        str: _read_text,
        int: _read_integer,
        bool: exactly(bool, "true or false"),
        Count: _decimal(Count),
        Flop: _decimal(Flop),
        Digest: _canonical_text(Digest.parse, "a SHA-256 digest"),
        Instant: _canonical_text(Instant.parse, "a time (RFC 3339)"),
    },
    MalformedError,
    name=_camel_case,
    sparse=True,
    unknown=UPGRADE_ADVICE,
)


__all__ = ["Count", "Predicate", "Record", "defaults", "shape"]
