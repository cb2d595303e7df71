"""The CPU time that a front, LiteLLM's proxy and the hub behind both spend on a stream.

    python bench/hub/beside_litellm.py [--litellm PROGRAM] [--rounds 3] [--streams 8]

The hub is `mythos serve --upstream` before a scripted server, with a real log. The front and LiteLLM take
turns. LiteLLM checks only a master key, and has its downloads and its telemetry switched off.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
import os
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).parents[2]))

from common import HERE, Program, cpu, report, stream
from tests.estate import free_port
from tests.front.servers import behind_a_front
from tests.waiting import wait_until

STREAMS = {"short": "2 tokens", "paced": "100 tokens, 20 ms apart"}
LOCAL_FILES = (
    "MODEL_COST_MAP",
    "ANTHROPIC_BETA_HEADERS",
    "AUTOROUTER_PRESETS",
    "BLOG_POSTS",
    "POLICY_TEMPLATES",
)
MASTER_KEY = f"sk-{os.urandom(24).hex()}"


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def litellm(program: str, folder: Path, hub_url: str, key: str) -> Iterator[tuple[int, int, str]]:
    """Run LiteLLM before the hub, and yield its process id, its port and its key."""
    route = {"model": "openai/m", "api_base": f"{hub_url}/v1", "api_key": key}
    config = {"model_list": [{"model_name": "m", "litellm_params": route}]}
    (folder / "litellm.yaml").write_text(json.dumps(config))

    port = free_port()
    command = [program, "--config=litellm.yaml", "--host=127.0.0.1", f"--port={port}", "--telemetry=False"]
    variables = {f"LITELLM_LOCAL_{name}": "True" for name in LOCAL_FILES}
    variables |= {"LITELLM_MASTER_KEY": MASTER_KEY, "LITELLM_TELEMETRY_DISABLED": "true", "HOME": str(folder)}

    with subprocess.Popen(command, cwd=folder, env=variables, stdout=subprocess.DEVNULL) as process:
        try:
            wait_until(lambda: listens(port) or process.poll() is not None, seconds=600)
            yield process.pid, port, MASTER_KEY
        finally:
            process.terminate()


async def measure(pids: list[int], port: int, key: str, prompt: str, streams: int) -> list[float]:
    """Return each process's milliseconds of CPU for one of so many simultaneous streams."""
    before = [cpu(pid) for pid in pids]
    await asyncio.gather(*(stream(port, key, prompt, 100, model="m") for _ in range(streams)))
    return [(cpu(pid) - used) * 1000 / streams for pid, used in zip(pids, before, strict=True)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--litellm", metavar="PROGRAM")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--streams", type=int, default=8)
    arguments = parser.parse_args()

    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        upstream = stack.enter_context(Program(HERE / "upstream.py"))
        front, hub = stack.enter_context(behind_a_front(folder, f"http://127.0.0.1:{upstream.port}/v1"))
        key = front.new_key("bench")

        gateways = {"front": (front.process.pid, front.settings["port"], key)}
        if arguments.litellm:
            gateways["LiteLLM"] = stack.enter_context(litellm(arguments.litellm, folder, hub.url, key))

        for prompt, title in STREAMS.items():
            rounds: dict[str, list[list[float]]] = {name: [] for name in gateways}
            for _ in range(1 + arguments.rounds):  # the first warms up
                for name, (pid, port, gateway_key) in gateways.items():
                    measuring = measure([pid, hub.process.pid], port, gateway_key, prompt, arguments.streams)
                    rounds[name].append(asyncio.run(measuring))

            for name, (_, *times) in rounds.items():
                report(f"{title}: {name}, ms", median(own for own, _ in times))
                report(f"{title}: {name}, times the hub's", median(own / hubs for own, hubs in times))


if __name__ == "__main__":
    main()
