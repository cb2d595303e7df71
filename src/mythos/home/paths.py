"""Where a data directory keeps what. `layout.Home` adds what needs its settings and its peers."""

from __future__ import annotations

import hashlib
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from mythos._base.files import private_folder, write_atomic
from mythos.errors import HomeError

FORMAT: Final = 1
"""The version of a home's file layout. A home without a `format` file is version 1."""

DEFAULT_PORT: Final = 8642

_MAX_RUNTIME_BASE_CHARACTERS: Final = 40
"""A longer XDG_RUNTIME_DIR leaves too little of a socket's path for the socket's name."""


@dataclass(frozen=True, slots=True)
class HomePaths:
    """A data directory, with one subfolder for each party, the log, the trust policy and the cache."""

    path: Path

    def party(self, name: str) -> Path:
        """Return the private folder of a party. It is made on first use, with the mode 0700."""
        private_folder(self.path)

        # By this file, `open_home` notices a layout that its release cannot read.
        format_file = self.path / "format"
        if not format_file.exists():
            write_atomic(format_file, f"{FORMAT}\n".encode())

        return private_folder(self.path / name)

    def key(self, party: str, name: str | None = None) -> Path:
        """Return the file of a party's signing key. `name` chooses among several keys of one party."""
        keys_folder = private_folder(self.party(party) / "keys")
        return keys_folder / f"{name or party}.key"

    @property
    def runtime(self) -> Path:
        """A private folder with a short path, for sockets: a Unix socket's path has at most 107 bytes."""
        # The tag keeps the sockets of one user's homes apart.
        resolved_path = str(self.path.resolve())
        home_tag = hashlib.sha256(resolved_path.encode()).hexdigest()[:10]

        base = os.environ.get("XDG_RUNTIME_DIR", "")
        if base and len(base) < _MAX_RUNTIME_BASE_CHARACTERS and Path(base).is_dir():
            return private_folder(Path(base) / f"mythos-{home_tag}")

        # Anybody can make a folder of this name in /tmp first, and its mode would not keep root out.
        folder = private_folder(Path(f"/tmp/mythos-{os.getuid()}-{home_tag}"))  # noqa: S108
        if folder.lstat().st_uid != os.getuid():
            raise HomeError(
                f"{folder} belongs to another user, who could replace the sockets in it",
                advice="Remove it, or set XDG_RUNTIME_DIR to a folder of your own.",
            )

        return folder

    def socket(self, service: str) -> str:
        """Return the address of a service for which the trust root names no host."""
        return f"unix:{self.runtime / service}.sock"

    @property
    def policy(self) -> Path:
        """The trust policy file: the keys that this home trusts."""
        return self.path / "trust.policy"

    @property
    def unpublished_root(self) -> Path:
        """The first trust root, from this home's signature until its release service sees it in the log."""
        return self.path / "unpublished-root.dsse"

    @property
    def tls(self) -> Path:
        """The folder with the certificates for TLS between parties."""
        return self.path.absolute() / "tls"

    @property
    def log(self) -> Path:
        """The log's folder."""
        return private_folder(private_folder(self.path) / "log")

    @property
    def cache(self) -> Path:
        """The owner's cache of downloaded models, by digest. The host never uses it."""
        return private_folder(private_folder(self.path) / "cache")
