"""Reports who could use a model during a period, and replays a hub's decisions.

Both depend only on the log and the facts about the persons, so an auditor gets the same result. Each instant
is judged by the directives that had been issued by then.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import accumulate, pairwise
from typing import Any

from mythos.access.decide import Decision, Plan
from mythos.access.follow import GENESIS, DirectiveSet
from mythos.access.ledger import Ledger
from mythos.access.people import Entities, Person
from mythos.access.record import Record, minute_of, minute_root, open_proof
from mythos.errors import AccessError, EvidenceError
from mythos.evidence.predicates import DecisionRoot
from mythos.units import Digest, Instant


@dataclass(frozen=True, slots=True)
class DirectivePeriod:
    """A period with the same directives in force; `size` is the version of the directive set."""

    start: Instant
    end: Instant
    size: int
    plan: Plan


def stretches(
    ledger: Ledger, entities: Entities, model: str, act: str, start: Instant, end: Instant
) -> list[DirectivePeriod]:
    """Split [start, end) wherever a directive was issued, took effect or ended.

    Each period has the plan that decides for `model` and `act` by the directives issued by its start.

    Raises:
        AccessError: `end` is not after `start`.
    """
    if end <= start:
        raise AccessError("the period is empty", expected=f"an end after {start}", found=str(end))

    known_since = _known_since(ledger.held)
    edges = {start, end, *known_since.values()}
    for directive in ledger.held.law:
        edges.add(directive.effective)
        if directive.ends is not None:
            edges.add(directive.ends)

    resolved_model = ledger.lineage_at(ledger.size).model(model)
    periods: list[DirectivePeriod] = []
    for at, until in pairwise(sorted(edge for edge in edges if start <= edge <= end)):
        last_index = max((index for index, since in known_since.items() if since <= at), default=-1)
        plan = Plan(ledger.held.law.known_at(last_index), entities, resolved_model, act, at, at)
        periods.append(DirectivePeriod(at, until, last_index + 1, plan))
    return periods


def _known_since(held: DirectiveSet) -> dict[int, Instant]:
    """Say by log index when each directive was issued. None counts as older than one that precedes it."""
    indexes = [index for index, _ in held.issued]
    times = accumulate((issued for _, issued in held.issued), max)
    return dict(zip(indexes, times, strict=True))


def spans(person: Person, times: Sequence[DirectivePeriod]) -> list[dict[str, Any]]:
    """A person's decisions over time; adjacent periods with the same decision are merged.

    A period is split where the person's verification expires, since the facts are unknown from then on.
    """
    rows: list[dict[str, Any]] = []
    previous: Decision | None = None

    for period in times:
        edges = [period.start, period.end]
        if person.verified_until is not None and period.start < person.verified_until < period.end:
            edges.insert(1, person.verified_until)

        for start, end in pairwise(edges):
            decision = period.plan.decide(person, start)
            if decision == previous:
                rows[-1]["until"] = str(end)
                continue

            answer = decision.to_dict(person.id)
            del answer["id"]
            rows.append({"from": str(start), "until": str(end), **answer})
            previous = decision

    return rows


def report(people: Iterable[Person], times: Sequence[DirectivePeriod]) -> dict[str, Any]:
    """Build the report: the directives over time, and every person's decisions."""
    return {
        "from": str(times[0].start),
        "until": str(times[-1].end),
        "directives": [_period_as_dict(period) for period in times],
        "persons": [{"id": person.id, "spans": spans(person, times)} for person in people],
    }


def _period_as_dict(period: DirectivePeriod) -> dict[str, Any]:
    in_force = [directive.id for directive in period.plan.in_force]
    return {"from": str(period.start), "until": str(period.end), "size": period.size, "in_force": in_force}


def replay(ledger: Ledger, records: Iterable[Record], start: Instant, end: Instant) -> dict[str, Any]:
    """Replay every recorded decision, and compare each minute's records with the logged root.

    The records must include every logged minute that overlaps [start, end). Others are checked if given.

    Returns:
        `{"records", "same", "different": [{"request", "recorded", "replayed"}], "problems": [str]}`: problems
        are edited, omitted or moved records, roots that are missing or doubled, and salts used twice. A
        record that names a directive set which the log never held is a problem too, and is not replayed.
    """
    heads = _heads(ledger)
    by_minute: dict[tuple[str, Instant], list[Record]] = {}
    salts: set[str] = set()
    different: list[dict[str, Any]] = []
    problems: list[str] = []
    total = 0
    same = 0

    for record in records:
        total += 1
        by_minute.setdefault((record.hub, record.minute), []).append(record)

        if record.salt in salts:
            problems.append(f"{record.request}: its salt was used before")
        salts.add(record.salt)

        if heads.get(record.size) != record.head:
            problems.append(f"{record.request}: the log never held the set it names")
            continue

        replayed = _decide_again(ledger, record)
        if replayed == record.decision:
            same += 1
        else:
            different.append(_difference(record, replayed))

    problems += _root_problems(ledger, by_minute, start, end)
    return {"records": total, "same": same, "different": different, "problems": problems}


def _difference(record: Record, replayed: Decision) -> dict[str, Any]:
    return {
        "request": record.request,
        "recorded": record.decision.to_dict(record.person.id),
        "replayed": replayed.to_dict(record.person.id),
    }


def check_proof(ledger: Ledger, proof: bytes) -> dict[str, Any]:
    """Verify the proof of a decision, replay the decision and return it.

    Raises:
        EvidenceError: the proof is invalid, or the replay gives a different decision.
    """

    def root_of(hub: str, minute: Instant) -> DecisionRoot | None:
        roots = ledger.hubs[hub].roots if hub in ledger.hubs else []
        return next((root for root in roots if root.from_ == minute), None)

    record = open_proof(proof, root_of)

    # One record need not be its whole minute, so the replay's problems with the roots are ignored.
    result = replay(ledger, [record], record.lo, record.hi)
    if not result["same"]:  # a record that names a set which the log never held is not replayed at all
        raise EvidenceError("the decision differs from its replay", found=str(result["different"])[:400])
    return record.decision.to_dict(record.person.id)


def _heads(ledger: Ledger) -> dict[int, Digest]:
    """The head of each version of the directive set that the log has held."""
    return {0: GENESIS} | {link.index + 1: link.head for link in ledger.held.links}


def _decide_again(ledger: Ledger, record: Record) -> Decision:
    """Decide on a record's facts again, by the directives and model names that the hub had at the time."""
    model = ledger.lineage_at(record.log_size).model(record.model)
    law = ledger.held.law.known_at(record.size - 1)
    plan = Plan(law, Entities.of(record.chain), model, record.act, record.lo, record.hi)
    return plan.decide(record.person, record.hi)


def _root_problems(
    ledger: Ledger, minutes: dict[tuple[str, Instant], list[Record]], start: Instant, end: Instant
) -> Iterator[str]:
    """Say where the records of a hub's minute and the logged roots disagree, or one of them is missing."""
    logged: dict[tuple[str, Instant], DecisionRoot] = {}
    for hub in ledger.hubs.values():
        for root in hub.roots:
            first_root = logged.setdefault((root.hub, root.from_), root)
            if first_root != root:
                yield f"{root.hub} {root.from_}: two roots for one minute"

    in_period = {(name, minute) for name, minute in logged if minute_of(start) <= minute < end}
    for hub_name, minute in sorted(in_period | minutes.keys()):
        root = logged.get((hub_name, minute))
        records = minutes.get((hub_name, minute))

        where = f"{hub_name} {minute}"
        if root is None:
            yield f"{where}: no root was logged"
        elif records is None:
            yield f"{where}: {root.count} records are not shown"
        elif minute_root(records) != root:
            yield f"{where}: the {len(records)} records shown are not the {root.count} of the logged root"
