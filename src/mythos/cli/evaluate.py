"""`mythos evaluate`: measure a model's bits per byte and task accuracy, alone or against another."""

from __future__ import annotations

from typing import Any

import click

from mythos.cli._actor import acting
from mythos.cli._output import emit
from mythos.cli.adapt.options import threads_option
from mythos.cli.train import limit_spinning
from mythos.home.party import Party


@click.command()
@click.argument("model")
@click.option("--data", required=True, help="A folder of text files, a text file, or .jsonl documents.")
@click.option(
    "--against", metavar="MODEL", help="A model to compare with on the same text, such as the base."
)
@click.option(
    "--bytes",
    "size",
    default=32_768,
    show_default=True,
    type=click.IntRange(1),
    help="Bytes of text to score per language.",
)
@click.option(
    "--length",
    default=256,
    show_default=True,
    type=click.IntRange(8, 1 << 20),
    help="Context length in tokens.",
)
@click.option(
    "--tasks",
    default=200,
    show_default=True,
    type=click.IntRange(0),
    help="Maximum number of tasks per language.",
)
@threads_option
@click.option("--append", is_flag=True, help="Append an evaluation about MODEL to the log.")
@acting("owner")
def command(actor: Party, **options: Any) -> None:
    r"""Score MODEL on text it was not trained on, in bits per byte for each language.

    Lines that include an answer are tasks. MODEL also answers these, and its answers are compared with the
    known ones.

    \b
    mythos evaluate regional.gguf --data held-out.jsonl --against smollm2
    mythos data synthesise --out tasks --kind lookup --seed 7
    mythos evaluate regional.gguf --data tasks/documents.jsonl
    """
    limit_spinning()
    from mythos.operations import adaptation

    document = adaptation.evaluate(actor, **options)
    emit(document, _lines(document))


def _lines(document: dict[str, Any]) -> str:
    lines = [document["weights"]]
    for language, row in document["bits_per_byte"].items():
        low, high = row["interval"]
        pages = "1 page" if row["pages"] == 1 else f"{row['pages']} pages"
        line = f"{language}: {row['value']} bits per byte ({low} to {high}), {pages}"
        if "ratio" in row:
            low, high = row["ratio_interval"]
            line += f"; {row['ratio']} of the other's {row['against']} ({low} to {high})"
        lines.append(line)
    for language, row in document["tasks"].items():
        low, high = (float(end) for end in row["interval"])
        line = f"{language}: {row['right']} of {row['asked']} tasks right ({low:.0%} to {high:.0%})"
        lines.append(line + (f"; the other {row['against']}" if "against" in row else ""))
    return "\n".join(lines)
