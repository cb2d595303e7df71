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
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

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


class _ListedForm(NamedTuple):
    """One form of a listed name, with the number of its entry and the field that it came from."""

    entry: int
    field: str
    form: Form


class Screen:
    """An immutable search index over one list.

    `unread` are the entries with no readable name, which only their exact spelling finds.
    """

    def __init__(self, watchlist: Watchlist) -> None:
        self.watchlist = watchlist
        self._forms: list[_ListedForm] = []

        # These map a name's sorted words to the numbers of the entries that have it, and those to the field.
        # A possible name is a part of a field that may be only a note, such as "(Kenya)".
        self._exact_names: defaultdict[str, dict[int, str]] = defaultdict(dict)
        self._possible_names: defaultdict[str, dict[int, str]] = defaultdict(dict)
        self._brands = BrandIndex()
        for number, entry in enumerate(watchlist.entries):
            for field in entry.names:
                self._add(number, field)

        readable = {listed.entry for listed in self._forms}
        self.unread = tuple(entry for number, entry in enumerate(watchlist.entries) if number not in readable)

        # These map a piece, or a word, to the numbers of the forms that have it.
        by_piece: defaultdict[str, list[int]] = defaultdict(list)
        self._by_word: dict[str, set[int]] = {}
        for number, listed in enumerate(self._forms):
            for piece in _pieces(listed.form):
                by_piece[piece].append(number)
            for word in listed.form.folded.split():
                self._by_word.setdefault(word, set()).add(number)
        self._by_piece = {piece: np.array(by_piece[piece], dtype=np.intp) for piece in sorted(by_piece)}

        # A rare piece weighs more. The size of a form is the square root of the weight of its pieces.
        total = len(self._forms)
        self._weights = {piece: math.log(1 + total / len(numbers)) for piece, numbers in by_piece.items()}
        self._sizes = np.sqrt(self._weight_by_form(self._by_piece))

    def _add(self, number: int, field: str) -> None:
        """Index a name field of the entry `number` for similar, exact and contained names.

        A part that may be only a note is indexed for exact matches, and as a brand only if it is in capitals
        or not in ASCII.
        """
        aliases, possible_names = aliases_in(field)
        self._forms += [_ListedForm(number, field, form) for form in _forms_of(field)]

        # A field of one name is compared whole; without its note it would only add chance hits. An alias is
        # marked as `rewritten` so that its differences from a query count more.
        for alias in aliases:
            if len(aliases) > 1 and " " in alias:
                forms_of_alias = [replace(form, rewritten=True) for form in _forms_of(alias)]
                self._forms += [_ListedForm(number, field, form) for form in forms_of_alias]

        for key in filter(None, map(_words_of, (field, *aliases))):
            self._exact_names[key].setdefault(number, field)
        for key in filter(None, map(_words_of, possible_names)):
            self._possible_names[key].setdefault(number, field)

        # Of what may be only a note, abbreviations such as "(CETC)" and names in other scripts are names.
        bracketed = [text for text in possible_names if text.isupper() or not text.isascii()]
        for text in dict.fromkeys((field, *aliases, *bracketed)):
            self._brands.add(number, field, text)

    def search(self, name: str, *, threshold: int = THRESHOLD) -> tuple[Hit, ...]:
        """The entries that a name may mean, the likeliest first; each once, with its best score.

        The parties within the name, such as one after "c/o", are searched too. An exact match scores 100.
        """
        parties = (name, *parties_in(name))
        spellings = dict.fromkeys(text for party in parties for text in (party, without_titles(party)))
        candidates = chain(
            self._similar_names(spellings, threshold),
            self._contained_names(spellings, threshold),
            self._exact_hits(self._possible_names, [name]),
            self._exact_hits(self._exact_names, [*parties, *runs_in(name)]),
        )

        best: dict[int, Hit] = {}
        for number, hit in candidates:
            if number not in best or best[number].score < hit.score:
                best[number] = hit

        return tuple(sorted(best.values(), key=lambda hit: (-hit.score, hit.entry.key)))

    def _similar_names(self, spellings: Iterable[str], threshold: int) -> Iterator[tuple[int, Hit]]:
        """Yield an entry's number and a hit for each form of its names that scores at least `threshold`.

        Only the candidates that the indexes select are scored. An entry can come more than once.
        """
        for query in chain.from_iterable(map(_forms_of, spellings)):
            for number in sorted({*self._similar(query), *self._containing(query.folded.split())}):
                entry, field, form = self._forms[number]
                value, method = score(query, form, self._is_common, threshold)
                if value >= threshold:
                    compared = getattr(query, method), getattr(form, method)
                    yield entry, Hit(self.watchlist.entries[entry], value, field, compared, method)

    def _contained_names(self, spellings: Iterable[str], threshold: int) -> Iterator[tuple[int, Hit]]:
        for spelling in spellings:
            for entry, field, shared, value in self._brands.search(spelling):
                if value >= threshold:
                    yield entry, Hit(self.watchlist.entries[entry], value, field, (shared, shared), "spelled")

    def _exact_hits(
        self, index: Mapping[str, dict[int, str]], texts: Iterable[str]
    ) -> Iterator[tuple[int, Hit]]:
        for key in map(_words_of, texts):
            for entry, field in index.get(key, {}).items():
                yield entry, Hit(self.watchlist.entries[entry], _EXACT, field, (key, key), "spelled")

    def _containing(self, words: Sequence[str]) -> set[int]:
        """The forms that have all of two or more folded words, however many similar ones rank above them."""
        if len(words) < 2:
            return set()
        rarest, *others = sorted((self._by_word.get(word, set[int]()) for word in words), key=len)
        return rarest.intersection(*others)

    def _is_common(self, words: Sequence[str]) -> bool:
        # Counted by source, so that a person on many lists does not become a common name.
        entries = {self._forms[number].entry for number in self._containing(words)}
        sources = Counter(self.watchlist.entries[entry].source for entry in entries)
        return max(sources.values(), default=0) >= _COMMON

    def _similar(self, query: Form) -> Iterator[int]:
        """Yield the numbers of the forms that share the most pieces with a query, for their size.

        There are at most `CANDIDATES`, and only a few of one entry. A form needs over a quarter of the
        highest shared weight to count.
        """
        shared = self._weight_by_form(sorted(_pieces(query) & self._by_piece.keys()))
        numbers = np.flatnonzero(shared > shared.max(initial=0) / 4)
        similarity = shared[numbers] / self._sizes[numbers]
        ranked = numbers[np.argsort(-similarity, kind="stable")[: CANDIDATES * _SCAN_FACTOR]]

        taken_by_entry: defaultdict[int, int] = defaultdict(int)
        candidates_left = CANDIDATES
        for number in map(int, ranked):
            if not candidates_left:
                return

            entry = self._forms[number].entry
            if taken_by_entry[entry] < _MAX_PER_ENTRY:
                taken_by_entry[entry] += 1
                candidates_left -= 1
                yield number

    def _weight_by_form(self, pieces: Iterable[str]) -> npt.NDArray[np.float64]:
        """Add up, for each form, the weights of those of these pieces that it has."""
        weights = np.zeros(len(self._forms))
        for piece in pieces:
            weights[self._by_piece[piece]] += self._weights[piece]
        return weights


def _words_of(name: str) -> str:
    """Reduce a name to its words and numbers as spelt, in any script and any order."""
    return " ".join(sorted(re.findall(r"[^\W_]+", unicodedata.normalize("NFKC", name).casefold())))


def _forms_of(name: str) -> list[Form]:
    """The Latin forms of a name with and without its legal form, and then those of its rewritings."""
    bare = without_legal_form(name)
    direct = list(forms(name))
    if bare:
        direct += forms(bare)

    rewritten: list[str] = []
    for rewriting in sorted(rewritings(bare or name)):
        rewritten += forms(rewriting)

    unvowelled = is_arabic(name)
    distinct = dict.fromkeys((*direct, *rewritten))
    return [Form.of(form, unvowelled=unvowelled, rewritten=form not in direct) for form in distinct]


def _pieces(form: Form) -> set[str]:
    """Three-letter pieces of the folded words and, marked, of the consonants."""
    pieces: set[str] = set()
    for word in form.folded.split():
        padded = f" {word} "
        pieces.update(padded[i : i + 3] for i in range(len(padded) - 2))
    for word in form.consonants.split():
        pieces.update(f"#{word[i : i + 2]}" for i in range(max(1, len(word) - 1)))
    return pieces
