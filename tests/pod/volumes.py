"""The storage of a pod's hub without its server: the real receipts on a disk that is a file."""

import asyncio
import contextlib
import shutil
import tempfile
from pathlib import Path

from tests.custody.world import POLICY

from mythos.custody import Follower
from mythos.custody.pod.state import SealedState
from mythos.home.layout import Home
from mythos.hub import open_store
from mythos.hub.server import transcript_key
from mythos.hub.storage.receipts import Commitment, Receipts, Vault, clocks
from mythos.operations.pod.saved_home import SavedHome
from mythos.units import Digest, Instant

PAIRS = {"ab": bytes(32)}


def blank(path, size=4 << 20):
    with path.open("wb") as file:
        file.truncate(size)
    return path


class Hub:
    """A pod that has started on a disk, with an empty memory. Closing it is a kill: nothing is saved."""

    def __init__(self, disk, log, pairs=PAIRS):
        with contextlib.ExitStack() as stack:
            self.memory = Path(tempfile.mkdtemp(dir=disk.parent))
            stack.callback(shutil.rmtree, self.memory)
            home = Home(self.memory)
            self.folder = home.party("host")

            self.state = SealedState(disk, log, Follower(log, POLICY))
            self.saved = SavedHome(home, "host", self.state)
            self.key = self.saved.open(pairs, "tokyo")
            stack.callback(self.saved.close)

            self.store = stack.enter_context(open_store(self.folder, exclusive=True))
            self.receipts = Receipts(
                self.store, Vault(transcript_key(self.folder)), self.key, "unix:/nowhere"
            )
            stack.callback(self.receipts.close)
            self.close = stack.pop_all().close

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def answer(self, requests, said=b"an answer"):
        """Answer requests, which are given by the ids of their receipts, and put them into one batch."""

        async def answer(name):
            facts = {"hub": {}, "lease": {}, "decision": {}, "engine": {}, "clocks": clocks("began")}
            await self.receipts.begin(name, "acme", Commitment("m", Digest.of(b"m"), requests[name], facts))
            await self.receipts.finish(name, said, {"finish": "stop"}, clocks("ended"))

        async def answer_all():
            await asyncio.gather(*map(answer, requests))

        asyncio.run(answer_all())
        self.store.add_batch(self.store.next_batch(), b"statement", list(requests))

    def request(self, name):
        """Return a request as an auditor would get it, or None."""
        row = self.store.receipt(name)
        transcript = row and asyncio.run(self.receipts.transcript(row.batch, row.place))
        return transcript[3]["request"] if transcript else None

    def erase_all(self):
        return self.store.erase(Instant.now().plus(1))
