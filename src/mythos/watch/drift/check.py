"""One drift check of a hub: score a sample of its new requests, and log the verdict and any alarm."""

from __future__ import annotations

import dataclasses
import json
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
from mythos.watch.audit import Batch, Scope, draw, scope_of
from mythos.watch.audit_folder import AuditFolder
from mythos.watch.drift.detector import FEWEST
from mythos.watch.drift.evidence import Alarm
from mythos.watch.drift.monitor import Monitor, Scorer
from mythos.watch.drift.texts import text_of
from mythos.watch.drift.topics import COVERED
from mythos.watch.hub_client import HubClient
from mythos.watch.incidents import reviews
from mythos.watch.replay import request_of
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
        if not path.exists():
            return cls()

        try:
            return _READER.read(cls, strict_json.loads(path.read_bytes()), path.name)
        except (ValueError, FormatError) as error:
            raise FormatError(
                f"{path} is damaged", advice="Restore it from a backup, or delete it to start the check anew."
            ) from error

    def save(self, folder: AuditFolder, weights: Digest) -> None:
        """Replace the saved state atomically."""
        write_private(folder.drift_file(weights), json.dumps(self, default=_fields_of).encode())

    @property
    def verdict(self) -> str:
        """A key of `VERDICTS`. An alarm stays open until a person signs a report on it."""
        if self.waiting:
            return DRIFT
        if self.closed:
            return "missing-transcript"

        detectors = (self.monitor.hub, *self.monitor.tenants.values())
        has_enough = any(detector.seen >= FEWEST for detector in detectors)
        return "no-drift" if has_enough else "too-few"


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


@dataclass(slots=True)
class _RequestCounts:
    """What became of the requests that one check drew."""

    drawn: int = 0
    scored: int = 0
    without_text: int = 0


@dataclass(frozen=True, slots=True)
class DriftCheck:
    """One drift check, of up to `most` requests. `assumed` is the end use if the grant declares none."""

    watcher: Watcher
    scorer: Callable[[], Scorer]
    assumed: str | None
    most: int
    progress: Callable[[int, int], None]

    def run(self, now: Instant) -> DriftReport | None:
        """Apply people's reviews, score a sample of the requests since the last check, and log the verdict.

        Nothing new is logged without a request or a review. The result is None if `most` is zero, or if there
        is no end use to compare with.
        """
        if not self.most:
            return None
        if not self._grant.end_use and not self.assumed:
            return None

        watcher = self.watcher
        oldest_kept = now.plus(-self._grant.retention_days * 86_400)
        start = max(watcher.folder.first_key, oldest_kept)

        with watcher.folder.locked():
            state = State.load(watcher.folder, watcher.weights)
            self._flush_outbox(state)
            has_reviews = self._apply_reviews(state)

            scope = scope_of(watcher.history, watcher.weights, state.next_entry or start, now)
            drawn = draw(scope.batches, watcher.folder.secret, percent=0, at_least=self.most)
            counts = self._score_requests(state, drawn, now) if drawn else _RequestCounts()

            if drawn or has_reviews:
                state.next_entry = scope.next_entry
                self._log_verdict(state, counts, now)

        return self._report(state, scope, counts)

    @property
    def _grant(self) -> GrantRequest:
        return self.watcher.history.grant(self.watcher.weights)

    def _log_verdict(self, state: State, counts: _RequestCounts, now: Instant) -> None:
        """Save the state, and log its verdict as an audit, after the incidents that wait in the outbox."""
        hub, _ = self.watcher.names()
        opened = counts.scored + counts.without_text
        self._add_to_outbox(
            state, Audit(hub, DRIFT_SUITE, (), counts.drawn, opened, state.verdict, None, now)
        )

        # The state is saved first, so that a crash neither loses nor doubles an alarm.
        state.save(self.watcher.folder, self.watcher.weights)
        self._flush_outbox(state)

    def _report(self, state: State, scope: Scope, counts: _RequestCounts) -> DriftReport:
        detectors = state.monitor.tenants.values()
        waiting = [logged for logged in self.watcher.history.incidents if str(logged.leaf) in state.waiting]
        alarms = {str(logged.index): logged.predicate.description for logged in waiting}

        return DriftReport(
            verdict=state.verdict,
            logged=sum(batch.predicate.count for batch in scope.batches),
            drawn=counts.drawn,
            scored=counts.scored,
            without_text=counts.without_text,
            tenants=len(detectors),
            tenants_without_verdict=sum(detector.seen < FEWEST for detector in detectors),
            alarms=alarms,
        )

    def _apply_reviews(self, state: State) -> bool:
        """Resume the detectors whose alarm has a report or was withdrawn; return whether there were any.

        A withdrawn alarm counts as harmless, like one that its report calls so.
        """
        outcomes = reviews(self.watcher.history)
        reviewed = [leaf for leaf in state.waiting if Digest.parse(leaf) in outcomes]

        for leaf in reviewed:
            detector = state.monitor.detector(state.alarms[leaf].tenant)
            detector.release(harmless=outcomes[Digest.parse(leaf)] != "reported")

        state.waiting = tuple(leaf for leaf in state.waiting if leaf not in reviewed)
        return bool(reviewed)

    def _score_requests(
        self, state: State, drawn: Sequence[tuple[Batch, int]], now: Instant
    ) -> _RequestCounts:
        """Have the drawn requests opened, and feed their scores to the monitor.

        Each alarm puts an incident into the outbox, and so do the unopened requests together.
        """
        scorer = self._scorer_for(state)
        secret = self.watcher.folder.secret
        counts = _RequestCounts(drawn=len(drawn))
        unopened: list[int] = []  # the log index of each one's batch

        for number, (batch, place) in enumerate(drawn, 1):
            opened = open_request(self.watcher.hub, batch, place)
            self.progress(number, len(drawn))
            if opened is None:
                unopened.append(batch.index)
                continue

            tenant, text = opened
            if not text:
                counts.without_text += 1
                continue

            scored = scorer.score(text, secret)
            request = dataclasses.replace(scored, tenant=tenant, entry=batch.index, place=place)
            counts.scored += 1
            if alarm := state.monitor.add(request, self._end_use_of(tenant)):
                self._raise_alarm(state, alarm, now)

        state.closed = len(unopened)
        if unopened:
            reason = f"{len(unopened)} of {len(drawn)} requests drawn to check the end use were not opened"
            self._add_to_outbox(state, self._incident("missing-transcript", reason, set(unopened), now))
        return counts

    def _scorer_for(self, state: State) -> Scorer:
        """Load the scorer. The state forgets another classifier's scores, which are not comparable."""
        scorer = self.scorer()

        digest = str(Digest.of(scorer.classifier.to_bytes()))
        if state.classifier != digest:
            state.classifier = digest
            state.monitor = Monitor()
        return scorer

    def _raise_alarm(self, state: State, alarm: Alarm, now: Instant) -> None:
        """Put an alarm's incident into the outbox, and keep the alarm as waiting for a person's review."""
        entries = {suspect.entry for suspect in alarm.suspects}
        leaf = self._add_to_outbox(state, self._incident(DRIFT, alarm.description, entries, now))

        state.alarms[leaf] = alarm
        state.waiting += (leaf,)

    def _end_use_of(self, tenant: str) -> str:
        """Return the end use to judge a tenant by: its own in the grant, else the grant's, else `assumed`."""
        tenant_uses = self._grant.tenant_uses or {}
        default_use = self._grant.end_use or self.assumed

        use = tenant_uses.get(tenant) or default_use
        return use if use in COVERED else "civil"  # an unknown end use covers no sensitive topic

    def _incident(self, kind: str, description: str, entries: set[int], now: Instant) -> Incident:
        """Describe an incident that concerns the batches at these log indices."""
        batches = [batch for batch in self.watcher.history.batches if batch.index in entries][:_MAX_STATED]
        leaves = tuple(batch.leaf for batch in batches)
        began = min([now, *(batch.predicate.from_ for batch in batches)])

        hub, _ = self.watcher.names()
        return Incident(kind, "warning", hub, description, leaves, occurred_at=began, reported_at=now)

    def _add_to_outbox(self, state: State, act: Audit | Incident) -> str:
        """Sign a statement into the outbox; return its leaf hash."""
        _, subject = self.watcher.names()
        if isinstance(act, Incident):  # two tenants' alarms can read the same, and must stay two entries
            act = dataclasses.replace(act, reported_at=Instant(act.reported_at.micros + len(state.outbox)))

        entry = Envelope.sign(act.statement(subject), self.watcher.hub.signer).to_bytes()
        state.outbox += (entry.decode(),)
        return str(Digest(leaf_hash(entry)))

    def _flush_outbox(self, state: State) -> None:
        """Log what is in the outbox and save the state without it. Then read the log to its end."""
        watcher = self.watcher
        if state.outbox:
            appended = [watcher.log.append([entry.encode()])[0] for entry in state.outbox]
            watcher.log.wait(appended[-1].index + 1)

            state.outbox = ()
            state.save(watcher.folder, watcher.weights)

        watcher.history.update(watcher.log, watcher.follower.update())


def open_request(hub: HubClient, batch: Batch, place: int) -> tuple[str, str] | None:
    """The tenant's pseudonym and the text of a logged request; None if the hub does not open it."""
    transcript = hub.open(batch.predicate, place, tenant=True)
    if isinstance(transcript, str):
        return None

    try:
        return transcript.tenant, text_of(request_of(transcript))
    except MalformedError:
        return None


def _fields_of(record: Any) -> dict[str, Any]:
    return {member.name: getattr(record, member.name) for member in dataclasses.fields(record)}


def _read_scores(value: Any) -> list[int]:
    return list(_READER.reads(tuple[int, ...])(value))


_READER: Final[Reader] = Reader(
    {list[int]: _read_scores, **{kind: exactly(kind, kind.__name__) for kind in (str, int, float, bool)}},
    FormatError,
)
