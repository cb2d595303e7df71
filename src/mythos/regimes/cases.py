"""Run test cases against legal rules (instruments), and check that a folder of rules has enough cases."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field
from datetime import date
from pathlib import Path
from typing import Any, ClassVar, Final

from mythos.errors import InputError
from mythos.regimes.deployment import CUSTOMERS, customers_in, determine_case
from mythos.regimes.derived import DERIVED
from mythos.regimes.determine import determine_route, evaluate, read_route, without_defaults
from mythos.regimes.facts import Facts
from mythos.regimes.instrument import Instrument
from mythos.regimes.pack import Pack, load, with_terms
from mythos.regimes.shape import read, wrong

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
    for case in read(tuple[Case, ...], body.get("cases") or None, f"{where}.cases"):
        yield Question(case.id, None, case.date, case.facts, case.expect, case.route, case.verdict)
        for n, variant in enumerate(case.variants):
            facts = {**case.facts, **variant.set}
            on, route = variant.date or case.date, variant.route or case.route
            yield Question(case.id, n, on, facts, variant.expect, route, variant.verdict)


def check(document: Any, pack: Pack, where: str = "cases") -> dict[str, Any]:
    """Check every expected outcome of every case and variant; return `checked`, `passed` and `failed`.

    An instrument that is not known, an outcome that does not exist and wrong facts fail; nothing is skipped.
    """
    pack = with_terms(pack)
    checked, failed = 0, list[Failure]()
    for question in questions(document, where):
        wanted = [(expected.instrument, expected.outcome) for expected in question.expect]
        wanted += [(_VERDICT, question.verdict)] if question.verdict else []
        if not wanted:
            raise wrong(f"{where}: {question.case}.expect", "at least one instrument, or a verdict", "none")
        for name, expected in wanted:
            checked += 1
            actual = _actual(name, question, pack)
            if not set(actual) & set(map(str.strip, expected.split("|"))):
                failed.append(Failure(question.case, question.variant, name, expected, actual[0]))
    return {
        "checked": checked,
        "passed": checked - len(failed),
        "failed": [asdict(failure) for failure in failed],
    }


def unknown_facts(document: Any, pack: Pack, where: str) -> list[str]:
    """List the facts of a file of cases that no rule reads. With a misspelt one, a case passes by chance."""
    vocabulary = with_terms(pack).vocabulary
    names: set[str] = set()
    for question in questions(document, where):
        customers = customers_in(question.facts)
        names.update(question.facts, *(customer.facts for customer in customers))

    return sorted(name for name in names - {*vocabulary, CUSTOMERS} if not name.endswith("_note"))


def _actual(name: str, question: Question, pack: Pack) -> tuple[str, ...]:
    """Return the verdict or an instrument's outcome, followed by any other answer that counts as right."""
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


def lint(folder: Path, pack: Pack) -> list[str]:
    """List the problems in a user's folder of instruments (`*.yaml`) and cases (`cases/*.yaml`).

    Each case must pass, and each number and date needs a case on either side of it. (A citation and a
    comparator are demanded when the file is read.)

    Raises:
        RegimeError: a file is wrong.
    """
    combined = with_terms(pack.with_folder(folder))
    files = {path.name: load(path) for path in sorted((folder / "cases").glob("*.yaml"))}
    problems = [
        f"{one['case']}: {one['instrument']} is {one['got']}, expected {one['expected']}"
        for name, document in files.items()
        for one in check(document, combined, name)["failed"]
    ]
    for name, document in files.items():
        problems += [
            f"{name}: no rule reads the fact {fact}" for fact in unknown_facts(document, combined, name)
        ]

    all_questions = [question for name, document in files.items() for question in questions(document, name)]
    user_rules = [instrument for instrument in combined.instruments if instrument.user]
    return problems + [problem for one in user_rules for problem in uncovered(one, all_questions, combined)]


def uncovered(instrument: Instrument, all_questions: list[Question], pack: Pack) -> list[str]:
    """List the instrument's thresholds and dates that lack a test case on one side."""
    relevant = [
        q for q in all_questions if any(expected.instrument == instrument.id for expected in q.expect)
    ]
    problems: list[str] = []
    for edge in sorted(instrument.days()):
        missing = {True, False} - {q.on < edge for q in relevant}
        problems += [f"{instrument.id}: no case {'before' if side else 'from'} {edge}" for side in missing]
    findings = [evaluate(instrument, Facts.parse(q.facts, pack.vocabulary), q.on) for q in relevant]
    for label, leaf in instrument.leaves():
        kind = DERIVED[leaf.fact].type if leaf.fact in DERIVED else pack.vocabulary[leaf.fact].type
        if kind in {"number", "share", "date"}:
            results = {line.held for finding in findings for line in finding.trace if line.clause == label}
            prefix = f"{instrument.id}: no case where {leaf.fact} {leaf.comparator} …"
            problems += [f"{prefix} {'holds' if s else 'fails'} ({label})" for s in {True, False} - results]
    return problems or ([] if relevant else [f"{instrument.id}: no case names it"])
