"""Verify a log directory, which holds a whole log as the static files of C2SP tlog-tiles.

checkpoint, witnessed     the newest checkpoint, and the newest that a quorum cosigned
tile/entries/…            the entries, in bundles of 256
tile/LEVEL/…              the hashes of every eighth level of the tree, in tiles of 256
"""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path
from typing import Final

from mythos.evidence.canonical_json import MAX_ENTRY
from mythos.evidence.merkle import TILE, split_hashes, tile_path, unpack
from mythos.evidence.note import MAX_NOTE
from mythos.evidence.oversight import Oversight
from mythos.evidence.policy import Policy
from mythos.evidence.prover import Tree
from mythos.evidence.verify_common import (
    admit_entries,
    check_signatures,
    check_whole_log,
    grant_statuses,
    parse_checkpoint,
    read_limited,
    refuse_supplied,
    require_policy,
    watch_acts,
)
from mythos.evidence.verify_report import Report
from mythos.proof_errors import InconsistentError

_TILE_HEIGHT: Final = 8
"""How many levels of the tree one level of tiles spans."""

_TILE_LEVELS: Final = 8
"""How many levels of tiles there can be, since the size of a tree has at most 63 bits."""

_MAX_TILE_BYTES: Final = TILE * (MAX_ENTRY + 2)
"""The size of a full bundle of the largest entries, each with its length in two bytes."""


def verify_directory(folder: Path, policy: Policy | None, now: int, supplied: Collection[str]) -> Report:
    """Check a log directory up to its newest checkpoint, or up to the witnessed one if that has no quorum.

    A running log publishes a checkpoint before its witnesses have cosigned it, so that is no fault.
    """

    def verify_up_to(checkpoint_file: Path) -> Report:
        report = Report("log")
        with report.checking("log"):
            refuse_supplied(supplied)
            _check_log(report, checkpoint_file, require_policy(policy), now)
        return report

    newest = verify_up_to(folder / "checkpoint")
    lacks_quorum = any(problem.code == "quorum" for problem in newest.problems)
    if lacks_quorum and (folder / "witnessed").exists():
        return verify_up_to(folder / "witnessed")
    return newest


def _check_log(report: Report, checkpoint_file: Path, policy: Policy, now: int) -> None:
    """Make every check of the log up to the checkpoint in this file, and write the results to the report."""
    folder = checkpoint_file.parent
    note, checkpoint = parse_checkpoint(report, read_limited(checkpoint_file, MAX_NOTE))

    # The files hold the log that the checkpoint describes.
    entries = read_entries(folder, checkpoint.size)
    tree = check_whole_log(entries, checkpoint)
    with report.checking("tiles"):
        check_tiles(folder, tree)

    # The right parties signed the entries and the checkpoint.
    admit_entries(report, policy, enumerate(entries))
    with report.checking("checkpoint"):
        check_signatures(report, note, checkpoint, policy, now)

    if report.verified:
        report.grants = grant_statuses(report)
        report.oversight = Oversight.of(watch_acts(report))


def read_entries(folder: Path, size: int) -> list[bytes]:
    """Read the first `size` entries from the bundles of a log directory."""
    entries: list[bytes] = []
    for start in range(0, size, TILE):
        entries += _read_tile(folder, None, start // TILE, size)
    return entries


def check_tiles(folder: Path, tree: Tree) -> None:
    """Check that every tile holds the hashes of the tree that was computed from the entries.

    A tile is a file of up to 256 hashes from every eighth level of the tree (C2SP tlog-tiles). Clients build
    proofs from tiles, so a log with the right entries and a wrong tile is still damaged.
    """
    for level in range(_TILE_LEVELS):
        tree_level = level * _TILE_HEIGHT
        level_size = tree.size >> tree_level

        for index, start in enumerate(range(0, level_size, TILE)):
            stored_hashes = _read_tile(folder, level, index, level_size)
            computed = tree.subtree(tree_level, start, start + len(stored_hashes))
            if b"".join(stored_hashes) != computed:
                raise InconsistentError("a tile and the entries differ", found=tile_path(level, index))


def _read_tile(folder: Path, level: int | None, index: int, level_size: int) -> list[bytes]:
    """Read the hashes of one tile, or with the level `None` the entries of one bundle.

    `level_size` is the number of items in the whole level. The last tile of a level is partial, but a log
    that has grown since may have replaced it with the full one.
    """
    width = min(TILE, level_size - index * TILE)

    for file_width in (width, TILE):
        name = tile_path(level, index, file_width)
        if not (folder / name).is_file():
            continue

        data = read_limited(folder / name, _MAX_TILE_BYTES)
        contents = unpack(data) if level is None else split_hashes(data)
        if len(contents) != file_width:
            raise InconsistentError(f"{name} is not whole", found=f"{len(contents)} of {file_width}")
        return contents[:width]

    raise InconsistentError("the log has a gap", expected=tile_path(level, index, width))
