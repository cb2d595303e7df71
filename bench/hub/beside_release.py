"""CPU time of the front for a stream, beside that of another release, before the same upstream.

    python bench/hub/beside_release.py OTHER_PYTHON [--rounds N] [--streams N]

Both fronts are asked at the same time, so that whatever else the machine does meets both. A figure is the
median of the rounds after a warm-up. The upstream calls itself vLLM, and counts in every event if asked to.
"""

from __future__ import annotations

import argparse
import asyncio
import tempfile
from pathlib import Path
from statistics import median

from common import HERE, Front, Program, report, stream

LOADS = {  # the prompt that selects an answer, and how often each stream asks for it
    "one event": ("Hi", 25),
    "100 tokens, 20 ms apart": ("paced", 1),
    "2,000 tokens at once": ("burst", 1),
}


async def seconds(front: Front, prompt: str, streams: int, repeats: int) -> float:
    """Measure the CPU time that a front takes for so many streams."""

    async def client() -> None:
        for _ in range(repeats):
            await stream(front.port, front.key, prompt, 4000)

    before = front.cpu()
    await asyncio.gather(*(client() for _ in range(streams)))
    return front.cpu() - before


async def ratio(ours: Front, theirs: Front, prompt: str, streams: int, repeats: int) -> float:
    """Measure both fronts at once, and return our time over theirs."""
    times = await asyncio.gather(*(seconds(front, prompt, streams, repeats) for front in (ours, theirs)))
    return times[0] / times[1]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("python", help="an interpreter that has the other release")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--streams", type=int, default=16)
    chosen = parser.parse_args()

    with tempfile.TemporaryDirectory() as folder, Program(HERE / "upstream.py", "vllm") as upstream:
        address = f"http://127.0.0.1:{upstream.port}/v1"
        with (
            Front(Path(folder, "ours"), upstream=address) as ours,
            Front(Path(folder, "theirs"), python=chosen.python, upstream=address) as theirs,
        ):
            for name, (prompt, repeats) in LOADS.items():
                rounds = range(1 + chosen.rounds)
                ratios = [asyncio.run(ratio(ours, theirs, prompt, chosen.streams, repeats)) for _ in rounds]
                report(f"CPU, this release / the other: {name}", median(ratios[1:]))


if __name__ == "__main__":
    main()
