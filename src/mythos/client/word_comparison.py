"""The weaker comparison, for receipts that commit only to the words that `response_parser` finds.

A client can read other words in the same bytes, and no further condition would change that. So the rules of
both modules are frozen: they judge the receipts of hubs before 0.5.0 as those releases did.
"""

from __future__ import annotations

import json
from typing import Any, cast

from mythos._base import strict_json
from mythos.client.exchange import ENDED_EARLY, NotKnownYet, Observation, Unproven
from mythos.client.receipts import VerifiedAnswer, VerifiedReceipt, json_object, other_answer
from mythos.client.response_facts import ENDINGS
from mythos.client.response_parser import ParsedResponse
from mythos.evidence.receipt import OPENS_ANSWER
from mythos.hub.protocol.fields import Json
from mythos.hub.protocol.openai_replies import Call, Choice


def judge_words(exchange: Observation, verified: VerifiedReceipt) -> VerifiedAnswer | Unproven:
    """Compare the words and counts of a response with its receipt. It raises as `verdicts.judge` does.

    Matching words prove the answer, unless its stream broke off without the hub's error or the client's
    leaving, or failed although the receipt says that it finished. Other words in a whole response are a lie,
    and those of a cut stream are compared with the beginning of the answer.
    """
    body = exchange.response or b""
    is_cut_document = exchange.is_cut and not verified.is_streamed
    if is_cut_document and not json_object(body):
        return Unproven("the connection ended before the client had a readable response")

    response = verified.parse(body)
    is_whole = not verified.is_streamed or response.finished >= verified.choices_asked
    has_all_words = verified.commits_to(response.answer)
    if is_whole and not has_all_words:
        raise other_answer()

    verified.compare(response)
    if not has_all_words:
        return _judge_beginning(exchange, response, verified)

    hub_finished = verified.fact("engine").get("finish") in ENDINGS
    broke_off = not is_whole and exchange.ended != "cancelled"
    if hub_finished and (response.failed or broke_off):
        return Unproven("its words match its receipt, but its stream did not end as the receipt says")
    if broke_off and not response.failed:
        return Unproven(ENDED_EARLY)

    return verified.proof_of(response.answer)


def _judge_beginning(exchange: Observation, response: ParsedResponse, verified: VerifiedReceipt) -> Unproven:
    """Judge a stream that ended early, and whose receipt commits to other bytes than those that arrived.

    It is unproven at best. Words that do not begin the committed answer raise `other_answer`, and
    `NotKnownYet` asks for that answer if the hub can open it.
    """
    finish = verified.fact("engine").get("finish")
    failed_after_finishing = response.failed and finish in ENDINGS
    if failed_after_finishing and not _has_custom_tool(verified.request):
        raise other_answer()  # a hub commits to what it sent before its own error

    if not any(_has_content(choice) for choice in response.choices):
        return Unproven("it ended before its first word")
    if finish == "lost":
        return Unproven("the hub says that it was killed before it committed to the answer", unchecked=True)

    committed = verified.opened_answer
    if committed is not None:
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
    return any(_choices_begin_with(reading, response) for reading in _possible_readings(committed))


def _has_content(choice: Choice) -> bool:
    return any([choice.text, choice.refusal, choice.reasoning, choice.calls])


def _has_custom_tool(request: Json) -> bool:
    """Tell whether a request offers a custom tool, whose input the hub sends only after it has committed."""
    return '"type": "custom"' in json.dumps(request.get("tools"))


def _possible_readings(committed: bytes) -> list[list[Choice]]:
    """Return the choices that these bytes can stand for: one plain text, or the JSON of `committed`."""
    as_text = [Choice(committed.decode(errors="replace"))]
    try:
        document: Any = strict_json.loads(committed)
        values = cast("list[Any]", document) if isinstance(document, list) else [document]
        as_json = [_parse_choice(value) for value in values]
    except (ValueError, LookupError, TypeError):
        return [as_text]

    return [as_text, as_json]


def _parse_choice(value: Any) -> Choice:
    if isinstance(value, str):
        return Choice(value)

    calls = [
        Call("", call["name"], str(call["arguments"]), namespace=call.get("namespace"))
        for call in value["functions"]
    ]
    return Choice(str(value["content"] or ""), calls, reasoning=str(value.get("reasoning", "")))


def _choices_begin_with(committed: list[Choice], response: ParsedResponse) -> bool:
    """Tell whether the committed choices begin with what arrived. Completed parts must be equal."""
    if len(response.choices) > len(committed):
        return False

    for index, received in enumerate(response.choices):
        if not _choice_begins_with(committed[index], received, response.closed_calls):
            return False
        if index < response.finished and not _is_same_choice(committed[index], received):
            return False
    return True


def _choice_begins_with(committed: Choice, received: Choice, closed_calls: int) -> bool:
    """Tell whether `received` could grow into `committed`. Only a last call that is not closed can grow."""
    if not committed.text.startswith(received.text + received.refusal):
        return False
    if not committed.reasoning.startswith(received.reasoning):
        return False
    if len(received.calls) > len(committed.calls):
        return False

    complete_calls = max(len(received.calls) - 1, closed_calls)
    return all(
        _call_begins_with(committed.calls[index], call, is_complete=index < complete_calls)
        for index, call in enumerate(received.calls)
    )


def _call_begins_with(committed: Call, received: Call, *, is_complete: bool) -> bool:
    if received.name != committed.name or received.namespace != committed.namespace:
        return False
    if is_complete:
        return committed.arguments == received.arguments
    return committed.arguments.startswith(received.arguments)


def _is_same_choice(committed: Choice, received: Choice) -> bool:
    if committed.text != received.text + received.refusal or committed.reasoning != received.reasoning:
        return False
    return committed.calls == received.calls
