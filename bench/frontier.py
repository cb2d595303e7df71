"""CPU time and memory of sealing, marking, tracing and checking a folder of frontier shape, at two sizes.

    python bench/frontier.py --work FOLDER [--experts-as F8_E4M3|BF16|U8] [--grow width|layers] [--layers 59]

The larger folder has ten times the bytes: 6 GB in FP8. The run needs three times that on the disk.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import replace
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from tests.estate import settled
from tests.weights.frontier import Shape, write_frontier


def measure(title, *argv):
    """Run a command, print what it cost, and return its CPU seconds and its result."""
    began = time.monotonic()
    command = [sys.executable, "-m", "mythos", *map(str, argv), "--json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
    if status:
        sys.exit(f"{title} failed")

    seconds = usage.ru_utime + usage.ru_stime
    cores = seconds / (time.monotonic() - began)
    print(f"  {title:14} {seconds:6.1f} CPU s  {cores:4.1f} cores  {usage.ru_maxrss >> 10:5} MB", flush=True)
    return seconds, json.loads(output)


def walk(work, shape, home):
    """Take one folder through the commands, and return the CPU seconds of `mark find`."""
    model = write_frontier(work / "model", shape)
    sealed = work / "sealed"
    size = sum(path.stat().st_size for path in model.rglob("*"))
    print(f"{size / 1e9:.1f} GB, {len(list(shape.tensors())):,} tensors, {shape.shards} shards")

    plain, _ = measure("seal", "seal", model, "--out", sealed, *home)
    measure("custody check", "custody", "check", sealed)
    shutil.rmtree(sealed)
    marked, _ = measure("seal --mark", "seal", model, "--out", sealed, "--hub", "tokyo", "--mark", *home)
    shutil.rmtree(sealed)

    leak = work / "leak"
    measure("mark copy", "mark", "copy", "--original", model, "--hub", "tokyo", "--out", leak, *home)
    search, finding = measure("mark find", "mark", "find", leak, "--original", model, "--hub", "osaka", *home)
    scores = ", ".join(f"{score['hub']} z = {score['z']:.0f}" for score in finding["scores"])
    print(f"  seal --mark over seal: {marked / plain:.2f}; {scores}")
    return search


def with_layers(shape, layers):
    """Change the number of layers, and that of the shards in proportion."""
    return replace(shape, layers=layers, shards=shape.shards * layers // shape.layers)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--experts-as", choices=["F8_E4M3", "BF16", "U8"], default="F8_E4M3")
    parser.add_argument("--grow", choices=["width", "layers"], default="width", help="What makes it larger.")
    parser.add_argument("--layers", type=int, default=Shape.layers)
    parser.add_argument("--experts", type=int, help="In a layer. Default: 256, or 128 in BF16.")
    options = parser.parse_args()

    experts = options.experts or (128 if options.experts_as == "BF16" else Shape.experts)
    large = Shape(hidden=512, expert=256, experts=experts, experts_as=options.experts_as)
    large = with_layers(large, options.layers)
    if options.grow == "width":
        small = replace(large, hidden=128, expert=96)
    else:
        small = with_layers(large, max(1, round(options.layers / 10)))

    options.work.mkdir(parents=True, exist_ok=True)
    searches = []
    with settled() as estate:
        for shape in (small, large):
            with tempfile.TemporaryDirectory(dir=options.work) as work:
                searches.append(walk(Path(work), shape, ("--home", estate.home.path)))
    print(f"mark find of the larger over the smaller: {searches[1] / searches[0]:.2f}")


if __name__ == "__main__":
    main()
