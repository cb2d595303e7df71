"""Decide who may use a model, and report and prove from the log who could."""

from __future__ import annotations

import logging
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, Final

from mythos.access.decide import Plan, explained
from mythos.access.directives import read_folder
from mythos.access.ledger import Ledger
from mythos.access.lineage import read_lineage
from mythos.access.people import Entities, read_entities, read_persons
from mythos.access.record import read_records
from mythos.access.report import replay, stretches
from mythos.access.report import report as report_spans
from mythos.errors import AccessError
from mythos.home.layout import Home
from mythos.home.party import policy_of, read_log
from mythos.units import Digest, Instant

_LOG: Final = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class AccessQuery:
    """The question of who may do `act` (access or transfer) with `model`, under a folder of directives.

    Attributes:
        known_at: ignore directives that were logged after this index.
    """

    model: str
    act: str
    at: Instant
    directives: Path
    known_at: int | None = None
    entities: Path | None = None
    lineage: Path | None = None

    def plan(self) -> Plan:
        """Read the files, and return the plan by which each person's access is decided."""
        law, ignored = read_folder(self.directives)
        if ignored:
            _LOG.warning("ignored, not directive files: %s", ", ".join(ignored)[:300])
        known = law if self.known_at is None else law.known_at(self.known_at)
        model = read_lineage(self.lineage.read_bytes() if self.lineage else b"{}").model(self.model)
        return Plan(known, load_entities(self.entities), model, self.act, self.at, self.at)


def explain(question: AccessQuery, persons: Path, name: str) -> dict[str, Any]:
    """Decide one person, with each directive in force, its conditions and their results."""
    plan = question.plan()
    person = next((person for person in read_persons(persons.read_bytes()) if person.id == name), None)
    if person is None:
        raise AccessError(f"--persons has no person with the id {name!r}", expected="the id of a person line")
    return explained(plan, person, question.at)


def report(
    home: Home,
    log: str | None,
    *,
    model: str,
    act: str,
    start: Instant,
    end: Instant,
    persons: Path | None = None,
    entities: Path | None = None,
    records: Path | None = None,
) -> dict[str, Any]:
    """Report who could use a model between two times; with `records`, replay a hub's decisions too."""
    ledger = fetch_ledger(home, log, decisions=records is not None)
    times = stretches(ledger, load_entities(entities), model, act, start, end)
    people = read_persons(persons.read_bytes(), where=str(persons)) if persons else ()
    document: dict[str, Any] = {"model": model, "act": act, "head": str(ledger.held.head)}
    document |= report_spans(people, times)
    if records:
        document["replay"] = replay(ledger, read_records(records.read_bytes()), start, end)
    return document


def load_entities(path: Path | None) -> Entities:
    """Read a file of organisations; without one, none is known."""
    return read_entities(path.read_bytes() if path else b"", where=str(path))


def fetch_ledger(home: Home, log: str | None, *, decisions: bool = False) -> Ledger:
    """Read the log's directives under the home's policy; with `decisions`, the hubs' decision roots too."""
    ledger = Ledger(policy_of(home), partial(kept_directive, home))
    ledger.follow(read_log(home, log, decisions=decisions))
    for problem in ledger.problems:
        _LOG.warning(problem)
    return ledger


def kept_directive(home: Home, digest: Digest) -> bytes | None:
    """Read a directive from the owner's folder, for one of which the log has only the digest."""
    path = home.path / "owner" / "directives" / f"{digest.hex}.yaml"
    return path.read_bytes() if path.is_file() else None
