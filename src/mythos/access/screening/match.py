"""Finds the entries of a list that a name may refer to.

An index of three-letter pieces selects the most similar forms of listed names, and an index of words adds
those that contain the whole query. `similarity` scores these candidates. A score is not a probability;
`bench/screening_public.py` measures what the default threshold finds and misses.
"""

from __future__ import annotations

import math
import re
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from mythos.access.screening.brands import BrandIndex
from mythos.access.screening.fields import aliases_in, parties_in, runs_in
from mythos.access.screening.names import forms, is_arabic, rewritings, without_legal_form, without_titles
from mythos.access.screening.similarity import Form, score
from mythos.access.screening.watchlist import Entry, Watchlist

THRESHOLD: Final = 84
CANDIDATES: Final = 40
_EXACT: Final = 100
_MAX_PER_ENTRY: Final = 4
"""Limits the candidates from one entry, so that an entry with many names cannot crowd out others."""
_SCAN_FACTOR: Final = 20
_COMMON: Final = 4
"""Words that this many entries of one source have in common identify nobody by themselves."""


@dataclass(frozen=True, slots=True)
class Hit:
    """One entry that a name may mean.

    Attributes:
        score: 0 to 100.
        listed: the entry's own spelling that was nearest.
        compared: the two forms that were compared, the query's first.
        by: `spelled`, `folded` or `consonants`.
    """

    entry: Entry
    score: int
    listed: str
    compared: tuple[str, str]
    by: str


class Screen:
    """An immutable search index over one list.

    `unread` are the entries with no readable name, which only their exact spelling finds.
    """

    def __init__(self, watchlist: Watchlist) -> None:
        self.watchlist = watchlist
        self._forms: list[tuple[int, str, Form]] = []
        self._exact_names: defaultdict[str, dict[int, str]] = defaultdict(dict)
        self._possible_names: defaultdict[str, dict[int, str]] = defaultdict(dict)
        self._brands = BrandIndex()
        for number, entry in enumerate(watchlist.entries):
            for name in entry.names:
                self._add(number, name)
        readable = {entry for entry, _, _ in self._forms}
        self.unread = tuple(entry for number, entry in enumerate(watchlist.entries) if number not in readable)
        pieces: defaultdict[str, list[int]] = defaultdict(list)
        self._words: dict[str, set[int]] = {}
        for number, (_, _, form) in enumerate(self._forms):
            for piece in _pieces(form):
                pieces[piece].append(number)
            for word in form.folded.split():
                self._words.setdefault(word, set()).add(number)
        self._pieces = {piece: np.array(pieces[piece], dtype=np.intp) for piece in sorted(pieces)}
        total = len(self._forms)
        self._weights = {piece: math.log(1 + total / len(numbers)) for piece, numbers in pieces.items()}
        sizes = np.zeros(total)
        for piece, numbers in self._pieces.items():
            sizes[numbers] += self._weights[piece]
        self._sizes = np.sqrt(sizes)

    def _add(self, number: int, field: str) -> None:
        """Index a listed name field. A part that may be only a note is indexed for exact matches alone."""
        aliases, maybe = aliases_in(field)
        self._forms += [(number, field, form) for form in _forms_of(field)]
        # A field of one name is compared whole; without its note it would only add chance hits.
        for alias in (alias for alias in aliases if " " in alias and len(aliases) > 1):
            self._forms += [(number, field, replace(form, rewritten=True)) for form in _forms_of(alias)]
        for index, names in ((self._exact_names, (field, *aliases)), (self._possible_names, maybe)):
            for key in filter(None, map(_words_of, names)):
                index[key].setdefault(number, field)

        # Of what may be only a note, abbreviations such as "(CETC)" and names in other scripts are names.
        bracketed = [text for text in maybe if text.isupper() or not text.isascii()]
        for text in dict.fromkeys((field, *aliases, *bracketed)):
            self._brands.add(number, field, text)

    def search(self, name: str, *, threshold: int = THRESHOLD) -> tuple[Hit, ...]:
        """The entries that a name may mean, the likeliest first; each once."""
        best: dict[int, Hit] = {}
        parties = (name, *parties_in(name))
        spellings = dict.fromkeys(text for party in parties for text in (party, without_titles(party)))
        for query in (form for spelling in spellings for form in _forms_of(spelling)):
            for number in sorted({*self._similar(query), *self._containing(query.folded.split())}):
                entry, listed, form = self._forms[number]
                value, by = score(query, form, self._is_common, threshold)
                if value >= threshold and (entry not in best or best[entry].score < value):
                    compared = getattr(query, by), getattr(form, by)
                    best[entry] = Hit(self.watchlist.entries[entry], value, listed, compared, by)

        for spelling in spellings:
            for entry, listed, shared, value in self._brands.search(spelling):
                if value >= threshold and (entry not in best or best[entry].score < value):
                    best[entry] = Hit(
                        self.watchlist.entries[entry], value, listed, (shared, shared), "spelled"
                    )

        exact = [
            (self._possible_names, name),
            *((self._exact_names, text) for text in (*parties, *runs_in(name))),
        ]
        for index, text in exact:
            key = _words_of(text)
            for entry, listed in index.get(key, {}).items():
                if entry not in best or best[entry].score < _EXACT:
                    best[entry] = Hit(self.watchlist.entries[entry], _EXACT, listed, (key, key), "spelled")
        return tuple(sorted(best.values(), key=lambda hit: (-hit.score, hit.entry.key)))

    def _containing(self, words: Sequence[str]) -> set[int]:
        """The forms that have all of two or more folded words, however many similar ones rank above them."""
        if len(words) < 2:
            return set()
        rarest, *others = sorted((self._words.get(word, set[int]()) for word in words), key=len)
        return rarest.intersection(*others)

    def _is_common(self, words: Sequence[str]) -> bool:
        # Counted by source, so that a person on many lists does not become a common name.
        entries = {self._forms[number][0] for number in self._containing(words)}
        sources = Counter(self.watchlist.entries[entry].source for entry in entries)
        return max(sources.values(), default=0) >= _COMMON

    def _similar(self, query: Form) -> Iterator[int]:
        shared = np.zeros(len(self._forms))
        for piece in sorted(_pieces(query) & self._pieces.keys()):
            shared[self._pieces[piece]] += self._weights[piece]
        numbers = np.flatnonzero(shared > shared.max(initial=0) / 4)
        ranks = -shared[numbers] / self._sizes[numbers]
        taken: defaultdict[int, int] = defaultdict(int)
        left = CANDIDATES
        for number in map(int, numbers[np.argsort(ranks, kind="stable")[: CANDIDATES * _SCAN_FACTOR]]):
            entry = self._forms[number][0]
            if not left:
                return
            if taken[entry] < _MAX_PER_ENTRY:
                taken[entry] += 1
                left -= 1
                yield number


def _words_of(name: str) -> str:
    """Reduce a name to its words and numbers as spelt, in any script and any order."""
    return " ".join(sorted(re.findall(r"[^\W_]+", unicodedata.normalize("NFKC", name).casefold())))


def _forms_of(name: str) -> list[Form]:
    bare, unvowelled = without_legal_form(name), is_arabic(name)
    own = (*forms(name), *(forms(bare) if bare else ()))
    others = (form for other in sorted(rewritings(bare or name)) for form in forms(other))
    return [
        Form.of(form, unvowelled=unvowelled, rewritten=form not in own)
        for form in dict.fromkeys((*own, *others))
    ]


def _pieces(form: Form) -> set[str]:
    """Three-letter pieces of the folded words and, marked, of the consonants."""
    pieces: set[str] = set()
    for word in form.folded.split():
        padded = f" {word} "
        pieces.update(padded[i : i + 3] for i in range(len(padded) - 2))
    for word in form.consonants.split():
        pieces.update(f"#{word[i : i + 2]}" for i in range(max(1, len(word) - 1)))
    return pieces
