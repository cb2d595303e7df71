"""`mythos adapt`: fine-tune an open-weight model on your text, recording compute and lineage."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from mythos.cli._output import say
from mythos.cli._session import Session, acting
from mythos.cli.adapt.options import training_options
from mythos.cli.train import ProgressLine, RunByDefault, RunLogger, ignore, limit_spinning
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.compute.lineage import Graph
    from mythos.compute.modified import Limit
    from mythos.train.adapt import Adapted

_FOLDER = click.Path(path_type=Path, exists=True, file_okay=False)


@click.group(cls=RunByDefault)
def command() -> None:
    r"""Adapt an open-weight model to your own text.

    \b
    mythos adapt smollm2 --data texts/ --minutes 10 --out regional
    mythos adapt merge regional/adapter --base smollm2 --out merged
    """
    limit_spinning()


@command.command()
@click.argument("model")
@click.option("--data", required=True, help="A folder of text files, a text file, or .jsonl documents.")
@click.option("--lora/--full", default=True, show_default=True, help="Train a LoRA adapter, or all weights.")
@training_options
@click.option(
    "--beta",
    default=0.1,
    show_default=True,
    type=click.FloatRange(0.001, 10),
    help="For preference data (DPO): how strongly the model is kept close to its base.",
)
@click.option("--also", help="More text to evaluate on but not train on, to measure forgetting.")
@click.option("--name", default="regional", show_default=True, help="Name of the adapted model.")
@click.option(
    "--out", type=click.Path(path_type=Path, file_okay=False), help="Output folder. Default: runs/NAME."
)
@click.option("--resume", is_flag=True, help="Resume the adaptation in the output folder.")
@click.option("--no-log", is_flag=True, help="Do not append to the log.")
@acting("owner")
def run(
    session: Session,
    model: str,
    data: str,
    lora: bool,
    minutes: float,
    also: str | None,
    out: Path | None,
    resume: bool,
    no_log: bool,
    **options: Any,
) -> None:
    r"""Adapt MODEL: `smollm2`, a GGUF file or a Hugging Face folder.

    \b
    mythos adapt ./model.gguf --data manuals.jsonl --also english.jsonl --minutes 10 --json
    """
    from mythos.train import Listener, read_corpus
    from mythos.train.adapt import Adaptation, adapt
    from mythos.train.base import load_base
    from mythos.train.config import RunConfig
    from mythos.weights import resolve

    corpus, other = read_corpus(data), read_corpus(also) if also else None
    logger = None if no_log else RunLogger.of(session)
    base = load_base(resolve(model, session.home.cache))
    schedule = RunConfig(
        steps=options["steps"],
        rows=options["rows"],
        seconds=minutes * 60,
        threads=options["threads"],
        snapshot_every=50,
    )
    same = {name: options[name] for name in ("rate", "length", "held_out", "beta")}
    settings = Adaptation(options["name"], schedule, rank=options["rank"] if lora else 0, **same)
    known = known_graph(session.home, session.party.log, str(base.weights), model, logged=logger is not None)
    with ProgressLine(options["steps"]) as progress:
        listener = Listener(
            step=progress.show, snapshot=logger.snapshot if logger else ignore, say=progress.say
        )
        adapted = adapt(
            base,
            corpus,
            out or Path("runs") / settings.name,
            settings,
            also=other,
            known=known,
            resume=resume,
            key=logger.key if logger else None,
            listener=listener,
        )
    indices = logger.finish(adapted.weights, adapted.statements) if logger else []
    document = _document(adapted) | {"name": settings.name, "statements": indices}
    session.emit(document, _lines(document))


def known_graph(
    home: Home, log: str | None, weights: str, model: str | None = None, *, logged: bool = True
) -> Graph:
    """The base's lineage and compute from the log, falling back to its developer's published figure."""
    from mythos.compute import declare
    from mythos.compute.lineage import Figure, Graph
    from mythos.home.party import acts_of
    from mythos.units import Digest, Instant

    graph = Graph({}, {})
    if logged:
        graph = Graph.of(acts_of(home, log))
    digest = Digest.parse(weights)
    if digest in graph.figures or model != "smollm2":
        return graph
    figure = Figure(declare.declared(*declare.preset(model), Instant.now()), frozenset())
    return Graph(graph.edges, {**graph.figures, digest: figure}, graph.names)


def _document(adapted: Adapted) -> dict[str, Any]:
    from mythos.units import Flop

    history = adapted.history
    bits = {
        language: {"before": f"{adapted.before[language]:.4f}", "after": f"{adapted.after[language]:.4f}"}
        for language in sorted(adapted.after)
    }
    return {
        "path": str(adapted.path),
        "adapter": str(adapted.adapter) if adapted.adapter.exists() else None,
        "weights": str(adapted.weights),
        "base": str(adapted.base),
        "flop": str(Flop(history.effective.model)),
        "executed": str(history.executed.executed),
        "method": "counted" if history.exact else "replayed",
        "steps": history.step,
        "bits_per_byte": bits,
        "preferred": asdict(adapted.preferred) if adapted.preferred.pairs else None,
        "limits": limits_as_json(adapted.limits),
    }


def limits_as_json(limits: Mapping[str, Sequence[Limit]]) -> list[dict[str, Any]]:
    """The legal limits on a modification as JSON. `above` is None if it is unknown."""
    return [
        {
            "id": name,
            "words": limit.words,
            "cite": limit.cite,
            "limit": limit.limit,
            "above": limit.held if limit.comparator == "gt" or limit.held is None else not limit.held,
        }
        for name, entries in limits.items()
        for limit in entries
    ]


def _lines(document: dict[str, Any]) -> str:
    lines = [
        f"{document['path']}  {document['weights']}",
        f"{document['flop']} FLOP over {document['steps']} steps",
    ]
    for language, bits in document["bits_per_byte"].items():
        change = float(bits["after"]) / float(bits["before"]) - 1
        lines.append(f"{language}: {bits['before']} to {bits['after']} bits per byte ({change:+.1%})")
    if pairs := document["preferred"]:
        lines.append(
            f"answers likelier than the rejected: {pairs['before']} to {pairs['after']} of {pairs['pairs']}"
        )
    return "\n".join([*lines, *limit_lines(document["limits"])])


def limit_lines(limits: Sequence[Mapping[str, Any]]) -> list[str]:
    """Format the result of `limits_as_json` for the terminal."""
    labels = {True: "yes", False: "no", None: "not known"}
    return [f"{one['id']}: {one['words']}: {labels[one['above']]} ({one['cite']})" for one in limits]


@command.command()
@click.argument("adapter", type=_FOLDER)
@click.option("--base", "model", required=True, help="The exact model that the adapter was trained on.")
@click.option("--out", type=click.Path(path_type=Path, file_okay=False), required=True, help="Output folder.")
@click.option(
    "--name", help="Name of the merged model. Default: the adapter's, which reproduces the original digest."
)
@click.option("--no-log", is_flag=True, help="Do not append to the log.")
@acting("owner")
def merge(session: Session, adapter: Path, model: str, out: Path, name: str | None, no_log: bool) -> None:
    """Merge ADAPTER into its base model. A base with another digest is refused.

    If the log has no parent for the merged weights, a derivation naming the base and the adapter is logged.
    """
    from mythos.evidence import Subject
    from mythos.evidence.predicates import Derivation
    from mythos.evidence.predicates.weights import Parent
    from mythos.train.adapter import merge_adapter, name_of
    from mythos.train.base import load_base
    from mythos.units import Instant
    from mythos.weights import identify, resolve

    logger, model_name = None if no_log else RunLogger.of(session), name or name_of(adapter)
    base = load_base(resolve(model, session.home.cache))
    path = merge_adapter(base, adapter, out, name=model_name)
    weights = identify(path).root
    say(f"merged into {base.weights}")
    indices: list[int] = []
    if logger and weights not in known_graph(session.home, session.party.log, str(weights)).edges:
        parents = Parent(base.weights, "base"), Parent(identify(adapter).root, "adapter")
        derived = Derivation("merge", parents, "an adapter merged into its base", Instant.now())
        indices = logger.finish(weights, [derived.statement(Subject(model_name, weights))])
    session.emit(
        {"path": str(path), "weights": str(weights), "base": str(base.weights), "statements": indices},
        f"{path}  {weights}",
    )
