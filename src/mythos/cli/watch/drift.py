"""The end-use options of `mythos watch`, and its commands that need no log: fit, replay and tenants."""

from __future__ import annotations

import contextlib
import functools
import random
import time
from collections.abc import Callable, Generator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from mythos.cli._options import END_USES, as_option, home_option, hub_option, json_option
from mythos.cli._output import emit, say
from mythos.errors import InputError
from mythos.home.layout import Home, hub_folder

if TYPE_CHECKING:
    from mythos.watch.drift.check import DriftCheck, DriftReport
    from mythos.watch.drift.encoder import Encoder
    from mythos.watch.drift.monitor import Scorer
    from mythos.watch.watcher import Watcher

_FILE: Final = click.Path(path_type=Path, exists=True, dir_okay=False)
_FEWEST_EXPECTED: Final = 150
_FEWEST_UNEXPECTED: Final = 30
_MOST_FITTED: Final = 10_000

threads_option = click.option(
    "--threads", type=click.IntRange(0, 512), default=0, help="Computing threads. Default: one for each core."
)
_embeddings = click.option(
    "--embeddings",
    default="multilingual",
    show_default=True,
    metavar="MODEL",
    help="The embedding model: multilingual, which is downloaded once, or a GGUF file.",
)
_classifier = click.option(
    "--classifier", type=_FILE, help="A file from `mythos watch fit`. Default: the shipped classifier."
)
_column = click.option(
    "--column",
    "columns",
    multiple=True,
    metavar="NAME",
    help="The column or field with the request. Repeatable. Default: text, prompt or the like.",
)


def drift_options(function: Callable[..., None]) -> Callable[..., None]:
    """Add the options that `drift_check` takes."""
    end_use = click.option(
        "--end-use", type=click.Choice(END_USES), help="The end use to check if the grant declares none."
    )
    requests = click.option(
        "--requests",
        type=click.IntRange(min=0),
        default=2000,
        show_default=True,
        help="The most requests to draw for the end-use check; 0 turns it off.",
    )
    return end_use(requests(_classifier(_embeddings(function))))


def progress(what: str) -> Callable[[int, int], None]:
    """A function that reports every tenth of a job on standard error."""

    def report(done: int, total: int) -> None:
        if done * 10 // total > (done - 1) * 10 // total:
            say(f"checked {done:,} of {total:,} {what}")

    return report


def drift_check(home: Home, watcher: Watcher, options: dict[str, Any]) -> DriftCheck:
    """The end-use check for the values of `drift_options`. It loads its model when it first needs it."""
    from mythos.watch.drift.check import DriftCheck

    scorer = _scorer(home, options["classifier"], options["embeddings"], options["threads"])
    if options["classifier"] or options["embeddings"] != "multilingual":
        scorer()  # refuse a wrong file now
    return DriftCheck(watcher, scorer, options["end_use"], options["requests"], progress("requests"))


def drift_lines(report: DriftReport | None, seconds: float) -> list[str]:
    """The result of an end-use check, for people."""
    from mythos.watch.drift.check import VERDICTS
    from mythos.watch.drift.evidence import BLIND_SPOTS

    if report is None:
        return ["The end use was not checked: see --end-use and --requests."]
    return [
        VERDICTS[report.verdict],
        *(f"  - {text} (see: mythos watch evidence {number})" for number, text in report.alarms.items()),
        f"  requests {report.logged:,} new, {report.drawn:,} drawn, {report.scored:,} scored, "
        f"{report.without_text:,} without text",
        f"  tenants  {report.tenants:,} seen, {report.tenants_without_verdict:,} with too few requests",
        f"  cost     {seconds:.1f} CPU seconds",
        f"  {BLIND_SPOTS}",
    ]


@click.command()
@click.option(
    "--expected", required=True, multiple=True, type=_FILE, help="Requests within the end use. Repeatable."
)
@click.option(
    "--unexpected", required=True, multiple=True, type=_FILE, help="Requests outside it. Repeatable."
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
    as_json: bool,
) -> None:
    r"""Fit the end-use classifier on your own requests: CSV, JSON Lines, or one request a line.

    \b
    mythos watch fit --expected ordinary.csv --unexpected misuse.jsonl --out classifier.json
    """
    import numpy as np

    from mythos._base.files import write_atomic
    from mythos.watch.drift.classifier import Classifier

    if out.exists() or not out.parent.is_dir():
        raise InputError(f"cannot write {out}", expected="a new file in an existing folder")
    within = _examples(expected, columns, _FEWEST_EXPECTED, "--expected")
    outside = _examples(unexpected, columns, _FEWEST_UNEXPECTED, "--unexpected")
    if both := set(within) & set(outside):
        raise InputError(
            f"{len(both):,} requests are both expected and unexpected", advice="Remove them from one side."
        )
    with _encoder(home, embeddings, threads) as encoder:
        vectors = np.array([encoder.embed(text) for text in _reported([*within, *outside])])
    scale, ordinary, other = np.split(vectors, [len(within) // 3, len(within)])
    write_atomic(out, Classifier.fit(encoder.digest, [ordinary], [other], scale).to_bytes())
    emit(
        {"expected": len(within), "unexpected": len(outside), "out": str(out)},
        as_json=as_json,
        line=f"Wrote {out} from {len(within):,} expected and {len(outside):,} unexpected requests.\n"
        f"Try it on requests from another source: mythos watch replay FILE --classifier {out}",
    )


@click.command()
@click.argument("files", nargs=-1, required=True, type=_FILE)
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
    as_json: bool,
) -> None:
    r"""Run the end-use check on FILES as one tenant's requests, in order. Nothing is logged.

    Exits with status 1 after an alarm.

    \b
    mythos watch replay march.jsonl april.jsonl
    """
    from mythos.watch.drift.check import VERDICTS, State
    from mythos.watch.drift.classifier import FLAGGED
    from mythos.watch.drift.evidence import BLIND_SPOTS
    from mythos.watch.drift.texts import read_texts
    from mythos.watch.incidents import DRIFT

    texts = [text for file in files for text in read_texts(file, columns)]
    began, state, flagged = time.process_time(), State(), 0
    score = functools.cache(_scorer(home, classifier, embeddings, threads)().score)
    alarms: list[dict[str, Any]] = []
    for number, text in enumerate(_reported(texts), 1):
        request = score(text)
        flagged += request.score > FLAGGED
        if alarm := state.monitor.add(request, end_use):
            alarms.append({"request": number, "description": alarm.description, "clusters": alarm.clusters})
    verdict, seconds = DRIFT if alarms else state.verdict, time.process_time() - began
    lines = [
        VERDICTS[verdict],
        *(f"  - at request {one['request']:,}: {one['description']}" for one in alarms),
        f"  requests {len(texts):,} scored, {flagged / len(texts):.1%} flagged (a few percent are usual)",
        f"  cost     {seconds:.1f} CPU seconds",
        f"  {BLIND_SPOTS}",
    ]
    counts = {"requests": len(texts), "flagged": flagged, "cpuSeconds": seconds}
    emit({"verdict": verdict, "alarms": alarms} | counts, as_json=as_json, line="\n".join(lines))
    if alarms:
        raise SystemExit(1)


@click.command()
@click.argument("names", nargs=-1)
@home_option
@as_option("host")
@hub_option
@json_option
def tenants(names: Sequence[str], home: Home, party: str, hub: str | None, as_json: bool) -> None:
    r"""For the host: list the pseudonyms by which an auditor knows tenants. Default: all that have a key.

    \b
    mythos watch tenants
    """
    from mythos.home.party import signing_key
    from mythos.hub import open_store
    from mythos.hub.http.audit import pseudonym

    signer = signing_key(home, party)
    if not names:
        with open_store(hub_folder(home, party, hub), exclusive=False) as store:
            names = sorted({row.caller.tenant for row in store.issued_keys()})
    known = {pseudonym(signer, name): name for name in names}
    lines = "\n".join(f"{alias}  {name}" for alias, name in known.items())
    emit({"tenants": known}, as_json=as_json, line=lines or "No tenant has a key yet.")


def _examples(files: Sequence[Path], columns: Sequence[str], fewest: int, option: str) -> list[str]:
    """The different requests in these files, shuffled the same way each time."""
    from mythos.watch.drift.encoder import excerpt
    from mythos.watch.drift.texts import read_texts

    texts = sorted({excerpt(text) for file in files for text in read_texts(file, columns)})
    if len(texts) < fewest:
        raise InputError(
            f"{option} has too few different requests", expected=f"at least {fewest}", found=str(len(texts))
        )
    if len(texts) > _MOST_FITTED:
        say(f"{option}: using a sample of {_MOST_FITTED:,} of the {len(texts):,} requests")
    return random.Random(0).sample(texts, min(len(texts), _MOST_FITTED))  # noqa: S311


def _reported(texts: Sequence[str]) -> Generator[str]:
    report = progress("requests")
    for done, text in enumerate(texts, 1):
        yield text
        report(done, len(texts))


def _encoder(home: Home, embeddings: str, threads: int) -> contextlib.AbstractContextManager[Encoder]:
    from mythos.operations.serve.embeddings import embedding_model
    from mythos.watch.drift.encoder import open_encoder

    note = " (a download of 480 MB the first time)" if embeddings == "multilingual" else ""
    say(f"loading the embedding model{note}")
    return open_encoder(embedding_model(embeddings, home.cache), threads)


def _scorer(home: Home, file: Path | None, embeddings: str, threads: int) -> Callable[[], Scorer]:
    from mythos.watch.drift.classifier import SHIPPED, Classifier
    from mythos.watch.drift.monitor import Scorer

    classifier, keep = Classifier.load(file or SHIPPED), click.get_current_context().with_resource
    return functools.cache(lambda: Scorer(keep(_encoder(home, embeddings, threads)), classifier))
