"""A witness: cosigns a log's checkpoint only if it extends the last one cosigned (C2SP tlog-witness 1.0.0).

    witness = Witness(database, key, {log_key.name: [log_key]})
    reply = witness.add_checkpoint(body, seconds=now)       # Reply(200, "text/plain", b"\u2014 NAME ...")

One transaction checks the stored checkpoint and stores the new one, before the cosignature is returned.
Status codes: 400 malformed, 403 no trusted signature, 404 unknown origin, 409 another size, 422 the
checkpoint does not extend the one seen, 503 the clock went backwards.
"""

from __future__ import annotations

import sqlite3
import threading
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from mythos._base.databases import migrate, transaction
from mythos._base.http import Reply
from mythos.errors import (
    BadSignatureError,
    ClockError,
    EvidenceError,
    InconsistentError,
    MalformedError,
)
from mythos.evidence.merkle import EMPTY_ROOT, verify_consistency
from mythos.evidence.note import (
    MAX_NOTE,
    Checkpoint,
    Note,
    Signature,
    SigningKey,
    VerifyKey,
    cosign,
    decimal,
    decode64,
    encode64,
)
from mythos.units import Instant

MAX_PROOF: Final = 63
"""The most hashes that a consistency proof may have."""

MAX_BODY: Final = MAX_NOTE + 4096
"""The largest request, in bytes: a checkpoint, and room for the old size and the longest proof."""

_PLAIN_TEXT: Final = "text/plain"
_TREE_SIZE_TYPE: Final = "text/x.tlog.size"
_MIGRATIONS: Final = (
    "CREATE TABLE IF NOT EXISTS heads (origin TEXT PRIMARY KEY, size INTEGER NOT NULL,"
    " root BLOB NOT NULL, seconds INTEGER NOT NULL, note TEXT NOT NULL)",
)
"""Schema migrations, in order. The first also accepts a database without a version number."""


@dataclass(frozen=True, slots=True)
class AddCheckpoint:
    """An add-checkpoint request: the witness's presumed size, a consistency proof and the checkpoint."""

    old: int
    proof: tuple[bytes, ...]
    note: Note

    @classmethod
    def parse(cls, body: bytes) -> AddCheckpoint:
        """Read a request body.

        Raises:
            MalformedError: not in the specification's form.
        """
        if len(body) > MAX_BODY:
            raise MalformedError("the request is too large", expected=f"at most {MAX_BODY} bytes")

        # The body is the line `old SIZE`, one line for each hash, an empty line, and the signed checkpoint.
        header, blank_line, signed_checkpoint = body.partition(b"\n\n")
        try:
            size_line, *proof_lines = header.decode().split("\n")
        except UnicodeError as error:
            raise MalformedError("the request is not UTF-8") from error
        if not blank_line or not size_line.startswith("old ") or len(proof_lines) > MAX_PROOF:
            raise MalformedError("not an add-checkpoint request", expected="`old SIZE`, at most 63 hashes")

        proof = tuple(decode64(line, what="a proof line") for line in proof_lines)
        old_size = decimal(size_line.removeprefix("old "), what="old size")
        return cls(old_size, proof, Note.parse(signed_checkpoint))

    def to_bytes(self) -> bytes:
        """Return the request body."""
        lines = [f"old {self.old}", *map(encode64, self.proof)]
        header = "\n".join(lines)
        return f"{header}\n\n{self.note}".encode()


@dataclass(frozen=True, slots=True)
class Seen:
    """The last checkpoint that a witness cosigned for a log: size, root, and the POSIX second."""

    size: int
    root: bytes
    seconds: int


NOTHING: Final = Seen(0, EMPTY_ROOT, 0)
"""What a witness has seen of a log before its first cosignature."""


class ConflictError(InconsistentError):
    """The request's old size is not the one that the witness last cosigned, which is `size`."""

    def __init__(self, message: str, size: int, **told: str) -> None:
        super().__init__(message, **told)
        self.size = size


def judge(
    seen: Seen,
    old: int,
    proof: Sequence[bytes],
    new: Checkpoint,
    keys: Collection[VerifyKey],
    note: Note,
    seconds: int,
) -> None:
    """Check that `new` may be cosigned after `seen`. The rules are those of C2SP tlog-witness, in order.

    Raises:
        BadSignatureError: no trusted key of the log signed the checkpoint.
        MalformedError: the old size is larger than the new one.
        ConflictError: the old size is not the one seen.
        InconsistentError: the proof does not hold, or equal sizes have different roots.
        ClockError: it is earlier than when `seen` was cosigned.
    """
    if not note.verified(keys):
        raise BadSignatureError("no key of this log signed the checkpoint")

    if old > new.size:
        raise MalformedError("the old size is larger", expected=f"at most {new.size}", found=str(old))
    if old != seen.size:
        raise ConflictError(
            "the witness last cosigned a different size", seen.size, expected=str(seen.size), found=str(old)
        )

    # Protocol 1: a witness cosigns a checkpoint only if it extends the last one that it saw.
    _check_extends(seen, new, proof)

    # Protocol 6.1: a witness of Mythos also refuses if its clock went backwards.
    if seconds < seen.seconds:
        last_cosigned = Instant(0).plus(seen.seconds)
        raise ClockError(
            "the clock went backwards",
            expected=f"{last_cosigned} or later, when this log was cosigned last",
            found=str(Instant(0).plus(seconds)),
        )


def _check_extends(seen: Seen, new: Checkpoint, proof: Sequence[bytes]) -> None:
    """Check that the new tree is the one that was seen, or only appends to it."""
    if seen.size == new.size:
        if new.root != seen.root:
            raise InconsistentError(
                "the log has forked: same size, different root",
                expected=seen.root.hex(),
                found=new.root.hex(),
            )
        if proof:
            raise InconsistentError("equal sizes need no proof", found=f"{len(proof)} hashes")
    elif seen.size == 0:  # Every tree extends the empty one.
        if proof:
            raise InconsistentError("a first checkpoint needs no proof", found=f"{len(proof)} hashes")
    else:
        verify_consistency(seen.size, new.size, list(proof), seen.root, new.root)


class Witness:
    """Holds one key and, for every log it knows, the last checkpoint it cosigned.

    Args:
        database: the file for its checkpoints. They must survive restarts, or it could cosign a fork.
        key: a cosigner key (0x04).
        logs: for every origin, the keys that may sign its checkpoints. It may change.
    """

    def __init__(self, database: Path, key: SigningKey, logs: Mapping[str, Collection[VerifyKey]]) -> None:
        self.key = key
        self._logs = logs
        self._lock = threading.Lock()

        self._db = sqlite3.connect(database, isolation_level=None, check_same_thread=False, timeout=10)
        self._db.execute("PRAGMA journal_mode=WAL")
        # A checkpoint must be on the disk before its cosignature leaves, or a power cut could allow a fork.
        self._db.execute("PRAGMA synchronous=FULL")
        migrate(self._db.execute, database, _MIGRATIONS)

    @property
    def origins(self) -> Collection[str]:
        """The logs that this witness knows."""
        return self._logs.keys()

    @property
    def latest(self) -> int:
        """The POSIX time of the latest cosignature for any log, or 0 if there is none."""
        with self._lock:
            return self._db.execute("SELECT coalesce(max(seconds), 0) FROM heads").fetchone()[0]

    def set_back(self, seconds: int) -> int:
        """Reset stored times later than `seconds`, as left by a fast clock, and return their count.

        Otherwise the witness would refuse to cosign until its corrected clock reached those times. The
        checkpoints are unchanged, so a fork is still refused.
        """
        with self._lock:
            sql = "UPDATE heads SET seconds = ? WHERE seconds > ?"
            return self._db.execute(sql, (seconds, seconds)).rowcount

    def close(self) -> None:
        """Close the database."""
        self._db.close()

    def add_checkpoint(self, body: bytes, *, seconds: int) -> Reply:
        """Answer one add-checkpoint request at a POSIX time: the HTTP status, content type and body."""
        try:
            request = AddCheckpoint.parse(body)
            checkpoint = Checkpoint.parse(request.note.text)

            log_keys = self._logs.get(checkpoint.origin)
            if log_keys is None:
                return Reply(404, _PLAIN_TEXT, b"unknown log\n")

            cosignature = self._cosign(request, checkpoint, log_keys, seconds)
            return Reply(200, _PLAIN_TEXT, f"{cosignature}\n".encode())
        except ConflictError as error:
            # From this size the log learns which consistency proof to send instead.
            return Reply(409, _TREE_SIZE_TYPE, f"{error.size}\n".encode())
        except (EvidenceError, sqlite3.Error) as error:
            return Reply(_http_status(error), _PLAIN_TEXT, f"{error}\n".encode())

    def seen(self, origin: str) -> Note | None:
        """Return the last checkpoint cosigned for a log, with the log's signature and this witness's."""
        # The lock waits for any transaction to end, because only durable state may be returned.
        with self._lock:
            row = self._db.execute("SELECT note FROM heads WHERE origin = ?", (origin,)).fetchone()
        return None if row is None else Note.parse(row[0])

    def _cosign(
        self, request: AddCheckpoint, checkpoint: Checkpoint, log_keys: Collection[VerifyKey], seconds: int
    ) -> Signature:
        """Check, cosign and store a checkpoint in one transaction, so that no two forks can both pass."""
        with self._lock, transaction(self._db.execute):
            seen = self._last_cosigned(checkpoint.origin)
            judge(seen, request.old, request.proof, checkpoint, log_keys, request.note, seconds)

            cosignature = cosign(self.key, checkpoint.text, seconds)

            # Only the log's signatures were verified, so the request's other lines are not stored.
            log_key_ids = {key.id for key in log_keys}
            log_signatures = [line for line in request.note.signatures if line.id in log_key_ids]
            cosigned_note = Note(checkpoint.text, (*log_signatures, cosignature))

            self._db.execute(
                "INSERT OR REPLACE INTO heads VALUES (?, ?, ?, ?, ?)",
                (checkpoint.origin, checkpoint.size, checkpoint.root, seconds, str(cosigned_note)),
            )

        return cosignature

    def _last_cosigned(self, origin: str) -> Seen:
        """Read what this witness last cosigned for a log. The caller holds the lock."""
        row = self._db.execute("SELECT size, root, seconds FROM heads WHERE origin = ?", (origin,)).fetchone()
        return Seen(*row) if row else NOTHING


def _http_status(error: Exception) -> int:
    """Return the status code with which a witness reports this error."""
    match error:
        case MalformedError():
            return 400
        case BadSignatureError():
            return 403
        case InconsistentError():
            return 422
        case _:
            return 503


__all__ = ["AddCheckpoint", "ConflictError", "Seen", "Witness", "judge"]
