"""Keys in files, encrypted under a key that Argon2id derives from a passphrase."""

from __future__ import annotations

import os
import unicodedata
from dataclasses import dataclass, field
from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.kdf.argon2 import Argon2id

from mythos.errors import InputError
from mythos.evidence.stores.base import KEY_BYTES, StoreAddress, decrypt, encrypt

_SALT_BYTES: Final = 16
_MIN_PASSPHRASE_LENGTH: Final = 12
"""Anyone with a backup can guess offline without a lockout, so a passphrase must be longer than a PIN."""


@dataclass(slots=True)
class Passphrase:
    """A `Store`. `kept` is the salt and an encrypted empty message, which detects a wrong passphrase."""

    address: StoreAddress
    kept: bytes = b""
    _key: bytes = field(default=b"", repr=False)

    def create(self) -> bytes:
        """Derive a key under a new salt."""
        passphrase = self.address.pin(new=True)
        if len(passphrase) < _MIN_PASSPHRASE_LENGTH:
            raise InputError(
                "the passphrase is too short", expected=f"at least {_MIN_PASSPHRASE_LENGTH} characters"
            )

        salt = os.urandom(_SALT_BYTES)
        self._key = _derive_key(passphrase, salt)
        self.kept = salt + encrypt(self._key, b"")
        return self.kept

    def unlock(self) -> None:
        """Derive the key, once in a process."""
        if self._key:
            return

        salt = self.kept[:_SALT_BYTES]
        empty_message = self.kept[_SALT_BYTES:]
        key = _derive_key(self.address.pin(), salt)
        try:
            decrypt(key, empty_message)
        except InvalidTag:
            raise self.address.refused("the passphrase of the keys is wrong") from None

        self._key = key

    def wrap(self, key: bytes) -> bytes:
        """Encrypt a key."""
        self.unlock()
        return encrypt(self._key, key)

    def unwrap(self, wrapped: bytes) -> bytes:
        """Decrypt a key."""
        self.unlock()
        return decrypt(self._key, wrapped)

    def keep(self, name: str, seed: bytes | None) -> tuple[bytes, bytes]:  # noqa: ARG002 (a token's label)
        """Wrap a signing key; the wrapped key is its handle."""
        seed = seed or os.urandom(KEY_BYTES)
        public = Ed25519PrivateKey.from_private_bytes(seed).public_key()
        return public.public_bytes_raw(), self.wrap(seed)

    def sign(self, handle: bytes, message: bytes) -> bytes:
        """Sign in this process."""
        return Ed25519PrivateKey.from_private_bytes(self.unwrap(handle)).sign(message)

    def export(self, handle: bytes) -> bytes:
        """Unwrap a signing key."""
        return self.unwrap(handle)


def _derive_key(passphrase: str, salt: bytes) -> bytes:
    """Derive the wrapping key, with the second setting that RFC 9106 recommends in section 4."""
    # Keyboards encode the same letters in different ways.
    normalised = unicodedata.normalize("NFKC", passphrase)

    argon2 = Argon2id(salt=salt, length=KEY_BYTES, iterations=3, lanes=4, memory_cost=64 * 1024)
    return argon2.derive(normalised.encode())
