"""Run llama.cpp in this process, through `xllamacpp`, on a model that is given as a file descriptor.

The library always opens an HTTP server of its own. It is made to listen on a Unix socket in the hub's
private folder with a key nobody holds, and the listening socket is shut down as soon as the library has
started: its accepting thread then ends, and answers go on in process. The front removes the socket's name.

The prompt cache is reused within a tenant, and never between tenants; see `slots`.
"""

from __future__ import annotations

import contextlib
import importlib
import os
import re
import secrets
import socket
import stat
from collections.abc import Sequence
from dataclasses import replace
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Self, cast

from mythos.engines.frames import Abilities, Sampling
from mythos.engines.generation import (
    Delta,
    Emit,
    Failure,
    Finish,
    LoadOptions,
    Reading,
    set_environment,
    top_logprobs,
)
from mythos.engines.grammars import answer_grammar, compile_error, is_constrained, unenforceable
from mythos.engines.huge_pages import benefits_from_huge_pages
from mythos.engines.reasoning import AnswerReader, Prompt
from mythos.engines.slots import Slots
from mythos.engines.templates import ChatTemplate
from mythos.errors import EngineError, InputError
from mythos.weights.gguf import read_gguf

if TYPE_CHECKING:
    from mythos.engines.seeded import ContractSampler

__all__ = ["Delta", "Failure", "Finish", "Llama", "LoadOptions", "Reading", "set_environment"]

_SEARCHED_DESCRIPTORS: Final = 1024
_MAX_MESSAGE_CHARACTERS: Final = 500

_EMBEDDING_BATCH: Final = 16
"""How many texts are embedded between two checks for cancellation."""

_TOO_LARGE: Final = re.compile(r"input \((\d+) tokens\) is too large.*batch size: (\d+)")
_SAMPLING_FIELDS: Final = Sampling.__optional_keys__ - {"stop"}
"""What the library's own sampler gets of a request. `AnswerReader` looks for the stop sequences."""


class Llama:
    """A loaded model. `generate` may be called from several threads at once.

    Args:
        server: the library's `Server` object.
        control: the tokenizer's special tokens, such as `<|im_start|>`.
        slots: requests that it generates at once.
        template: its chat template, which knows the control words too. Default: ChatML.
    """

    def __init__(
        self,
        server: Any,
        control: Sequence[str] = (),
        slots: int = 1,
        *,
        template: ChatTemplate | None = None,
    ) -> None:
        self._server = server
        self._slots = Slots(slots)
        self._template = template or ChatTemplate("", control, {})
        self._sampler: ContractSampler | None = None
        self._seeded = False
        self.abilities = Abilities()

    @classmethod
    def start(
        cls, weights: int, *, alias: str, listen: str, options: LoadOptions, adapter: int | None = None
    ) -> Self:
        """Load the GGUF behind descriptor `weights`; it may be closed afterwards.

        Args:
            weights: a readable descriptor of the plain file, a sealed memfd.
            alias: the model's name in answers (the library would say the descriptor's path).
            listen: where the library's own server puts its Unix socket; nothing may be there yet.
            options: the context size, slots and threads.
            adapter: a readable descriptor of a LoRA adapter in GGUF that is applied to every request.

        Raises:
            EngineError: the library refused the file or its own start.
            WeightsError: the chat template is invalid.
        """
        set_environment()
        # Imported only now: numpy starts threads, and the process is confined while it has one.
        from mythos.engines.seeded import ContractSampler

        path = Path(f"/proc/self/fd/{weights}")
        if options.embeds:
            context = min(options.context, _trained_context(path))
            options = replace(options, context=context, batch=context)

        library = cast("Any", importlib.import_module("xllamacpp"))
        params = library.CommonParams()
        params.model.path = str(path)
        params.model_alias = {alias}
        params.load_mode = _load_mode(library, weights)
        _restrict_http_server(params, listen)
        _apply_options(params, options)
        cls.configure(params)
        if adapter is not None:
            params.lora_adapters = [library.CommonAdapterLoraInfo(f"/proc/self/fd/{adapter}", 1.0)]

        try:
            server = library.Server(params)
        except (RuntimeError, ValueError) as error:
            raise EngineError(
                "llama.cpp could not load the model",
                found=str(error)[:300],
                advice="Check that it is a whole GGUF file of an architecture this version knows.",
            ) from error
        _shut_listeners()

        llama = cls(server, slots=options.slots, template=ChatTemplate.of_gguf(path))
        if not options.embeds:
            # A library that fails the check of its structs keeps its own sampler. The front then sees that no
            # token ids arrive, and marks receipts as not re-checkable.
            with contextlib.suppress(EngineError):
                llama._sampler = ContractSampler(path)
                llama._seeded = options.seeded

        can_reason = llama._template.reasons and llama._sampler is not None
        llama.abilities = Abilities(
            reasoning=can_reason, context=options.context, late_system=llama._template.takes_late_system
        )
        return llama

    @staticmethod
    def configure(params: Any) -> None:
        """Do nothing. A test replaces this to change the library's parameters before it starts."""

    def generate(self, kind: str, body: dict[str, Any], emit: Emit) -> Finish | Failure:
        """Generate one answer, as `Generator.generate` describes."""
        if kind == "embed":
            return self._embed(body["input"], emit)

        if not self._seeded:  # only a model that was loaded for audits computes logits that can be repeated
            body = {name: value for name, value in body.items() if name != "contract_seed"}

        try:
            return self._generate_text(kind, body, emit)
        except InputError as error:
            return Failure("invalid_request", error.message[:_MAX_MESSAGE_CHARACTERS])

    def _generate_text(self, kind: str, body: dict[str, Any], emit: Emit) -> Finish | Failure:
        """Make the prompt, choose the sampler, and generate.

        The library's sampler is the default. `ContractSampler` takes an answer that an auditor must be able
        to repeat (`contract_seed`), and one under a grammar, which has to wait for the end of the reasoning.
        """
        prompt = Prompt("") if kind == "text" else self._template.render(body)

        if self._sampler is None:
            # `start` could not make ours. The library tokenises the text, and writes the start token itself.
            start_token = self._template.named.get("bos_token", "")
            library_prompt = body.get("prompt", prompt.text.removeprefix(start_token))
            return self._sample(kind, prompt, library_prompt, body, emit)

        tokens = self._sampler.vocabulary.prompt_tokens(prompt.text, body)
        if kind == "count":
            return Finish("stop", len(tokens), 0)

        if "contract_seed" not in body and not is_constrained(body):
            self._sampler.check_bias(body)  # the library would silently ignore an unknown token
            return self._sample(kind, prompt, tokens, body, emit)

        def complete(request: dict[str, Any], emit: Emit) -> Finish | Failure:
            return self._complete(request, body, _ChunkCollector(emit))

        return self._sampler.generate(prompt, tokens, body, emit, complete)

    def _sample(
        self, kind: str, prompt: Prompt, library_prompt: str | list[int], body: dict[str, Any], emit: Emit
    ) -> Finish | Failure:
        """Generate with the library's own sampler."""
        request = {name: value for name, value in body.items() if name in _SAMPLING_FIELDS}
        request["prompt"] = library_prompt
        # The library leaves other control tokens out of its text, but `AnswerReader` has to see these.
        request["preserved_tokens"] = list(prompt.words)

        alternatives = top_logprobs(body)
        if alternatives is not None:
            request["logprobs"] = max(alternatives, 1)  # at 0 the library scores nothing

        grammar = answer_grammar(body)
        if grammar is not None:
            if error := compile_error(grammar):  # the library would silently ignore it
                raise unenforceable(body, error)
            request["grammar"] = grammar

        if kind == "count":
            return self._count(request, body)

        reader = AnswerReader(prompt, body.get("stop", ()))
        return self._complete(request, body, _ChunkCollector(emit, reader, alternatives or 0))

    def _count(self, request: dict[str, Any], body: dict[str, Any]) -> Finish | Failure:
        """Count a prompt's tokens by cancelling its request at the first event, which has their number."""
        outcome = self._complete(request, body, _ChunkCollector(emit=lambda _event: True))
        if isinstance(outcome, Failure):
            return outcome
        return Finish("stop", outcome.prompt_tokens, 0)

    def _complete(
        self, request: dict[str, Any], body: dict[str, Any], collector: _ChunkCollector
    ) -> Finish | Failure:
        """Have the library complete a request, in a slot whose cache this tenant may use."""
        tenant = str(body.get("tenant", ""))
        contents = [message["content"] for message in body.get("messages", ())]
        conversation = "\n".join(contents) if contents else str(body["prompt"])

        # Progress and timings put the token counts into the chunks, so that a cancelled answer has them too.
        request = request | {"stream": True, "return_progress": True, "timings_per_token": True}
        with self._slots.take(tenant, conversation) as slot:
            request["id_slot"] = slot.number
            request["cache_prompt"] = slot.may_reuse_cache
            try:
                self._server.handle_completions(request, collector)
            except (RuntimeError, ValueError, TypeError) as error:
                outcome = Failure("invalid_request", str(error)[:_MAX_MESSAGE_CHARACTERS])
            else:
                outcome = collector.result()

            # The library reports progress as soon as it has dropped what the prompt does not share.
            if collector.has_progress:
                slot.report_filled()
            elif isinstance(outcome, Failure) and outcome.code != "engine_failure":
                slot.report_refused()

        return outcome

    def _embed(self, inputs: list[Any], emit: Emit) -> Finish | Failure:
        """Emit one line with a vector for each input, which is a text or a list of tokens."""
        # Control words in a client's text are escaped, so that the tokenizer reads them as plain text.
        escape = self._template.control.escape

        prompt_tokens = 0
        for start in range(0, len(inputs), _EMBEDDING_BATCH):
            is_cancelled = emit(Reading())
            if is_cancelled:
                return Finish("cancelled", prompt_tokens, 0)

            batch = inputs[start : start + _EMBEDDING_BATCH]
            escaped = [escape(item) if isinstance(item, str) else item for item in batch]
            try:
                response = self._server.handle_embeddings({"input": escaped, "encoding_format": "base64"})
            except (RuntimeError, ValueError, TypeError) as error:
                return Failure("invalid_request", str(error)[:_MAX_MESSAGE_CHARACTERS])
            if "error" in response:
                return _failure(response["error"])

            prompt_tokens += response["usage"]["prompt_tokens"]
            vectors = sorted(response["data"], key=lambda vector: vector["index"])
            lines = [f"{vector['embedding']}\n" for vector in vectors]
            emit(Delta("".join(lines)))

        return Finish("stop", prompt_tokens, 0)


class _ChunkCollector:
    """The library's callback: turns its chunks into deltas and remembers how it ended.

    Args:
        emit: receives the deltas.
        reader: builds the deltas from the text; without one, each chunk yields an empty delta.
        alternatives: how many of them each log probability keeps.
    """

    def __init__(self, emit: Emit, reader: AnswerReader | None = None, alternatives: int = 0) -> None:
        self._emit = emit
        self._reader = reader
        self._alternatives = alternatives

        self.has_progress = False
        self._prompt_tokens = 0
        self._cached_tokens = 0
        self._generated_tokens = 0

        self._finish_reason: str | None = None
        self._failure: Failure | None = None
        self._exception: BaseException | None = None

    def __call__(self, chunk: dict[str, Any]) -> bool:
        """Take a chunk, and tell the library whether it should stop."""
        # The library swallows what a callback raises, so it is kept for the caller.
        try:
            return self._take(chunk)
        except BaseException as error:  # noqa: BLE001
            self._exception = error
            return True

    def _take(self, chunk: dict[str, Any]) -> bool:
        """Pass on one chunk of llama.cpp's answer. Return True if generation should stop."""
        if "error" in chunk:
            self._failure = _failure(chunk["error"])
            return True
        if not chunk.get("choices"):
            return False

        self.has_progress = True
        choice = chunk["choices"][0]
        self._finish_reason = choice["finish_reason"]
        self._generated_tokens = chunk["timings"]["predicted_n"]

        if progress := chunk.get("prompt_progress"):
            self._prompt_tokens = progress["total"]
            self._cached_tokens = progress["cache"]
            delta = None
        else:
            delta = self._delta_of(choice)

        # Without text there is still an event, so that a cancellation is noticed.
        is_cancelled = self._emit(delta or Reading(self._prompt_tokens))
        if is_cancelled:
            self._finish_reason = "cancelled"
            return True

        if self._reader is not None and self._reader.stop is not None:
            self._finish_reason = "stop"
            return True
        return False

    def _delta_of(self, choice: dict[str, Any]) -> Delta | None:
        """Return the text that is certain after this chunk, or None while the reader holds it back."""
        if self._reader is None:
            return Delta("")

        logprobs: dict[str, Any] = choice["logprobs"] or {}
        scores: list[Any] = []
        for score in logprobs.get("content", ()):
            # The library was asked for one alternative even if the client wants none.
            wanted_alternatives = score["top_logprobs"][: self._alternatives]
            scores.append(score | {"top_logprobs": wanted_alternatives})

        is_last = self._finish_reason is not None
        return self._reader.feed(choice["text"], self._generated_tokens, scores, final=is_last)

    def result(self) -> Finish | Failure:
        """Say how the answer ended, once the library has returned."""
        if self._exception is not None:
            raise self._exception
        if self._failure is not None:
            return self._failure

        match self._finish_reason:
            case "stop" | "length" | "cancelled" as reason:
                return Finish(
                    reason,
                    self._prompt_tokens,
                    self._generated_tokens,
                    self._cached_tokens,
                    stop=self._reader.stop if self._reader else None,
                    reasoning_tokens=self._reader.reasoning_tokens if self._reader else 0,
                )
            case None:
                return Failure("engine_failure", "the library ended without saying why")
            case unknown_reason:
                return Failure("engine_failure", f"the library ended with {unknown_reason[:80]}")


def _load_mode(library: Any, weights: int) -> Any:
    """Choose whether the library copies the weights into huge pages, or maps their file.

    A copy is faster to compute with, but needs memory for the weights twice while it is made.
    """
    if benefits_from_huge_pages(os.fstat(weights).st_size):
        return library.llama_load_mode.LLAMA_LOAD_MODE_NONE
    return library.llama_load_mode.LLAMA_LOAD_MODE_MMAP


def _restrict_http_server(params: Any, listen: str) -> None:
    """Make the library's own server useless to anybody for the moment in which it listens."""
    params.hostnames = [listen]
    params.api_keys = [secrets.token_hex(32)]
    params.endpoint_slots = False
    params.ui = False
    params.verbosity = 0
    params.offline = True


def _apply_options(params: Any, options: LoadOptions) -> None:
    """Write the operator's options, and the settings that Mythos fixes, into llama.cpp's parameters."""
    from mythos.engines import native  # late, as in `Llama.start`

    params.cpuparams.n_threads = options.threads or len(os.sched_getaffinity(0))
    params.n_ctx = options.context * options.slots
    params.n_parallel = options.slots
    params.n_batch = options.batch
    params.n_ubatch = options.batch
    params.embedding = options.embeds
    if options.seeded:  # with these types the logits do not depend on the batch, so an auditor gets the same
        params.cache_type_k, params.cache_type_v = native.CACHE_TYPES

    params.chat_template = "chatml"  # never used, but it would refuse a template that it cannot parse
    params.cache_ram_mib = 0  # prompts are cached only in the slots, where `Slots` keeps tenants apart
    params.fit_params = False
    params.warmup = False


def _trained_context(path: Path) -> int:
    """Return the context length that the model was trained for, which limits a text to be embedded."""
    metadata = read_gguf(path).metadata
    architecture = metadata.get("general.architecture")
    return int(metadata.get(f"{architecture}.context_length", LoadOptions.batch))


def _shut_listeners() -> None:
    """Shut every listening socket of this process: here that is the library's own server.

    The library does not say which descriptor that is, so all low numbers are tried. Requests then reach the
    model only through the engine's own frames.
    """
    for number in range(_SEARCHED_DESCRIPTORS):
        with contextlib.suppress(OSError):
            if not stat.S_ISSOCK(os.fstat(number).st_mode):
                continue
            with socket.socket(fileno=os.dup(number)) as sock:
                if sock.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
                    sock.shutdown(socket.SHUT_RDWR)


def _failure(error: dict[str, Any]) -> Failure:
    """Translate a library error into a message for API clients."""
    message = str(error.get("message", ""))[:_MAX_MESSAGE_CHARACTERS]

    if error.get("type") == "exceed_context_size_error":
        tokens = error.get("n_prompt_tokens", "more")
        limit = error.get("n_ctx", "its limit")
        message = f"The prompt has {tokens} tokens; this model reads {limit} at once, the answer among them."
        return Failure("context_length_exceeded", message)

    too_large = _TOO_LARGE.search(message)
    if too_large is not None:
        tokens, limit = too_large.groups()
        message = f"A text has {tokens} tokens; this model embeds {limit} at once."
        return Failure("context_length_exceeded", message)

    if error.get("code") == HTTPStatus.BAD_REQUEST:
        return Failure("invalid_request", message)
    return Failure("engine_failure", message)
