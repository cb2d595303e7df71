"""Run test cases against legal rules (instruments), and check that a folder of rules has enough cases."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field
from datetime import date
from pathlib import Path
from typing import Any, ClassVar, Final

from mythos.errors import InputError
from mythos.regimes.deployment import CUSTOMERS, customers_in, determine_case
from mythos.regimes.derived import type_of
from mythos.regimes.determine import determine_route, read_route, without_defaults
from mythos.regimes.evaluation import evaluate
from mythos.regimes.facts import ORDERED_TYPES, Facts
from mythos.regimes.instrument import Instrument
from mythos.regimes.pack import Pack, load, with_terms
from mythos.regimes.parsing import invalid_field, read

Day = date
_VERDICT: Final = "the verdict"


@dataclass(frozen=True, slots=True)
class ExpectedOutcome:
    """The outcome that an instrument must have."""

    OPEN: ClassVar = True
    instrument: str
    outcome: str


@dataclass(frozen=True, slots=True)
class Variant:
    """The same case on another day, with other facts, or both."""

    OPEN: ClassVar = True
    expect: tuple[ExpectedOutcome, ...] = ()
    date: Day | None = None
    set: dict[str, Any] = field(default_factory=dict[str, Any])
    route: str = ""
    verdict: str = ""


@dataclass(frozen=True, slots=True)
class Case:
    """Facts on a date, the expected outcome of some instruments or the expected verdict, and variants.

    `route` has legs as `mythos regimes determine` takes them, and `verdict` is that command's; it may list
    several, joined by `|`. An instrument's outcome is its strictest on exactly these legs, with all facts.
    """

    OPEN: ClassVar = True
    id: str
    date: Day
    facts: dict[str, Any]
    expect: tuple[ExpectedOutcome, ...] = ()
    variants: tuple[Variant, ...] = ()
    route: str = ""
    verdict: str = ""


@dataclass(frozen=True, slots=True)
class Question:
    """One case or variant to evaluate; `variant` counts from 0."""

    case: str
    variant: int | None
    on: Day
    facts: Mapping[str, object]
    expect: tuple[ExpectedOutcome, ...]
    route: str = ""
    verdict: str = ""

    def is_about(self, instrument: Instrument) -> bool:
        """Whether it expects an outcome of this instrument."""
        return any(expected.instrument == instrument.id for expected in self.expect)


@dataclass(frozen=True, slots=True)
class Failure:
    """An outcome that differs from what a case expects."""

    case: str
    variant: int | None
    instrument: str
    expected: str
    got: str


def questions(document: Any, where: str) -> Iterator[Question]:
    """Yield every case and variant of a file.

    Raises:
        RegimeError: the document is not a valid file of cases; the error names the field.
    """
    body: dict[str, Any] = read(dict[str, Any], document, where)
    cases = read(tuple[Case, ...], body.get("cases") or None, f"{where}.cases")

    for case in cases:
        yield Question(case.id, None, case.date, case.facts, case.expect, case.route, case.verdict)

        for number, variant in enumerate(case.variants):
            facts = {**case.facts, **variant.set}
            on = variant.date or case.date
            route = variant.route or case.route
            yield Question(case.id, number, on, facts, variant.expect, route, variant.verdict)


def check(document: Any, pack: Pack, where: str = "cases") -> dict[str, Any]:
    """Check every expected outcome of every case and variant; return `checked`, `passed` and `failed`.

    An instrument that is not known, an outcome that does not exist and wrong facts fail; nothing is skipped.
    """
    pack = with_terms(pack)
    checked = 0
    failures: list[Failure] = []

    for question in questions(document, where):
        for name, expected in _expectations(question, where):
            checked += 1
            accepted = {answer.strip() for answer in expected.split("|")}
            answers = _answers(name, question, pack)
            if accepted.isdisjoint(answers):
                failures.append(Failure(question.case, question.variant, name, expected, answers[0]))

    return {
        "checked": checked,
        "passed": checked - len(failures),
        "failed": [asdict(failure) for failure in failures],
    }


def _expectations(question: Question, where: str) -> list[tuple[str, str]]:
    """Pair each instrument that a test case names, and its verdict, with the expected answer."""
    expectations = [(expected.instrument, expected.outcome) for expected in question.expect]
    if question.verdict:
        expectations.append((_VERDICT, question.verdict))

    if not expectations:
        raise invalid_field(
            f"{where}: {question.case}.expect", "at least one instrument, or a verdict", "none"
        )
    return expectations


def unknown_facts(document: Any, pack: Pack, where: str) -> list[str]:
    """List the facts of a file of cases that no rule reads. With a misspelt one, a case passes by chance."""
    stated_names: set[str] = set()
    for question in questions(document, where):
        stated_names.update(question.facts)
        for customer in customers_in(question.facts):
            stated_names.update(customer.facts)

    known_names = {*with_terms(pack).vocabulary, CUSTOMERS}
    return sorted(name for name in stated_names - known_names if not name.endswith("_note"))


def _answers(name: str, question: Question, pack: Pack) -> tuple[str, ...]:
    """Return the verdict or an instrument's outcome, followed by any other answer that counts as right.

    `name` is an instrument's id, or `_VERDICT` for the verdict on the whole case. An unknown instrument or
    wrong facts give a description of that instead, so that the case fails.
    """
    if name != _VERDICT and all(rule.id != name for rule in pack.instruments):
        return ("unknown instrument",)

    try:
        legs = read_route(question.route, question.facts.get("transfer"))
        if name == _VERDICT:
            return (determine_case(legs, question.facts, question.on, pack).verdict().kind,)

        if legs:
            findings = determine_route(legs, question.facts, question.on, pack).findings
            return tuple(finding.outcome for finding in findings if finding.instrument.id == name)

        facts = Facts.parse(question.facts, pack.vocabulary)
        finding = evaluate(pack[name], facts, question.on)
        # The outcome under the clauses' `unstated` defaults counts too, so that cases can test them.
        return without_defaults(finding, facts, question.on, pack).outcome, finding.outcome
    except InputError as error:
        return (f"wrong facts: {error}",)


def case_paths(folder: Path) -> list[Path]:
    """List the files of cases that belong to a user's folder of instruments."""
    return sorted([*folder.glob("cases/*.yaml"), *folder.glob("cases/*.yml")])


def lint(folder: Path, pack: Pack) -> list[str]:
    """List the problems in a user's folder of instruments (`*.yaml`) and cases (`cases/*.yaml`).

    Each case must pass, and each number and date needs a case on either side of it. (A citation and a
    comparator are demanded when the file is read.)

    Raises:
        RegimeError: a file is wrong.
    """
    pack = with_terms(pack.with_folder(folder))
    case_files = {path.name: load(path) for path in case_paths(folder)}

    problems: list[str] = []
    all_questions: list[Question] = []
    for name, document in case_files.items():
        problems += _problems_in_cases(document, pack, name)
        all_questions += questions(document, name)

    for instrument in pack.instruments:
        if instrument.user:
            problems += uncovered(instrument, all_questions, pack)

    return problems


def _problems_in_cases(document: Any, pack: Pack, file_name: str) -> Iterator[str]:
    """Describe each test case of a file that fails, and each fact in it that no rule reads."""
    for failure in check(document, pack, file_name)["failed"]:
        yield "{case}: {instrument} is {got}, expected {expected}".format_map(failure)

    for fact in unknown_facts(document, pack, file_name):
        yield f"{file_name}: no rule reads the fact {fact}"


def uncovered(instrument: Instrument, all_questions: list[Question], pack: Pack) -> list[str]:
    """Describe the instrument's thresholds and dates that lack a test case on one side.

    Only cases that expect an outcome of it count. Having none is reported if nothing else is.
    """
    cases = [question for question in all_questions if question.is_about(instrument)]
    problems = [*_untested_dates(instrument, cases), *_untested_thresholds(instrument, cases, pack)]

    if not cases and not problems:
        return [f"{instrument.id}: no case names it"]
    return problems


def _untested_dates(instrument: Instrument, cases: list[Question]) -> Iterator[str]:
    """Describe each date of a rule that has no test case before it, or none from it on."""
    for day in sorted(instrument.days()):
        if not any(case.on >= day for case in cases):
            yield f"{instrument.id}: no case from {day}"
        if not any(case.on < day for case in cases):
            yield f"{instrument.id}: no case before {day}"


def _untested_thresholds(instrument: Instrument, cases: list[Question], pack: Pack) -> Iterator[str]:
    """Describe each comparison with a number or a date that no test case makes fail, or none makes hold."""
    results: set[tuple[str, bool | None]] = set()
    for case in cases:
        finding = evaluate(instrument, Facts.parse(case.facts, pack.vocabulary), case.on)
        results.update((line.clause, line.held) for line in finding.trace)

    for label, comparison in instrument.leaves():
        if type_of(comparison.fact, pack.vocabulary).type not in ORDERED_TYPES:
            continue

        problem = f"{instrument.id}: no case where {comparison.fact} {comparison.comparator} …"
        if (label, False) not in results:
            yield f"{problem} fails ({label})"
        if (label, True) not in results:
            yield f"{problem} holds ({label})"
