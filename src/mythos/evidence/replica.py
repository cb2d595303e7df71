"""A replica of a log outside its data directory, which preserves the entries written since the last backup.

    replica = Replica(folder, log)       # before anybody is asked to cosign
    replica.restore_missing()            # entries that a restored log lacks
    replica.copy()                       # after every publication

The replica consists of the log's static files. A log restored from a backup recovers its missing entries from
here, in order, and so becomes the same log again. One that has since accepted different entries is rejected.
Only one log may run per key, since two copies running at once would sign two histories.
"""

from __future__ import annotations

import os
import threading
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from mythos._base.files import lock, private_folder, write_atomic
from mythos.errors import EvidenceError, LogCorruptError, LogLockedError
from mythos.evidence.log import Log
from mythos.evidence.merkle import TILE, Frontier, leaf_hash, tile_path, unpack
from mythos.evidence.note import Checkpoint, Note
from mythos.evidence.statement import Envelope
from mythos.evidence.tiles import Projection


class Replica:
    """The copy of `log` in `folder`, which nobody else may write.

    Args:
        folder: made when it does not exist; best on another disk than the log.
        log: open, and not yet served.

    Raises:
        LogLockedError: another log runs under this key.
        LogCorruptError: the replica and the log have diverged.
        OSError: the folder cannot be written.
    """

    def __init__(self, folder: Path, log: Log) -> None:
        self._log = log
        self._projection = Projection(private_folder(folder))
        self._copying = threading.Lock()
        self.problem = ""
        try:
            self._lock = lock(folder / "lock")
        except BlockingIOError as error:
            other = (self._projection.read("home") or b"").decode(errors="replace")
            raise LogLockedError(
                "another log runs under this key",
                found=other,
                advice="A home and its copy must not run at the same time. Stop one of them.",
            ) from error
        try:
            self.size = self._verified_size()
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        """Release the replica's lock."""
        os.close(self._lock)

    def restore_missing(self) -> list[bytes]:
        """Append the entries that the replica has and the log lacks, and return them.

        Raises:
            LogError: the log could not take them.
        """
        missing = list(self._entries(self._log.size, self.size))
        self._log.take_back(missing)
        return missing

    def copy(self) -> bool:
        """Copy what is new. Where that fails, `problem` says why, and the next call tries again.

        Returns:
            Whether `problem` changed.
        """
        with self._copying:
            size = self._log.size
            before = self.problem
            if size <= self.size and not before:
                return False
            try:
                note = str(self._log.checkpoint_at(size))
                self._projection.publish(self._log.tree, self._log.entries, self.size, size, note)
                self.size = size
                self.problem = ""
            except OSError as error:
                self.problem = f"{self._projection.folder} cannot be written: {error.strerror}"
            return self.problem != before

    def own(self, home: Path) -> None:
        """Record which home uses this replica, for the error shown when it is locked."""
        write_atomic(self._projection.folder / "home", str(home.resolve()).encode(), mode=0o600)

    def _verified_size(self) -> int:
        """Check the replica against the log and return its size. 0 means that it must be written afresh."""
        log = self._log
        try:
            note = Note.parse(self._projection.read("checkpoint") or b"")
            head = Checkpoint.parse(note.text)
            own_key = bool(note.verified([log.key.verify_key]))
        except EvidenceError:
            return 0
        if head.size <= log.size:
            same = log.checkpoint_at(head.size).text == note.text
        else:
            own = log.store.head()
            frontier = Frontier() if own is None else Frontier.unpack(own.size, own.edge)
            for data in self._entries(log.size, head.size):
                frontier.append(leaf_hash(data))
            same = frontier.root() == head.root
        if not own_key and not (same and min(head.size, log.size)):
            return 0  # it is another log's replica; with matching entries, only the key was rotated
        if not same:
            raise LogCorruptError(
                "this log has diverged from the one that last ran with its key",
                expected=f"the entries of {self._projection.folder}",
                found=f"others among the first {min(head.size, log.size)}",
                advice="Use the home that ran last.",
            )
        return head.size

    def _entries(self, start: int, end: int) -> Iterator[bytes]:
        """Yield entries `start` to `end` from a replica of size `end`, one bundle at a time."""
        for index in range(start // TILE, (end + TILE - 1) // TILE):
            width = min(TILE, end - index * TILE)
            data = self._projection.read(tile_path(None, index, width))
            if data is None:
                raise LogCorruptError(
                    "this log is older than its copy, and the copy is damaged",
                    expected=f"{self._projection.folder / tile_path(None, index, width)}",
                    advice="Without the copy, later revocations cannot be recovered. To continue anyway, "
                    f"remove {self._projection.folder}",
                )
            yield from unpack(data)[max(0, start - index * TILE) :]


def acts_of(entries: list[bytes]) -> Counter[str]:
    """Count entries by act name."""
    return Counter(Envelope.parse(data).statement().act or "unknown" for data in entries)
