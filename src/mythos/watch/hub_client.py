"""The auditor's side of `mythos.hub.http.audit`. Every transcript is checked against the log."""

from __future__ import annotations

import gzip
import io
import re
import zlib
from collections.abc import Sequence
from dataclasses import dataclass
from http import HTTPStatus
from typing import Final

from mythos._base import strict_json
from mythos._base.http import MAX_ANSWER, Peer, Reply
from mythos.custody.keys import HpkePrivateKey
from mythos.errors import CustodyError, EvidenceError, HubError, InputError, NetworkError, NotIncludedError
from mythos.evidence.canonical_json import canonical, parse_canonical
from mythos.evidence.merkle import leaf_hash, verify_inclusion
from mythos.evidence.note import SigningKey, decode64, encode64
from mythos.evidence.predicates import ReceiptBatch
from mythos.evidence.predicates.codec import Record
from mythos.evidence.receipt import RESPONSE
from mythos.evidence.statement import commit
from mythos.hub.http.audit import DOMAIN, OPENED, PATH, SIGNATURE, AuditRequest, ReceiptOpening
from mythos.hub.storage.receipts import CLOSED
from mythos.units import Digest, Instant

_MAX_RESPONSE: Final = 512 << 20
"""Bytes of a response, which is about what a stream of two million tokens takes."""


@dataclass(frozen=True, slots=True)
class Transcript:
    """A receipt's id, and the bytes that it commits to under each opened label."""

    id: str
    request: bytes
    answer: bytes
    weights: bytes
    engine: bytes
    tenant: str = ""  # a pseudonym; the receipt does not prove it
    closed: bytes = b""  # auditor-only data; `screen` checks it against its digest in `engine`
    response: bytes | None = None  # as the hub sent it; None if the hub does not open it


@dataclass(frozen=True, slots=True)
class _Leaf(Record):
    id: str
    commitments: dict[str, Digest]


def read_transcript(data: bytes, batch: ReceiptBatch, place: int) -> Transcript:
    """Return an opened receipt's transcript, if the logged batch commits to it at the index `place`.

    Raises:
        EvidenceError, InputError: it is malformed, another receipt, or was changed after it was logged.
    """
    opening = ReceiptOpening.from_dict(parse_canonical(data, MAX_ANSWER))
    leaf = _verified_leaf(opening, batch, place)

    values = {label: decode64(opening.data.get(label, "")) for label in OPENED}
    if RESPONSE in opening.data:
        values[RESPONSE] = _decompress(decode64(opening.data[RESPONSE]))

    for label, value in values.items():
        salt = decode64(opening.salts.get(label, ""))
        if Digest(commit(salt, label, value)) != leaf.commitments.get(label):
            raise NotIncludedError(f"the {label} is not the one that the receipt commits to")

    if not re.fullmatch("(t-[0-9a-f]{16})?", opening.tenant):
        raise InputError("the tenant's pseudonym is malformed")

    closed = decode64(opening.data.get(CLOSED, ""))
    return Transcript(leaf.id, **values, tenant=opening.tenant, closed=closed)


def _verified_leaf(opening: ReceiptOpening, batch: ReceiptBatch, place: int) -> _Leaf:
    """Parse an opening's leaf, once its Merkle path shows that it is at this place of the batch."""
    encoded = decode64(opening.leaf)
    path = [decode64(node) for node in opening.path]
    verify_inclusion(leaf_hash(encoded), place, batch.count, path, bytes.fromhex(batch.root.hex))

    return _Leaf.from_dict(parse_canonical(encoded))


def _decompress(compressed: bytes) -> bytes:
    try:
        with gzip.GzipFile(fileobj=io.BytesIO(compressed)) as file:
            response = file.read(_MAX_RESPONSE + 1)
    except (OSError, EOFError, zlib.error):
        raise InputError("the response is not compressed with gzip") from None

    if len(response) > _MAX_RESPONSE:
        raise InputError("the response is too large", expected=f"at most {_MAX_RESPONSE} bytes")
    return response


@dataclass(frozen=True, slots=True)
class HubClient:
    """Calls the hub whose key is named `hub`; `peers` are all instances that sign with that key."""

    hub: str
    peers: Sequence[Peer]
    signer: SigningKey
    decryption: HpkePrivateKey

    def deliver(self, epoch: int, keys: Sequence[bytes]) -> None:
        """Give every instance the seed keys for the hours from `epoch` on, or raise `HubError`."""
        encoded_keys = tuple(encode64(key) for key in keys)
        for peer in self.peers:
            reply = self._post(peer, AuditRequest(self.hub, Instant.now(), epoch, encoded_keys))
            if reply.status != HTTPStatus.NO_CONTENT:
                raise _refusal_error(peer, reply)

    def open(self, batch: ReceiptBatch, place: int, *, tenant: bool = False) -> Transcript | str:
        """Return the verified transcript at the index `place` of a batch, or why no instance gives it.

        With `tenant`, the hub is also asked for the tenant's pseudonym.

        Raises:
            HubError: the hub does not answer, or does not accept this auditor now.
        """
        reason = "the hub has no transcript"
        for peer in self.peers:
            request = AuditRequest(self.hub, Instant.now(), batch=batch.batch, place=place, tenant=tenant)
            reply = self._post(peer, request)
            if reply.status in {HTTPStatus.GONE, HTTPStatus.INTERNAL_SERVER_ERROR}:
                continue  # another instance may have it
            if reply.status != HTTPStatus.OK:
                raise _refusal_error(peer, reply)

            try:
                return read_transcript(self.decryption.open(reply.body, DOMAIN), batch, place)
            except (EvidenceError, InputError, CustodyError):
                reason = "the transcript is not the one that the log commits to"
        return reason

    def _post(self, peer: Peer, request: AuditRequest) -> Reply:
        body = canonical(request.to_dict())
        signature = encode64(self.signer.sign(DOMAIN + body))

        try:
            return peer.request("POST", PATH, body, headers={SIGNATURE: signature})
        except NetworkError as error:  # so that callers can tell the hub from the log
            raise HubError(error.message, found=error.found, advice=error.advice) from error


def _refusal_error(peer: Peer, reply: Reply) -> HubError:
    try:
        error = strict_json.loads(reply.body)["error"]
        message = str(error["message"])[:200].rstrip(".")
    except (ValueError, LookupError, TypeError):
        message = "no reason given"

    advice = ""
    if reply.status in {HTTPStatus.FORBIDDEN, HTTPStatus.NOT_FOUND}:
        advice = "Check that the hub runs with --auditor and the name of your key."

    return HubError(
        f"{peer.address} refused the auditor's request",
        found=f"HTTP {reply.status}: {message}",
        advice=advice,
        code="audit_refused",
    )
