"""Build a `training-compute` statement from a developer's published figures or from a run's ledgers."""

from __future__ import annotations

from collections.abc import Sequence
from decimal import Decimal
from pathlib import Path
from typing import Any, Final, get_args

from mythos._base import strict_yaml
from mythos.compute.estimate import Architecture, estimate
from mythos.compute.record import CONVENTION, History, Method, missing_ranks
from mythos.errors import InputError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.predicates import Count, Reading, TrainingCompute
from mythos.regimes.scalar import day
from mythos.units import Digest, Flop, Instant

PRESETS: Final = Path(__file__).parent / "declared"


def declared(
    arch: Architecture, tokens: str | int, convention: str, sources: Sequence[Reading], now: Instant
) -> TrainingCompute:
    """Estimate compute from a developer's published figures by a named convention, marked as declared.

    Raises:
        InputError: nothing is cited, or the convention needs what was not published.
    """
    if not sources:
        raise InputError(
            "a declared figure without a source",
            expected="where the parameters and tokens were published",
            advice='Give --source "TITLE|https://…|YYYY-MM-DD" for each.',
        )
    result = estimate(arch, tokens, convention)
    return TrainingCompute(
        method="declared",
        convention=convention,
        model_flop=result.flop,
        executed_flop=None,
        complete=True,
        uncertainty_percent=None,
        parameters=None if arch.params is None else Count(arch.params),
        tokens=Count(Flop.parse(tokens)),
        sources=tuple(sources),
        energy_watt_hours=None,
        energy_method=None,
        unregistered=(),
        record_digest=None,
        declared_at=now,
        started_at=None,
        ended_at=None,
    )


def preset(name: str) -> tuple[Architecture, str, str, tuple[Reading, ...]]:
    """Load the bundled published figures of a model, as (architecture, tokens, convention, sources).

    Raises:
        InputError: no such preset.
    """
    path = PRESETS / f"{name}.yaml"
    known = sorted(p.stem for p in PRESETS.glob("*.yaml"))
    if name not in known:
        raise InputError(
            f"there are no bundled figures for {name!r}",
            expected=", ".join(known),
            advice="Say --params, --tokens and --source.",
        )
    document: dict[str, Any] = strict_yaml.loads(path.read_bytes(), where=path.name)
    sources = tuple(Reading(s["title"], s["url"], s["read_on"]) for s in document["sources"])
    return Architecture.of(document), document["tokens"], document["convention"], sources


def source(text: str) -> Reading:
    """Read `TITLE|URL|YYYY-MM-DD`.

    Raises:
        InputError: the text does not have this form.
    """
    parts = [part.strip() for part in text.split("|")]
    if len(parts) != 3 or not parts[0] or not parts[1].startswith(("https://", "http://")):
        raise InputError("not a source", expected="TITLE|https://…|YYYY-MM-DD", found=repr(text[:120]))
    return Reading(parts[0], parts[1], str(day(parts[2], "the day of a source")))


def untrained(began: Instant, ended: Instant) -> TrainingCompute:
    """A figure of zero for weights derived without training, such as by format conversion.

    Zero must be explicit, because a missing figure means unknown.
    """
    return TrainingCompute(
        method="counted",
        convention=CONVENTION,
        model_flop=Flop(0),
        executed_flop=Flop(0),
        complete=True,
        uncertainty_percent="0",
        parameters=None,
        tokens=Count(0),
        sources=(),
        energy_watt_hours=None,
        energy_method=None,
        unregistered=(),
        record_digest=None,
        declared_at=None,
        started_at=began,
        ended_at=ended,
    )


def counted(*histories: History, parameters: int | None = None) -> TrainingCompute:
    """Total a run's ledgers, one per rank. `record_digest` commits to the last line of every ledger.

    Work that was lost in a crash and repeated ("superseded") counts in `executed_flop` but not in
    `model_flop`. The figure is marked incomplete if a rank's ledger is missing. Its method is the least
    reliable of any record.
    """
    works = [
        (work, superseded)
        for history in histories
        for work, superseded in history.works
        if work.phase != "eval"
    ]
    method = max((work.method for work, _ in works), key=get_args(Method).index, default="counted")
    is_exact = method in {"counted", "replayed"} and all(history.exact for history in histories)
    energy = sum(work.energy_uj for work, _ in works)
    heads = [history.head.digest for history in histories]
    missing = missing_ranks(histories)
    return TrainingCompute(
        method=method,
        convention=CONVENTION,
        model_flop=Flop(sum(history.effective.model for history in histories)),
        executed_flop=Flop(sum(history.executed.executed for history in histories)),
        complete=not missing and not any(history.unregistered for history in histories),
        uncertainty_percent="0" if is_exact and not missing else None,
        parameters=None if parameters is None else Count(parameters),
        tokens=Count(sum(work.tokens for work, superseded in works if not superseded)),
        sources=(),
        energy_watt_hours=f"{Decimal(energy) / Decimal(3_600_000_000):.6f}" if energy else None,
        energy_method=", ".join(sorted({work.energy_method for work, _ in works})) if energy else None,
        unregistered=tuple(sorted({name for history in histories for name in history.unregistered})),
        record_digest=heads[0] if len(heads) == 1 else Digest.of(canonical(sorted(map(str, heads)))),
        declared_at=None,
        started_at=min(history.began for history in histories),
        ended_at=max(history.ended for history in histories),
    )
