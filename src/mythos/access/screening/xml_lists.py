"""Reads the XML lists of OFAC, the EU, the UK and the UN. Namespaces are ignored, as OFAC's has changed."""

from __future__ import annotations

import io
from collections.abc import Callable, Iterator
from typing import Final
from xml.etree.ElementTree import Element, ParseError, iterparse

from mythos.access.screening.source import Record, clean, incomplete
from mythos.errors import AccessError


def read_xml(text: str, where: str) -> Iterator[Record]:
    """The records of an XML list, whose format is recognised by its root element."""
    if "<!DOCTYPE" in text:
        raise AccessError(
            f"{where} has a DOCTYPE, which no list has", advice="Check that it is not a web page."
        )

    try:
        yield from _records(text, where)
    except ParseError as error:
        raise AccessError(
            f"{where} is not well-formed XML", found=str(error), advice="Download it again."
        ) from error


def _records(text: str, where: str) -> Iterator[Record]:
    """Yield each entry as it is parsed, and raise at the end if the list announced more than it has."""
    events = iterparse(io.StringIO(text.lstrip()), ("start", "end"))  # noqa: S314 (no DOCTYPE, so no entities)
    _, root = next(events)
    readers = _readers_for(_local_name(root), where)

    announced = ""
    count = 0
    for event, element in events:
        if event == "start":
            element.tag = _local_name(element)
        elif element.tag in readers:
            yield readers[element.tag](element)
            element.clear()
            count += 1
        elif element.tag == "Record_Count":  # only OFAC's list has it
            announced = clean(element.text)

    if announced.isdecimal() and int(announced[:18]) > count:
        raise incomplete(where, f"it has {count} of the {announced[:18]} entries that it announces")


def _readers_for(root: str, where: str) -> dict[str, Callable[[Element], Record]]:
    if root not in _READERS:
        raise AccessError(
            f"{where} is not in a supported list format",
            expected="OFAC's SDN.XML (not the advanced or enhanced one), or the XML of the EU, UK or UN",
            found=f"<{root[:60]}>",
        )
    return _READERS[root]


def _local_name(element: Element) -> str:
    return element.tag.rpartition("}")[2]


def _texts(element: Element, *paths: str) -> list[str]:
    return [clean(child.text) for path in paths for child in element.iterfind(path)]


def _content(element: Element) -> object:
    return [(child.tag, child.attrib.copy(), clean(child.text)) for child in element.iter()]


def _ofac(entry: Element) -> Record:
    names = [" ".join(_texts(name, "firstName", "lastName")) for name in (entry, *entry.iter("aka"))]
    countries = _texts(entry, ".//nationality/country", ".//citizenship/country")
    born = _texts(entry, ".//dateOfBirth")
    return Record("OFAC", clean(entry.findtext("uid")), names, countries, born, _content(entry), partial=True)


def _eu(entry: Element) -> Record:
    names = [_eu_name(alias) for alias in entry.iter("nameAlias")]
    codes = [citizenship.get("countryIso2Code") for citizenship in entry.iter("citizenship")]
    countries = [code for code in codes if code != "00"]  # 00 is "unknown"
    born = [date.get("birthdate") or date.get("year") for date in entry.iter("birthdate")]
    return Record("EU", clean(entry.get("logicalId")), names, countries, born, _content(entry), partial=True)


def _eu_name(alias: Element) -> str:
    parts = [alias.get(name, "") for name in ("firstName", "middleName", "lastName")]
    return alias.get("wholeName") or " ".join(parts)


def _uk(entry: Element) -> Record:
    parts = [f"Name{part}" for part in range(1, 7)]
    names = [" ".join(_texts(name, *parts)) for name in entry.iterfind("Names/Name")]
    names += _texts(entry, ".//NameNonLatinScript")

    countries = _texts(entry, ".//Nationality")
    born = _texts(entry, ".//DOB")
    return Record(
        "UK", clean(entry.findtext("UniqueID")), names, countries, born, _content(entry), partial=True
    )


def _un(entry: Element) -> Record:
    names = [" ".join(_texts(entry, "FIRST_NAME", "SECOND_NAME", "THIRD_NAME", "FOURTH_NAME"))]
    names += _texts(entry, "NAME_ORIGINAL_SCRIPT", ".//ALIAS_NAME")
    countries = _texts(entry, "NATIONALITY/VALUE")
    born = _texts(entry, "INDIVIDUAL_DATE_OF_BIRTH/DATE", "INDIVIDUAL_DATE_OF_BIRTH/YEAR")
    return Record("UN", clean(entry.findtext("DATAID")), names, countries, born, _content(entry))


_READERS: Final[dict[str, dict[str, Callable[[Element], Record]]]] = {
    "sdnList": {"sdnEntry": _ofac},
    "export": {"sanctionEntity": _eu},
    "Designations": {"Designation": _uk},
    "CONSOLIDATED_LIST": {"INDIVIDUAL": _un, "ENTITY": _un},
}
