"""Screening on real lists: recall on the lists' own names, and false hits.

    python bench/screening_public.py UNLISTED.csv LIST... [--half tuning|held-out]

UNLISTED.csv has names of people who are presumably on no list, in the columns name_first and name_last.
Entries and unlisted names are split in two by a hash; the matcher's rules were chosen on the tuning half.
Queries are made from OFAC's entries, which write persons as "SURNAME, Given Names". A hit on another entry
is false unless that entry shares a whole name with the wanted one, since lists repeat each other.
"""

import argparse
import csv
import random
import re
import time
import zlib
from dataclasses import replace
from pathlib import Path

from rapidfuzz import fuzz, process, utils

from mythos.access.screening.match import THRESHOLD, Screen
from mythos.access.screening.watchlist import read_lists

QUERIES = 1_000
PERSON = re.compile(r"([^a-z,]+), ([^,]*[a-z][^,]*)")
FORMS = (
    "LIMITED LIABILITY COMPANY|(?:(?:OPEN|CLOSED|PUBLIC) )?JOINT[ -]STOCK COMPANY|LLC|OOO|AO|[OCP]?JSC|LIMITED|"
    r"LTD\.?|LTDA\.?|S\.A\.(?: DE C\.V\.)?|GMBH|FZE|FZCO|DMCC|INC\.?|SAL|COMPANY"
)
COMPANY = re.compile(rf"^(?:{FORMS}) |,? (?:{FORMS})$")


def in_half(text, half):
    return zlib.crc32(text.encode()) % 2 == (half == "held-out")


def is_ofac(entry):
    return entry.source == "OFAC" or "Treasury" in entry.source


def load(paths):
    """The lists, without OFAC's own copies of entries that the Consolidated Screening List has."""
    watchlist = read_lists([(path.name, path.read_bytes()) for path in paths])
    copied = {entry.id for entry in watchlist.entries if "Treasury" in entry.source}
    entries = (entry for entry in watchlist.entries if entry.source != "OFAC" or entry.id not in copied)
    return replace(watchlist, entries=tuple(entries))


def words(name):
    match = PERSON.fullmatch(name)
    return f"{match[2]} {match[1]}".title().split() if match else []


def whole_names(entry):
    return {tuple(sorted(utils.default_process(name).split())) for name in entry.names}


def queries(watchlist, half):
    """By kind: the query, the entry it should find, and the name it was made from. One query an entry."""
    rng, kinds = random.Random(1), {}

    def add(kind, parts, entry, name):
        kinds.setdefault(kind, []).append((" ".join(parts), entry, name))

    for entry in watchlist.entries:
        if not (is_ofac(entry) and in_half(entry.id, half)):
            continue
        if long := [name for name in entry.names[1:] if len(words(name)) > 2]:
            name = rng.choice(long)
            parts = words(name)
            for kind, margin in (("middle name left out", 1), ("any one word left out", 0)):
                gap = rng.randrange(margin, len(parts) - margin)
                add(kind, parts[:gap] + parts[gap + 1 :], entry, name)
        if companies := [name for name in entry.names if name.isupper() and COMPANY.search(name)]:
            name = rng.choice(companies)
            form = rng.choice(["LLC", "Ltd.", "GmbH", "Joint Stock Company", "S.A."])
            add("another legal form", [COMPANY.sub("", name).title(), form], entry, name)
        if aliases := [name for name in entry.names[1:] if words(name)]:
            name = rng.choice(aliases)
            add("alias removed from the list", words(name), entry, name)
    return {kind: rng.sample(rows, min(QUERIES, len(rows))) for kind, rows in sorted(kinds.items())}


def without(watchlist, rows):
    removed = {entry.key: name for _, entry, name in rows}
    entries = (
        replace(entry, names=tuple(name for name in entry.names if name != removed.get(entry.key)))
        for entry in watchlist.entries
    )
    return replace(watchlist, entries=tuple(entries))


def unlisted(path, half):
    with path.open(encoding="utf-8") as file:
        rows = [(row["name_first"], row["name_last"]) for row in csv.DictReader(file)]
    names = [f"{first} {last}" for first, last in rows if len(first) > 1 and last and in_half(last, half)]
    return [(name, None, name) for name in random.Random(1).sample(names, min(2 * QUERIES, len(names)))]


def mythos(watchlist):
    screen = Screen(watchlist)
    return lambda name: [hit.entry for hit in screen.search(name)]


def peer(watchlist):
    """RapidFuzz's token_set_ratio, the usual way to allow for missing words, on every name."""
    owners = [entry for entry in watchlist.entries for _ in entry.names]
    names = [utils.default_process(name) for entry in watchlist.entries for name in entry.names]

    def search(name):
        query = utils.default_process(name)
        hits = process.extract(query, names, scorer=fuzz.token_set_ratio, score_cutoff=THRESHOLD, limit=None)
        return {owners[index] for _, _, index in hits}

    return search


def measure(search, rows):
    start = time.process_time()
    results = [(wanted, search(query)) for query, wanted, _ in rows]
    rate = len(rows) / (time.process_time() - start)
    recall = sum(hit.key == wanted.key for wanted, hits in results if wanted for hit in hits) / len(rows)
    false = sum(
        not wanted or whole_names(hit).isdisjoint(whole_names(wanted))
        for wanted, hits in results
        for hit in hits
    )
    return f"{len(rows)} | {recall:.3f} | {false / len(rows):.2f} | {rate:.0f}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("unlisted", type=Path)
    parser.add_argument("lists", type=Path, nargs="+")
    parser.add_argument("--half", choices=["tuning", "held-out"], default="held-out")
    options = parser.parse_args()
    watchlist = load(options.lists)
    print(
        f"{len(watchlist.entries):,} entries, {sum(len(entry.names) for entry in watchlist.entries):,} names"
    )
    kinds = queries(watchlist, options.half) | {"unlisted people": unlisted(options.unlisted, options.half)}
    print("| matcher | query | queries | recall | false hits a query | queries a CPU second |")
    for matcher, most in ((mythos, None), (peer, 200)):
        search = matcher(watchlist)
        for kind, rows in kinds.items():
            used = matcher(without(watchlist, rows)) if "removed" in kind else search
            print(f"| {matcher.__name__} | {kind} | {measure(used, rows[:most])} |", flush=True)


if __name__ == "__main__":
    main()
