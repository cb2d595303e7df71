"""Choose llama.cpp's tokens by the sampler contract, in place of its own sampler.

That is done for every answer of an audited hub, and for every answer under a grammar: the library's own
grammars cannot wait for the end of the reasoning, and misread the spaces of SentencePiece tokens.
"""

from __future__ import annotations

import secrets
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from mythos.engines import native
from mythos.engines.contract import Logits, Noise, Penalties, Sampling, choose, noise_seed
from mythos.engines.decoding import Decoding
from mythos.engines.generation import Delta, Emit, Failure, Finish, Reading
from mythos.engines.reasoning import Prompt
from mythos.errors import InputError
from mythos.weights.gguf import read_gguf


class ContractSampler:
    """The sampler of one model. Make it while files can still be opened.

    Raises:
        EngineError: the library fails the check of its structs.
    """

    def __init__(self, path: Path) -> None:
        self._hook = native.sampler_hook()
        self._metadata = read_gguf(path).metadata
        self.vocabulary = native.Vocabulary(path)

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
            tokens: what it reads.
            body: the request.
            emit: as for `Generator.generate`.
            run: has the library complete a request.

        Raises:
            InputError: a token is unknown, or the grammar cannot be enforced.
        """
        stream = _Stream(self.vocabulary, prompt, tokens, body, self._metadata, emit)
        with self._hook.choosing(stream.choose) as fields:
            limit = {"max_tokens": body["max_tokens"]} if "max_tokens" in body else {}
            outcome = run({"prompt": tokens, **limit, **fields}, stream.emit)
        return stream.failure or (outcome if isinstance(outcome, Failure) else stream.finish(outcome))


class _Stream:
    """The tokens of one answer. The library's thread chooses them, and may run ahead of the request's."""

    def __init__(
        self,
        vocabulary: native.Vocabulary,
        prompt: Prompt,
        tokens: list[int],
        body: dict[str, Any],
        metadata: Mapping[str, Any],
        emit: Emit,
    ) -> None:
        self._decoding = Decoding(vocabulary, prompt, body)
        self._penalties = Penalties(body, tokens, vocabulary.size)
        self._sampling = Sampling.of(body, metadata)
        self._noise = Noise(noise_seed(body, bytes.fromhex(body.get("contract_seed", secrets.token_hex()))))
        self._emit, self._audited = emit, "contract_seed" in body
        self._end = min(vocabulary.end_tokens, default=0)
        self._deltas: deque[Delta] = deque()
        self._cancelled = False
        self.failure: Failure | None = None

    def choose(self, logits: Logits) -> int:
        decoding = self._decoding
        if decoding.ended or self._cancelled or self.failure:
            return self._end
        try:
            token = choose(self._penalties.apply(logits, decoding.allowed()), self._sampling, self._noise)
            delta = decoding.take(token, logits)
        except InputError as error:
            self.failure = Failure("invalid_request", error.message[:500])
            return self._end
        except Exception as error:  # noqa: BLE001 (ctypes would swallow it, and the answer would go on)
            self.failure = Failure("engine_failure", type(error).__name__)
            return self._end
        self._noise.advance(token)
        self._penalties.advance(token)
        self._queue(delta, [token])
        return token

    def _queue(self, delta: Delta | None, tokens: list[int]) -> None:
        if self._audited:
            self._deltas.append(
                replace(delta or Delta("", generated=len(self._decoding.tokens)), tokens=tokens)
            )
        elif delta is not None:
            self._deltas.append(delta)

    def emit(self, event: Delta | Reading) -> bool:
        """Send what has been chosen meanwhile. The library's own text is not used."""
        if isinstance(event, Reading):
            self._cancelled = self._emit(event)
        while self._deltas and not self._cancelled:
            self._cancelled = self._emit(self._deltas.popleft())
        return self._cancelled or self.failure is not None

    def finish(self, outcome: Finish) -> Finish:
        if not self._cancelled:
            self._queue(self._decoding.flush(), [])
            self.emit(Delta(""))
        return self._decoding.finish(outcome.prompt_tokens, outcome.cached_tokens, cancelled=self._cancelled)
