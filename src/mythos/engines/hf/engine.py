"""Answer requests with a Transformers model.

Each request has its own attention cache, which ends with it. Concurrent requests take turns, one forward pass
at a time, so an answer does not depend on what else is running.
"""

from __future__ import annotations

import inspect
import os
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Final, Self

import torch

from mythos.custody import SealedCheckpoint
from mythos.engines.contract import Logits, TokenSampler
from mythos.engines.decoding import DecodingState, TokenStream
from mythos.engines.frames import Abilities
from mythos.engines.generation import Emit, Failure, Finish, LoadOptions, Reading
from mythos.engines.hf.loader import load_model
from mythos.engines.hf.sampling import Sampler
from mythos.engines.hf.vocabulary import Files, Vocabulary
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
_NEUTRAL: Final = {"temperature": 1, "top_k": 0, "top_p": 1, "min_p": 0}


class TransformersEngine:
    """A loaded model. `generate` may be called from several threads at once.

    Attributes:
        defaults: the sampling fields of a request that has none.
    """

    def __init__(self, model: Any, files: Files, options: LoadOptions) -> None:
        self._model = model
        self._seeded = options.seeded
        self._worker = ThreadPoolExecutor(1)  # every forward pass runs on this thread
        config = model.config.get_text_config()

        forward_parameters = inspect.signature(model.forward).parameters
        if "past_key_values" not in forward_parameters:
            raise WeightsError(f"{type(model).__name__} cannot be served: it has no attention cache")
        self._forward_arguments = {"logits_to_keep": 1} if "logits_to_keep" in forward_parameters else {}

        self.vocabulary = Vocabulary(files, config.vocab_size, _end_tokens(model.generation_config, config))
        self.defaults = _sampling_defaults(model.generation_config)

        trained_context = getattr(config, "max_position_embeddings", None) or options.context
        self._context: int = min(options.context, trained_context)
        self._short_context_length = _short_context(config) or self._context

        # Only attention layers are sure to give the same result when a prompt comes in parts.
        self._batch = options.batch if _has_only_attention(model, config) else self._context

        template = self.vocabulary.template
        self.abilities = Abilities(
            reasoning=template.reasons, context=self._context, late_system=template.takes_late_system
        )

    @classmethod
    def start(cls, checkpoint: SealedCheckpoint, options: LoadOptions) -> Self:
        """Load the model and run it once, so that the libraries need no file afterwards.

        Raises:
            SealError, WeightsError: as `load_model`.
            EngineError: Transformers could not load or run the model.
        """
        torch.set_num_threads(options.threads or len(os.sched_getaffinity(0)))

        # This request uses the template, a grammar and log probabilities, so that their code is imported.
        body = {
            "messages": [{"role": "user", "content": "Hi"}],
            "max_tokens": 2,
            "json_object": True,
            "logprobs": True,
        }
        try:
            engine = cls(load_model(checkpoint), checkpoint, options)
            outcome = engine.generate("chat", body, lambda _event: False)

            # A template may reject this conversation and accept others; the model must run either way.
            if isinstance(outcome, Failure):
                engine.generate("text", body | {"prompt": [0]}, lambda _event: False)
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
            prompt, tokens = self.prompt(kind, body)
            if kind == "count":
                return Finish("stop", len(tokens), 0)

            if len(tokens) >= self._context:
                message = (
                    f"The prompt has {len(tokens)} tokens; prompt and answer must fit in {self._context}."
                )
                return Failure("context_length_exceeded", message)

            return self._complete(prompt, tokens, self.defaults | body, emit)
        except InputError as error:
            return Failure("invalid_request", error.message[:500])

    def prompt(self, kind: str, body: Mapping[str, Any]) -> tuple[Prompt, list[int]]:
        """Make a request's prompt and its tokens, or raise `InputError`."""
        vocabulary = self.vocabulary
        if kind == "embed":
            raise InputError("This model does not compute embeddings.")

        if kind == "text":
            prompt = Prompt("")
            text_or_tokens: str | list[int] = body["prompt"]
            if isinstance(text_or_tokens, str):
                tokens = vocabulary.encode(text_or_tokens, start=True)
            else:
                tokens = text_or_tokens
        else:
            prompt = vocabulary.template.render(body)
            tokens = vocabulary.encode(prompt.text)  # the template writes the start token

        if not tokens:
            raise InputError("The prompt is empty.")
        if max(tokens) >= vocabulary.size:
            raise InputError(
                f"The prompt holds token {max(tokens)}; this model has {vocabulary.size} tokens."
            )
        return prompt, tokens

    def logits(self, prompt: Sequence[int], answer: Sequence[int]) -> Iterator[Logits]:
        """Yield the logits from which each token of `answer` was chosen, by the passes that generate it."""
        sequence = list(prompt)
        rows = (logits for logits in self._passes(sequence) if logits is not None)
        for token, logits in zip(answer, rows, strict=False):
            yield logits
            sequence.append(token)

    def _complete(self, prompt: Prompt, tokens: list[int], body: dict[str, Any], emit: Emit) -> Finish:
        """Draw tokens until the answer ends, is cancelled, or reaches its limit."""
        audited = self._seeded and "contract_seed" in body
        if audited:
            sampler = TokenSampler(body, tokens, self.vocabulary.size, metadata={})
        else:
            sampler = Sampler(body, tokens, self.vocabulary.size)

        decoding = DecodingState(self.vocabulary, prompt, body)
        stream = TokenStream(decoding, sampler.draw, emit, audited=audited)

        max_tokens = body.get("max_tokens", self._context)
        max_length = min(len(tokens) + max_tokens, self._context)

        sequence = list(tokens)
        passes = self._passes(sequence)
        while True:
            is_cancelled = stream.send(Reading(len(tokens)))
            if is_cancelled or stream.over or len(sequence) >= max_length:
                return stream.finish(len(tokens))

            logits = next(passes)
            if logits is not None:
                sequence.append(stream.draw(logits))

    def _passes(self, sequence: list[int]) -> Iterator[Logits | None]:
        """Read a sequence in parts, and yield None after each but the last.

        After the last part this yields the logits, and expects the caller to add a token to `sequence`.
        """
        position = 0
        output = None
        while True:
            part_length = self._batch
            if position <= self._short_context_length < len(sequence):
                # LongRoPE switches its rotary factors by the last position of each pass. So the whole
                # sequence is recomputed, with a first pass that reaches beyond the short context.
                position = 0
                output = None
                part_length = max(part_length, self._short_context_length + 1)

            part = sequence[position : position + part_length]
            output = self._forward(part, output)
            position += len(part)

            if position == len(sequence):
                yield output.logits[0, -1].float().numpy()
            else:
                yield None

    def _forward(self, tokens: list[int], previous: Any) -> Any:
        """Run the model on further tokens, with the attention cache in its `previous` output."""

        def run() -> Any:
            cache = None if previous is None else previous["past_key_values"]
            with torch.inference_mode():
                return self._model(
                    input_ids=torch.tensor([tokens]),
                    past_key_values=cache,
                    use_cache=True,
                    **self._forward_arguments,
                )

        return self._worker.submit(run).result()


def _end_tokens(generation_config: Any, config: Any) -> Sequence[int]:
    """List the end tokens of generation_config.json, or else of config.json. Either may name one or many."""
    end_tokens = generation_config.eos_token_id
    if end_tokens is None:
        end_tokens = getattr(config, "eos_token_id", None)

    if isinstance(end_tokens, int):
        return [end_tokens]
    return end_tokens or ()


def _sampling_defaults(generation_config: Any) -> dict[str, Any]:
    """Return the sampling settings for a request that states none: the model's, or else neutral ones."""
    defaults: dict[str, Any] = dict(_NEUTRAL)
    for field, setting in _DEFAULTS.items():
        value = getattr(generation_config, setting)
        if value is not None:
            defaults[field] = value
    return defaults


def _has_only_attention(model: Any, config: Any) -> bool:
    """Tell whether every layer is an attention layer, so that none keeps a recurrent state."""
    if getattr(model, "_is_stateful", False):
        return False

    layer_types = set(getattr(config, "layer_types", None) or ())
    return layer_types <= {"full_attention", "sliding_attention"}


def _short_context(config: Any) -> int | None:
    """Return the length beyond which a model with LongRoPE changes its rotary factors."""
    rope: dict[str, Any] = getattr(config, "rope_parameters", None) or {}
    if rope.get("rope_type") != "longrope":
        return None
    return rope.get("original_max_position_embeddings")
