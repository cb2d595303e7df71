"""A pod's persistent state: encrypted blocks on a raw disk of the host, with rollback protection.

Each saved version has a root (see `roots`), whose number and digest (its *head*) are logged. Of several heads
with one number only the first counts, and a pod continues only if that is its own. A pod on an old disk, or a
clone of a running pod, therefore fails at its first save: any witnessed log with its new head also has the
earlier heads.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import ClassVar

from mythos.custody.follower import Follower
from mythos.custody.pod import roots, snapshots
from mythos.custody.pod.blocks import BLOCK, RESERVED, Blocks, Layout, too_small
from mythos.custody.pod.disk import Disk
from mythos.custody.pod.roots import Header, Root
from mythos.custody.pod.snapshots import Snapshot
from mythos.custody.pod.state_key import unlock
from mythos.errors import CustodyError, LogError
from mythos.evidence.client import LogClient
from mythos.evidence.merkle import Frontier, leaf_hash
from mythos.evidence.monitor import PAGE, act_of
from mythos.evidence.note import SigningKey, decode64, encode64
from mythos.evidence.predicates import Predicate
from mythos.evidence.statement import Envelope, Subject
from mythos.units import Bytes, Digest

Fill = Callable[[Blocks, bytearray], None]
"""Writes a state's first content. It gets the body of the snapshot to convert, or nothing on a new disk."""


@dataclass(frozen=True, slots=True)
class StateHead(Predicate):
    """A pod has saved its state for the `number`th time. The subject is the hub's key."""

    NAME: ClassVar[str] = "state-head"

    number: int
    digest: Digest


class SealedState:
    """The state on one disk. Call `open` first, and then one method at a time."""

    _disk: Disk
    _blocks: Blocks
    _root: Root

    def __init__(self, disk: Path, log: LogClient, follower: Follower) -> None:
        self._path = disk
        self._log = log
        self._follower = follower
        self._key = b""
        self._locks: dict[str, str] = {}
        self._logged: Frontier | None = None
        self._labelled = False

    def open(self, pairs: Mapping[str, bytes], fill: Fill) -> Blocks:
        """Return the blocks of the disk's newest version. Until `save` returns, that may be an old one.

        A blank disk, or one with snapshots, first gets its content from `fill`. The head of that version is
        logged later, once the trust root lists the hub's key.

        Raises:
            CustodyError: the disk holds data that cannot be decrypted. It is left as it is.
            HubError: the disk fails, or is too small (`disk_full`).
        """
        self._disk = Disk(self._path)
        try:
            if roots.is_marked(self._disk):
                self._open_newest(pairs)
            elif snapshots.is_marked(self._disk):
                self._convert(pairs, fill)
            else:
                self._begin(pairs, fill)
        except BaseException:
            self._disk.close()
            raise
        return self._blocks

    def save(self, key: SigningKey, writers_paused: AbstractContextManager[object]) -> None:
        """Save the blocks as the next version, and return when witnesses have cosigned its head.

        Args:
            key: the hub's key.
            writers_paused: keeps everybody else away from the blocks, at a moment when they are consistent.

        Raises:
            CustodyError: the log has a later or another head (`state_rolled_back`).
            LogError, NetworkError: the log fails now; try again.
            HubError: the disk has failed, and cannot be used any more.
        """
        # The next version replaces the last one, and so the only record of a head that the log may lack.
        log = self._logged or self._log_head(key)

        self._disk.sync()  # most of the waiting for the disk is done here, while the hub can still write
        with writers_paused:
            number = self._root.header.number + 1
            self._write_root(1 - self._root.slot, number, log.size, encode64(log.pack()))

        self._log_head(key)

    def close(self) -> None:
        """Close the disk. What was not saved is lost."""
        self._disk.close()

    def _open_newest(self, pairs: Mapping[str, bytes]) -> None:
        claimed = roots.find(self._disk)
        self._unlock([root.header.locks for root in claimed], pairs)

        for root in claimed:
            if (top := root.decrypt(self._key)) is not None:
                break
        else:
            self._disk.refuse("no saved version on the state's disk is intact")

        self._root = root
        self._locks = root.header.locks | self._locks
        self._blocks = Blocks(self._disk, Layout(root.header.half), top, root.header.blocks)
        if self._blocks.capacity < self._blocks.count:
            self._disk.refuse(f"the state's disk was cut to {Bytes(self._disk.size).human}")

    def _begin(self, pairs: Mapping[str, bytes], fill: Fill) -> None:
        self._unlock([], pairs)
        log = self._follower.update().frontier

        self._blocks = self._empty_blocks()
        fill(self._blocks, bytearray())
        self._write_root(0, 0, log.size, encode64(log.pack()))

    def _convert(self, pairs: Mapping[str, bytes], fill: Fill) -> None:
        """Write the newest snapshot's content as blocks. At every moment the disk has one of the two."""
        snapshot, body = self._newest_snapshot(pairs)
        header = snapshot.header
        self._locks = header.locks | self._locks
        self._blocks = self._empty_blocks()

        # New blocks go to the first half, so the snapshot has to be in the second.
        first_half, second_half = snapshots.halves(self._disk)
        snapshot = snapshot.copy_to(self._disk, second_half)
        try:
            fill(self._blocks, body)
        except Exception:
            if not self._disk.failure:  # the second half would not be found on an enlarged disk
                snapshot.copy_to(self._disk, first_half)
            raise

        self._write_root(0, header.number, header.log_size, header.frontier, snapshot.digest)

    def _newest_snapshot(self, pairs: Mapping[str, bytes]) -> tuple[Snapshot, bytearray]:
        claimed = snapshots.find(self._disk)
        self._unlock([snapshot.header.locks for snapshot in claimed], pairs)

        for snapshot in claimed:
            if (body := snapshot.decrypt(self._disk, self._key)) is not None:
                break
        else:
            self._disk.refuse("no saved version on the state's disk is intact")
        return snapshot, body

    def _unlock(self, claimed: list[dict[str, str]], pairs: Mapping[str, bytes]) -> None:
        locks = {name: lock for locks in claimed for name, lock in locks.items()}
        self._key, self._locks = unlock(locks, pairs)

    def _empty_blocks(self) -> Blocks:
        blocks = Blocks(self._disk, Layout(self._disk.size // (2 * BLOCK) * BLOCK))
        if not blocks.capacity:
            raise too_small(self._disk)
        return blocks

    def _write_root(
        self, slot: int, number: int, log_size: int, frontier: str, snapshot: Digest | None = None
    ) -> None:
        blocks = self._blocks
        header = Header(number, self._locks, log_size, frontier, blocks.layout.half, blocks.count, snapshot)
        root = Root.encrypt(slot, header, blocks.finish_version(), self._key)
        root.write(self._disk)
        self._root = root
        self._logged = None

        if not self._labelled:  # once at each start, since a crash can come between a conversion and this
            self._label()
            self._labelled = True

    def _label(self) -> None:
        """Erase the headers of snapshots, without which their bodies cannot be decrypted."""
        half = self._blocks.layout.half
        self._disk.write(0, snapshots.LABEL.ljust(BLOCK, b"\0"))
        self._disk.write(half, bytes(RESERVED))
        self._disk.sync()

    def _log_head(self, key: SigningKey) -> Frontier:
        """Log the last version's head, if not done yet, and check that no other head came before it."""
        own = StateHead(self._root.header.number, self._root.digest)
        subject = Subject(key.name, Digest.of(str(key.verify_key).encode()))
        [place] = self._log.append([Envelope.sign(own.statement(subject), key).to_bytes()])

        witnessed = self._follower.update(at_least=place.index + 1).frontier
        heads = [head for head in self._heads(witnessed, key) if head.number >= own.number]
        if not heads:
            raise LogError("the witnessed log lacks the state's head")
        if heads[0] != own or any(head.number > own.number for head in heads):
            raise CustodyError(
                "the state was rolled back, or another pod has continued from it",
                expected=f"version {max(head.number for head in heads)} as the log names it",
                found=f"version {own.number}",
                advice="Give the pod its newest disk. On a blank one it begins anew, with another key.",
                code="state_rolled_back",
            )

        self._logged = witnessed
        return witnessed

    def _heads(self, witnessed: Frontier, key: SigningKey) -> Iterator[StateHead]:
        """Yield this key's heads since the root was made; at the end, raise if an entry was withheld."""
        header = self._root.header
        read = Frontier.unpack(header.log_size, decode64(header.frontier))
        while page := self._log.entries(read.size, min(witnessed.size, read.size + PAGE)):
            for data in page:
                read.append(leaf_hash(data))
                if act_of(data) == StateHead.NAME and (head := Envelope.parse(data)).verify([key.verify_key]):
                    yield StateHead.of(head.statement())

        if (read.size, read.root()) != (witnessed.size, witnessed.root()):
            raise LogError("the log's entries do not match its checkpoint")
