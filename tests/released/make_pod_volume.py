"""Have the pod of release 0.4.0 write its volume, for tests/pod/test_released_volume.py.

git archive b134278f src tests | tar -x -C OLD
PYTHONPATH=OLD/src:OLD python tests/released/make_pod_volume.py tests/golden/released/0.4.0/pod-volume.tar.xz
"""

import asyncio
import base64
import io
import json
import sys
import tarfile
import tempfile
from pathlib import Path
from types import SimpleNamespace

from tests.custody.world import POLICY, World

import mythos
from mythos.custody import Follower
from mythos.home.layout import Home
from mythos.hub import open_store, server
from mythos.hub.storage.receipts import Commitment, Receipts, Vault, clocks
from mythos.operations.pod import front
from mythos.units import Digest, Instant

REQUESTS = {"small": b"a small request", "large": b"a large request" * 2_000, "erased": b"erased" * 3_000}


async def answer(receipts, name):
    facts = {"hub": {}, "lease": {}, "decision": {}, "engine": {}, "clocks": clocks("began")}
    await receipts.begin(name, "acme", Commitment("m", Digest.of(b"m"), REQUESTS[name], facts))
    await receipts.finish(name, b"an answer", {"finish": "stop"}, clocks("ended"))


def make(folder):
    """Return the disk after its first and its second save, and what a test needs to know about them."""
    log = World()
    front.DISK = folder / "disk"
    front.DISK.write_bytes(bytes((2 << 20) + 512))
    front.follower = lambda *_: Follower(log, POLICY)

    home = Home(folder / "home")
    pod = front._Front(SimpleNamespace(hub="tokyo"), home, log, None)
    pod._pair_keys = lambda _: {"ab": bytes(32)}
    key = pod._open(None)
    files = {"0.disk": front.DISK.read_bytes()}

    with open_store(home.party("host"), exclusive=True) as store:
        api_key = store.add_key("acme", "use", Instant.now())
        receipts = Receipts(store, Vault(server._transcript_key(home.party("host"))), key, "unix:/nowhere")
        for name in REQUESTS:
            asyncio.run(answer(receipts, name))
        store.add_batch(1, b"statement", list(REQUESTS))
        store.erase_one("erased", Instant.now())

        log_sizes = [len(log.held)]
        for number in (1, 2):
            store.set_fact("save", b"%d" % number)
            pod._save()
            files[f"{number}.disk"] = front.DISK.read_bytes()
            log_sizes.append(len(log.held))

    entries = [base64.b64encode(entry).decode() for entry in log.held]
    facts = {"key": str(key.verify_key), "apiKey": api_key, "log": entries, "logSizes": log_sizes}
    return files | {"facts.json": json.dumps(facts).encode()}


if __name__ == "__main__":
    assert mythos.__version__ == "0.4.0"
    with tempfile.TemporaryDirectory() as scratch, tarfile.open(sys.argv[1], "w:xz") as archive:
        for name, data in make(Path(scratch)).items():
            member = tarfile.TarInfo(name)
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))
