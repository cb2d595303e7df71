"""What a long log costs: the same home with 1,000 and with 1,000,000 entries, in one run.

    python bench/growth.py HOME [--entries N ...] [--folder DIR] [--port N]

HOME is one that `mythos up` made and that is stopped; it is copied, never changed. The copies are
filled with what a hub writes for its traffic, signed by the hub and appended by the product's own log; between
that stand further acts about the model, so that it has 50. CPU seconds are those of a command with everything
that works for it.
"""

import argparse
import json
import os
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from mythos.evidence.index import name_of, payload_of, type_of
from mythos.evidence.log import Log
from mythos.evidence.note import SigningKey
from mythos.evidence.policy import Policy
from mythos.evidence.predicates import Evaluation, ReceiptBatch, Result
from mythos.evidence.publish import Publisher
from mythos.evidence.statement import Envelope, Subject
from mythos.evidence.tiles import Projection
from mythos.units import Digest, Instant

ACTS = 50
DISTINCT = 4_096  # signed entries of traffic; a log that is longer holds them again
TICKS = os.sysconf("SC_CLK_TCK")


def fill(home: Path, size: int, weights: Digest) -> None:
    """Bring the home's log to so many entries, as a hub's answers would, and the model to its acts."""
    keys = {
        name: SigningKey.parse((home / name).read_text())
        for name in ("host/keys/host.key", "owner/keys/owner.key")
    }
    host, owner = keys.values()
    about, now = Subject("model", weights), Instant.now()
    traffic = [
        Envelope.sign(
            ReceiptBatch(host.id, i, Digest.of(b"%d" % i), 40, now, now).statement(about), host
        ).to_bytes()
        for i in range(min(size, DISTINCT))
    ]
    log = Log.open(home / "log", SigningKey.parse((home / "owner/keys/log.key").read_text()), policy=None)
    held = log.entries(0, log.size)
    missing = max(0, ACTS - sum(name_of(type_of(payload_of(one))) != "receipt-batch" for one in held))
    apart = (size - log.size) // (missing + 1) if missing else size
    for number in range(missing + 1):
        end = size if number == missing else log.size + apart
        while log.size < end:
            log.append(traffic[: end - log.size], f"growth {log.size}")
        if number < missing:
            act = Evaluation("suite", (Result("accuracy", f"0.{number + 1}", "1", 400),), now)
            log.append([Envelope.sign(act.statement(about), owner).to_bytes()])
    Publisher(log, Projection(home / "log"), Policy.parse((home / "trust.policy").read_bytes()))
    log.close()


def command(argv: list[str]) -> list[str]:
    return [sys.executable, "-m", "mythos", *argv]


def run(argv: list[str]) -> tuple[float, dict]:
    """CPU seconds of a command with its children, and the document it prints."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(command([*argv, "--json"]), capture_output=True)
    if done.returncode:
        sys.exit(f"mythos {' '.join(argv)}: {done.stderr.decode()[-1500:]}")
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, json.loads(done.stdout)


def below(parent: int) -> list[int]:
    """A process and everything it started."""
    children = Path(f"/proc/{parent}/task/{parent}/children").read_text().split()
    return [parent, *(one for child in children for one in below(int(child)))]


def spent(parent: int) -> float:
    """CPU seconds of a running process and everything it started."""
    total = 0
    for process in below(parent):
        fields = Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()
        total += sum(map(int, fields[11:15]))  # with the children that have ended
    return total / TICKS


def dossier(home: Path, up: list[str], weights: str, out: Path) -> tuple[float, float, float, int]:
    """CPU seconds of the start, of exporting with the services asked, and of verifying; the file's bytes."""
    serving = subprocess.Popen(command(up), stderr=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True)
    assert serving.stderr is not None
    try:
        while "Serving" not in (line := serving.stderr.readline()):
            assert line, "mythos up ended"
        start = spent(serving.pid)
        export = ["dossier", "export", "--home", str(home), "--weights", weights, "--out", str(out)]
        run(export)
        before = spent(serving.pid)
        own, _ = run(export)
        theirs = spent(serving.pid) - before
    finally:
        serving.send_signal(signal.SIGTERM)
        serving.communicate()
    checked, report = run(["verify", str(out / "dossier.json"), "--home", str(home)])
    assert report["verified"], report
    return start, own + theirs, checked, (out / "dossier.json").stat().st_size


def opened(home: Path) -> tuple[float, int]:
    """CPU seconds and KiB of memory until the log is open, in a process of its own."""
    program = (
        "import resource, sys\n"
        "from pathlib import Path\n"
        "from mythos.evidence.log import Log\n"
        "from mythos.evidence.note import SigningKey\n"
        "home = Path(sys.argv[1])\n"
        "Log.open(home / 'log', SigningKey.parse((home / 'owner/keys/log.key').read_text()), policy=None)\n"
        "used = resource.getrusage(resource.RUSAGE_SELF)\n"
        "print(used.ru_utime + used.ru_stime, used.ru_maxrss)\n"
    )
    seconds, memory = subprocess.check_output([sys.executable, "-c", program, str(home)]).split()
    return float(seconds), int(memory)


def measure(home: Path, folder: Path, size: int, port: int) -> dict[str, float]:
    life = json.loads((home / "life.json").read_bytes())
    weights: str = life["serving"]["weights"]
    copy = folder / str(size)
    if not copy.exists():
        shutil.copytree(home, copy)
        began = time.process_time()
        fill(copy, size, Digest.parse(weights))
        print(
            f"{size:,} entries appended and published in {time.process_time() - began:.0f} CPU s", flush=True
        )
    up = [
        "up",
        "--home",
        str(copy),
        "--port",
        str(port),
        "--replica",
        str(folder / f"replica-{size}"),
    ]
    first, export, verify, length = dossier(copy, up, weights, folder / f"dossier-{size}")
    seconds, memory = opened(copy)
    return {
        "the first `mythos up` after the log was filled": first,
        "opening the log": seconds,
        "opening the log, memory, MB": memory / 1024,
        f"dossier of a model with {ACTS} acts: export": export,
        "its verification": verify,
        "its size, kB": length / 1000,
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("home", type=Path)
    parser.add_argument("--entries", type=int, nargs="+", default=[1_000, 1_000_000])
    parser.add_argument("--folder", type=Path)
    parser.add_argument("--port", type=int, default=18_642)
    chosen = parser.parse_args()
    folder = chosen.folder or Path(tempfile.mkdtemp(prefix="growth-"))
    columns = [measure(chosen.home, folder, size, chosen.port) for size in chosen.entries]

    print("| what, CPU seconds |", *(f"{size:,} |" for size in chosen.entries))
    for what in columns[0]:
        print(f"| {what} |", *(f"{column[what]:.2f} |" for column in columns))

    if chosen.folder is None:
        shutil.rmtree(folder)


if __name__ == "__main__":
    main()
