"""Scores how alike two names are, from 0 to 100.

Names are compared whole (as spelled, folded, and by their consonants) and word by word, which allows for a
patronymic or middle name that one of them leaves out. The best comparison counts.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Final, Literal

from rapidfuzz.fuzz import ratio, token_sort_ratio

from mythos.access.screening.names import fold, skeleton

Method = Literal["spelled", "folded", "consonants"]

_FOLDING_COST: Final = 4
_CONSONANTS_COST: Final = 9
_MIN_CONSONANTS: Final = 4
_ENOUGH_CONSONANTS: Final = 7
"""Shorter skeletons fit many names: each consonant below this costs two more points."""
_PARTIAL: Final = 96
"""The score of a name contained in another, before `_OMISSION_COST` for each word left out."""
_OMISSION_COST: Final = 4
_COMMON_COST: Final = 8
"""The penalty for a partial match on words that many entries share, such as "Ali Muhammad"."""
_MIN_LETTERS: Final = 5
"""The fewest letters of a partial match: "Li Na" is contained in too many names."""
_SAME_WORD: Final = 75
"""From this score, two words count as spellings of one."""
_OTHER_WORD: Final = 66
_CHANCE_COST: Final = 0.5
"""Differences count this much more in rewritten names and in common ones, which match by luck more often."""
_RESPACED: Final = 90
"""Names this alike without their spaces are one name with other word breaks."""


@dataclass(frozen=True, slots=True)
class Form:
    """One Latin form of a name, with its keys.

    Attributes:
        unvowelled: the name is in the Arabic script.
        rewritten: it comes from `names.rewritings`.
    """

    spelled: str
    folded: str
    consonants: str
    unvowelled: bool
    rewritten: bool

    @classmethod
    def of(cls, spelled: str, *, unvowelled: bool, rewritten: bool) -> Form:
        """Compute the keys."""
        folded = fold(spelled)
        return cls(spelled, folded, skeleton(folded), unvowelled, rewritten)


def score(a: Form, b: Form, is_common: Callable[[Sequence[str]], bool], cutoff: int) -> tuple[int, Method]:
    """Score two names from 0 to 100, as wholes or as one within the other, and name the best comparison.

    `is_common` says whether many entries of the list contain all of some folded words. Such a name scores
    lower, as a rewritten one does. A score below `cutoff` may be too high, because it is spared penalties.
    """
    if len(a.spelled) == 1 or len(b.spelled) == 1:  # a single letter is close to everything
        return (100 if a.spelled == b.spelled else 0), "spelled"

    short, long = sorted((a.spelled.split(), b.spelled.split()), key=len)
    without_spaces = ratio(a.folded.replace(" ", ""), b.folded.replace(" ", ""))
    nearly_enough = cutoff - 1  # the result is rounded

    whole, method = _whole(a, b, without_spaces)
    are_words_comparable = without_spaces < _RESPACED and not (a.unvowelled or b.unvowelled)
    if whole >= nearly_enough and are_words_comparable:
        whole -= _mismatch(short, long, method)
    if a.rewritten or b.rewritten:
        whole = _discounted(whole)

    partial = _partial(short, long)
    if max(whole, partial) >= nearly_enough and is_common([fold(word) for word in short]):
        whole = _discounted(whole)
        partial -= _COMMON_COST

    if partial > whole:
        return round(partial), "folded"
    return round(whole), method


def _discounted(value: float) -> float:
    """Let the differences count more, for names that match by luck more often."""
    return value - (100 - value) * _CHANCE_COST


def _whole(a: Form, b: Form, without_spaces: float) -> tuple[float, Method]:
    """The best score of the names as wholes: as spelled, folded, or by their consonants."""
    spelled = token_sort_ratio(a.spelled, b.spelled)
    folded = max(token_sort_ratio(a.folded, b.folded), without_spaces) - _FOLDING_COST
    scores: list[tuple[float, Method]] = [(spelled, "spelled"), (folded, "folded")]

    consonants = min(len(a.consonants.replace(" ", "")), len(b.consonants.replace(" ", "")))
    if consonants >= _MIN_CONSONANTS:
        cost = _CONSONANTS_COST + 2 * max(0, _ENOUGH_CONSONANTS - consonants)
        scores.append((token_sort_ratio(a.consonants, b.consonants) - cost, "consonants"))

    return max(scores)


def _mismatch(short: list[str], long: list[str], method: Method) -> float:
    """The points that a whole-name score loses for the word of `short` that has the worst match in `long`.

    A shared "Petrochemical" or "Aleksandr" must not make up for a word that differs.
    """
    worst = min(_aligned(short, long))
    if method == "consonants":
        return (100 - worst) / 4  # both names have vowels, and these disagree
    return max(0, _OTHER_WORD - worst) / max(2, 2 * len(short) - 2)


def _partial(short: list[str], long: list[str]) -> float:
    """The score of a name whose words each resemble one of a longer name.

    It is 0 if they do not, if the name has one word or too few letters, or if the other has no more words.
    """
    letters = sum(map(len, short))
    if not 2 <= len(short) < len(long) or letters < _MIN_LETTERS:
        return 0

    # This quick test spares most candidates the alignment.
    for word in short:
        if not any(_word_score(word, other) >= _SAME_WORD for other in long):
            return 0

    scores = _aligned(short, long)
    if min(scores) < _SAME_WORD:
        return 0

    # Differences weigh less in a long name, where chance agreement is unlikely. At six letters they count
    # once, and at twelve half.
    difference = sum(100 - value for value in scores) * 6 / letters
    omitted_words = len(long) - len(short)
    return _PARTIAL - _OMISSION_COST * omitted_words - difference


def _aligned(short: list[str], long: list[str]) -> list[float]:
    """The score of each word of `short` with a word of `long` of its own, best pairs first."""
    pairs = [
        (_word_score(word, other), in_short, in_long)
        for in_short, word in enumerate(short)
        for in_long, other in enumerate(long)
    ]

    scores: dict[int, float] = {}
    taken: set[int] = set()
    for value, in_short, in_long in sorted(pairs, reverse=True):
        if in_short not in scores and in_long not in taken:
            scores[in_short] = value
            taken.add(in_long)
    return list(scores.values())


@lru_cache(1 << 16)
def _word_score(a: str, b: str) -> float:
    spelled = ratio(a, b)
    # Folding merges a lot ("Badi", "Pate"), so the spelling keeps some weight.
    return max(spelled, 0.8 * ratio(fold(a), fold(b)) + 0.2 * spelled)
