"""Signed statements: an in-toto Statement v1 in a DSSE envelope, in canonical form.

The exact bytes of the envelope are the leaf of the log, so both layers have exactly one encoding: JSON with
sorted keys, no spaces, UTF-8, whole numbers below 2**53 and no floats. Numbers that can grow larger are
decimal strings (`10**26 >= 1e26` is `False` in Python).

    >>> key = SigningKey.generate("owner")
    >>> act = Statement((Subject("weights", Digest.of(b"...")),), predicate_type("seal"), {"release": 1})
    >>> Envelope.sign(act, key).verify([key.verify_key]) == (key.id,)
    True

Sources: in-toto Statement v1 (051624c), DSSE v1 protocol.md (eebf7b5).
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import dataclass
from hashlib import sha256
from typing import Any, Final, NoReturn, Self, cast

from mythos.evidence.note import NOTE, SigningKey, VerifyKey, decode64, encode64
from mythos.proof_errors import BadSignatureError, InputError, MalformedError, QuotaError
from mythos.units import Digest

UPGRADE_ADVICE: Final = "A newer release of Mythos may have written it. Upgrade Mythos here and try again."
PREDICATE_BASE: Final = "https://mythos.example/"
STATEMENT_TYPE: Final = "https://in-toto.io/Statement/v1"
PAYLOAD_TYPE: Final = "application/vnd.in-toto+json"
MAX_ENTRY: Final = 65_535
"""The size limit of a log entry, in bytes: tlog-tiles writes an entry's length in 16 bits."""

SALT: Final = 32
"""The length of a commitment's salt, which is as hard to guess as the hash."""

MAX_INTEGER: Final = (1 << 53) - 1
MAX_DEPTH: Final = 32

_MAX_INTEGER_CHARACTERS: Final = len(str(-MAX_INTEGER))
_SIGNATURE_BYTES: Final = 64

_NEWEST_VERSIONS: Final = {"decision-root": 2, "trust-root": 2}
"""The newest version of an act that this release knows, where it is not 1."""

_CANONICAL_ENCODER: Final = json.JSONEncoder(sort_keys=True, ensure_ascii=False, separators=(",", ":"))

Json = dict[str, Any]


def predicate_type(name: str, version: int = 1) -> str:
    """Return the predicate type of an act: `seal` gives `https://mythos.example/seal/v1`."""
    return f"{PREDICATE_BASE}{name}/v{version}"


def act_name(kind: str) -> str | None:
    """Return the act's name in a predicate type, or `None` unless this release knows that version."""
    name, _, _ = kind.removeprefix(PREDICATE_BASE).rpartition("/v")
    if "/" in name:
        return None

    newest_version = _NEWEST_VERSIONS.get(name, 1)
    for version in range(1, newest_version + 1):
        if kind == predicate_type(name, version):
            return name
    return None


# --- Canonical JSON (protocol 2)


def canonical(value: Any) -> bytes:
    """The canonical JSON of `value`: sorted keys, no spaces, UTF-8.

    Raises:
        InputError: a float, an integer beyond 2**53, a key that is not text, or nesting over 32 levels.
    """
    _check_encodable(value, depth=0)

    try:
        return _encode(value)
    except UnicodeEncodeError as error:
        raise InputError("the text contains a lone surrogate") from error


def parse_canonical(data: bytes, limit: int = MAX_ENTRY) -> Any:
    """Parse canonical JSON: `canonical(parse_canonical(data)) == data`.

    Raises:
        MalformedError: not JSON, over `limit` bytes, a float, or any byte that differs after re-encoding
            (spaces, unsorted or duplicate keys, escapes that are not needed).
    """
    if len(data) > limit:
        raise MalformedError("the JSON is too large", expected=f"at most {limit} bytes", found=f"{len(data)}")

    try:
        value: Any = json.loads(
            data.decode(), parse_float=_refuse_number, parse_constant=_refuse_number, parse_int=_parse_integer
        )
        encoded_again = _encode(value)
    except UnicodeError as error:
        raise MalformedError("the JSON is not UTF-8") from error
    except (ValueError, RecursionError) as error:
        raise MalformedError("not JSON", found=str(error)[:120]) from error

    # Protocol 2: a reader encodes what it parsed again, and refuses the input if any byte differs.
    if encoded_again != data:
        raise MalformedError("the JSON is not canonical", found=_describe_difference(encoded_again, data))
    return value


def _encode(value: Any) -> bytes:
    return _CANONICAL_ENCODER.encode(value).encode()


def _check_encodable(value: Any, depth: int) -> None:
    """Raise `InputError` if a value, which is nested `depth` levels deep, has no canonical JSON."""
    if depth > MAX_DEPTH:
        raise InputError("nested too deeply", expected=f"at most {MAX_DEPTH} levels")
    if value is None or isinstance(value, str | bool):
        return

    if isinstance(value, int):
        if abs(value) > MAX_INTEGER:
            raise InputError(
                "an integer beyond 2**53", found=str(value), advice="Write it as a decimal string."
            )
    elif isinstance(value, dict):
        for key, child in cast("dict[Any, Any]", value).items():
            if not isinstance(key, str):
                raise InputError("a key that is not text", found=repr(key))
            _check_encodable(child, depth + 1)
    elif isinstance(value, list | tuple):
        for child in cast("list[Any]", value):
            _check_encodable(child, depth + 1)
    else:
        raise InputError(
            f"{type(value).__name__} has no canonical JSON",
            expected="text, whole numbers, lists, objects",
            found=repr(value)[:80],
            advice="Write other numbers as decimal strings.",
        )


def _refuse_number(text: str) -> NoReturn:
    """Stop the JSON parser at a fraction, an exponent, `NaN` or `Infinity`."""
    raise ValueError(f"the number {text} is not a whole number")


def _parse_integer(text: str) -> int:
    """Convert an integer for the JSON parser. The length is checked first, since long ones convert slowly."""
    if len(text) <= _MAX_INTEGER_CHARACTERS:
        value = int(text)
        if abs(value) <= MAX_INTEGER:
            return value
    raise ValueError(f"the number {text[:20]} is beyond 2**53")


def _describe_difference(expected: bytes, actual: bytes) -> str:
    """Say where JSON first differs from its canonical form, and quote the bytes around that place."""
    offset = len(expected)
    for position, (expected_byte, actual_byte) in enumerate(zip(expected, actual, strict=False)):
        if expected_byte != actual_byte:
            offset = position
            break

    excerpt = actual[max(0, offset - 12) : offset + 12].decode(errors="replace")
    return f"byte {offset}, near {excerpt!r} (duplicate or unsorted keys, spaces, or a needless escape)"


# --- Reading parsed JSON. In each function, `what` names the value in the error message.


def fields(value: Any, *names: str, what: str) -> Json:
    """Return `value`, which must be an object with exactly these keys.

    Raises:
        MalformedError: another type, a missing or an unknown key.
    """
    document = mapping(value, what=what)
    if document.keys() != set(names):
        raise MalformedError(
            f"{what} has other fields",
            expected=", ".join(sorted(names)),
            found=", ".join(sorted(document)),
            advice=UPGRADE_ADVICE if document.keys() - set(names) else "",
        )
    return document


def text(value: Any, *, what: str) -> str:
    """Return `value` if it is text, and otherwise raise `MalformedError`."""
    if not isinstance(value, str):
        raise MalformedError(f"{what} is not text", found=type(value).__name__)
    return value


def integer(value: Any, *, what: str) -> int:
    """Return `value` if it is a whole number from 0, and otherwise raise `MalformedError`."""
    if not isinstance(value, int) or isinstance(value, bool) or value < 0:
        raise MalformedError(f"{what} is not a whole number from 0", found=repr(value)[:40])
    return value


def mapping(value: Any, *, what: str) -> Json:
    """Return `value` if it is an object with any keys, and otherwise raise `MalformedError`."""
    if not isinstance(value, dict):
        raise MalformedError(f"{what} is not an object", found=type(value).__name__)
    return cast("Json", value)


def items(value: Any, *, what: str) -> list[Any]:
    """Return `value` if it is a list, and otherwise raise `MalformedError`."""
    if not isinstance(value, list):
        raise MalformedError(f"{what} is not a list", found=type(value).__name__)
    return cast("list[Any]", value)


def binary(value: Any, *, what: str) -> bytes:
    """Decode `value` if it is canonical base64, and otherwise raise `MalformedError`."""
    return decode64(text(value, what=what), what=what)


# --- Statements and envelopes (protocol 4)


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
    """Return the bytes that are signed: DSSE's pre-authentication encoding, `DSSEv1 LEN TYPE LEN PAYLOAD`."""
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
        signatures.append((key.id, key.sign(pae(self.payload_type, self.payload))))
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

    Raises:
        InputError: the salt is not 32 bytes, or the label is empty or holds a zero byte.
    """
    if len(salt) != SALT or not label or "\0" in label:
        raise InputError("not a commitment", expected=f"a salt of {SALT} bytes and a label")
    return sha256(salt + label.encode() + b"\0" + data).digest()


def check_size(data: bytes) -> bytes:
    """Return `data` if it fits into an entry of the log, and otherwise raise `QuotaError`."""
    if len(data) > MAX_ENTRY:
        raise QuotaError(
            "the entry is too large",
            expected=f"at most {MAX_ENTRY} bytes",
            found=f"{len(data)}",
            advice="Keep the document by its digest and name the digest.",
        )
    return data
