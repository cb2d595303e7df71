"""Track which hubs are connected to an approver, so that a copy of a running hub is refused.

While its engine is open, a hub keeps a request with a signed `PresenceMessage` pending at each approver. A
hub that dies disappears with its connection. Hubs may share a grant only if they have different names and run
on the same machine. Machines are told apart by the kernel's boot ID, which a disk image does not contain.
Under a grant for several replicas the machine does not matter: one session at a time may use each number.
"""

from __future__ import annotations

import threading
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import ClassVar, Final

from mythos.evidence.predicates import Predicate
from mythos.units import Digest, Instant

_BOOT_ID: Final = Path("/proc/sys/kernel/random/boot_id")


def boot_id() -> str:
    """Return a digest that identifies this machine until it restarts; empty if /proc/sys is hidden."""
    try:
        return Digest.of(b"mythos boot " + _BOOT_ID.read_bytes()).hex
    except OSError:
        return ""


@dataclass(frozen=True, slots=True)
class PresenceMessage(Predicate):
    """A hub's message that it has an engine open under a grant. It is not logged.

    Attributes:
        instance: the hub's name in its home, if there are several.
        session: random, new with every start.
        boot: the `boot_id` of the machine that runs the hub's API server.
        replica: its number among the grant's replicas.
    """

    NAME: ClassVar[str] = "present"

    grant: Digest
    instance: str
    session: str
    said_at: Instant
    boot: str = ""
    replica: int = field(default=0, kw_only=True)


class PresenceRegistry:
    """The hubs that are connected now. Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._connected: list[PresenceMessage] = []

    @contextmanager
    def hold(self, hub: PresenceMessage) -> Generator[None]:
        """Count this hub as connected for the duration of the block."""
        with self._lock:
            self._connected.append(hub)
        try:
            yield
        finally:
            with self._lock:
                self._connected.remove(hub)

    def conflicts(self, new: PresenceMessage, replicas: int) -> bool:
        """Tell whether another connected hub already uses this grant and replica number."""
        with self._lock:
            connected = list(self._connected)

        return any(_conflict(hub, new, replicas) for hub in connected)


def _conflict(present: PresenceMessage, new: PresenceMessage, replicas: int) -> bool:
    """Tell whether two hubs cannot both run under a grant that allows so many replicas."""
    # Protocol 11, Presence, step b: only hubs with the same grant and replica number can conflict.
    if present.grant != new.grant or present.replica != new.replica:
        return False

    if present.boot != new.boot:
        return True  # They run on different machines.

    if present.session == new.session:
        return False  # They are the same running hub.

    # Two hubs on one machine may share a grant under different names, but never a number among several
    # replicas.
    return replicas > 1 or present.instance == new.instance
