"""One drift check of a hub: score a sample of its new requests, and log the verdict and any alarm."""

from __future__ import annotations

import dataclasses
import json
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, Self

from mythos._base import strict_json
from mythos._base.files import write_private
from mythos._base.records import Reader, exactly
from mythos.errors import FormatError, MalformedError
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.oversight import DRIFT, DRIFT_SUITE
from mythos.evidence.predicates import Audit, GrantRequest, Incident
from mythos.evidence.predicates.codec import Record
from mythos.evidence.statement import Envelope
from mythos.units import Digest, Instant
from mythos.watch.answers import request_of
from mythos.watch.audit import Batch, draw, scope_of
from mythos.watch.drift.detector import FEWEST
from mythos.watch.drift.evidence import Alarm
from mythos.watch.drift.monitor import Monitor, Scorer
from mythos.watch.drift.texts import text_of
from mythos.watch.drift.topics import COVERED
from mythos.watch.folder import AuditFolder
from mythos.watch.hub_client import HubClient
from mythos.watch.incidents import reviews
from mythos.watch.watcher import Watcher

VERDICTS: Final = {
    "no-drift": "No drift from the declared end use was found.",
    "too-few": f"No verdict on the end use yet: that takes {FEWEST} requests.",
    "missing-transcript": "The hub did not open all requests that were drawn to check the end use.",
    DRIFT: "Requests may have left the declared end use. A person should review them.",
}

_MAX_STATED: Final = 20


@dataclass(slots=True)
class State:
    """What the auditor keeps between checks. It holds no text and no embedding.

    Attributes:
        classifier: the digest of the classifier whose scores `monitor` holds.
        next_entry: the log index at which the next check continues.
        closed: receipts that the last check could not open.
        alarms: by the leaf hash of their incident. Those in `waiting` have no signed report yet.
        outbox: signed statements that the log is not known to have.
    """

    classifier: str = ""
    next_entry: int = 0
    closed: int = 0
    monitor: Monitor = field(default_factory=Monitor)
    alarms: dict[str, Alarm] = field(default_factory=dict[str, Alarm])
    waiting: tuple[str, ...] = ()
    outbox: tuple[str, ...] = ()

    @classmethod
    def load(cls, folder: AuditFolder, weights: Digest) -> Self:
        """The saved state, or an empty one."""
        path = folder.drift_file(weights)
        try:
            return (
                _READER.read(cls, strict_json.loads(path.read_bytes()), path.name) if path.exists() else cls()
            )
        except (ValueError, FormatError) as error:
            raise FormatError(
                f"{path} is damaged", advice="Restore it from a backup, or delete it to start the check anew."
            ) from error

    def save(self, folder: AuditFolder, weights: Digest) -> None:
        """Replace the saved state atomically."""
        write_private(folder.drift_file(weights), json.dumps(self, default=_fields).encode())

    @property
    def verdict(self) -> str:
        """A key of `VERDICTS`. An alarm stays open until a person signs a report on it."""
        if self.waiting:
            return DRIFT
        if self.closed:
            return "missing-transcript"
        streams = (self.monitor.hub, *self.monitor.tenants.values())
        return "no-drift" if any(one.seen >= FEWEST for one in streams) else "too-few"


@dataclass(frozen=True, slots=True)
class DriftReport(Record):
    """The result of a check. `alarms` describes those that await review, by incident number."""

    verdict: str
    logged: int
    drawn: int
    scored: int
    without_text: int
    tenants: int
    tenants_without_verdict: int
    alarms: dict[str, str]


@dataclass(frozen=True, slots=True)
class DriftCheck:
    """One drift check, of up to `most` requests. `assumed` is the end use if the grant declares none."""

    watcher: Watcher
    scorer: Callable[[], Scorer]
    assumed: str | None
    most: int
    progress: Callable[[int, int], None]

    def run(self, now: Instant) -> DriftReport | None:
        """Check the requests since the last check. None without an end use to compare them with."""
        watcher = self.watcher
        history = watcher.history
        folder = watcher.folder
        weights = watcher.weights
        if not self.most or not (history.grant(weights).end_use or self.assumed):
            return None
        start = max(folder.first_key, now.plus(-history.grant(weights).retention_days * 86_400))
        with folder.locked():
            state = State.load(folder, weights)
            self._flush(state)
            reviewed = self._apply_reviews(state)
            scope = scope_of(history, weights, state.next_entry or start, now)
            drawn = draw(scope.batches, folder.secret, 0, self.most)
            counts = self._follow(state, drawn, now) if drawn else Counter[str]()
            if drawn or reviewed:
                hub, _ = watcher.names()
                self._post(
                    state, Audit(hub, DRIFT_SUITE, (), len(drawn), counts.total(), state.verdict, None, now)
                )
                state.next_entry = scope.next_entry
                state.save(folder, weights)  # first, so that a crash neither loses nor doubles an alarm
                self._flush(state)
        return DriftReport(
            verdict=state.verdict,
            logged=sum(one.predicate.count for one in scope.batches),
            drawn=len(drawn),
            scored=counts["scored"],
            without_text=counts["without text"],
            tenants=len(state.monitor.tenants),
            tenants_without_verdict=sum(one.seen < FEWEST for one in state.monitor.tenants.values()),
            alarms={
                str(one.index): one.predicate.description
                for one in history.incidents
                if str(one.leaf) in state.waiting
            },
        )

    def _apply_reviews(self, state: State) -> bool:
        """Resume the streams whose alarm has a report or was withdrawn; whether there were any."""
        reviewed = reviews(self.watcher.history)
        done = [leaf for leaf in state.waiting if Digest.parse(leaf) in reviewed]
        for leaf in done:
            is_harmless = reviewed[Digest.parse(leaf)] != "reported"
            state.monitor.detector(state.alarms[leaf].tenant).release(harmless=is_harmless)
        state.waiting = tuple(leaf for leaf in state.waiting if leaf not in done)
        return bool(done)

    def _follow(self, state: State, drawn: Sequence[tuple[Batch, int]], now: Instant) -> Counter[str]:
        """Feed the drawn requests to the monitor; count the opened ones."""
        watcher = self.watcher
        scorer = self.scorer()
        grant = watcher.history.grant(watcher.weights)
        secret = watcher.folder.secret
        if state.classifier != (digest := str(Digest.of(scorer.classifier.to_bytes()))):
            state.classifier = digest
            state.monitor = Monitor()  # the old scores are not comparable
        counts = Counter[str]()
        closed = list[int]()
        for done, (batch, place) in enumerate(drawn, 1):
            opened = open_request(watcher.hub, batch, place)
            self.progress(done, len(drawn))
            if opened is None:
                closed.append(batch.index)
                continue
            tenant, text = opened
            counts["scored" if text else "without text"] += 1
            if not text:
                continue
            request = dataclasses.replace(
                scorer.score(text, secret), tenant=tenant, entry=batch.index, place=place
            )
            if alarm := state.monitor.add(request, self._use(grant, tenant)):
                entries = {one.entry for one in alarm.suspects}
                leaf = self._post(state, self._incident(DRIFT, alarm.description, entries, now))
                state.alarms[leaf] = alarm
                state.waiting += (leaf,)
        state.closed = len(closed)
        if closed:
            reason = f"{len(closed)} of {len(drawn)} requests drawn to check the end use were not opened"
            self._post(state, self._incident("missing-transcript", reason, set(closed), now))
        return counts

    def _use(self, grant: GrantRequest, tenant: str) -> str:
        use = (grant.tenant_uses or {}).get(tenant) or grant.end_use or self.assumed or ""
        return use if use in COVERED else "civil"  # an unknown end use covers no sensitive topic

    def _incident(self, kind: str, description: str, entries: set[int], now: Instant) -> Incident:
        batches = [one for one in self.watcher.history.batches if one.index in entries][:_MAX_STATED]
        began = min([now, *(one.predicate.from_ for one in batches)])
        hub, _ = self.watcher.names()
        return Incident(kind, "warning", hub, description, tuple(one.leaf for one in batches), began, now)

    def _post(self, state: State, act: Audit | Incident) -> str:
        """Sign a statement into the outbox; return its leaf hash."""
        _, subject = self.watcher.names()
        if isinstance(act, Incident):  # two tenants' alarms can read the same, and must stay two entries
            act = dataclasses.replace(act, reported_at=Instant(act.reported_at.micros + len(state.outbox)))
        entry = Envelope.sign(act.statement(subject), self.watcher.hub.signer).to_bytes()
        state.outbox += (entry.decode(),)
        return str(Digest(leaf_hash(entry)))

    def _flush(self, state: State) -> None:
        """Log what is in the outbox, and read the log to its end."""
        watcher = self.watcher
        if state.outbox:
            places = [watcher.log.append([entry.encode()])[0] for entry in state.outbox]
            watcher.log.wait(places[-1].index + 1)
            state.outbox = ()
            state.save(watcher.folder, watcher.weights)
        watcher.history.update(watcher.log, watcher.follower.update())


def open_request(hub: HubClient, batch: Batch, place: int) -> tuple[str, str] | None:
    """The tenant's pseudonym and the text of a logged request; None if the hub does not open it."""
    transcript = hub.open(batch.predicate, place, tenant=True)
    try:
        return None if isinstance(transcript, str) else (transcript.tenant, text_of(request_of(transcript)))
    except MalformedError:
        return None


def _fields(record: Any) -> dict[str, Any]:
    return {one.name: getattr(record, one.name) for one in dataclasses.fields(record)}


def _scores(value: Any) -> list[int]:
    return list(_READER.reads(tuple[int, ...])(value))


_READER: Final[Reader] = Reader(
    {list[int]: _scores, **{kind: exactly(kind, kind.__name__) for kind in (str, int, float, bool)}},
    FormatError,
)
