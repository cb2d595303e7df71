"""Copies the small files of a pod's hub, such as its keys and directives, between memory and its database."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from mythos._base.files import file_versions, write_private
from mythos.home.backup import copy_file, files_of, make_folders
from mythos.home.party import WITNESSED_LOG_CACHE
from mythos.hub.policy.people import DECISIONS_LOGGED
from mythos.hub.storage.medium import Database

DATABASE: Final = "hub.db"
_UNSAVED: Final = frozenset({DATABASE, WITNESSED_LOG_CACHE})  # an empty stand-in, and a cache
_DECISIONS: Final = "directives/decisions/*.records"

_TABLES: Final = """
CREATE TABLE IF NOT EXISTS pod_files(name TEXT PRIMARY KEY, content BLOB NOT NULL);
CREATE TABLE IF NOT EXISTS pod_archive(name TEXT NOT NULL, content BLOB NOT NULL);
"""


class SavedFiles:
    """The files below one folder. Call one method at a time."""

    def __init__(self, folder: Path, database: Database) -> None:
        self._folder = folder
        self._database = database
        self._stored: dict[str, object] = {}
        database.execute(_TABLES)

    def restore(self) -> None:
        """Write the stored files into the folder."""
        for name, content in self._database.execute("SELECT name, content FROM pod_files"):
            path = self._folder / name
            make_folders(path.parent)
            write_private(path, content)
            self._stored[name] = file_versions(path)

    def store(self) -> None:
        """Store the files that have changed, and forget those that are gone."""
        self._archive_decisions()

        paths = files_of(self._folder, left_out=lambda path: path.name in _UNSAVED)
        versions = {str(path.relative_to(self._folder)): file_versions(path) for path in paths}

        for name in self._stored.keys() - versions.keys():
            self._database.execute("DELETE FROM pod_files WHERE name=?", (name,))
            del self._stored[name]

        for name, version in versions.items():
            if version != self._stored.get(name) and (content := self._read(name)) is not None:
                self._database.execute("REPLACE INTO pod_files VALUES(?,?)", (name, content))
                self._stored[name] = version

    def _read(self, name: str) -> bytes | None:
        """Return a file, or a database as of one moment; None if it was removed meanwhile."""
        copied = self._folder.with_name("copied")
        try:
            return copied.read_bytes() if copy_file(self._folder / name, copied) else None
        finally:
            copied.unlink(missing_ok=True)

    def _archive_decisions(self) -> None:
        """Move the decision records whose root is on its way to the log out of memory, for good."""
        logged = self._database.execute(
            "SELECT value FROM facts WHERE name=?", (DECISIONS_LOGGED,)
        ).fetchone()
        if logged is None:
            return

        for path in sorted(self._folder.glob(_DECISIONS)):
            if int(path.stem) <= int(logged[0]):
                name = str(path.relative_to(self._folder))
                self._database.execute("INSERT INTO pod_archive VALUES(?,?)", (name, path.read_bytes()))
                path.unlink()
