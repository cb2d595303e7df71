"""An engine process that computes nothing: it speaks the front's frames and writes tokens at once or at a pace.

The words of the last message say how: `every 0.02` writes a token each 20 ms; anything else writes all at once,
each token in a frame and a write of its own. `max_tokens` is how many.
"""

from __future__ import annotations

import asyncio
import socket
import sys

from mythos.engines.frames import Decoder, Frame, encode


class Scripted:
    def __init__(self, writer: asyncio.StreamWriter) -> None:
        self._writer = writer
        self._running: dict[str, asyncio.Task[None]] = {}

    def say(self, frame: Frame) -> None:
        self._writer.write(encode(frame))

    def take(self, frame: Frame) -> None:
        match frame["kind"]:
            case "open":
                self.say({"kind": "opened"})
                self.say({"kind": "ready"})
            case "generate":
                self._running[frame["id"]] = asyncio.create_task(self._answer(frame["id"], frame["body"]))
            case "cancel" if frame["id"] in self._running:
                self._running.pop(frame["id"]).cancel()
            case _:
                return

    async def _answer(self, name: str, body: Frame) -> None:
        count, asked = body.get("max_tokens", 16), str(body["messages"][-1]["content"])
        pace = float(asked.removeprefix("every ")) if asked.startswith("every ") else 0.0
        token = encode({"kind": "delta", "id": name, "text": " token"})
        self.say({"kind": "started", "id": name})
        for _ in range(count):
            if pace:
                await asyncio.sleep(pace)
            self._writer.write(token)
            if not pace:
                await self._writer.drain()
        done = {"kind": "done", "id": name, "finish": "length", "promptTokens": 8, "completionTokens": count}
        self.say(done)
        self._running.pop(name, None)


async def main(descriptor: int) -> None:
    reader, writer = await asyncio.open_unix_connection(sock=socket.socket(fileno=descriptor))
    scripted, decoder = Scripted(writer), Decoder()
    scripted.say({"kind": "hello", "protocol": 1, "pid": 0})
    while data := await reader.read(1 << 18):
        for frame in decoder.feed(data):
            scripted.take(frame)


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[-1])))
