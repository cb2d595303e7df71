"""The rates of the log, its proofs and dossiers, and the crash drills.

    python bench/evidence.py [--scale 1] [--folder DIR]

Each rate is also given as a share of what this machine does without Mythos in the same run: bare SQLite, SHA-256,
Ed25519. `--scale` multiplies every duration and count. The exit status is 1 if a drill loses anything.
"""

import argparse
import hashlib
import os
import shutil
import sqlite3
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path
from statistics import fmean, median

sys.path.insert(0, str(Path(__file__).parents[1]))

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from tests.estate import served
from tests.evidence import crashes, samples

from mythos.dossier.build import Capture, build
from mythos.evidence.log import Log
from mythos.evidence.merkle import leaf_hash, root, verify_inclusion
from mythos.evidence.policy import Policy
from mythos.evidence.predicates import Evaluation, Result, Usage
from mythos.evidence.prover import Tree
from mythos.evidence.publish import Publisher
from mythos.evidence.statement import Envelope
from mythos.evidence.tiles import Projection
from mythos.evidence.verify import verify
from mythos.units import Instant

NOBODY = Policy.parse("quorum none\n")
SCALE = 1.0
"""Set by `--scale`."""


def scaled(count: int) -> int:
    return max(2, round(count * SCALE))


def row(what: str, value: float, unit: str = "") -> None:
    print(f"{what:58} {value:12,.5g} {unit}", flush=True)


def beside(what: str, ours: float, peer: str, bare: float) -> None:
    """Print a rate, and its share of the machine's own."""
    row(what, ours, "/s")
    row(f"  as a share of {peer}", ours / bare)


def rate(call: Callable[[], object], count: int, seconds: float = 1.0, clock=time.process_time) -> float:
    """Items a second, with `count` of them in a call; by CPU time unless a disk is waited for."""
    done, started = 0, clock()
    while (spent := clock() - started) < seconds * SCALE:
        call()
        done += count
    return done / spent


def bare_hashes(size: int) -> float:
    blocks = [os.urandom(size) for _ in range(1_000)]
    return rate(lambda: [hashlib.sha256(block).digest() for block in blocks], len(blocks))


def bare_signatures() -> float:
    key, message = Ed25519PrivateKey.generate(), os.urandom(500)
    public, signature = key.public_key(), key.sign(message)
    return rate(lambda: public.verify(signature, message), 1)


def entries(count: int) -> list[bytes]:
    return [os.urandom(500) for _ in range(count)]


def appending(folder: Path) -> None:
    bare = sqlite3.connect(folder / "bare.db", isolation_level=None)
    bare.execute("PRAGMA journal_mode=WAL")
    bare.execute("PRAGMA synchronous=FULL")
    bare.execute("CREATE TABLE rows (id INTEGER PRIMARY KEY, data BLOB)")
    log = Log.open(folder / "log", samples.LOG, policy=None)

    def commit(batch: list[bytes]) -> None:
        bare.execute("BEGIN IMMEDIATE")
        bare.executemany("INSERT INTO rows (data) VALUES (?)", zip(batch))
        bare.execute("COMMIT")

    def on_disk(write: Callable[[list[bytes]], object], size: int) -> float:
        return rate(lambda: write(entries(size)), size, 0.4, time.perf_counter)

    slices = [(on_disk(commit, 1), on_disk(log.append, 1)) for _ in range(10)]
    bare_rate, ours = map(fmean, zip(*slices, strict=True))
    beside("durable acknowledgements, one at a time", ours, "bare SQLite FULL commits", bare_rate)
    log.close()
    for size in (256, 4_096):
        _batches(folder / f"log-{size}", size, fmean(on_disk(commit, size) for _ in range(4)))
    bare.close()


def _batches(folder: Path, size: int, bare: float) -> None:
    """Append batches while a publisher runs; the rate, and how far publication ever lagged."""
    log = Log.open(folder, samples.LOG, policy=None)
    publisher = Publisher(log, Projection(folder), NOBODY)
    publisher.start()
    waiting: dict[int, float] = {}
    lag, stop = [0.0], threading.Event()

    def watch() -> None:
        while not (stop.is_set() and not waiting):
            published, now = publisher.size("published"), time.perf_counter()
            for reached in [s for s in list(waiting) if s <= published]:
                lag[0] = max(lag[0], now - waiting.pop(reached))
            time.sleep(0.002)

    watching = threading.Thread(target=watch)
    watching.start()
    prepared = [entries(size) for _ in range(scaled(120_000 // size))]
    started = time.perf_counter()
    for batch in prepared:
        log.append(batch)
        waiting[log.size] = time.perf_counter()
    spent = time.perf_counter() - started
    stop.set()
    watching.join()
    publisher.close()
    log.close()
    what = f"durable acknowledgements, batches of {size:,}, publishing"
    beside(what, len(prepared) * size / spent, "bare SQLite with such batches", bare)
    row("  published after acknowledged, worst", lag[0], "s")
    row("  as a share of the time of appending", lag[0] / spent)


def witnessing(folder: Path) -> None:
    """One act after the other through the services, as a command sees them."""
    with served(folder) as log:
        times: list[float] = []
        for number in range(scaled(50)):
            usage = Usage("hub", samples.WHEN, samples.WHEN, number, number, None)
            started = time.perf_counter()
            [place] = log.client.append([samples.signed(usage)])
            log.client.wait(place.index + 1)
            times.append(time.perf_counter() - started)
        trips = rate(log.client.status, 1, clock=time.perf_counter)
    row("one act, sent to witnessed by two, median", median(times), "s")
    row("  in round trips to the log", median(times) * trips)


def proving() -> None:
    leaves = [leaf_hash(str(i).encode()) for i in range(scaled(100_000))]
    tree = Tree(leaves)
    size, head = tree.size, tree.root()
    places = [(i * 7919) % size for i in range(1_000)]
    nodes = bare_hashes(65)
    paths = nodes / size.bit_length()
    made = rate(lambda: [tree.inclusion(i, size) for i in places], 1_000)
    beside(f"inclusion proofs made, log of {size:,}", made, "a path's bare hashes", paths)
    proofs = [(leaves[i], i, size, tree.inclusion(i, size), head) for i in places]
    verified = rate(lambda: [verify_inclusion(*proof) for proof in proofs], 1_000)
    beside("inclusion proofs verified", verified, "a path's bare hashes", paths)
    data = entries(size)
    replayed = rate(lambda: root(map(leaf_hash, data)), len(data))
    beside("entries replayed", replayed, "their bare hashes", 1 / (1 / nodes + 1 / bare_hashes(501)))
    envelope = Envelope.parse(samples.signed(samples.SAMPLES["seal"]))
    keys = [samples.KEYS["owner"].verify_key]
    beside("signatures verified", rate(lambda: envelope.verify(keys), 1), "bare Ed25519", bare_signatures())


def dossiers() -> None:
    owner = samples.KEYS["owner"]
    acts = [samples.signed(samples.TRUST)] + [
        samples.signed(Evaluation("suite", (Result("accuracy", str(i), "1", 1),), samples.WHEN), owner)
        for i in range(scaled(10_000) - 1)
    ]
    checkpoint = str(samples.head(acts))
    bare = bare_signatures()
    started = time.process_time()
    dossier = build(
        samples.POLICY, Capture(acts, checkpoint), samples.WEIGHTS, Instant(samples.NOW * 1_000_000)
    )
    built = time.process_time()
    report = verify(dossier.evidence, samples.POLICY, now=samples.NOW)
    verified = time.process_time()
    beside(f"acts built into a dossier of {len(acts):,}", len(acts) / (built - started), "bare Ed25519", bare)
    beside("acts verified in it", len(acts) / (verified - built), "bare Ed25519", bare)
    assert report.verified, report.problems


def drills(folder: Path) -> None:
    rounds = scaled(200)
    kept = crashes.killed(_new(folder, "kill"), rounds)
    row(f"entries that stood through {rounds} rounds of kill -9, none amiss", kept)

    for what, drill, cuts in (
        ("static files", crashes.unplugged, scaled(1_500)),
        ("SQLite", crashes.forgotten, scaled(200)),
    ):
        sound = drill(_new(folder, what), cuts)
        row(f"{what} sound after {cuts:,} power cuts", sound)
        if sound < cuts:
            sys.exit(f"a power cut damaged the {what}")


def _new(folder: Path, name: str) -> Path:
    (folder / name).mkdir(mode=0o700)
    return folder / name


def main() -> None:
    global SCALE

    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--scale", type=float, default=SCALE)
    parser.add_argument("--folder", type=Path, help="a folder on the disk to measure (default: the system's)")
    chosen = parser.parse_args()
    SCALE = chosen.scale
    folder = Path(tempfile.mkdtemp(prefix="mythos-bench-", dir=chosen.folder))
    try:
        appending(folder)
        witnessing(_new(folder, "w"))
        proving()
        dossiers()
        drills(folder)
    finally:
        shutil.rmtree(folder)


if __name__ == "__main__":
    main()
