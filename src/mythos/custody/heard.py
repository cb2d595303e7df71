"""Store the revocations that a party has received but that are not in a witnessed checkpoint yet.

    revocations/LEAF.dsse     a signed revocation, with the same bytes as in the log

Every service that uses this data directory obeys a file here from its next decision on. No file is removed.
"""

from __future__ import annotations

from pathlib import Path

from mythos._base.files import private_folder, write_private
from mythos.evidence.merkle import leaf_hash


class PendingRevocations:
    """Signed revocations in a folder, or in memory only if there is none. Thread-safe."""

    def __init__(self, folder: Path | None = None) -> None:
        self._folder = folder
        self._by_file_name: dict[str, bytes] = {}

    def keep(self, data: bytes) -> None:
        """Store a revocation durably."""
        name = f"{leaf_hash(data).hex()}.dsse"
        self._by_file_name[name] = data

        # Protocol 6.4: a pending revocation is stored durably, so that it is obeyed after a restart.
        if self._folder is not None and not (self._folder / name).exists():
            write_private(private_folder(self._folder) / name, data)

    def all(self) -> list[bytes]:
        """Return every revocation, also those that another process has stored meanwhile."""
        if self._folder is not None:
            for path in self._folder.glob("*.dsse"):
                if path.name not in self._by_file_name:
                    self._by_file_name[path.name] = path.read_bytes()

        snapshot = self._by_file_name.copy()  # Another thread may add to the original.
        return [snapshot[name] for name in sorted(snapshot)]
