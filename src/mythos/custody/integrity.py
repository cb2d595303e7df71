"""Check a sealed folder against its manifest without any key, down to the damaged segment."""

from __future__ import annotations

import itertools
import os
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final

from mythos._base.parallel import map_ahead
from mythos._base.resources import cores
from mythos.custody.sealed import (
    LEAF,
    MANIFEST,
    SEGMENTS,
    SUFFIX,
    SealedFile,
    SealManifest,
    read_manifest,
    segment_hash,
)
from mythos.custody.stream import HEADER
from mythos.evidence.merkle import root as merkle_root
from mythos.weights.manifest import Progress

_SHOWN: Final = 20
_READING: Final = os.O_RDONLY | os.O_CLOEXEC | os.O_NOFOLLOW | os.O_NONBLOCK


@dataclass(frozen=True, slots=True)
class Segment:
    """The bytes of a sealed file that one leaf of its hash tree covers."""

    file: SealedFile
    index: int
    start: int
    length: int


def segments_of(files: Iterable[SealedFile]) -> Iterator[Segment]:
    """Yield the segments of these files in order."""
    for file in files:
        for index, start in enumerate(range(0, file.sealed_bytes, file.segment_bytes)):
            yield Segment(file, index, start, min(file.segment_bytes, file.sealed_bytes - start))


def hash_segments(
    files: Sequence[SealedFile], folder: Path, progress: Progress | None = None
) -> Iterator[tuple[SealedFile, list[bytes]]]:
    """Yield each file with the digests of the segments that the folder holds, computed on all cores."""
    total = sum(file.sealed_bytes for file in files)
    done = 0
    pool = ThreadPoolExecutor(2 * cores())  # threads also wait for the disk
    try:
        results = map_ahead(pool, partial(_hash_segment, folder), segments_of(files))
        for file in files:
            leaves: list[bytes] = []
            for leaf, length in itertools.islice(results, file.layout.segments):
                leaves.append(leaf)
                done += length
                if progress is not None:
                    progress(done, total)
            yield file, leaves
    finally:
        pool.shutdown(cancel_futures=True)


def _hash_segment(folder: Path, segment: Segment) -> tuple[bytes, int]:
    descriptor = os.open(segment.file.within(folder), _READING)
    try:
        return segment_hash(os.pread(descriptor, segment.length, segment.start)), segment.length
    finally:
        os.close(descriptor)


def read_segments(manifest: SealManifest, data: bytes | None) -> dict[str, list[bytes]]:
    """Return the segment digests of each file for which they match the manifest's root.

    Args:
        manifest: what they must fit.
        data: seal.segments: 32 bytes for each segment, file after file; None where there is none.
    """
    by_path = dict[str, list[bytes]]()
    at = 0
    for file in manifest.files:
        end = at + LEAF * file.layout.segments
        digests = [(data or b"")[place : place + LEAF] for place in range(at, end, LEAF)]
        if merkle_root(digests) == file.ciphertext_root.value:
            by_path[file.path] = digests
        at = end
    return by_path


@dataclass(frozen=True, slots=True)
class SealProblem:
    """One thing that is wrong with a sealed folder."""

    code: str
    message: str
    where: str


def check(folder: Path, *, progress: Progress | None = None) -> tuple[SealManifest, tuple[SealProblem, ...]]:
    """Check everything that needs no key: the manifest, sizes, headers and every ciphertext segment.

    Args:
        folder: the sealed folder.
        progress: called with the bytes done and the total.

    Raises:
        SealError: there is no manifest, or it is wrong in itself.
    """
    manifest = read_manifest(folder)
    segments_path = folder / SEGMENTS
    digests = read_segments(manifest, segments_path.read_bytes() if segments_path.is_file() else None)

    headers: dict[bytes, str] = {}
    by_file = {file.path: list(_check_size_and_header(file, folder, headers)) for file in manifest.files}
    complete = [
        file
        for file in manifest.files
        if not any(problem.code in {"missing", "size"} for problem in by_file[file.path])
    ]
    for file, leaves in hash_segments(complete, folder, progress):
        by_file[file.path] += _check_leaves(file, leaves, digests.get(file.path, ()))

    problems = [problem for of_file in by_file.values() for problem in of_file]
    listed = {MANIFEST, SEGMENTS} | {f.path + SUFFIX for f in manifest.files}
    for path in _walk(folder):
        name = path.relative_to(folder).as_posix()
        if path.is_symlink():
            problems.append(SealProblem("symlink", "a symbolic link in place of a file", name))
        elif name not in listed:
            problems.append(SealProblem("unlisted", "the manifest does not list this file", name))
    return manifest, tuple(problems)


def _check_size_and_header(
    file: SealedFile, folder: Path, headers: dict[bytes, str]
) -> Iterator[SealProblem]:
    try:
        descriptor = os.open(file.within(folder), _READING)
        try:
            size = os.fstat(descriptor).st_size
            header = os.pread(descriptor, HEADER, 0)
        finally:
            os.close(descriptor)
    except OSError as error:
        yield SealProblem("missing", error.strerror or str(error), file.path)
        return

    if size != file.sealed_bytes:
        yield SealProblem("size", f"expected {file.sealed_bytes} bytes, found {size}", file.path)
        return
    if header[:1] != bytes([HEADER]):
        yield SealProblem("header", "not the header of a sealed file", file.path)
    if header[1:] in headers:
        yield SealProblem("salt_reused", f"the same salt as {headers[header[1:]]}", file.path)
    headers[header[1:]] = file.path


def _check_leaves(file: SealedFile, leaves: list[bytes], digests: Sequence[bytes]) -> Iterator[SealProblem]:
    if merkle_root(leaves) != file.ciphertext_root.value:
        wrong = [str(at) for at, digest in enumerate(digests) if leaves[at] != digest]
        which = f": segment {', '.join(wrong[:_SHOWN])} of {len(leaves)}" if wrong else ""
        yield SealProblem("ciphertext", f"the ciphertext is not the one that was sealed{which}", file.path)


def _walk(folder: Path) -> Iterator[Path]:
    for root, folders, names in os.walk(folder):
        for name in sorted([*names, *(d for d in folders if (Path(root) / d).is_symlink())]):
            yield Path(root) / name
