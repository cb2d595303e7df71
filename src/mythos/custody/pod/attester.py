"""The pod's attester: it makes attestation evidence for the API server, which cannot reach the processor.

Approvers wrap their shares to whatever engine key the evidence names. So each sandbox (cell) announces its
keys here before the API server learns them, and the attester refuses any other key, such as one the API
server made.
"""

from __future__ import annotations

import contextlib
import json
import socket
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final, NoReturn

from mythos._base import strict_json
from mythos.custody.hardware import SHOW, Prover
from mythos.custody.hardware.machine import LocalProver
from mythos.custody.messages import LIMIT
from mythos.errors import AttestationError, MachineError, MythosError
from mythos.evidence.canonical_json import Json
from mythos.units import Digest, Instant

_SECONDS: Final = 60.0
"""For the evidence: eight GPUs and their switches answer one after the other."""
_ERROR_FIELDS: Final = ("message", "expected", "found", "advice", "code")


def announce(line: socket.socket, engine_key: str) -> None:
    """Tell the attester at the other end of `line` that a cell has made this key."""
    line.send(Digest.of(engine_key.encode()).value)


def serve(listener: socket.socket, line: socket.socket, machine: Prover) -> NoReturn:
    """Answer one request after the other. `line` is a packet socket on which only cells can `announce`."""
    keys: set[bytes] = set()
    while True:
        with listener.accept()[0] as sock, contextlib.suppress(OSError, ValueError, LookupError, TypeError):
            sock.settimeout(_SECONDS)
            request = strict_json.loads(_line(sock))
            with contextlib.suppress(BlockingIOError):
                while key := line.recv(32, socket.MSG_DONTWAIT):
                    keys.add(key)
            sock.sendall(json.dumps(_answer(request, keys, machine)).encode() + b"\n")


def _answer(request: Json, keys: set[bytes], machine: Prover) -> Json:
    about = request["about"]
    gpus = bool(request["gpus"])
    try:
        if "engineKey" in about and Digest.of(str(about["engineKey"]).encode()).value not in keys:
            raise AttestationError("no cell of this pod has made that key", code="foreign_key")

        if request.get("bare") and isinstance(machine, LocalProver):
            evidence = machine.report(about, request["nonces"], gpus=gpus).to_bytes()
        else:
            evidence = machine.prove(about, request["nonces"], gpus=gpus, now=Instant.now())
    except MythosError as error:
        return {name: getattr(error, name) for name in _ERROR_FIELDS}
    return {"evidence": evidence.decode()}


def _line(sock: socket.socket) -> bytes:
    with sock.makefile("rb") as file:
        return file.readline(2 * LIMIT)  # JSON escapes the quotes of the evidence


@dataclass(frozen=True, slots=True)
class Attester:
    """The attester that listens at `path`, as a `Prover`."""

    path: Path

    def prove(self, about: Json, nonces: Sequence[str], *, gpus: bool, now: Instant) -> bytes:  # noqa: ARG002
        """Ask for evidence. Raises `MachineError`, with the attester's code if it refuses."""
        return self._ask({"about": about, "nonces": nonces, "gpus": gpus})

    def bare_report(self, *, gpus: bool) -> bytes:
        """Ask for evidence for inspection, which needs none of the makers' files. Raises as `prove`."""
        return self._ask({"about": SHOW, "nonces": [], "gpus": gpus, "bare": True})

    def _ask(self, request: Json) -> bytes:
        try:
            with socket.socket(socket.AF_UNIX) as sock:
                sock.settimeout(_SECONDS)
                sock.connect(str(self.path))
                sock.sendall(json.dumps(request).encode() + b"\n")
                answer = strict_json.loads(_line(sock))
        except (OSError, ValueError) as error:
            raise MachineError("the pod's custodian does not answer", found=str(error)) from error

        if "evidence" not in answer:
            raise MachineError(**{name: answer[name] for name in _ERROR_FIELDS})
        return answer["evidence"].encode()
