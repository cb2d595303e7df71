"""Tells a front's operator what is wrong with a hub, for the front's messages and for `mythos status`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from mythos.hub.front.model_hub import ModelHub
from mythos.hub.replicas.reports import StateReport


@dataclass(frozen=True, slots=True)
class Fault:
    """Something on which the operator must act, with its warning code."""

    message: str
    code: str


def faults_of(hub: ModelHub, hubs: Sequence[ModelHub]) -> Iterator[Fault]:
    """List what the last reports show to be wrong with one of the hubs."""
    if hub.api_fault:
        message = f"the hub of {hub.name} at {hub.address.url} {hub.api_fault.cause}"
        yield Fault(message, code="service_unreachable")

    for number, cause in sorted(hub.missed.items()):
        message = f"{replica_name(hub, number)} gets no API keys and reports no usage: {cause}"
        yield Fault(message, code="service_unreachable")

    for number, report in sorted(hub.reports.items()):
        if report.problem and report.problem.code != "starting":
            message = f"{replica_name(hub, number)} refuses all requests: {report.problem.message}"
            yield Fault(message, code="hub_refusing")
        if failure := hub.key_failures.get(number):
            yield Fault(f"{replica_name(hub, number)} gets no API keys: {failure}", code="service_failing")
        if mismatch := wrong_count(hub, report) or wrong_names(hub, report):
            yield Fault(f"{replica_name(hub, number)} {mismatch}", code="service_failing")

    for other in hubs[: hubs.index(hub)]:
        if _hub_keys(hub) & _hub_keys(other):
            message = (
                f"the hubs of {other.name} and {hub.name} share one hub key, so a directive service lets "
                "only one of them answer. Give each its own data directory, hub key and grant."
            )
            yield Fault(message, code="second_host")


def replica_name(hub: ModelHub, number: int) -> str:
    """Name a replica so that its operator finds it in the setting `peers`."""
    return f"the hub of {hub.name} at {hub.address.channels[number]}"


def wrong_count(hub: ModelHub, report: StateReport) -> str | None:
    """Say so if the front does not list as many replicas as the hub has."""
    listed = len(hub.address.channels)
    if report.replicas == listed:
        return None
    return f"has {report.replicas} in its setting peers, and the front lists {listed}. List the same at both."


def wrong_names(hub: ModelHub, report: StateReport) -> str | None:
    """Say so if the hub has an open model, and lacks one that the front lists."""
    unknown = [name for name in hub.address.names if name not in report.entries]
    if not report.entries or not unknown:
        return None
    return (
        f"has no model {', '.join(unknown)}, but only {', '.join(report.entries)}. "
        "Correct the front's settings models and peers."
    )


def _hub_keys(hub: ModelHub) -> set[str]:
    return {report.hub_key for report in hub.reports.values()}
