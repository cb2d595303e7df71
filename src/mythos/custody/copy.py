"""Copy a sealed folder segment by segment, resuming an interrupted copy and repairing a damaged one.

Each segment is compared with its digest before it is kept (`seal.segments`, checked against the roots in
seal.json), so it does not matter what an earlier copy left or what a mirror sends. seal.json comes last:
until then there is no sealed folder. A seal without such digests is copied file by file.
"""

from __future__ import annotations

import itertools
import os
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final

from mythos._base.disk import require_room, sole_writer
from mythos._base.files import sync_folder, write_atomic
from mythos._base.parallel import map_ahead
from mythos.custody.integrity import Segment, hash_segments, read_segments, segments_of
from mythos.custody.sealed import (
    LEAF,
    LIMIT,
    MANIFEST,
    SEGMENTS,
    SUFFIX,
    SealedFile,
    SealManifest,
    segment_hash,
)
from mythos.custody.sources import PatientSource, Source
from mythos.custody.stream import SEGMENT
from mythos.errors import InputError, SealError
from mythos.evidence.merkle import root as merkle_root
from mythos.units import Bytes, Digest

Progress = Callable[[int, int], None]

_TRIES: Final = 3
"""How often a segment that arrives damaged is read, before the source's own copy is taken for damaged."""


@dataclass(frozen=True, slots=True)
class CopyResult:
    """The result of a copy: bytes that were already present, and bytes read from the source."""

    manifest: SealManifest
    kept: Bytes
    read: Bytes


def copy(
    source: Source,
    target: Path,
    *,
    manifest: Digest | None = None,
    jobs: int = 4,
    progress: Progress | None = None,
) -> CopyResult:
    """Copy a sealed folder, or what is missing or damaged of it.

    Args:
        source: where to copy from.
        target: the folder; what an earlier copy left there is used.
        manifest: the digest of seal.json that is expected, as a grant names it.
        jobs: how many segments are read at a time.
        progress: called with the bytes done and the total.

    Raises:
        SealError: the source has a different seal (`other_seal`), or sends other bytes than were sealed
            (`segment_differs`); correct segments are kept.
        InputError: the target holds another seal.
        MachineError: the target's disk has too little room; nothing was copied.
        NetworkError: the source refuses, or has not answered for `sources.PATIENCE` seconds.
    """
    patient = PatientSource(source)
    data = _read_whole(patient, MANIFEST, LIMIT + 1)
    if data is None:
        raise SealError("there is no sealed folder", expected=MANIFEST, code="seal_missing")
    seal = SealManifest.parse(data)
    with sole_writer(target):
        _check_target(seal, data, target, manifest)

        count = sum(file.layout.segments for file in seal.files)
        _check_room(seal, target, len(data) + count * LEAF)
        digests = read_segments(seal, _read_whole(patient, SEGMENTS, count * LEAF))
        digests |= _complete_files([file for file in seal.files if file.path not in digests], target)

        leaves, read = _copy_files(patient, target, seal, digests, jobs, progress)
        write_atomic(target / SEGMENTS, leaves)
        write_atomic(target / MANIFEST, data)
        sync_folder(target)
    return CopyResult(seal, Bytes(seal.sealed_bytes - read), Bytes(read))


def _read_whole(source: Source, name: str, limit: int) -> bytes | None:
    """Read up to `limit` bytes of a file, in requests that are no larger than those for segments."""
    pieces: list[bytes] = []
    for start in range(0, limit, SEGMENT):
        piece = source.read(name, start, min(SEGMENT, limit - start))
        if piece is None:
            return None
        pieces.append(piece)
        if len(piece) < SEGMENT:
            break
    return b"".join(pieces)


def _check_target(seal: SealManifest, data: bytes, target: Path, expected: Digest | None) -> None:
    if expected is not None and seal.digest != expected:
        raise SealError(
            "the source contains a different seal",
            expected=str(expected),
            found=str(seal.digest),
            code="other_seal",
        )

    path = target / MANIFEST
    if path.exists() and not data.startswith(path.read_bytes()):  # another tool may have copied only half
        raise InputError(f"{target} holds another seal", advice="Choose another folder.")


def _check_room(seal: SealManifest, target: Path, side_files: int) -> None:
    needed = side_files
    for file in seal.files:
        path = file.within(target)
        present = path.stat().st_size if path.exists() else 0
        needed += max(0, file.sealed_bytes - present)

    require_room(target, needed, "the sealed model")


def _complete_files(files: Sequence[SealedFile], target: Path) -> dict[str, list[bytes]]:
    """Return the segment digests of those files that the target already has undamaged."""
    present = [file for file in files if file.within(target).is_file()]
    return {
        file.path: leaves
        for file, leaves in hash_segments(present, target)
        if merkle_root(leaves) == file.ciphertext_root.value
    }


def _copy_files(
    source: PatientSource,
    target: Path,
    seal: SealManifest,
    digests: Mapping[str, Sequence[bytes]],
    jobs: int,
    progress: Progress | None,
) -> tuple[bytes, int]:
    """Complete or repair every file. Return the contents of seal.segments and the number of bytes read."""
    for folder in {file.within(target).parent for file in seal.files}:
        folder.mkdir(parents=True, exist_ok=True)

    total = int(seal.sealed_bytes)
    all_leaves: list[bytes] = []
    done = read = 0
    pool = ThreadPoolExecutor(jobs)
    try:
        results = map_ahead(pool, partial(_copy_segment, source, target, digests), segments_of(seal.files))
        for file in seal.files:
            leaves: list[bytes] = []
            for segment, leaf, was_read in itertools.islice(results, file.layout.segments):
                leaves.append(leaf)
                done += segment.length
                read += segment.length if was_read else 0
                if progress is not None:
                    progress(done, total)
            _finish(file, target, leaves)
            all_leaves += leaves
    finally:
        source.stop()
        pool.shutdown(cancel_futures=True)
    return b"".join(all_leaves), read


def _copy_segment(
    source: Source, target: Path, digests: Mapping[str, Sequence[bytes]], segment: Segment
) -> tuple[Segment, bytes, bool]:
    """Bring a segment unless it is there. Also return its digest, and whether the source was read."""
    file = segment.file
    expected = digests[file.path][segment.index] if file.path in digests else None

    descriptor = os.open(file.within(target), os.O_RDWR | os.O_CREAT | os.O_CLOEXEC | os.O_NOFOLLOW, 0o644)
    try:
        if expected and segment_hash(os.pread(descriptor, segment.length, segment.start)) == expected:
            return segment, expected, False

        data, leaf = _fetch(source, segment, expected)
        if os.pwrite(descriptor, data, segment.start) != segment.length:
            raise OSError("could not write all bytes to the disk")
        return segment, leaf, True
    finally:
        os.close(descriptor)


def _fetch(source: Source, segment: Segment, expected: bytes | None) -> tuple[bytes, bytes]:
    for _ in range(_TRIES):
        data = source.read(segment.file.path + SUFFIX, segment.start, segment.length) or b""
        leaf = segment_hash(data)
        if len(data) == segment.length and expected in {None, leaf}:
            return data, leaf
    raise _differs(segment.file, f"segment {segment.index} of {segment.file.layout.segments}")


def _finish(file: SealedFile, target: Path, leaves: list[bytes]) -> None:
    if merkle_root(leaves) != file.ciphertext_root.value:
        raise _differs(file, "the whole file")

    descriptor = os.open(file.within(target), os.O_RDWR | os.O_CLOEXEC | os.O_NOFOLLOW)
    try:
        os.ftruncate(descriptor, file.sealed_bytes)
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _differs(file: SealedFile, which: str) -> SealError:
    return SealError(
        f"{file.path}: the bytes from the source differ from those that were sealed",
        found=which,
        code="segment_differs",
        advice="The correct segments were kept. Copy the rest from another source.",
    )
