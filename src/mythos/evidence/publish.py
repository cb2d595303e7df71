"""Background threads that publish acknowledged entries and collect witnesses' cosignatures.

One thread writes the static files, and one per witness sends add-checkpoint requests. A witness that is down
is retried with backoff and delays no other. Anyone may submit a published checkpoint, so a witness may
already have a later one than it is sent; it is then sent a newer one.

If a witness shows a checkpoint that the log's own key signed and that this log does not have (after a restore
or a fork), the log stops: any further entry would be on a branch that nobody can trust. A witness's word
alone stops nothing, because its refusals are not signed.
"""

from __future__ import annotations

import hashlib
import threading
import time
from collections.abc import Callable, Sequence
from typing import Final

from mythos._base.http import Peer, Reply
from mythos._base.tls import PARTIES
from mythos.errors import EvidenceError, LogCorruptError, MythosError, NetworkError
from mythos.evidence.client import State
from mythos.evidence.log import Log
from mythos.evidence.merkle import TILE
from mythos.evidence.note import Checkpoint, Note, Signature, VerifyKey, decimal
from mythos.evidence.policy import Policy
from mythos.evidence.tiles import Projection
from mythos.evidence.witness import AddCheckpoint

PATIENCE: Final = 10.0
"""Seconds a witness may take for one answer."""

REST: Final = 0.2
"""Seconds between publications under heavy load; well within the promised one second."""


Ask = Callable[[bytes], Reply]
"""The log's own witness, in this process: takes an add-checkpoint request body and returns the reply."""

FRESH: Final = 900.0
"""Seconds until an unchanged checkpoint is cosigned again, since approvers and hubs reject stale ones."""

ROUND: Final = 1.0
"""Seconds after which a checkpoint that is not witnessed yet is replaced by a newer one."""


class Publisher:
    """Publishes a log and gathers cosignatures until `close`.

    All witnesses are sent the same checkpoint until the quorum is met, so that their cosignatures combine.

    Args:
        log: the writer.
        projection: where the static files go; this publisher alone writes there.
        policy: its quorum says when a checkpoint is witnessed.
        witnesses: whom to ask: an address (`unix:PATH` or an http(s) URL, the submission prefix), or a name
            and a function of the request's body for a witness in this process.
        changed: called from any thread after something was published or witnessed.
        clock: monotonic seconds.

    Raises:
        LogCorruptError: the published checkpoint is ahead of the database, or contradicts it.
    """

    def __init__(
        self,
        log: Log,
        projection: Projection,
        policy: Policy,
        witnesses: Sequence[str | tuple[str, Ask]] = (),
        changed: Callable[[], None] = lambda: None,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._log = log
        self._projection = projection
        self._policy = policy
        self._changed = changed
        self._clock = clock
        self._condition = threading.Condition()
        self._closing = False
        self._dirty = False
        self.problem = ""
        self._published = self._recover()
        self._witnessed: Note | None = None
        self._gathered: dict[int, Note] = {}
        self._load_cosignatures()
        self._target = self._published
        self._since = clock()
        self._feeders = [self._feeder(witness) for witness in witnesses]
        self._publish()
        self._thread = threading.Thread(target=self._run, name="publish", daemon=True)
        log.committed = self._wake

    def start(self) -> None:
        """Start the publishing and witness threads."""
        with self._condition:
            self._thread.start()
            for feeder in self._feeders:
                feeder.thread.start()

    def _feeder(self, witness: str | tuple[str, Ask]) -> _Feeder:
        if isinstance(witness, str):
            return _Feeder(self, witness, Peer(witness, timeout=PATIENCE, tls=PARTIES))
        return _Feeder(self, *witness)

    def follow(self, witnesses: Sequence[str | tuple[str, Ask]]) -> None:
        """Ask these witnesses from now on. Those that were asked before keep their state."""
        with self._condition:
            former = {feeder.address: feeder for feeder in self._feeders}
            feeders: list[_Feeder] = []
            for witness in witnesses:
                feeder = former.pop(witness if isinstance(witness, str) else witness[0], None)
                if feeder is None:
                    feeder = self._feeder(witness)
                    if self._thread.is_alive():
                        feeder.thread.start()
                feeders.append(feeder)

            self._feeders = feeders
            for feeder in former.values():
                feeder.is_dismissed = True

    def close(self) -> None:
        """Publish what is acknowledged, and end the threads."""
        with self._condition:
            self._closing = True
            self._condition.notify_all()
        self._thread.join(PATIENCE)
        for feeder in self._feeders:
            feeder.thread.join(1.0)

    def checkpoint(self, state: State) -> Note | None:
        """Return the newest checkpoint in a state. A published one carries the cosignatures so far."""
        if state == "acknowledged":
            return self._log.checkpoint
        return self._published if state == "published" else self._witnessed

    def size(self, state: State) -> int:
        """How many entries are published or witnessed."""
        return _size(self.checkpoint(state))

    def witnesses(self) -> dict[str, dict[str, object]]:
        """For every address: the size it cosigned, and what is wrong, if anything."""
        return {f.address: {"size": f.cosigned, "problem": f.problem} for f in self._feeders}

    def _wake(self) -> None:
        with self._condition:
            self._condition.notify_all()

    def _recover(self) -> Note:
        """Load and check the published checkpoint. If it is missing or torn, start again from size 0."""
        try:
            note = Note.parse(self._projection.read("checkpoint") or b"")
            at = Checkpoint.parse(note.text)
        except EvidenceError:
            return self._log.checkpoint_at(0)
        if at.size > self._log.size:
            raise LogCorruptError(
                "the published checkpoint is ahead of the database",
                expected=f"at most {self._log.size} entries",
                found=str(at.size),
                advice="The database was restored from an older copy; appending to it would fork the log.",
            )
        own = self._log.checkpoint_at(at.size)
        if own.text != note.text:
            raise LogCorruptError(
                "the published checkpoint belongs to another log", expected=own.text, found=note.text
            )
        return own

    def _load_cosignatures(self) -> None:
        """Load the cosignatures that were stored before a restart."""
        for size, _, line, text in self._log.store.cosigned():
            own = self._log.checkpoint_at(size) if size <= self._log.size else None
            if own is not None and own.text == text:
                self._add(own, [Signature.parse(line)])

    def _add(self, checkpoint: Note, lines: Sequence[Signature]) -> None:
        """Merge verified cosignatures into those collected for this checkpoint."""
        size = _size(checkpoint)
        gathered = self._gathered.get(size, checkpoint)

        # A witness can send back another's earlier line, which must not make the checkpoint look older.
        times = {line.id: line.time for line in gathered.signatures}
        note = gathered.with_signatures([line for line in lines if line.time >= times.get(line.id, 0)])
        self._gathered[size] = note
        if checkpoint.text == self._published.text:
            self._published = note
        if size >= self.size("witnessed") and self._has_quorum(note):
            self._witnessed = note
            self._gathered = {s: n for s, n in self._gathered.items() if s >= size}

    def _has_quorum(self, note: Note) -> bool:
        """Whether the quorum is met: that of the trust root in format 2, otherwise that of the policy."""
        signers = {(s.name, s.key_id) for s in note.signatures}
        trust = self._log.trust
        if trust is not None and trust.notice is not None:
            return trust.cosigned([k for k in trust.witnesses if (k.name, k.key_id) in signers])
        return self._policy.met([k for k in self._policy.witnesses.values() if (k.name, k.key_id) in signers])

    def _run(self) -> None:
        pause = 0.0
        while True:
            with self._condition:
                if pause:
                    self._condition.wait_for(lambda: self._closing, pause)
                self._condition.wait_for(self._has_work)
                if self._closing and not self._dirty and self._log.size <= self.size("published"):
                    return
            before = self.size("published")
            try:
                self._publish()
                pause = REST if self.size("published") - before > TILE else 0.0
            except (OSError, MythosError) as error:
                self.problem = f"cannot publish: {error}"
                self._dirty = True
                pause = 1.0
                if self._closing:
                    return

    def _has_work(self) -> bool:
        return self._closing or self._dirty or self._log.size > self.size("published")

    def _publish(self) -> None:
        """Write new tiles and cosignatures. Called only by the constructor and the publishing thread."""
        old = self.size("published")
        size = self._log.size
        if size > old or self._projection.read("checkpoint") is None:
            note = self._log.checkpoint_at(size)
            self._projection.publish(self._log.tree, self._log.entries, old, size, str(note))
            with self._condition:
                self._published = self._gathered.get(size, note)
                self.problem = ""
                if self._has_quorum(note):
                    self._witnessed = note
                self._update_target()
                self._condition.notify_all()
            self._changed()
        elif self._dirty:
            with self._condition:
                self._dirty = False
                published = self._published
                witnessed = self._witnessed
                gathered = dict(self._gathered)
            for at, note in gathered.items():
                lines = {s.id: str(s) for s in note.signatures[1:]}
                self._log.store.add_cosignatures(at, note.text, lines, keep=_size(witnessed))
            if witnessed is not None:
                self._projection.replace("witnessed", str(witnessed))
            self._projection.replace("checkpoint", str(published))
            self.problem = ""

    def _update_target(self, seen: int = 0) -> None:
        """Target the newest checkpoint once the current target is witnessed, timed out or too old.

        It is too old for a witness that has `seen` a larger one, and so will never cosign it.
        """
        reached = self.size("witnessed") >= _size(self._target) or _size(self._target) < seen
        if self._target.text != self._published.text and (reached or self._clock() - self._since > ROUND):
            self._target = self._published
            self._since = self._clock()

    def wanted(self, cosigned: int, seen: int, seconds: float) -> Note | None:
        """Wait up to `seconds` for a checkpoint to ask a witness about; `None` when there is none yet.

        Args:
            cosigned: the size that the witness last cosigned for us. Only larger checkpoints are returned.
            seen: the size the witness holds; it cosigns nothing smaller.
            seconds: how long to wait.
        """
        with self._condition:
            self._update_target(seen)
            min_size = max(cosigned + 1, seen)
            self._condition.wait_for(lambda: self._closing or _size(self._target) >= min_size, seconds)
            return self._target if _size(self._target) >= min_size and not self._closing else None

    def now(self) -> float:
        """Monotonic seconds."""
        return self._clock()

    @property
    def closing(self) -> bool:
        """Whether the threads should end."""
        return self._closing

    @property
    def acknowledged(self) -> int:
        """How many entries the log has; no witness can have seen more."""
        return self._log.size

    def proof(self, old: int, size: int) -> tuple[bytes, ...]:
        """The consistency proof for a witness that holds `old`; empty when nothing needs proof."""
        return tuple(self._log.consistency(old, size)) if 0 < old < size else ()

    def known(self) -> list[VerifyKey]:
        """Return the witness keys whose cosignatures are accepted: those in the trust root."""
        trust = self._log.trust
        return list(trust.witnesses) if trust else list(self._policy.witnesses.values())

    def cosigned(self, checkpoint: Note, lines: Sequence[Signature]) -> None:
        """Record a witness's verified cosignatures on a checkpoint."""
        with self._condition:
            self._add(checkpoint, lines)
            self._update_target()
            self._dirty = True
            self._condition.notify_all()
        self._changed()

    @property
    def origin(self) -> str:
        """The first line of this log's checkpoints."""
        return self._log.key.name

    def contradicts(self, shown: bytes) -> bool:
        """Whether these bytes are a checkpoint that this log's key signed, of entries that this log lacks."""
        try:
            note = Note.parse(shown)
            if not note.verified([self._log.key.verify_key]):
                return False
            head = Checkpoint.parse(note.text)
        except EvidenceError:
            return False

        if head.origin != self.origin:
            return False
        return head.size > self._log.size or head.root != self._log.tree.root(head.size)

    def contradicted(self, witness: str, reason: str) -> None:
        """Stop the log, because a witness has a checkpoint that this log does not."""
        self._log.stop(f"the witness {witness} contradicts it: {reason}")


def _size(note: Note | None) -> int:
    return 0 if note is None else Checkpoint.parse(note.text).size


class _Feeder:
    """Submits checkpoints to one witness."""

    def __init__(self, publisher: Publisher, address: str, ask: Peer | Ask) -> None:
        self.address = address
        self.problem = ""
        self.cosigned = 0
        self.is_dismissed = False
        self._publisher = publisher
        self._witness = ask
        self._seen = 0
        self._cosigned_at = publisher.now()
        self.thread = threading.Thread(target=self._run, name=f"witness {address}", daemon=True)

    def _run(self) -> None:
        pause = 0.05
        while not self._publisher.closing and not self.is_dismissed:
            stale = self._publisher.now() - self._cosigned_at > FRESH
            # Claiming one entry less makes a stale checkpoint count as new.
            note = self._publisher.wanted(self.cosigned - stale, self._seen, 1.0)
            if note is None:
                continue
            try:
                self._ask(note)
                self.problem = ""
                pause = 0.05
            except (OSError, MythosError) as error:
                self.problem = str(error)
                time.sleep(pause)
                pause = min(5.0, 2 * pause)
        if isinstance(self._witness, Peer):
            self._witness.close()

    def _ask(self, note: Note) -> None:
        size = Checkpoint.parse(note.text).size
        for _ in range(3):
            if self._seen > size:
                return  # it will be asked about a newer checkpoint
            body = AddCheckpoint(self._seen, self._publisher.proof(self._seen, size), note).to_bytes()
            witness = self._witness
            reply = (
                witness.request("POST", "/add-checkpoint", body)
                if isinstance(witness, Peer)
                else witness(body)
            )
            if reply.status == 200:
                self._accept(note, size, reply)
                return
            self._handle_refusal(reply)
        raise NetworkError(f"the witness {self.address} keeps reporting a different log size")

    def _accept(self, note: Note, size: int, reply: Reply) -> None:
        # Parse only this witness's lines: the note that was sent may already carry others.
        answered = Note.parse(f"{note.text}\n{reply.body.decode(errors='replace')}")
        known = self._publisher.known()
        ids = {(key.name, key.key_id) for key in known}
        lines = [s for s in answered.verified(known) if (s.name, s.key_id) in ids]
        if not lines:
            raise NetworkError(
                f"the witness {self.address} signed with a key that the trust root does not name",
                expected=", ".join(key.id for key in known),
                found=", ".join(s.id for s in answered.signatures),
            )
        self._seen = size
        self.cosigned = size
        self._cosigned_at = self._publisher.now()
        self._publisher.cosigned(note, lines)

    def _handle_refusal(self, reply: Reply) -> None:
        reason = reply.body.decode(errors="replace").strip()[:200]
        if reply.status == 409 and reply.content_type == "text/x.tlog.size":
            seen = decimal(reason, what="the witness's size")
            own = self._publisher.acknowledged
            if seen <= own:
                self._seen = seen
                return
            reason = f"it saw {seen} entries, this log has {own}"

        if reply.status in {409, 422} and self._proves_contradiction():  # 6.1, a witness's refusal
            self._publisher.contradicted(self.address, reason)
        raise NetworkError(f"the witness {self.address} answered {reply.status}", found=reason)

    def _proves_contradiction(self) -> bool:
        """Ask the witness for its last checkpoint, and tell whether that contradicts this log."""
        if not isinstance(self._witness, Peer):
            return True  # the log's own witness is no other party

        log = hashlib.sha256(self._publisher.origin.encode()).hexdigest()
        try:
            reply = self._witness.request("GET", f"/{log}/checkpoint")
        except NetworkError:
            return False
        return reply.status == 200 and self._publisher.contradicts(reply.body)
