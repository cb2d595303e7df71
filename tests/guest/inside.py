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
OBSERVED = {
    "mounts": "/proc/mounts",
    "commandLine": "/proc/cmdline",
    "limits": "/proc/self/limits",
    "clock": "/sys/devices/system/clocksource/clocksource0/current_clocksource",
}


def simulate_the_processor():
    from urllib.request import urlopen

    from mythos.custody.hardware.machine import LocalProver

    ctypes.CDLL(None).mount(b"securityfs", b"/sys/kernel/security", b"securityfs", 0, None)
    event_log = Path("/sys/kernel/security/tpm0/binary_bios_measurements")
    events = event_log.read_bytes().hex() if event_log.exists() else ""

    def report(_prover, data):
        observed = {name: Path(path).read_text() for name, path in OBSERVED.items()}
        request = json.dumps({"data": data.hex(), "events": events, **observed})
        return "tdx", urlopen(PROCESSOR, request.encode()).read(), b""

    LocalProver._report = report


if sys.orig_argv[3:5] == ["mythos", "pod"]:
    with contextlib.suppress(OSError):
        os.dup2(os.open(SERIAL_PORT, os.O_WRONLY | os.O_NOCTTY), 2)
        sys.stderr = os.fdopen(2, "w", buffering=1)
        os.chmod(SERIAL_PORT, 0o666)  # noqa: PTH101

    if sys.orig_argv[5] == "custodian":
        simulate_the_processor()
