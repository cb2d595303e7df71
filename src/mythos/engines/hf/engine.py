"""Answer requests with a Transformers model.

Each request has its own attention cache, which ends with it. Concurrent requests take turns, one forward pass
at a time, so an answer does not depend on what else is running.
"""

from __future__ import annotations

import inspect
import os
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Final, Self

import torch

from mythos.custody import SealedCheckpoint
from mythos.engines.decoding import Decoding
from mythos.engines.frames import Abilities
from mythos.engines.generation import Emit, Failure, Finish, LoadOptions, Reading
from mythos.engines.hf.loader import load_model
from mythos.engines.hf.sampling import Sampler
from mythos.engines.hf.vocabulary import Vocabulary
from mythos.engines.reasoning import Prompt
from mythos.errors import EngineError, InputError, MythosError, WeightsError

_DEFAULTS: Final = {
    "temperature": "temperature",
    "top_k": "top_k",
    "top_p": "top_p",
    "min_p": "min_p",
    "repeat_penalty": "repetition_penalty",
}
"""Request fields, and the settings of generation_config.json that are their defaults."""


class TransformersEngine:
    """A loaded model. `generate` may be called from several threads at once."""

    def __init__(self, checkpoint: SealedCheckpoint, options: LoadOptions) -> None:
        self._model = model = load_model(checkpoint)
        config, generation = model.config.get_text_config(), model.generation_config
        accepted = inspect.signature(model.forward).parameters
        if "past_key_values" not in accepted:
            raise WeightsError(f"{type(model).__name__} cannot be served: it has no attention cache")
        self._arguments = {"logits_to_keep": 1} if "logits_to_keep" in accepted else {}
        ends = generation.eos_token_id
        if ends is None:
            ends = getattr(config, "eos_token_id", None)
        self._vocabulary = Vocabulary(
            checkpoint, config.vocab_size, [ends] if isinstance(ends, int) else ends or ()
        )
        self._context: int = min(
            options.context, getattr(config, "max_position_embeddings", None) or options.context
        )
        # Only attention layers are sure to give the same result when a prompt comes in parts.
        layers = set(getattr(config, "layer_types", None) or ())
        recurrent = getattr(model, "_is_stateful", False) or layers - {"full_attention", "sliding_attention"}
        self._batch = self._context if recurrent else options.batch
        self._defaults = {
            field: value
            for field, name in _DEFAULTS.items()
            if (value := getattr(generation, name)) is not None
        }
        self._short = _short_context(config) or self._context
        self._worker = ThreadPoolExecutor(1)
        self.abilities = Abilities(reasoning=self._vocabulary.template.reasons, context=self._context)

    @classmethod
    def start(cls, checkpoint: SealedCheckpoint, options: LoadOptions) -> Self:
        """Load the model and run it once, so that the libraries need no file afterwards.

        Raises:
            SealError, WeightsError: as `load_model`.
            EngineError: Transformers could not load or run the model.
        """
        torch.set_num_threads(options.threads or len(os.sched_getaffinity(0)))
        body = {
            "messages": [{"role": "user", "content": "Hi"}],
            "max_tokens": 2,
            "json_object": True,
            "logprobs": True,
        }
        try:
            engine = cls(checkpoint, options)
            # A template may reject this conversation and accept others; the model must run either way.
            if isinstance(engine.generate("chat", body, lambda _: False), Failure):
                engine.generate("text", body | {"prompt": [0]}, lambda _: False)
        except MythosError:
            raise
        except Exception as error:
            raise EngineError(
                "Transformers could not load the model",
                found=f"{type(error).__name__}: {error}"[:300],
                advice="Check that AutoModelForCausalLM and AutoTokenizer load the plain folder.",
            ) from error
        return engine

    def generate(self, kind: str, body: dict[str, Any], emit: Emit) -> Finish | Failure:
        """Generate one answer, as `Generator.generate` describes."""
        try:
            prompt, tokens = self._prompt(kind, body)
            if kind == "count":
                return Finish("stop", len(tokens), 0)
            if len(tokens) >= self._context:
                message = (
                    f"The prompt has {len(tokens)} tokens; prompt and answer must fit in {self._context}."
                )
                return Failure("context_length_exceeded", message)
            return self._complete(prompt, tokens, self._defaults | body, emit)
        except InputError as error:
            return Failure("invalid_request", error.message[:500])

    def _prompt(self, kind: str, body: dict[str, Any]) -> tuple[Prompt, list[int]]:
        vocabulary = self._vocabulary
        if kind == "embed":
            raise InputError("This model does not compute embeddings.")
        prompt = Prompt("") if kind == "text" else vocabulary.template.render(body)
        given: str | list[int] = body["prompt"] if kind == "text" else prompt.text
        tokens = vocabulary.encode(given, start=kind == "text") if isinstance(given, str) else given
        if not tokens:
            raise InputError("The prompt is empty.")
        if max(tokens) >= vocabulary.size:
            raise InputError(
                f"The prompt holds token {max(tokens)}; this model has {vocabulary.size} tokens."
            )
        return prompt, tokens

    def _complete(self, prompt: Prompt, tokens: list[int], body: dict[str, Any], emit: Emit) -> Finish:
        decoding = Decoding(self._vocabulary, prompt, body)
        sampler = Sampler(body, tokens, self._vocabulary.size)
        sequence, read, reading = list(tokens), 0, Reading(len(tokens))
        limit = min(len(tokens) + body.get("max_tokens", self._context), self._context)
        output: Any = None
        while len(sequence) < limit and not decoding.ended:
            if read <= self._short < len(sequence):
                # LongRoPE now rotates every position differently, and goes by the last one of each pass: so
                # all is read anew, and the first pass reaches over the border.
                read, output, size = 0, None, self._short + 1
            else:
                size = self._batch
            if read < len(tokens) and emit(reading):
                return decoding.finish(len(tokens), cancelled=True)
            part = sequence[read : read + max(size, self._batch)]
            output, read = self._forward(part, output), read + len(part)
            if read == len(sequence):
                logits = output.logits[0, -1].float()
                sequence.append(sampler.draw(logits, decoding.allowed()))
                if emit(decoding.take(sequence[-1], logits.numpy()) or reading):
                    return decoding.finish(len(tokens), cancelled=True)
        if (rest := decoding.flush()) is not None:
            emit(rest)
        return decoding.finish(len(tokens))

    def _forward(self, tokens: list[int], previous: Any) -> Any:
        def run() -> Any:
            cache = None if previous is None else previous["past_key_values"]
            with torch.inference_mode():
                return self._model(
                    input_ids=torch.tensor([tokens]), past_key_values=cache, use_cache=True, **self._arguments
                )

        return self._worker.submit(run).result()


def _short_context(config: Any) -> int | None:
    """Return the length beyond which a model with LongRoPE changes its rotary factors."""
    rope: dict[str, Any] = getattr(config, "rope_parameters", None) or {}
    return rope.get("original_max_position_embeddings") if rope.get("rope_type") == "longrope" else None
