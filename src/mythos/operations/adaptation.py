"""Adapt an open-weight model, merge an adapter, evaluate a model. Needs the extra `training`."""

from __future__ import annotations

import logging
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

import torch

from mythos.evidence import Envelope, Statement, Subject, canonical
from mythos.evidence.predicates import Derivation, Parent
from mythos.home.law import law_of
from mythos.home.party import Party
from mythos.operations.run_log import RunLog, known_graph
from mythos.train import Listener, read_corpus
from mythos.train import adapt as fine_tuning
from mythos.train.adapt import Adaptation, Adapted
from mythos.train.adapter import merge_adapter, name_of
from mythos.train.answers import TaskAccuracy, answer_tasks
from mythos.train.base import load_base
from mythos.train.score import evaluation, score
from mythos.units import Digest, Instant
from mythos.weights import identify, resolve

_LOG: Final = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class MergeResult:
    """Merged weights, and the indexes of the statements that were logged about them."""

    path: Path
    weights: Digest
    base: Digest
    statements: list[int]


def adapt(
    party: Party,
    model: str,
    data: str,
    settings: Adaptation,
    out: Path,
    listener: Listener,
    *,
    also: str | None = None,
    resume: bool = False,
    logged: bool = True,
) -> tuple[Adapted, list[int]]:
    """Fine-tune on `data`, evaluating on `also` too. Return the result and its statements' log indexes."""
    corpus = read_corpus(data)
    other = read_corpus(also) if also else None
    log = RunLog(party) if logged else None
    base = load_base(resolve(model, party.home.cache))
    adapted = fine_tuning.adapt(
        base,
        corpus,
        out,
        settings,
        also=other,
        known=known_graph(party, base.weights, model, logged=logged),
        resume=resume,
        key=log.key if log else None,
        listener=replace(listener, snapshot=log.snapshot) if log else listener,
        law=law_of(party.home),
    )
    return adapted, log.finish(adapted.weights, adapted.statements) if log else []


def merge(
    party: Party, adapter: Path, model: str, out: Path, *, name: str | None = None, logged: bool = True
) -> MergeResult:
    """Merge an adapter into its base, and log a derivation unless the log knows the result's parents."""
    log = RunLog(party) if logged else None
    name = name or name_of(adapter)
    base = load_base(resolve(model, party.home.cache))
    path = merge_adapter(base, adapter, out, name=name)
    weights = identify(path).root
    _LOG.info("merged into %s", base.weights)
    indices: list[int] = []
    if log and weights not in known_graph(party, weights).edges:
        parents = Parent(base.weights, "base"), Parent(identify(adapter).root, "adapter")
        derived = Derivation("merge", parents, "an adapter merged into its base", Instant.now())
        indices = log.finish(weights, [derived.statement(Subject(name, weights))])
    return MergeResult(path, weights, base.weights, indices)


def evaluate(
    party: Party,
    model: str,
    data: str,
    *,
    against: str | None,
    size: int,
    length: int,
    tasks: int,
    threads: int,
    append: bool,
) -> dict[str, Any]:
    """Score a model's bits per byte and task accuracy by language. With `append`, log the result."""
    if threads:
        torch.set_num_threads(threads)
    documents = read_corpus(data).documents
    if append:
        RunLog(party)  # fails before the scoring if the key or the log is missing
    device = "cuda" if torch.cuda.is_available() else "cpu"
    base = load_base(resolve(model, party.home.cache))
    base.model.to(device)
    scores = score(base, documents, size=size, length=length)
    answered = answer_tasks(base, documents, tasks)
    document: dict[str, Any] = {"weights": str(base.weights), "bits_per_byte": {}, "tasks": {}}
    other_scores = None
    other_answers: dict[str, TaskAccuracy] = {}
    if against is not None:
        second = load_base(resolve(against, party.home.cache))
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
        document["statements"] = [_append(party, statement)]
    return document


def _append(party: Party, statement: Statement) -> int:
    """Log an evaluation unless the same results are logged already, and return its index."""
    key = f"{statement.act}:{statement.subjects[0].digest}"
    results = canonical(statement.predicate["results"])
    index = party.act(key, statement).index
    with party.client() as client:
        [entry] = client.entries(index, index + 1)
    if canonical(Envelope.parse(entry).statement().predicate["results"]) == results:
        return index
    # The idempotency key was used by an earlier evaluation of these weights, such as that of `adapt`.
    return party.act(f"{key}:{Digest.of(results)}", statement).index
