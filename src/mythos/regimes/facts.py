"""Parses and type-checks the facts that a user states for a legal case. Any other fact is unknown."""

from __future__ import annotations

import unicodedata
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Final, Literal, cast

from mythos.errors import InputError
from mythos.regimes.scalar import Scalar, day, number
from mythos.regimes.truth import Seen

COUNTRIES: Final = frozenset(
    code
    for line in Path(__file__).with_name("countries.txt").read_text("ascii").splitlines()
    if not line.startswith("#")
    for code in line.split()
)
TERM_PREFIX: Final = "request."
"""The start of the names of a request's terms, which are computed and never stated; see `terms`."""

_MAX_TEXT_LENGTH: Final = 200
_BOOLEANS: Final = {"TRUE": True, "True": True, "FALSE": False, "False": False}  # as spreadsheets write them


@dataclass(frozen=True, slots=True)
class FactType:
    """A fact's type and description. Values of type `name` are normalised with `plain`."""

    type: Literal["boolean", "number", "share", "text", "name", "country", "date", "choice"]
    en: str
    ja: str = ""
    max: str = "1e60"
    one_of: tuple[str, ...] = ()

    def parse(self, value: object, name: str) -> Scalar | None:
        """The value, or None when it is stated to be unknown.

        Raises:
            InputError: another type, a binary float, a negative or absurd number.
        """
        expected = {
            "boolean": "true or false",
            "share": "a share from 0 to 1",
            "number": f"a number up to {self.max}",
            "country": "an ISO 3166-1 alpha-2 code",
            "choice": f"one of {', '.join(self.one_of)}",
        }.get(self.type, "text")
        match self.type:
            case "boolean":
                value = _BOOLEANS.get(value, value) if isinstance(value, str) else value
                valid = value is None or isinstance(value, bool)
            case "number" | "share":
                value = None if value is None else number(value, name)
                valid = value is None or value <= number("1" if self.type == "share" else self.max, name)
            case "date":
                return None if value is None else day(value, name)
            case _:
                text = value if isinstance(value, str) and 0 < len(value) <= _MAX_TEXT_LENGTH else None
                value = plain(text) if text and self.type == "name" else value
                valid = value is None or (
                    text is not None
                    and (self.type != "country" or text in COUNTRIES)
                    and (self.type != "choice" or text in self.one_of)
                )
        if not valid:
            raise InputError(
                f"the fact {name} is wrong", expected=expected, found=repr(value)[:60], advice=f"{self.en}."
            )
        return cast("Scalar | None", value)


@dataclass(frozen=True, slots=True)
class Facts:
    """The known values. `strangers` lists stated names that no rule reads.

    `presumed` values follow from the route or from other facts. A `required` fact must be stated even if a
    clause has an `unstated` default for it.
    """

    values: Mapping[str, Scalar]
    strangers: tuple[str, ...] = ()
    presumed: frozenset[str] = frozenset()
    required: frozenset[str] = frozenset()

    @classmethod
    def parse(cls, stated: Mapping[str, object], vocabulary: Mapping[str, FactType]) -> Facts:
        """Parse every fact by its type; names ending in `_note` are comments.

        Raises:
            InputError: a fact is wrong, or is a term of a request that the vocabulary does not admit.
        """
        if terms := [name for name in stated if name.startswith(TERM_PREFIX) and name not in vocabulary]:
            raise InputError(
                f"{', '.join(terms)} cannot be stated as a fact",
                advice=f"Mythos computes the facts named {TERM_PREFIX}* from the request. Remove it, and "
                "set the term with an option of `mythos grant request`.",
            )

        names = [name for name in stated if not name.endswith("_note")]
        parsed = {name: vocabulary[name].parse(stated[name], name) for name in names if name in vocabulary}
        strangers = tuple(sorted(name for name in names if name not in vocabulary))
        return cls({name: value for name, value in parsed.items() if value is not None}, strangers)

    def __getitem__(self, name: str) -> Seen:
        value = self.values.get(name)
        if value is not None and name in self.presumed:
            return Seen.of(value, (name, "not stated: follows from the other facts"))
        return Seen.unknown(name) if value is None else Seen.of(value)

    def number(self, name: str) -> Fraction | None:
        """A known number, or None."""
        return cast("Fraction | None", self.values.get(name))

    def flag(self, name: str) -> bool | None:
        """A known boolean, or None."""
        return cast("bool | None", self.values.get(name))

    def presuming(self, values: Mapping[str, Scalar]) -> Facts:
        """Add these values for the facts that are not known."""
        added = values.keys() - self.values.keys()
        return replace(self, values={**values, **self.values}, presumed=self.presumed | added)

    def contradictions(self, d5_macau: Collection[str]) -> tuple[str, ...]:
        """Describe each contradiction among the facts. `d5_macau` lists Country Group D:5 and Macau."""
        ops, flop = self.number("ops"), self.number("flop")
        stages = [self.number("ops_pretrain"), self.number("ops_rl_and_finetune")]
        total = sum((stage for stage in stages if stage is not None), Fraction(0))
        messages: list[str] = []
        if ops is not None and (total > ops or (None not in stages and total != ops)):
            messages.append("ops is not the sum of ops_pretrain and ops_rl_and_finetune")
        if ops is not None and flop is not None and flop > ops:
            messages.append("flop is more than ops, of which it is a part")
        country, listed = self.values.get("recipient_hq"), self.flag("recipient_hq_d5")
        if country is not None and listed is not None and (country in d5_macau) is not listed:
            messages.append("recipient_hq and recipient_hq_d5 disagree on Country Group D:5 and Macau")
        control, controlled = self.values.get("controlled_from"), self.flag("recipient_controlled_d5")
        if control is not None and controlled is not None and (control in d5_macau) is not controlled:
            messages.append("controlled_from and recipient_controlled_d5 disagree on Country Group D:5")
        share, mainly = self.number("bio_share"), self.flag("primarily_bio")
        if (mainly is False and share == 1) or (mainly is True and share == 0):
            messages.append("primarily_bio is not what bio_share says")
        return tuple(messages)


def plain(name: str) -> str:
    """Normalise a name for comparison: NFKC, lower case, letters and digits only."""
    folded = unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", name).casefold())
    return "".join(letter for letter in folded if letter.isalnum())
