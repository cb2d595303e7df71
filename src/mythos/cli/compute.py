"""`mythos compute`: estimate, declare, read a ledger or a trainer's logs, follow a lineage."""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from decimal import Decimal
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from mythos.cli._options import home_option, json_option, log_option
from mythos.cli._output import emit, say
from mythos.cli._session import Session, acting
from mythos.errors import InputError, MalformedError
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.compute.logs import LoggedRun
    from mythos.evidence.note import VerifyKey
    from mythos.evidence.statement import Envelope

_FILE = click.Path(path_type=Path, exists=True, dir_okay=False)
_NEW = click.Path(path_type=Path, dir_okay=False)
_step_option = click.option(
    "--step",
    type=click.IntRange(min=1),
    help="The step of the weights. Default: the last in the trainer's logs.",
)
_rate_option = click.option(
    "--flop-per-token", metavar="N", help="Operations per token, where the trainer's logs do not give them."
)


@click.group()
def command() -> None:
    """What a model cost to train: estimated, declared or counted, with its ancestors."""


@command.command()
@click.option("--arch", required=True, type=_FILE, help="Architecture as JSON: params, layers, d_model, ….")
@click.option("--tokens", required=True, metavar="N", help="Tokens trained on, such as 3e11.")
@click.option(
    "--convention",
    default="exact-full",
    show_default=True,
    metavar="NAME",
    help="6nd, exact-full, exact-causal or chinchilla-f.",
)
@click.option("--softmax", is_flag=True, help="Add appendix F's line for the softmax (chinchilla-f).")
@json_option
def estimate(arch: Path, tokens: str, convention: str, softmax: bool, as_json: bool) -> None:
    r"""Training compute from an architecture, term by term.

    \b
    mythos compute estimate --arch llama.json --tokens 1.5e13 --convention exact-causal
    """
    from mythos.compute import Architecture
    from mythos.compute import estimate as reckon

    document = _json(arch)
    result = reckon(Architecture.of(document), tokens, convention, softmax=softmax)
    unread = Architecture.unknown(document)
    terms = {name: str(flop) for name, flop in result.terms.items()}
    lines = [f"{result.flop} FLOP, {convention}", *(f"  {flop:>30}  {name}" for name, flop in terms.items())]
    for caveat in (*result.caveats, *([f"not read: {', '.join(unread)}"] if unread else [])):
        say(f"note: {caveat}")
    answer = {
        "flop": str(result.flop),
        "convention": convention,
        "terms": terms,
        "caveats": list(result.caveats),
        "unread": list(unread),
    }
    emit(answer, as_json=as_json, line="\n".join(lines))


@command.command()
@click.option("--devices", required=True, type=click.IntRange(min=1), help="The number of devices.")
@click.option("--seconds", required=True, metavar="N", help="How long each was in use.")
@click.option("--peak", required=True, metavar="N", help="Peak operations per second of one device.")
@click.option("--utilisation", required=True, metavar="SHARE", help="The share of the peak, from 0 to 1.")
@json_option
def hardware(devices: int, seconds: str, peak: str, utilisation: str, as_json: bool) -> None:
    r"""Training compute from devices x seconds x peak x utilisation.

    \b
    mythos compute hardware --devices 512 --seconds 2592000 --peak 989e12 --utilisation 0.4
    """
    from mythos.compute import estimate_hardware

    result = estimate_hardware(devices, seconds, peak, utilisation)
    terms = {name: str(flop) for name, flop in result.terms.items()}
    answer = {"flop": str(result.flop), "convention": "hardware", "terms": terms}
    emit(
        answer,
        as_json=as_json,
        line=f"{result.flop} FLOP, hardware (a guessed utilisation is off by up to 2x)",
    )


@command.command()
@click.option("--weights", required=True, metavar="DIGEST", help="The weights' root digest, sha256:…")
@click.option("--name", required=True, help="The model's name.")
@click.option("--preset", metavar="MODEL", help="A model whose figures were published, such as smollm2.")
@click.option(
    "--ledger",
    "ledgers",
    multiple=True,
    type=_FILE,
    help="A run's ledger: its counted figure. Once for each rank.",
)
@click.option(
    "--import",
    "logs",
    multiple=True,
    type=_FILE,
    help="A console log of torchtitan, nanotron or OLMo-core: its formula's figure. Once for each restart.",
)
@_step_option
@_rate_option
@click.option("--unknown", is_flag=True, help="Report the compute as unknown; nothing is logged.")
@click.option("--params", metavar="N", help="Published number of parameters.")
@click.option("--arch", type=_FILE, help="JSON with the published shape, where the convention needs it.")
@click.option("--tokens", metavar="N", help="Published number of training tokens.")
@click.option("--convention", default="6nd", show_default=True, help="The formula for the estimate.")
@click.option(
    "--source",
    "sources",
    multiple=True,
    metavar="TITLE|URL|DATE",
    help="Where the figures were published. Repeatable.",
)
@acting("owner")
def declare(
    session: Session,
    weights: str,
    name: str,
    preset: str | None,
    ledgers: Sequence[Path],
    logs: Sequence[Path],
    step: int | None,
    flop_per_token: str | None,
    unknown: bool,
    params: str | None,
    arch: Path | None,
    tokens: str | None,
    convention: str,
    sources: Sequence[str],
) -> None:
    r"""Sign and log what these weights cost to train, with its method and sources; safe to call again.

    \b
    mythos compute declare --weights sha256:… --name SmolLM2 --preset smollm2
    mythos compute declare --weights sha256:… --name mine --ledger run.ledger
    mythos compute declare --weights sha256:… --name theirs --import slurm-1.out --import slurm-2.out
    """
    from mythos.compute import declare as figures
    from mythos.compute import read, total
    from mythos.compute.estimate import Architecture
    from mythos.evidence import Subject
    from mythos.units import Digest, Instant

    subject = Digest.parse(weights)
    methods = (preset is not None, bool(ledgers), bool(logs), unknown, tokens is not None)
    if sum(methods) != 1:
        raise InputError(
            "one way to know a figure", expected="--preset, --ledger, --import, --tokens or --unknown"
        )
    if not logs and (step is not None or flop_per_token is not None):
        raise InputError("--step and --flop-per-token apply only to --import")
    answer: dict[str, Any] = {
        "weights": weights,
        "name": name,
        "flop": None,
        "method": "unknown",
        "index": None,
    }
    if unknown:
        session.emit(answer, f"{name}: unknown, and nothing logged; a total stays incomplete")
        return
    if preset is not None:
        figure = figures.declared(*figures.preset(preset), Instant.now())
    elif ledgers:
        total(ledgers)  # refuses duplicate ledgers
        figure = figures.counted(*(read(path) for path in ledgers))
    elif logs:
        figure = _logged(logs, step, flop_per_token).figure(Instant.now())
    else:
        shape: dict[str, Any] = _json(arch) if arch is not None else {}
        shape |= {"params": params} if params is not None else {}
        cited = [figures.source(text) for text in sources]
        figure = figures.declared(Architecture.of(shape), tokens or "", convention, cited, Instant.now())
    record = figure.record_digest or f"{figure.convention}:{figure.model_flop}"
    if logs:  # the same logs give another figure with other options
        record = f"{record}:{figure.model_flop}:{figure.complete}"
    act = f"training-compute:{subject}:{figure.method}:{record}"
    index = session.party.act(act, figure.statement(Subject(name, subject))).index
    answer |= {
        "flop": str(figure.model_flop),
        "method": figure.method,
        "convention": figure.convention,
        "complete": figure.complete,
        "parameters": None if figure.parameters is None else str(figure.parameters),
        "tokens": None if figure.tokens is None else str(figure.tokens),
        "sources": [source.to_dict() for source in figure.sources],
        "index": index,
    }
    session.emit(answer, f"{name}: {figure.model_flop} FLOP, {figure.method} ({figure.convention})")


@command.command()
@click.argument("paths", nargs=-1, required=True, type=_FILE)
@click.option("--key", "vkeys", multiple=True, metavar="VKEY", help="Whose signature to check. Repeatable.")
@json_option
def ledger(paths: Sequence[Path], vkeys: Sequence[str], as_json: bool) -> None:
    """Verify and total ledgers, one per rank or run. Exit status 1 if --key did not sign one of them."""
    from mythos.compute import read, total
    from mythos.compute.record import missing_ranks

    keys = [_key(text) for text in vkeys]
    effective, executed = total(paths, keys)
    histories = [read(path, keys) for path in paths]
    for path, history in zip(paths, histories, strict=True):
        if history.dropped:
            say(f"note: {path.name}: a last line of {history.dropped} bytes was cut short and is left out")
    missing = missing_ranks(histories)
    if missing:
        say(f"note: no ledger of {', '.join(missing)[:200]}: the total is too low")
    unsigned = [path.name for path, h in zip(paths, histories, strict=True) if keys and not h.signed]
    if unsigned:
        say(f"mythos: no line of {', '.join(unsigned)} is signed by a key that --key names")
    answer: dict[str, Any] = {
        "model_flop": str(effective.model),
        "effective": effective.to_dict(),
        "executed": executed.to_dict(),
        "exact": all(h.exact for h in histories),
        "complete": not missing and not any(h.unregistered for h in histories),
        "missing": list(missing),
        "unregistered": sorted({name for h in histories for name in h.unregistered}),
        "runs": [
            {
                "run": h.header["run"],
                "rank": h.header["rank"],
                "steps": h.step,
                "attempts": h.attempt,
                "dropped": h.dropped,
                "lines": h.head.lines,
                "signed": h.signed,
                "head": str(h.head.digest),
            }
            for h in histories
        ],
    }
    line = f"{effective.model} FLOP (model), {executed.executed} executed in {len(paths)} ledgers"
    emit(answer, as_json=as_json, line=line)
    if unsigned:
        sys.exit(1)


@command.command("import")
@click.argument("logs", nargs=-1, required=True, type=_FILE)
@_step_option
@_rate_option
@json_option
def import_(logs: Sequence[Path], step: int | None, flop_per_token: str | None, as_json: bool) -> None:
    r"""Training compute from the console logs of one run of torchtitan, nanotron or OLMo-core.

    The figure is the trainer's own formula, not a count. `declare --import` signs and logs it.

    \b
    mythos compute import slurm-1.out slurm-2.out
    """
    from mythos.units import Instant

    run = _logged(logs, step, flop_per_token)
    figure = run.figure(Instant.now())
    answer = {
        "trainer": run.trainer,
        "flop": str(figure.model_flop),
        "executed": str(figure.executed_flop),
        "method": figure.method,
        "convention": figure.convention,
        "uncertainty_percent": figure.uncertainty_percent,
        "complete": run.complete,
        "steps": run.steps,
        "attempts": run.attempts,
        "tokens": str(run.tokens),
        "parameters": None if run.parameters is None else str(run.parameters),
        "digest": str(run.digest),
        "notes": list(run.notes),
    }
    line = (
        f"{'' if run.complete else 'at least '}{figure.model_flop} FLOP ± {figure.uncertainty_percent} %, by "
        f"{run.trainer}'s formula, not counted; {run.steps} steps, {run.tokens} tokens"
    )
    emit(answer, as_json=as_json, line=line)


def _logged(logs: Sequence[Path], step: int | None, flop_per_token: str | None) -> LoggedRun:
    from mythos.compute.logs import read_logs
    from mythos.units import Flop

    rate = None if flop_per_token is None else Flop.parse(flop_per_token)
    if rate == 0:
        raise InputError("--flop-per-token is out of range", expected="at least 1", found="0")
    run = read_logs(logs, step=step, flop_per_token=rate)
    for note in run.notes:
        say(f"note: {note}")
    return run


def _key(text: str) -> VerifyKey:
    from mythos.evidence import VerifyKey

    try:
        return VerifyKey.parse(text)
    except MalformedError as error:
        raise InputError("--key is wrong", expected="NAME+HASH+BASE64", found=repr(text[:60])) from error


@command.command()
@click.argument("weights")
@click.option("--regime", metavar="ID", help="Count as this instrument does, such as EU-GPAI-SR.")
@click.option(
    "--original", metavar="DIGEST", help="Check the compute added to these weights against the limits."
)
@click.option("--facts", type=_FILE, help="YAML: gen_ops, synth_share, synth_published, gen_published, …")
@click.option(
    "--from", "file", type=_FILE, help="Read a dossier.json instead of the log (verify it yourself)."
)
@click.option("--mermaid", type=_NEW, help="Write the graph as a Mermaid diagram.")
@click.option("--svg", type=_NEW, help="Write the graph as SVG.")
@home_option
@log_option
@json_option
def lineage(
    weights: str,
    regime: str | None,
    original: str | None,
    facts: Path | None,
    file: Path | None,
    mermaid: Path | None,
    svg: Path | None,
    home: Home,
    log: str | None,
    as_json: bool,
) -> None:
    r"""All training compute behind WEIGHTS, every ancestor once.

    \b
    mythos compute lineage sha256:… --regime EU-GPAI-SR --svg lineage.svg
    """
    from mythos._base import strict_yaml
    from mythos.compute import draw
    from mythos.compute.lineage import EVERYTHING, Graph, to_document, total
    from mythos.compute.modified import limits, modification
    from mythos.regimes import shipped
    from mythos.regimes.facts import Facts
    from mythos.units import Digest

    if original is not None and regime is None:
        raise InputError(
            "--original without a limit", advice="Say whose: --regime EU-MODIFIER or US-EAR-4E091."
        )
    subject, pack = Digest.parse(weights), shipped()
    instrument = None if regime is None else pack[regime]
    counts = EVERYTHING if instrument is None else instrument.counts
    if counts is None:
        raise InputError(f"{regime} counts no training compute", advice="Leave --regime out for everything.")
    stated: dict[str, Any] = {}
    if facts is not None:
        stated = strict_yaml.loads(facts.read_bytes(), where=facts.name)
    known = Facts.parse(stated, pack.vocabulary)
    graph = Graph.of(_envelopes(file, home, log))
    result = total(graph, subject, counts, known)
    document = to_document(result) | {"regime": regime, "unread": list(known.strangers)}
    lines = _lines(document)
    if original is not None and instrument is not None:
        change = modification(graph, subject, Digest.parse(original))
        checks = limits(instrument, change, **known.values)
        document["modification"] = {
            "original": original,
            "added": str(change.added.flop),
            "before": str(change.before.flop),
            "complete": change.added.complete and change.before.complete,
            "facts": change.facts,
            "limits": [
                {
                    "words": check.words,
                    "cite": check.cite,
                    "comparator": check.comparator,
                    "limit": check.limit,
                    "held": check.held,
                    "needs": list(check.needs),
                }
                for check in checks
            ],
        }
        lines += [f"added {change.added.flop} to {change.before.flop}"]
        lines += [
            f"  {check.words}: {check.held if check.held is not None else 'not known'} ({check.cite})"
            for check in checks
        ]
    for path, render in ((mermaid, draw.mermaid), (svg, draw.svg)):
        if path is not None:
            path.write_text(render(graph, result), encoding="utf-8")
    emit(document, as_json=as_json, line="\n".join(lines))


def _lines(document: dict[str, Any]) -> list[str]:
    bound = "" if document["complete"] else " at least; incomplete"
    lines = [f"{document['total']} FLOP{bound}"]
    for part in document["parts"]:
        figure = part["flop"] or "unknown"
        who = part["name"] or part["weights"][:19]
        lines.append(
            f"  {figure:>30}  {who}  {part['as'].replace('_', ' ')}, {part['rule']}, {part['method']}"
        )
    lines += [f"  needed: {need}" for need in document["needs"]]
    return lines + [f"  open: {question}" for question in document["review"]]


def _json(path: Path) -> Any:
    """Read JSON with exact numbers, rejecting duplicate keys."""

    def unique_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        document = dict(pairs)
        if len(document) != len(pairs):
            raise InputError(
                f"{path.name}: a key stands twice", found=", ".join(name for name, _ in pairs)[:200]
            )
        return document

    try:
        return json.loads(path.read_bytes(), parse_float=Decimal, object_pairs_hook=unique_keys)
    except (ValueError, RecursionError) as error:
        raise InputError(f"{path.name} is not JSON", found=str(error)[:120]) from error


def _envelopes(file: Path | None, home: Home, log: str | None) -> list[Envelope]:
    """The acts of a dossier or of the log, in order."""
    from mythos.evidence import Envelope
    from mythos.evidence.note import decode64
    from mythos.home.party import acts_of

    if file is not None:
        try:
            entries = [decode64(entry) for entry in json.loads(file.read_bytes())["entries"]]
        except (ValueError, KeyError, TypeError) as error:
            raise InputError(f"{file.name} is not a dossier", expected="entries in base64") from error
    else:
        return acts_of(home, log)
    return [Envelope.parse(entry) for entry in entries]
