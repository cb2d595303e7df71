"""Evaluates legal rules (instruments) against the facts of a model, a route and a date.

Each condition is true, false or unknown, and every comparison is recorded in a trace. A leg is one step of
the route, a finding is one rule's outcome on one leg, and a pack is the set of rules.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from typing import Any, Final, Literal, cast, get_args

from mythos.errors import InputError
from mythos.evidence.predicates.regimes import Coverage
from mythos.regimes.coverage import ROUTE_FACTS, SUBJECTS, covered, dated, gaps, presume
from mythos.regimes.derived import DERIVED
from mythos.regimes.facts import Facts
from mythos.regimes.instrument import (
    Clause,
    Condition,
    Instrument,
    Interval,
    Kind,
    Obligation,
    Outcome,
    covers,
)
from mythos.regimes.largest import ADJUST
from mythos.regimes.pack import Pack
from mythos.regimes.scalar import Scalar, text
from mythos.regimes.truth import Comparator, Held, Seen, all_of, any_of, compare, unsettled
from mythos.regimes.verdict import CONTRADICTION, DATE_PASSED, REVIEW, SOURCES, Verdict
from mythos.units import Digest

BINDING: Final = frozenset(
    {"applies", "applies_not_enforced", "compliance_pending", "transition", "voluntary"}
)
_STEPS: Final[tuple[tuple[Kind, bool, Outcome], ...]] = (
    ("scope", False, "out_of_scope"),
    ("exclusion", True, "excluded"),
    ("threshold", False, "below_threshold"),
    ("transition", True, "transition"),
    ("review", True, "needs_review"),
)
_SET_ASIDE: Final = frozenset({"out_of_scope", "excluded", "below_threshold"})
_MAX_CACHED: Final = 5000
_EXEMPTING_KINDS: Final = frozenset({"scope", "exclusion", "threshold"})
"""Clause kinds that can exempt a case from the instrument; the others decide how it applies."""


@dataclass(frozen=True, slots=True)
class Line:
    """One line of the trace: a comparison, the fact's value, and the result (None: unknown)."""

    clause: str
    fact: str
    saw: str
    comparator: str
    value: str
    words: str
    cite: str
    held: bool | None
    terms: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True, slots=True)
class Finding:
    """The outcome for one instrument. The last line of the trace is the verdict.

    If a prohibition goes to a lawyer, its `obligations` are those that it would impose.
    """

    instrument: Instrument
    outcome: Outcome
    cite: str
    trace: tuple[Line, ...]
    needs: tuple[str, ...]
    review: tuple[str, ...]
    confidence: str
    obligations: tuple[Obligation, ...]
    notes: tuple[str, ...]
    unstated: tuple[str, ...]

    @property
    def bars(self) -> bool:
        """Whether the outcome prohibits the leg."""
        return self.outcome in self.instrument.bars_when


@dataclass(frozen=True, slots=True)
class Leg:
    """One step of a route. `act` is what moves: `weights`, `api`, `hardware` or `none`.

    `unknown` names what is open about the leg although no fact stands for it. It counts as a missing fact.
    """

    from_: str
    to: str
    act: str
    facts: Mapping[str, object] = field(default_factory=dict[str, object])
    unknown: tuple[str, ...] = field(default=(), kw_only=True)


@dataclass(frozen=True, slots=True)
class Determination:
    """The result of an evaluation: the findings for each leg, and the digest of the pack that was used.

    `strangers` are the names of stated facts that the pack does not know. `coverage` says for each leg how
    far the law that it touches was examined. `unanswered` has the questions that every deal must answer, and
    that the facts leave open although some answer would stop the route.
    """

    on: date
    legs: tuple[tuple[Leg | None, tuple[Finding, ...]], ...]
    strangers: tuple[str, ...]
    contradictions: tuple[str, ...]
    pack: Digest
    coverage: tuple[tuple[Coverage, ...], ...] = field(default=(), kw_only=True)
    unanswered: tuple[Bar, ...] = field(default=(), kw_only=True)

    @property
    def gaps(self) -> tuple[Coverage, ...]:
        """What was not examined or is out of date, over all legs."""
        return gaps(entry for leg in self.coverage for entry in leg)

    def verdict(self, legs: Collection[int] | None = None) -> Verdict:
        """Give the verdict on the whole route, or on the legs with these numbers, counted from 0."""
        chosen = range(len(self.legs)) if legs is None else sorted(legs)
        blockers = [bar for bar in bars(self) if bar.leg in chosen or bar.reason == "contradiction"]
        findings = [finding for n in chosen for finding in self.legs[n][1]]
        open_points = (bar for bar in blockers if bar.reason in {"needs_review", "contradiction"})
        return Verdict(
            str(self.on),
            tuple(dict.fromkeys(entry for n in chosen for entry in self.coverage[n])),
            barred=any(bar.reason == "barred" for bar in blockers),
            outcomes=tuple(sorted({(f.instrument.id, f.outcome) for f in findings})),
            embargoes=_sorted(f.instrument.id for f in findings if f.instrument.embargo and f.bars),
            review=_sorted(bar.instrument or CONTRADICTION for bar in open_points),
            needs=_sorted(fact for bar in blockers for fact in bar.needs),
        )

    def open_for_duties(self, legs: Collection[int] | None = None) -> tuple[str, ...]:
        """Name the missing facts on which duties depend, on the whole route or on some legs."""
        chosen = range(len(self.legs)) if legs is None else legs
        duties = (f for n in chosen for f in self.legs[n][1] if not f.instrument.bars_when)
        return _sorted(fact for f in duties if f.outcome == "needs_fact" for fact in f.needs)

    @property
    def findings(self) -> tuple[Finding, ...]:
        """The strictest finding of each instrument over all legs."""
        rank = get_args(Outcome).index
        return tuple(
            min(each, key=lambda f: rank(f.outcome)) for each in zip(*(f for _, f in self.legs), strict=True)
        )


@dataclass(frozen=True, slots=True)
class Bar:
    """One reason why a route is refused unless somebody records an override."""

    reason: Literal["barred", "needs_fact", "needs_review", "contradiction"]
    instrument: str
    cite: str
    leg: int
    needs: tuple[str, ...] = ()
    review: tuple[str, ...] = ()


def read_route(text: str, transfer: object = None) -> tuple[Leg, ...]:
    """Read legs such as `US:JP:weights,JP:SG:api`. `transfer` is the default for the third field.

    Raises:
        InputError: a leg is not FROM:TO[:ACT].
    """
    legs: list[Leg] = []
    for part in filter(None, text.split(",")):
        fields = part.strip().split(":")
        moved = fields[2] if len(fields) == 3 else transfer
        if not 2 <= len(fields) <= 3 or not isinstance(moved, str):
            raise InputError("a leg is wrong", expected="FROM:TO:weights|api|hardware|none", found=part)
        legs.append(Leg(fields[0], fields[1], moved))
    return tuple(legs)


def _sorted(names: Iterable[str]) -> tuple[str, ...]:
    return tuple(sorted(set(names)))


def determine(facts: Mapping[str, object], on: date, pack: Pack) -> Determination:
    """Evaluate every instrument of the pack against the facts on a date.

    Raises:
        InputError: a fact of the wrong type, a binary float, a negative or absurd number.
    """
    return _determination([(None, facts)], on, pack)


def determine_route(legs: Sequence[Leg], facts: Mapping[str, object], on: date, pack: Pack) -> Determination:
    """Evaluate each leg of a route; a leg overrides `origin`, `dest`, `transfer` and any facts it states.

    Raises:
        InputError: as `determine`, or no leg.
    """
    if not legs:
        raise InputError("a route without a leg", expected="at least one FROM:TO:ACT")
    questions = [
        (leg, {**facts, "origin": leg.from_, "dest": leg.to, "transfer": leg.act, **leg.facts})
        for leg in legs
    ]
    return _determination(questions, on, pack)


def _determination(
    questions: Sequence[tuple[Leg | None, Mapping[str, object]]], on: date, pack: Pack
) -> Determination:
    d5_macau = pack.places["us-ear-d5-macau"].codes
    legs: list[tuple[Leg | None, tuple[Finding, ...]]] = []
    coverage: list[tuple[Coverage, ...]] = []
    unanswered: list[Bar] = []
    strangers: set[str] = set()
    contradictions: list[str] = []

    for number, (leg, stated) in enumerate(questions):
        facts, route_conflicts = presume(Facts.parse(stated, pack.vocabulary), pack.reach)
        facts = facts.presuming(_implied(facts, stated, pack))
        findings = tuple(_evaluate_cached(instrument, facts, on, pack) for instrument in pack.instruments)
        legs.append((leg, tuple(without_defaults(finding, facts, on, pack) for finding in findings)))

        open_questions = [*_open_route(number, leg, facts), *_open_rules(number, findings, facts, on, pack)]
        unanswered += open_questions
        not_stated = [Coverage("", name, "not_stated") for bar in open_questions for name in bar.needs]
        coverage.append(tuple(dict.fromkeys([*_coverage(findings, facts, on, pack), *not_stated])))

        strangers.update(facts.strangers)
        contradictions += [*facts.contradictions(d5_macau), *route_conflicts]

    return Determination(
        on,
        tuple(legs),
        tuple(sorted(strangers)),
        tuple(dict.fromkeys(contradictions)),
        pack.digest,
        coverage=tuple(coverage),
        unanswered=tuple(unanswered),
    )


def _open_route(number: int, leg: Leg | None, facts: Facts) -> Iterator[Bar]:
    """Yield a bar if it is not known where a leg goes, what moves on it, or who receives it."""
    missing = [name for name in ROUTE_FACTS if name not in facts.values]
    if leg:
        missing += leg.unknown

    if missing:
        yield Bar("needs_fact", "", "the route is not fully described", number, tuple(missing))


def _open_rules(
    number: int, findings: Sequence[Finding], facts: Facts, on: date, pack: Pack
) -> Iterator[Bar]:
    """Yield a bar for each rule that could prohibit a leg, depending on an expected fact that is missing."""
    expected = pack.expected.union(name for name, cause in pack.expected_if.items() if facts.flag(cause))
    with_required = replace(facts, required=expected)

    for finding in findings:
        rule = finding.instrument
        if not rule.bars_when or expected.isdisjoint(finding.unstated):
            continue

        # Evaluated without the clauses' defaults, a rule needs only the facts that could change its outcome.
        strict = _evaluate_cached(rule, with_required, on, pack)
        if missing := expected.intersection(strict.needs).difference(finding.needs):
            yield Bar("needs_fact", rule.id, strict.cite, number, _sorted(missing))


def _implied(facts: Facts, stated: Collection[str], pack: Pack) -> dict[str, Scalar]:
    """Return the values that follow from other facts. A `part_of` fact stated as null stays unknown."""
    implied: dict[str, Scalar] = {
        part: False
        for part, whole in pack.part_of.items()
        if facts.flag(whole) is False and part not in stated
    }
    if control := facts.values.get("controlled_from"):
        implied["recipient_controlled_d5"] = control in pack.places["us-ear-d5-macau"].codes
    return implied


def without_defaults(finding: Finding, facts: Facts, on: date, pack: Pack) -> Finding:
    """Change the outcome to `not_examined` if a rule was set aside only because a fact was not stated.

    A clause's `unstated` default does not show that the rule does not apply.
    """
    rule = finding.instrument
    if finding.outcome not in _SET_ASIDE or finding.bars or not finding.unstated:
        return finding
    everything = frozenset(leaf.fact for _, leaf in rule.leaves())
    strict = _evaluate_cached(rule, replace(facts, required=everything), on, pack)
    if strict.outcome != "needs_fact":
        return finding
    trace = (*strict.trace[:-1], replace(strict.trace[-1], saw="not_examined"))
    return replace(strict, outcome="not_examined", trace=trace, review=(), unstated=finding.unstated)


def _coverage(findings: Sequence[Finding], facts: Facts, on: date, pack: Pack) -> Iterator[Coverage]:
    """List the subjects that a leg touches, the dates of the law, and owners that were not named."""
    rules = {rule.id: rule for rule in pack.instruments}
    applying = {finding.instrument.id for finding in findings if finding.outcome == "applies"}
    yield from covered(facts, on, pack.reach, pack.coverage, rules, pack.reviewed_to, applying)
    yield from _law_dates(pack, on, (finding.instrument for finding in findings if matters(finding)))
    grouped = {name for law in pack.coverage.values() for entry in law.values() for name in entry.instruments}
    if facts.flag("owner_refused"):  # whatever else is stated, somebody's owners are not known
        yield Coverage("", "owner_refused", "not_stated")
    for finding in findings:
        rule = finding.instrument
        rule_entry = dated("", rule.id, max(rule.verified_to, pack.reviewed_to or date.min), on)
        reaches = finding.outcome != "out_of_scope" and rule.in_force(on)
        if reaches and rule.id not in grouped and rule_entry.state == "out_of_date":
            yield rule_entry


def matters(finding: Finding) -> bool:
    """Whether a change in this rule concerns the case: it may impose a duty, or can bar and is in scope."""
    if finding.instrument.bars_when:
        return finding.outcome != "out_of_scope"
    return finding.outcome in {*BINDING, "needs_fact", "needs_review"}


def state_of(pack: Pack, on: date) -> Verdict:
    """Report the age of the law without a case. Use only `law_line` and `law_warns` of the result."""
    return Verdict(
        str(on), tuple(_law_dates(pack, on, (rule for rule in pack.instruments if rule.bars_when)))
    )


def _law_dates(pack: Pack, on: date, rules: Iterable[Instrument]) -> Iterator[Coverage]:
    """Yield the date of the whole pack, then each rule that was due to change since its last check."""
    yield dated("", REVIEW if pack.reviewed_to else SOURCES, pack.current_to, on)
    for rule in rules:
        checked = max(rule.checked_on, rule.verified_to, pack.reviewed_to or date.min)
        if passed := [day for day in rule.days() if checked < day <= on]:
            yield Coverage("", rule.id, DATE_PASSED, str(max(passed)))


def _evaluate_cached(rule: Instrument, facts: Facts, on: date, pack: Pack) -> Finding:
    """Evaluate an instrument, cached by the facts it reads, since hub placement repeats many cases."""
    if len(pack.findings) > _MAX_CACHED:
        pack.findings.clear()
    reads = pack.findings.get(rule.id) or pack.findings.setdefault(rule.id, tuple(sorted(rule.reads())))
    key = (
        rule.id,
        on,
        tuple(map(facts.values.get, reads)),
        facts.presumed.intersection(reads),
        facts.required,
    )
    return pack.findings.get(key) or pack.findings.setdefault(key, evaluate(rule, facts, on))


def bars(determination: Determination) -> tuple[Bar, ...]:
    """List what blocks the route: prohibitions, contradictions, missing facts and points that need review.

    Only a rule that can prohibit (it has `bars_when`) blocks, and it does so too while its outcome is
    unknown. A duty never blocks, and an unenforced rule (`applies_not_enforced`) is only a warning. Export
    law that was not examined blocks chips and unpublished weights that leave its country.
    """
    blockers = [Bar("contradiction", "", message, 0) for message in determination.contradictions]
    for n, (_, findings) in enumerate(determination.legs):
        for f in findings:
            reason = "barred" if f.bars else f.outcome
            if f.instrument.bars_when and reason in {"barred", "needs_fact", "needs_review"}:
                blockers.append(Bar(cast("Any", reason), f.instrument.id, f.cite, n, f.needs, f.review))
    for n, coverage in enumerate(determination.coverage):
        for gap in (entry for entry in coverage if entry.needs_override):
            reason = f"the law of {gap.country} on the {SUBJECTS[gap.subject].en} was not examined"
            blockers.append(Bar("needs_review", f"{gap.country}:{gap.subject}", reason, n, (), (reason,)))
    return (*blockers, *determination.unanswered)


def excusing(determination: Determination, facts: Collection[str]) -> Determination:
    """Stop some unanswered questions from blocking the route. The verdict still names them as missing."""
    remaining: list[Bar] = []
    for bar in determination.unanswered:
        if needs := tuple(fact for fact in bar.needs if fact not in facts):
            remaining.append(replace(bar, needs=needs))

    return replace(determination, unanswered=tuple(remaining))


def evaluate(instrument: Instrument, facts: Facts, on: date) -> Finding:
    """Evaluate one instrument against typed facts on a date."""
    state = instrument.at(on)
    trace = _Trace(facts, [_status_line(instrument, state, on)])
    if state is None or state.state == "not_in_force":
        return trace.finding(instrument, "not_in_force", trace.lines[0].cite, state, on)
    clauses = [(n, clause) for n, clause in enumerate(instrument.clauses, 1) if covers(clause, on)]
    outcome: Outcome = "applies" if state.state == "in_force" else state.state
    cite = instrument.cite if outcome == "applies" else f"{instrument.cite}; {state.cite}"
    unknown: list[tuple[Held, Clause]] = []
    for kind, decisive, ends_as in _STEPS:
        for clause, result in trace.check_clauses(clauses, kind):
            if result.value is None:
                unknown.append((result, clause))
            elif result.value is decisive and kind in _EXEMPTING_KINDS:
                scope_unknown = any(pending.kind == "scope" for _, pending in unknown)
                if not (scope_unknown and ends_as in instrument.bars_when):
                    return trace.finding(instrument, ends_as, clause.cite, state, on)
            elif result.value is decisive and not unknown:
                outcome, cite = ends_as, clause.cite
                trace.review += [clause.words or clause.reading] if kind == "review" else []
    if unknown:
        undecided = unsettled(result for result, _ in unknown)
        trace.needs, trace.review = sorted(undecided.needs), list(undecided.review)
        outcome, cite = "needs_fact" if undecided.needs else "needs_review", unknown[0][1].cite
    if outcome == "needs_review" and not trace.review:
        trace.review = [state.note or state.cite]
    return trace.finding(instrument, outcome, cite, state, on)


@dataclass(slots=True)
class _Trace:
    """Collects trace lines, missing facts and points for review during an evaluation."""

    facts: Facts
    lines: list[Line]
    needs: list[str] = field(default_factory=list[str])
    review: list[str] = field(default_factory=list[str])
    unstated: set[str] = field(default_factory=set[str])
    confidence: set[str] = field(default_factory=set[str])

    def check_clauses(
        self, clauses: Sequence[tuple[int, Clause]], kind: str
    ) -> Iterator[tuple[Clause, Held]]:
        """Evaluate the clauses of one kind in order, and yield each with its result."""
        for n, clause in clauses:
            if clause.kind == kind:
                result = self.check(clause, clause, f"{n} {kind}")
                if kind in _EXEMPTING_KINDS or result.value is not False:
                    self.confidence.add(clause.confidence)
                yield clause, result

    def check(self, condition: Condition, clause: Clause, label: str) -> Held:
        """Evaluate a condition and add each comparison to the trace."""
        parts = condition.all_of or condition.any_of
        if parts:
            results = [self.check(part, clause, f"{label}.{n}") for n, part in enumerate(parts, 1)]
            result = all_of(results) if condition.all_of else any_of(results)
            if condition is clause:
                sign = "all of" if condition.all_of else "any of"
                self.lines.append(
                    Line(label, "", "", sign, "", self._words(clause), clause.cite, result.value)
                )
            return result
        result, actual, against = self._compare(condition)
        terms = (*actual.terms, *(against.terms if isinstance(against, Seen) else ()))
        actual_text = "not stated" if not actual.stated and condition.unstated else str(actual)
        expected_text = ", ".join(text(v) for v in against) if isinstance(against, tuple) else str(against)
        words = self._words(clause)
        self.lines.append(
            Line(
                label,
                condition.fact,
                actual_text,
                condition.comparator or "",
                expected_text,
                words,
                clause.cite,
                result.value,
                terms,
            )
        )
        return result

    def _words(self, clause: Clause) -> str:
        return f"“{clause.words}”" if clause.words else clause.reading

    def _compare(self, leaf: Condition) -> tuple[Held, Seen, Seen | tuple[Scalar, ...]]:
        actual = self._lookup(leaf.fact, leaf.with_)
        against: Seen | tuple[Scalar, ...] = (
            self._lookup(leaf.value_of, leaf.with_)
            if leaf.value_of
            else cast("tuple[Scalar, ...]", leaf.value)
            if leaf.comparator in {"in", "not_in"}
            else Seen.of(leaf.value)
        )
        if leaf.fact in self.facts.presumed:
            self.unstated.add(leaf.fact)
        if not actual.stated and leaf.unstated and leaf.fact not in self.facts.required:
            self.unstated.update(DERIVED[leaf.fact].reads if leaf.fact in DERIVED else {leaf.fact})
            return Held(leaf.unstated == "holds"), actual, against
        return compare(actual, cast("Comparator", leaf.comparator), against), actual, against

    def _lookup(self, name: str, given: Mapping[str, Any]) -> Seen:
        seen = DERIVED[name].function(self.facts, given) if name in DERIVED else self.facts[name]
        adjust = given.get(ADJUST, {}).get(name)
        return adjust(seen) if adjust else seen

    def may_hold(self, condition: Condition | None) -> bool:
        """Whether a condition is true or unknown. Adds nothing to the trace."""
        scratch = replace(self, lines=[], unstated=set(), confidence=set())
        blank = Clause(kind="scope", cite="", confidence="H")
        return condition is None or scratch.check(condition, blank, "").value is not False

    def finding(
        self, instrument: Instrument, outcome: Outcome, cite: str, state: Interval | None, on: date
    ) -> Finding:
        binds = outcome in BINDING
        is_referred = outcome == "needs_review" and bool(instrument.bars_when)
        verdict = None if outcome in {"needs_fact", "needs_review"} else binds
        status = state.state if state else "not_in_force"
        self.lines.append(Line("verdict", "", outcome, "", status, instrument.title.en, cite, verdict))
        notes = [f"not verified after {instrument.verified_to}"] if on > instrument.verified_to else []
        notes += [state.note] if state and state.note else []
        confidence = self.confidence | ({state.confidence} if state else set[str]())
        return Finding(
            instrument,
            outcome,
            cite,
            tuple(self.lines),
            tuple(self.needs),
            tuple(self.review),
            max(confidence, key="HML".index, default="M"),
            tuple(o for o in instrument.obligations if (binds or is_referred) and self.may_hold(o.when)),
            (*notes, *instrument.unverified),
            tuple(sorted(self.unstated)),
        )


def _status_line(instrument: Instrument, state: Interval | None, on: date) -> Line:
    if state is None:
        before = [i for i in instrument.status if i.until is not None and i.until <= on]
        near = before[-1] if before else instrument.status[0]
        value = f"until {near.until}" if before else f"from {near.from_}"
        return Line("status", "date", str(on), "in", value, "not in force", near.cite, held=False)
    span = f"{state.from_ or 'before'} to {state.until or 'open'}"
    in_force = state.state != "not_in_force"
    return Line("status", "date", str(on), "in", span, state.state, state.cite, in_force)
