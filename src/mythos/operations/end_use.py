"""Check what tenants use a hub for: fit a classifier of requests, test it, and run it in an audit."""

from __future__ import annotations

import contextlib
import functools
import logging
import random
from collections.abc import Callable, Generator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import numpy as np

from mythos._base.files import write_atomic
from mythos.errors import InputError
from mythos.evidence.oversight import DRIFT
from mythos.home.keys import signing_key
from mythos.home.layout import Home, hub_folder
from mythos.hub import open_store
from mythos.hub.http.audit import pseudonym
from mythos.operations.request_files import read_texts
from mythos.operations.serve.embeddings import embedding_model
from mythos.watch.drift.check import DriftCheck, State
from mythos.watch.drift.classifier import FLAGGED, SHIPPED, Classifier
from mythos.watch.drift.encoder import Encoder, excerpt, open_encoder
from mythos.watch.drift.monitor import Scorer
from mythos.watch.watcher import Watcher

_LOG: Final = logging.getLogger(__name__)
_DEFAULT_EMBEDDINGS: Final = "multilingual"
_FEWEST_EXPECTED: Final = 150
_FEWEST_UNEXPECTED: Final = 30
_MOST_FITTED: Final = 10_000

Progress = Callable[[int, int], None]


@dataclass(frozen=True, slots=True)
class ScoringModels:
    """The embedding model (a name or a path) and the classifier (None: built in) that score requests."""

    home: Home
    embeddings: str
    threads: int
    classifier: Path | None = None

    def encoder(self) -> contextlib.AbstractContextManager[Encoder]:
        """Load the embedding model."""
        note = " (a download of 480 MB the first time)" if self.embeddings == _DEFAULT_EMBEDDINGS else ""
        _LOG.info("loading the embedding model%s", note)
        return open_encoder(embedding_model(self.embeddings, self.home.cache), self.threads)

    @contextlib.contextmanager
    def scorer(self) -> Generator[Callable[[], Scorer]]:
        """Yield a function that returns the scorer, and loads its model when it is first called."""
        classifier = Classifier.load(self.classifier or SHIPPED)
        with contextlib.ExitStack() as stack:
            yield functools.cache(lambda: Scorer(stack.enter_context(self.encoder()), classifier))


@dataclass(frozen=True, slots=True)
class ReplayResult:
    """The end-use check of some files; each alarm has the number of its `request`, and a `description`."""

    verdict: str
    alarms: list[dict[str, Any]]
    requests: int
    flagged: int


@contextlib.contextmanager
def prepare_checks(
    watcher: Watcher, scoring: ScoringModels, assumed: str | None, most: int, progress: Progress
) -> Generator[DriftCheck]:
    """Prepare checks of up to `most` requests. `assumed` is the end use if the grant declares none."""
    with scoring.scorer() as scorer:
        if scoring.classifier or scoring.embeddings != _DEFAULT_EMBEDDINGS:
            scorer()  # refuse a wrong file now
        yield DriftCheck(watcher, scorer, assumed, most, progress)


def fit(
    scoring: ScoringModels,
    expected: Sequence[Path],
    unexpected: Sequence[Path],
    columns: Sequence[str],
    out: Path,
    progress: Progress,
) -> tuple[int, int]:
    """Write a classifier for these requests, and return how many of each kind it was fitted on."""
    if out.exists() or not out.parent.is_dir():
        raise InputError(f"cannot write {out}", expected="a new file in an existing folder")
    within = _examples(expected, columns, _FEWEST_EXPECTED, "--expected")
    outside = _examples(unexpected, columns, _FEWEST_UNEXPECTED, "--unexpected")
    if both := set(within) & set(outside):
        raise InputError(
            f"{len(both):,} requests are both expected and unexpected", advice="Remove them from one side."
        )
    with scoring.encoder() as encoder:
        vectors = np.array([encoder.embed(text) for text in _reported([*within, *outside], progress)])
    scale, ordinary, other = np.split(vectors, [len(within) // 3, len(within)])
    write_atomic(out, Classifier.fit(encoder.digest, [ordinary], [other], scale).to_bytes())
    return len(within), len(outside)


def replay(
    scoring: ScoringModels, files: Sequence[Path], columns: Sequence[str], end_use: str, progress: Progress
) -> ReplayResult:
    """Check the requests in some files as one tenant's, in order. Nothing is logged."""
    texts = [text for file in files for text in read_texts(file, columns)]
    state = State()
    flagged = 0
    alarms = list[dict[str, Any]]()
    with scoring.scorer() as scorer:
        score = functools.cache(scorer().score)
        for number, text in enumerate(_reported(texts, progress), 1):
            request = score(text)
            flagged += request.score > FLAGGED
            if alarm := state.monitor.add(request, end_use):
                alarms.append(
                    {"request": number, "description": alarm.description, "clusters": alarm.clusters}
                )
    return ReplayResult(DRIFT if alarms else state.verdict, alarms, len(texts), flagged)


def pseudonyms(home: Home, party: str, hub: str | None, tenants: Sequence[str]) -> dict[str, str]:
    """Map tenants' pseudonyms to their names. Without `tenants`, include all that have an API key."""
    signer = signing_key(home, party)
    if not tenants:
        with open_store(hub_folder(home, party, hub), exclusive=False) as store:
            tenants = sorted({row.caller.tenant for row in store.issued_keys()})
    return {pseudonym(signer, name): name for name in tenants}


def _examples(files: Sequence[Path], columns: Sequence[str], fewest: int, option: str) -> list[str]:
    """List the different requests in these files, shuffled the same way each time."""
    texts = sorted({excerpt(text) for file in files for text in read_texts(file, columns)})
    if len(texts) < fewest:
        raise InputError(
            f"{option} has too few different requests", expected=f"at least {fewest}", found=str(len(texts))
        )
    if len(texts) > _MOST_FITTED:
        _LOG.info(
            "%s: using a sample of %s of the %s requests", option, f"{_MOST_FITTED:,}", f"{len(texts):,}"
        )
    return random.Random(0).sample(texts, min(len(texts), _MOST_FITTED))  # noqa: S311


def _reported(texts: Sequence[str], progress: Progress) -> Generator[str]:
    for done, text in enumerate(texts, 1):
        yield text
        progress(done, len(texts))
