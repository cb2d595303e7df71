"""Keep a guest's sealed model on a raw partition, so that a restart need not download it again.

The host can change that partition at will, so it holds no file system, and nothing on it is believed. It has
the manifest's length, the manifest, the segments' digests and then each sealed file. The manifest is parsed
only if a grant names its digest, and `custody.copy` checks all the rest against it.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from mythos.custody.sealed import LEAF, LIMIT, MANIFEST, SEGMENTS, SUFFIX, SealManifest
from mythos.errors import MachineError
from mythos.units import Bytes, Digest

_LENGTH_BYTES: Final = 8
_COPY_BYTES: Final = 8 << 20


@dataclass(frozen=True, slots=True)
class KeptModel:
    """The sealed folder on a partition, as a `custody.sources.Source`. `places` has each file's bytes."""

    partition: Path
    places: Mapping[str, range]

    def read(self, name: str, start: int, length: int) -> bytes | None:
        """See `Source.read`."""
        if name not in self.places:
            return None

        wanted = self.places[name][start : start + length]
        with self.partition.open("rb", buffering=0) as file:
            return os.pread(file.fileno(), len(wanted), wanted.start)


def find(partition: Path, wanted: Digest) -> KeptModel | None:
    """Return what the partition holds, if its manifest has the wanted digest."""
    with partition.open("rb") as file:
        length = int.from_bytes(file.read(_LENGTH_BYTES), "big")
        manifest = file.read(min(length, LIMIT))

    if Digest.of(manifest) != wanted:
        return None
    return KeptModel(partition, _places(manifest))


def keep(folder: Path, partition: Path) -> None:
    """Write a verified sealed folder onto the partition.

    Raises:
        MachineError: the partition is too small.
    """
    manifest = (folder / MANIFEST).read_bytes()
    places = _places(manifest)
    needed = max(place.stop for place in places.values())

    with partition.open("r+b") as target:
        size = target.seek(0, os.SEEK_END)
        if size < needed:
            raise MachineError(
                "the partition mythos-model is too small",
                expected=Bytes(needed).human,
                found=Bytes(size).human,
            )

        target.seek(0)
        target.write(len(manifest).to_bytes(_LENGTH_BYTES, "big"))
        for name in places:
            with (folder / name).open("rb") as source:
                shutil.copyfileobj(source, target, _COPY_BYTES)

        target.flush()
        os.fsync(target.fileno())


def _places(manifest: bytes) -> dict[str, range]:
    """Lay the folder's files out one after the other, in the sizes that the manifest gives."""
    files = SealManifest.parse(manifest).files
    sizes = {MANIFEST: len(manifest), SEGMENTS: LEAF * sum(file.layout.segments for file in files)}
    sizes |= {file.path + SUFFIX: int(file.sealed_bytes) for file in files}

    places: dict[str, range] = {}
    position = _LENGTH_BYTES
    for name, size in sizes.items():
        places[name] = range(position, position + size)
        position += size

    return places
