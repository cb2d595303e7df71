"""Write gauges in Prometheus's text format."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Final

CONTENT_TYPE: Final = "text/plain; version=0.0.4; charset=utf-8"


@dataclass(frozen=True, slots=True)
class Gauge:
    """One measured value. Gauges of one name differ in their labels."""

    name: str
    help: str
    value: float
    labels: Mapping[str, str] = field(default_factory=dict[str, str])


def exposition(gauges: Iterable[Gauge], kind: str = "gauge") -> str:
    """Format gauges, with those of one name together. `kind` is `counter` for values that only grow."""
    families: dict[str, list[Gauge]] = {}
    for gauge in gauges:
        families.setdefault(gauge.name, []).append(gauge)

    lines: list[str] = []
    for name, family in families.items():
        lines += [f"# HELP {name} {family[0].help}", f"# TYPE {name} {kind}"]
        # A float holds 15 significant digits. The default of 6 would round times and byte counts.
        lines += [f"{name}{_labels(gauge.labels)} {gauge.value:.15g}" for gauge in family]

    return "".join(f"{line}\n" for line in lines)


def _labels(labels: Mapping[str, str]) -> str:
    """Format labels as `{name="value",…}`, or as nothing if there are none."""
    pairs = ",".join(f'{name}="{_escaped(value)}"' for name, value in labels.items())
    return f"{{{pairs}}}" if pairs else ""


def _escaped(value: str) -> str:
    """Escape the three characters that a label's value cannot hold: backslash, quote and newline."""
    return value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
