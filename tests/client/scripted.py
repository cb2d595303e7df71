"""A hub that is a function, and an event loop whose clock jumps ahead instead of waiting."""

import asyncio
import contextlib
import selectors
from types import SimpleNamespace

from mythos.client.connection import HubConnection

START = 1_000_000.0


class JumpingLoop(asyncio.SelectorEventLoop):
    def __init__(self):
        self.now = START
        selector = selectors.SelectSelector()
        selector.select = self._jump
        super().__init__(selector)

    def _jump(self, seconds):
        assert seconds is not None, "every task waits for ever"
        self.now += seconds
        assert self.now < START + 7200, "the test does not end"
        return []

    def time(self):
        return self.now

    def run_in_executor(self, executor, work, *arguments):
        done = self.create_future()
        done.set_result(work(*arguments))
        return done


def run(work):
    with asyncio.Runner(loop_factory=JumpingLoop) as runner:
        return runner.run(work)


def now():
    return asyncio.get_running_loop().time()


def reply(status=200, *pieces, **headers):
    """A response whose body arrives in pieces. An exception among them is raised in its turn."""
    remaining = iter(pieces)

    async def read():
        piece = next(remaining, b"")
        if isinstance(piece, Exception):
            raise piece
        return piece

    named = {name.replace("_", "-"): value for name, value in headers.items()}
    return SimpleNamespace(status=status, headers=named, read=read)


class ScriptedHub(HubConnection):
    """`answer` is given each request, and `asked` keeps them."""

    def __init__(self, answer):
        self.address = "http://hub.invalid"
        self.answer = answer
        self.asked = []
        self._peer = self

    @contextlib.asynccontextmanager
    async def stream(self, method, path, body, headers):
        self.asked.append(SimpleNamespace(method=method, path=path, body=body, headers=headers))
        yield self.answer(self.asked[-1])
