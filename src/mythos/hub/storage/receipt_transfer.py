"""Moves receipts between the databases of two replicas, so that each transcript has one holder.

A receipt needs all leaves of its batch for its Merkle path. So the leaves of a batch are copied first, marked
as `elsewhere`, and the transcripts follow. The replica that gave a transcript away keeps the leaf, with the
same mark. Another replica's batch gets a negative number, because a replica numbers its own without gaps.

The table `moves` lists the lines that changed in this way, for the second copy of the database.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from mythos._base.databases import transaction
from mythos.hub.storage.medium import Database
from mythos.hub.storage.retention import empty_journal


class Leaf(NamedTuple):
    """The part of a journal line that is never erased."""

    id: str
    tenant: str
    model: str
    weights: str
    opened: int
    leaf: bytes
    place: int


class Leaves(NamedTuple):
    """Some leaves of the batch that begins with the receipt `first`, with its statement and its proof."""

    first: str
    entry: bytes
    proof: bytes | None
    leaves: list[Leaf]


class Holding(NamedTuple):
    """A transcript with its terms. If it is erased, `asked_at` says whether and when its tenant asked."""

    id: str
    transcript: bytes | None
    keep_until: int | None
    erase_at: int | None
    erased: int | None
    asked_at: int | None


class Moves:
    """The statements of a move. Call the methods on the database's thread."""

    def __init__(self, db: Database) -> None:
        self._db = db

    def newest_held(self, count: int) -> dict[int, dict[str, int]]:
        """Return the size, by batch and id, of the newest transcripts that are kept here.

        After those come the receipts that a tenant erased here, since it may still ask for that statement.
        """
        kept = """SELECT batch, id, length(transcript) FROM receipts
            WHERE transcript IS NOT NULL AND batch IS NOT NULL ORDER BY opened DESC LIMIT ?"""
        erased = """SELECT batch, id, length(id) FROM erasures JOIN receipts USING(id)
            WHERE NOT elsewhere ORDER BY number DESC LIMIT ?"""
        rows = self._db.execute(kept, (count,)).fetchall()
        rows += self._db.execute(erased, (count - len(rows),))

        batches: dict[int, dict[str, int]] = {}
        for batch, name, size in rows:
            batches.setdefault(batch, {})[name] = size
        return batches

    def count_kept(self) -> int:
        """Count the transcripts that are kept here."""
        return self._db.execute("SELECT count(*) FROM receipts WHERE transcript IS NOT NULL").fetchone()[0]

    def leaves(self, batch: int) -> Leaves:
        """Return all leaves of a batch."""
        sql = "SELECT id, tenant, model, weights, opened, leaf, place FROM receipts WHERE batch=?"
        leaves = [Leaf(*row) for row in self._db.execute(f"{sql} ORDER BY place", (batch,))]

        entry, proof = self._db.execute(
            "SELECT entry, proof FROM batches WHERE number=?", (batch,)
        ).fetchone()
        return Leaves(leaves[0].id, entry, proof, leaves)

    def holding(self, name: str) -> Holding:
        """Return the transcript of a receipt as it is stored."""
        sql = """SELECT id, transcript, keep_until, erase_at, erased, at
            FROM receipts LEFT JOIN erasures USING(id) WHERE id=?"""
        return Holding(*self._db.execute(sql, (name,)).fetchone())

    def give_up(self, names: Sequence[str]) -> None:
        """Erase transcripts that another replica has stored."""
        with transaction(self._db.execute):
            for name in names:
                self._db.execute("UPDATE receipts SET transcript=NULL, elsewhere=1 WHERE id=?", (name,))
                self._note(name)
        empty_journal(self._db, "main")

    def adopt(self, batches: Sequence[Leaves], holdings: Sequence[Holding]) -> None:
        """Store leaves, and then transcripts; all or nothing. Doing so twice changes nothing."""
        with transaction(self._db.execute):
            for batch in batches:
                self._adopt_leaves(batch)
            for holding in holdings:
                self._adopt_holding(holding)

    def _adopt_leaves(self, batch: Leaves) -> None:
        known = self._db.execute("SELECT batch FROM receipts WHERE id=?", (batch.first,)).fetchone()
        if known is None or known[0] is None:
            lowest = "SELECT coalesce(min(number), 0) - 1 FROM batches WHERE number < 0"
            [number] = self._db.execute(lowest).fetchone()
            self._db.execute("INSERT INTO batches VALUES(?,?,?)", (number, batch.entry, batch.proof))
        else:
            [number] = known

        sql = """INSERT INTO receipts(id, tenant, model, weights, opened, leaf, place, batch, elsewhere)
            VALUES(?,?,?,?,?,?,?,?,1) ON CONFLICT(id) DO UPDATE
            SET leaf=excluded.leaf, place=excluded.place, batch=excluded.batch WHERE batch IS NULL"""
        for leaf in batch.leaves:
            if self._db.execute(sql, (*leaf, number)).rowcount:
                self._note(leaf.id)

    def _adopt_holding(self, holding: Holding) -> None:
        # If both replicas have the receipt, as after a restore, an erasure by either of them counts.
        sql = """UPDATE receipts SET elsewhere=0,
            transcript=:transcript, keep_until=:keep_until, erase_at=:erase_at, erased=:erased
            WHERE id=:id AND (elsewhere OR :transcript IS NULL)"""
        if self._db.execute(sql, holding._asdict()).rowcount:
            self._note(holding.id)

        if holding.asked_at is not None:
            sql = "INSERT OR IGNORE INTO erasures(id, at) VALUES(?,?)"
            self._db.execute(sql, (holding.id, holding.asked_at))

    def _note(self, name: str) -> None:
        self._db.execute("INSERT INTO moves(id) VALUES(?)", (name,))
