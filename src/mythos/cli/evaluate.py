"""`mythos evaluate`: measure a model's bits per byte and task accuracy, alone or against another."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from mythos.cli._session import Session, acting
from mythos.cli.adapt.options import threads_option
from mythos.cli.train import RunLogger, limit_spinning

if TYPE_CHECKING:
    from mythos.evidence import Statement
    from mythos.train.answers import Answered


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
def command(
    session: Session,
    model: str,
    data: str,
    against: str | None,
    size: int,
    length: int,
    tasks: int,
    threads: int,
    append: bool,
) -> None:
    r"""Score MODEL on text it was not trained on, in bits per byte for each language.

    Lines with an answer are tasks: MODEL also answers them, and is checked against the known answers.

    \b
    mythos evaluate regional.gguf --data held-out.jsonl --against smollm2
    mythos data synthesise --out tasks --kind lookup --seed 7
    mythos evaluate regional.gguf --data tasks/documents.jsonl
    """
    limit_spinning()
    import torch

    from mythos.train import read_corpus
    from mythos.train.answers import answer_tasks
    from mythos.train.base import load_base
    from mythos.train.score import evaluation, score
    from mythos.units import Instant
    from mythos.weights import resolve

    if threads:
        torch.set_num_threads(threads)
    documents = read_corpus(data).documents
    if append:
        RunLogger.of(session)  # fails before the scoring if the key or the log is missing
    device = "cuda" if torch.cuda.is_available() else "cpu"
    base = load_base(resolve(model, session.home.cache))
    base.model.to(device)
    scores = score(base, documents, size=size, length=length)
    answered = answer_tasks(base, documents, tasks)
    document: dict[str, Any] = {"weights": str(base.weights), "bits_per_byte": {}, "tasks": {}}
    other_scores = None
    other_answers: dict[str, Answered] = {}
    if against is not None:
        second = load_base(resolve(against, session.home.cache))
        second.model.to(device)
        other_scores = score(second, documents, size=size, length=length)
        other_answers = answer_tasks(second, documents, tasks)
        document["against"] = str(second.weights)
    for language, result in answered.items():
        document["tasks"][language] = {
            "asked": result.asked,
            "right": result.right,
            "interval": [f"{end:.4f}" for end in result.interval],
        } | ({"against": other_answers[language].right} if other_answers else {})
    for language, result in scores.items():
        row: dict[str, Any] = {
            "value": f"{result.value:.4f}",
            "interval": [f"{end:.4f}" for end in result.interval],
            "pages": len(result.bits),
            "bytes": str(int(result.bytes.sum())),
        }
        if other_scores is not None:
            ratio, low, high = result.ratio(other_scores[language])
            row |= {"against": f"{other_scores[language].value:.4f}", "ratio": f"{ratio:.4f}"}
            row["ratio_interval"] = [f"{low:.4f}", f"{high:.4f}"]
        document["bits_per_byte"][language] = row
    if append:
        statement = evaluation(base.path.stem, base, scores, Instant.now(), answered)
        document["statements"] = [_append(session, statement)]
    session.emit(document, _lines(document))


def _append(session: Session, statement: Statement) -> int:
    """Log an evaluation unless the same results are logged already, and return its index."""
    from mythos.evidence import Envelope, canonical
    from mythos.units import Digest

    key, results = (
        f"{statement.act}:{statement.subjects[0].digest}",
        canonical(statement.predicate["results"]),
    )
    index = session.party.act(key, statement).index
    with session.party.client() as client:
        [entry] = client.entries(index, index + 1)
    if canonical(Envelope.parse(entry).statement().predicate["results"]) == results:
        return index
    # The plain key belongs to the first evaluation of these weights, such as the one that `adapt` logs.
    return session.party.act(f"{key}:{Digest.of(results)}", statement).index


def _lines(document: dict[str, Any]) -> str:
    lines = [document["weights"]]
    for language, row in document["bits_per_byte"].items():
        low, high = row["interval"]
        line = f"{language}: {row['value']} bits per byte ({low} to {high}), {row['pages']} pages"
        if "ratio" in row:
            low, high = row["ratio_interval"]
            line += f"; {row['ratio']} of the other's {row['against']} ({low} to {high})"
        lines.append(line)
    for language, row in document["tasks"].items():
        low, high = (float(end) for end in row["interval"])
        line = f"{language}: {row['right']} of {row['asked']} tasks right ({low:.0%} to {high:.0%})"
        lines.append(line + (f"; the other {row['against']}" if "against" in row else ""))
    return "\n".join(lines)
