"""Stands in for QEMU on a TDX host: runs the page's command under software emulation, with a software TPM.

Only the options for the processor, the memory and the firmware change. The guest's errors go to serial.out.
"""

import os
import subprocess
import sys
import tempfile

QEMU = "/usr/bin/qemu-system-x86_64"
FIRMWARE = "/usr/share/ovmf/OVMF.fd"
EMULATED = {"-accel": "tcg", "-cpu": "max", "-smp": "1", "-m": "2G", "-machine": "q35", "-bios": FIRMWARE}

if __name__ == "__main__":
    arguments = sys.argv[1:]
    for option, value in EMULATED.items():
        arguments[arguments.index(option) + 1] = value
    tdx = arguments.index("-object")
    del arguments[tdx : tdx + 2]

    tpm = tempfile.mkdtemp(prefix="tpm-", dir=".")
    swtpm = ["swtpm", "socket", "--tpm2", "--tpmstate", f"dir={os.path.abspath(tpm)}", "--terminate"]  # noqa: PTH100
    subprocess.run([*swtpm, "--daemon", "--ctrl", f"type=unixio,path={tpm}/socket"], check=True)

    arguments += ["-chardev", f"socket,id=tpm,path={tpm}/socket", "-tpmdev", "emulator,id=tpm,chardev=tpm"]
    arguments += ["-device", "tpm-tis,tpmdev=tpm", "-serial", "file:serial.out"]
    os.execv(QEMU, [QEMU, *arguments])
