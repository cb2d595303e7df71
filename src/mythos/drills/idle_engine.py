"""An engine process without a model to serve: it opens sealed weights, holds its lease, and ends with it.

    python -m mythos.drills.idle_engine SHIFT FD

It uses the real engine's confinement, custodian and kernel timer, but no inference library, so random bytes
can serve as weights. `SHIFT` seconds are added to this process's wall clock.
"""

from __future__ import annotations

import os
import socket
import sys
from collections.abc import Generator
from pathlib import Path
from typing import Final

from mythos.drills.later import shift_clock
from mythos.engines import timer
from mythos.engines.confine import confine_before_library
from mythos.engines.custodian import SealedCustodian
from mythos.engines.frames import Decoder, Frame, encode
from mythos.errors import MythosError
from mythos.units import Instant

_READ: Final = 1 << 18


def main() -> None:
    """Hold the weights until the parent closes the socket or the lease ends. Never returns."""
    shift = float(sys.argv[1])
    descriptor = int(sys.argv[2])
    shift_clock(shift)
    link = socket.socket(fileno=descriptor)
    confine_before_library()
    custodian = SealedCustodian()
    link.sendall(encode({"kind": "hello", "pid": os.getpid(), **custodian.hello()}))
    weights_fd = -1
    try:
        for frame in _frames(link):
            if frame["kind"] == "open":
                opened = custodian.open_gguf(frame)
                weights_fd = opened.descriptor
                timer.arm(custodian.remaining())
                link.sendall(encode({"kind": "opened", **opened.facts}) + encode({"kind": "ready"}))
            else:
                link.sendall(encode({"id": frame["id"], **_answer(custodian, frame, weights_fd)}))
    except MythosError as error:
        link.sendall(encode({"kind": "ended", "code": error.code, "message": str(error)}))
    os._exit(0)


def _frames(link: socket.socket) -> Generator[Frame]:
    decoder = Decoder()
    while data := link.recv(_READ):
        yield from decoder.feed(data)


def _answer(custodian: SealedCustodian, frame: Frame, weights_fd: int) -> Frame:
    """Verify a renewal as the real engine does, or report the timer, the clock and the open weights."""
    if frame["kind"] == "renew":
        try:
            renewal = custodian.renew(frame)
            timer.arm(custodian.remaining())
        except MythosError as error:
            return {"kind": "failed", "code": error.code, "message": str(error)}
        return {"kind": "renewed", **renewal}
    seconds = timer.remaining()
    link = Path(f"/proc/self/fd/{weights_fd}").readlink()
    return {"kind": "audited", "seconds": seconds, "wallClock": str(Instant.now()), "holds": str(link)}


if __name__ == "__main__":
    main()
