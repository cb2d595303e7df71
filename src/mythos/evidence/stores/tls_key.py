"""Encrypt a home's `tls/tls.key` and `tls/issuer.key` under a random password that a party's store wraps.

OpenSSL loads a key only from a file, so the key remains a file, in encrypted PKCS#8.
"""

from __future__ import annotations

import logging
import secrets
from pathlib import Path
from typing import Final

from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization

from mythos._base.files import write_private
from mythos.evidence import stores
from mythos.evidence.stores import keystore

_LOG: Final = logging.getLogger(__name__)


def password(folder: Path) -> bytes:
    """Unwrap the password of the key in a home's folder `tls`; empty if no party there has one."""
    path = min(folder.parent.glob(f"*/{keystore.TLS_PASSWORD}"), default=None)
    return stores.read_secret(path) if path else b""


def encrypt(folder: Path, party: Path) -> None:
    """Encrypt the plain keys in `folder`, for a party that has a store. Warn if one stays plain."""
    for name in ("tls.key", "issuer.key"):
        path = folder / name
        try:
            _encrypt_file(path, party)
        except (OSError, ValueError, UnsupportedAlgorithm) as error:
            _LOG.warning("%s stays outside the store: %s", path, error)


def _encrypt_file(path: Path, party: Path) -> None:
    """Encrypt one key in its place, unless it is absent or encrypted already."""
    if not path.exists():
        return
    pem = path.read_bytes()
    if b"ENCRYPTED" in pem:
        return
    if path.is_symlink():
        raise ValueError("it is a link, and the file that it leads to would stay plain")
    key = serialization.load_pem_private_key(pem, None)

    folder = path.parent
    if not password(folder):
        keystore.write_secret(party / keystore.TLS_PASSWORD, secrets.token_hex(32).encode())

    encryption = serialization.BestAvailableEncryption(password(folder))
    encrypted = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, encryption)
    write_private(path, encrypted)
