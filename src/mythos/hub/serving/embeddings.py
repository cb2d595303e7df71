"""Serves embeddings from a small public model, in a second engine beside the one with the sealed weights.

The model is not secret, so it opens without a grant; the receipt of an answer names its weights and says so.
It has its own queue, so that embedding many documents delays no chat.
"""

from __future__ import annotations

import asyncio
import base64
import contextlib
import json
import logging
import struct
import sys
import tempfile
from collections.abc import AsyncGenerator, Mapping
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from mythos._base.resources import cores
from mythos.engines import Ended, Engine
from mythos.engines.frames import AnswerFrame
from mythos.errors import EngineError, MythosError
from mythos.hub.backends.lifecycle import Keeper, Serving
from mythos.hub.protocol.conversation import Request
from mythos.hub.protocol.errors import Problem, invalid
from mythos.hub.protocol.fields import Json
from mythos.hub.serving.admission import in_turn
from mythos.hub.serving.fair_queue import FairQueue
from mythos.hub.storage.store import Caller
from mythos.units import Digest, Instant
from mythos.weights.gguf import read_gguf

_COMMAND: Final = (sys.executable, "-I", "-m", "mythos.engines.public")
_YEAR: Final = 365 * 86_400.0
_SLOTS: Final = 2
_CONTEXT: Final = 2048
_OPEN_SECONDS: Final = 600.0
_RETRY_SECONDS: Final = 30.0
_LOG: Final = logging.getLogger("mythos.hub")


@dataclass(slots=True)
class PublicModel:
    """Opens a model that anyone may have (a `lifecycle.Opener`).

    Args:
        path: a GGUF file.
    """

    path: Path
    _boundary_ids: tuple[object, object] = field(default=(None, None), init=False)

    async def open(self) -> Serving:
        """Start an engine on the file."""
        self._boundary_ids = _boundary_tokens((await asyncio.to_thread(read_gguf, self.path)).metadata)
        engine = await Engine.launch(command=_COMMAND)
        load = {"context": _CONTEXT, "slots": _SLOTS, "threads": cores(), "embeds": True}
        message = {"path": str(self.path.absolute()), "alias": self.path.stem, "load": load}
        try:
            with tempfile.TemporaryDirectory(
                prefix="mythos-"
            ) as private:  # short, as a socket's name must be
                reply = await engine.open(
                    {**message, "listen": f"{private}/engine.sock"}, timeout=_OPEN_SECONDS
                )
        except BaseException:
            await engine.close()
            raise
        lease = {"grant": None, "sealed": False}
        until = Instant.now().plus(_YEAR)
        weights = Digest.parse(reply["weights"])
        return Serving(engine, self.path.stem, weights, "llama.cpp, a public model", lease, until)

    def check(self, request: Request) -> None:
        """Refuse token ids from another model's vocabulary, which would be embedded as the wrong words."""
        first, last = self._boundary_ids
        for tokens in request.body.get("input", ()):
            if isinstance(tokens, list) and (
                self._boundary_ids == (None, None)
                or first not in {None, tokens[0]}
                or last not in {None, tokens[-1]}
            ):
                message = (
                    "'input' holds token ids without this model's own first and last token. Send text "
                    "(LangChain: OpenAIEmbeddings(check_embedding_ctx_length=False))."
                )
                raise invalid("input", message)

    async def renew(self, serving: Serving, /) -> Serving:
        """Extend the nominal end time; a public model has no lease."""
        return replace(serving, until=Instant.now().plus(_YEAR))

    async def watch(self, _serving: Serving, /) -> Ended | Serving:
        """Wait forever; there is no grant to revoke."""
        return await asyncio.get_running_loop().create_future()

    async def wiped(self, _serving: Serving, _ended: Ended, /) -> None:
        """Log nothing; no secret weights were opened."""


class Embedder:
    """Keeps the embedding engine open while the hub runs, and queues its requests.

    Args:
        opener: opens its model.
        queue: requests of one tenant that may wait; `patience`: seconds that each may.
    """

    def __init__(self, opener: PublicModel, *, queue: int, patience: float) -> None:
        self.keeper = Keeper(opener, renew=False)
        self._model = opener
        self._turns = FairQueue(_SLOTS, queue)
        self._patience = patience

    async def run(self) -> None:
        """Open the model and keep it open until cancelled. A failure does not stop the hub's other routes."""
        while True:
            try:
                serving = await self.keeper.open()
            except (MythosError, OSError) as error:
                _LOG.warning("no embeddings: %s", error)
                message = "The model for embeddings could not be opened; the hub's log says why."
                self.keeper.state = Problem(
                    503, message, "engine_failed", kind="service_unavailable", retry=30
                )
                await asyncio.sleep(_RETRY_SECONDS)
            else:
                await self.keeper.run(serving)

    def source(self, request: Request, caller: Caller) -> Embedding:
        """Check a request and return the source of its answer; raises `ApiError`."""
        self._model.check(request)
        return Embedding(request, in_turn(self._turns, caller.tenant, caller.key, self._patience))


@dataclass(frozen=True, slots=True)
class Embedding:
    """The vectors of one request (an `answer.Source`)."""

    request: Request
    waiting: AbstractAsyncContextManager[None]
    facts: Mapping[str, Any] = field(default_factory=dict[str, Any])

    def turn(self) -> AbstractAsyncContextManager[None]:
        """Wait for a slot at the embedding engine."""
        return self.waiting

    async def frames(self, serving: Serving, /) -> AsyncGenerator[AnswerFrame]:
        """The whole answer as one piece of text."""
        reply = self.request.reply
        lines = list[str]()
        engine = serving.engine.generate("embed", self.request.body)
        async with contextlib.aclosing(engine) as frames:
            async for frame in frames:
                match frame["kind"]:
                    case "delta":
                        lines.append(frame["text"])
                    case "done":
                        vectors = "".join(lines).split()
                        _check(vectors, reply["dimensions"])
                        document = _answer(vectors, reply["form"], serving.model, frame["promptTokens"])
                        yield {"kind": "delta", "text": json.dumps(document, separators=(",", ":"))}
                        yield frame
                        return
                    case _:
                        yield frame
        raise EngineError("the engine stopped talking", code="engine_ended")


def _boundary_tokens(metadata: Mapping[str, Any]) -> tuple[object, object]:
    """Find the tokens that the model's tokenizer puts before and after every text."""
    tokenizer = {name.removeprefix("tokenizer.ggml."): value for name, value in metadata.items()}
    if tokenizer.get("model") == "bert":  # llama.cpp always adds these two, and has these defaults
        return tokenizer.get("bos_token_id", 101), tokenizer.get("seperator_token_id", 102)
    first = tokenizer.get("bos_token_id") if tokenizer.get("add_bos_token") else None
    return first, tokenizer.get("eos_token_id") if tokenizer.get("add_eos_token") else None


def _check(vectors: list[str], dimensions: int | None) -> None:
    size = len(base64.b64decode(vectors[0])) // 4
    if dimensions not in (None, size):
        message = f"'dimensions' must be {size}: this model was not made for shorter vectors."
        raise invalid("dimensions", message, "unsupported_parameter")


def _answer(vectors: list[str], form: str, model: str, tokens: int) -> Json:
    data = [
        {"object": "embedding", "index": index, "embedding": vector if form == "base64" else _numbers(vector)}
        for index, vector in enumerate(vectors)
    ]
    usage = {"prompt_tokens": tokens, "total_tokens": tokens}
    return {"object": "list", "data": data, "model": model, "usage": usage}


def _numbers(vector: str) -> list[float]:
    """Decode a base64 vector, rounding to the nine digits that identify a 32-bit float."""
    packed = base64.b64decode(vector)
    return [float(f"{number:.9g}") for number in struct.unpack(f"<{len(packed) // 4}f", packed)]
