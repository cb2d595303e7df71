"""Read a log incrementally, keeping the statements (*acts*) that decisions depend on.

Approvers, hubs, the directive service and commands all verify a log. A monitor saves them from rereading it:

    monitor = Monitor(log, policy, folder / "judged-log.json")
    reading = monitor.read(log.checkpoint("witnessed"))
    reading.acts                          # (index, envelope) of every act up to that checkpoint, in order

Every entry is hashed, and the resulting root must match the checkpoint. A hub's entries about its traffic
(`TRAFFIC`) are then counted and discarded: no decision depends on them, and anyone who relies on one verifies
it separately. All other acts are kept unchanged, and the caller checks their signers (`policy.admit`).
`listed` returns the index of all entries (`mythos.evidence.index`).

The cache file holds the tree's frontier, the acts, the counts and the last checkpoint. It is not evidence: if
it is missing, truncated, damaged or from another version, the log is read again from the start. A log that
does not extend the cached state is rejected, since it was forked or restored.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from mythos._base import strict_json
from mythos._base.files import write_private
from mythos.errors import InconsistentError, InputError, LogError, MythosError, NotTrustedError, QuorumError
from mythos.evidence.canonical_json import Json
from mythos.evidence.client import LogClient
from mythos.evidence.index import Index, KeySummary, payload_of, traffic_of, type_of
from mythos.evidence.merkle import Frontier, leaf_hash, verify_consistency
from mythos.evidence.note import Checkpoint, Note, decode64, encode64
from mythos.evidence.policy import Policy
from mythos.evidence.statement import act_name

PAGE: Final = 4_096
"""Entries that are held in memory at once."""

SAVE_AFTER_ENTRIES: Final = 1_024
SAVE_AFTER_SECONDS: Final = 3_600.0
"""The cache is saved after this many entries or seconds, whichever comes first."""

REPLACED: Final = "If the key of the log or of a witness was replaced, run: mythos trust policy"
"""The advice for a checkpoint that does not satisfy the policy."""

_CACHE_FORMAT: Final = b"mythos judged-log 2 "


def act_of(entry: bytes) -> str | None:
    """Return an entry's act name from its predicate type, or `None` if this release does not know it."""
    return act_name(type_of(payload_of(entry)))


@dataclass(frozen=True, slots=True)
class Reading:
    """The log as read so far: a verified checkpoint, the tree's frontier, and the acts by index."""

    note: Note
    frontier: Frontier
    acts: Sequence[tuple[int, bytes]]


class Monitor:
    """One party's verified view of one log. Safe to share between threads.

    Args:
        log: the log's service.
        policy: the trust policy. `None` accepts any checkpoint, for readers that only relay proofs.
        path: the cache file, or `None` to keep state in memory only.
        witnessed: whether checkpoints need the policy's quorum of witnesses, or the log's signature alone.
        clock: monotonic seconds.
        keep: kinds of traffic to return among the acts. Each choice needs a cache file of its own.
    """

    def __init__(
        self,
        log: LogClient,
        policy: Policy | None,
        path: Path | None = None,
        *,
        witnessed: bool = True,
        clock: Callable[[], float] = time.monotonic,
        keep: Sequence[str] = (),
    ) -> None:
        self._log = log
        self._policy = policy
        self._path = path
        self._needs_quorum = witnessed
        self._clock = clock
        self._kept_traffic = keep
        self._lock = threading.Lock()

        # What has been read and verified. The origin is empty until the first checkpoint names the log.
        self._origin = ""
        self._note: Note | None = None
        self._frontier = Frontier()
        self._acts: list[tuple[int, bytes]] = []
        self._traffic = Index()

        # The acts are added to their index only when somebody asks for it.
        self._act_index = Index()
        self._indexed_acts = 0

        # The size and time of the last attempt to save, and the checkpoint and size that the cache holds.
        self._last_save_size = 0
        self._last_save_time = clock() - SAVE_AFTER_SECONDS  # So the first reading is saved at once.
        self._cached: tuple[Note, int] | None = None

    def read(
        self, checkpoint: str, since: int = 0, *, accept: Callable[[Reading], object] = lambda _reading: None
    ) -> Reading:
        """Read up to a checkpoint, unless already past it, and return the acts after the first `since`.

        Args:
            checkpoint: the signed checkpoint, as text.
            since: how many acts the caller has already.
            accept: sees the result first, and raises to refuse it. The monitor then stays where it was, so a
                fork that satisfies the policy but not the trust root does not become its history.

        Raises:
            InconsistentError: the log does not continue what was read before.
            NotTrustedError, QuorumError: the checkpoint does not satisfy the policy.
            NetworkError, LogError: the log does not answer.
        """
        with self._lock:
            note = Note.parse(checkpoint)
            origin = self._verify(note)

            # The cache is loaded only now, because the first checkpoint says which log it must be of.
            if not self._origin:
                self._load(origin)
                self._origin = origin
            if origin != self._origin:
                raise NotTrustedError(
                    "the checkpoint belongs to another log", expected=self._origin, found=origin
                )

            return self._read_up_to(note, since, accept)

    def remembered(self, since: int = 0) -> Reading | None:
        """Return what was read last, by this process or an earlier one, without asking the log."""
        with self._lock:
            if self._note is None:
                self._load(self._origin)

            if self._note is None:
                return None
            return Reading(self._note, self._frontier.copy(), self._acts[since:])

    def save(self) -> None:
        """Write the cache now, if it is behind. Raises `OSError` if that fails."""
        with self._lock:
            if self._note is not None and self._cached != (self._note, self._frontier.size):
                self._save(self._note)

    def trust(self, policy: Policy) -> None:
        """Verify further checkpoints with another policy, as after a witness was replaced."""
        self._policy = policy

    def listed(self) -> tuple[Note, Index]:
        """Return the index of everything that was read, and the checkpoint that covers it.

        Raises:
            LogError: nothing was read yet.
        """
        with self._lock:
            note = self._note
            if note is None:
                raise LogError("the log has not been read up to a checkpoint yet", code="unread")

            # Traffic was counted while it was read. The acts are indexed only now, each of them once.
            for index, entry in self._acts[self._indexed_acts :]:
                self._act_index.add(index, payload_of(entry))
            self._indexed_acts = len(self._acts)

            return note, Index({**self._act_index.listed, **self._traffic.listed})

    def _verify(self, note: Note) -> str:
        """Verify the log's signature and the quorum of cosignatures, and return the log's origin."""
        # A reader without a policy only relays proofs, which their recipients verify.
        if self._policy is None:
            return note.signatures[0].name

        # Protocol 6.3, step 2: a `log` key of the policy signed the checkpoint.
        log_signatures = note.verified(self._policy.logs)
        if not log_signatures:
            raise NotTrustedError(
                "the checkpoint is not signed by the trusted log",
                found=Checkpoint.parse(note.text).origin,
                advice=REPLACED,
            )

        # Protocol 6.3, step 3: its cosignatures satisfy the policy's quorum.
        witnesses = {key.id: key for key in self._policy.witnesses.values()}
        cosigners = [witnesses[signature.id] for signature in note.verified(witnesses.values())]
        if self._needs_quorum and not self._policy.met(cosigners):
            raise QuorumError(
                "too few parties cosigned the log's checkpoint",
                expected=f"quorum `{self._policy.quorum}`",
                found=", ".join(key.name for key in cosigners) or "none",
                advice=REPLACED,
            )

        return log_signatures[0].name

    def _read_up_to(self, note: Note, since: int, accept: Callable[[Reading], object]) -> Reading:
        """Read the log up to a checkpoint whose signatures are verified. The arguments are as in `read`."""
        checkpoint = Checkpoint.parse(note.text)

        # Protocol 6.3, step 4: a smaller checkpoint must be a beginning of the view, which is then kept.
        if checkpoint.size < self._frontier.size:
            self._check_consistency(
                checkpoint.size, self._frontier.size, checkpoint.root, self._frontier.root()
            )
            reading = Reading(self._note or note, self._frontier.copy(), self._acts[since:])
            accept(reading)
            return reading

        # Protocol 6.3, step 5: all new entries arrive, and they lead to the checkpoint's root.
        frontier, new_acts, traffic = self._fetch_up_to(checkpoint)
        if frontier.root() != checkpoint.root:
            raise self._inconsistent(f"another root over {checkpoint.size} entries")

        # `since` counts acts from the log's start, so the caller may also have some of the new ones.
        new_acts_seen = max(0, since - len(self._acts))
        unseen_acts = self._acts[since:] + new_acts[new_acts_seen:]
        reading = Reading(note, frontier.copy(), unseen_acts)

        # Protocol 6.3, step 8: the checkpoint becomes the view only if the caller's checks pass too.
        accept(reading)
        self._adopt(note, frontier, new_acts, traffic)
        return reading

    def _fetch_up_to(self, checkpoint: Checkpoint) -> tuple[Frontier, list[tuple[int, bytes]], Index]:
        """Fetch and hash the new entries. Return the frontier, the new acts, and the traffic.

        The monitor's state is unchanged. A checkpoint's time vouches only for entries that were read, so one
        whose entries break off must leave no trace.
        """
        frontier = self._frontier.copy()
        traffic = self._traffic.copy()
        new_acts: list[tuple[int, bytes]] = []

        while frontier.size < checkpoint.size:
            page_end = min(checkpoint.size, frontier.size + PAGE)
            entries = self._log.entries(frontier.size, page_end)
            if not entries:
                raise self._inconsistent("entries are missing")
            new_acts += self._add_entries(entries, frontier, traffic)

        return frontier, new_acts, traffic

    def _add_entries(
        self, entries: Sequence[bytes], frontier: Frontier, traffic: Index
    ) -> list[tuple[int, bytes]]:
        """Append entries to `frontier`, count those about `traffic`, and return the acts among them."""
        acts: list[tuple[int, bytes]] = []

        for entry in entries:
            index = frontier.size
            frontier.append(leaf_hash(entry))

            traffic_keys = traffic_of(payload_of(entry))
            if traffic_keys is None:
                acts.append((index, entry))
                continue

            for key in traffic_keys:
                traffic.count(index, key)
            if self._kept_traffic and act_of(entry) in self._kept_traffic:
                acts.append((index, entry))

        return acts

    def _adopt(self, note: Note, frontier: Frontier, acts: list[tuple[int, bytes]], traffic: Index) -> None:
        """Accept verified state, and save it if enough entries or time have passed."""
        self._note = note
        self._frontier = frontier
        self._traffic = traffic
        self._acts += acts

        many_entries = frontier.size - self._last_save_size >= SAVE_AFTER_ENTRIES
        long_ago = self._clock() - self._last_save_time >= SAVE_AFTER_SECONDS
        cache_is_behind = self._cached != (note, frontier.size)  # Newer cosignatures count too.

        if cache_is_behind and (many_entries or long_ago):
            with contextlib.suppress(OSError):  # A full disk only makes the next start slower.
                self._save(note)

    def _check_consistency(self, old: int, new: int, old_root: bytes, new_root: bytes) -> None:
        """Verify the log's consistency proof from size `old` to size `new`.

        An `InputError` is the log's refusal to give one, as when it has fewer entries than it once signed.
        """
        try:
            verify_consistency(old, new, self._log.consistency(old, new), old_root, new_root)
        except (InputError, InconsistentError) as error:
            raise self._inconsistent(str(error)) from error

    def _inconsistent(self, reason: str) -> InconsistentError:
        """Build the error for a log that does not continue what this monitor has read."""
        cache_advice = f"; then move {self._path} away to read it from the start" if self._path else ""
        return InconsistentError(
            "the log does not continue what was read before: it was forked, or restored from an older copy",
            expected=f"the same first {self._frontier.size} entries",
            found=reason,
            advice=f"Agree with the log's owner on which history is valid{cache_advice}.",
        )

    # --- the cache file

    def _save(self, note: Note) -> None:
        """Write the cache file, whose format is in docs/reference/evidence-formats.md."""
        self._last_save_size = self._frontier.size
        self._last_save_time = self._clock()
        if self._path is None:
            return

        # The acts are formatted by hand for speed. They are in base64, which needs no JSON escaping.
        acts = ",".join(f'[{index},"{encode64(entry)}"]' for index, entry in self._acts)
        other_fields = {
            "checkpoint": str(note),
            "edge": encode64(self._frontier.pack()),
            "size": self._frontier.size,
            "traffic": self._traffic.listed,
        }
        rest_of_object = json.dumps(other_fields, separators=(",", ":")).removeprefix("{")
        body = f'{{"acts":[{acts}],{rest_of_object}'.encode()

        write_private(self._path, _cache_header(body) + b"\n" + body)
        self._cached = (note, self._frontier.size)

    def _load(self, expected_origin: str) -> None:
        """Load the cache file, if it is intact and from this log. An empty origin means any trusted log."""
        if self._path is None:
            return

        with contextlib.suppress(OSError, MythosError, ValueError, KeyError, TypeError):
            header, _, body = self._path.read_bytes().partition(b"\n")
            if header == _cache_header(body):
                self._restore(strict_json.loads(body), expected_origin)

    def _restore(self, cache: Json, expected_origin: str) -> None:
        """Take over the state in a cache file, if its checkpoint satisfies the policy and is of this log."""
        note = Note.parse(cache["checkpoint"])
        origin = self._verify(note)
        if expected_origin and origin != expected_origin:
            return

        # Earlier releases also saved a read that had not reached its checkpoint.
        frontier = Frontier.unpack(cache["size"], decode64(cache["edge"]))
        if frontier.size != Checkpoint.parse(note.text).size:
            return

        self._acts = [(index, decode64(entry)) for index, entry in cache["acts"]]
        self._traffic = Index({key: KeySummary(*summary) for key, summary in cache["traffic"].items()})
        self._origin = origin
        self._note = note
        self._frontier = frontier

        self._last_save_size = frontier.size
        self._cached = (note, frontier.size)


def _cache_header(body: bytes) -> bytes:
    """Return the first line of a cache file, which has the format's version and the hash of the rest."""
    return _CACHE_FORMAT + hashlib.sha256(body).hexdigest().encode()
