"""Invented rules of a clause or two, and packs that hold nothing else."""

from dataclasses import replace
from datetime import date

from mythos.regimes import shipped

ON = date(2026, 12, 21)


def comparison(fact, comparator, value, **more):
    return {"fact": fact, "comparator": comparator, "value": value} | more


def clause(kind, *compared, **more):
    wording = {"kind": kind, "reading": f"the {kind}", "cite": f"s.{kind}", "confidence": "H"}
    return wording | (comparison(*compared) if compared else {}) | more


def state(start, name="in_force", **more):
    return {"from": start, "state": name, "cite": f"s.{name}", "confidence": "H"} | more


def rule_document(*clauses, **changes):
    """A prohibition that has always been in force, and was checked on 23 November 2026."""
    document = {
        "id": "RULE", "title": {"en": "A rule", "ja": "規則"}, "jurisdiction": "US", "kind": "law",
        "effect": "bars", "cite": "the act", "source": "https://law.example", "checked_on": "2026-11-23",
        "verified_to": "2026-11-23", "status": [state(None)], "clauses": list(clauses),
    }  # fmt: skip
    return document | changes


def rule(*clauses, **changes):
    return shipped().read(rule_document(*clauses, **changes), "rule.yaml")


def pack_of(*rules, **changes):
    return replace(shipped(), **{"instruments": rules, "coverage": {}} | changes)


LARGE = clause("threshold", "operations", "gt", "1e25")
