"""Thousands of requests of every bad kind, and what the front still holds afterwards.

    python bench/hub/soak.py [--requests N] [--kills N] [--seed N]

Good answers, whole and streamed; clients that leave before, during and after the answer; clients that read
nothing; bodies that are no JSON, too large, cut short, of wrong types; wrong keys; and the engine killed while they
all go on. Clients wait for the next engine, so most good requests must be answered. Then every slot must
be free and take a request, and memory and descriptors be what they were after the first tenth.
"""

from __future__ import annotations

import argparse
import asyncio
import collections
import contextlib
import json
import math
import os
import random
import signal
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

from common import Front, report, request, stream

SLOTS, CLIENTS = 8, 24
LONG = 200_000
"""Tokens of an answer that fills every buffer between the engine and a client that does not read."""

GOOD = {"messages": [{"role": "user", "content": "now"}], "max_tokens": 20}
BAD: tuple[bytes, ...] = (
    b"",
    b"{",
    b"\xff\xfe",
    b"[" * 50_000,
    b"{}",
    json.dumps(GOOD | {"messages": "hello"}).encode(),
    json.dumps(GOOD | {"max_tokens": -1}).encode(),
    json.dumps(GOOD | {"temperature": "hot"}).encode(),
    json.dumps(GOOD | {"model": "another"}).encode(),
    b'{"messages": "' + b"x" * (1 << 20) + b'"}',
)


class Clients:
    """Every kind of client; each says what came of it."""

    def __init__(self, hub: Front, seed: int) -> None:
        self._hub, self._chance = hub, random.Random(seed)
        self.kinds: tuple[Callable[[], Awaitable[str]], ...] = (
            self.whole, self.streamed, self.bad, self.keyless, self.half, self.leaves, self.leaves_late, self.reads_nothing,
        )  # fmt: skip
        self._often = (30, 30, 15, 5, 5, 8, 6, 1)

    async def one(self) -> str:
        [kind] = self._chance.choices(self.kinds, self._often)
        with contextlib.suppress(ConnectionError):
            return f"{kind.__name__}: {await kind()}"
        return f"{kind.__name__}: connection closed"

    async def _ask(self, data: bytes, *, read: int = -1) -> bytes:
        reader, writer = await asyncio.open_connection("127.0.0.1", self._hub.port, limit=1 << 12)
        try:
            writer.write(data)
            return await reader.read(read) if read else b""
        finally:
            writer.transport.abort() if read >= 0 else writer.close()

    async def wait_for_an_engine(self) -> None:
        asked = b"GET /readyz HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n"
        while _status(await self._ask(asked)) != "200":
            await asyncio.sleep(0.1)

    async def whole(self) -> str:
        return _status(await self._ask(request(self._hub.key, json.dumps(GOOD).encode())))

    async def streamed(self) -> str:
        answer = await self._ask(request(self._hub.key, json.dumps(GOOD | {"stream": True}).encode()))
        return f"{_status(answer)}{'' if answer.endswith(_END) else ' with an error'}"

    async def bad(self) -> str:
        return _status(await self._ask(request(self._hub.key, self._chance.choice(BAD))))

    async def keyless(self) -> str:
        return _status(await self._ask(request("mk-no-key", json.dumps(GOOD).encode())))

    async def half(self) -> str:
        await self._ask(request(self._hub.key, json.dumps(GOOD).encode())[:-20], read=0)
        return "left"

    async def leaves(self) -> str:
        await self._ask(request(self._hub.key, json.dumps(GOOD).encode()), read=0)
        return "left"

    async def leaves_late(self) -> str:
        asked = {"messages": [{"role": "user", "content": "every 0.01"}], "max_tokens": 500, "stream": True}
        await self._ask(request(self._hub.key, json.dumps(asked).encode()), read=300)
        return "left"

    async def reads_nothing(self) -> str:
        asked = json.dumps(GOOD | {"stream": True, "max_tokens": LONG}).encode()
        reader, writer = await asyncio.open_connection("127.0.0.1", self._hub.port, limit=1 << 12)
        writer.write(request(self._hub.key, asked))
        await asyncio.sleep(3)  # the hub gives such a client up after two
        writer.transport.abort()
        assert reader
        return "left"


_END = b"data: [DONE]\n\n\r\n0\r\n\r\n"


def _status(answer: bytes) -> str:
    return answer[9:12].decode() or "no answer"


async def soak(
    hub: Front, requests: int, kills: int, seed: int
) -> tuple[collections.Counter[str], dict[str, int]]:
    """What came of the requests, and what the front held after a tenth of them."""
    clients, came, early = Clients(hub, seed), collections.Counter[str](), dict[str, int]()
    left = iter(range(requests))
    kill_at = {requests * number // (kills + 1) for number in range(1, kills + 1)}

    async def client() -> None:
        for number in left:
            if number in kill_at:
                for engine in hub.children():
                    os.kill(engine, signal.SIGKILL)
                came["(engine killed)"] += 1
            came[outcome := await clients.one()] += 1
            if "503" in outcome:
                await clients.wait_for_an_engine()
            if number == requests // 10:
                early.update(hub.used())

    await asyncio.gather(*(client() for _ in range(CLIENTS)))
    return came, early


async def afterwards(hub: Front) -> None:
    """Wait until nothing is held, then use every slot at once."""
    async with asyncio.timeout(60):
        while hub.used()["live"]:
            await asyncio.sleep(0.1)
        await Clients(hub, 0).wait_for_an_engine()
        began = time.monotonic()
        await asyncio.gather(*(stream(hub.port, hub.key, "every 0.5", 4) for _ in range(SLOTS)))
        print(f"    {SLOTS} answers of 2 s at once afterwards: {time.monotonic() - began:.1f} s")


def judge(name: str, value: float, least: float = -math.inf, most: float = math.inf) -> bool:
    """Print a figure, and tell whether it lies within its limits."""
    is_kept = least <= value <= most
    report(name if is_kept else f"FAILED: {name}", value)
    return is_kept


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--requests", type=int, default=10_000)
    parser.add_argument("--kills", type=int, default=50)
    parser.add_argument("--seed", type=int, default=1)
    chosen = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, Front(Path(folder, "hub"), SLOTS) as hub:
        came, early = asyncio.run(soak(hub, chosen.requests, chosen.kills, chosen.seed))
        for what, count in sorted(came.items()):
            print(f"    {count:6} {what}")
        asyncio.run(afterwards(hub))
        late = hub.used()
        good = sum(count for what, count in came.items() if what.startswith(("whole", "streamed")))
        answered = came["whole: 200"] + came["streamed: 200"]
        kept = [
            judge("share of good requests that were answered", answered / good, least=0.5),
            judge("megabytes more than after a tenth", (late["resident"] - early["resident"]) / 1e6, most=20),
            judge("open descriptors afterwards", late["files"], most=40),
            judge(
                "answers 500, or none to a good request", sum(n for w, n in came.items() if _wrong(w)), most=0
            ),
        ]
    sys.exit(not all(kept))


def _wrong(what: str) -> bool:
    return " 500" in what or "no answer" in what or what == "whole: connection closed"


if __name__ == "__main__":
    main()
