"""Converts the result of a legal evaluation to JSON, or to the predicate of a statement for the log."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict
from typing import Any, Final

from mythos.evidence.canonical_json import canonical
from mythos.evidence.predicates.regimes import Coverage
from mythos.evidence.predicates.regimes import Determination as Act
from mythos.evidence.predicates.regimes import Finding as ActFinding
from mythos.evidence.predicates.regimes import Leg as ActLeg
from mythos.regimes.determine import Determination, Finding, Leg, bars
from mythos.regimes.verdict import Verdict
from mythos.units import Digest, Instant

ACTS: Final = {"weights": "transfer", "api": "access"}
"""What a leg's `transfer` is called in statements."""


def document(determination: Determination, facts: Digest) -> dict[str, Any]:
    """Return the result with its traces. `instruments` has each rule's strictest finding over all legs."""
    blockers, verdict = bars(determination), determination.verdict()
    legs = [(leg, findings) for leg, findings in determination.legs if leg]
    return {
        "date": str(determination.on),
        "instruments": [_finding(finding) for finding in determination.findings],
        "legs": [
            {
                "from": leg.from_,
                "to": leg.to,
                "act": leg.act,
                "instruments": [_finding(finding) for finding in findings],
            }
            for leg, findings in legs
        ],
        "verdict": verdict.kind,
        "law": {"line": verdict.law_line("en"), "warning": verdict.law_warns},
        "barred": verdict.barred,
        "embargoes": list(verdict.embargoes),
        "clear": not blockers and not determination.gaps,
        "coverage": [asdict(entry) for entry in verdict.coverage or ()],
        "needs": list(verdict.needs),
        "review": list(verdict.review),
        "bars": [{**asdict(bar), "needs": list(bar.needs), "review": list(bar.review)} for bar in blockers],
        "unstated": sorted({fact for finding in determination.findings for fact in finding.unstated}),
        "unknown_facts": list(determination.strangers),
        "contradictions": list(determination.contradictions),
        "facts": str(facts),
        "pack": str(determination.pack),
    }


def _finding(finding: Finding) -> dict[str, Any]:
    instrument, due = finding.instrument, [duty.due and duty.due.en for duty in finding.obligations]
    return {
        "id": instrument.id,
        "outcome": finding.outcome,
        "cite": finding.cite,
        "title": {"en": instrument.title.en, "ja": instrument.title.ja or instrument.title.en},
        "jurisdiction": instrument.jurisdiction,
        "effect": instrument.effect,
        "enforced": finding.outcome != "applies_not_enforced",
        "confidence": finding.confidence,
        "obligations": [duty.en for duty in finding.obligations],
        "obligations_ja": [duty.ja or duty.en for duty in finding.obligations],
        **({"due": due} if any(due) else {}),
        "needs": list(finding.needs),
        "review": list(finding.review),
        "notes": list(finding.notes),
        "directive": instrument.directive,
        "verified_to": str(instrument.verified_to),
        "user": instrument.user,
        "trace": [{**asdict(line), "terms": dict(line.terms)} for line in finding.trace],
    }


def act(body: dict[str, Any], legs: Sequence[Leg], now: Instant) -> Act:
    """Build the predicate of the statement that logs a determination, from the result of `document`."""
    return Act(
        on=body["date"],
        legs=tuple(ActLeg(leg.from_, leg.to, ACTS.get(leg.act, leg.act)) for leg in legs),
        facts=Digest.parse(body["facts"]),
        document=Digest.of(canonical(body)),
        instruments=tuple(ActFinding(one["id"], one["outcome"], one["cite"]) for one in body["instruments"]),
        barred=body["barred"],
        needs=tuple(body["needs"]),
        review=tuple(body["review"]),
        pack_digest=Digest.parse(body["pack"]),
        decided_at=now,
        coverage=tuple(Coverage(**entry) for entry in body["coverage"]),
        embargoes=tuple(body["embargoes"]),
    )


def verdict_of(body: dict[str, Any]) -> Verdict:
    """Give the verdict of a determination's document, whichever release wrote it."""
    return Verdict.of(act({"coverage": (), "embargoes": (), **body}, (), Instant.now()))
