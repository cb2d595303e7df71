"""Load an approver's key pairs: each signing key, with the HPKE key to which its shares are encrypted."""

from __future__ import annotations

import os
from dataclasses import dataclass, field
from pathlib import Path

from mythos.custody.keys import HpkePrivateKey, KeyPair
from mythos.errors import InputError
from mythos.evidence.stores import read_key, read_secret
from mythos.home.keys import former_key_files
from mythos.home.layout import Home

_FileStates = set[tuple[str, int, int]]
"""The name, inode and time of change of some files. It differs once any is added, replaced or removed."""


def key_pairs(home: Home, party: str) -> list[KeyPair]:
    """Load a party's current pair of keys, followed by those that it has rotated, newest first.

    Former pairs are needed because a share stays encrypted to the key for which it was deposited. A
    signing key without an HPKE key is left out: only approvers have one, and nothing else holds shares.
    """
    current_path = home.key(party)
    former_paths = former_key_files(current_path)

    pairs: list[KeyPair] = []
    for signing_path in (current_path, *former_paths):
        hpke_path = signing_path.with_suffix(".hpke")
        if hpke_path.exists():
            pairs.append(KeyPair(read_key(signing_path), _read_hpke_key(hpke_path)))

    return pairs


def hpke_key(home: Home, party: str) -> HpkePrivateKey:
    """Load a party's HPKE key (mode 0600). If it is missing, the error says how to create it."""
    path = home.key(party).with_suffix(".hpke")
    if not path.exists():
        raise InputError(f"no HPKE key {path}", advice=f"Make it: mythos keys new --as {party} --hpke")

    return _read_hpke_key(path)


def _read_hpke_key(path: Path) -> HpkePrivateKey:
    """Read an HPKE key from its file, or through the key store that the file names."""
    return HpkePrivateKey.parse(read_secret(path).decode())


@dataclass(slots=True)
class KeyPairs:
    """A cache of a party's `key_pairs`, for a service that needs them several times in each request."""

    home: Home
    party: str

    # The files and their pairs are one value, so that a thread never sees one without the other.
    _cached: tuple[_FileStates, list[KeyPair]] | None = field(default=None, repr=False)

    def __call__(self) -> list[KeyPair]:
        """Return the pairs, reloaded if a key file changed. A PKCS#11 token must be present each time."""
        files = self._file_states()
        if self._cached is None or self._cached[0] != files:
            self._cached = (files, key_pairs(self.home, self.party))
        _, pairs = self._cached

        # Only a key in a key store (a `StoredKey`) has this attribute. Unlocking fails if its token is gone.
        store = getattr(pairs[0].key, "store", None) if pairs else None
        if store:
            store.unlock()

        return pairs

    def _file_states(self) -> _FileStates:
        """Return a value that changes whenever a file in the party's `keys` folder does. It reads none."""
        states: _FileStates = set()
        with os.scandir(self.home.path / self.party / "keys") as files:
            for file in files:
                if file.name.startswith(f"{self.party}."):
                    states.add((file.name, file.inode(), file.stat().st_ctime_ns))

        return states
