"""Read and write a party's keys: plain files, files under a passphrase, or keys in a PKCS#11 token.

    PARTY/keys/stores.json    the party's stores; new keys go to the first. If absent, keys are plain files
    {"stored": ID, "key": …, "handle": …}    a signing key's file: its public half, and where the store has it
    {"stored": ID, "key": …, "data": …}      any other secret, encrypted under a key that the store wraps

Every file names its store, so a party still works if a move between stores is interrupted. This module reads
plain files. The code of the stores is imported only to read a file that names one, or to write a key.
"""

from __future__ import annotations

import contextlib
from collections.abc import Generator
from pathlib import Path
from typing import Final

from cryptography.exceptions import InvalidTag

from mythos._base.files import read_private
from mythos.errors import FormatError, MalformedError, MythosError
from mythos.evidence.note import SigningKey

LARGEST: Final = 1 << 24
"""The size of the largest secret that is read, in bytes."""

STORED: Final = b'{"stored": '
"""How a file begins if it names a store."""


def read_key(path: Path, *, unlock: bool = False) -> SigningKey:
    """Load a signing key. Its store is unlocked at the first signature, or at once with `unlock`.

    A store keeps the key under a passphrase or in a PKCS#11 token, and the file then only names it. A process
    whose keys are plain files never imports the code of the stores.
    """
    data = read_private(path)
    if data.startswith(STORED):
        from mythos.evidence.stores.keystore import stored_key

        return stored_key(path, data, unlock=unlock)

    # Earlier releases report a damaged plain key with the error code `malformed`, so that code stays.
    with undamaged(path, MalformedError):
        return SigningKey.parse(data.decode())


def read_secret(path: Path) -> bytes:
    """Read a secret other than a signing key, which its store unwraps if it has one."""
    data = read_private(path, limit=LARGEST)
    if data.startswith(STORED):
        from mythos.evidence.stores.keystore import stored_secret

        return stored_secret(path, data)
    return data


def secret_of(key: SigningKey) -> bytes:
    """Return 32 bytes that only the holder of a key knows.

    The hub derives its tenants' pseudonyms and its cache salts from them. A key in a store may not reveal
    its seed, so it has a `secret` that it derives from a signature.
    """
    return getattr(key, "secret", None) or key.seed


def is_signing_key(path: Path) -> bool:
    """Tell whether a file holds or names a signing key. Other secrets have the suffix `.key` too."""
    data = read_private(path)
    if data.startswith(STORED):
        # Only a signing key's file has this field, which says where the store has the key.
        return b'"handle"' in data
    return data.startswith(b"PRIVATE+KEY+")


@contextlib.contextmanager
def undamaged(path: Path, error: type[MythosError] = FormatError) -> Generator[None]:
    """Turn a parse error into one that names the file. The cause is dropped, since it may quote a key."""
    try:
        yield
    except (ValueError, KeyError, TypeError, InvalidTag, MalformedError):
        raise error(f"{path} is damaged", advice="Restore it from a backup.") from None
