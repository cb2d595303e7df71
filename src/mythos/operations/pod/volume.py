"""Holds a pod's hub.db with its large requests, and frees the room of what the hub erases."""

from __future__ import annotations

import asyncio
import secrets
from typing import Final

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from mythos._base.databases import transaction
from mythos.custody.pod.blocks import BLOCK
from mythos.hub.storage.medium import Database, Medium
from mythos.hub.storage.segments import NONCE, SegmentLocation
from mythos.operations.pod.database import BlockDatabase
from mythos.units import Instant

_RESERVE: Final = 16
"""One in so many blocks takes no new answers, so that a full pod can still finish, log, revoke and erase."""

_CLAIM_SECONDS: Final = 600
"""A large request is stored before its journal line, and is dropped if that does not follow in this time."""

_TABLES: Final = """
CREATE TABLE IF NOT EXISTS pod_requests(id TEXT PRIMARY KEY, encrypted BLOB NOT NULL);
CREATE TABLE IF NOT EXISTS pod_unneeded(id TEXT PRIMARY KEY, due INTEGER NOT NULL) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS pod_unneeded_by_time ON pod_unneeded(due);
"""

_USED_BLOCKS: Final = "(SELECT page_count - freelist_count FROM pragma_page_count, pragma_freelist_count)"

_TRIGGERS: Final = """
CREATE TEMP TRIGGER room_for_request BEFORE INSERT ON pod_requests
    WHEN {used} + length(new.encrypted) / {block} >= {limit}
    BEGIN SELECT RAISE(ABORT, 'the volume is full'); END;
CREATE TEMP TRIGGER room_for_answer BEFORE INSERT ON receipts
    WHEN new.transcript IS NOT NULL AND {used} >= {limit}
    BEGIN SELECT RAISE(ABORT, 'the volume is full'); END;
CREATE TEMP TRIGGER request_claimed AFTER INSERT ON receipts
    BEGIN DELETE FROM pod_unneeded WHERE id = new.id; END;
CREATE TEMP TRIGGER transcript_erased AFTER UPDATE OF transcript ON receipts
    WHEN new.transcript IS NULL
    BEGIN INSERT OR REPLACE INTO pod_unneeded VALUES(new.id, 0); END;
"""


class Volume(Medium):
    """The medium of a hub in a pod. The methods are safe on any thread."""

    def __init__(self, database: BlockDatabase, capacity: int) -> None:
        self._database = database
        self._limit = capacity - capacity // _RESERVE
        database.execute(_TABLES)

    def watch_receipts(self) -> None:
        """Begin to refuse answers that have no room, and to note erasures. The hub's tables must exist."""
        self._database.execute(_TRIGGERS.format(used=_USED_BLOCKS, block=BLOCK, limit=self._limit))

    def connect(self) -> Database:
        """Return the shared connection."""
        return self._database

    def prepare(self, database: Database) -> None:
        """Do nothing, because the shared connection is set up already."""

    def close(self) -> None:
        """Do nothing, because the volume outlasts each of its users."""

    def is_full(self) -> bool:
        """Whether only the reserve is left."""
        [used] = self._database.execute(f"SELECT {_USED_BLOCKS}").fetchone()
        return used >= self._limit

    async def keep(self, receipt: str, request: bytes) -> SegmentLocation:
        """Store a request under a key of its own, so that erasing its transcript erases it at once."""
        key = secrets.token_bytes(32)
        size = await asyncio.to_thread(self._keep, receipt, request, key)
        return {"file": "", "offset": 0, "size": size, "key": key.hex()}

    def _keep(self, receipt: str, request: bytes, key: bytes) -> int:
        encrypted = AESGCM(key).encrypt(NONCE, request, None)
        due = Instant.now().plus(_CLAIM_SECONDS).micros

        with transaction(self._database.execute):
            self.add_encrypted(receipt, encrypted)
            self._database.execute("INSERT INTO pod_unneeded VALUES(?,?)", (receipt, due))
        return len(encrypted)

    def add_encrypted(self, receipt: str, encrypted: bytes) -> None:
        """Store a request that is encrypted already."""
        self._database.execute("INSERT INTO pod_requests VALUES(?,?)", (receipt, encrypted))

    def read(self, receipt: str, location: SegmentLocation) -> bytes | None:
        """Return a request; None if it is gone."""
        row = self._database.execute("SELECT encrypted FROM pod_requests WHERE id=?", (receipt,)).fetchone()
        if row is None:
            return None
        return AESGCM(bytes.fromhex(location["key"])).decrypt(NONCE, row[0], None)

    def free(self, most: int) -> bool:
        """Free the room of up to `most` erased transcripts, and return whether there may be more."""
        sql = "SELECT id FROM pod_unneeded WHERE due <= ? ORDER BY due LIMIT ?"
        unneeded = self._database.execute(sql, (Instant.now().micros, most)).fetchall()
        for (receipt,) in unneeded:
            self._free(receipt)
        return len(unneeded) == most

    def _free(self, receipt: str) -> None:
        execute = self._database.execute
        with transaction(execute):
            if not execute("DELETE FROM pod_unneeded WHERE id=?", (receipt,)).rowcount:
                return

            # The request's key went with its transcript, so there is no need to overwrite it.
            execute("PRAGMA secure_delete=OFF")
            try:
                execute("DELETE FROM pod_requests WHERE id=?", (receipt,))
            finally:
                execute("PRAGMA secure_delete=ON")

            # SQLite merges pages when a row is deleted, but not when it shrinks.
            execute("REPLACE INTO receipts SELECT * FROM receipts WHERE id=?", (receipt,))
