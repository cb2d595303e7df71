"""`mythos adapt`: fine-tune an open-weight model on your text, recording compute and lineage."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from mythos.cli._actor import acting
from mythos.cli._options import FOLDER
from mythos.cli._output import emit
from mythos.cli._progress import ProgressLine
from mythos.cli.adapt.options import settings_of, training_options
from mythos.cli.train import RunByDefault, limit_spinning
from mythos.home.party import Party
from mythos.units import Flop

if TYPE_CHECKING:
    from mythos.compute.modified import Limit
    from mythos.train.adapt import Adapted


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
@click.option(
    "--lora/--full",
    default=True,
    show_default=True,
    help="Train a LoRA adapter (--lora), or all weights (--full).",
)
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
    actor: Party,
    model: str,
    data: str,
    lora: bool,
    also: str | None,
    out: Path | None,
    resume: bool,
    no_log: bool,
    **options: Any,
) -> None:
    r"""Fine-tune MODEL, which is `smollm2`, a GGUF file or a Hugging Face folder.

    \b
    mythos adapt ./model.gguf --data manuals.jsonl --also english.jsonl --minutes 10 --json
    """
    from mythos.operations import adaptation
    from mythos.train import Listener

    settings = settings_of(options, snapshot_every=50)
    settings = settings if lora else replace(settings, rank=0)
    folder = out or Path("runs") / settings.name
    with ProgressLine(settings.run.steps) as progress:
        listener = Listener(step=progress.show, say=progress.say)
        adapted, indices = adaptation.adapt(
            actor,
            model,
            data,
            settings,
            folder,
            listener,
            also=also,
            resume=resume,
            logged=not no_log,
        )
    document = _document(adapted) | {"name": settings.name, "statements": indices}
    emit(document, _lines(document))


def _document(adapted: Adapted) -> dict[str, Any]:
    history = adapted.history
    bits = {
        language: {"before": f"{adapted.before[language]:.4f}", "after": f"{adapted.after[language]:.4f}"}
        for language in sorted(adapted.after)
    }
    adapter = str(adapted.adapter) if adapted.adapter.exists() else None
    preferred = asdict(adapted.preferred) if adapted.preferred.pairs else None
    return {
        "path": str(adapted.path),
        "adapter": adapter,
        "weights": str(adapted.weights),
        "base": str(adapted.base),
        "flop": str(Flop(history.effective.model)),
        "executed": str(history.executed.executed),
        "method": "counted" if history.exact else "replayed",
        "steps": history.step,
        "bits_per_byte": bits,
        "preferred": preferred,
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
            "above": _is_above(limit),
        }
        for name, entries in limits.items()
        for limit in entries
    ]


def _is_above(limit: Limit) -> bool | None:
    if limit.held is None:
        return None
    return limit.held if limit.comparator == "gt" else not limit.held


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
@click.argument("adapter", type=FOLDER)
@click.option("--base", "model", required=True, help="The exact model that the adapter was trained on.")
@click.option("--out", type=click.Path(path_type=Path, file_okay=False), required=True, help="Output folder.")
@click.option(
    "--name",
    help="The name of the merged model. Default: the adapter's name, which reproduces the original digest.",
)
@click.option("--no-log", is_flag=True, help="Do not append to the log.")
@acting("owner")
def merge(actor: Party, adapter: Path, model: str, out: Path, name: str | None, no_log: bool) -> None:
    """Merge ADAPTER into its base model. A base with another digest is refused.

    If the log has no parent for the merged weights, a derivation naming the base and the adapter is logged.
    """
    from mythos.operations import adaptation

    merged = adaptation.merge(actor, adapter, model, out, name=name, logged=not no_log)
    document = {"path": str(merged.path), "weights": str(merged.weights), "base": str(merged.base)}
    emit(document | {"statements": merged.statements}, f"{merged.path}  {merged.weights}")
