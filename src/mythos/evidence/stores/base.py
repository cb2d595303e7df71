"""The interface of a key store, the parser of its URI (RFC 7512), and the input of its PIN or passphrase."""

from __future__ import annotations

import getpass
import os
import re
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, Protocol
from urllib.parse import unquote

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from mythos._base.files import read_private
from mythos.errors import HomeError, InputError

NONCE: Final = 12
"""The length of an AES-GCM nonce, in bytes."""

KEY_BYTES: Final = 32
"""The length of an AES-256 key, and of an Ed25519 key or seed."""

_MAX_PIN_FILE_BYTES: Final = 4096
_ALLOWED_ATTRIBUTES: Final = {
    "passphrase": {"pin-source"},
    "pkcs11": {"token", "serial", "model", "manufacturer", "module-path", "pin-source"},
}
_URI_FORMS: Final = (
    "passphrase[?pin-source=/FILE] or pkcs11:token=LABEL?module-path=/LIBRARY[&pin-source=/FILE]"
)


class Store(Protocol):
    """Signs with a party's keys and wraps its secrets. A handle names a signing key and is not secret."""

    def create(self) -> bytes:
        """Make the wrapping key of a new store; return the data needed to unlock the store later."""
        ...

    def unlock(self) -> None:
        """Get the PIN or passphrase and check it, unless the store is unlocked already."""

    def wrap(self, key: bytes) -> bytes:
        """Encrypt a key of 32 bytes."""
        ...

    def unwrap(self, wrapped: bytes) -> bytes:
        """Decrypt a key. Raises `InvalidTag` if it was altered."""
        ...

    def keep(self, name: str, seed: bytes | None) -> tuple[bytes, bytes]:
        """Import an Ed25519 key, or generate one; return its public key and its handle."""
        ...

    def sign(self, handle: bytes, message: bytes) -> bytes:
        """Sign with Ed25519."""
        ...

    def export(self, handle: bytes) -> bytes | None:
        """Return a signing key's seed, or None if it cannot leave the store."""


@dataclass(slots=True)
class StoreAddress:
    """A store's kind and attributes, and the PIN once somebody has typed it."""

    kind: str
    attributes: dict[str, str]
    _typed_pin: str = field(default="", repr=False)

    @classmethod
    def parse(cls, uri: str) -> StoreAddress:
        """Read a store's URI. No error quotes it: it may contain a PIN by mistake."""
        kind, attributes = _split_uri(uri)
        if "pin-value" in attributes:
            raise InputError(
                "a PIN among a command's arguments is visible to other users",
                advice="Change it, and name a file with pin-source, or leave it out to be asked.",
                code="pin_in_arguments",
            )
        if "pin-source" in attributes:
            attributes["pin-source"] = re.sub("^file:(//)?", "", attributes["pin-source"])

        if not _is_valid_address(kind, attributes):
            raise InputError("not the address of a key store", expected=_URI_FORMS)
        return cls(kind, attributes)

    def __str__(self) -> str:
        return f"the token {self.attributes['token']}" if self.kind == "pkcs11" else "a passphrase"

    def pin(self, *, new: bool = False) -> str:
        """Read the PIN or passphrase from its file, or else prompt for it (twice if it is `new`)."""
        # Unlike `Path.exists`, this is also false where the file's folder is closed to this user.
        source = self.attributes.get("pin-source")
        if source and os.path.exists(source):  # noqa: PTH110
            data = read_private(Path(source), limit=_MAX_PIN_FILE_BYTES)
            return data.decode("utf-8-sig", "replace").rstrip("\r\n")

        if not self._typed_pin:
            self._typed_pin = self._prompt(new=new)
        return self._typed_pin

    def _prompt(self, *, new: bool) -> str:
        """Ask for the PIN or passphrase at the terminal."""
        what = f"PIN of {self}" if self.kind == "pkcs11" else "passphrase of the keys"
        if not _has_terminal():
            source = self.attributes.get("pin-source")
            raise HomeError(
                f"the {what} is needed, and there is no terminal to ask at",
                found=f"no file {source}" if source else "",
                advice="Keep it in a file of mode 0600: mythos keys store '…pin-source=/FILE'",
                code="pin_needed",
            )

        typed = getpass.getpass(f"New {what}: " if new else f"The {what}: ")
        if new and typed != getpass.getpass("Once more: "):
            raise InputError("the two passphrases differ")
        return typed

    def refused(self, message: str) -> HomeError:
        """Return the error for a PIN or passphrase that was not accepted."""
        source = self.attributes.get("pin-source")
        return HomeError(message, advice=f"Correct {source}." if source else "", code="wrong_pin")


def _split_uri(uri: str) -> tuple[str, dict[str, str]]:
    """Return the scheme of a URI, and the attributes of its path and its query together."""
    kind, *rest = re.split("[:?]", uri, maxsplit=1)

    attributes: dict[str, str] = {}
    for attribute in re.split("[;?&]", "".join(rest)):
        if attribute:
            name, _, value = attribute.partition("=")
            attributes[name] = unquote(value)

    return kind, attributes


def _is_valid_address(kind: str, attributes: dict[str, str]) -> bool:
    """Tell whether these attributes are the right ones for this kind of store, with absolute paths."""
    if kind not in _ALLOWED_ATTRIBUTES or attributes.keys() - _ALLOWED_ATTRIBUTES[kind]:
        return False

    paths = [attributes[name] for name in ("module-path", "pin-source") if name in attributes]
    if not all(path.startswith("/") for path in paths):
        return False

    if kind == "pkcs11":
        return bool(attributes.get("token") and attributes.get("module-path"))
    return True


def _has_terminal() -> bool:
    """Tell whether this process may prompt. A background job would be stopped if it read from a terminal."""
    try:
        return os.tcgetpgrp(sys.stdin.fileno()) == os.getpgrp()
    except (OSError, ValueError, AttributeError):
        return False


def encrypt(key: bytes, data: bytes) -> bytes:
    """Encrypt with AES-256-GCM; the nonce comes first."""
    nonce = os.urandom(NONCE)
    return nonce + AESGCM(key).encrypt(nonce, data, None)


def decrypt(key: bytes, data: bytes) -> bytes:
    """Undo `encrypt`. Raises `InvalidTag` for another key or altered data."""
    return AESGCM(key).decrypt(data[:NONCE], data[NONCE:], None)
