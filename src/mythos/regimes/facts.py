"""Parses and type-checks the facts that a user states for a legal case. Any other fact is unknown."""

from __future__ import annotations

import unicodedata
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Final, Literal, cast

from mythos.errors import InputError
from mythos.regimes.scalar import Scalar, day, number
from mythos.regimes.truth import ValueRange


def _read_country_codes() -> frozenset[str]:
    codes: set[str] = set()
    for line in Path(__file__).with_name("countries.txt").read_text("ascii").splitlines():
        if not line.startswith("#"):
            codes.update(line.split())

    return frozenset(codes)


COUNTRIES: Final = _read_country_codes()
ORDERED_TYPES: Final = frozenset({"number", "share", "date"})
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
        if value is None:
            return None

        match self.type:
            case "boolean":
                return self._parse_boolean(value, name)
            case "number" | "share":
                return self._parse_number(value, name)
            case "date":
                return day(value, name)
            case _:
                return self._parse_text(value, name)

    def _parse_boolean(self, value: object, name: str) -> bool:
        if isinstance(value, bool):
            return value
        if isinstance(value, str) and value in _BOOLEANS:
            return _BOOLEANS[value]
        raise self._invalid_value(value, name)

    def _parse_number(self, value: object, name: str) -> Fraction:
        amount = number(value, name)
        maximum = 1 if self.type == "share" else number(self.max, name)
        if amount > maximum:
            raise self._invalid_value(value, name)

        return amount

    def _parse_text(self, value: object, name: str) -> str:
        """Check a text, country, choice or name. Only a name is normalised."""
        if not isinstance(value, str) or not 0 < len(value) <= _MAX_TEXT_LENGTH:
            raise self._invalid_value(value, name)
        if self.type == "country" and value not in COUNTRIES:
            raise self._invalid_value(value, name)
        if self.type == "choice" and value not in self.one_of:
            raise self._invalid_value(value, name)

        return plain(value) if self.type == "name" else value

    def _invalid_value(self, value: object, name: str) -> InputError:
        """Build the error that says which values a fact can have."""
        descriptions = {
            "boolean": "true or false",
            "share": "a share from 0 to 1",
            "number": f"a number up to {self.max}",
            "country": "an ISO 3166-1 alpha-2 code",
            "choice": f"one of {', '.join(self.one_of)}",
        }
        return InputError(
            f"the fact {name} is wrong",
            expected=descriptions.get(self.type, "text"),
            found=repr(value)[:60],
            advice=f"{self.en}.",
        )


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
        terms = [name for name in stated if name.startswith(TERM_PREFIX) and name not in vocabulary]
        if terms:
            raise InputError(
                f"{', '.join(terms)} cannot be stated as a fact",
                advice=f"Mythos computes the facts named {TERM_PREFIX}* from the request. Remove it, and "
                "set the term with an option of `mythos grant request`.",
            )

        values: dict[str, Scalar] = {}
        unknown_names: list[str] = []
        for name, stated_value in stated.items():
            if name.endswith("_note"):
                continue
            if name not in vocabulary:
                unknown_names.append(name)
                continue

            value = vocabulary[name].parse(stated_value, name)
            if value is not None:
                values[name] = value

        return cls(values, strangers=tuple(sorted(unknown_names)))

    def __getitem__(self, name: str) -> ValueRange:
        value = self.values.get(name)
        if value is None:
            return ValueRange.unknown(name)

        if name in self.presumed:
            return ValueRange.of(value, (name, "not stated: follows from the other facts"))
        return ValueRange.of(value)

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
        messages = list(self._compute_contradictions())

        if self._country_contradicts_flag("recipient_hq", "recipient_hq_d5", d5_macau):
            messages.append("recipient_hq and recipient_hq_d5 disagree on Country Group D:5 and Macau")
        if self._country_contradicts_flag("controlled_from", "recipient_controlled_d5", d5_macau):
            messages.append("controlled_from and recipient_controlled_d5 disagree on Country Group D:5")

        is_biological = self.flag("primarily_bio")
        impossible_share = 0 if is_biological else 1
        if is_biological is not None and self.number("bio_share") == impossible_share:
            messages.append("primarily_bio is not what bio_share says")

        return tuple(messages)

    def _compute_contradictions(self) -> Iterator[str]:
        """Describe where the total of training operations (compute) disagrees with its stages or its FLOP."""
        total = self.number("ops")
        if total is None:
            return

        stages = [self.number("ops_pretrain"), self.number("ops_rl_and_finetune")]
        stages_total = sum(stage or 0 for stage in stages)
        stages_fit = stages_total <= total if None in stages else stages_total == total
        if not stages_fit:
            yield "ops is not the sum of ops_pretrain and ops_rl_and_finetune"

        flop = self.number("flop")
        if flop is not None and flop > total:
            yield "flop is more than ops, of which it is a part"

    def _country_contradicts_flag(self, country_fact: str, flag_fact: str, group: Collection[str]) -> bool:
        """Whether a stated country contradicts the stated answer to "is that country in the group?"."""
        country = self.values.get(country_fact)
        is_said_to_be_in_group = self.flag(flag_fact)
        if country is None or is_said_to_be_in_group is None:
            return False

        return (country in group) != is_said_to_be_in_group


def plain(name: str) -> str:
    """Normalise a name for comparison: NFKC, lower case, letters and digits only."""
    folded = unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", name).casefold())
    return "".join(letter for letter in folded if letter.isalnum())
