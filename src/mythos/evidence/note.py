r"""Signed notes, checkpoints and witness cosignatures, exactly as C2SP writes them.

Sources: C2SP signed-note v1.0.0, tlog-checkpoint v1.0.0, tlog-cosignature v1.1.0-rc.1.
A key is a name and its public bytes; its kind says what it signs. Kind 0x01 signs notes and statements. Kinds
0x04 (Ed25519) and 0x06 (ML-DSA-44) make cosignatures. Mythos verifies 0x06, but never signs with it.

    >>> key = SigningKey.generate("log.example")
    >>> note = Checkpoint("log.example", 0, b"\0" * 32).sign(key)
    >>> Checkpoint.parse(note.text).size
    0
"""

from __future__ import annotations

import base64
import binascii
import hashlib
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final, Self

from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey
from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA44PublicKey

from mythos.proof_errors import BadSignatureError, MalformedError

# Protocol 3: the type bytes of signing keys.
NOTE: Final = 0x01
COSIGNATURE: Final = 0x04
COSIGNATURE_44: Final = 0x06

MAX_NOTE: Final = 128 * 1024
"""Room for 16 signatures of 5 kB, which every verifier must accept."""

MAX_SIGNATURES: Final = 64

_MAX_NAME_LENGTH: Final = 255
_KEY_HASH_BYTES: Final = 4
_SEED_BYTES: Final = 32
_ROOT_BYTES: Final = 32
_TIME_BYTES: Final = 8

# Ed25519 has keys of 32 bytes and signatures of 64. ML-DSA-44 has 1,312 and 2,420.
_PUBLIC_KEY_BYTES: Final = {NOTE: 32, COSIGNATURE: 32, COSIGNATURE_44: 1312}
_SIGNATURE_BYTES: Final = {NOTE: 64, COSIGNATURE: _TIME_BYTES + 64, COSIGNATURE_44: _TIME_BYTES + 2420}

_NUMBER_LIMIT: Final = 1 << 63
"""Tree sizes and times are below this, so that they fit a signed 64-bit integer."""

_DECIMAL: Final = re.compile(r"(?:0|[1-9][0-9]{0,18})\Z", re.ASCII)
_DASH: Final = "\u2014 "


def encode64(data: bytes) -> str:
    """Write standard base64 with padding (RFC 4648 section 4)."""
    return base64.b64encode(data).decode("ascii")


def decode64(text: str, *, what: str = "base64") -> bytes:
    """Read base64 in its one canonical form: spare bits, spaces and missing padding are refused.

    Raises:
        MalformedError: the text is not canonical base64.
    """
    try:
        data = base64.b64decode(text, validate=True)
    except (binascii.Error, ValueError) as error:
        raise MalformedError(f"{what} is not base64", found=repr(text[:60])) from error

    # Protocol 2: encoding the decoded bytes again must give the same text.
    # Otherwise one signed entry could be written in several ways, each with another hash.
    if encode64(data) != text:
        raise MalformedError(f"{what} is not canonical base64", expected=encode64(data)[:60], found=text[:60])
    return data


def decimal(text: str, *, what: str = "number") -> int:
    """Read an ASCII decimal without leading zeroes. It is below 2**63, to fit a signed 64-bit integer."""
    if _DECIMAL.match(text) is None or int(text) >= _NUMBER_LIMIT:
        raise MalformedError(f"{what} is not a canonical decimal", found=repr(text[:40]))
    return int(text)


def check_name(name: str) -> str:
    """Validate a key name: not empty, and without Unicode spaces, plus signs or control characters."""
    if not 1 <= len(name) <= _MAX_NAME_LENGTH or any(map(_is_forbidden_in_name, name)):
        raise MalformedError("not a key name", expected="text without spaces or plus", found=repr(name[:80]))
    return name


def _is_forbidden_in_name(character: str) -> bool:
    """Tell whether this is white space, a control character or a plus sign (protocol 3).

    Spaces and newlines separate the parts of a note, and plus signs those of a key's text.
    """
    return character.isspace() or character < " " or character == "+"


@lru_cache(maxsize=1024)
def _load_public_key(kind: int, data: bytes) -> Ed25519PublicKey | MLDSA44PublicKey:
    """Turn the bytes of a public key into the object with which `cryptography` verifies."""
    if kind != COSIGNATURE_44:
        return Ed25519PublicKey.from_public_bytes(data)

    try:
        return MLDSA44PublicKey.from_public_bytes(data)
    except UnsupportedAlgorithm as error:
        raise BadSignatureError(
            "this build of `cryptography` cannot check ML-DSA-44",
            advice="Install the wheel from PyPI, or build it with OpenSSL 3.5 or newer.",
        ) from error


def _key_hash(name: str, kind: int, public: bytes) -> bytes:
    """Compute the short hash that tells keys of the same name apart (protocol 3)."""
    hashed = name.encode() + b"\n" + bytes([kind]) + public
    return hashlib.sha256(hashed).digest()[:_KEY_HASH_BYTES]


@dataclass(frozen=True, slots=True)
class VerifyKey:
    """A public key under its name. `str(VerifyKey.parse(text)) == text`."""

    name: str
    public: bytes
    kind: int = NOTE
    key_id: bytes = field(init=False, compare=False)

    def __post_init__(self) -> None:
        check_name(self.name)
        if len(self.public) != _PUBLIC_KEY_BYTES.get(self.kind):
            raise MalformedError(
                "not a supported verifier key",
                expected="Ed25519 (type 0x01 or 0x04) or ML-DSA-44 (type 0x06)",
                found=f"type {self.kind:#04x}, {len(self.public)} bytes",
            )

        object.__setattr__(self, "key_id", _key_hash(self.name, self.kind, self.public))

    @classmethod
    def parse(cls, vkey: str) -> Self:
        """Read `NAME+HASH+BASE64` (signed-note, section "Verifier keys")."""
        # The base64 may itself contain plus signs, so only the first two separate.
        parts = vkey.split("+", 2)
        if len(parts) != 3:
            raise MalformedError("not a verifier key", expected="NAME+HASH+BASE64", found=repr(vkey[:80]))
        name, stated_hash, encoded = parts

        # The first byte is the key's type. Empty data gets the type 0, which the constructor refuses.
        data = decode64(encoded, what="verifier key") or b"\0"
        key = cls(name, public=data[1:], kind=data[0])

        # Protocol 3: a reader must check the hash.
        if key.key_id.hex() != stated_hash:
            raise MalformedError(
                "the verifier key's hash differs", expected=key.key_id.hex(), found=stated_hash
            )
        return key

    @property
    def id(self) -> str:
        """`NAME+HASH`: how statements, trust roots and quotas name this key."""
        return f"{self.name}+{self.key_id.hex()}"

    @property
    def cosigns(self) -> bool:
        """Whether this is a witness's key."""
        return self.kind != NOTE

    def verify(self, signature: bytes, message: bytes) -> bool:
        """Tell whether the raw signature is valid: Ed25519 (RFC 8032) or ML-DSA-44 (FIPS 204)."""
        try:
            _load_public_key(self.kind, self.public).verify(signature, message)
        except InvalidSignature:
            return False
        return True

    def __str__(self) -> str:
        type_and_key = bytes([self.kind]) + self.public
        return f"{self.id}+{encode64(type_and_key)}"


@dataclass(frozen=True, slots=True)
class SigningKey:
    """A private key under its name. `SigningKey.parse(key.to_text()) == key`; never printed by `repr`."""

    name: str
    seed: bytes = field(repr=False)
    kind: int = NOTE
    verify_key: VerifyKey = field(init=False, compare=False)
    _private: Ed25519PrivateKey = field(init=False, compare=False, repr=False)

    def __post_init__(self) -> None:
        if len(self.seed) != _SEED_BYTES or self.kind not in {NOTE, COSIGNATURE}:
            raise MalformedError("not an Ed25519 signing key", expected="a seed of 32 bytes")

        private = Ed25519PrivateKey.from_private_bytes(self.seed)
        public = private.public_key().public_bytes_raw()
        object.__setattr__(self, "_private", private)
        object.__setattr__(self, "verify_key", VerifyKey(self.name, public, self.kind))

    @classmethod
    def generate(cls, name: str, *, cosigner: bool = False) -> Self:
        """Make a new key. With `cosigner` it is a witness's key (0x04), which signs only cosignatures."""
        seed = Ed25519PrivateKey.generate().private_bytes_raw()
        return cls(name, seed, COSIGNATURE if cosigner else NOTE)

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read `PRIVATE+KEY+NAME+HASH+BASE64`, as Go's sumdb/note writes it."""
        # The base64 may itself contain plus signs, so only the first four separate.
        parts = text.strip().split("+", 4)
        if len(parts) != 5 or parts[:2] != ["PRIVATE", "KEY"]:
            raise MalformedError("not a signing key", expected="PRIVATE+KEY+NAME+HASH+BASE64")
        name, stated_hash, encoded = parts[2:]

        # The first byte is the key's type.
        data = decode64(encoded, what="signing key")
        if len(data) != 1 + _SEED_BYTES:
            raise MalformedError("not a signing key", expected="33 bytes", found=f"{len(data)} bytes")
        key = cls(name, seed=data[1:], kind=data[0])

        if key.verify_key.key_id.hex() != stated_hash:
            raise MalformedError("the signing key's hash differs", found=stated_hash)
        return key

    def to_text(self) -> str:
        """Return the text of the key file, which is secret and must have the mode 0600."""
        return f"PRIVATE+KEY+{self.verify_key.id}+{encode64(bytes([self.kind]) + self.seed)}"

    @property
    def id(self) -> str:
        """`NAME+HASH` of the public key."""
        return self.verify_key.id

    def sign(self, message: bytes) -> bytes:
        """Return the 64-byte Ed25519 signature (RFC 8032, deterministic)."""
        return self._private.sign(message)


@dataclass(frozen=True, slots=True)
class Signature:
    """One signature line of a note: who claims to have signed, and the bytes after the key id."""

    name: str
    key_id: bytes
    data: bytes

    @classmethod
    def parse(cls, line: str) -> Self:
        """Read `— NAME BASE64`."""
        parts = line.removeprefix(_DASH).split(" ")
        if not line.startswith(_DASH) or len(parts) != 2:
            raise MalformedError(
                "not a signature line", expected=f"{_DASH}NAME BASE64", found=repr(line[:80])
            )
        name, encoded = parts

        data = decode64(encoded, what="signature")
        if len(data) <= _KEY_HASH_BYTES:
            raise MalformedError("a signature is truncated", found=f"{len(data)} bytes")
        return cls(check_name(name), key_id=data[:_KEY_HASH_BYTES], data=data[_KEY_HASH_BYTES:])

    @property
    def id(self) -> str:
        """`NAME+HASH` of the key that is said to have signed."""
        return f"{self.name}+{self.key_id.hex()}"

    @property
    def time(self) -> int:
        """The POSIX time of a cosignature, in seconds. It is meaningless for a signature of another type."""
        return int.from_bytes(self.data[:_TIME_BYTES], "big")

    def holds(self, key: VerifyKey, text: str) -> bool:
        """Tell whether `key` made this signature over the note text."""
        # Protocol 6.2: the key's type decides the signature's length and the message that is signed.
        if len(self.data) != _SIGNATURE_BYTES[key.kind]:
            return False
        if not key.cosigns:
            return key.verify(self.data, text.encode())

        if self.time >= _NUMBER_LIMIT:
            return False
        if key.kind == COSIGNATURE:
            message = _ed25519_cosigned_message(text, self.time)
        else:
            message = _mldsa_cosigned_message(key.name, text, self.time)
        return key.verify(self.data[_TIME_BYTES:], message)

    def __str__(self) -> str:
        return f"{_DASH}{self.name} {encode64(self.key_id + self.data)}"


@dataclass(frozen=True, slots=True)
class Note:
    """A text and its signature lines. `Note.parse(str(note)) == note`, byte for byte."""

    text: str
    signatures: tuple[Signature, ...]

    @classmethod
    def parse(cls, data: str | bytes) -> Self:
        """Parse a signed note, which must be in canonical form.

        Raises:
            MalformedError: not UTF-8, a control character, no blank line, no signature, or too large.
        """
        note = _decode_note(data)

        # Protocol 6.2: the text, an empty line, and 1 to 64 signature lines that each end with a newline.
        text, blank, signature_block = note.rpartition("\n\n")
        if not blank or not text or not signature_block.endswith("\n"):
            raise MalformedError("not a signed note", expected="a text, a blank line and signature lines")

        lines = signature_block.removesuffix("\n").split("\n")
        signatures = tuple(Signature.parse(line) for line in lines)
        if len(signatures) > MAX_SIGNATURES:
            raise MalformedError("too many signatures", expected=f"at most {MAX_SIGNATURES}")

        return cls(text + "\n", signatures)

    def verified(self, keys: Iterable[VerifyKey]) -> tuple[Signature, ...]:
        """Return the signatures made by `keys`. Those of unknown keys are ignored.

        Raises:
            BadSignatureError: a line names one of `keys`, by name and id, and does not verify.
        """
        known_keys = {(key.name, key.key_id): key for key in keys}
        valid: list[Signature] = []

        # Protocol 6.2: a line of an unknown key is ignored, and a line of a known key must verify.
        for signature in self.signatures:
            key = known_keys.get((signature.name, signature.key_id))
            if key is None:
                continue
            if not signature.holds(key, self.text):
                raise BadSignatureError("a signature of a known key does not verify", found=signature.id)
            valid.append(signature)

        return tuple(valid)

    def with_signatures(self, more: Sequence[Signature]) -> Note:
        """Return the same text with further lines. A new line replaces an earlier one of the same key.

        This gathers the signatures that several parties made separately. It verifies none of them.
        """
        lines_by_key = {(line.name, line.key_id): line for line in (*self.signatures, *more)}
        return Note(self.text, tuple(lines_by_key.values()))

    def __str__(self) -> str:
        return self.text + "\n" + "".join(f"{signature}\n" for signature in self.signatures)


def _decode_note(data: str | bytes) -> str:
    """Return a note as text, if it is small enough, valid UTF-8, and has no control character but newline."""
    if len(data) > MAX_NOTE:
        raise MalformedError("the note is too large", expected=f"at most {MAX_NOTE} bytes")

    try:
        note = data.decode() if isinstance(data, bytes) else data
        note.encode()  # This fails on a lone surrogate, which a `str` can hold.
    except UnicodeError as error:
        raise MalformedError("the note is not UTF-8") from error

    if any(character < " " and character != "\n" for character in note):
        raise MalformedError("the note contains a control character")
    return note


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """A log's origin (its name), size and Merkle root. `Checkpoint.parse(c.text) == c`.

    `extensions` are optional extra lines that a log may sign. Mythos writes none, and ignores those it reads.
    """

    origin: str
    size: int
    root: bytes
    extensions: tuple[str, ...] = ()

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read a note text of three lines or more, none of them empty."""
        *lines, after_last_newline = text.split("\n")
        if len(lines) < 3 or after_last_newline or not all(lines):
            raise MalformedError("not a checkpoint", expected="origin, size and root, one line each")

        # Protocol 6.2: the lines are the origin, the number of entries, and the root hash.
        origin, size_line, root_line, *extensions = lines
        root = decode64(root_line, what="root")
        if len(root) != _ROOT_BYTES:
            raise MalformedError("not a SHA-256 root", found=f"{len(root)} bytes")

        return cls(origin, decimal(size_line, what="tree size"), root, tuple(extensions))

    @property
    def text(self) -> str:
        """The note text: every line ended by a newline."""
        lines = (self.origin, self.size, encode64(self.root), *self.extensions)
        return "".join(f"{line}\n" for line in lines)

    def sign(self, key: SigningKey) -> Note:
        """Return the checkpoint as a note signed by the log."""
        return sign_note(key, self.text)


def sign_note(key: SigningKey, text: str) -> Note:
    """Return a note with this text and the signature of one key."""
    signature = Signature(key.name, key.verify_key.key_id, key.sign(text.encode()))
    return Note(text, (signature,))


def cosign(key: SigningKey, text: str, seconds: int) -> Signature:
    """Make a witness's cosignature/v1 over a checkpoint's text at a POSIX time."""
    if key.kind != COSIGNATURE or not 0 <= seconds < _NUMBER_LIMIT:
        raise MalformedError("cannot cosign", expected="a witness key (type 0x04) and a time from 1970")

    timestamp = seconds.to_bytes(_TIME_BYTES, "big")
    signature = key.sign(_ed25519_cosigned_message(text, seconds))
    return Signature(key.name, key.verify_key.key_id, timestamp + signature)


def _ed25519_cosigned_message(text: str, seconds: int) -> bytes:
    """Return the message that a witness with a key of type 0x04 signs (protocol 6.2)."""
    return f"cosignature/v1\ntime {seconds}\n{text}".encode()


def _mldsa_cosigned_message(name: str, text: str, seconds: int) -> bytes:
    """Return the message that a witness with a key of type 0x06 signs (protocol 6.2).

    It is the `cosigned_message` of tlog-cosignature for a whole tree. Extension lines are not part of it.
    """
    checkpoint = Checkpoint.parse(text)
    origin = checkpoint.origin.encode()
    cosigner = name.encode()
    # The message gives the length of each name in one byte.
    if len(origin) > _MAX_NAME_LENGTH or len(cosigner) > _MAX_NAME_LENGTH:
        raise MalformedError("a name is too long for an ML-DSA-44 cosignature", expected="at most 255 bytes")

    # The message describes a range of leaves, which for a whole tree runs from 0 to its size.
    first_leaf = 0
    parts = [
        b"subtree/v1\n\0",
        bytes([len(cosigner)]) + cosigner,
        seconds.to_bytes(_TIME_BYTES, "big"),
        bytes([len(origin)]) + origin,
        first_leaf.to_bytes(8, "big"),
        checkpoint.size.to_bytes(8, "big"),
        checkpoint.root,
    ]
    return b"".join(parts)
