"""Reads a document into frozen dataclasses, strictly, from their annotations alone.

JSON, YAML and TOML parse to the same structures, but spell dates and digests differently. A `Reader` is
therefore given a function for each scalar type, and the error to raise. It refuses missing fields, unknown
fields and invalid values, and names the path of the field.

    read = Reader({str: exactly(str, "text")}, InputError).read
    read(Config, tomllib.loads(document), "run.toml")
"""

from __future__ import annotations

import dataclasses
import types
from collections.abc import Callable, Mapping
from difflib import get_close_matches
from functools import cached_property
from typing import Any, Literal, Union, cast, get_args, get_origin, get_type_hints

from mythos.errors import InputError, MythosError

Read = Callable[[Any], Any]


class MisreadError(ValueError):
    """An invalid value. A `Reader` adds its location and raises its own error.

    Args:
        expected: a description of a valid value.
        found: the value, as it is shown.
        advice: what to do.
        why: the words that follow the field's path in the message.
    """

    def __init__(self, expected: str, found: str, advice: str = "", why: str = "is wrong") -> None:
        super().__init__(expected)
        self.expected = expected
        self.found = found
        self.advice = advice
        self.why = why
        self.path = ""

    def add_to_path(self, step: str) -> None:
        """Put the step of an enclosing value, such as `.name` or `[0]`, before the path so far."""
        self.path = step + self.path


def misread(expected: str, found: object) -> MisreadError:
    """Build the error for an unexpected value."""
    return MisreadError(expected, repr(found))


def exactly(kind: type[Any], expected: str) -> Read:
    """Return a reader for exactly this type. `isinstance` would accept `True` as an integer."""

    def read(value: Any) -> Any:
        if type(value) is not kind:
            raise misread(expected, value)
        return value

    return read


def parsed(parse: Callable[[str], Any], text: str) -> Any:
    """Return `parse(text)`; its `InputError` becomes a `MisreadError`, so that the field's path is added."""
    try:
        return parse(text)
    except InputError as error:
        raise MisreadError(error.expected, error.found, error.advice, f"is {error.message}") from error


class Reader:
    """Reads documents of one kind.

    Args:
        scalars: how to read a value of each type that is not a dataclass; raises `MisreadError`.
        error: what is raised for a document that is wrong.
        name: maps a field's name to its key in the document. Default: remove a trailing `_`.
        alone: the field to fill if a record is written as a plain string instead of a mapping.
        sparse: refuse a field that is written out with its default value, so that a record has one spelling.
        unknown: the advice for an unknown field, in place of a spelling suggestion.
    """

    def __init__(
        self,
        scalars: Mapping[Any, Read],
        error: type[MythosError],
        *,
        alone: str = "",
        sparse: bool = False,
        name: Callable[[str], str] = lambda field: field.removesuffix("_"),
        unknown: str = "",
    ) -> None:
        self._scalars = scalars
        self._error = error
        self._name = name
        self._alone = alone
        self._sparse = sparse
        self._unknown = unknown
        self._readers: dict[Any, Read] = {}

    def read(self, kind: Any, value: Any, where: str) -> Any:
        """Read a parsed value as `kind`. `where` names the document in an error.

        `kind` is a dataclass, a scalar, `Literal`, `Any`, `tuple[X, ...]`, `dict[str, X]` or `X | None`.

        Raises:
            MythosError: the reader's own error: where, what was expected and what was found.
        """
        try:
            return self.reads(kind)(value)
        except MisreadError as error:
            raise self._error(
                f"{where}{error.path} {error.why}",
                expected=error.expected,
                found=error.found[:160],
                advice=error.advice,
            ) from error

    def reads(self, kind: Any) -> Read:
        """Return the cached function that reads a value as `kind`."""
        reader = self._readers.get(kind)
        if reader is None:
            reader = self._make_reader(kind)
            self._readers[kind] = reader
        return reader

    def _make_reader(self, kind: Any) -> Read:
        """Build the function that reads a value of the type that this annotation names."""
        if kind is Any:
            return lambda value: value
        if kind in self._scalars:
            return self._scalars[kind]

        origin = get_origin(kind)
        arguments = get_args(kind)
        if origin in {Union, types.UnionType}:
            # The only union that a document may hold is `X | None`.
            present_type = next(argument for argument in arguments if argument is not types.NoneType)
            return _optional_reader(self.reads(present_type))
        if origin is Literal:
            return _literal_reader(arguments)
        if origin is tuple:
            return _list_reader(self.reads(arguments[0]))
        if origin is dict:
            return _mapping_reader(self.reads(arguments[1]))

        if not dataclasses.is_dataclass(kind):
            raise TypeError(f"no document holds a {kind}")
        return _RecordReader(
            cast("type[Any]", kind),
            self.reads,
            key_of=self._name,
            alone=self._alone,
            sparse=self._sparse,
            unknown=self._unknown,
        ).read


class _RecordReader:
    """Reads a mapping as one dataclass. The options are those of `Reader`.

    A field with the metadata `written=False` is not part of the document. A class with `OPEN = True` passes
    over unknown keys.
    """

    def __init__(
        self,
        record: type[Any],
        reader_for: Callable[[Any], Read],
        *,
        key_of: Callable[[str], str],
        alone: str,
        sparse: bool,
        unknown: str,
    ) -> None:
        self._record = record
        self._reader_for = reader_for
        self._alone = alone
        self._sparse = sparse
        self._unknown_advice = unknown

        self._is_open = getattr(record, "OPEN", False)
        self._types = get_type_hints(record)
        written_fields = [
            field for field in dataclasses.fields(record) if field.metadata.get("written", True)
        ]
        self._fields = {key_of(field.name): field for field in written_fields}
        self._required_keys = {key for key, field in self._fields.items() if _is_required(field)}

    @cached_property
    def _readers(self) -> dict[str, Read]:
        """The reader of each key. They are made on first use, because a record may hold its own kind."""
        return {key: self._reader_for(self._types[field.name]) for key, field in self._fields.items()}

    def read(self, value: Any) -> Any:
        """Build the dataclass from a mapping that has all required keys and no unknown one."""
        document = self._as_mapping(value)
        readers = self._readers

        lacks_keys = not self._required_keys <= document.keys()
        has_unknown_keys = not self._is_open and not document.keys() <= readers.keys()
        if lacks_keys or has_unknown_keys:
            raise self._other_fields(document)

        arguments: dict[str, Any] = {}
        for key, item in document.items():
            field = self._fields.get(key)
            if field is None:  # This is an unknown key of an `OPEN` class.
                continue

            try:
                field_value = readers[key](item)
                if self._sparse and key not in self._required_keys and field_value == field.default:
                    raise misread("the field to be left out, since this is its default", item)
            except MisreadError as error:
                error.add_to_path(f".{key}")
                raise
            arguments[field.name] = field_value

        return self._record(**arguments)

    def _as_mapping(self, value: Any) -> dict[str, Any]:
        """Return a mapping as it is, and a plain string as the value of the field `alone`."""
        if isinstance(value, dict):
            return cast("dict[str, Any]", value)
        if isinstance(value, str) and self._alone in self._fields:
            return {self._alone: value}
        raise misread("a mapping", value)

    def _other_fields(self, document: dict[str, Any]) -> MisreadError:
        """Build the error for a mapping with missing or unknown keys."""
        missing = [key for key in self._fields if key in self._required_keys and key not in document]
        unknown = [] if self._is_open else [key for key in document if key not in self._fields]

        if not unknown:
            advice = f"The key {missing[0]} is missing."
        elif self._unknown_advice:
            advice = self._unknown_advice
        else:
            misspelt_key = str(unknown[0])[:80]
            similar = get_close_matches(misspelt_key, self._fields, n=1)
            advice = f"Did you mean {similar[0]}?" if similar else "Remove the unknown key."

        return MisreadError(
            expected=f"the fields {', '.join(self._fields)}",
            found=f"missing {missing}, unknown {unknown}",
            advice=advice,
            why="has other fields",
        )


def _is_required(field: dataclasses.Field[Any]) -> bool:
    """Tell whether a field has no default of either kind."""
    return field.default is dataclasses.MISSING and field.default_factory is dataclasses.MISSING


def _optional_reader(read_present: Read) -> Read:
    """Return a reader that also accepts None."""
    return lambda value: None if value is None else read_present(value)


def _literal_reader(words: tuple[Any, ...]) -> Read:
    """Return a reader that accepts only these words."""

    def read(value: Any) -> Any:
        if not isinstance(value, str) or value not in words:
            raise misread(f"one of {', '.join(map(str, words))}", value)
        return value

    return read


def _list_reader(read_item: Read) -> Read:
    """Return a reader that turns a list into a tuple, and reads each of its items."""

    def read(value: Any) -> Any:
        if not isinstance(value, list):
            raise misread("a list", value)

        items: list[Any] = []
        for position, item in enumerate(cast("list[Any]", value)):
            try:
                items.append(read_item(item))
            except MisreadError as error:
                error.add_to_path(f"[{position}]")
                raise
        return tuple(items)

    return read


def _mapping_reader(read_item: Read) -> Read:
    """Return a reader for a mapping with any keys, which reads each of its values."""

    def read(value: Any) -> Any:
        if not isinstance(value, dict):
            raise misread("a mapping", value)

        items: dict[str, Any] = {}
        for key, item in cast("dict[str, Any]", value).items():
            try:
                items[key] = read_item(item)
            except MisreadError as error:
                error.add_to_path(f".{key}")
                raise
        return items

    return read
