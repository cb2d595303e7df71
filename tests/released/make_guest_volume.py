"""Have the guest of release 0.5.0 write its state volume, for tests/pod/test_released_volume.py.

git archive 697b0187 src tests | tar -x -C OLD
PYTHONPATH=OLD/src:OLD python tests/released/make_guest_volume.py tests/golden/released/0.5.0/guest-volume.tar.xz
"""

import base64
import io
import json
import sys
import tarfile
import tempfile
from pathlib import Path

from tests.custody.world import World
from tests.pod.volumes import Hub, blank

import mythos
from mythos.units import Instant

REQUESTS = {"small": b"a small request", "large": b"a large request" * 2_000, "erased": b"erased" * 3_000}


def make(folder):
    """Return the disk before and after each of two saves, and what a test needs to know about them."""
    log = World()
    disk = blank(folder / "disk", 2 << 20)

    with Hub(disk, log) as hub:
        files = {"0.disk": disk.read_bytes()}
        log_sizes = [len(log.held)]

        api_key = hub.store.add_key("acme", "use", Instant.now())
        hub.answer(REQUESTS)
        hub.store.erase_one("erased", Instant.now())

        for number in (1, 2):
            hub.store.set_fact("save", b"%d" % number)
            hub.saved.save()
            files[f"{number}.disk"] = disk.read_bytes()
            log_sizes.append(len(log.held))

    entries = [base64.b64encode(entry).decode() for entry in log.held]
    facts = {"key": str(hub.key.verify_key), "apiKey": api_key, "log": entries, "logSizes": log_sizes}
    return files | {"facts.json": json.dumps(facts).encode()}


if __name__ == "__main__":
    assert mythos.__version__ == "0.5.0"
    with tempfile.TemporaryDirectory() as scratch, tarfile.open(sys.argv[1], "w:xz") as archive:
        for name, data in make(Path(scratch)).items():
            member = tarfile.TarInfo(name)
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))
