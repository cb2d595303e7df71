"""Stands in for QEMU on a TDX host: runs the page's command under software emulation.

Only the options for the processor and the memory change. The guest's errors go to serial.out. The built firmware
measures into TDX alone, so a boot on the firmware `MEASURING` gets a software TPM, which records its events.
"""

import os
import subprocess
import sys
import tempfile

QEMU = "/usr/bin/qemu-system-x86_64"
MEASURING = "measuring.fd"
EMULATED = {"-accel": "tcg", "-cpu": "max", "-smp": "1", "-m": "2G", "-machine": "q35"}


def start_tpm():
    """Start a software TPM, and return QEMU's options for it."""
    tpm = tempfile.mkdtemp(prefix="tpm-", dir=".")
    swtpm = ["swtpm", "socket", "--tpm2", "--tpmstate", f"dir={os.path.abspath(tpm)}", "--terminate"]  # noqa: PTH100
    subprocess.run([*swtpm, "--daemon", "--ctrl", f"type=unixio,path={tpm}/socket"], check=True)

    options = ["-chardev", f"socket,id=tpm,path={tpm}/socket", "-tpmdev", "emulator,id=tpm,chardev=tpm"]
    return [*options, "-device", "tpm-tis,tpmdev=tpm"]


if __name__ == "__main__":
    arguments = sys.argv[1:]
    for option, value in EMULATED.items():
        arguments[arguments.index(option) + 1] = value
    tdx = arguments.index("-object")
    del arguments[tdx : tdx + 2]

    if MEASURING in arguments:
        arguments += start_tpm()
    os.execv(QEMU, [QEMU, *arguments, "-serial", "file:serial.out"])
