"""The table of API formats (dialects) that a hub serves. To add one, write a reader, a writer and a row."""

from __future__ import annotations

import functools
import hashlib
import os
import sys
from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import Any, Final

from mythos.engines.frames import Abilities
from mythos.hub.protocol import anthropic
from mythos.hub.protocol.conversation import Request
from mythos.hub.protocol.errors import Problem, invalid
from mythos.hub.protocol.fields import Json, ParseContext, parse_json
from mythos.hub.protocol.fitting import fit, fit_as_released
from mythos.hub.protocol.openai_replies import Completions, Writer
from mythos.hub.protocol.openai_requests import read_chat, read_embeddings, read_text
from mythos.hub.protocol.openai_responses import ResponsesWriter, read_response
from mythos.hub.protocol.questions import read_ask
from mythos.units import Digest

_SWITCHES: Final = ("tools", "reasoning", "images", "documents", "late_system")
_PINGS: Final = ('event: ping\ndata: {"type":"ping"}\n\n', 'event: ping\ndata: {"type": "ping"}\n\n')
"""The keep-alive of the Messages API, as a hub writes it and as Anthropic does."""


@dataclass(slots=True)
class ResponseHeader:
    """The fields that identify a response: receipt id, model, creation time and `system_fingerprint`."""

    name: str
    model: str
    created: int
    fingerprint: str


@dataclass(frozen=True, slots=True)
class Dialect:
    """One API format: its route, and how its requests are read and its responses and errors written.

    Attributes:
        api: its name, in `Request.api` and in the metrics.
        prefix: begins the id of an answer and of its receipt, as the API's clients expect it.
        writer: None where the answer is one document that no model writes; the receipt commits to its bytes.
        keep_alives: the events, as they are written, that say nothing in this API. Receipts leave them out.
    """

    api: str
    path: str
    prefix: str
    read: Callable[[Json, ParseContext], Request]
    writer: Callable[[Request, ResponseHeader], Writer] | None
    error: Callable[[Problem], Json] = Problem.to_dict
    keep_alives: tuple[str, ...] = ()

    def parse(self, intake: ParseContext) -> Request:
        """Check a body; raises `ApiError`."""
        return self.read(parse_json(intake.raw), intake)

    def new_id(self) -> str:
        """Return a new random id for an answer."""
        return self.prefix + os.urandom(12).hex()


@functools.lru_cache(maxsize=8)
def fingerprint(weights: Digest, build: str) -> str:
    """Return the `system_fingerprint` of responses from these weights on this build of an engine."""
    return f"{weights.hex[:12]}-{hashlib.sha256(build.encode()).hexdigest()[:8]}"


def completions(request: Request, head: ResponseHeader) -> Writer:
    """Make the writer of OpenAI's chat and text completions."""
    return Completions(
        request.api, head.name, head.model, head.created, head.fingerprint, request.include_usage
    )


def _responses(request: Request, head: ResponseHeader) -> Writer:
    return ResponsesWriter(head.name, head.model, head.created, **request.reply)


def _messages(_request: Request, head: ResponseHeader) -> Writer:
    return anthropic.MessagesWriter(head.name, head.model)


DIALECTS: Final = {
    dialect.api: dialect
    for dialect in (
        Dialect("chat", "/v1/chat/completions", "chatcmpl-", read_chat, completions),
        Dialect("text", "/v1/completions", "cmpl-", read_text, completions),
        Dialect("responses", "/v1/responses", "resp_", read_response, _responses),
        Dialect(
            "messages", "/v1/messages", "msg_", anthropic.read_messages, _messages, anthropic.error_of, _PINGS
        ),
        Dialect("ask", "/v1/ask", "ask-", read_ask, None),
        Dialect("embeddings", "/v1/embeddings", "embd-", read_embeddings, None),
    )
}


def dialect_at(path: str) -> Dialect:
    """Return the dialect whose error format applies at a path; by default, that of chat completions."""
    return next((dialect for dialect in DIALECTS.values() if path.startswith(dialect.path)), DIALECTS["chat"])


def fitted_to(abilities: Abilities) -> list[str]:
    """List the abilities on which a prompt depends. Receipts record them as `fitted`."""
    return [name for name in _SWITCHES if getattr(abilities, name)]


def reread(receipt: str, raw: bytes, fitted: Collection[str] | None, *, before_0_6: bool = False) -> Request:
    """Parse a request that was answered earlier, as the hub parsed it then. Images are not filled in.

    `receipt` is the receipt's id, and `fitted` its list from `fitted_to`; receipts of 0.1 and 0.2 have none.
    `before_0_6` is as for `fit`.

    Raises:
        ApiError: no hub would have answered it.
    """
    dialect = next((dialect for dialect in DIALECTS.values() if receipt.startswith(dialect.prefix)), None)
    if dialect is None:
        raise invalid(None, "No API has receipts of this name.")
    request = dialect.parse(ParseContext(raw, sys.maxsize, sys.maxsize, strict=fitted is not None))
    if fitted is None:
        return fit_as_released(request)

    switches: dict[str, Any] = {name: name in fitted for name in _SWITCHES}
    return fit(request, Abilities(**switches, request_bytes=len(raw)), before_0_6=before_0_6)
