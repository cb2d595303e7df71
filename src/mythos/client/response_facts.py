"""Compares a response's metadata (token counts, finish reason, time) with the facts in its receipt."""

from __future__ import annotations

from typing import Any, Final

from mythos.client.response_parser import ParsedResponse
from mythos.errors import EvidenceError
from mythos.evidence.canonical_json import canonical
from mythos.hub.protocol.dialects import fingerprint
from mythos.hub.protocol.fields import Json
from mythos.units import Digest, Instant

ENDINGS: Final = {
    "stop": "stop",
    "length": "length",
    "cancelled": "length",
    "content_filter": "content_filter",
}
"""The engine's reasons for ending an answer, as responses state them. Any other reason is an error's code."""


def compare_facts(response: ParsedResponse, weights: Digest, engine: Json, clocks: Json) -> None:
    """Raise `other_answer` for the first fact that the response states differently from its receipt."""
    counts = _token_counts(engine)
    for usage in response.usages:
        for name in usage.keys() & counts.keys():
            _require_same(f"number of {name} tokens", usage[name], counts[name])

    if response.ending is not None:
        _require_same("reason for ending", response.ending, _expected_ending(response, engine))

    for stated in response.fingerprints:
        _require_same("system fingerprint", stated, fingerprint(weights, engine.get("build", "")))

    if "document" in engine:  # the digest of the structured answer to a question about data
        for document in response.documents:
            _require_same("document", str(Digest.of(canonical(document))), engine["document"])

    _compare_times(response, clocks)


def posix_seconds(time: str) -> int:
    """Convert a time in a receipt to whole seconds, in which responses state theirs."""
    return Instant.parse(time).micros // 10**6


def _expected_ending(response: ParsedResponse, engine: Json) -> str | None:
    """Return the engine's reason for ending as this response has to state it."""
    finish: Any = engine.get("finish")
    if finish == "stop" and response.choices[-1].calls:
        return "tool_calls"
    return ENDINGS.get(finish, finish)


def _compare_times(response: ParsedResponse, clocks: Json) -> None:
    """Require that a response was created while the hub worked on it, if the receipt says when that was."""
    if not clocks.get("began") or not clocks.get("ended"):
        return

    began = posix_seconds(clocks["began"])
    ended = posix_seconds(clocks["ended"])
    earliest, latest = sorted([began, ended])  # the hub's clock may have been set back

    for created in response.times:
        if type(created) is not int or not earliest <= created <= latest:
            _require_same("time", created, began)  # for its error, which shows when the hub began


def _token_counts(engine: Json) -> dict[str, int]:
    """Return the counts that a receipt states. Older releases state fewer."""
    names = ("prompt", "completion", "cached", "reasoning")
    counts = {name: engine[f"{name}Tokens"] for name in names if f"{name}Tokens" in engine}

    if "fitted" in engine:  # since 0.3.0, which leaves out a count of zero
        counts.setdefault("reasoning", 0)
    if "prompt" in counts and "completion" in counts:
        counts["total"] = counts["prompt"] + counts["completion"]
    return counts


def _require_same(what: str, stated: Any, committed: Any) -> None:
    if stated != committed:
        raise EvidenceError(
            f"the response states another {what} than its receipt",
            expected=repr(committed)[:80],
            found=repr(stated)[:80],
            code="other_answer",
        )
