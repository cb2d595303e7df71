"""What the programs of this folder share: processes to measure, and a client that costs little."""

from __future__ import annotations

import asyncio
import json
import re
import subprocess
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

HERE = Path(__file__).parent
SCRIPTED = (sys.executable, str(HERE / "scripted_engine.py"))
_TEXT = re.compile(rb'"(?:content|text)":"[^"]')
_COUNT = re.compile(rb'"completion_tokens":(\d+)')


def cpu(*pids: int) -> float:
    """Seconds of CPU that processes have used."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)  # the id of clock_getcpuclockid(3)


class Program:
    """A program that says JSON lines, and ends when its input does. The first line has its `port`."""

    def __init__(self, *argv: str | Path | int, python: str = sys.executable) -> None:
        command = [python, *map(str, argv)]
        self._process: Any = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        self.pid: int = self._process.pid
        self.said: dict[str, Any] = self.hear()
        self.port: int = self.said["port"]

    def hear(self) -> Any:
        """The next thing that it says."""
        return json.loads(self._process.stdout.readline())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.stdin.close()
        self._process.wait()

    def cpu(self) -> float:
        """Seconds of CPU that it and its children have used."""
        return cpu(self.pid, *self.children())

    def children(self) -> list[int]:
        """Its child processes: of a front, the engine."""
        return [int(one) for one in Path(f"/proc/{self.pid}/task/{self.pid}/children").read_text().split()]


class Front(Program):
    """A hub's front with an engine behind it."""

    def __init__(
        self,
        folder: Path,
        slots: int = 64,
        command: Sequence[str] = SCRIPTED,
        python: str = sys.executable,
        **message: Any,
    ) -> None:
        super().__init__(
            HERE / "front_process.py", folder, slots, json.dumps(message), *command, python=python
        )
        self.key: str = self.said["key"]

    def used(self) -> dict[str, Any]:
        """The front alone: seconds of CPU, resident bytes, open descriptors, requests that it holds."""
        self._process.stdin.write("\n")
        self._process.stdin.flush()
        return self.hear()


@dataclass(frozen=True)
class Streamed:
    """One streamed answer: its tokens, and seconds to the first and to the end."""

    tokens: int
    first: float
    seconds: float


def request(key: str, body: bytes, path: str = "/v1/chat/completions") -> bytes:
    """A POST, after whose answer the connection closes."""
    head = f"POST {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer {key}\r\n"
    head += f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n"
    return head.encode() + body


async def message(reader: asyncio.StreamReader) -> bytes:
    """The body of the next HTTP message that says its length."""
    head = await reader.readuntil(b"\r\n\r\n")
    length = re.search(rb"(?i)content-length: (\d+)", head)
    return await reader.readexactly(int(length[1]) if length else 0)


async def stream(port: int, key: str, content: str, tokens: int, **more: Any) -> Streamed:
    """Ask for a streamed chat completion on a connection of its own."""
    asked = {"messages": [{"role": "user", "content": content}], "max_tokens": tokens, "stream": True, **more}
    asked["stream_options"] = {"include_usage": True}
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    began, first, last = time.monotonic(), 0.0, b""
    writer.write(request(key, json.dumps(asked).encode()))
    while data := await reader.read(1 << 18):
        first = first or (time.monotonic() - began if _TEXT.search(data) else 0.0)
        last = last[-1000:] + data
    writer.close()
    counted = _COUNT.search(last)
    if b"[DONE]" not in last or counted is None:
        raise SystemExit(f"a stream ended without its last events: {last[-300:]!r}")
    return Streamed(int(counted[1]), first, time.monotonic() - began)


def report(name: str, value: float) -> None:
    """Print a figure."""
    print(f"{name:60} {value:10,.3f}", flush=True)
