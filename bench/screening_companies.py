"""Screening of companies: subsidiaries of listed ones that make a case, and unlisted ones that do.

    python bench/screening_companies.py UNLISTED.txt LIST... [--queries N]

UNLISTED.txt has one name a line, of companies that are presumably on no list. Each row is measured twice in
one run: with the whole matcher, and with the comparison of whole names alone.
"""

import argparse
import random
import re
import time
from collections import Counter
from pathlib import Path

from mythos.access.screening.brands import BrandIndex
from mythos.access.screening.match import Screen
from mythos.access.screening.names import without_legal_form
from mythos.access.screening.watchlist import read_lists

PLACES = ["Japan", "Tokyo", "Osaka", "Singapore", "Hong Kong", "Europe", "Deutschland", "USA", "Asia Pacific"]
CITIES = ["Nagano", "Gdansk", "Leeds", "Cebu"]
UNKNOWN_PLACES = ["Tomakomai", "Gdynia", "Swindon", "Iloilo"]
FORMS = ["K.K.", "Co., Ltd.", "G.K.", "GmbH", "Pte. Ltd.", "Inc.", "LLC", "B.V."]
COMPANY = re.compile(r"(?i)\b(?:co|ltd|limited|llc|inc|corp|corporation|company|gmbh|jsc)\b")
FEW_ENTRIES = 10


def brands_of(watchlist):
    """By kind: the ways in which people shorten the name of a listed company, each with its entry."""
    entries_with = Counter()
    for entry in watchlist.entries:
        entries_with.update(set(re.findall("[a-z]+", " ".join(entry.names).lower())))

    kinds = {
        "a listed name of one word": [],
        "the first word of a listed name": [],
        "a whole listed name": [],
    }
    for entry in watchlist.entries:
        if not any(map(COMPANY.search, entry.names)):
            continue

        bare_names = [without_legal_form(name) or name for name in entry.names]
        single_words = [name for name in bare_names if re.fullmatch("[A-Za-z]{3,}", name)]
        first_word = re.match("[A-Za-z]{4,}(?= )", bare_names[0])

        kinds["a whole listed name"].append((bare_names[0], entry))
        if single_words:
            kinds["a listed name of one word"].append((single_words[0], entry))
        if first_word and entries_with[first_word[0].lower()] <= FEW_ENTRIES:
            kinds["the first word of a listed name"].append((first_word[0], entry))
    return kinds


def subsidiaries(watchlist, count):
    rng = random.Random(1)
    kinds = brands_of(watchlist)
    rows = {}
    additions = {"a place": PLACES, "a city": CITIES, "a town that the matcher does not know": UNKNOWN_PLACES}
    for where, places in additions.items():
        for kind, brands in kinds.items():
            chosen = rng.sample(brands, min(count, len(brands)))
            queries = [
                (f"{brand} {rng.choice(places)} {rng.choice(FORMS)}", entry) for brand, entry in chosen
            ]
            rows[f"{kind}, {where} and a legal form"] = queries
    return rows


def measure(screen, queries):
    """Return the share of queries that find their entry, or any entry if they have none, and the rate."""
    start = time.process_time()
    cases = 0
    for name, wanted in queries:
        entries = [hit.entry for hit in screen.search(name)]
        cases += wanted in entries if wanted else bool(entries)
    return f"{cases / len(queries):.3f} | {len(queries) / (time.process_time() - start):.0f}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("unlisted", type=Path)
    parser.add_argument("lists", type=Path, nargs="+")
    parser.add_argument("--queries", type=int, default=200)
    options = parser.parse_args()

    watchlist = read_lists([(path.name, path.read_bytes()) for path in options.lists])
    rows = subsidiaries(watchlist, options.queries)
    rows["an unlisted company"] = [(name, None) for name in options.unlisted.read_text("utf-8").splitlines()]

    screen = Screen(watchlist)
    with_brands = {kind: measure(screen, queries) for kind, queries in rows.items() if queries}
    screen._brands = BrandIndex()

    print(f"{len(watchlist.entries):,} entries")
    print("| query | queries | cases | a CPU second | whole names alone: cases | a CPU second |")
    for kind, figures in with_brands.items():
        print(f"| {kind} | {len(rows[kind])} | {figures} | {measure(screen, rows[kind])} |", flush=True)


if __name__ == "__main__":
    main()
