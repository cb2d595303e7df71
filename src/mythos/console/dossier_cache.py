"""A cache of the served model's dossier, refreshed from the log in the background."""

from __future__ import annotations

import threading
import time
from collections.abc import Collection
from typing import Any, Final

from mythos.dossier.build import Dossier, build
from mythos.dossier.collect import collect_with_warning
from mythos.dossier.page import render
from mythos.errors import MythosError
from mythos.evidence.client import LogClient
from mythos.evidence.monitor import Monitor
from mythos.evidence.policy import Policy
from mythos.units import Digest, Instant

_WITNESS_TIMEOUT: Final = 2.0
"""Seconds to wait for cosignatures. After that, the head is shown as unwitnessed."""

_REFRESH_INTERVAL: Final = 5.0
"""Minimum seconds between two reads of the log, however often the page is viewed."""


class Record:
    """Keeps a recent dossier of one model, so that page views do not wait for the log.

    Args:
        log: the log's address.
        policy: the trust policy for verifying its entries.
        approvers: the addresses of release services, which attest that the dossier omits nothing.
    """

    def __init__(self, log: str, policy: bytes, approvers: Collection[str] = ()) -> None:
        self._address = log
        self._approvers = approvers
        self._log = LogClient(log)
        self._policy = Policy.parse(policy)
        self._monitor = Monitor(self._log, self._policy)
        self._cached: Dossier | None = None
        self._read_at = 0.0
        self._was_serving = True
        self._lock = threading.Lock()

    def dossier(self, weights: Digest, *, is_serving: bool = True) -> Dossier:
        """Return the cached dossier. Only the first read blocks; later ones run in the background.

        If the hub has stopped serving, the next view blocks too, since the cached dossier may not say why.

        Raises:
            MythosError: nothing is cached and no dossier can be built from the log.
        """
        has_stopped = self._was_serving and not is_serving
        self._was_serving = is_serving
        if has_stopped and self._cached is not None and self._lock.acquire(timeout=_WITNESS_TIMEOUT):
            self._refresh(weights)

        cached = self._cached
        if cached is None or cached.passport.weights != weights:
            with self._lock:
                cached = self._cached = self._read(weights)
        elif time.monotonic() - self._read_at > _REFRESH_INTERVAL and self._lock.acquire(blocking=False):
            threading.Thread(target=self._refresh, args=(weights,), daemon=True).start()
        return cached

    def forget(self) -> None:
        """Make the next view read the log, because something has just been added."""
        self._cached = None

    @property
    def opened(self) -> int | None:
        """The size of the opened weights in bytes, once the log has been read."""
        acts = self._cached.passport.of("opened") if self._cached else []
        return int(acts[-1].predicate["bytes"]) if acts else None

    def heads(self) -> dict[str, Any] | None:
        """The status of the log and its witnesses, or None if the log is unreachable."""
        try:
            with LogClient(self._address, timeout=3) as log:
                return log.status()
        except MythosError:
            return None

    def page(self, weights: Digest) -> str:
        """The dossier as the page that a lawyer reads and prints."""
        return render(self.dossier(weights, is_serving=self._was_serving), audience="all")

    def _refresh(self, weights: Digest) -> None:
        try:
            self._cached = self._read(weights)
        except MythosError:
            # The cached dossier states its own witnessed time, so it stays true while the log is down.
            self._read_at = time.monotonic()
        finally:
            self._lock.release()

    def _read(self, weights: Digest) -> Dossier:
        with self._log:
            capture, _ = collect_with_warning(
                self._log, self._monitor, self._policy, [*self._approvers], weights, wait=_WITNESS_TIMEOUT
            )
        self._read_at = time.monotonic()
        return build(self._policy, capture, weights, Instant.now())
