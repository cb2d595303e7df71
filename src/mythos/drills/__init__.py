"""Failure drills, run against real processes, a real log and real leases.

A drill creates a data directory in a temporary folder, starts the services of a real deployment, decrypts
sealed weights under a grant, and breaks one thing. It checks each guarantee (a *promise*) along the way, and
reports what stopped, when, and what kept working:

    report = drill("witness-down")
    report.kept                     # True if every guarantee held

`deployment` is the test deployment, `idle_engine` an engine that serves no model, and `report` the result.
Each failure has its own file. The report states what is simulated: a day is shortened to seconds or injected
as a clock, the weights are random bytes, and all parties share one machine.
"""

from __future__ import annotations

import importlib
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from mythos.drills.deployment import DrillDeployment
    from mythos.drills.report import Report

__all__ = ["DRILLS", "drill"]

DRILLS: Final = {
    "witness-down": "one witness is away for a day",
    "disk-full": "the log's disk is full while a lease runs",
    "restored-backup": "the log was restored from an older copy",
    "time-withheld": "approvers do not answer, and the host's clock is wrong",
}


def drill(name: str, told: Callable[[str], None] = lambda _: None) -> Report:
    """Run one drill in a temporary deployment, and remove that afterwards.

    Args:
        name: one of `DRILLS`.
        told: called with each line of progress output.

    Raises:
        MachineError: this machine cannot simulate the failure.
        MythosError: the deployment did not start.
    """
    from mythos.drills.deployment import drill_deployment
    from mythos.drills.report import Report

    act: Callable[[DrillDeployment, Report], None] = importlib.import_module(
        f"mythos.drills.{name.replace('-', '_')}"
    ).rehearse
    report = Report(name, DRILLS[name], time.monotonic(), told)
    with drill_deployment() as deployment:
        act(deployment, report)
    return report
