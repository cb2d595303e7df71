"""What a cell's file system costs under parallel loaders, beside Run:ai's streamer on plain files.

    python bench/loading.py [--mebibytes 2048] [--threads 32] [--readers 1 8 64] [--rounds 3]

It needs /dev/fuse and the right to mount, and `runai-model-streamer` for the rows of that loader. Every run
begins with nothing in the page cache and with a new file system, whose start is counted. `--threads` are the
file system's, and the default is what a large node gives it.
"""

from __future__ import annotations

import argparse
import ctypes
import importlib.util
import json
import mmap
import multiprocessing
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest import mock

from mythos.custody.reader import SealedReader, readers_of
from mythos.custody.seal import seal
from mythos.engines.cell import walls
from mythos.engines.cell.folder import PlaintextFolder
from mythos.units import Instant
from mythos.weights import identify

SHARDS = 4
TENSOR_BYTES = 1 << 20

RANGES = """
import glob, os, sys, time
from concurrent.futures import ThreadPoolExecutor
files, readers = sorted(glob.glob(sys.argv[1] + "/*.safetensors")), int(sys.argv[2])
parts = max(1, readers // len(files))

def read(file, part):
    size, descriptor, buffer = os.path.getsize(file), os.open(file, os.O_RDONLY), memoryview(bytearray(1 << 20))
    end = size * (part + 1) // parts
    for start in range(size * part // parts, end, len(buffer)):
        os.preadv(descriptor, [buffer[: end - start]], start)

began = time.process_time()
with ThreadPoolExecutor(readers) as pool:
    for job in [pool.submit(read, file, part) for file in files for part in range(parts)]:
        job.result()
print(time.process_time() - began)
"""
"""Each reader reads a range of its own, as the ranks and threads of vLLM's parallel loaders do."""

STREAMER = """
import glob, os, sys, time
os.environ["RUNAI_STREAMER_CONCURRENCY"] = sys.argv[2]
from runai_model_streamer import SafetensorsStreamer

began = time.process_time()
with SafetensorsStreamer() as streamer:
    streamer.stream_files(sorted(glob.glob(sys.argv[1] + "/*.safetensors")))
    for _ in streamer.get_tensors():
        pass
print(time.process_time() - began)
"""


@dataclass(frozen=True)
class Run:
    """The CPU seconds of the loader and of the file system, and the bytes decrypted and left in the cache."""

    loader: float
    file_system: float = 0.0
    decrypted: int = 0
    cached: int = 0


def write_model(folder: Path, mebibytes: int) -> None:
    """Write shards of random bytes."""
    folder.mkdir()
    for shard in range(SHARDS):
        header = {
            f"{shard}.{n}": {
                "dtype": "U8",
                "shape": [TENSOR_BYTES],
                "data_offsets": [n * TENSOR_BYTES, (n + 1) * TENSOR_BYTES],
            }
            for n in range(mebibytes // SHARDS)
        }
        text = json.dumps(header).encode()
        data = os.urandom(TENSOR_BYTES) * len(header)
        (folder / f"{shard}.safetensors").write_bytes(len(text).to_bytes(8, "little") + text + data)


def drop_from_cache(files: Iterable[Path]) -> None:
    """Make the next reading of these files come from the disk."""
    for file in files:
        with file.open("rb") as opened:
            os.fsync(opened.fileno())
            os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def cached_bytes(file: Path) -> int:
    """Count a file's bytes in the page cache, by mincore(2)."""
    with file.open("rb") as opened, mmap.mmap(opened.fileno(), 0, access=mmap.ACCESS_COPY) as mapped:
        pages = ctypes.create_string_buffer(-(-len(mapped) // mmap.PAGESIZE))
        address = ctypes.addressof(ctypes.c_char.from_buffer(mapped))
        ctypes.CDLL(None).mincore(ctypes.c_void_p(address), ctypes.c_size_t(len(mapped)), pages)
    return sum(page & 1 for page in pages.raw) * mmap.PAGESIZE


def load(program: str, folder: Path, readers: int) -> float:
    """Run a loader, and return its CPU seconds without those of its imports."""
    command = [sys.executable, "-c", program, str(folder), str(readers)]
    return float(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout.split()[-1])


def through_cell(
    program: str, sealed: Mapping[str, SealedReader], readers: int, threads: int
) -> tuple[float, float, int]:
    """Load through a new file system, in a child with mounts of its own."""

    def custodian() -> None:
        decrypted: list[int] = []
        decrypt = SealedReader._decrypt

        def counting(reader: SealedReader, descriptor: int, index: int, *targets: Any) -> None:
            decrypted.append(sum(map(len, targets)))
            decrypt(reader, descriptor, index, *targets)

        walls.enter()
        began = time.process_time()
        with (
            mock.patch.object(SealedReader, "_decrypt", counting),
            mock.patch("mythos.engines.cell.folder.cores", return_value=threads),
        ):
            if PlaintextFolder(place, sealed).show(namespaces=True) != "fuse":
                sys.exit("this machine does not allow FUSE")
            loader = load(program, place, readers)
        theirs.send((loader, time.process_time() - began, sum(decrypted)))

    ours, theirs = multiprocessing.Pipe()
    with tempfile.TemporaryDirectory() as stage:
        place = Path(stage, "weights")
        child = multiprocessing.get_context("fork").Process(target=custodian)
        child.start()
        theirs.close()
        try:
            return ours.recv()
        finally:
            child.kill()
            child.join()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--mebibytes", type=int, default=2048)
    parser.add_argument("--threads", type=int, default=32)
    parser.add_argument("--readers", type=int, nargs="+", default=[1, 8, 64])
    parser.add_argument("--rounds", type=int, default=3)
    given = parser.parse_args()

    loaders = {"ranges": RANGES}
    if importlib.util.find_spec("runai_model_streamer"):
        loaders["Run:ai"] = STREAMER

    with tempfile.TemporaryDirectory() as name:
        model, out = Path(name, "model"), Path(name, "sealed")
        write_model(model, given.mebibytes)
        made = seal(model, out, identity=identify(model), release=1, keep=lambda _: None, now=Instant.now())
        sealed = readers_of(out, made.manifest, made.deks)
        plain_files = sorted(model.iterdir())
        sealed_files = [file.within(out) for file in made.manifest.files]
        size = sum(file.stat().st_size for file in plain_files)

        runs: dict[tuple[str, int], list[tuple[Run, Run]]] = {}
        for _ in range(given.rounds):
            for loader, program in loaders.items():
                for readers in given.readers:
                    drop_from_cache([*plain_files, *sealed_files])
                    plain = Run(load(program, model, readers))
                    figures = through_cell(program, sealed, readers, given.threads)
                    cell = Run(*figures, cached=sum(map(cached_bytes, sealed_files)))
                    runs.setdefault((loader, readers), []).append((plain, cell))

    report(runs, size, given.readers[0])


def report(runs: Mapping[tuple[str, int], list[tuple[Run, Run]]], size: int, fewest: int) -> None:
    """Print the least CPU of the rounds, and the most that was decrypted or left in the cache."""
    for (loader, readers), rounds in runs.items():
        plain = min(run.loader for run, _ in rounds)
        own = min(run.file_system for _, run in rounds)
        both = min(run.file_system + run.loader for _, run in rounds)
        with_fewest = min(run.file_system for _, run in runs[loader, fewest])

        print(
            f"{loader}, {readers} readers: decrypted {max(run.decrypted for _, run in rounds) / size:.2f} times; "
            f"file system {own / size * 1e9:.2f} CPU s/GB, {own / with_fewest:.2f} of that with {fewest}; "
            f"with the loader {both / size * 1e9:.2f}, on plain files {plain / size * 1e9:.2f}; "
            f"ciphertext left in the cache {max(run.cached for _, run in rounds) / size:.0%}"
        )


if __name__ == "__main__":
    main()
