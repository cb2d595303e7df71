"""The weaker comparison, for receipts that commit only to the words that `answers` finds in a response.

A client can read other words in the same bytes, and no further condition would change that. So this module
and `answers` are frozen: they judge the receipts of hubs before 0.5.0 as those releases did.
"""

from __future__ import annotations

import json
from typing import Any, cast

from mythos._base import strict_json
from mythos.client.answers import ParsedResponse
from mythos.client.exchange import ENDED_EARLY, NotKnownYet, Observation, Unproven
from mythos.client.facts import ENDINGS
from mythos.client.receipts import VerifiedAnswer, VerifiedReceipt, json_object, other_answer
from mythos.evidence.receipt import OPENS_ANSWER
from mythos.hub.protocol.fields import Json
from mythos.hub.protocol.openai_replies import Call, Choice


def judge_words(exchange: Observation, verified: VerifiedReceipt) -> VerifiedAnswer | Unproven:
    """Compare the words and counts of a response with its receipt. It raises as `verdicts.judge` does."""
    streamed = verified.is_streamed
    body = exchange.response or b""
    if not streamed and exchange.is_cut and not json_object(body):
        return Unproven("the connection ended before the client had a readable response")
    response = verified.parse(body)
    whole = not streamed or response.finished >= verified.choices_asked
    exact = verified.commits_to(response.answer)
    if whole and not exact:
        raise other_answer()
    verified.compare(response)
    if not exact:
        return _judge_beginning(exchange, response, verified)
    hub_finished = verified.fact("engine").get("finish") in ENDINGS
    if hub_finished and (response.failed or (not whole and exchange.ended != "cancelled")):
        return Unproven("its words match its receipt, but its stream did not end as the receipt says")
    if not whole and not response.failed and exchange.ended != "cancelled":
        return Unproven(ENDED_EARLY)
    return verified.proof_of(response.answer)


def _judge_beginning(exchange: Observation, response: ParsedResponse, verified: VerifiedReceipt) -> Unproven:
    """Judge a stream that ended early, and whose receipt commits to other bytes than those that arrived."""
    finish = verified.fact("engine").get("finish")
    if response.failed and finish in ENDINGS and not _has_custom_tool(verified.request):
        raise other_answer()  # a hub commits to what it sent before its own error
    if not any(
        choice.text or choice.refusal or choice.reasoning or choice.calls for choice in response.choices
    ):
        return Unproven("it ended before its first word")
    if finish == "lost":
        return Unproven("the hub says that it was killed before it committed to the answer", unchecked=True)
    if (committed := verified.opened_answer) is not None:
        if not is_beginning_of(committed, response):
            raise other_answer()
        return Unproven(ENDED_EARLY)
    if verified.fact("hub").get(OPENS_ANSWER):
        raise NotKnownYet("the hub has not opened the answer of a stream that was cut", needs_answer=True)
    has_calls = any(choice.calls for choice in response.choices)
    reason = "it ended early, and the hub keeps no transcript to compare the part that arrived with"
    return Unproven(reason, unchecked=has_calls or exchange.ended != "cancelled")


def is_beginning_of(committed: bytes, response: ParsedResponse) -> bool:
    """Tell whether a committed answer begins with the words of a response that ended early."""
    return any(_begins(reading, response) for reading in _readings(committed))


def _has_custom_tool(request: Json) -> bool:
    """Tell whether a request offers a custom tool, whose input the hub sends only after it has committed."""
    return '"type": "custom"' in json.dumps(request.get("tools"))


def _readings(committed: bytes) -> list[list[Choice]]:
    """Return the choices that these bytes can stand for: one plain text, or the JSON of `committed`."""
    readings = [[Choice(committed.decode(errors="replace"))]]
    try:
        value: Any = strict_json.loads(committed)
        values = cast("list[Any]", value) if isinstance(value, list) else [value]
        return [*readings, list(map(_choice, values))]
    except (ValueError, LookupError, TypeError):
        return readings


def _choice(value: Any) -> Choice:
    if isinstance(value, str):
        return Choice(value)
    calls = [
        Call("", one["name"], str(one["arguments"]), namespace=one.get("namespace"))
        for one in value["functions"]
    ]
    return Choice(str(value["content"] or ""), calls, reasoning=str(value.get("reasoning", "")))


def _begins(committed: list[Choice], response: ParsedResponse) -> bool:
    """Tell whether the committed choices begin with what arrived. Completed parts must be equal."""
    if len(response.choices) > len(committed):
        return False
    for number, (part, whole) in enumerate(zip(response.choices, committed, strict=False)):
        texts = [(part.text + part.refusal, whole.text), (part.reasoning, whole.reasoning)]
        calls = list(zip(part.calls, whole.calls, strict=False))
        if len(calls) < len(part.calls) or any(
            (a.name, a.namespace) != (b.name, b.namespace) for a, b in calls
        ):
            return False
        arguments = [(a.arguments, b.arguments) for a, b in calls]
        if number < response.finished:
            complete = [*texts, *arguments, (len(part.calls), len(whole.calls))]
        else:
            complete = arguments[: max(len(calls) - 1, response.closed_calls)]
        if any(a != b for a, b in complete) or not all(b.startswith(a) for a, b in (*texts, *arguments)):
            return False
    return True
