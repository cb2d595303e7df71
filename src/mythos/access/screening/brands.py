"""Finds the listed names that a company's name contains, however long either is.

`similarity` compares names as wholes, so it misses "Hikvision Japan K.K." for the listed "Hikvision". Here a
name is reduced to its brand: the words that are left without legal forms, places and descriptions such as
"Technology". One shared word is enough if it is rare, which means that it is no word of English.
"""

from __future__ import annotations

import re
import unicodedata
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Final, NamedTuple

from spellchecker import SpellChecker

from mythos.access.screening.names import MAX_NAME, forms, latin, without_legal_form

Words = tuple[str, ...]

_WITH_A_PLACE: Final = 92
"""The score of a listed name to which only a place was added."""
_SAME_BRAND: Final = 86

_MIN_LETTERS: Final = 3
_MIN_RARE_LETTERS: Final = 4
"""Thousands of abbreviations have three letters, so they count only with nothing but a place beside them."""
_MAX_ENTRIES: Final = 25
"""A word inside the names of more entries than this, such as "Hassan", is nobody's brand."""
_MIN_FAMILY: Final = 2
"""A brand that this many entries share is that of a group, whose members may be in any line of business."""
_MIN_IDEOGRAPHS: Final = 4
_MAX_IDEOGRAPHS: Final = 40

_EAST_ASIAN: Final = re.compile("[\u3040-\u30ff\u3400-\u9fff\uac00-\ud7a3]+")


class Contained(NamedTuple):
    """A listed name that a query contains: its entry's number, its field, and the words that both share."""

    entry: int
    listed: str
    shared: str
    score: int


@dataclass(frozen=True, slots=True)
class _Name:
    """A name in Latin letters.

    Attributes:
        words: its words, without its legal form and words such as "of".
        brand: those that are neither places nor descriptions.
        is_company: it has a legal form, a place or a description, as few names of people do.
    """

    words: Words
    brand: Words
    is_company: bool

    @property
    def is_brand_and_place(self) -> bool:
        """Whether it is a brand followed by a place and nothing else, as subsidiaries are named."""
        head = self.words[: len(self.brand)]
        tail = self.words[len(self.brand) :]
        return bool(head and tail) and head == self.brand and _are_places(tail)

    @property
    def is_word_and_town(self) -> bool:
        """Whether it is a company's name of one word followed only by places or towns.

        After a rare word, any single word that is no description may be a small town.
        """
        first, *rest = self.words
        if not rest or not self.is_company:
            return False

        if _company_words()["towns"].issuperset(_without_places(tuple(rest))):
            return True
        return _is_rare(first) and len(rest) == 1 and self.brand == self.words


class BrandIndex:
    """The names of a list, by their words and by their brands."""

    def __init__(self) -> None:
        # Each index maps its key to the numbers of the entries that have it, and those to the listed field.
        # A brand is what is left of a name without its legal form, places and descriptions.
        self._by_words = defaultdict[Words, dict[int, str]](dict)
        self._by_brand = defaultdict[Words, dict[int, str]](dict)
        self._by_brand_word = defaultdict[str, dict[int, str]](dict)
        self._by_first_word = defaultdict[str, dict[int, str]](dict)
        self._by_ideographs = defaultdict[str, dict[int, str]](dict)

    def add(self, entry: int, field: str, text: str) -> None:
        """Index one name, `text`, that a field of an entry holds. A hit reports the whole `field`.

        Only a name that looks like a company's is also indexed by every word of its brand.
        """
        for name in _read(text):
            self._by_words[name.words].setdefault(entry, field)
            self._by_brand[name.brand].setdefault(entry, field)
            if name.brand:
                self._by_first_word[name.brand[0]].setdefault(entry, field)
            if name.is_company:
                for word in name.brand:
                    self._by_brand_word[word].setdefault(entry, field)

        # Such a name may hold a number, as many institutes' do. Latin letters are found as words.
        ideographs = _ideographs(text)
        if _EAST_ASIAN.fullmatch(re.sub("[0-9]", "", ideographs)):
            self._by_ideographs[ideographs].setdefault(entry, field)

    def search(self, text: str) -> Iterator[Contained]:
        """Yield the listed names that a name contains. An entry can come more than once."""
        for name in _read(text):
            yield from self._whole_names_in(name)
            if name.is_company or len(name.words) == 1:
                yield from self._brands_in(name)
            if name.is_word_and_town:
                yield from self._names_beginning_with(name.words[0])

        yield from self._ideographs_in(_ideographs(text))

    def _whole_names_in(self, name: _Name) -> Iterator[Contained]:
        """Find the listed names that stand unchanged inside a name.

        One with only places beside it scores highest. Any other counts only in a company's name, and only if
        it has several words or a rare one.
        """
        words = name.words
        for start, end in _spans(len(words)):
            run = words[start:end]
            entries = self._by_words.get(run)
            if not entries or len("".join(run)) < _MIN_LETTERS or not _brand_of(run):
                continue

            rest = words[:start] + words[end:]
            # "Tokyo Gas" is no subsidiary of "Gas", but "Nippon DJI" is one of "DJI".
            is_word_after_place = start > 0 and len(run) == 1 and words[start] in _english()
            if rest and _are_places(rest) and not is_word_after_place:
                yield from _hits(entries, run, _WITH_A_PLACE)
            elif name.is_company and (len(run) > 1 or _is_rare(words[start])):
                yield from _hits(entries, run, _SAME_BRAND)

    def _brands_in(self, name: _Name) -> Iterator[Contained]:
        """Find the listed names that share a brand with a name, although their other words differ."""
        rare_words = [word for word in name.brand if _is_rare(word)]
        for word in rare_words:
            entries = self._by_brand.get((word,), {})
            if len(entries) >= _MIN_FAMILY:
                yield from _hits(entries, (word,), _SAME_BRAND)

        # "Falcon Japan" may belong to "Falcon Trading", but "Falcon Energy" shares only a word of English.
        if len(name.brand) > 1 or name.is_brand_and_place:
            yield from _hits(self._by_brand.get(name.brand, {}), name.brand, _SAME_BRAND)

        # A name of one word, apart from places, may be short for any listed name that has this word.
        is_one_word = len(name.brand) == 1 and _without_places(name.words) == name.brand
        if is_one_word and (rare_words or name.is_brand_and_place):
            entries = self._by_brand_word.get(" ".join(name.brand), {})
            if len(entries) <= _MAX_ENTRIES:
                yield from _hits(entries, name.brand, _SAME_BRAND)

    def _names_beginning_with(self, word: str) -> Iterator[Contained]:
        """Find the listed names whose brand begins with a word, unless that word is short or common."""
        entries = self._by_first_word.get(word, {})
        if len(word) >= _MIN_LETTERS and len(entries) <= _MAX_ENTRIES:
            yield from _hits(entries, (word,), _SAME_BRAND)

    def _ideographs_in(self, text: str) -> Iterator[Contained]:
        """Find the listed names inside a Chinese, Japanese or Korean one, which has no spaces to go by."""
        if not self._by_ideographs or not _EAST_ASIAN.search(text):
            return

        for start, end in _spans(len(text), longest=_MAX_IDEOGRAPHS):
            run = text[start:end]
            if run not in self._by_ideographs:
                continue

            rest = text[:start] + text[end:]
            if rest and not _east_asian_places().sub("", rest):
                yield from _hits(self._by_ideographs[run], (run,), _WITH_A_PLACE)
            elif len(run) >= _MIN_IDEOGRAPHS:
                yield from _hits(self._by_ideographs[run], (run,), _SAME_BRAND)


def _hits(entries: dict[int, str], shared: Words, score: int) -> Iterator[Contained]:
    for entry, field in entries.items():
        yield Contained(entry, field, " ".join(shared), score)


def _spans(length: int, longest: int = MAX_NAME) -> Iterator[tuple[int, int]]:
    for start in range(length):
        for end in range(start + 1, min(length, start + longest) + 1):
            yield start, end


def _read(text: str) -> set[_Name]:
    """Parse a name into its Latin words and its brand, once for each way to spell it.

    The legal form is dropped, and hyphens are read both as joining words and as parting them.
    """
    text = unicodedata.normalize("NFKC", text[:MAX_NAME])
    bare = without_legal_form(text)

    spellings: set[str] = set()
    for variant in {bare or text, (bare or text).replace("-", " ")}:
        if _EAST_ASIAN.search(variant):
            # Readings of ideographs are too uncertain for one word to count, so only Latin letters do.
            spellings.add(latin(variant))
        else:
            spellings.update(forms(variant))

    joining = _company_words()["joining words"]
    names: set[_Name] = set()
    for spelling in spellings:
        words = tuple(word for word in spelling.split() if len(word) > 1 and word not in joining)
        brand = _brand_of(words)
        if words:
            names.add(_Name(words, brand, is_company=bool(bare) or brand != words))
    return names


def _ideographs(text: str) -> str:
    """Reduce an East Asian name to its letters and digits, without its legal form; any other to nothing."""
    text = unicodedata.normalize("NFKC", text[:MAX_NAME])
    if not _EAST_ASIAN.search(text):
        return ""
    return "".join(filter(str.isalnum, without_legal_form(text) or text))


def _brand_of(words: Words) -> Words:
    descriptions = _company_words()["descriptions"]
    return tuple(word for word in _without_places(words) if word not in descriptions)


def _without_places(words: Words) -> Words:
    places = _company_words()["places"]
    return tuple(word for word in words if word not in places)


def _are_places(words: Words) -> bool:
    return _company_words()["places"].issuperset(words)


def _is_rare(word: str) -> bool:
    return len(word) >= _MIN_RARE_LETTERS and word not in _english()


@cache
def _english() -> SpellChecker:
    return SpellChecker(language="en")


@cache
def _east_asian_places() -> re.Pattern[str]:
    return re.compile("|".join(sorted(_company_words()["places in Chinese characters or kana"])))


@cache
def _company_words() -> dict[str, set[str]]:
    """Read the words of `company_words.txt` by their kind."""
    kinds: dict[str, set[str]] = {}
    words: set[str] = set()
    for line in Path(__file__).with_name("company_words.txt").read_text(encoding="utf-8").splitlines():
        if line.startswith("["):
            words = kinds.setdefault(line.strip("[]"), set())
        elif not line.startswith("#"):
            words.update(line.split())
    return kinds
