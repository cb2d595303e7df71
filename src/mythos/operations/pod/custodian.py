"""Run the custodian, the container of a confidential pod that holds the decrypted weights.

It runs two services as different users: sandboxes (cells) for one recipe, and the attester, which obtains
attestation reports. It starts as root, since only root can give access to the kernel's report interface. The
API server's container (the front) has neither root nor a device, and Kata's own attestation is disabled.
"""

from __future__ import annotations

import json
import os
import signal
import socket
import sys
import traceback
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Final

from mythos._base import linux
from mythos.custody.hardware import Prover
from mythos.custody.hardware.machine import ENTRY, LocalProver
from mythos.custody.pod import attester
from mythos.custody.pod.initdata import GROUP
from mythos.custody.recipe import recipe_digest
from mythos.engines.cell import walls, warden
from mythos.engines.frames import Frame
from mythos.engines.process import Channel
from mythos.errors import GrantError, InputError, MachineError, ProcessError
from mythos.evidence.predicates import Recipe
from mythos.operations.pod.write import CDI, HARDWARE, SOCKETS
from mythos.units import Digest

CELL = SOCKETS / "cell"
ATTESTER = SOCKETS / "attester"
_CELL_USER = 10_002
_ATTESTER_USER = 10_003
_SET_DUMPABLE: Final = 4  # prctl(2)


class _CheckedChannel(Channel):
    """A cell's channel to the front. The front could forge a key release, so the recipe is checked here."""

    def __init__(self, recipe: Digest, line: socket.socket, sock: socket.socket) -> None:
        super().__init__(sock)
        self._recipe = recipe
        self._line = line

    def send(self, frame: Frame, *, fresh: bool = False) -> None:
        for name in frame.keys() & {"publicKey", "adapterKey"}:
            attester.announce(self._line, frame[name])
        super().send(frame, fresh=fresh)

    def receive(self) -> Frame | None:
        frame = super().receive()
        if frame and "recipe" in frame and recipe_digest(Recipe.from_dict(frame["recipe"])) != self._recipe:
            raise GrantError("the pod is for another recipe", expected=str(self._recipe), code="other_recipe")
        return frame


def run(recipe: Digest, machine: Prover | None = None) -> None:
    """Serve until SIGTERM. `machine`, if given, replaces the processor as the source of attestation.

    Raises:
        ProcessError: one of the two services has ended.
    """
    if os.geteuid():
        raise InputError("a pod's custodian starts as root")
    prover = machine or _prepare_attestation()
    _write_cdi_spec()
    attester_end, cell_end = socket.socketpair(type=socket.SOCK_SEQPACKET)

    def attest(listener: socket.socket) -> None:
        cell_end.close()
        attester.serve(listener, attester_end, prover)

    def serve_cells(listener: socket.socket) -> None:
        attester_end.close()
        linux.call("prctl", _SET_DUMPABLE, 1, 0, 0, 0)  # else a cell cannot map its user
        warden.serve(listener, partial(_CheckedChannel, recipe, cell_end))

    _start(_ATTESTER_USER, ATTESTER, attest)
    _start(_CELL_USER, CELL, serve_cells)
    signal.signal(signal.SIGTERM, lambda _number, _frame: sys.exit())  # the container ends with it
    os.wait()
    raise ProcessError("a service of the custodian has ended")


@dataclass(frozen=True, slots=True)
class _PodProver(LocalProver):
    """Explains a missing report to the host's operator, who cannot log in and need not change any rights.

    Attributes:
        failure: why the kernel's report interface could not be set up, if so.
    """

    failure: str = ""

    def _report(self, data: bytes) -> tuple[str, bytes, bytes]:
        try:
            return LocalProver._report(self, data)  # noqa: SLF001 (`super()` fails in a dataclass with slots)
        except MachineError as error:
            if not self.failure:
                raise

            raise MachineError(
                "this guest's kernel finds no confidential processor",
                expected="Intel TDX or AMD SEV-SNP",
                found=self.failure,
                advice="Start it as a confidential virtual machine. Under QEMU, Intel TDX needs the object "
                "tdx-guest and the machine's option confidential-guest-support.",
                code="no_hardware",
            ) from error


def _prepare_attestation() -> LocalProver:
    """Give the attester's user access to configfs reports. A failure shows at the first attestation."""
    machine = _PodProver(HARDWARE)
    entry = machine.reports / ENTRY

    try:
        walls.mount("configfs", Path("/sys/kernel/config"), walls.NO_SUID_NO_DEVICES)
        entry.mkdir(exist_ok=True)
        for path in (*entry.iterdir(), entry):
            os.chown(path, _ATTESTER_USER, 0)
    except OSError as error:
        return replace(machine, failure=str(error))

    return machine


def _write_cdi_spec() -> None:
    """Write a CDI (Container Device Interface) file that maps nvidia.com/gpu=all to this container's GPUs."""
    if nodes := [{"path": str(path)} for path in Path("/dev").glob("nvidia*") if path.is_char_device()]:
        device = {"name": "all", "containerEdits": {"deviceNodes": nodes}}
        spec = {"cdiVersion": "0.6.0", "kind": "nvidia.com/gpu", "devices": [device]}
        (CDI / "pod.json").write_text(json.dumps(spec), encoding="utf-8")


def _start(user: int, path: Path, serve: Callable[[socket.socket], None]) -> None:
    """Fork a service that runs as `user`, without capabilities, and listens at `path` for the pod's group."""
    if os.fork():
        return
    try:
        os.setgroups([])
        os.setgid(GROUP)
        os.setuid(user)
        with socket.socket(socket.AF_UNIX) as listener:
            path.unlink(missing_ok=True)
            os.umask(0o117)
            listener.bind(str(path))
            os.umask(0o077)
            listener.listen()
            serve(listener)
    except Exception:  # noqa: BLE001 (a child must not return into its parent's code)
        traceback.print_exc()
    finally:
        os._exit(1)
