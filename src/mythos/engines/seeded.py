"""Choose llama.cpp's tokens by the sampler contract, in place of its own sampler.

That is done for every answer of an audited hub, and for every answer under a grammar: the library's own
grammars cannot wait for the end of the reasoning, and misread the spaces of SentencePiece tokens.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

from mythos.engines import native
from mythos.engines.contract import Logits, TokenSampler, read_bias
from mythos.engines.decoding import DecodingState, TokenStream
from mythos.engines.generation import Delta, Emit, Failure, Finish, Reading
from mythos.engines.reasoning import Prompt
from mythos.errors import InputError
from mythos.weights.gguf import read_gguf


class ContractSampler:
    """Chooses one model's tokens by the rules of `mythos.engines.contract`, which an auditor can repeat.

    It reads the model's file, so make it before the second seccomp filter forbids opening files.

    Raises:
        EngineError: the library fails the check of its structs.
    """

    def __init__(self, path: Path) -> None:
        self._hook = native.sampler_hook()
        self._metadata = read_gguf(path).metadata
        self.vocabulary = native.Vocabulary(path)

    def check_bias(self, body: dict[str, Any]) -> None:
        """Raise `InputError` if `logit_bias` names a token that this model does not have."""
        read_bias(body, self.vocabulary.size)

    def generate(
        self,
        prompt: Prompt,
        tokens: list[int],
        body: dict[str, Any],
        emit: Emit,
        run: Callable[[dict[str, Any], Emit], Finish | Failure],
    ) -> Finish | Failure:
        """Generate one answer. With a `contract_seed` in the body, its deltas carry their token ids.

        Args:
            prompt: says where the model begins.
            tokens: the prompt's tokens.
            body: the request.
            emit: as for `Generator.generate`.
            run: makes the library complete a request.

        Raises:
            InputError: a token is unknown, or the grammar cannot be enforced.
        """
        vocabulary = self.vocabulary
        sampler = TokenSampler(body, tokens, vocabulary.size, self._metadata)
        decoding = DecodingState(vocabulary, prompt, body)
        stream = TokenStream(decoding, sampler.draw, emit, audited="contract_seed" in body)
        failures: list[Failure] = []

        def choose_token(logits: Logits) -> int:
            """Draw the next token. This runs on the library's thread, which may be ahead of the request's."""
            try:
                if not stream.over and not failures:
                    return stream.draw(logits)
            except InputError as error:
                failures.append(Failure("invalid_request", error.message[:500]))
            except Exception as error:  # noqa: BLE001 (ctypes would swallow it, and the answer would go on)
                failures.append(Failure("engine_failure", type(error).__name__))
            # The answer is over or has failed. Any end token makes the library stop.
            return min(vocabulary.end_tokens, default=0)

        def send_drawn_text(event: Delta | Reading) -> bool:
            """Send the stream's text in place of the library's, and tell the library whether to stop."""
            progress = event if isinstance(event, Reading) else Reading(len(tokens))
            is_cancelled = stream.send(progress)
            return is_cancelled or bool(failures)

        request: dict[str, Any] = {"prompt": tokens}
        if "max_tokens" in body:
            request["max_tokens"] = body["max_tokens"]

        with self._hook.choosing(choose_token) as sampler_fields:
            outcome = run(request | sampler_fields, send_drawn_text)

        if failures:
            return failures[0]
        if isinstance(outcome, Failure):
            return outcome
        return stream.finish(outcome.prompt_tokens, outcome.cached_tokens)
