"""What a model's folder says about how it can be served."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field, replace
from typing import Any, Final, Self, cast

from mythos.custody.recipe import missing_model_file
from mythos.errors import InputError

_LATER_PART: Final = re.compile(r"-(?!00001)[0-9]{5}-of-[0-9]{5}\.gguf\Z")
_VOCABULARY_PADDING: Final = 64  # vLLM's


@dataclass(frozen=True, slots=True)
class ModelFiles:
    """The facts of a model that a recipe depends on.

    Attributes:
        ggufs: the names of its GGUF files.
        config: its config.json.
        adapter: whether a sealed adapter is applied to it.
        sealed: whether the folder is encrypted, so that only the names of its files are known.
        names: the names of all its files, if they are known.
        takes_tools: whether its chat template mentions tools.
        reasons: whether its chat template lets it reason.
        always_reasons: whether that cannot be switched off.
    """

    ggufs: Collection[str] = ()
    config: Mapping[str, Any] = field(default_factory=dict[str, Any])
    adapter: bool = False
    _: KW_ONLY
    sealed: bool = False
    names: Collection[str] | None = None
    takes_tools: bool = False
    reasons: bool = False
    always_reasons: bool = False

    @property
    def projector(self) -> str | None:
        """The GGUF file with which llama.cpp reads images."""
        return next((name for name in sorted(self.ggufs) if "mmproj" in name.lower()), None)

    @property
    def gguf(self) -> str | None:
        """The file, or first part, of the one GGUF model."""
        first = [name for name in self.ggufs if "mmproj" not in name.lower() and not _LATER_PART.search(name)]
        return first[0] if len(first) == 1 else None

    @property
    def heads(self) -> int | None:
        """The number of attention heads, if the configuration has it."""
        return self._number("num_attention_heads", "n_head", "n_heads", "num_heads")

    def without_companions(self, words: Sequence[str]) -> Self:
        """Leave out the GGUF files that a command names itself, such as a draft model or an adapter."""
        companions = {name for name in self.ggufs if any(f"{{model}}/{name}" in word for word in words)}
        rest = replace(self, ggufs=[name for name in self.ggufs if name not in companions - {self.projector}])
        return rest if rest.gguf else self

    def require_named(self, words: Sequence[str]) -> None:
        """Refuse a recipe's command or environment if it names a file that the model lacks."""
        missing = None if self.names is None else missing_model_file(words, self.names)
        if missing is not None:
            raise InputError(
                "the recipe names something that the server will not find among the model's files",
                found=f"{{model}}/{missing[:200]}",
                advice="Correct the name, or put it into the model's folder before you seal that. A "
                "watermarked copy keeps a draft model if it is safetensors or GGUF and lies in `draft`.",
            )

    def traits(self, gpus: int) -> set[str]:
        """Return the traits that a draft's `when` sections can match."""
        return {
            "gpu" if gpus else "cpu",
            f"type={self.config.get('model_type')}",
            *["adapter"] * self.adapter,
        }

    def heads_allow(self, ranks: int) -> bool:
        """Tell whether the attention heads divide evenly among `ranks`. Key-value heads can be replicated."""
        key_heads = self._number("num_key_value_heads", "n_kv_heads") or ranks
        return (self.heads or ranks) % ranks == 0 and 0 in {key_heads % ranks, ranks % key_heads}

    def most_ranks(self, gpus: int) -> int:
        """Return the largest number of ranks, up to `gpus`, that divides the heads and the layers' widths."""
        vocabulary = self._number("vocab_size") or 0
        widths = [self._number(name) or 0 for name in ("intermediate_size", "moe_intermediate_size")]
        widths.append(vocabulary + -vocabulary % _VOCABULARY_PADDING)
        fitting = (ranks for ranks in range(1, gpus + 1) if all(width % ranks == 0 for width in widths))
        return max(filter(self.heads_allow, fitting))

    def _number(self, *names: str) -> int | None:
        """Find a size of the language model, which a model with several parts keeps in a section."""
        sections = (self.config.get(name) for name in ("text_config", "llm_config", "language_config"))
        for section in (*sections, self.config):
            if isinstance(section, Mapping):
                for name in names:
                    if type(value := cast("Mapping[str, Any]", section).get(name)) is int and value > 0:
                        return value
        return None
