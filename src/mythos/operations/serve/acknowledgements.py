"""Find out whether a hub has acknowledged directives, so that it is never restarted without them."""

from __future__ import annotations

import contextlib
from collections.abc import Iterable
from pathlib import Path

from mythos.access.hub_state import Followed
from mythos.access.ledger import split_replica
from mythos.custody import Follower
from mythos.errors import InputError, LogError
from mythos.evidence.monitor import act_of
from mythos.evidence.predicates import DirectiveAcknowledgement
from mythos.evidence.statement import Envelope
from mythos.home.hubs import fact
from mythos.home.layout import Home
from mythos.home.party import policy_of
from mythos.home.settings import FILE
from mythos.hub.policy.directives import ACKNOWLEDGED


def stored_directive_size(home: Home, party: str) -> int:
    """Return the log size at the last directive that a party's hubs have stored; 0 if there is none."""
    return Followed.load(home.path / party / "directives", policy_of(home)).held.size


def acknowledged(acts: Iterable[tuple[int, bytes]], hub: str, replica: int | None = None) -> int:
    """Return the log size at the last directive that a hub acknowledged, by the log, not by its disk.

    Without `replica`, any of its replicas counts.
    """
    entries = (data for _, data in acts if act_of(data) == DirectiveAcknowledgement.NAME)
    signed = (DirectiveAcknowledgement.of(Envelope.parse(data).statement()) for data in entries)
    named = ((act.index + 1, *split_replica(act.hub)) for act in signed)
    return max((size for size, name, number in named if name == hub and replica in {None, number}), default=0)


def acts_read(view: Follower) -> list[tuple[int, bytes]]:
    """Return the statements that a log reader has cached, without contacting the log."""
    with contextlib.suppress(LogError):
        return [*view.monitor.read(str(view.monitor.listed()[0])).acts]
    return []


def must_enforce(home: Home, party: str, hub: str | None, size: int) -> bool:
    """Whether a hub must enforce directives, given that its party's key acknowledged them up to `size`.

    A party's hubs share one key, so this holds for all of them. The exception, for homes of earlier releases,
    is an unnamed hub that never followed directives while a named hub made all the acknowledgements.
    """
    folder = home.path / party
    if not size or hub is not None or _acknowledged_size(folder):
        return bool(size)
    return all(_acknowledged_size(other) < size for other in folder.glob("hubs/*"))


def _acknowledged_size(folder: Path) -> int:
    return int(fact(folder, ACKNOWLEDGED) or 0)


def refuse_if_bound(home: Home, party: str, hub: str | None, size: int) -> None:
    """Refuse to start a hub without a directive service if it must enforce directives."""
    if must_enforce(home, party, hub, size):
        raise InputError(
            f"this hub has acknowledged the directive at log entry {size - 1}, and does not serve without it",
            advice=f"Give --directives ADDRESS and --persons FILE, or set them in {FILE}.",
            code="directives_dropped",
        )
