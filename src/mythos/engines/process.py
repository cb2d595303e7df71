"""The confined engine process, the only place on a hub where plain weights exist.

    python -m mythos.engines.process FD

The API server (the *front*) starts it with one end of a socket pair as descriptor `FD`. It loads the first
seccomp filter, sends a new HPKE public key (`hello`), receives the key shares and the path of the sealed
files (`open`), and unlocks the weights (`opened`). llama.cpp or Transformers then loads them, while renewals
are already accepted. It loads the second filter on every thread, and only then accepts requests (`ready`).
The lease is enforced by a kernel timer whose signal has no handler. The process also ends at once when the
front closes its end of the pair. Ending the process is what wipes the weights.

If another process keeps a killed front's end open, the next front can reattach (`take_up`). Until then the
engine answers nobody, and it ends after the number of silent seconds that `open` gave as `alone`.
"""

from __future__ import annotations

import collections.abc
import contextlib
import os
import socket
import sys
import threading
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import asdict
from pathlib import Path
from typing import Any, Final, Protocol, TypeVar

from mythos.engines.answers import Answers
from mythos.engines.channel import Channel
from mythos.engines.confine import confine_after_library, confine_before_library, confinement
from mythos.engines.frames import Frame
from mythos.engines.generation import Generator, LoadOptions
from mythos.engines.libraries import explain_import_failure, prepare_library
from mythos.engines.llama import Llama, set_environment
from mythos.engines.opened import DecryptableFolder, Opened
from mythos.engines.timer import arm, remaining
from mythos.errors import EngineError, MythosError

__all__ = ["Channel", "Custodian", "Opened", "arm", "attend", "expect_open", "main", "run"]

PROTOCOL: Final = 1
_AUDITED_DESCRIPTORS: Final = 1024
_STANDARD_STREAMS: Final = (0, 1, 2)
_QUOTED_CHARACTERS: Final = 40  # of a frame's kind, in an error
_NICE: Final = 15
"""A lower priority than the front's, which must be able to end a stream at once while all cores compute.
Niceness counts only within a session (sched(7), autogroup), so the engine stays in the front's session."""


class Custodian(Protocol):
    """Decrypts the weights for this process, and decides how long it may hold them."""

    progress: Callable[[int, int], None] | None

    def hello(self) -> Frame:
        """Return this process's public key, to which the key shares are encrypted."""
        ...

    def open(self, frame: Frame) -> Opened | DecryptableFolder:
        """Open the weights. Raises `CustodyError` when the release does not allow it."""
        ...

    def renew(self, frame: Frame) -> Frame:
        """Verify and apply a renewal, and return the lease status. Raises `CustodyError` if invalid."""
        ...

    def new_release_key(self, frame: Frame) -> Frame:
        """Return a new public key for another release."""
        ...

    def switch_grant(self, frame: Frame) -> Frame:
        """Switch the open weights to another grant. Raises `CustodyError` if it does not cover them."""
        ...

    def held(self) -> Frame:
        """Return the digest of the release request, for a front that adopts this engine."""
        ...

    def remaining(self) -> float:
        """Seconds until the lease ends, by a clock the host cannot set. Raises `LeaseError` when over."""
        ...

    def ask_anew(self, frame: Frame) -> Frame:
        """Call `new_release_key`, which was released under this name."""
        return self.new_release_key(frame)

    def go_on(self, frame: Frame) -> Frame:
        """Call `switch_grant`, which was released under this name."""
        return self.switch_grant(frame)


_C = TypeVar("_C", bound=Custodian)


def run(
    descriptor: int,
    make_custodian: Callable[[], _C],
    work: Callable[[Channel, _C, Frame], None] | None = None,
) -> None:
    """Be the engine until the front goes away, the lease ends or something breaks. Never returns.

    Args:
        descriptor: this process's end of the socket pair.
        make_custodian: makes what opens the weights; called after the first filter is loaded.
        work: what is done with the weights, from the first frame on. Default: answer requests.
    """
    set_environment()
    os.nice(_NICE)
    channel = Channel(socket.socket(fileno=descriptor))
    silence_standard_streams()

    with _exit_after(channel):
        confine_before_library()
        custodian = make_custodian()

        # Protocol 10, Messages to the engine: the engine speaks first, and sends its new public key.
        channel.send({**hello(), **custodian.hello()})
        first_frame = channel.receive()
        if first_frame is None:
            return

        if work is None:
            _load_and_serve(channel, custodian, first_frame)
        else:
            work(channel, custodian, first_frame)


@contextlib.contextmanager
def _exit_after(channel: Channel) -> collections.abc.Generator[None]:
    """End the process with this block, in whichever thread it runs, and tell the front of an error.

    `os._exit` is used because `sys.exit` would end only this thread, and leave the weights in memory.
    """
    exit_status = os.EX_OK
    try:
        yield
    except BaseException as error:  # noqa: BLE001 (whatever it is, the weights must go)
        exit_status = error.exit_status if isinstance(error, MythosError) else os.EX_SOFTWARE
        last_frame = {"kind": "ended", **describe_error(error)}
        with contextlib.suppress(OSError, MythosError):
            channel.send(last_frame)
    finally:
        os._exit(exit_status)


def describe_error(error: BaseException) -> dict[str, str]:
    """Describe an error for the front. A library's message may contain secrets, so only its type is given."""
    if isinstance(error, ImportError | OSError):  # ctypes raises the latter for a missing library
        error = explain_import_failure(str(error)) or error

    if isinstance(error, MythosError):
        return {"code": error.code, "message": str(error)}
    return {"code": "broken", "message": type(error).__name__}


def hello() -> Frame:
    """Return the `hello` frame, which every engine sends first."""
    return {"kind": "hello", "protocol": PROTOCOL, "pid": os.getpid()}


def _load_and_serve(channel: Channel, custodian: Custodian, open_frame: Frame) -> None:
    """Open the weights and load them, while another thread already takes renewals."""
    expect_open(open_frame)
    custodian.progress = channel.progress("decrypting")
    weights = custodian.open(open_frame)
    arm(custodian.remaining())  # the timer that ends this process when the lease does
    channel.send({"kind": "opened", **weights.facts})

    # Loading can outlast a lease, so frames are read from now on.
    future_model: Future[Generator] = Future()

    def serve_and_exit() -> None:
        with _exit_after(channel):
            _serve(channel, custodian, future_model, open_frame)

    serving_thread = threading.Thread(target=serve_and_exit)
    serving_thread.start()

    if isinstance(weights, Opened):
        model = _start_llama(weights, open_frame)
    else:
        model = _start_transformers(weights, open_frame)
    del weights  # this function lasts as long as the process, and would keep the object alive

    # No request reaches the model before the second filter is loaded.
    confine_after_library()
    future_model.set_result(model)
    channel.send({"kind": "ready", "abilities": asdict(model.abilities)})

    serving_thread.join()


def expect_open(frame: Frame) -> None:
    """Require the first frame to be `open`."""
    if frame["kind"] != "open":
        kind = frame["kind"][:_QUOTED_CHARACTERS]
        raise EngineError("the engine is asked before it is opened", expected="open", found=kind)


def _start_transformers(weights: DecryptableFolder, open_frame: Frame) -> Generator:
    """Load a safetensors folder. PyTorch is imported only now, so that a GGUF engine does without it."""
    prepare_library()
    from mythos.engines.hf.engine import TransformersEngine

    with weights.checkpoint as checkpoint:
        return TransformersEngine.start(checkpoint, LoadOptions(**open_frame["load"]))


def _start_llama(weights: Opened, open_frame: Frame) -> Generator:
    """Load a GGUF model and its adapter, and close the memory files, which llama.cpp no longer needs."""
    llama = Llama.start(
        weights.descriptor,
        alias=open_frame["alias"],
        listen=open_frame["listen"],
        options=LoadOptions(**open_frame["load"]),
        adapter=weights.adapter,
    )

    os.close(weights.descriptor)
    if weights.adapter is not None:
        os.close(weights.adapter)
    return llama


def _serve(
    channel: Channel, custodian: Custodian, future_model: Future[Generator], open_frame: Frame
) -> None:
    """Handle the front's frames until it goes away. Protocol 10, Messages to the engine, lists them."""
    options = LoadOptions(**open_frame["load"])
    answers = Answers(channel, options.slots)

    while (frame := channel.receive()) is not None:
        match frame["kind"]:
            case "generate":
                # This raises if the lease is over: the timers' signals may be late by a moment.
                arm(custodian.remaining())
                answers.start(future_model.result(), frame)

            case "cancel":
                answers.cancel(frame["id"])

            case "here":  # a heartbeat; the first comes once the model is loaded
                channel.expect(open_frame.get("alone") or 0)

            case "take_up":
                answers.cancel_all()  # the front that waited for them is gone
                abilities = asdict(future_model.result().abilities)
                channel.send({**hello(), **custodian.held(), "abilities": abilities}, fresh=True)

            case _:
                attend(channel, custodian, frame)


def attend(channel: Channel, custodian: Custodian, frame: Frame) -> None:
    """Handle the lease and audit frames common to all engines; any other frame ends the process."""
    match frame["kind"]:
        case "renew" | "ask_anew" | "go_on":
            channel.send({"id": frame["id"], **_update_lease(custodian, frame)})
        case "audit":
            channel.send({"kind": "audited", "id": frame["id"], **_audit()})
        case unknown_kind:
            # Protocol 10, Messages to the engine: a frame of another kind ends the engine.
            quoted_kind = unknown_kind[:_QUOTED_CHARACTERS]
            raise EngineError("a frame that the engine does not know", found=quoted_kind)


def _update_lease(custodian: Custodian, frame: Frame) -> Frame:
    """Pass a frame about the lease to the custodian, move the timer, and return the reply."""
    try:
        match frame["kind"]:
            case "renew":
                status = custodian.renew(frame)
            case "ask_anew":
                status = custodian.new_release_key(frame)
            case _:  # `go_on`
                status = custodian.switch_grant(frame)

        arm(custodian.remaining())
    except MythosError as error:
        # Protocol 10, Messages to the engine: a failure is answered with `failed`, and the timer stays.
        return {"kind": "failed", "code": error.code, "message": str(error)}

    return {"kind": "taken", **status}


def _audit() -> dict[str, Any]:
    """Describe this process's open files, its confinement and its timer, without any secret."""
    # The numbers are tried one by one, because a confined engine cannot open the folder to list it.
    descriptors: dict[str, str] = {}
    for number in range(_AUDITED_DESCRIPTORS):
        try:
            target = Path(f"/proc/self/fd/{number}").readlink()
        except OSError:  # this descriptor is not open
            continue
        descriptors[str(number)] = str(target)

    return {
        "descriptors": descriptors,
        "environment": sorted(os.environ),  # the names alone
        "arguments": sys.argv,
        "confinement": confinement(),
        "seconds": remaining(),
    }


def silence_standard_streams() -> None:
    """Redirect the standard streams to /dev/null, because libraries print prompts and grammars there."""
    null = os.open(os.devnull, os.O_RDWR)
    for stream in _STANDARD_STREAMS:
        os.dup2(null, stream)
    os.close(null)


def main() -> None:
    """Start on the descriptor named by the only argument, opening sealed weights under a grant."""
    from mythos.engines.custodian import ServingCustodian

    arguments = sys.argv[1:]
    if len(arguments) != 1 or not arguments[0].isdigit():
        raise EngineError("this program is started by the hub", advice="Run: mythos serve")

    descriptor = int(arguments[0])
    run(descriptor, lambda: ServingCustodian(arm=arm))


if __name__ == "__main__":
    main()
