"""Records what an auditor needs to recompute an answer: its sampling seed and token ids, or its claims.

Under the sampler contract, every seed derives from an hourly key. The auditor delivers the keys ahead of
time, so no request waits for one. They stay in the API server: the engine gets only the seed of one answer,
after the request is in the journal. An unmodified ("stock") inference server cannot follow the contract, so
its claims, the tokens and log-probabilities that it reports, are recorded instead.
"""

from __future__ import annotations

import contextlib
import hmac
import json
from collections.abc import AsyncGenerator, Mapping
from pathlib import Path
from typing import Any, Final, cast

from mythos._base import strict_json
from mythos._base.files import read_private, write_private
from mythos.engines import Frame
from mythos.engines.frames import AnswerFrame, Body, DeltaFrame, pieces_of
from mythos.errors import EngineError, HubError
from mythos.evidence.canonical_json import canonical
from mythos.hub.backends.lifecycle import Serving
from mythos.hub.protocol.openai_requests import Request
from mythos.hub.storage.receipts import CLOSED
from mythos.units import Digest, Instant

CONTRACT: Final = "mythos-sample-v2"
FIRST_CONTRACT: Final = "mythos-sample-v1"
"""The contract of releases 0.1 and 0.2: the same seeds, for plain text only, with llama.cpp's prompts."""

MAX_HOURS: Final = 24 * 31
"""How far ahead a hub accepts seed keys."""

_FINISHES: Final = ("stop", "length", "cancelled")
_COUNTERS: Final = {"promptTokens", "completionTokens", "cachedTokens", "reasoningTokens", "generated"}


def epoch_of(time: Instant) -> int:
    """The hour since 1970 whose key applies at `time`."""
    return time.micros // 3_600_000_000


def seed_of(key: bytes, weights: Digest, receipt: str, request: bytes, choice: int) -> bytes:
    """The seed of one choice. The receipt's id makes a repeated request get another answer."""
    return hmac.digest(
        key, canonical([FIRST_CONTRACT, str(weights), receipt, str(Digest.of(request)), choice]), "sha256"
    )


def prompt_time(epoch: int) -> int:
    """Return what a chat template's clock shows for a receipt of this hour, at the hub and at its auditor."""
    return epoch * 3600


class SeedKeys:
    """The keys by hour, kept in a private file so that they survive a restart."""

    def __init__(self, path: Path) -> None:
        self._path = path
        try:
            stored: dict[str, str] = strict_json.loads(read_private(path)) if path.exists() else {}
            self._keys = {int(epoch): bytes.fromhex(key) for epoch, key in stored.items()}
        except (ValueError, TypeError, AttributeError):
            raise HubError(
                f"{path} is damaged", advice="Delete it and ask the auditor to run: mythos watch seed"
            ) from None

    def get(self, epoch: int) -> bytes | None:
        """The key of an hour, if it was delivered."""
        return self._keys.get(epoch)

    def add(self, keys: Mapping[int, bytes], now: Instant) -> None:
        """Store new keys and forget those of past hours."""
        current = {e: key for e, key in {**self._keys, **keys}.items() if 0 <= e - epoch_of(now) <= MAX_HOURS}
        write_private(self._path, canonical({str(epoch): key.hex() for epoch, key in current.items()}))
        self._keys = current


class SeededAnswer:
    """Asks the engine for the choices of one answer, and records what an auditor needs to re-check them."""

    def __init__(
        self, serving: Serving, keys: SeedKeys, request: Request, receipt: str, now: Instant
    ) -> None:
        self._serving = serving
        self._pending: list[int] = []
        self._request = request
        self._receipt = receipt
        self._key = keys.get(epoch_of(now))
        self._time = prompt_time(epoch_of(now))
        self._tokens: list[list[int]] = []
        self._choices: list[dict[str, Any]] = []
        self._delivered: tuple[int, int, str | None] = 0, 0, None  # choices; the last one's tokens and finish
        self._sampler: dict[str, Any] = {
            "name": CONTRACT,
            "note": None,
            "choices": self._choices,
            "otherBytes": 0,
        }
        tokens = {"tokenIds": self._tokens}
        if "reasoning" in serving.withheld:  # a tenant could read it from the ids in its receipt
            tokens = {CLOSED: tokens}
        self.facts: dict[str, Any] = {"sampler": self._sampler, **tokens, "seedEpoch": epoch_of(now)}
        if self._key is None:
            self._use_stock("the hub has no seed key for this hour")

    def _use_stock(self, reason: str) -> None:
        self._key = None
        self._sampler.update(name="stock", note=f"not re-checkable: {reason}")
        self._tokens.clear()
        self._choices.clear()

    async def generate(self, kind: str, body: Body) -> AsyncGenerator[AnswerFrame]:
        """The frames of the next choice. `facts` is up to date after each, since an answer can be cut."""
        if self._key is not None:
            seed = seed_of(
                self._key, self._serving.weights, self._receipt, self._request.raw, len(self._tokens)
            )
            body = body | {"contract_seed": seed.hex(), "time": self._time}
            self._tokens.append([])
            self._choices.append({"finish": None, "promptTokens": None})
        async with contextlib.aclosing(self._serving.engine.generate(kind, body)) as frames:
            async for typed in frames:
                frame = cast("Frame", typed)  # an audited engine is not trusted to follow the types
                _check_counters(frame)
                for name in frame.keys() & {"logprobs", "message", "code", "param", "retry", "mythos"}:
                    self._sampler["otherBytes"] += len(json.dumps(frame[name]))
                if "stop" in frame and self._request.api == "messages":
                    self._sampler["otherBytes"] += 1  # which of the client's stop sequences it names
                if self._key is not None:
                    self._record(frame)
                if frame["kind"] != "delta" or _is_shown(frame):
                    yield typed

    def mark_delivered(self) -> None:
        """Note that the client has been sent the text of all tokens so far."""
        if self._tokens:
            self._delivered = len(self._tokens), len(self._tokens[-1]), self._choices[-1]["finish"]

    def drop_undelivered(self) -> None:
        """Forget later tokens: an auditor requires that the tokens make exactly the committed answer."""
        choices, tokens, finish = self._delivered
        del self._tokens[choices:], self._choices[choices:]
        if self._tokens:
            del self._tokens[-1][tokens:]
            self._choices[-1]["finish"] = finish

    def _record(self, frame: Frame) -> None:
        tokens = self._tokens[-1]
        choice = self._choices[-1]
        match frame["kind"]:
            case "started":
                choice["promptTokens"] = choice["promptTokens"] or _count(frame["promptTokens"])
                frame["promptTokens"] = choice["promptTokens"]
            case "delta" if "tokens" in frame:
                self._pending += [_count(token) for token in frame["tokens"]]
                if _is_shown(frame):  # a choice has tokens only once the committed answer has that choice
                    tokens += self._pending
                    self._pending = []
                frame["generated"] = len(tokens)
            case "done" if tokens or self._pending:
                tokens += self._pending
                self._pending = []
                choice["finish"] = str(frame["finish"])
                # The client gets the counts that the auditor checks, so that they cannot leak data.
                prompt = choice["promptTokens"] or 0
                cached = min(_count(frame["cachedTokens"]), prompt)
                frame.update(promptTokens=prompt, completionTokens=len(tokens), cachedTokens=cached)
                frame["reasoningTokens"] = min(frame.get("reasoningTokens", 0), len(tokens))
            case "delta" | "done":
                self._use_stock("the engine does not support the sampler contract")
            case _:
                pass


class ClaimedAnswer:
    """Asks a stock engine for the choices of one answer, and keeps its claims for the auditor alone."""

    def __init__(self, serving: Serving) -> None:
        self._engine = serving.engine
        self._choices: list[dict[str, list[Any]]] = []
        self.facts = {CLOSED: {"choices": self._choices}}
        self._delivered = 0, 0  # choices, and the claims of the last one

    def mark_delivered(self) -> None:
        """Note that the client has been sent the text of all claims so far."""
        if self._choices:
            self._delivered = len(self._choices), len(self._choices[-1]["claims"])

    def drop_undelivered(self) -> None:
        """Forget later claims, whose text the receipt does not commit to."""
        choices, claims = self._delivered
        del self._choices[choices:]
        if self._choices:
            del self._choices[-1]["claims"][claims:]

    async def generate(self, kind: str, body: Body) -> AsyncGenerator[AnswerFrame]:
        """Yield the frames of the next choice. `facts` is up to date after each, since it can be cut."""
        self._choices.append(choice := {"prompt": [], "claims": []})
        async with contextlib.aclosing(self._engine.generate(kind, body | {"claims": True})) as frames:
            async for frame in frames:
                if frame["kind"] == "delta":
                    choice["prompt"] += frame.get("prompt", ())
                    choice["claims"] += frame.get("claims", ())
                yield frame


def recording(
    serving: Serving, keys: SeedKeys, request: Request, receipt: str
) -> SeededAnswer | ClaimedAnswer:
    """Return the object that generates one answer at an audited hub and records it for the auditor."""
    if "recipe" in serving.lease:
        return ClaimedAnswer(serving)
    return SeededAnswer(serving, keys, request, receipt, Instant.now())


def _is_shown(delta: Frame) -> bool:
    """Whether a delta has anything for the client, beside token ids."""
    return bool(pieces_of(cast("DeltaFrame", delta))) or "logprobs" in delta


def _check_counters(frame: Frame) -> None:
    """Limit counts and the finish reason, so that they cannot leak more bits than an audit assumes."""
    for name in frame.keys() & _COUNTERS:
        _count(frame[name])
    if frame["kind"] == "done" and frame["finish"] not in _FINISHES:
        raise EngineError("the engine sent an unknown finish reason")


def _count(value: object) -> int:
    if type(value) is not int or not 0 <= value < 2**31:
        raise EngineError("the engine sent a token id or count that is not a 31-bit number")
    return value
