"""What a save of a confidential pod costs with 10,000 transcripts, beside one with 1,000, in one run.

    python bench/pod_state.py [--transcripts N] [--saves N] [--folder DIR] [--json]

Each state is filled in a process of its own, by the hub's own receipts, on a disk that is a file. The two
processes then take turns: each answers 20 more requests and saves. A save includes signing its head and
checking it in a log, which is in memory here. Memory is the peak of the process, filling included, plus the
files of its home, which a pod has on a tmpfs. The larger state of agents' requests takes 5 GB in --folder.
Exit status 1 when a ratio is over its bound.
"""

import argparse
import json
import multiprocessing
import os
import re
import statistics
import sys
import tempfile
import time
from contextlib import ExitStack
from multiprocessing.connection import Connection
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from tests.custody.world import World
from tests.pod.volumes import Hub, blank

REQUEST_BYTES = {"agent": 480_000, "small": 2_000}
ANSWER = os.urandom(500)
BETWEEN_SAVES = 20
BOUND = 1.5
BOUNDED = ("save_ms", "save_cpu_ms", "memory_mb")


def answer(hub: Hub, count: int, request: bytes) -> None:
    """Answer so many requests, a few at a time."""
    for done in range(0, count, BETWEEN_SAVES):
        names = [os.urandom(12).hex() for _ in range(min(BETWEEN_SAVES, count - done))]
        hub.answer(dict.fromkeys(names, request), ANSWER)


def memory_of(hub: Hub) -> int:
    """Return the peak memory of this process, plus the files that a pod would have in memory."""
    [kibibytes] = re.findall(r"VmHWM:\s+(\d+)", Path("/proc/self/status").read_text())
    return int(kibibytes) * 1024 + sum(path.stat().st_size for path in hub.memory.rglob("*"))


def pod(parent: Connection, disk: Path, transcripts: int, request_bytes: int) -> None:
    """Fill a state, and then answer and save once for each message, until that is false."""
    request = os.urandom(request_bytes)
    with Hub(disk, World()) as hub:
        answer(hub, transcripts, request)
        hub.saved.save()
        parent.send(None)

        while parent.recv():
            started = time.process_time()
            answer(hub, BETWEEN_SAVES, request)
            answered = time.process_time()

            began = time.perf_counter()
            hub.saved.save()
            figures = {
                "save_ms": (time.perf_counter() - began) * 1000,
                "save_cpu_ms": (time.process_time() - answered) * 1000,
                "memory_mb": memory_of(hub) / 1e6,
                "answer_cpu_ms": (answered - started) * 1000 / BETWEEN_SAVES,
            }
            parent.send(figures)


def compare(folder: Path, sizes: list[int], request_bytes: int, saves: int) -> list[dict[str, float]]:
    """Return the median figures for each size of the state."""
    context = multiprocessing.get_context("spawn")
    with ExitStack() as stack:
        pods = []
        for size in sizes:
            room = 2 * (size + saves * BETWEEN_SAVES) * (request_bytes + 10_000) * 5 // 4 + (4 << 20)
            disk = blank(folder / f"{request_bytes}-{size}", room)
            stack.callback(disk.unlink)

            near, far = context.Pipe()
            process = context.Process(target=pod, args=(far, disk, size, request_bytes), daemon=True)
            process.start()
            far.close()
            near.recv()
            stack.callback(process.join)
            stack.callback(near.send, False)
            pods.append(near)

        rounds = [[] for _ in pods]
        for _ in range(saves):
            for near, measured in zip(pods, rounds, strict=True):
                near.send(True)
                measured.append(near.recv())

    return [{name: statistics.median(row[name] for row in rows) for name in rows[0]} for rows in rounds]


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--transcripts", type=int, default=1_000, help="of the smaller state")
    parser.add_argument("--saves", type=int, default=21, help="to take the median of")
    parser.add_argument("--folder", type=Path, help="for the disks; it must not be in memory")
    parser.add_argument("--json", action="store_true")
    asked = parser.parse_args()

    sizes = [asked.transcripts, 10 * asked.transcripts]
    results = {}
    with tempfile.TemporaryDirectory(prefix="pod-state-", dir=asked.folder) as folder:
        for kind, request_bytes in REQUEST_BYTES.items():
            smaller, larger = compare(Path(folder), sizes, request_bytes, asked.saves)
            ratios = {name: larger[name] / smaller[name] for name in smaller}
            results[kind] = {"smaller": smaller, "larger": larger, "ratio": ratios}

    if asked.json:
        print(json.dumps(results))
    else:
        print(f"{'transcripts':20}{sizes[0]:10}{sizes[1]:10}     ratio")
        for kind, result in results.items():
            for name in result["ratio"]:
                print(f"{kind} {name:14}" + "".join(f"{column[name]:10.2f}" for column in result.values()))

    return int(any(result["ratio"][name] > BOUND for result in results.values() for name in BOUNDED))


if __name__ == "__main__":
    sys.exit(main())
