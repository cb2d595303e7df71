"""Solve a plan for hubs, draw its map, and value its limits."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from datetime import date
from pathlib import Path

from mythos._base.files import write_atomic
from mythos.place import picture, place, read_problem, report, with_what_ifs
from mythos.place.answer import Relaxation
from mythos.regimes import Pack


@dataclass(frozen=True, slots=True)
class Search:
    """How long and how closely to search. `what_ifs` wraps them as a progress bar does; None skips them."""

    seconds: float
    gap: float
    what_ifs: Callable[[Sequence[Relaxation]], Iterable[Relaxation]] | None


def plan(
    file: Path,
    on: date,
    pack: Pack,
    search: Search,
    map_file: Path | None,
    placed: Callable[[report.Document], None],
) -> report.Document:
    """Place the hubs of a plan; `placed` gets the placement before the what-ifs are solved."""
    problem = read_problem(file, pack)
    if map_file:
        picture.positions(problem)  # refuse before the search, not after it
    deadline = time.monotonic() + search.seconds
    answer = place(problem, on, pack, seconds=search.seconds, gap=search.gap)
    placed(result := report.document(answer))
    if map_file:
        write_atomic(map_file, picture.draw(problem, result).encode())
    if search.what_ifs is None:
        return result
    left = deadline - time.monotonic()
    return report.document(with_what_ifs(answer, seconds=left, gap=search.gap, progress=search.what_ifs))
