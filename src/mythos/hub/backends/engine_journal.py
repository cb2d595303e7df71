"""What a hub's database says about an open engine, so that its end is logged even if the hub is killed.

Three facts (key-value entries in hub.db) describe the engine. Each is written in one transaction with the
statements that go with it, and all are cleared with the `wiped` statement.

    engine     the grants under which the engine got weights. While this is set, a wipe is still to be logged
    serving    what the next front needs to go on with the engine
    cell       the *trace* of a cell, by which a restarted front can check that the cell has no process left
"""

from __future__ import annotations

import asyncio
import json
import logging
from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from mythos._base import strict_json
from mythos.engines import Ended, Engine
from mythos.engines.cell.client import Cell, is_gone
from mythos.evidence import predicates
from mythos.evidence.statement import Statement, Subject
from mythos.hub.storage.receipts import Receipts
from mythos.units import Digest, Instant

_LOG: Final = logging.getLogger("mythos.hub")

_EXIT_SECONDS: Final = 8.0
"""How long to wait for the engine's processes to end. A supervisor allows ten seconds."""

_PLANNED_ENDS: Final = frozenset({"stopped", "replaced", "lease_ended", "grant_ended", "revoked"})
"""The codes with which an engine ends without an incident."""


class OpenGrant(NamedTuple):
    """A grant under which an engine got weights, and those weights."""

    leaf: Digest
    subject: Subject


class EngineJournal:
    """The facts about one engine, and the statements that report its end.

    Args:
        receipts: where statements and facts go.
        hub: the ID of the hub's key.
        replica: this hub's number among the grant's replicas.
        slot: a suffix for the names of the facts, since two engines are open during an upgrade.
    """

    def __init__(self, receipts: Receipts, hub: str, replica: int, slot: str) -> None:
        self._receipts = receipts
        self._hub = hub
        self._replica = replica

        self._grants_fact = f"engine{slot}"
        self._state_fact = f"serving{slot}"
        self._trace_fact = f"cell{slot}"

        self._open_grants: list[OpenGrant] = []

    async def record_release(self, grants: Sequence[OpenGrant], engine: Engine) -> None:
        """Record that an engine is about to get weights. From here on a wipe is always logged."""
        self._open_grants = list(grants)

        facts = {self._grants_fact: _encode_grants(grants), self._trace_fact: trace_of(engine)}
        await self._receipts.post([], **facts)

    async def record_trace(self, trace: bytes) -> None:
        """Record a cell's trace again, which grows when its server starts."""
        await self._receipts.post([], **{self._trace_fact: trace})

    async def record_lease(self, statements: list[Statement], state: Mapping[str, Any]) -> None:
        """Log the statements about a lease, and save the state with which the next front would go on."""
        await self._receipts.post(statements, **{self._state_fact: json.dumps(state).encode()})

    async def record_switch(self, grant: OpenGrant, statement: Statement, state: Mapping[str, Any]) -> None:
        """Record the first lease under another grant. The wipe will be logged for the former grant too."""
        if grant not in self._open_grants:
            self._open_grants.append(grant)

        facts = {
            self._grants_fact: _encode_grants(self._open_grants),
            self._state_fact: json.dumps(state).encode(),
        }
        await self._receipts.post([statement], **facts)

    async def is_cell(self) -> bool:
        """Tell whether the recorded engine is a cell."""
        return bool(await self._receipts.fact(self._trace_fact))

    async def saved_state(self) -> dict[str, Any]:
        """Return the state that was saved with the last lease. It is empty if there is none."""
        return strict_json.loads(await self._receipts.fact(self._state_fact) or b"{}")

    async def resume(self, own_grant: Digest) -> None:
        """Take over the open grants of a killed front, whose engine goes on. See `_decode_grants`."""
        stored = await self._receipts.fact(self._grants_fact) or b"[]"
        self._open_grants = _decode_grants(stored, own_grant)

    async def recover(self, own_grant: Digest) -> None:
        """Log the wipe of an engine that ended with a killed hub, if there was one. See `_decode_grants`."""
        stored = await self._receipts.fact(self._grants_fact)
        if not stored:
            return

        # Only a cell has a trace. Any other engine has ended with its hub.
        trace = await self._receipts.fact(self._trace_fact)
        is_wiped = not trace or await is_gone(strict_json.loads(trace))

        ended = Ended("hub_killed", "the hub ended without saying so; its engine ended with it")
        await self._log_statements(_decode_grants(stored, own_grant), ended, is_wiped=is_wiped)

    async def log_end(self, engine: Engine, ended: Ended) -> None:
        """Log the wipe once no process of the engine is left. A worker can hang in a GPU's driver."""
        grants = self._open_grants
        emptied = asyncio.ensure_future(engine.wait_until_empty())

        try:
            await asyncio.wait([emptied], timeout=_EXIT_SECONDS)
            if not emptied.done():
                _LOG.warning("processes of the engine are still there; `wiped` is logged when they are gone")
                if ended.code == "stopped":  # The next start logs the wipe.
                    return

            is_wiped = await emptied
            await self._log_statements(grants, ended, is_wiped=is_wiped)
        finally:
            emptied.cancel()

    async def _log_statements(self, grants: Sequence[OpenGrant], ended: Ended, *, is_wiped: bool) -> None:
        """Log a `wiped` for each grant if the weights are gone, and an incident if anything was unplanned."""
        now = Instant.now()
        statements: list[Statement] = []

        if is_wiped:
            reason = f"{ended.code}: {ended.detail}"
            for grant in grants:
                wiped = predicates.Wiped(grant.leaf, reason, now, replica=self._replica)
                statements.append(wiped.statement(grant.subject))
        else:
            reason = f"{ended.code}: nobody saw the cell's last process end, so no wipe is stated"

        if not is_wiped or ended.code not in _PLANNED_ENDS:
            incident = predicates.Incident(
                kind="engine-ended",
                severity="warning",
                hub=self._hub,
                description=reason,
                acts=tuple(grant.leaf for grant in grants),
                occurred_at=now,
                reported_at=now,
            )
            statements.append(incident.statement(grants[-1].subject))

        cleared_facts = {self._grants_fact: b"", self._state_fact: b"", self._trace_fact: b""}
        await self._receipts.post(statements, **cleared_facts)


def trace_of(engine: Engine) -> bytes:
    """Serialise a cell's trace. Any other engine has none."""
    if isinstance(engine, Cell):
        return json.dumps(engine.trace).encode()
    return b""


def _encode_grants(grants: Sequence[OpenGrant]) -> bytes:
    """Serialise open grants as rows of the grant's leaf, the model's name and the digest of its weights."""
    rows = [[str(grant.leaf), grant.subject.name, str(grant.subject.digest)] for grant in grants]
    return json.dumps(rows).encode()


def _decode_grants(stored: bytes, own_grant: Digest) -> list[OpenGrant]:
    """Parse the output of `_encode_grants`.

    An early release stored only one name and one digest. Those belong to `own_grant`, the hub's own.
    """
    rows = strict_json.loads(stored)
    if rows and isinstance(rows[0], str):
        rows = [[str(own_grant), *rows]]

    grants: list[OpenGrant] = []
    for leaf, model, weights in rows:
        subject = Subject(model, Digest.parse(weights))
        grants.append(OpenGrant(Digest.parse(leaf), subject))

    return grants
