"""A disk and a unified kernel image of a few kilobytes. The rehearsal checks the calculation on real ones."""

import json
import struct
import uuid

from tests.pod.pods import MEASURED, RECIPE

from mythos.operations.pod.write import write
from mythos.units import Digest

ROOT_HASH = bytes(range(32)).hex()
VALUES = {
    "grant": "my-model",
    "measured": {name: value for name, value in MEASURED.items() if name not in ("front", "custodian")},
}
_HEADERS = 1024


def program(sections):
    """An EFI program with these sections, by name."""
    head = bytes(0x3C) + struct.pack("<I", 64) + struct.pack("<4sHH12xH2x", b"PE", 0x8664, len(sections), 240)
    head += bytes(240)

    body = b""
    for name, content in sections.items():
        head += struct.pack("<8sI4xII16x", name.encode(), len(content), len(content), _HEADERS + len(body))
        body += content

    return head.ljust(_HEADERS, b"\0") + body


def disk_start(header, entries):
    return (bytes(512) + header.ljust(512, b"\0") + entries).ljust(34 * 512, b"\0")


def built(folder, values=VALUES, **sections):
    """Do as `make guest` does, and return the path of the disk."""
    folder.mkdir(exist_ok=True)
    (folder / "values.yaml").write_text(json.dumps(values))
    write(folder / "values.yaml", RECIPE, folder)
    configuration = Digest.of((folder / "measured.env").read_bytes())

    usual = {
        "sdmagic": b"#### LoaderInfo: systemd-stub 257.13 ####",
        "sbat": b"sbat",
        "osrel": b"ID=debian\n",
        "cmdline": f"roothash={ROOT_HASH} mythos.measured={configuration.hex}\0".encode(),
        "uname": b"6.12",
        "initrd": b"initrd",
        "linux": program({".text": b"a kernel"}),
    }
    image = program({f".{name}": content for name, content in (usual | sections).items()})
    (folder / "guest.efi").write_bytes(image)

    root = (b"t" * 16 + uuid.UUID(ROOT_HASH[:32]).bytes_le).ljust(128, b"\0")
    (folder / "guest.raw").write_bytes(disk_start(b"EFI PART", root))
    return folder / "guest.raw"


def expected(folder, values=VALUES, **sections):
    disk = built(folder, values, **sections)
    return write(folder / "values.yaml", RECIPE, folder, disk)
