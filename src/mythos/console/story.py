"""The record of the two requests with which `mythos up --case` begins: one declined, and one approved."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Final, Self

from mythos._base import strict_json
from mythos._base.files import write_private
from mythos.compute.figure import UNKNOWN, ComputeFigure

FILE: Final = "story.json"


@dataclass(frozen=True, slots=True)
class Demand:
    """A condition of the regulator's rule, and what each request offered. The texts are by language."""

    condition: dict[str, str]
    option: str
    first: dict[str, str]
    second: dict[str, str]


@dataclass(frozen=True, slots=True)
class Story:
    """What happened, as the parties signed it.

    Attributes:
        country: the hub's, if the trust root states one.
        compute: the model's figure, as `ComputeFigure.to_dict` gives it.
        threshold: that of the regulator's rule, as decimal text.
        decline: the message in which the regulator declined the first request.
        rule_file: where the regulator keeps its rule, within the home.
    """

    model: str
    country: str | None
    compute: dict[str, Any]
    threshold: str
    decline: str
    declined_at: str
    approved_at: str
    rule_file: str
    demands: list[Demand]

    @property
    def figure(self) -> ComputeFigure:
        """The model's training compute."""
        return ComputeFigure.from_dict(self.compute) or UNKNOWN

    @classmethod
    def read(cls, folder: Path) -> Self | None:
        """Read it from the folder of the case. A home that had a grant before the case began has none."""
        path = folder / FILE
        if not path.exists():
            return None

        document: dict[str, Any] = strict_json.loads(path.read_bytes())
        demands = [Demand(**demand) for demand in document.pop("demands")]
        return cls(**document, demands=demands)

    def write(self, folder: Path) -> None:
        """Write it into the folder of the case."""
        write_private(folder / FILE, json.dumps(asdict(self), indent=1).encode())
