"""Make the published checkpoint in slices of a stated time, on whatever machine this is.

    python bench/checkpoint/make.py --text text/tokens.tar --work work --minutes 8

The same command goes on where it ended, killed or not, until it says that it is done: train, learn tasks,
evaluate, 8 bits. After every slice the weights so far are in PARTS (default: WORK/parts), in files of at most
15 MB, with `card.json`; `cat mythos.gguf.* > mythos.gguf` joins them. The optimiser's state stays in WORK.
"""

import argparse
import json
import lzma
import os
import shutil
import subprocess
import sys
import tarfile
import time
from pathlib import Path
from typing import Any

HERE = Path(__file__).parent
PART = 15_000_000
KINDS = ("lookup", "order", "convert", "dates")
LEARNT, ASKED = 1, 2
"""Seeds of the tasks that are learnt and of those that are asked."""


def mythos(*arguments: str) -> dict[str, Any]:
    """Run a command as a user would; its document."""
    print("$ mythos", *arguments, flush=True)
    command = [sys.executable, "-m", "mythos", *arguments, "--json"]
    done = subprocess.run(command, stdout=subprocess.PIPE)
    if done.returncode:
        sys.exit(
            f"mythos {arguments[0]} ended with status {done.returncode}; this command goes on from there"
        )
    return json.loads(done.stdout)


def unpack(archive: Path, out: Path) -> None:
    """What `text.py` packed; `tokens.json` comes last, so that half a folder is none."""
    with tarfile.open(archive) as packed:
        for entry in packed:
            name = Path(entry.name).name.removesuffix(".xz")
            file = packed.extractfile(entry)
            assert file is not None
            out.mkdir(parents=True, exist_ok=True)
            (out / name).write_bytes(lzma.decompress(file.read()))


def tasks(out: Path, seed: int, count: int) -> Path:
    """Tasks that a program makes and checks, in Japanese and English."""
    if not (out / "documents.jsonl").exists():
        kinds = [part for kind in KINDS for part in ("--kind", kind)]
        mythos("data", "synthesise", *kinds, "--count", str(count), "--seed", str(seed), "--out", str(out))
    return out / "documents.jsonl"


def deliver(model: Path, card: dict[str, Any], parts: Path) -> None:
    """The weights in parts that travel, and what is known of them."""
    shutil.rmtree(parts, ignore_errors=True)
    parts.mkdir(parents=True)
    data = model.read_bytes()
    for number, at in enumerate(range(0, len(data), PART)):
        (parts / f"mythos.gguf.{number}").write_bytes(data[at : at + PART])
    (parts / "card.json").write_text(json.dumps(card, ensure_ascii=False, indent=1) + "\n")
    print(f"{parts}: {len(data):,} bytes in {len(list(parts.glob('mythos.gguf.*')))} parts", flush=True)


def main() -> None:
    """One slice."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--text", type=Path, required=True, help="tokens.tar of text.py")
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--minutes", type=float, required=True, help="of this slice, everything included")
    parser.add_argument("--config", default=str(HERE / "mythos.toml"))
    parser.add_argument("--parts", type=Path)
    parser.add_argument("--tune", type=float, default=1.5, help="minutes of learning tasks")
    parser.add_argument("--tasks", type=int, default=40_000, help="that are learnt")
    parser.add_argument("--asked", type=int, default=800, help="tasks on which it is evaluated")
    options = parser.parse_args()
    ends = time.monotonic() + 60 * options.minutes
    work, parts = options.work, options.parts or options.work / "parts"
    os.environ.setdefault("TORCHINDUCTOR_CACHE_DIR", str(work.absolute() / "compiled"))
    os.environ.setdefault("TORCHDYNAMO_SUPPRESS_ERRORS", "1")  # what cannot be compiled here runs as it is
    tokens, run = work / "tokens", work / "run"

    def left() -> float:
        return (ends - time.monotonic()) / 60

    if not (tokens / "tokens.json").exists():
        unpack(options.text, tokens)
    path = work / "trained.json"
    if not path.exists():
        resume = ["--resume"] if (run / "run.0.ledger").exists() else []
        minutes = f"{max(0.1, left() - 0.06 * options.minutes):.2f}"  # the rest is for writing it
        how = (
            "--documents",
            str(tokens),
            "--out",
            str(run),
            "--no-log",
            "--unfinished",
            "--minutes",
            minutes,
        )
        trained = mythos("train", options.config, *how, *resume)
        quantised = work / "so-far.gguf"
        export = ("--precision", "q8_0", "--name", "mythos", "--licence", "Apache-2.0", "--no-log")
        mythos("model", "export", str(run / "hf"), "--out", str(quantised), *export)
        deliver(quantised, {"pretraining": trained}, parts)
        if not trained["finished"]:
            print("not done: run the same command again")
            return
        path.write_text(json.dumps(trained))
        if left() < options.tune + 1.5:  # the next slice finishes, however short it is
            print("trained; not done: run the same command again")
            return
    if (parts / "card.json").exists() and "tasks_learnt" in json.loads((parts / "card.json").read_text()):
        print("done")  # learning tasks again would replace the weights by others
        return
    finish(options, work, parts)


def finish(options: argparse.Namespace, work: Path, parts: Path) -> None:
    """Learn tasks, evaluate, quantise."""
    run, tuned, held_out = work / "run", work / "tuned", work / "tokens" / "held-out.jsonl"
    learnt = tasks(work / "tasks", LEARNT, options.tasks)
    asked = tasks(work / "asked", ASKED, options.asked)
    shutil.rmtree(tuned, ignore_errors=True)  # short enough to begin again
    how = ("--minutes", str(options.tune), "--rate", "3e-4", "--rows", "64", "--held-out", "0.001")
    adapted = mythos(
        *("adapt", str(run / "hf"), "--full", "--data", str(learnt), "--also", str(held_out), *how),
        *("--name", "mythos", "--out", str(tuned), "--no-log"),
    )
    against = ("--against", str(run / "hf"))
    able = mythos("evaluate", str(tuned / "mythos"), "--data", str(asked), "--bytes", "4096", *against)
    reads = mythos("evaluate", str(tuned / "mythos"), "--data", str(held_out), *against)
    model = work / "mythos.gguf"
    export = ("--precision", "q8_0", "--name", "mythos", "--licence", "Apache-2.0", "--no-log")
    exported = mythos("model", "export", str(tuned / "mythos"), "--out", str(model), *export)
    card = {
        "weights": exported["weights"],
        "pretraining": json.loads((work / "trained.json").read_text()),
        "tasks_learnt": adapted,
        "tasks": able["tasks"],
        "bits_per_byte": reads["bits_per_byte"],
        "shape": json.loads((run / "hf" / "config.json").read_text()),
    }
    deliver(model, card, parts)
    print("done")


if __name__ == "__main__":
    main()
