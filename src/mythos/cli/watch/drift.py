"""The end-use options of `mythos watch`, and its commands that need no log: fit, replay and tenants."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from dataclasses import asdict
from pathlib import Path

import click

from mythos.cli._options import END_USES, FILE, as_option, home_option, hub_option, json_option
from mythos.cli._output import emit, say
from mythos.home.layout import Home
from mythos.operations import end_use as checks
from mythos.watch.drift.check import VERDICTS
from mythos.watch.drift.evidence import BLIND_SPOTS

threads_option = click.option(
    "--threads",
    type=click.IntRange(0, 512),
    default=0,
    help="The number of CPU threads. Default: one for each core.",
)
_embeddings = click.option(
    "--embeddings",
    default="multilingual",
    show_default=True,
    metavar="MODEL",
    help="The embedding model: multilingual, which is downloaded once, or a GGUF file.",
)
_classifier = click.option(
    "--classifier", type=FILE, help="A file from `mythos watch fit`. Default: the shipped classifier."
)
_column = click.option(
    "--column",
    "columns",
    multiple=True,
    metavar="NAME",
    help="The column or field with the request. Repeatable. Default: text, prompt or the like.",
)


def drift_options(function: Callable[..., None]) -> Callable[..., None]:
    """Add the options of the end-use check beside an audit."""
    end_use = click.option(
        "--end-use", type=click.Choice(END_USES), help="The end use to check if the grant declares none."
    )
    requests = click.option(
        "--requests",
        type=click.IntRange(min=0),
        default=2000,
        show_default=True,
        help="The maximum number of requests to sample for the end-use check; 0 turns the check off.",
    )
    return end_use(requests(_classifier(_embeddings(function))))


def progress(what: str) -> Callable[[int, int], None]:
    """A function that reports every tenth of a job on standard error."""

    def report(done: int, total: int) -> None:
        if done * 10 // total > (done - 1) * 10 // total:
            say(f"checked {done:,} of {total:,} {what}")

    return report


@click.command()
@click.option(
    "--expected",
    required=True,
    multiple=True,
    type=FILE,
    help="A file of requests that are within the end use. Repeatable.",
)
@click.option(
    "--unexpected",
    required=True,
    multiple=True,
    type=FILE,
    help="A file of requests that are outside the end use. Repeatable.",
)
@_column
@click.option(
    "--out", required=True, type=click.Path(path_type=Path, dir_okay=False), help="The file to write."
)
@_embeddings
@threads_option
@home_option
@json_option
def fit(
    expected: Sequence[Path],
    unexpected: Sequence[Path],
    columns: Sequence[str],
    out: Path,
    embeddings: str,
    threads: int,
    home: Home,
) -> None:
    r"""Fit the end-use classifier on your own requests: CSV, JSON Lines, or one request a line.

    \b
    mythos watch fit --expected ordinary.csv --unexpected misuse.jsonl --out classifier.json
    """
    scoring = checks.ScoringModels(home, embeddings, threads)
    within, outside = checks.fit(scoring, expected, unexpected, columns, out, progress("requests"))
    emit(
        {"expected": within, "unexpected": outside, "out": str(out)},
        f"Wrote {out} from {within:,} expected and {outside:,} unexpected requests.\n"
        f"Try it on requests from another source: mythos watch replay FILE --classifier {out}",
    )


@click.command()
@click.argument("files", nargs=-1, required=True, type=FILE)
@click.option(
    "--end-use", type=click.Choice(END_USES), default="civil", show_default=True, help="The declared end use."
)
@_column
@_classifier
@_embeddings
@threads_option
@home_option
@json_option
def replay(
    files: Sequence[Path],
    end_use: str,
    columns: Sequence[str],
    classifier: Path | None,
    embeddings: str,
    threads: int,
    home: Home,
) -> None:
    r"""Run the end-use check on FILES as one tenant's requests, in order. Nothing is logged.

    Exits with status 1 after an alarm.

    \b
    mythos watch replay march.jsonl april.jsonl
    """
    began = time.process_time()
    scoring = checks.ScoringModels(home, embeddings, threads, classifier)
    result = checks.replay(scoring, files, columns, end_use, progress("requests"))
    seconds = time.process_time() - began
    flagged = result.flagged / result.requests
    lines = [
        VERDICTS[result.verdict],
        *(f"  - at request {alarm['request']:,}: {alarm['description']}" for alarm in result.alarms),
        f"  requests {result.requests:,} scored, {flagged:.1%} flagged (a few percent are usual)",
        f"  cost     {seconds:.1f} CPU seconds",
        f"  {BLIND_SPOTS}",
    ]
    emit(asdict(result) | {"cpuSeconds": seconds}, "\n".join(lines))
    if result.alarms:
        raise SystemExit(1)


@click.command()
@click.argument("names", nargs=-1)
@home_option
@as_option("host")
@hub_option
@json_option
def tenants(names: Sequence[str], home: Home, party: str, hub: str | None) -> None:
    r"""List the pseudonyms by which an auditor knows tenants. The hub's operator runs this command.

    By default it lists all tenants that have an API key.

    \b
    mythos watch tenants
    """
    known = checks.pseudonyms(home, party, hub, names)
    lines = "\n".join(f"{alias}  {name}" for alias, name in known.items())
    emit({"tenants": known}, lines or "No tenant has a key yet.")
