"""Compare the system clock with a home's signed times, and recover from a clock that was ahead."""

from __future__ import annotations

import os
import time
from collections.abc import Generator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, Final

from mythos._base.files import lock
from mythos.errors import ClockError, EvidenceError, InputError
from mythos.evidence.clock import span
from mythos.evidence.note import Note
from mythos.evidence.policy import Policy
from mythos.evidence.store import Store
from mythos.evidence.stores import read_key
from mythos.evidence.witness import Witness
from mythos.home.layout import Home
from mythos.home.replicas import REPLICAS
from mythos.units import Instant

WAIT: Final = 60.0
"""The longest time, in seconds, that startup waits for a slow clock to catch up."""

_DAY: Final = 86_400.0
_MICROS: Final = 1_000_000


def last_signed(home: Home) -> Instant | None:
    """Return the latest time that this home's own witness, or two of its log's witnesses, signed."""
    seconds = [0]
    for witness in _witnesses(home):
        with witness as opened:
            seconds.append(opened.latest)
    head = _witnessed_head(home)
    if head is not None and home.policy.exists():
        witness_keys = Policy.parse(home.policy.read_bytes()).witnesses.values()
        cosignatures = head.verified(witness_keys)
        times = sorted(signature.time for signature in cosignatures)
        seconds += times[:-1] or times  # one other party's fast clock must not stop this home
    return Instant(max(seconds) * _MICROS) if any(seconds) else None


def _witnessed_head(home: Home) -> Note | None:
    """Return None if the file is missing or torn. The log writes it again from its database."""
    try:
        return Note.parse((home.path / "log" / "witnessed").read_bytes())
    except (FileNotFoundError, EvidenceError):
        return None


def check_clock(home: Home, *, wait: float = WAIT) -> str:
    """Check the clock before anything is signed. Return a notice if the home was idle for over a day.

    Waits for a clock that is up to `wait` seconds behind to catch up.

    Raises:
        ClockError: the clock is behind the last signed time, so new signatures would be rejected.
    """
    last = last_signed(home)
    now = Instant.now()
    if last is None:
        return ""
    gap = now.since(last)
    if gap < -wait:
        raise ClockError(
            f"this machine's clock is {span(gap)} behind the last time signed in this data directory",
            expected=f"{last} or later, the last time that was signed",
            found=str(now),
            advice="Correct the clock. If it is correct and was ahead earlier, run: mythos clock --mend "
            f"--home {home.path}",
            code="clock_behind",
        )
    time.sleep(max(0.0, -gap))
    if gap > _DAY:
        return f"This home was last active {span(gap)} ago, at {last}; this machine's clock says {now}."
    return ""


@contextmanager
def _open_witness(path: Path) -> Generator[Witness]:
    key = read_key(path.parent / "keys" / f"{path.stem}.key")
    with closing(Witness(path, key, {})) as witness:
        yield witness


def _witnesses(home: Home) -> list[Any]:
    """Return a context manager for each witness whose database is in this home."""
    databases = [
        path for path in home.path.glob("*/*.db") if (path.parent / "keys" / f"{path.stem}.key").exists()
    ]
    return [_open_witness(path) for path in sorted(databases)]


def mend(home: Home, now: Instant) -> dict[str, int]:
    """Discard signatures dated after `now`, redate future usage to `now`, and return the counts by kind.

    Raises:
        MythosError: this home's log or one of its hubs is running.
    """
    if not _is_ahead(home, now):
        return {}
    seconds = now.micros // _MICROS
    counts = {"cosigned heads": 0, "witnesses": 0, "proofs of receipts": 0}
    log = home.path / "log"
    if (log / "log.db").exists():
        try:
            lock_fd = lock(log / "lock")
        except BlockingIOError as error:
            raise InputError(f"the log of {home.path} is running", advice="Stop it first.") from error
        with closing(Store(log / "log.db")) as store:
            counts["cosigned heads"] = store.forget_cosignatures(seconds)
            (log / "witnessed").unlink(missing_ok=True)  # rebuilt from the remaining cosignatures
        os.close(lock_fd)
    for folder in _hubs(home):
        from mythos.home.hub_clock import mend_hub  # a witness's installation has no hub

        hours, proofs = mend_hub(folder, now)
        counts["hours of use"] = counts.get("hours of use", 0) + hours
        counts["proofs of receipts"] += proofs
    for witness in _witnesses(home):
        with witness as opened:
            counts["witnesses"] += opened.set_back(seconds)
    for cache in home.path.glob("**/judged-log.json"):
        cache.unlink()
    return counts


def _hubs(home: Home) -> list[Path]:
    return [path.parent for path in home.path.glob("*/**/hub.db") if path.parent.parent.name != REPLICAS]


def _is_ahead(home: Home, now: Instant) -> bool:
    if (last := last_signed(home)) is not None and last > now:
        return True
    for folder in _hubs(home):
        from mythos.home.hub_clock import has_future_usage

        if has_future_usage(folder, now):
            return True
    return False
