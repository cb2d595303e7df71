"""Signed statements: an in-toto Statement v1 in a DSSE envelope, in canonical form.

Section 4 of docs/reference/protocol.md specifies both. The exact bytes of the envelope are the leaf of the
log, so both layers have exactly one encoding (`canonical_json`).

    >>> key = SigningKey.generate("owner")
    >>> act = Statement((Subject("weights", Digest.of(b"...")),), predicate_type("seal"), {"release": 1})
    >>> Envelope.sign(act, key).verify([key.verify_key]) == (key.id,)
    True

Sources: in-toto Statement v1 (051624c), DSSE v1 protocol.md (eebf7b5).
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from hashlib import sha256
from typing import Any, Final, Self, cast

from mythos.evidence.canonical_json import (
    MAX_ENTRY,
    Json,
    binary,
    canonical,
    fields,
    items,
    parse_canonical,
    text,
)
from mythos.evidence.note import NOTE, SigningKey, VerifyKey, encode64
from mythos.proof_errors import BadSignatureError, InputError, MalformedError, QuotaError
from mythos.units import Digest

PREDICATE_BASE: Final = "https://mythos.example/"
STATEMENT_TYPE: Final = "https://in-toto.io/Statement/v1"
PAYLOAD_TYPE: Final = "application/vnd.in-toto+json"
SALT: Final = 32
"""The length of a commitment's salt, which is as hard to guess as the hash."""

_SIGNATURE_BYTES: Final = 64

_NEWEST_VERSIONS: Final = {"decision-root": 2, "trust-root": 2}
"""The newest version of an act that this release knows, where it is not 1."""


def predicate_type(name: str, version: int = 1) -> str:
    """Return the predicate type of an act: `seal` gives `https://mythos.example/seal/v1`."""
    return f"{PREDICATE_BASE}{name}/v{version}"


def act_name(kind: str) -> str | None:
    """Return the act's name in a predicate type, or `None` unless this release knows that version.

    An act is a kind of statement, such as `grant`. Version 1 counts as known for any name.
    """
    name, _, _ = kind.removeprefix(PREDICATE_BASE).rpartition("/v")
    if "/" in name:
        return None

    # Writing the type anew and comparing it also refuses a missing prefix, and a spelling such as `v01`.
    newest_version = _NEWEST_VERSIONS.get(name, 1)
    for version in range(1, newest_version + 1):
        if kind == predicate_type(name, version):
            return name
    return None


@dataclass(frozen=True, slots=True)
class Subject:
    """What a statement is about: a display name, and the digest that identifies it."""

    name: str
    digest: Digest


@dataclass(frozen=True, slots=True)
class Statement:
    """An in-toto Statement v1. `Statement.parse(s.to_bytes()) == s`."""

    subjects: tuple[Subject, ...]
    predicate_type: str
    predicate: Json

    def to_bytes(self) -> bytes:
        """Return the statement as canonical JSON, which is the payload of its envelope."""
        subjects = [
            {"digest": {"sha256": subject.digest.hex}, "name": subject.name} for subject in self.subjects
        ]
        document = {
            "_type": STATEMENT_TYPE,
            "predicate": self.predicate,
            "predicateType": self.predicate_type,
            "subject": subjects,
        }
        return canonical(document)

    @classmethod
    def parse(cls, payload: bytes) -> Self:
        """Read a canonical payload.

        Raises:
            MalformedError: not canonical, not a Statement v1, no subject, or a subject without SHA-256.
        """
        # Protocol 4: a statement is canonical JSON with exactly these fields.
        parsed = parse_canonical(payload)
        document = fields(parsed, "_type", "predicate", "predicateType", "subject", what="the statement")
        if document["_type"] != STATEMENT_TYPE:
            raise MalformedError(
                "not a statement", expected=STATEMENT_TYPE, found=repr(document["_type"])[:80]
            )
        if not isinstance(document["predicate"], dict):
            raise MalformedError("the predicate is not an object")

        # Protocol 4: there is at least one subject.
        subjects = tuple(_parse_subject(item) for item in items(document["subject"], what="subject"))
        if not subjects:
            raise MalformedError("a statement about nothing", expected="at least one subject")

        kind = text(document["predicateType"], what="predicateType")
        return cls(subjects, kind, cast("Json", document["predicate"]))

    @property
    def act(self) -> str | None:
        """The act's name, or `None` for a predicate type or version this release does not know."""
        return act_name(self.predicate_type)


def _parse_subject(value: Any) -> Subject:
    """Read one item of a statement's `subject`."""
    subject = fields(value, "digest", "name", what="a subject")
    digests = fields(subject["digest"], "sha256", what="a subject's digest")
    hex_digits = text(digests["sha256"], what="sha256")
    name = text(subject["name"], what="a subject's name")

    try:
        return Subject(name, Digest.parse(f"sha256:{hex_digits}"))
    except InputError as error:
        raise MalformedError("a subject without a SHA-256 digest", found=hex_digits[:80]) from error


def pae(payload_type: str, payload: bytes) -> bytes:
    """Return the bytes that are signed: DSSE's pre-authentication encoding, `DSSEv1 LEN TYPE LEN PAYLOAD`.

    The signature thus covers the type too, and the lengths leave no doubt where the payload begins.
    """
    type_bytes = payload_type.encode()
    return b"DSSEv1 %d %b %d %b" % (len(type_bytes), type_bytes, len(payload), payload)


@dataclass(frozen=True, slots=True)
class Envelope:
    """A payload and who signed it: (`NAME+HASH`, 64-byte signature), sorted. Its bytes are the leaf."""

    payload: bytes
    signatures: tuple[tuple[str, bytes], ...]
    payload_type: str = PAYLOAD_TYPE

    @classmethod
    def sign(cls, statement: Statement, *keys: SigningKey) -> Envelope:
        """Sign a statement with one or more keys."""
        envelope = Envelope(statement.to_bytes(), ())
        for key in keys:
            envelope = envelope.add_signature(key)
        return envelope

    def add_signature(self, key: SigningKey) -> Envelope:
        """Return a copy with this key's signature, in place of any that the key made before."""
        if key.kind != NOTE:
            raise InputError("a witness key cannot sign statements", found=key.id)

        signatures = [(keyid, signature) for keyid, signature in self.signatures if keyid != key.id]
        message = pae(self.payload_type, self.payload)
        signatures.append((key.id, key.sign(message)))
        return Envelope(self.payload, tuple(sorted(signatures)), self.payload_type)

    def to_bytes(self) -> bytes:
        """Return the exact bytes that the log stores and hashes.

        Raises:
            QuotaError: over 65,535 bytes; name larger things by their digest.
        """
        document = {
            "payload": encode64(self.payload),
            "payloadType": self.payload_type,
            "signatures": [
                {"keyid": keyid, "sig": encode64(signature)} for keyid, signature in self.signatures
            ],
        }
        return check_size(canonical(document))

    @classmethod
    def parse(cls, data: bytes) -> Self:
        """Parse an envelope, which must be in canonical form.

        Raises:
            MalformedError: not canonical, another payload type, no signature, or signatures out of order.
            QuotaError: over 65,535 bytes.
        """
        # Protocol 4: an envelope has at most 65,535 bytes, and is canonical JSON with exactly these fields.
        parsed = parse_canonical(check_size(data))
        document = fields(parsed, "payload", "payloadType", "signatures", what="the envelope")
        if document["payloadType"] != PAYLOAD_TYPE:
            raise MalformedError(
                "another payload type", expected=PAYLOAD_TYPE, found=repr(document["payloadType"])[:80]
            )

        # Protocol 4: there is at least one signature, they are sorted by key ID, and no ID appears twice.
        signatures = tuple(
            _parse_signature(item) for item in items(document["signatures"], what="signatures")
        )
        keyids = [keyid for keyid, _ in signatures]
        if not keyids or keyids != sorted(set(keyids)):
            raise MalformedError(
                "signatures are missing, duplicated or out of order", found=", ".join(keyids)[:200]
            )

        return cls(binary(document["payload"], what="payload"), signatures)

    @property
    def signers(self) -> tuple[str, ...]:
        """The IDs of the keys that are said to have signed. Only `verify` proves that they did."""
        return tuple(keyid for keyid, _ in self.signatures)

    def statement(self) -> Statement:
        """Parse the statement in the payload."""
        return Statement.parse(self.payload)

    def verify(self, keys: Iterable[VerifyKey]) -> tuple[str, ...]:
        """Return the IDs (`NAME+HASH`) of those `keys` that signed. Unknown signers are left out.

        Raises:
            BadSignatureError: one of `keys` is named and its signature is over other bytes.
        """
        known_keys = {key.id: key for key in keys}
        message = pae(self.payload_type, self.payload)
        signers: list[str] = []

        for keyid, signature in self.signatures:
            # Protocol 3: a witness's key signs only cosignatures, so here it counts as unknown.
            key = known_keys.get(keyid)
            if key is None or key.kind != NOTE:
                continue

            # Protocol 4: the signature of a key that the reader checks must verify.
            if len(signature) != _SIGNATURE_BYTES or not key.verify(signature, message):
                raise BadSignatureError("the signature is for different bytes", found=keyid)
            signers.append(keyid)

        return tuple(signers)


def _parse_signature(value: Any) -> tuple[str, bytes]:
    """Read one item of an envelope's `signatures` as a key ID and the signature's bytes."""
    document = fields(value, "keyid", "sig", what="a signature")
    keyid = text(document["keyid"], what="keyid")
    signature = binary(document["sig"], what="sig")
    return keyid, signature


def commit(salt: bytes, label: str, data: bytes) -> bytes:
    """Return SHA-256(salt || label || 0x00 || data), which hides the data and binds both data and label.

    The log can hold this commitment in place of private data, and whoever gets the salt and the data can
    check it. The salt's fixed length and the zero byte leave only one way to split the input.

    Raises:
        InputError: the salt is not 32 bytes, or the label is empty or holds a zero byte.
    """
    if len(salt) != SALT or not label or "\0" in label:
        raise InputError("not a commitment", expected=f"a salt of {SALT} bytes and a label")
    return sha256(salt + label.encode() + b"\0" + data).digest()


def check_size(data: bytes) -> bytes:
    """Return `data` if it fits into an entry of the log, and otherwise raise `QuotaError`.

    The limit comes from the log's bundles, which give each entry's length in two bytes (protocol 6.1).
    """
    if len(data) > MAX_ENTRY:
        raise QuotaError(
            "the entry is too large",
            expected=f"at most {MAX_ENTRY} bytes",
            found=f"{len(data)}",
            advice="Keep the document by its digest and name the digest.",
        )
    return data
