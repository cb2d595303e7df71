"""Fine-tune an open-weight model (the *base*) on your own text, and count the compute that this takes.

The base is a Hugging Face folder or a GGUF file; quantised weights are first expanded to 32 bits. LoRA (Hu et
al. 2021, arXiv 2106.09685) trains a pair of low-rank matrices for each matrix that `layers` chooses; full
fine-tuning trains all weights.

The results are an adapter that names its base by digest, and merged weights with their own identity, lineage
and compute. Gains and forgetting are measured in bits per byte on held-out text, before and after. Preference
data (`preference`) needs LoRA, because the unchanged base serves as the reference model.
"""
# transformers, peft and torch annotate themselves only in part
# pyright: reportUnknownMemberType=false, reportUnknownVariableType=false, reportUnknownArgumentType=false
# pyright: reportMissingTypeStubs=false

from __future__ import annotations

import json
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, Final, cast

import numpy as np
import torch
from numpy.typing import NDArray
from torch import nn

from mythos._base import strict_json
from mythos._base.files import write_atomic
from mythos.compute.lineage import Graph
from mythos.compute.modified import Limit
from mythos.compute.record import History
from mythos.errors import InputError
from mythos.evidence import SigningKey, Statement, Subject, canonical
from mythos.evidence.predicates import Derivation, Evaluation, TrainingCompute, TrainingRun
from mythos.evidence.predicates.weights import Parent, Result
from mythos.model.convert import export_outlook
from mythos.regimes import Pack
from mythos.train.base import Base, CausalNet, describe_dropped
from mythos.train.config import DataConfig, Rates, RunConfig, check_name, check_schedule, refuse_out_of_bounds
from mythos.train.documents import Corpus, Document, Feed, Rows
from mythos.train.evaluate import bits_per_byte, text_loss
from mythos.train.layers import (
    EARLIER_LAYERS,
    Layers,
    adapted_in,
    choose_layers,
    describe_layers,
    describe_unreached,
    require_exportable,
)
from mythos.train.loop import Listener, Task, Trained, check_run_folder, run_task
from mythos.train.merge import export_merged_gguf
from mythos.train.modified import modification_limits, rounded
from mythos.train.parallel import join_world, share
from mythos.train.plot import draw
from mythos.train.preference import (
    PairFeed,
    Preference,
    PreferenceScores,
    are_preferences,
    pair_rows,
    preferred,
)
from mythos.train.pretrain import check_rows, code_digest, held_out_parts
from mythos.train.run import compute_cost, curve_svg
from mythos.train.snapshot import lock_run_folder
from mythos.train.tasks import TaskFeed, describe_left_out, fitting, length_refusal, too_long
from mythos.units import Digest
from mythos.weights import identify
from mythos.weights.adapter import LINEAGE, Lineage

BASE_FILE: Final = "base.json"
LEFT_OUT_FILE: Final = "left-out.jsonl"


@dataclass(frozen=True, slots=True)
class Adaptation:
    """The settings of a fine-tuning run.

    Attributes:
        name: the name of the adapted model.
        rank: the LoRA rank; 0 trains every weight.
        rate: peak learning rate.
        length: tokens per training sequence (row).
        beta: for preference data, how strongly the model is kept close to its base.
    """

    name: str
    run: RunConfig
    rank: int = 16
    rate: float = 1e-3
    length: int = 256
    held_out: float = 0.05
    evaluation_tokens: int = 4_096
    seed: int = 1
    beta: float = 0.1

    def __post_init__(self) -> None:
        check_name(self.name)
        check_schedule(self.run)
        refuse_out_of_bounds(
            (
                ("the rank", self.rank, 0, 1024),
                ("the rate", self.rate, 1e-7, 1),
                ("the length of a row", self.length, 8, 1 << 20),
                ("the share held out", self.held_out, 0.001, 0.5),
                ("the tokens evaluated", self.evaluation_tokens, 1, 10**9),
                ("the seed", self.seed, 0, 2**31 - 1),
                ("beta", self.beta, 1e-3, 10),
            )
        )

    @property
    def digest(self) -> Digest:
        """The digest of these settings."""
        # Snapshots store this digest: renaming a field here or in RunConfig would break --resume.
        return Digest.of(canonical({"adaptation": repr(self)}))


@dataclass(frozen=True, slots=True)
class Adapted:
    """The result of an adaptation.

    Attributes:
        path: the merged weights, in the base's format (GGUF or folder); `adapter` is the adapter's folder.
        weights: their root digest.
        before, after: bits per byte of held-out text by language.
        limits: the legal limits on a modification of this size, by instrument id.
        preferred: results on held-out preferences; zero pairs for other data.
    """

    path: Path
    adapter: Path
    weights: Digest
    base: Digest
    history: History
    before: dict[str, float]
    after: dict[str, float]
    limits: dict[str, tuple[Limit, ...]]
    statements: tuple[Statement, ...]
    preferred: PreferenceScores


def adapt(
    base: Base,
    corpus: Corpus,
    out: Path,
    settings: Adaptation,
    *,
    also: Corpus | None = None,
    known: Graph | None = None,
    resume: bool = False,
    key: SigningKey | None = None,
    listener: Listener | None = None,
    law: Pack | None = None,
) -> Adapted:
    """Fine-tune, evaluate, merge and export a model, and build the statements about it.

    Args:
        base: the model; its weights are changed in place. Another run with it starts from its files again.
        corpus: text to learn from; a part is held out by id. Tasks that are longer than a row are left out,
            and listed in `left-out.jsonl`.
        out: the run's folder.
        settings: rank, rate, schedule.
        also: more text to evaluate on but not train on, to measure forgetting.
        known: the base's lineage graph, from which the legal limits on modifications are computed.
        resume: continue the adaptation in `out`.
        key: signs the ledger's snapshots.
        listener: receives progress.
        law: the legal rules that limit modifications; by default those shipped with Mythos.

    Raises:
        InputError: too little text, a folder with another run, another base or text than the snapshot's,
            preferences that cannot be learnt (see `task_of`).
        TrainError: see `mythos.train.loop.run_task`.
    """
    listener = listener or Listener()
    started = _load_start(out, base) if resume else {}
    if are_preferences(corpus.documents):
        _check_pairs(settings, *corpus.split(settings.held_out))

    base.undo_changes()
    torch.manual_seed(settings.seed)
    if settings.rank:
        layers = _recorded_layers(started, base) if started else choose_layers(base)
        inner = with_lora(base, settings, layers)
        listener.say(describe_layers(inner))
    else:
        layers = Layers(())
        inner = base.model
        require_exportable(base, dict(inner.named_parameters()))
        base.changed.update(inner.state_dict())

    if dropped := describe_dropped(base):
        listener.say(dropped)

    causal = CausalNet(inner)
    for name, entries in modification_limits(settings.digest, base.weights, None, known, law=law).items():
        for one in entries:
            listener.say(f"before: {name}: {one.words}: limit {rounded(one.limit)} operations ({one.cite})")
    if base.path.is_dir():
        listener.say(f"before: {export_outlook(base.path)}")
    with _without_lora_on_error(inner, settings), join_world() as world, lock_run_folder(out, world.rank):
        if world.size > 1:
            raise InputError("an adaptation runs in one process", found=f"{world.size} processes")
        check_run_folder(out / "run.0.ledger", resume=resume)
        check_rows(settings.run, world)
        net = share(causal, world, "ddp", compiled=settings.run.compile)
        corpus, also = _without_long_tasks(base, corpus, also, settings.length, out, listener)
        task = task_of(base, corpus, also, causal, net, settings)
        pairs = held_out_pairs(base, corpus, settings)
        before, preferred_before = started.get("bits", {}), started.get("preferred", 0)
        if before.keys() != {part.language for part in task.parts}:
            before, preferred_before = (
                bits_per_byte(net, task.parts, world.device),
                preferred(net, pairs, world.device),
            )
            baseline = {"base": str(base.weights), "bits": before, "preferred": preferred_before}
            write_atomic(out / BASE_FILE, json.dumps(baseline | {"layers": asdict(layers)}).encode())
        net.train()  # A base is loaded with its dropout off.
        trained = run_task(task, out, world, resume=resume, key=key, listener=listener, code=code_digest())
        compared = PreferenceScores(len(pairs) // 2, preferred_before, preferred(net, pairs, world.device))
    adapter = out / "adapter"
    if settings.rank:
        inner.save_pretrained(str(adapter), save_embedding_layers=False)
        origin = Lineage(settings.name, base.weights, corpus.digest, settings.digest)
        write_atomic(adapter / LINEAGE, origin.to_bytes())
        if unreached := describe_unreached(inner):
            listener.say(unreached)
    path = export_adapted(base, inner, out, settings)
    draw(out / "curve.svg", curve_svg(settings.name, trained.rows, "pair" if compared.pairs else "token"))
    weights = identify(path).root
    cost = compute_cost(trained.history, sum(p.numel() for p in base.model.parameters()))
    statements = statements_of(base, task, settings, trained, before, cost, weights, compared)
    after = modification_limits(weights, base.weights, cost, known, law=law)
    return Adapted(
        path,
        adapter,
        weights,
        base.weights,
        trained.history,
        before,
        trained.bits,
        after,
        statements,
        compared,
    )


@contextmanager
def _without_lora_on_error(inner: Any, settings: Adaptation) -> Generator[None]:
    """Take the adapter off the base if the run fails, so that the caller can try again with that base."""
    try:
        yield
    except BaseException:
        if settings.rank:
            inner.unload().requires_grad_()
        raise


def _without_long_tasks(
    base: Base, corpus: Corpus, also: Corpus | None, length: int, out: Path, listener: Listener
) -> tuple[Corpus, Corpus | None]:
    """Take the tasks that do not fit a row out of both corpora, and name them."""
    left_out: list[tuple[str, int]] = []
    if not are_preferences(corpus.documents):
        corpus, left_out = fitting(base, corpus, length)
    if also is not None:
        also, not_evaluated = fitting(base, also, length)
        left_out += not_evaluated

    path = out / LEFT_OUT_FILE
    if left_out:
        lines = (json.dumps({"id": name, "length": size}, ensure_ascii=False) for name, size in left_out)
        write_atomic(path, "".join(f"{line}\n" for line in lines).encode())
        listener.say(f"{describe_left_out(left_out, length)} They are listed in {path}.")
    else:
        path.unlink(missing_ok=True)  # from a start that was refused
    return corpus, also


def statements_of(
    base: Base,
    task: Task,
    settings: Adaptation,
    trained: Trained,
    before: dict[str, float],
    cost: TrainingCompute,
    weights: Digest,
    compared: PreferenceScores,
) -> tuple[Statement, ...]:
    """The statements about adapted weights: derivation, training-run, training-compute, evaluation."""
    about, at = Subject(settings.name, weights), trained.ended_at
    described = f"LoRA of rank {settings.rank}" if settings.rank else "full fine-tuning"
    described += f", preferences (DPO, beta {settings.beta:g})" if compared.pairs else ""
    data = (Digest.parse(task.about["dataset"]),)
    run = TrainingRun(
        settings.digest, code_digest(), data, base.weights, trained.started_at, at, trained.snapshots
    )
    return (
        Derivation("adapt", (Parent(base.weights, "base"),), described, at).statement(about),
        run.statement(about),
        cost.statement(about),
        _evaluation(task, before, trained.bits, compared, at).statement(about),
    )


def with_lora(base: Base, settings: Adaptation, layers: Layers | None = None) -> Any:
    """Wrap the base in a trainable LoRA adapter that names it by digest. By default it has every layer."""
    inner = (layers or choose_layers(base)).wrap(base.model, settings.rank)
    inner.peft_config["default"].base_model_name_or_path = str(base.weights)  # peft had put a local path here
    return inner


def task_of(
    base: Base, corpus: Corpus, also: Corpus | None, causal: CausalNet, net: nn.Module, settings: Adaptation
) -> Task:
    """Build the training task. Part of `corpus` is held out, and `also` is only evaluated.

    Raises:
        InputError: too little text, nothing held out, or a task that is longer than a row; preferences
            without LoRA, not in every line, or in an odd number of rows.
    """
    training, validation = corpus.split(settings.held_out)
    paired = are_preferences(corpus.documents)
    if paired:
        _check_pairs(settings, training, validation)
    elif needed := too_long(base, corpus, settings.length):
        raise length_refusal(list(needed.values()), settings.length)

    feed = _feed(base, training, settings, paired=paired)
    if also is not None:
        validation += [replace(document, language=f"{document.language}-also") for document in also.documents]
    if not validation:
        raise InputError(
            "nothing is held out",
            expected="at least one document that is not trained on",
            found=f"{len(training)} documents, {settings.held_out:g} of them to be held out",
            advice="Give more documents, or a larger --held-out.",
        )

    data = DataConfig(held_out=settings.held_out, evaluation_tokens=settings.evaluation_tokens)
    parts = held_out_parts((validation, base.tokens(validation)), data, settings.length, len(training))
    rates = Rates(warmup=0.05, decay=0.7, clip=1.0)
    trained = [parameter for parameter in causal.parameters() if parameter.requires_grad]
    group = {"params": trained, "lr": settings.rate, "peak": settings.rate}
    optimizer = torch.optim.AdamW([group], weight_decay=0.0)
    about = {
        "configuration": str(settings.digest),
        "dataset": str(corpus.digest),
        "base": str(base.weights),
    }
    phase = "rl" if paired else "sft"
    objective = Preference(settings.beta, cast("Any", causal.inner).disable_adapter) if paired else text_loss
    optimizers: list[torch.optim.Optimizer] = [optimizer]
    parents = (base.weights,)
    return Task(
        settings.name,
        settings.run,
        rates,
        causal,
        net,
        optimizers,
        feed,
        parts,
        about,
        parents,
        phase,
        objective,
    )


def _feed(base: Base, training: Sequence[Document], settings: Adaptation, *, paired: bool) -> Rows:
    if paired:
        return PairFeed(base.pairs(training), settings.length, settings.seed)
    if any(document.given for document in training):
        return TaskFeed(base.tokens(training), settings.length, settings.seed)
    return Feed(base.tokens(training), settings.length, settings.seed)


def _check_pairs(settings: Adaptation, training: Sequence[Document], validation: Sequence[Document]) -> None:
    if not settings.rank:
        raise InputError(
            "preference training needs LoRA, because the unchanged base is its reference",
            advice="Leave --full out.",
        )
    if settings.run.rows // settings.run.accumulate % 2:
        raise InputError(
            "a preference takes two rows", expected="an even number of rows", found=str(settings.run.rows)
        )
    if not validation:
        raise InputError(
            "no pair is held out",
            expected="at least one that is not trained on",
            found=f"{len(training)} pairs, {settings.held_out:g} of them to be held out",
            advice="Give more pairs, or a larger --held-out.",
        )


def held_out_pairs(base: Base, corpus: Corpus, settings: Adaptation) -> NDArray[np.int64]:
    """The rows of the held-out preference pairs; empty for other data."""
    _, validation = corpus.split(settings.held_out)
    return pair_rows(base.pairs(validation) if are_preferences(corpus.documents) else (), settings.length)


def _load_start(out: Path, base: Base) -> dict[str, Any]:
    """Load the base's scores and the layers from the start of the run. Raises if it used another base."""
    path = out / BASE_FILE
    if not path.exists():
        return {}
    document: dict[str, Any] = strict_json.loads(path.read_bytes())
    if document["base"] != str(base.weights):
        raise InputError(f"{out} adapts another base", expected=document["base"], found=str(base.weights))
    return document


def _recorded_layers(started: dict[str, Any], base: Base) -> Layers:
    """Return the layers with which a run began, since its snapshots fit no others."""
    if "layers" in started:
        layers = Layers(tuple(started["layers"]["modules"]), tuple(started["layers"]["parameters"]))
    else:
        layers = EARLIER_LAYERS

    wrapped = layers.tried_on(base.model, rank=1) if layers.modules or layers.parameters else None
    if wrapped is None:
        raise InputError("the run began with other settings", advice="Resume it with its first options.")

    require_exportable(base, adapted_in(wrapped))
    return layers


def _evaluation(
    task: Task, before: dict[str, float], after: dict[str, float], compared: PreferenceScores, at: Any
) -> Evaluation:
    sizes = {part.language: part.bytes for part in task.parts}
    results = [
        Result(f"{language} {when}", f"{bits[language]:.4f}", "bits per byte", sizes[language])
        for language in sorted(sizes)
        for when, bits in (("before", before), ("after", after))
    ]
    results += [
        Result(f"answers preferred {when}", str(count), "pairs", compared.pairs)
        for when, count in (("before", compared.before), ("after", compared.after))
        if compared.pairs
    ]
    return Evaluation("bits per byte of held-out text", tuple(results), at)


def export_adapted(base: Base, trained: Any, out: Path, settings: Adaptation) -> Path:
    """Merge any adapter, write the weights in their base's format and precision, and return the path."""
    changed = list(adapted_in(trained) if settings.rank else trained.state_dict())
    base.changed.update(changed)
    merged = trained.merge_and_unload() if settings.rank else trained

    if not base.path.is_file():
        base.restore_precision(merged)
        merged.save_pretrained(out / settings.name)
        base.tokenizer.save_pretrained(out / settings.name)
        return out / settings.name
    path = out / f"{settings.name}.gguf"
    tensors = merged.state_dict()
    weights = {name: tensors[name].detach().float().cpu().numpy() for name in changed}
    export_merged_gguf(base.path, weights, path, name=settings.name)
    return path
