"""Say why a server ended. Its output can hold prompts and tensors, so only our own words leave."""

from __future__ import annotations

import builtins
import re
import signal
from pathlib import Path
from typing import Final

from mythos._base import strict_yaml
from mythos.errors import EngineError

_TRY: Final = "To read its output, run it on the plain folder: mythos cell try"
_MEMORY: Final = "Lower the context or the slots, or give it more memory."
_CAUSES: Final = strict_yaml.loads(Path(__file__).with_name("causes.yaml").read_bytes())
_EXCEPTIONS: Final = frozenset(name.encode() for name in dir(builtins) if name.endswith("Error"))


def diagnose(status: int, output: bytes, *, served: bool, memory_kills: int) -> EngineError:
    """Build the error for a server that ended.

    Args:
        status: its exit status, as a shell gives it.
        output: the end of what it printed.
        served: whether it had become ready, after which only a lack of memory is looked for.
        memory_kills: how many processes the kernel killed for memory in its last moments.
    """
    signals = {128 + number: number.name for number in signal.Signals}
    how = f"signal {signals[status]}" if status in signals else f"exit status {status}"
    if not served and (
        names := [name for name in re.findall(rb"(\w{1,40}): ", output) if name in _EXCEPTIONS]
    ):
        how += f", after {names[0].decode()}"
    what = "the engine ended" if served else "the engine did not load the model"
    if memory_kills and status == 128 + signal.SIGKILL:
        output += b"out of memory"
    for cause in _CAUSES:
        memory = cause["code"] == "out_of_memory"
        if (memory or not served) and re.search("|".join(cause["printed"]).encode(), output, re.I | re.M):
            advice = _MEMORY if memory else _TRY
            return EngineError(f"{what}: {cause['says']}", found=how, advice=advice, code=cause["code"])
    if memory_kills:  # perhaps one of its workers
        how += ", while the kernel killed processes for memory"
    return EngineError(what, found=how, advice="" if served else _TRY, code="crashed")
