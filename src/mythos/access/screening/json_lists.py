"""Reads the US Consolidated Screening List in JSON, and FollowTheMoney entities in JSON lines."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final, cast

from mythos.access.people import json_lines, json_object
from mythos.access.screening.source import Record, clean, incomplete, names_in
from mythos.errors import AccessError

_NAME_PROPERTIES: Final = ("name", "alias", "weakAlias", "previousName", "abbreviation")
ALIAS_TITLE: Final = re.compile(
    r"alias|^a\.?k\.?a|known_as|^(?:alt|alternate|alternative|other|former|previous)_?names?|別名|別称|旧称"
)
"""The Consolidated Screening List has `alt_names`. A list that was made by hand has any such title."""


def read_json(text: str, where: str) -> Iterator[Record]:
    """The records of either format."""
    first_line = text[: 1 << 20].lstrip().partition("\n")[0]
    if '"schema"' in first_line:
        return _follow_the_money(text, where)
    return _consolidated_list(text, where)


def _consolidated_list(text: str, where: str) -> Iterator[Record]:
    """Yield the records of the US Consolidated Screening List; reject one with fewer than it announces."""
    document = json_object(text, where=where)
    if not isinstance(document.get("results"), list):
        raise AccessError(f"{where} is not a screening list", expected="an object with results")
    results: list[Any] = document["results"]

    announced = document.get("total")
    if isinstance(announced, int) and announced > len(results):
        raise incomplete(where, f"it has {len(results)} of the {announced} results that it announces")

    for number, result in enumerate(results, 1):
        if not isinstance(result, dict):
            raise AccessError(f"{where}: result {number} is not an object")
        yield consolidated_record(cast("dict[str, Any]", result), f"{where}: result {number}")


def consolidated_record(fields: Mapping[str, Any], at: str) -> Record:
    """A record of the Consolidated Screening List, whose CSV has the same fields."""
    source = clean(fields.get("source"))
    identity = clean(fields.get("id")) or clean(str(fields.get("entity_number") or ""))
    if not all((clean(fields.get("name")), source, identity)):
        raise AccessError(f"{at} is incomplete", expected="name, source and id")

    names = names_in(fields["name"], is_one_name=True)
    for cell in _values(fields, *filter(ALIAS_TITLE.search, fields)):
        if isinstance(cell, str):
            names += names_in(cell.replace("|", "\n"))

    countries = [*_values(fields, "citizenships", "nationalities"), fields.get("country")]
    return Record(source, identity, names, countries, _values(fields, "dates_of_birth"), fields)


def _follow_the_money(text: str, where: str) -> Iterator[Record]:
    """Yield a record for each FollowTheMoney entity that has a name; the others are skipped."""
    for entity, at in json_lines(text.encode(), where=where):
        if not clean(entity.get("id")) or not isinstance(entity.get("properties"), dict):
            raise AccessError(f"{at} is not a FollowTheMoney entity", expected="id, schema and properties")

        properties = entity["properties"]
        names = [entity.get("caption"), *_values(properties, *_NAME_PROPERTIES)]
        if any(map(clean, names)):
            countries = _values(properties, "country", "nationality", "citizenship")
            yield Record("ftm", entity["id"], names, countries, _values(properties, "birthDate"), entity)


def _values(fields: Mapping[str, Any], *names: str) -> list[Any]:
    """The values of some fields, each a list or a string separated by semicolons."""
    values: list[Any] = []
    for name in names:
        if isinstance(fields.get(name), str):
            values += fields[name].split(";")
        elif isinstance(fields.get(name), list):
            values += fields[name]
    return values
