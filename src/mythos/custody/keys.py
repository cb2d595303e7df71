"""Wrap and split the keys of sealed weights, so that no single approver can use them.

    DEK     random, one for each file, up to a limit         lives in the owner's process and in the engine
    KEK     random, one for each grant (epoch)               wraps the DEKs into the keyring, then is split
    shares  SLIP-39; a group is an organisation              at least two organisations are needed
    HPKE    MLKEM768_X25519, HKDF-SHA256, AES-256-GCM        wraps a share to an approver, then to an engine

Cryptography enforces the quorum: fewer organisations than the threshold cannot decrypt a file,
and neither can the host, a broker or an administrator. The post-quantum half of HPKE (RFC 9180 with X-Wing)
is there because weights stay valuable for years and a wrapped share can be recorded today.

CPython copies freely. `bytearray`s here are wiped when they are done with, and yet `bytes`, `str` (every
mnemonic) and the internals of libraries may keep copies until the process ends. Keys are therefore protected
by process isolation and a short process lifetime, not by the wiping.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, Self

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.mlkem import MLKEM768PrivateKey, MLKEM768PublicKey
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hpke import (
    AEAD,
    KDF,
    KEM,
    MLKEM768X25519PrivateKey,
    MLKEM768X25519PublicKey,
    Suite,
)

from mythos.errors import (
    CustodyError,
    InputError,
    MalformedError,
    QuorumSplitError,
)
from mythos.evidence.canonical_json import canonical, fields, integer, items, parse_canonical, text
from mythos.evidence.note import SigningKey, decode64, encode64
from mythos.units import Digest

HPKE_SUITE: Final = "MLKEM768_X25519-HKDF_SHA256-AES_256_GCM"
KEY: Final = 32
"""The length in bytes of a data key, and of a KEK."""

_MLKEM_SEED_BYTES: Final = 64
_MLKEM_PUBLIC_BYTES: Final = 1184
_X25519_BYTES: Final = 32
_NONCE_BYTES: Final = 12
_TAG_BYTES: Final = 16
_MAX_KEYRING_BYTES: Final = 1 << 24
_SUITE: Final = Suite(KEM.MLKEM768_X25519, KDF.HKDF_SHA256, AEAD.AES_256_GCM)
_PRIVATE_KEY_PREFIX: Final = "PRIVATE+HPKE+"


@dataclass(frozen=True, slots=True)
class HpkePublicKey:
    """A public key for wrapping: 1,184 bytes of ML-KEM-768, then 32 of X25519."""

    raw: bytes

    def __post_init__(self) -> None:
        if len(self.raw) != _MLKEM_PUBLIC_BYTES + _X25519_BYTES:
            raise MalformedError("not an HPKE key", expected="1216 bytes", found=f"{len(self.raw)}")

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read a public key from its base64."""
        return cls(decode64(text.strip(), what="HPKE key"))

    def __str__(self) -> str:
        return encode64(self.raw)

    def wrap(self, data: bytes | bytearray, info: bytes) -> bytes:
        """Encrypt to this key. Decryption needs the same `info`."""
        try:
            mlkem = MLKEM768PublicKey.from_public_bytes(self.raw[:_MLKEM_PUBLIC_BYTES])
            x25519 = X25519PublicKey.from_public_bytes(self.raw[_MLKEM_PUBLIC_BYTES:])
            return _SUITE.encrypt(data, MLKEM768X25519PublicKey(mlkem, x25519), info)
        except ValueError as error:
            raise MalformedError("not an HPKE key", found="not a valid ML-KEM key") from error


@dataclass(frozen=True, slots=True)
class HpkePrivateKey:
    """The private key that unwraps shares; never printed by `repr`."""

    raw: bytes = field(repr=False)

    def __post_init__(self) -> None:
        if len(self.raw) != _MLKEM_SEED_BYTES + _X25519_BYTES:
            raise MalformedError("not an HPKE private key", expected="a seed of 64 and a key of 32 bytes")

    @classmethod
    def generate(cls) -> Self:
        """Make a new random key."""
        mlkem_seed = MLKEM768PrivateKey.generate().private_bytes_raw()
        x25519_key = X25519PrivateKey.generate().private_bytes_raw()
        return cls(mlkem_seed + x25519_key)

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read `PRIVATE+HPKE+BASE64`, the text of a key file."""
        if not text.startswith(_PRIVATE_KEY_PREFIX):
            raise MalformedError("not an HPKE private key", expected=f"{_PRIVATE_KEY_PREFIX}BASE64")

        encoded = text.strip().removeprefix(_PRIVATE_KEY_PREFIX)
        return cls(decode64(encoded, what="HPKE private key"))

    def to_text(self) -> str:
        """Return the text of the key file, which must have the mode 0600."""
        return _PRIVATE_KEY_PREFIX + encode64(self.raw)

    def _halves(self) -> tuple[MLKEM768PrivateKey, X25519PrivateKey]:
        """Return the post-quantum and the classical half of this key."""
        return (
            MLKEM768PrivateKey.from_seed_bytes(self.raw[:_MLKEM_SEED_BYTES]),
            X25519PrivateKey.from_private_bytes(self.raw[_MLKEM_SEED_BYTES:]),
        )

    @property
    def public(self) -> HpkePublicKey:
        """The public key."""
        mlkem, x25519 = self._halves()
        mlkem_public = mlkem.public_key().public_bytes_raw()
        x25519_public = x25519.public_key().public_bytes_raw()
        return HpkePublicKey(mlkem_public + x25519_public)

    def open(self, wrapped: bytes, info: bytes) -> bytes:
        """Decrypt what was wrapped to this key under the same `info`.

        Raises:
            CustodyError: wrapped to another key, for another purpose, or changed.
        """
        try:
            return _SUITE.decrypt(wrapped, MLKEM768X25519PrivateKey(*self._halves()), info)
        except (InvalidTag, ValueError) as error:
            raise CustodyError(
                "a wrapped share cannot be decrypted",
                expected="a share wrapped to this key for this purpose",
                code="share_does_not_open",
            ) from error


@dataclass(frozen=True, slots=True)
class Keyring:
    """The data keys of one seal, wrapped by one KEK for one hub.

    `epoch` counts the KEKs of a seal: a new epoch re-wraps the data keys and leaves the sealed files alone.
    It does not take a data key away from a host that kept one; for that, seal again.
    """

    manifest: Digest
    hub: str
    epoch: int
    wrapped: tuple[tuple[str, bytes], ...]

    @classmethod
    def wrap(
        cls,
        deks: Mapping[str, bytes | bytearray],
        kek: bytes | bytearray,
        *,
        manifest: Digest,
        hub: str,
        epoch: int,
        random: Callable[[int], bytes] = os.urandom,
    ) -> Self:
        """Wrap data keys under `kek`; each is bound to the manifest, the hub, the epoch and its id."""
        cipher = AESGCM(kek)

        wrapped: list[tuple[str, bytes]] = []
        for dek_id, dek in sorted(deks.items()):
            nonce = random(_NONCE_BYTES)
            associated_data = _keyring_binding(manifest, hub, epoch, dek_id)
            ciphertext = cipher.encrypt(nonce, dek, associated_data)
            wrapped.append((dek_id, nonce + ciphertext))

        return cls(manifest, hub, epoch, tuple(wrapped))

    def open(self, kek: bytes | bytearray) -> dict[str, bytearray]:
        """Decrypt the data keys, and return them by their IDs. The caller wipes them after use.

        Raises:
            QuorumSplitError: another KEK, epoch, hub or manifest, or a changed keyring.
        """
        cipher = AESGCM(kek)

        deks: dict[str, bytearray] = {}
        for dek_id, wrapped in self.wrapped:
            nonce = wrapped[:_NONCE_BYTES]
            ciphertext = wrapped[_NONCE_BYTES:]
            associated_data = _keyring_binding(self.manifest, self.hub, self.epoch, dek_id)

            try:
                # The key is decrypted into a `bytearray`, because `bytes` cannot be wiped.
                dek = bytearray(len(ciphertext) - _TAG_BYTES)
                cipher.decrypt_into(nonce, ciphertext, associated_data, dek)
            except (InvalidTag, ValueError) as error:
                raise QuorumSplitError(
                    "the key does not decrypt this keyring",
                    expected=f"the key of epoch {self.epoch}",
                    found="another key or a changed keyring",
                ) from error

            deks[dek_id] = dek

        return deks

    def to_bytes(self) -> bytes:
        """Return the keyring's canonical JSON, as section 9 of the protocol specifies it."""
        keys = [{"dekId": dek_id, "wrapped": encode64(data)} for dek_id, data in self.wrapped]
        return canonical(
            {"v": 1, "manifest": str(self.manifest), "hub": self.hub, "epoch": self.epoch, "keys": keys}
        )

    @classmethod
    def parse(cls, data: bytes) -> Self:
        """Read a keyring's canonical JSON, and raise `MalformedError` for anything else."""
        try:
            parsed = parse_canonical(data, _MAX_KEYRING_BYTES)
            document = fields(parsed, "epoch", "hub", "keys", "manifest", "v", what="the keyring")

            if integer(document["v"], what="v") != 1:
                version = str(document["v"])[:20]
                raise MalformedError("the keyring has an unsupported version", expected="1", found=version)

            manifest = Digest.parse(text(document["manifest"], what="manifest"))
        except InputError as error:
            raise MalformedError("not a keyring", found=str(error)) from error

        key_items = items(document["keys"], what="keys")
        wrapped = tuple(_parse_wrapped_key(item) for item in key_items)
        hub = text(document["hub"], what="hub")
        epoch = integer(document["epoch"], what="epoch")

        return cls(manifest, hub, epoch, wrapped)


def _parse_wrapped_key(value: Any) -> tuple[str, bytes]:
    """Read one item of a keyring. Return the data key's ID, and its nonce followed by its ciphertext."""
    item = fields(value, "dekId", "wrapped", what="a wrapped key")

    wrapped = decode64(text(item["wrapped"], what="wrapped"))
    if len(wrapped) != _NONCE_BYTES + KEY + _TAG_BYTES:
        raise MalformedError("not a wrapped key", expected="60 bytes", found=f"{len(wrapped)}")

    return text(item["dekId"], what="dekId"), wrapped


def _keyring_binding(manifest: Digest, hub: str, epoch: int, dek_id: str) -> bytes:
    """Return the associated data that ties a wrapped data key to its place in one keyring."""
    return canonical({"manifest": str(manifest), "hub": hub, "epoch": epoch, "dekId": dek_id})


@dataclass(frozen=True, slots=True)
class KeyPair:
    """A signing key, and the HPKE key to which shares for it are wrapped."""

    key: SigningKey
    hpke: HpkePrivateKey
