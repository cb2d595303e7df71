"""A transparency log that mutually distrustful parties can rely on, with proofs that verify offline.

Every action (an *act*) is recorded as a *statement* (who says what about which weights) in a signed envelope.
The envelope's exact bytes are a leaf of an append-only Merkle tree. The log signs the tree's head (a
*checkpoint*), and witnesses run by other organisations cosign it only if it extends the one they saw before.
An act therefore cannot be denied, altered, or hidden from anyone who asks a witness.

    owner = SigningKey.generate("owner")
    act = Seal(...).statement(Subject("model", digest))
    with LogClient("unix:/run/mythos/log.sock") as log:
        [place] = log.append([Envelope.sign(act, owner).to_bytes()])   # acknowledged: durable
        log.wait(place.index + 1)                                      # witnessed: cosigned by the quorum

An entry passes through three states. *Acknowledged*: it is in the log's database, after an fsync.
*Published*: its tile, its bundle and a checkpoint that covers it exist as files. *Witnessed*: the reader's
quorum of witnesses has cosigned that checkpoint.

What to read next: `merkle` and `note` implement the C2SP formats, `statement` and `predicates` define the
acts, `policy` decides who is trusted, `log` is the writer, `witness` the cosigner, and `verify` the offline
verifier. Names are imported lazily, because the verifier ships with only a few of these files and
`cryptography`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from mythos._base.lazy import lazy_imports

if TYPE_CHECKING:
    from mythos.evidence.canonical_json import canonical, parse_canonical
    from mythos.evidence.client import Appended, LogClient
    from mythos.evidence.merkle import verify_consistency, verify_inclusion
    from mythos.evidence.note import Checkpoint, Note, SigningKey, VerifyKey
    from mythos.evidence.statement import Envelope, Statement, Subject
else:
    __getattr__, __dir__ = lazy_imports(__name__)

__all__ = [
    "Appended",
    "Checkpoint",
    "Envelope",
    "LogClient",
    "Note",
    "SigningKey",
    "Statement",
    "Subject",
    "VerifyKey",
    "canonical",
    "parse_canonical",
    "verify_consistency",
    "verify_inclusion",
]
