"""Compares a response's metadata (token counts, finish reason, time) with the facts in its receipt."""

from __future__ import annotations

from typing import Any, Final

from mythos.client.answers import ParsedResponse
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
    counted = _token_counts(engine)
    for usage in response.usages:
        for name in usage.keys() & counted.keys():
            _require_same(f"number of {name} tokens", usage[name], counted[name])
    if response.ending is not None:
        ending = ENDINGS.get(engine.get("finish", ""), engine.get("finish"))
        called = ending == "stop" and bool(response.choices[-1].calls)
        _require_same("reason for ending", response.ending, "tool_calls" if called else ending)
    for stated in response.fingerprints:
        _require_same("system fingerprint", stated, fingerprint(weights, engine.get("build", "")))
    for document in response.documents if "document" in engine else ():
        _require_same("document", str(Digest.of(canonical(document))), engine["document"])
    seconds = [Instant.parse(clocks[name]).micros // 10**6 for name in ("began", "ended") if clocks.get(name)]
    for created in response.times if len(seconds) == 2 else ():
        if type(created) is not int or not min(seconds) <= created <= max(seconds):
            _require_same("time", created, seconds[0])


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
