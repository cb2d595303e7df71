"""Turns the snapshot on a pod's disk of the first format into a database on encrypted blocks."""

from __future__ import annotations

import contextlib
import shutil
from functools import partial
from pathlib import Path

from mythos._base.databases import connect
from mythos._base.files import write_private
from mythos.custody.pod.blocks import BLOCK, Blocks
from mythos.custody.pod.snapshots import files_in
from mythos.home.backup import make_folders
from mythos.hub.server import transcript_key
from mythos.hub.storage import segments
from mythos.hub.storage.receipts import Vault
from mythos.operations.pod.saved_files import DATABASE
from mythos.operations.pod.volume import Volume


def unpack(snapshot: bytearray, folder: Path) -> None:
    """Write a snapshot's files into a folder, and empty the snapshot to free its memory."""
    for name, content in files_in(snapshot):
        make_folders((folder / name).parent)
        with content:
            write_private(folder / name, content)  # pyright: ignore[reportArgumentType] (a copy may not fit)
    snapshot.clear()


def move_database(folder: Path, blocks: Blocks) -> None:
    """Move the folder's hub.db, if it has one, to the blocks."""
    path = folder / DATABASE
    if not path.exists():
        return

    with contextlib.closing(connect(path)) as database:
        database.execute("PRAGMA journal_mode=DELETE")  # the file says whether it has a write-ahead log
        if database.execute("PRAGMA page_size").fetchone() != (BLOCK,):
            database.execute(f"PRAGMA page_size={BLOCK}")
            database.execute("VACUUM")

    with path.open("rb") as file:
        for number, page in enumerate(iter(partial(file.read, BLOCK), b"")):
            blocks.write(number, page)
    path.unlink()


def move_requests(folder: Path, volume: Volume) -> None:
    """Move the large requests whose transcripts are still kept from their files to the volume."""
    requests = folder / segments.FOLDER
    if not requests.exists():
        return

    database = volume.connect()
    vault = Vault(transcript_key(folder))
    for (receipt,) in database.execute("SELECT id FROM receipts WHERE transcript IS NOT NULL"):
        [locked] = database.execute("SELECT transcript FROM receipts WHERE id=?", (receipt,)).fetchone()
        location = vault.unlock(receipt, locked).get("stored")
        if location and (encrypted := segments.read_encrypted(requests, location)):
            volume.add_encrypted(receipt, encrypted)

    shutil.rmtree(requests)
