"""The one module that the rehearsal adds to the guest. A `.pth` file makes Python import it at its start.

It makes the real custodian ask `processor.py` for its reports, and sends the programs' errors to the serial port.
"""

import contextlib
import ctypes
import json
import os
import sys
from pathlib import Path

PROCESSOR = "http://10.0.2.2:7005"  # QEMU forwards this to its host's loopback address
SERIAL_PORT = "/dev/ttyS0"


def simulate_the_processor():
    from urllib.request import urlopen

    from mythos.custody.hardware.machine import LocalProver

    ctypes.CDLL(None).mount(b"securityfs", b"/sys/kernel/security", b"securityfs", 0, None)
    events = Path("/sys/kernel/security/tpm0/binary_bios_measurements").read_bytes().hex()

    def report(_prover, data):
        tpm = {
            path.name: path.read_text().strip() for path in Path("/sys/class/tpm/tpm0/pcr-sha384").iterdir()
        }
        mounts = Path("/proc/mounts").read_text()
        request = json.dumps({"data": data.hex(), "events": events, "tpm": tpm, "mounts": mounts})
        return "tdx", urlopen(PROCESSOR, request.encode()).read(), b""

    LocalProver._report = report


if sys.orig_argv[3:5] == ["mythos", "pod"]:
    with contextlib.suppress(OSError):
        os.dup2(os.open(SERIAL_PORT, os.O_WRONLY | os.O_NOCTTY), 2)
        sys.stderr = os.fdopen(2, "w", buffering=1)
        os.chmod(SERIAL_PORT, 0o666)  # noqa: PTH101

    if sys.orig_argv[5] == "custodian":
        simulate_the_processor()
