"""CPU time of the front for a request, beside that of vllm-router (Rust), before the same HTTP upstream.

    python -m venv router && router/bin/pip install vllm-router==0.1.17
    python bench/hub/beside_router.py [router] [--rounds N] [--requests N]

The two take turns; a figure is the median of the rounds after a warm-up. The hub checks a key and writes each
receipt to the disk twice; the router does neither. The router does not translate, so the agent's request in
the other two APIs stands beside its time for chat. Without the router's folder, the hub is measured alone.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
import os
import re
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from statistics import median
from typing import Any

from common import HERE, Front, Program, cpu, report, request

CHAT = "/v1/chat/completions"
SHAPE = {
    "type": "object",
    "properties": {f"p{n}": {"type": "string", "description": "d" * 60} for n in range(8)},
}
FUNCTIONS = [{"name": f"f{n}", "description": "d" * 200, "parameters": SHAPE} for n in range(60)]
RESULT = "line of code\n" * 280


def agent(path: str) -> dict[str, Any]:
    """Write a request of 480 kB: 60 tools, and 100 calls with their results."""
    turns: list[Any] = [{"role": "user", "content": "Go."}]
    function = {"name": "f1", "arguments": "{}"}
    for name in (f"c{n}" for n in range(100)):
        if path == CHAT:
            turns += [
                {"role": "assistant", "tool_calls": [{"id": name, "type": "function", "function": function}]}
            ]
            turns += [{"role": "tool", "tool_call_id": name, "content": RESULT}]
        elif path == "/v1/responses":
            turns += [{"type": "function_call", "call_id": name, **function}]
            turns += [{"type": "function_call_output", "call_id": name, "output": RESULT}]
        else:
            turns += [
                {
                    "role": "assistant",
                    "content": [{"type": "tool_use", "id": name, "name": "f1", "input": {}}],
                }
            ]
            turns += [
                {"role": "user", "content": [{"type": "tool_result", "tool_use_id": name, "content": RESULT}]}
            ]
    if path == "/v1/messages":
        tools = [
            {"name": f["name"], "description": f["description"], "input_schema": SHAPE} for f in FUNCTIONS
        ]
        return {"stream": True, "max_tokens": 9, "messages": turns, "tools": tools}
    tools = [{"type": "function", "function": f} for f in FUNCTIONS]
    return {"stream": True, "messages" if path == CHAT else "input": turns, "tools": tools}


LOADS: dict[str, tuple[str, dict[str, Any], int, int]] = {  # requests, connections
    "small": (CHAT, {"messages": [{"role": "user", "content": "Hi"}]}, 800, 16),
    "stream": (CHAT, {"messages": [{"role": "user", "content": "paced"}], "stream": True}, 32, 32),
    "agent": (CHAT, agent(CHAT), 32, 4),
    "agent, Responses": ("/v1/responses", agent("/v1/responses"), 32, 4),
    "agent, Messages": ("/v1/messages", agent("/v1/messages"), 32, 4),
}


async def _send(port: int, asked: bytes, count: int, connections: int) -> None:
    left = iter(range(count))

    async def client() -> None:
        reader, writer = await asyncio.open_connection("127.0.0.1", port, limit=1 << 20)
        for _ in left:
            writer.write(asked)
            length = re.search(rb"(?i)content-length: (\d+)", await reader.readuntil(b"\r\n\r\n"))
            answer = await (
                reader.readexactly(int(length[1])) if length else reader.readuntil(b"\r\n0\r\n\r\n")
            )
            if b"Hello there." not in answer:
                raise SystemExit(f"no answer: {answer[:500]!r}")
        writer.close()

    await asyncio.gather(*(client() for _ in range(connections)))


def milliseconds(pid: int, port: int, asked: bytes, count: int, connections: int) -> float:
    """Measure the CPU time of a process for one request."""
    before = cpu(pid)
    asyncio.run(_send(port, asked.replace(b"Connection: close\r\n", b""), count, connections))
    return (cpu(pid) - before) * 1000 / count


def written(pid: int) -> int:
    """Read how many bytes a process has sent to the disk."""
    return int(Path(f"/proc/{pid}/io").read_text().split("write_bytes:")[1].split()[0])


@contextlib.contextmanager
def router(venv: Path, upstream: int) -> Iterator[tuple[int, int]]:
    """Run the router, and yield its process id and its port once it listens."""
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        port, metrics = first.getsockname()[1], second.getsockname()[1]
    options = f"--worker-urls http://127.0.0.1:{upstream} --policy round_robin --log-level error"
    options += f" --host 127.0.0.1 --port {port} --prometheus-host 127.0.0.1 --prometheus-port {metrics}"
    environment = os.environ | {"TOKIO_WORKER_THREADS": "2"}  # whatever the number of cores
    running = subprocess.Popen(
        [venv / "bin/vllm-router", *options.split()], env=environment, stdout=subprocess.DEVNULL
    )
    try:
        while running.poll() is None:
            with socket.socket() as probe:
                if not probe.connect_ex(("127.0.0.1", port)):
                    break
            time.sleep(0.5)
        else:
            raise SystemExit("the router did not start")

        yield running.pid, port
    finally:
        running.terminate()
        running.wait()


def measure(name: str, hub: Front, peer: tuple[int, int] | None, rounds: int, requests: int | None) -> None:
    """Send one kind of request to the hub and the router in turns. The first turn warms both."""
    path, fields, count, connections = LOADS[name]
    count = requests or count
    ours = request(hub.key, json.dumps({"model": "m", **fields}).encode(), path)
    theirs = ours if path == CHAT else request("", json.dumps({"model": "m", **agent(CHAT)}).encode())

    written_before = written(hub.pid)
    times: list[float] = []
    ratios: list[float] = []
    for _ in range(1 + rounds):
        times.append(milliseconds(hub.pid, hub.port, ours, count, connections))
        if peer:
            ratios.append(times[-1] / milliseconds(*peer, theirs, count, connections))

    report(f"{name}: ms of the hub's CPU", median(times[1:]))
    if peer:
        report(f"{name}: times the router's", median(ratios[1:]))
    if name == "agent":
        sent = len(ours) * count * len(times)
        report("agent: bytes written for a byte of the request", (written(hub.pid) - written_before) / sent)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("venv", type=Path, nargs="?", help="a virtual environment with vllm-router")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--requests", type=int, help="in a turn; default: 800 small ones, 32 of the others")
    chosen = parser.parse_args()

    with (
        tempfile.TemporaryDirectory() as folder,
        Program(HERE / "upstream.py") as upstream,
        router(chosen.venv, upstream.port) if chosen.venv else contextlib.nullcontext() as peer,
        Front(Path(folder, "hub"), upstream=f"http://127.0.0.1:{upstream.port}/v1") as hub,
    ):
        for name in LOADS:
            measure(name, hub, peer, chosen.rounds, chosen.requests)


if __name__ == "__main__":
    main()
