"""Read the training compute out of a file of legal facts."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final, Self

from mythos.regimes import shipped
from mythos.regimes.facts import Facts
from mythos.units import Digest

_NAMES: Final = (
    *("ops", "flop", "ops_pretrain", "ops_rl_and_finetune", "mod_ops", "mod_flop"),
    *("base_ops", "base_flop", "gen_ops", "gen_train_ops"),
)


@dataclass(frozen=True, slots=True)
class StatedCompute:
    """The operations that one file of facts states about some weights.

    Attributes:
        total: everything together, or None if the facts leave out the model's own training.
        base: the part that trained the model from which these weights were made.
        generation: the part that made synthetic data, and trained its generator.
    """

    weights: Digest
    total: int | None = None
    base: int = 0
    generation: int = 0

    @classmethod
    def of(cls, weights: Digest, facts: Mapping[str, object]) -> Self:
        """Read the figures. Where the facts give one quantity in several ways, the largest counts.

        Raises:
            InputError: a figure is not a number.
        """
        parsed = Facts.parse({name: facts[name] for name in _NAMES if name in facts}, shipped().vocabulary)

        def largest(*names: str) -> int:
            return max(math.ceil(parsed.number(name) or 0) for name in names)

        base = largest("base_ops", "base_flop")
        generation = largest("gen_ops") + largest("gen_train_ops")
        added = largest("mod_ops", "mod_flop")
        own = max(largest("ops", "flop"), largest("ops_pretrain") + largest("ops_rl_and_finetune"))

        if not (own or added):
            return cls(weights, None, base, generation)

        includes_base = added > 0 and own >= base + added
        trained = own if includes_base else base + max(own, added)
        return cls(weights, trained + generation, base, generation)

    @property
    def least(self) -> int:
        """The operations that it states, whether or not they are all."""
        return self.total or self.base + self.generation
