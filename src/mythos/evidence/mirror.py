"""Read a log from mirrors of its static files when its service is down.

    mirror = Mirror("https://mirror.example/log")        # or a folder; C2SP tlog-tiles, as in HOME/log
    text = mirror.checkpoint("witnessed")
    log = Mirrored(address, [mirror])                    # the service first, then whichever copy is freshest

Readers verify a mirror as they do the log: by signatures, cosignatures and the tree's root. At worst a mirror
is stale, and the timestamps of its cosignatures show by how much.
"""

from __future__ import annotations

import contextlib
from collections.abc import Sequence
from pathlib import Path
from typing import Final, NamedTuple, Self

from mythos._base.http import Peer
from mythos._base.tls import PARTIES
from mythos.errors import EvidenceError, InputError, LogError, MythosError, NetworkError
from mythos.evidence.client import LogClient, State
from mythos.evidence.merkle import SIZE, TILE, root, tile_path, unpack
from mythos.evidence.note import Checkpoint, Note
from mythos.evidence.prover import ProofBuilder

_TIMEOUT_SECONDS: Final = 10.0

_TILE_HEIGHT: Final = 8
"""How many levels of the tree one row of tiles spans."""


class Mirror:
    """Static files of one log, in a folder or under an http(s) address."""

    def __init__(self, address: str) -> None:
        self.address = address
        self._size = 0  # This is the size of the checkpoint that was read last.

        self._peer: Peer | None = None
        if address.startswith(("http://", "https://")):
            self._peer = Peer(address, timeout=_TIMEOUT_SECONDS, tls=PARTIES)

    def checkpoint(self, state: State = "witnessed") -> str:
        """Return the newest checkpoint here that witnesses have cosigned.

        Raises:
            NetworkError, LogError: the mirror is unreachable or has no checkpoint.
        """
        if state != "witnessed":
            raise LogError(f"a mirror serves only witnessed checkpoints, not {state} ones")

        try:
            data = self._read("witnessed")
        except LogError:
            # The address is that of a log service, or of a mirror that has only the standard's files.
            data = self._read("checkpoint?state=witnessed" if self._peer else "checkpoint")

        text = data.decode(errors="replace")
        self._size = Checkpoint.parse(Note.parse(text).text).size
        return text

    def entries(self, start: int, end: int) -> list[bytes]:
        """Return the exact bytes of entries `start` to `end` (exclusive), as far as the checkpoint goes.

        Raises:
            LogError: a bundle is missing, or has fewer entries than the mirror's checkpoint promises.
        """
        entries: list[bytes] = []

        while start + len(entries) < min(end, self._size):
            bundle_index, offset = divmod(start + len(entries), TILE)
            width = min(TILE, self._size - bundle_index * TILE)
            bundle = unpack(self.tile(None, bundle_index, width))
            if len(bundle) < width:
                raise LogError(
                    f"{tile_path(None, bundle_index, width)} of the mirror {self.address} is incomplete",
                    expected=f"{width} entries",
                    found=str(len(bundle)),
                )
            entries += bundle[offset:width]

        return entries[: end - start]

    def consistency(self, size1: int, size2: int) -> list[bytes]:
        """Build the proof that the log of `size2` entries only appends to that of `size1`."""
        # A mirror that lags is no sign of a fork, so this is not an `InconsistentError`.
        if size2 > self._size:
            raise LogError(f"the mirror {self.address} is behind", expected=f"{size2} entries")
        return _Tiles(self, self._size).consistency(size1, size2)

    def tile(self, row: int | None, index: int, width: int) -> bytes:
        """Read a tile of at least this width. A partial tile is deleted once the full one exists."""
        try:
            return self._read(tile_path(row, index, width))
        except LogError:
            if width == TILE:
                raise
            return self._read(tile_path(row, index))

    def close(self) -> None:
        """Close the connection, if there is one."""
        if self._peer is not None:
            self._peer.close()

    def _read(self, name: str) -> bytes:
        """Read one file of the mirror, and raise `LogError` if it has none of that name."""
        if self._peer is None:
            try:
                return (Path(self.address) / name).read_bytes()
            except OSError as error:
                raise LogError(f"no {name} in the mirror {self.address}", found=str(error)) from error

        reply = self._peer.request("GET", f"/{name}")
        if reply.status != 200:
            raise LogError(f"no {name} at the mirror {self.address}", found=f"status {reply.status}")
        return reply.body


class _Tiles(ProofBuilder):
    """Proofs from the tiles of a mirror, each read once."""

    def __init__(self, mirror: Mirror, size: int) -> None:
        super().__init__()
        self.size = size
        self._mirror = mirror
        self._cache: dict[tuple[int, int], bytes] = {}

    def _node(self, level: int, index: int) -> bytes:
        """Compute a subtree's hash from its descendants on the nearest level below that tiles store."""
        row, levels_above_row = divmod(level, _TILE_HEIGHT)
        descendant_count = 1 << levels_above_row
        tile_index, offset = divmod(index * descendant_count, TILE)

        tile = self._tile(row, tile_index)
        positions = range(offset, offset + descendant_count)
        return root(tile[position * SIZE : (position + 1) * SIZE] for position in positions)

    def _tile(self, row: int, index: int) -> bytes:
        """Return the hashes in a tile, which is fetched the first time."""
        if (row, index) not in self._cache:
            row_size = self.size >> (_TILE_HEIGHT * row)
            width = min(TILE, row_size - index * TILE)
            self._cache[row, index] = self._mirror.tile(row, index, width)
        return self._cache[row, index]


class Mirrored(LogClient):
    """A log client that falls back to mirrors for reading. Appending needs the service."""

    def __init__(self, address: str, mirrors: Sequence[Mirror], *, timeout: float = _TIMEOUT_SECONDS) -> None:
        super().__init__(address, timeout=timeout)
        self.mirrors = mirrors
        self._active_mirror: Mirror | None = None
        self._largest_size_seen = 0

    def another(self) -> Self:
        """Return a second connection to the service, with the same mirrors."""
        return type(self)(self.address, self.mirrors)

    def checkpoint(self, state: State = "published") -> str:
        """Return the newest checkpoint. Later reads go to the source that provided it.

        Raises:
            NetworkError, LogError: the service is down, and every mirror is behind what was already seen.
        """
        self._active_mirror = None
        try:
            text = super().checkpoint(state)
        except (NetworkError, LogError):
            offers = self._mirror_checkpoints(state)
            if not offers:
                raise

            mirror = max(offers, key=lambda candidate: _freshness(offers[candidate]))
            text = offers[mirror]
            if _freshness(text).size < self._largest_size_seen:
                raise
            self._active_mirror = mirror

        self._largest_size_seen = max(self._largest_size_seen, _freshness(text).size)
        return text

    def _mirror_checkpoints(self, state: State) -> dict[Mirror, str]:
        """Return the checkpoint of each mirror that has one."""
        checkpoints: dict[Mirror, str] = {}
        for mirror in self.mirrors:
            with contextlib.suppress(MythosError, OSError):
                checkpoints[mirror] = mirror.checkpoint(state)
        return checkpoints

    def entries(self, start: int, end: int) -> list[bytes]:
        """Return the exact bytes of entries, from the source of the last checkpoint."""
        if self._active_mirror is not None:
            return self._active_mirror.entries(start, end)
        return super().entries(start, end)

    def consistency(self, size1: int, size2: int) -> list[bytes]:
        """Return a consistency proof, from the source of the last checkpoint."""
        if self._active_mirror is not None:
            return self._active_mirror.consistency(size1, size2)
        return super().consistency(size1, size2)


class _Freshness(NamedTuple):
    """How new a checkpoint is. The size counts first, and then the time of the latest cosignature."""

    size: int
    cosigned_at: int


def _freshness(text: str) -> _Freshness:
    """Read how new a checkpoint claims to be. The caller verifies it later."""
    try:
        note = Note.parse(text)
        size = Checkpoint.parse(note.text).size
    except (EvidenceError, InputError):
        return _Freshness(0, 0)

    cosignatures = note.signatures[1:]  # The first line is the log's own.
    return _Freshness(size, max((line.time for line in cosignatures), default=0))
