"""Ask for every name that published lists show, as spelt, and count those that miss their entry.

    python bench/screening_listed.py UN.xml SDN.CSV ALT.CSV SDN_COMMENTS.CSV

The names are taken from the files here, not by the product's readers.
"""

import csv
import re
import sys
from pathlib import Path
from xml.etree import ElementTree as ET

from mythos.access.screening.match import Screen
from mythos.access.screening.watchlist import read_lists


def un(path):
    for entry in (e for e in ET.parse(path).iter() if e.tag in {"INDIVIDUAL", "ENTITY"}):
        whole = " ".join(entry.findtext(f"{n}_NAME") or "" for n in ("FIRST", "SECOND", "THIRD", "FOURTH"))
        others = (e.text or "" for e in entry.iter() if e.tag in {"ALIAS_NAME", "NAME_ORIGINAL_SCRIPT"})
        for field in (whole, *others):
            for name in {field, *field.split(";"), *re.split(r"[;()]", field)[: None if ";" in field else 1]}:
                yield "UN", entry.findtext("DATAID").strip(), name


def ofac(paths):
    remarks = {}
    rows = [row for path in paths for row in csv.reader(path.read_text("cp1252").splitlines())]
    for row in sorted((row for row in rows if len(row) > 1), key=len, reverse=True):
        if len(row) > 2:
            yield "OFAC", row[0], row[1 if len(row) == 12 else 3]
        if len(row) != 5:
            remarks[row[0]] = remarks.get(row[0], "") + row[-1]
    for identity, text in remarks.items():
        yield from (("OFAC", identity, name) for name in re.findall(r"k\.a\. '(.*?)'(?:;|\.\s*$)", text))


def main():
    paths = [Path(argument) for argument in sys.argv[1:]]
    screen = Screen(read_lists([(path.name, path.read_bytes()) for path in paths]))
    xml = [path for path in paths if path.suffix.lower() == ".xml"]
    shown = [*(row for path in xml for row in un(path)), *ofac([path for path in paths if path not in xml])]
    asked = sorted(
        {(source, identity, name.strip()) for source, identity, name in shown if re.search(r"\w", name)}
    )
    missed = [row for row in asked if row[:2] not in {hit.entry.key for hit in screen.search(row[2])}]
    print(f"{len(asked) - len(missed):,} of {len(asked):,} names find their entry", *missed, sep="\n")


if __name__ == "__main__":
    main()
