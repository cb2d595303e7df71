"""Converts the result of a legal evaluation to JSON, or to the predicate of a statement for the log."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict
from typing import Any, Final

from mythos.evidence.canonical_json import canonical
from mythos.evidence.predicates.regimes import Coverage
from mythos.evidence.predicates.regimes import Determination as LoggedDetermination
from mythos.evidence.predicates.regimes import Finding as LoggedFinding
from mythos.evidence.predicates.regimes import Leg as LoggedLeg
from mythos.regimes.determine import Bar, Determination, Leg, bars
from mythos.regimes.evaluation import Finding, Line
from mythos.regimes.verdict import Verdict
from mythos.units import Digest, Instant

ACTS: Final = {"weights": "transfer", "api": "access"}
"""What a leg's `transfer` is called in statements."""


def document(determination: Determination, facts: Digest) -> dict[str, Any]:
    """Return the result with its traces. `instruments` has each rule's strictest finding over all legs.

    `facts` is the digest of the stated facts. `clear` is stricter than the verdict of that name: it is also
    false if any of the law is out of date.
    """
    blockers = bars(determination)
    verdict = determination.verdict()

    instruments = [_finding_as_json(finding) for finding in determination.findings]
    legs = [_leg_as_json(leg, findings) for leg, findings in determination.legs if leg]
    coverage = [asdict(entry) for entry in verdict.coverage or ()]
    unstated = {fact for finding in determination.findings for fact in finding.unstated}

    return {
        "date": str(determination.on),
        "instruments": instruments,
        "legs": legs,
        "verdict": verdict.kind,
        "law": {"line": verdict.law_line("en"), "warning": verdict.law_warns},
        "barred": verdict.barred,
        "embargoes": list(verdict.embargoes),
        "clear": not blockers and not determination.gaps,
        "coverage": coverage,
        "needs": list(verdict.needs),
        "review": list(verdict.review),
        "bars": [_bar_as_json(bar) for bar in blockers],
        "unstated": sorted(unstated),
        "unknown_facts": list(determination.strangers),
        "contradictions": list(determination.contradictions),
        "facts": str(facts),
        "pack": str(determination.pack),
    }


def _leg_as_json(leg: Leg, findings: Sequence[Finding]) -> dict[str, Any]:
    instruments = [_finding_as_json(finding) for finding in findings]
    return {"from": leg.from_, "to": leg.to, "act": leg.act, "instruments": instruments}


def _bar_as_json(bar: Bar) -> dict[str, Any]:
    return {**asdict(bar), "needs": list(bar.needs), "review": list(bar.review)}


def _obligations_as_json(finding: Finding) -> dict[str, Any]:
    """List a finding's duties in both languages, and their deadlines if any of them has one."""
    duties = finding.obligations
    english = [duty.en for duty in duties]
    japanese = [duty.ja or duty.en for duty in duties]
    fields: dict[str, Any] = {"obligations": english, "obligations_ja": japanese}

    deadlines = [duty.due.en if duty.due else None for duty in duties]
    if any(deadlines):
        fields["due"] = deadlines

    return fields


def _finding_as_json(finding: Finding) -> dict[str, Any]:
    instrument = finding.instrument
    return {
        "id": instrument.id,
        "outcome": finding.outcome,
        "cite": finding.cite,
        "title": {"en": instrument.title.en, "ja": instrument.title.say("ja")},
        "jurisdiction": instrument.jurisdiction,
        "effect": instrument.effect,
        "enforced": finding.outcome != "applies_not_enforced",
        "confidence": finding.confidence,
        **_obligations_as_json(finding),
        "needs": list(finding.needs),
        "review": list(finding.review),
        "notes": list(finding.notes),
        "directive": instrument.directive,
        "verified_to": str(instrument.verified_to),
        "user": instrument.user,
        "trace": [_line_as_json(line) for line in finding.trace],
    }


def _line_as_json(line: Line) -> dict[str, Any]:
    """A determination has over a thousand lines, and `asdict` would make a deep copy of each."""
    return {
        "clause": line.clause,
        "fact": line.fact,
        "saw": line.saw,
        "comparator": line.comparator,
        "value": line.value,
        "words": line.words,
        "cite": line.cite,
        "held": line.held,
        "terms": dict(line.terms),
    }


def act(body: dict[str, Any], legs: Sequence[Leg], now: Instant) -> LoggedDetermination:
    """Build the predicate of the statement that logs a determination, from the result of `document`."""
    logged_legs = tuple(LoggedLeg(leg.from_, leg.to, ACTS.get(leg.act, leg.act)) for leg in legs)
    findings = tuple(LoggedFinding(rule["id"], rule["outcome"], rule["cite"]) for rule in body["instruments"])
    coverage = tuple(Coverage(**entry) for entry in body["coverage"])

    return LoggedDetermination(
        on=body["date"],
        legs=logged_legs,
        facts=Digest.parse(body["facts"]),
        document=Digest.of(canonical(body)),
        instruments=findings,
        barred=body["barred"],
        needs=tuple(body["needs"]),
        review=tuple(body["review"]),
        pack_digest=Digest.parse(body["pack"]),
        decided_at=now,
        coverage=coverage,
        embargoes=tuple(body["embargoes"]),
    )


def verdict_of(body: dict[str, Any]) -> Verdict:
    """Give the verdict of a determination's document, whichever release wrote it."""
    # Early releases wrote neither of these.
    coverage = tuple(Coverage(**entry) for entry in body.get("coverage", ()))
    embargoes = tuple(body.get("embargoes", ()))

    outcomes = tuple((rule["id"], rule["outcome"]) for rule in body["instruments"])
    review = tuple(body["review"])
    needs = tuple(body["needs"])
    return Verdict(body["date"], coverage or None, body["barred"], outcomes, embargoes, review, needs)
