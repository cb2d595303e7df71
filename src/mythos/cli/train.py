"""`mythos train`: train a servable model with metered compute, or compare training efficiency."""

from __future__ import annotations

import math
import os
import re
import sys
import time
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

import click

from mythos.cli._options import json_option
from mythos.cli._output import emit, say
from mythos.cli._session import Session, acting

if TYPE_CHECKING:
    from mythos.evidence.note import SigningKey
    from mythos.evidence.statement import Statement
    from mythos.train import Row, TrainedModel
    from mythos.train.loop import Saved
    from mythos.units import Digest


# OpenMP's long spinning starves a machine whose cores are shared. Without any, a virtual machine spends as
# much on waking threads as a second core gains. A short spin avoids both.
# Read once, when torch is loaded; values already in the environment win.
OPENMP = {"GOMP_SPINCOUNT": "10000", "OMP_WAIT_POLICY": "passive"}


_PEER_GONE = re.compile("Connection (?:reset|closed) by peer|remote process exited")  # of Gloo; of NCCL

LINE_EVERY = 20.0
"""Seconds over which speed is measured, and between progress lines when stderr is not a terminal."""


def limit_spinning() -> None:
    """Shorten OpenMP's busy-waiting. Call this before torch is imported."""
    for name, value in OPENMP.items():
        os.environ.setdefault(name, value)


class RunByDefault(click.Group):
    """`mythos train CONFIG.toml` is `mythos train run CONFIG.toml`, and likewise for `adapt`."""

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Anything that is not a subcommand is a configuration."""
        return super().resolve_command(ctx, args if args[0] in self.commands else ["run", *args])


@click.group(cls=RunByDefault)
def command() -> None:
    r"""Train a model, with its compute counted step by step.

    \b
    mythos train tiny --out tiny            a million parameters in about a minute on two cores
    mythos train CONFIG.toml                your own; see docs/how-to/train-your-own.md
    mythos train CONFIG.toml --resume       continue after a crash, bit for bit
    mythos train race --budget-flop 3e13    compare with a tuned Llama-style baseline
    """
    limit_spinning()


@command.command()
@click.argument("config")
@click.option(
    "--out", type=click.Path(path_type=Path, file_okay=False), help="Output folder. Default: runs/NAME."
)
@click.option("--resume", is_flag=True, help="Resume the run in the output folder.")
@click.option(
    "--ray",
    "workers",
    type=click.IntRange(1, 65536),
    metavar="WORKERS",
    help="Train on this many Ray Train workers.",
)
@click.option(
    "--documents", type=click.Path(path_type=Path, exists=True), help="Training text. Default: as in CONFIG."
)
@click.option(
    "--start",
    metavar="MODEL",
    help="Start from these weights: the `hf` folder or the GGUF file of an earlier run.",
)
@click.option(
    "--minutes",
    type=click.FloatRange(min=0.01),
    help="Stop after this many minutes and save a snapshot for --resume.",
)
@click.option(
    "--unfinished", is_flag=True, help="Export the model even if it has fewer steps than CONFIG says."
)
@click.option(
    "--no-log",
    is_flag=True,
    help="Do not append to the log. The ledger and the unsigned statements stay in the output folder.",
)
@acting("owner")
def run(
    session: Session,
    config: str,
    out: Path | None,
    resume: bool,
    workers: int | None,
    documents: Path | None,
    start: str | None,
    minutes: float | None,
    unfinished: bool,
    no_log: bool,
) -> None:
    r"""Train the model in CONFIG (a TOML file, `tiny` or `1b`), and log the run and its compute.

    \b
    mythos train tiny --out tiny --home .mythos --json
    torchrun --nproc-per-node 8 -m mythos train big.toml --out /data/run --no-log
    torchrun --nproc-per-node 8 -m mythos train 1b --documents tokens --out /data/1b        on torchtitan
    mythos train big.toml --out /data/run --ray 8
    mythos train big.toml --out /data/run --minutes 8          then the same with --resume
    """
    from mythos.errors import InputError, TrainError
    from mythos.train import Listener, run_config
    from mythos.train.run import as_begun
    from mythos.train.titan.config import TitanConfig, load_any_config

    if workers is not None and (minutes is not None or unfinished or start is not None):
        raise InputError("--ray cannot be combined with --minutes, --unfinished or --start")
    settings = load_any_config(config)
    on_titan = isinstance(settings, TitanConfig)
    if on_titan and workers is not None:
        raise InputError("--ray cannot be combined with [torchtitan]", advice="Start it with torchrun.")
    if documents is not None:
        settings = replace(settings, data=replace(settings.data, documents=str(documents)))
    base = None
    if start is not None:
        from mythos.train.base import load_base
        from mythos.weights import resolve

        base = load_base(resolve(start, session.home.cache))
    folder = out or Path("runs") / settings.name
    settings = as_begun(settings, folder)
    logger = None if no_log else RunLogger.of(session)
    if workers is not None:
        from mythos.train.cluster import run_on_ray

        trained = run_on_ray(settings, folder, workers=workers, resume=resume)
    else:
        engine: Any = run_config
        if on_titan:
            from mythos.train.titan.run import run_on_torchtitan

            engine = run_on_torchtitan
        with ProgressLine(settings.run.steps, scores_only=on_titan) as progress:
            listener = Listener(
                step=progress.show, snapshot=logger.snapshot if logger else ignore, say=progress.say
            )
            try:
                trained: TrainedModel | None = engine(
                    settings,
                    folder,
                    resume=resume,
                    key=logger.key if logger else None,
                    listener=listener,
                    minutes=minutes,
                    unfinished=unfinished,
                    start=base,
                )
            except TrainError as error:
                if minutes is None or error.code != "unfinished":
                    raise
                session.emit(
                    {"folder": str(folder), "finished": False}, f"{error.message}. Continue with --resume."
                )
                return
            except RuntimeError as error:
                if not _PEER_GONE.search(str(error)):
                    raise
                raise TrainError(
                    "another process of the run has ended",
                    advice="Run the same command with --resume.",
                    code="unfinished",
                ) from error
    if trained is None:
        return
    indices = logger.finish(trained.weights, trained.statements) if logger else []
    document = _document(trained) | {"statements": indices}
    bits = ", ".join(f"{language} {value:.3f}" for language, value in trained.bits.items())
    line = f"{trained.path}  {trained.weights}\n{document['said']}"
    line += f"; held-out bits per byte: {bits}" if bits else ""
    line += "" if trained.finished else "; the model is unfinished"
    session.emit(document, line)


@command.command()
@click.argument("config")
@click.option(
    "--documents",
    required=True,
    type=click.Path(path_type=Path, exists=True, dir_okay=False),
    help="A .jsonl file of documents.",
)
@click.option("--out", required=True, type=click.Path(path_type=Path, file_okay=False), help="Output folder.")
@click.option(
    "--times",
    type=(str, click.IntRange(1, 100)),
    multiple=True,
    metavar="LANGUAGE N",
    help="Read a language N times in an epoch. Repeatable.",
)
@json_option
def tokenise(
    config: str, documents: Path, out: Path, times: Sequence[tuple[str, int]], as_json: bool
) -> None:
    r"""Turn a .jsonl file into tokens once; a run with --documents OUT then starts within seconds.

    \b
    mythos train tokenise mine.toml --documents texts.jsonl --out tokens
    mythos train mine.toml --documents tokens
    """
    from mythos.train.titan.config import load_any_config
    from mythos.train.tokenised import tokenise as write

    settings = load_any_config(config)
    model, held_out = settings.model, settings.data.held_out
    tokenised = write(documents, model.vocab, held_out, out, dict(times), superwords=model.superwords)
    tokens = sum(map(len, tokenised.shards))
    document = {
        "path": str(out),
        "digest": str(tokenised.digest),
        "tokens": str(tokens),
        "shards": len(tokenised.shards),
    }
    emit(document, as_json=as_json, line=f"{out}  {tokens} tokens in {len(tokenised.shards)} shards")


@command.command()
@click.argument("config", default="race")
@click.option("--budget-flop", default="3e13", show_default=True, help="Operations of the longest run.")
@click.option(
    "--seeds", default=3, show_default=True, type=click.IntRange(1, 10), help="Random seeds per budget."
)
@click.option(
    "--documents", type=click.Path(path_type=Path, exists=True), help="Training text. Default: as in CONFIG."
)
@click.option(
    "--rows",
    type=click.Path(path_type=Path, dir_okay=False),
    default=Path("race.jsonl"),
    show_default=True,
    help="File of finished runs. An interrupted race continues from it.",
)
@click.option(
    "--svg",
    type=click.Path(path_type=Path, dir_okay=False),
    help="Plot loss against operations in this SVG file, and in a PNG beside it.",
)
@click.option(
    "--protocol",
    default="2",
    show_default=True,
    type=click.Choice(["1", "2", "3"]),
    help="The protocol in bench/efficiency: PROTOCOL.md (1), PROTOCOL-2.md (2), or PROTOCOL-3.md (3: the "
    "current recipe, without sweeps).",
)
@click.option("--device", type=click.Choice(["cpu", "cuda"]), help="Default: a GPU if there is one.")
@click.option(
    "--workers",
    default=1,
    show_default=True,
    type=click.IntRange(1, 256),
    help="Runs to train in parallel processes. One small model leaves most of a GPU idle.",
)
@click.option(
    "--seconds", type=click.FloatRange(min=1), help="Stop after this many seconds. Finished runs are kept."
)
@json_option
def race(
    config: str,
    budget_flop: str,
    seeds: int,
    documents: Path | None,
    rows: Path,
    svg: Path | None,
    protocol: str,
    device: str | None,
    workers: int,
    seconds: float | None,
    as_json: bool,
) -> None:
    r"""Compare the operations that Mythos and baselines need to reach the same loss.

    A 5-gram model with a cache is scored beside them. No ratio is given at a loss worse than its own.

    \b
    mythos train race --budget-flop 3e13 --documents corpus.jsonl --rows race.jsonl --svg race.svg
    """
    from mythos.train import load_config
    from mythos.train.plot import curves_svg, draw
    from mythos.train.race import PROTOCOLS, duel, race_curves, summary
    from mythos.train.race import race as run_race
    from mythos.train.rows import Bench
    from mythos.train.rows import workers as start_workers
    from mythos.units import Flop

    until = time.monotonic() + (seconds or math.inf)

    base = load_config(config)
    if documents is not None:
        base = replace(base, data=replace(base.data, documents=str(documents)))
    with start_workers(workers) as pool:
        bench = Bench(base, rows, say, device, until, pool)
        flop = float(Flop.parse(budget_flop))
        if protocol == "3":
            results = duel(bench, flop=flop, seeds=seeds)
        else:
            results = run_race(bench, PROTOCOLS[int(protocol)], flop=flop, seeds=seeds)
    if svg is not None:
        curves = race_curves(results)
        picture = curves_svg(
            "The race", "operations", "bits per byte, ja and en", curves, logarithmic=True, alike=seeds
        )
        draw(svg, picture)
    emit(results, as_json=as_json, line=summary(results))


def ignore(_: Any) -> None:
    """A callback that does nothing."""


def _document(trained: TrainedModel) -> dict[str, Any]:
    from mythos.train.run import describe_steps

    history = trained.history
    config = trained.config
    steps = f"{describe_steps(config, history.step)} of {config.run.rows} x {config.model.seq_len} tokens"
    return {
        "name": trained.config.name,
        "path": str(trained.path),
        "folder": str(trained.folder),
        "bytes": trained.path.stat().st_size,
        "digest": str(trained.weights),
        "weights": str(trained.weights),
        "parameters": trained.config.model.shape.parameters,
        "tokens": str(trained.tokens),
        "flop": str(trained.model_flop),
        "executed": str(history.executed.executed),
        "method": "counted",
        "finished": trained.finished,
        "said": f"{trained.model_flop} FLOP counted over {steps}",
        "bits_per_byte": {language: f"{value:.4f}" for language, value in trained.bits.items()},
    }


class RunLogger:
    """Signs and logs a run's statements. An unreachable log never interrupts training."""

    def __init__(self, session: Session, key: SigningKey) -> None:
        self._session = session
        self.key = key
        self._pending: list[tuple[str, Statement]] = []

    @classmethod
    def of(cls, session: Session) -> RunLogger:
        """Load the key and check that the log is reachable, before any training time is spent."""
        logger = cls(session, session.party.key)
        with session.party.client() as client:
            client.checkpoint()
        return logger

    def snapshot(self, saved: Saved) -> None:
        """Log the compute used so far, with the snapshot as subject."""
        from mythos.errors import LogError, NetworkError
        from mythos.train.run import spent_until

        self._pending.append((f"snapshot:{saved.digest}", spent_until(saved)))
        try:
            self._append_pending()
        except (LogError, NetworkError) as error:
            say(f"could not log a statement ({error}); it will be sent again later")

    def finish(self, weights: Digest, statements: Sequence[Statement]) -> list[int]:
        """Log pending statements, then those about the final weights. Return the indexes of the latter."""
        self._append_pending()
        return [
            self._session.party.act(f"{statement.act}:{weights}", statement).index for statement in statements
        ]

    def _append_pending(self) -> None:
        while self._pending:
            self._session.party.act(*self._pending[0])
            self._pending.pop(0)


class ProgressLine:
    """A progress bar on a terminal, or an occasional line when stderr is redirected.

    `scores_only` is for an engine that reports its own progress.
    """

    def __init__(self, steps: int, *, scores_only: bool = False) -> None:
        from rich.console import Console
        from rich.progress import BarColumn, Progress, TextColumn, TimeRemainingColumn

        self._scores_only = scores_only
        self._bar = Progress(
            TextColumn("{task.description}"),
            BarColumn(),
            TextColumn("{task.fields[fact]}"),
            TimeRemainingColumn(),
            console=Console(stderr=True),
            transient=True,
            disable=scores_only or not sys.stderr.isatty(),
        )
        self._task = self._bar.add_task("training", total=steps or None, fact="")
        self._peak = 0.0
        self._losses: list[float] = []
        self._before: Row | None = None

    def __enter__(self) -> Self:
        self._bar.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._bar.stop()

    def show(self, row: Row) -> None:
        """Update the display after a step."""
        if not self._scores_only:
            self._show_speed(row)
        if row.bits:
            scores = ", ".join(f"{language} {value:.3f}" for language, value in row.bits.items())
            self.say(f"step {row.step}: bits per byte {scores}")

    def _show_speed(self, row: Row) -> None:
        from mythos.train.evaluate import matmul_rate
        from mythos.train.plot import sparkline

        self._peak = self._peak or matmul_rate()
        self._losses.append(row.loss)
        if self._before is None:  # the first step loads and compiles, so its speed would mislead
            self._before = row
            return
        seconds = max(row.seconds - self._before.seconds, 1e-3)
        speed, rate = (row.tokens - self._before.tokens) / seconds, (row.flop - self._before.flop) / seconds
        work = f"{rate / 1e9:,.0f} GFLOP/s ({rate / self._peak:.0%} of a matrix product)"
        fact = f"loss {row.loss:.3f}  {speed:,.0f} tokens/s  {work}"
        self._bar.update(self._task, completed=row.step, fact=f"{sparkline(self._losses, 24)}  {fact}")
        if seconds >= LINE_EVERY:
            self._before = row
            if self._bar.disable:
                self.say(f"step {row.step}: {fact}")

    def say(self, text: str) -> None:
        """Print a message above the progress bar."""
        self._bar.console.print(text, highlight=False)
