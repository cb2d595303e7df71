"""The file format of one legal rule (an instrument): its states by date, and its clauses in order.

    id: US-CA-SB53
    status:
    - {from: 2026-01-01, state: in_force, cite: "ch. 138 of 2025", confidence: H}
    clauses:
    - {kind: scope, fact: us_state_nexus_ca, comparator: eq, value: true, reading: "…", cite: "…", …}
    - {kind: threshold, fact: operations, comparator: gt, value: 1.0e26, words: "greater than 10^26 …", …}

`words` is a one-line quotation. If only a secondary source was read, `reading` gives our paraphrase instead.
A state without `until` ends where the next begins.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import date
from typing import Any, Final, Literal

from mythos.regimes.derived import inputs_of
from mythos.regimes.facts import FactType
from mythos.regimes.truth import Comparator

Kind = Literal["scope", "exclusion", "threshold", "transition", "review"]
State = Literal[
    "compliance_pending",
    "in_force",
    "applies_not_enforced",
    "transition",
    "voluntary",
    "needs_review",
    "not_in_force",
]
Outcome = Literal[
    "applies",
    "needs_fact",
    "needs_review",
    "applies_not_enforced",
    "compliance_pending",
    "transition",
    "voluntary",
    "not_examined",
    "below_threshold",
    "excluded",
    "out_of_scope",
    "not_in_force",
]
Confidence = Literal["H", "M", "L"]
Counted = Literal["counted", "not_counted", "unpublished", "unsettled"]
Bound = Literal["developer", "modifier", "exporter", "provider", "data_holder", "everyone"]
ORDER: Final = ("scope", "exclusion", "threshold", "transition", "review")
STALE_AFTER_DAYS: Final = 60


@dataclass(frozen=True, slots=True, kw_only=True)
class Condition:
    """One comparison, or several of which all or any must hold.

    `unstated` is the result to use if the fact is not stated; without it the fact is required. `value` is
    typed when the file is read; `value_of` names a derived fact instead.
    """

    fact: str = ""
    comparator: Comparator | None = None
    value: Any = None
    value_of: str = ""
    with_: dict[str, Any] = field(default_factory=dict[str, Any])
    unstated: Literal["holds", "fails"] | None = None
    all_of: tuple[Condition, ...] = ()
    any_of: tuple[Condition, ...] = ()

    def leaves(self, label: str) -> Iterator[tuple[str, Condition]]:
        """The comparisons, each with the label it has in a trace."""
        for number, part in enumerate(self.all_of or self.any_of, 1):
            yield from part.leaves(f"{label}.{number}")

        if self.fact:
            yield label, self


@dataclass(frozen=True, slots=True, kw_only=True)
class Clause(Condition):
    """One provision: its condition, wording, citation and effective dates."""

    kind: Kind
    cite: str
    confidence: Confidence
    words: str = ""
    reading: str = ""
    source: str = ""
    checked_on: date | None = None
    from_: date | None = None
    until: date | None = None


@dataclass(frozen=True, slots=True)
class Interval:
    """A state from a day (inclusive) to a day (exclusive); `from: null`: the first day was not verified."""

    from_: date | None
    state: State
    cite: str
    confidence: Confidence
    until: date | None = None
    note: str = ""


@dataclass(frozen=True, slots=True)
class Obligation:
    """A duty under the instrument. `when` is an optional condition, and `due` a deadline or duration."""

    en: str
    ja: str = ""
    when: Condition | None = None
    due: Words | None = None


@dataclass(frozen=True, slots=True)
class Words:
    """A text in English and, optionally, Japanese."""

    en: str
    ja: str = ""

    def say(self, language: str) -> str:
        """Return the text in a language, or in English where it has no other."""
        if language == "ja" and self.ja:
            return self.ja
        return self.en


@dataclass(frozen=True, slots=True)
class Counts:
    """What an instrument counts as training compute; `unpublished`: counted unless it is published.

    `synthetic_over`: the share of operations above which synthetic data counts.
    """

    unit: Literal["flop", "operations"]
    own_training: Counted = "counted"
    later_training: Counted = "unsettled"
    ancestors: Counted = "unsettled"
    synthetic_generation: Counted = "unsettled"
    discarded_samples: Counted = "unsettled"
    generator_training: Counted = "unsettled"
    distillation_teacher: Counted = "unsettled"
    auxiliary_models: Counted = "unsettled"
    evaluation: Counted = "unsettled"
    failed_runs: Counted = "unsettled"
    recomputation: Counted = "unsettled"
    data_processing: Counted = "unsettled"
    synthetic_over: str = "0"
    note: str = ""


@dataclass(frozen=True, slots=True)
class Instrument:
    """One record of law, guidance, policy or notice. `bars_when` lists the outcomes that prohibit a leg.

    `verified_to` is the date of the newest source, and `opened` says what was read. No override lifts an
    `embargo`. `binds` says whose duties the obligations are.
    """

    id: str
    title: Words
    jurisdiction: str
    kind: Literal["law", "guidance", "policy", "notice", "record"]
    effect: Literal["bars", "duty", "permission", "information"]
    cite: str
    source: str
    checked_on: date
    verified_to: date
    status: tuple[Interval, ...]
    clauses: tuple[Clause, ...]
    bars_when: tuple[Outcome, ...] = ()
    obligations: tuple[Obligation, ...] = ()
    counts: Counts | None = None
    directive: str | None = None
    unverified: tuple[str, ...] = ()
    facts: dict[str, FactType] = field(default_factory=dict[str, FactType])
    user: bool = field(default=False, metadata={"written": False})
    opened: tuple[str, ...] = field(default=(), kw_only=True)
    embargo: bool = field(default=False, kw_only=True)
    # Kept out of the repr: operators adopt amended data packs by a digest of it, which must stay the same.
    binds: Bound | None = field(default=None, kw_only=True, repr=False)

    def leaves(self) -> Iterator[tuple[str, Condition]]:
        """Every comparison with its label."""
        for number, clause in enumerate(self.clauses, 1):
            yield from clause.leaves(f"{number} {clause.kind}")

    def reads(self) -> frozenset[str]:
        """Name the stated facts on which its outcome and its obligations can depend."""
        duty_conditions = [duty.when for duty in self.obligations if duty.when]

        names: set[str] = set()
        for condition in (*self.clauses, *duty_conditions):
            for _, comparison in condition.leaves(""):
                names.update(inputs_of(comparison.fact))
                if comparison.value_of:
                    names.update(inputs_of(comparison.value_of))

        return frozenset(names)

    def days(self) -> frozenset[date]:
        """The dates on which one of its states or clauses begins or ends."""
        spans: list[Interval | Clause] = [*self.status, *self.clauses]
        starts = {span.from_ for span in spans if span.from_}
        ends = {span.until for span in spans if span.until}
        return frozenset(starts | ends)

    def at(self, on: date) -> Interval | None:
        """The state on a day; None before the first and in a gap."""
        return next((interval for interval in self.status if covers(interval, on)), None)

    def is_stale(self, on: date) -> bool:
        """Whether it is in force on a day long after it was last compared with its source."""
        return self.in_force(on) and (on - self.verified_to).days > STALE_AFTER_DAYS

    def in_force(self, on: date) -> bool:
        """Whether the instrument has any state other than `not_in_force` on a date."""
        status = self.at(on)
        return status is not None and status.state != "not_in_force"


def covers(span: Interval | Clause, on: date) -> bool:
    """Whether a state or clause is in effect on a date."""
    has_begun = span.from_ is None or span.from_ <= on
    has_ended = span.until is not None and span.until <= on
    return has_begun and not has_ended
