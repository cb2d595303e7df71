"""Log the statements of a training run, and read its base model's lineage from the log."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from mythos.compute import declare
from mythos.compute.lineage import Figure, Graph
from mythos.errors import LogError, NetworkError
from mythos.evidence.statement import Statement
from mythos.home.party import Party, acts_of
from mythos.units import Digest, Instant

if TYPE_CHECKING:
    from mythos.train.loop import SavedSnapshot

_LOG: Final = logging.getLogger(__name__)


class RunLog:
    """Signs and logs a run's statements. An unreachable log never interrupts training.

    The constructor loads the key and contacts the log, so that either fails before training starts.
    """

    def __init__(self, party: Party) -> None:
        self._party = party
        self.key = party.key
        self._pending: list[tuple[str, Statement]] = []
        with party.client() as client:
            client.checkpoint()

    def snapshot(self, saved: SavedSnapshot) -> None:
        """Log the compute used so far, with the snapshot as subject."""
        from mythos.train.run import snapshot_compute_statement  # needs torch

        self._pending.append((f"snapshot:{saved.digest}", snapshot_compute_statement(saved)))
        try:
            self._append_pending()
        except (LogError, NetworkError) as error:
            _LOG.warning("could not log a statement (%s); it will be sent again later", error)

    def finish(self, weights: Digest, statements: Sequence[Statement]) -> list[int]:
        """Log pending statements, then those about the final weights. Return the indexes of the latter."""
        self._append_pending()
        return [self._party.act(f"{statement.act}:{weights}", statement).index for statement in statements]

    def _append_pending(self) -> None:
        while self._pending:
            self._party.act(*self._pending[0])
            self._pending.pop(0)


def known_graph(party: Party, weights: Digest, model: str | None = None, *, logged: bool = True) -> Graph:
    """Read a base's lineage and compute from the log, or else its developer's published figure."""
    graph = Graph.of(acts_of(party.home, party.log)) if logged else Graph({}, {})
    if weights in graph.figures or model != "smollm2":
        return graph
    figure = Figure(declare.declared(*declare.preset(model), Instant.now()), frozenset())
    return replace(graph, figures={**graph.figures, weights: figure})
