"""Seal a model: encrypt its files into a new folder, with a manifest.

The digest of the weights is bound into every key, so it must be known first. Sealing then reads each byte
once, and checks that digest as it goes. It works in a folder beside the target and renames it at the end, so
an interrupted seal leaves nothing that looks finished.

`mythos.custody.reader` decrypts the result.
"""

from __future__ import annotations

import errno
import os
import shutil
from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Final

from mythos._base.disk import require_room, sole_writer
from mythos._base.files import sync_folder
from mythos.custody.encrypt import FileEncryption, write_all
from mythos.custody.memory import wipe as wipe  # release 0.2.0 offered it under this module
from mythos.custody.plaintext import PlainFile, plain_files, run_passes
from mythos.custody.sealed import (
    ANY_HUB,
    DATA_KEYS,
    LEAF,
    MANIFEST,
    SEGMENTS,
    SUFFIX,
    SealedFile,
    SealManifest,
    binding,
    read_manifest,
)
from mythos.custody.stream import (
    KEY,
    SEGMENT,
    Layout,
    SegmentCipher,
    commitment,
    new_header,
)
from mythos.errors import InputError, MachineError, WeightsError
from mythos.evidence.merkle import root as merkle_root
from mythos.units import Bytes, Digest, Instant
from mythos.weights import Manifest, Resource, format_of
from mythos.weights.manifest import manifest_of

Progress = Callable[[int, int], None]
Random = Callable[[int], bytes]

MAX_FILES: Final = 10_000
"""With this many files of the longest names, seal.json is still within `sealed.LIMIT`."""
_NAME_BYTES: Final = 255  # the longest name that file systems take
_ROOM_PER_FILE: Final = 8192  # its last block on the disk, and its part of seal.json


@dataclass(frozen=True, slots=True)
class Sealed:
    """The result of sealing: the manifest, and the data keys by id (wipe them after use)."""

    manifest: SealManifest
    deks: Mapping[str, bytearray] = field(repr=False)


def seal(
    source: Path,
    out: Path,
    *,
    identity: Manifest | Digest,
    release: int,
    keep: Callable[[Sealed], None],
    hub: str = ANY_HUB,
    now: Instant,
    progress: Progress | None = None,
    random: Random = os.urandom,
    segment: int = SEGMENT,
    threads: int = 0,
    files: Mapping[str, PlainFile] | None = None,
) -> Sealed:
    """Seal a model into a new folder.

    Args:
        source: the file or folder that `identity` names.
        out: the folder that appears when everything is done; absent or empty before.
        identity: the weights' manifest, or only its root digest; the files must match it.
        release: the owner's number for this release of the model.
        keep: called with the keys when all ciphertext is durable and before `out` appears; when it raises,
            nothing appears. The owner stores its keys here: a sealed folder without its keys is lost.
        hub: the one hub that may open it, or `*`.
        now: written into the manifest.
        progress: called with the plaintext bytes done and the total.
        random: source of randomness.
        segment: bytes of a ciphertext segment.
        threads: how many threads encrypt; 0 means two for each core, since they also wait for the disk.
        files: what to read in the place of the files of `source`, such as a watermarked copy.

    Raises:
        WeightsError: a file is not the one that `identity` names.
        InputError: as `check_sealable`, or the files have another root digest.
        MachineError: the disk is full; nothing is left behind.
    """
    if files is None:
        files = plain_files(source)
    if isinstance(identity, Manifest):
        root = identity.root
        files = {resource.name: _named(files, resource.name) for resource in identity.resources}
    else:
        root = identity

    deks: dict[str, bytearray] = {}
    entries: dict[str, partial[SealedFile]] = {}
    jobs: dict[str, FileEncryption] = {}
    with sole_writer(out), _staging_folder(files, out) as folder:
        for number, (name, file) in enumerate(files.items()):
            dek_id = f"{release}.{number % DATA_KEYS}"
            if dek_id not in deks:
                deks[dek_id] = bytearray(random(KEY))
            dek = deks[dek_id]

            layout = Layout(file.size, segment)
            form = format_of(file.path)
            header = new_header(random)
            data = binding(
                weights=root,
                release=release,
                hub=hub,
                path=name,
                form=form,
                plaintext=layout.plaintext,
                segment=segment,
                dek_id=dek_id,
            )
            cipher = SegmentCipher(dek, data, header, layout)
            jobs[name] = FileEncryption(file, folder / (name + SUFFIX), cipher, header, segment)
            entries[name] = partial(
                SealedFile,
                path=name,
                format=form,
                dek_id=dek_id,
                plaintext_bytes=Bytes(layout.plaintext),
                sealed_bytes=Bytes(layout.sealed),
                key_commitment=commitment(dek, data, header),
                segment_bytes=segment,
                associated_data=data,
            )

        run_passes(list(jobs.values()), progress, threads)

        weights = _verified(source, identity, tuple(Resource(name, job.digest) for name, job in jobs.items()))
        listed = [
            entries[name](ciphertext_root=Digest(merkle_root(job.leaves))) for name, job in jobs.items()
        ]
        result = Sealed(SealManifest(weights, release, hub, tuple(listed), now, segment), deks)
        _write_durably(folder / SEGMENTS, b"".join(leaf for job in jobs.values() for leaf in job.leaves))
        _write_durably(folder / MANIFEST, result.manifest.to_bytes())
        keep(result)
        _publish(folder, out)
    return result


def check_sealable(files: Mapping[str, PlainFile], out: Path) -> None:
    """Refuse, without reading any file, what could not be sealed into `out`.

    What an interrupted seal left beside `out` is removed, so that it does not count against the free space.
    So the caller must be the `sole_writer` of `out`.

    Raises:
        InputError: `out` is not empty, there are too many files, or a name is too long.
        MachineError: the disk has too little room.
    """
    if out.is_symlink() or _is_occupied(out):
        raise InputError(f"{out} is not empty", expected="a new folder", advice="Choose another with --out.")
    check_limits(files)
    shutil.rmtree(_staging_path(out), ignore_errors=True)
    check_room(files, out)


def _is_occupied(path: Path) -> bool:
    return path.exists() and (not path.is_dir() or any(path.iterdir()))


def check_limits(files: Mapping[str, PlainFile]) -> None:
    """Raise `InputError` if a sealed folder cannot hold this many files, or one of their names."""
    if len(files) > MAX_FILES:
        raise InputError(
            "the model has too many files to be sealed",
            expected=f"at most {MAX_FILES:,}",
            found=f"{len(files):,}",
            advice="Remove the files that are not part of the model, or save it in larger shards.",
        )

    longest = _NAME_BYTES - len(SUFFIX)
    for name in files:
        if len(name.rpartition("/")[2].encode()) > longest:
            raise InputError(
                f"a file name is too long to be given the suffix {SUFFIX}",
                expected=f"at most {longest} bytes",
                found=name,
                advice="Rename the file.",
            )


def check_room(files: Mapping[str, PlainFile], out: Path) -> None:
    """Raise `MachineError` unless the disk of `out`, which need not exist, has room for the sealed files."""
    layouts = [Layout(file.size) for file in files.values()]
    needed = sum(layout.sealed + LEAF * layout.segments + _ROOM_PER_FILE for layout in layouts)
    require_room(out, needed, "the sealed model")


def finished(out: Path, weights: Digest, release: int) -> SealManifest | None:
    """The manifest when `out` already is the finished seal of this release; None when nothing is there.

    Raises:
        InputError: `out` is the seal of something else, or lacks a part of this one.
    """
    if not (out / MANIFEST).exists():
        return None
    manifest = read_manifest(out)
    if (manifest.weights.root, manifest.release) != (weights, release):
        raise InputError(
            f"{out} holds another seal",
            expected=f"release {release} of {weights}",
            found=f"release {manifest.release} of {manifest.weights.root}",
            advice="Choose another folder with --out.",
        )

    for file in manifest.files:
        path = file.within(out)
        if not path.is_file() or path.stat().st_size != file.sealed_bytes:
            raise InputError(
                f"{out} holds this seal, but {path.name} is missing or has the wrong size",
                advice="Repair it from another copy with `mythos custody copy`, or choose another --out.",
            )
    return manifest


def _verified(source: Path, identity: Manifest | Digest, resources: tuple[Resource, ...]) -> Manifest:
    """The manifest of what was encrypted, which must be the weights that the keys are bound to."""
    if isinstance(identity, Digest):
        manifest = manifest_of(source, resources)
        if manifest.root != identity:
            raise InputError(
                f"{source} holds other weights", expected=str(identity), found=str(manifest.root)
            )
        return manifest
    for expected, actual in zip(identity.resources, resources, strict=True):
        if actual.digest != expected.digest:
            raise WeightsError(
                f"{actual.name} is not the file that the weights' digest was computed from",
                expected=str(expected.digest),
                found=str(actual.digest),
                advice="Run `mythos model identify` again.",
            )
    return Manifest(identity.name, resources, identity.left_out)


def _named(files: Mapping[str, PlainFile], name: str) -> PlainFile:
    if name not in files:
        raise WeightsError(f"{name} is missing")
    return files[name]


def _staging_path(out: Path) -> Path:
    return out.absolute().with_name(f".{out.absolute().name}.sealing")


@contextmanager
def _staging_folder(files: Mapping[str, PlainFile], out: Path) -> Generator[Path]:
    """Create a staging folder next to `out`, and remove it unless it has become `out`."""
    check_sealable(files, out)
    folder = _staging_path(out)
    try:
        folder.mkdir(mode=0o700)
        yield folder
    except OSError as error:
        if error.errno in {errno.ENOSPC, errno.EDQUOT}:
            raise MachineError(
                f"the disk of {out.parent} is full",
                advice="Nothing was kept. Free some space or choose another --out.",
            ) from error
        raise
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def _publish(folder: Path, out: Path) -> None:
    for root, _, _ in os.walk(folder):
        sync_folder(Path(root))
    folder.rename(out)
    sync_folder(out.parent)


def _write_durably(path: Path, data: bytes) -> None:
    with open(path, "xb", buffering=0) as file:
        write_all(file.fileno(), memoryview(data))
        os.fsync(file.fileno())
