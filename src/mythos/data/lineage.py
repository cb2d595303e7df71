"""Trace tokens to their documents and sources, and takedowns to the runs and models they affect.

where(run, shard=0, start=1000, end=1010)          # documents and byte spans behind these tokens
takedown(store, "JP", {"httpd/install"}, envelopes) # rewrites shards, names runs and models
"""

from __future__ import annotations

import shutil
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from itertools import zip_longest
from pathlib import Path
from typing import Any, Final

import numpy as np

from mythos.data import ledger
from mythos.data.admit import Dataset
from mythos.data.arrow import pa, parquet
from mythos.data.export import carry_over_metadata, dataset_of
from mythos.data.shards import DRAFT, SHARD, Run, write
from mythos.data.steps import put, tokenise
from mythos.data.store import Store, refuse_hard_links
from mythos.errors import DataError
from mythos.evidence.lineage import descents, with_descendants
from mythos.evidence.predicates import Takedown, TrainingRun
from mythos.evidence.statement import Envelope
from mythos.units import Digest, Instant

NAMED: Final = 150
"""The most digests of one kind in a statement: each takes 100 bytes, and an entry has 64 KiB."""


@dataclass(frozen=True, slots=True)
class Span:
    """Consecutive tokens of one document: their range in the shard, and their byte range in its text.

    `byte_start` and `byte_end` are None if the run's tokenizer was not given.
    """

    id: str
    record: str
    text_digest: Digest
    start: int
    end: int
    byte_start: int | None
    byte_end: int | None


def where(run: Run, shard: int, start: int, end: int, tokenizer: str | None = None) -> tuple[Span, ...]:
    """The documents behind tokens `start` to `end` (exclusive) of a shard.

    Raises:
        DataError: the shard does not exist, the range is empty or outside it, or `tokenizer` is wrong.
    """
    rows = [row for row in run.index() if row["shard"] == shard]
    last = max((row["end"] for row in rows), default=0)
    if not 0 <= start < end <= last:
        raise DataError(
            f"no tokens {start} to {end} in shard {shard}",
            expected=f"a range within 0 to {last}" if rows else "a shard of this run",
            found=f"{start}:{end}",
        )
    expected = run.manifest.get("pipeline", {}).get("tokenizer")
    if tokenizer and (actual := str(Digest.of(Path(tokenizer).read_bytes()))) != expected:
        raise DataError("this is not the run's tokenizer", expected=str(expected), found=actual)
    texts = {one["id"]: one["text"] for one in run.documents()} if tokenizer else {}
    spans: list[Span] = []
    for row in rows:
        low = max(start, row["start"])
        high = min(end, row["end"])
        if low < high:
            a = low - row["start"]
            b = high - row["start"]
            size = row["end"] - row["start"]
            byte_range = _byte_range(texts[row["id"]], tokenizer, a, b, size) if tokenizer else (None, None)
            digest = Digest.parse(f"sha256:{row['text_digest']}")
            spans.append(Span(row["id"], row["record"], digest, low, high, *byte_range))
    return tuple(spans)


def _byte_range(text: str, tokenizer: str, first: int, end: int, size: int) -> tuple[int, int]:
    offsets = tokenise.load(tokenizer).encode(text, add_special_tokens=False).offsets
    if len(offsets) != size:
        raise DataError("this is not the run's tokenizer", expected=f"{size} tokens", found=str(len(offsets)))
    return len(text[: offsets[first][0]].encode()), len(text[: offsets[end - 1][1]].encode())


@dataclass(frozen=True, slots=True)
class TakedownResult:
    """The effects of a takedown, including earlier calls for the same texts.

    `near` pairs a deleted document with a near duplicate that remains: either in a run, or, if it had been
    dropped only as a duplicate of the deleted one, in the store, where the next run will use it.

    `twins` pairs a deleted document with a translation that remains.

    `copies` lists exported runs and the countries where they must also be taken down.
    """

    documents: tuple[Digest, ...]
    ids: tuple[str, ...]
    shards: tuple[Digest, ...]
    replaced: tuple[tuple[Digest, Digest], ...]
    training_runs: tuple[Digest, ...]
    models: tuple[Digest, ...]
    near: tuple[tuple[str, str], ...]
    twins: tuple[tuple[str, str], ...]
    copies: tuple[tuple[str, str], ...]

    def acts(self, reason: str, now: Instant) -> tuple[Takedown, ...]:
        """The takedown's predicates, split into as many as the statement size limit requires."""
        named = (self.documents, self.shards, self.models)
        count = max(1, *(-(-len(one) // NAMED) for one in named))
        slices = (slice(n * NAMED, (n + 1) * NAMED) for n in range(count))
        return tuple(
            Takedown(self.documents[part], self.shards[part], self.models[part], reason, now)
            for part in slices
        )


def runs(store: Store, region: str) -> list[Run]:
    """Every run kept in a country."""
    folder = store.region(region) / "runs"
    return [Run.load(path) for path in sorted(folder.glob("[0-9a-f]*"))] if folder.is_dir() else []


def takedown(
    store: Store, region: str, names: Collection[str], envelopes: Iterable[Envelope], limit: int = SHARD
) -> TakedownResult:
    """Delete documents and identical texts from a country's store and runs; report affected models.

    Args:
        store: the data store.
        region: the country.
        names: document ids (of any dataset in the country), record names or text digests. Each must exist.
        envelopes: the log's statements, in order.
        limit: the maximum number of tokens in a rewritten shard.

    Raises:
        DataError: a name is unknown or matches both a document and a record, a file is a symbolic or hard
            link, or another process has locked the country's folder. Nothing is deleted then.
    """
    with store.held(region, alone=True):
        targets = _find(store, region, names)
        store.deletable(region, targets.digests)
        for run, _ in targets.held:
            for name in run.manifest["files"]:
                refuse_hard_links(run.folder / name)
        log = list(ledger.entries(store.ledger(region)))
        digests = sorted(map(str, targets.digests))
        shards = targets.shards | {
            shard
            for entry in log
            if entry["kind"] == "takedown" and set(entry["documents"]) & set(digests)
            for shard in entry.get("shards", ())
        }
        # Log first, so that an interrupted call has recorded the shards that it rewrote.
        listed = sorted(shards)
        for part, named in zip_longest(ledger.parts(digests), ledger.parts(listed), fillvalue=()):
            ledger.append(store.ledger(region), "takedown", {"documents": [*part], "shards": [*named]})
        replaced = [
            (run.digest, _rewrite(store, region, run, ids, limit).digest) for run, ids in targets.held
        ]
        for digest in targets.digests:
            store.delete(region, digest)
        for draft in (store.region(region) / "runs").glob(f"{DRAFT}*"):
            shutil.rmtree(draft)
    trained, models = models_trained_on(targets.names, envelopes)
    copies = {(e["run"], e["to"]) for e in log if e["kind"] == "export" and e["run"] in targets.names}
    return TakedownResult(
        tuple(sorted(targets.digests)),
        tuple(sorted({key for _, key in targets.gone})),
        tuple(Digest.parse(one) for one in listed),
        tuple(replaced),
        trained,
        models,
        tuple(sorted(targets.near)),
        tuple(sorted(targets.twins)),
        tuple(sorted(copies)),
    )


@dataclass(frozen=True, slots=True)
class _Targets:
    """Texts and (dataset, id) pairs to delete, the runs containing them, and all affected digests."""

    digests: frozenset[Digest]
    gone: frozenset[tuple[str, str]]
    held: tuple[tuple[Run, frozenset[str]], ...]
    shards: frozenset[str]
    names: frozenset[str]
    near: frozenset[tuple[str, str]]
    twins: frozenset[tuple[str, str]]


def _find(store: Store, region: str, names: Collection[str]) -> _Targets:
    known = [(run, run.verdicts()) for run in runs(store, region)]
    sets = {
        path.stem: Dataset.load(store, region, Digest.parse(f"sha256:{path.stem}"))
        for path in sorted((store.region(region) / "datasets").glob("*.json"))
    }
    for run, _ in known:
        one = dataset_of(store, region, run)
        sets.setdefault(one.digest.hex, one)
    listed = [(f"sha256:{name}", *row) for name, one in sorted(sets.items()) for row in one.documents]
    known_names = {value for _, key, record, d in listed for value in (key, record, str(d))}
    unknown = sorted(set(names) - known_names)
    if unknown:
        raise DataError(
            "nothing was admitted under this name",
            expected="an id, a record or a digest",
            found=unknown[0][:200],
        )
    ambiguous = {key for _, key, _, _ in listed} & {record for _, _, record, _ in listed} & set(names)
    if ambiguous:
        raise DataError(
            "both a document and a record have this name",
            expected="a name of one of them, or digests",
            found=min(ambiguous)[:200],
            advice="Name the document by the digest of its text, which `mythos data where` shows.",
        )
    digests = {d for _, key, record, d in listed if {key, record, str(d)} & set(names)}
    normalised_digests = {
        (run.manifest["dataset"], row["id"]): row["text_digest"] for run, rows in known for row in rows
    }
    size = 0
    deleted = set[tuple[str, str]]()
    while size != len(digests):
        size = len(digests)
        deleted = {(dataset, key) for dataset, key, _, d in listed if d in digests}
        texts = {text for one in deleted if (text := normalised_digests.get(one))}
        deleted |= {one for one, text in normalised_digests.items() if text in texts}
        digests |= {d for dataset, key, _, d in listed if (dataset, key) in deleted}
    affected_runs: list[tuple[Run, frozenset[str]]] = []
    shards: set[str] = set()
    touched: set[str] = {dataset for dataset, _ in deleted}
    near: set[tuple[str, str]] = set()
    for run, rows in known:
        deleted_ids = {key for dataset, key in deleted if dataset == run.manifest["dataset"]}
        ids = frozenset(row["id"] for row in rows if row["removed"] is None) & deleted_ids
        # An earlier, interrupted takedown may have removed the rows already. Models still trained on them.
        earlier = {row["id"] for row in rows if row["removed"] == "takedown"} & deleted_ids
        touched |= run.names if ids | earlier else set()
        pairs = [(row["id"], row["evidence"]) for row in rows if row["removed"] == "near"]
        near |= {
            (a, b) if a in deleted_ids else (b, a)
            for a, b in pairs
            if (a in deleted_ids) != (b in deleted_ids)
        }
        if ids:
            files = run.manifest["files"]
            shards |= {files[f"shards/{row['shard']:05}.tokens"] for row in run.index() if row["id"] in ids}
            affected_runs.append((run, ids))
    twins = {
        (key, other)
        for one in sets.values()
        for key, other in _twins(one, {key for dataset, key in deleted if dataset == str(one.digest)})
    }
    return _Targets(
        frozenset(digests),
        frozenset(deleted),
        tuple(affected_runs),
        frozenset(shards),
        frozenset(touched),
        frozenset(near),
        frozenset(twins),
    )


def _twins(dataset: Dataset, deleted: Collection[str]) -> Iterator[tuple[str, str]]:
    groups: dict[str, list[str]] = {}
    for key, twin in dataset.twins.items():
        groups.setdefault(twin, []).append(key)
    for group in groups.values():
        yield from ((a, b) for a in group for b in group if a in deleted and b not in deleted)


def _rewrite(store: Store, region: str, run: Run, ids: Collection[str], limit: int) -> Run:
    """Replace a run by one without the documents `ids`, whose rows are marked as removed."""
    rows = parquet.read_table(run.folder / "verdicts.parquet")
    texts = {one["id"]: one["text"] for one in run.documents()}
    names = rows.column("id").to_pylist()
    for column, value in (("removed", "takedown"), ("reason", "taken down")):
        old = rows.column(column).to_pylist()
        new = [value if name in ids else kept for name, kept in zip(names, old, strict=True)]
        rows = put(rows, column, new, pa.string())
    kept_texts = [texts.get(name, "") if name not in ids else "" for name in names]
    rows = put(rows, "text", kept_texts, pa.large_string())
    if index := run.index():
        tokens = {row["id"]: _tokens(run.folder, row) for row in index if row["id"] not in ids}
        rows = put(rows, "tokens", [tokens.get(name) for name in names], pa.large_list(pa.uint32()))
    facts = {k: v for k, v in run.manifest.items() if k not in {"before", "documents", "tokens", "files"}}
    new_run = write(rows, run.folder.parent, facts, (*run.manifest["before"], *sorted(run.names)), limit)
    carry_over_metadata(run, new_run, dataset_of(store, region, run))
    shutil.rmtree(run.folder)
    return new_run


def _tokens(folder: Path, row: dict[str, Any]) -> Any:
    with open(folder / "shards" / f"{row['shard']:05}.tokens", "rb") as file:
        file.seek(4 * row["start"])
        data = file.read(4 * (row["end"] - row["start"]))
    return np.frombuffer(data, dtype="<u4")


def models_trained_on(
    names: Collection[str], envelopes: Iterable[Envelope]
) -> tuple[tuple[Digest, ...], tuple[Digest, ...]]:
    """Find the training runs that used this data, their models, and all models derived from those.

    A training run is named by the digest of its configuration.
    """
    trained: dict[Digest, None] = {}
    models: dict[Digest, None] = {}
    edges: list[tuple[Digest, Digest]] = []
    for envelope in envelopes:
        statement = envelope.statement()
        if statement.act == "training-run":
            training = TrainingRun.of(statement)
            edges += [(training.base, subject.digest) for subject in statement.subjects if training.base]
            if {str(one) for one in training.datasets} & set(names):
                trained[training.configuration] = None
                models |= dict.fromkeys(subject.digest for subject in statement.subjects)
        edges += [(descent.parent, descent.child) for descent in descents(statement)]
    return tuple(trained), with_descendants(models, edges)
