"""A simulated Intel processor for a guest under QEMU. It believes the guest's event log, so it proves nothing.

processor.py FOLDER     writes intel.der there, and answers the guest and the hub on the loopback address

The events are those that OVMF, systemd's stub and Linux really gave to the guest's software TPM. A boot without a
TPM gets the registers of an earlier boot with the same command line, which holds the hash of the root. MRTD is
computed from guest.fd in the working directory, and RTMR0 is made up.
"""

import hashlib
import json
import os
import sys
from datetime import UTC, datetime, timedelta
from http.server import HTTPServer
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2]))

from tests.custody import makers
from tests.custody.pcs import PcsHandler
from tests.guest.events import SEPARATOR, read_events

from mythos.custody.pod.firmware import mrtd

PORT = 7005
TDX_REGISTERS = {0: "mrtd", 1: "rtmr0", 7: "rtmr0", **dict.fromkeys(range(2, 7), "rtmr1")}
"""UEFI 2.10, 38.4.1. The TPM's registers from 8 upwards go to RTMR2."""


def tdx_registers(log):
    """Replay a TPM's events into the registers of TDX, which get one separator each."""
    registers = {}
    for event in read_events(log):
        if event.kind != SEPARATOR or event.register in (4, 7):
            name = TDX_REGISTERS.get(event.register, "rtmr2")
            registers[name] = hashlib.sha384(registers.get(name, bytes(48)) + event.digest).digest()

    return {name: value.hex() for name, value in registers.items()}


class Handler(PcsHandler):
    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["content-length"])))
        if request["events"]:
            measured[request["commandLine"]] = tdx_registers(bytes.fromhex(request["events"]))

        firmware = {"mrtd": mrtd(Path("guest.fd").read_bytes()), "rtmr0": "02" * 48}
        registers = measured[request["commandLine"]] | firmware
        (folder / "booted.json").write_text(json.dumps(request | registers))

        # A cloud gives each instance its own MROWNER. It does not count, so this one never repeats.
        quote = intel.quote(bytes.fromhex(request["data"]), mrOwner=os.urandom(48).hex(), **registers)
        self.send_response(200)
        self.send_header("content-length", str(len(quote)))
        self.end_headers()
        self.wfile.write(quote)


if __name__ == "__main__":
    folder = Path(sys.argv[1])
    makers.NOW = datetime.now(UTC)  # its certificates begin then
    intel = makers.Intel()
    (folder / "intel.der").write_bytes(intel.root.der)
    measured = {}

    server = HTTPServer(("127.0.0.1", PORT), Handler)
    server.collateral = intel.collateral(issued=makers.NOW - timedelta(days=1))
    server.serve_forever()
