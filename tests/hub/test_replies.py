"""Counts, stop reasons and numbering in the answers of the three APIs."""

import json

import pytest
from tests.hub.reading import read_as

from mythos.hub.protocol.anthropic import MessagesWriter, error_of, input_of
from mythos.hub.protocol.errors import Problem
from mythos.hub.protocol.openai_replies import Call, Choice, Completions, Passage, Usage, committed, split_id
from mythos.hub.protocol.openai_responses import ResponsesWriter

USAGE = Usage(100, 20, 30, reasoning=7)


def test_each_api_counts_cached_and_reasoning_tokens_in_its_own_way():
    writers = (Completions("chat", "id", "m", 0), MessagesWriter("id", "m"), ResponsesWriter("id", "m", 0))

    chat, message, response = (writer.whole([Choice(finish="stop")], USAGE)["usage"] for writer in writers)

    assert (chat["total_tokens"], chat["prompt_tokens_details"]) == (120, {"cached_tokens": 30})
    assert chat["completion_tokens_details"] == response["output_tokens_details"] == {"reasoning_tokens": 7}
    assert (message["input_tokens"], message["cache_read_input_tokens"]) == (70, 30)
    assert (message["output_tokens"], message["output_tokens_details"]) == (20, {"thinking_tokens": 7})
    assert (response["input_tokens"], response["output_tokens"], response["total_tokens"]) == (100, 20, 120)
    assert response["input_tokens_details"]["cached_tokens"] == 30


@pytest.mark.parametrize(
    ("choice", "stop_reason", "incomplete"),
    [
        (Choice(finish="stop"), "end_turn", None),
        (Choice(finish="stop", stop="x"), "stop_sequence", None),
        (Choice(finish="stop", refusal="No."), "refusal", None),
        (Choice(finish="tool_calls"), "tool_use", None),
        (Choice(finish="length"), "max_tokens", {"reason": "max_output_tokens"}),
        (Choice(finish="content_filter"), "refusal", {"reason": "content_filter"}),
    ],
)
def test_the_end_of_an_answer_has_the_name_that_its_api_knows(choice, stop_reason, incomplete):
    (_, delta), _ = MessagesWriter("id", "m").close(USAGE, [choice])
    [(event, last)] = ResponsesWriter("id", "m", 0).close(USAGE, [choice])

    assert (delta["delta"]["stop_reason"], delta["delta"]["stop_sequence"]) == (stop_reason, choice.stop)
    assert event == ("response.incomplete" if incomplete else "response.completed")
    assert last["response"]["incomplete_details"] == incomplete


@pytest.mark.parametrize(
    ("status", "kind"),
    [(401, "authentication"), (429, "rate_limit"), (451, "permission"), (502, "api"), (503, "overloaded")],
)
def test_an_error_of_messages_has_the_type_of_its_status_and_keeps_its_citation(status, kind):
    error = error_of(Problem(status, "No.", "code", more=(("cite", "§ 1"),)))["error"]

    assert error == {"type": f"{kind}_error", "message": "No.", "code": "code", "cite": "§ 1"}


def test_a_receipt_commits_to_refusals_reasoning_and_namespaces():
    assert committed([Choice("Well. ", refusal="No.")]) == b"Well. No."

    choices = [Choice("Hi", reasoning="Hm."), Choice(calls=[Call("1", "f", "{}", namespace="n")])]
    assert json.loads(committed(choices)) == [
        {"content": "Hi", "functions": [], "reasoning": "Hm."},
        {"content": None, "functions": [{"arguments": "{}", "name": "f", "namespace": "n"}]},
    ]


@pytest.mark.parametrize("signature", ["?", "??>", "?>?>?"])
def test_a_calls_id_carries_what_its_server_wants_back(signature):
    assert split_id(Call("1", "f", extra={"s": signature}).carrying_id) == ("1", {"s": signature})


def test_broken_arguments_stay_visible_unless_the_answer_was_cut():
    assert input_of(Call("1", "f", '{"a')) == {"INVALID_JSON": '{"a'}
    assert input_of(Call("1", "f", '{"a', cut=True)) == {}


def test_each_token_of_a_text_has_its_offset():
    scores = [{"token": token, "logprob": -1} for token in ("a", "bcd", "ef")]

    whole = Completions("text", "id", "m", 0).whole([Choice("abcdef", logprobs=scores)], USAGE)

    assert whole["choices"][0]["logprobs"]["text_offset"] == [0, 1, 4]


def test_the_offsets_of_a_streamed_text_continue_for_each_choice():
    writer = Completions("text", "id", "m", 0)

    def offsets(index, *tokens):
        scores = [{"token": token, "logprob": -1} for token in tokens]
        [(_, document)] = writer.text(index, "".join(tokens), scores)
        return document["choices"][0]["logprobs"]["text_offset"]

    assert offsets(0, " Tokyo") == [0]
    assert offsets(1, " Kyoto", ",") == [0, 6]
    assert offsets(0, ".", "\n") == [6, 7]
    assert offsets(1, " I") == [7]


def test_the_pieces_of_two_choices_keep_their_indexes():
    writer = Completions("chat", "id", "m", 0)

    pieces = [json.loads(writer.text(index, "x", None)[0][1]) for index in (1, 0, 1)]

    assert [piece["choices"][0]["index"] for piece in pieces] == [1, 0, 1]


def test_a_streamed_response_numbers_its_events_and_items_and_a_cut_call_is_incomplete():
    writer = ResponsesWriter("id", "m", 0)
    blocks = [Passage("text", "Hi"), Call("1", "f", '{"a', cut=True)]

    events = writer.begin(0) + writer.text(0, "Hi", None) + writer.stop(blocks[0])
    events += writer.call(0, 0, Call("1", "f")) + writer.arguments(0, 0, '{"a') + writer.stop(blocks[1])

    done = [event for name, event in events if name == "response.output_item.done"]
    assert [event["sequence_number"] for _, event in events] == list(range(12))
    assert [(e["output_index"], e["item"]["status"]) for e in done] == [(0, "completed"), (1, "incomplete")]
    assert [event["item"] for event in done] == writer.whole([Choice(blocks=blocks)], USAGE)["output"]


@pytest.mark.parametrize(("is_carried", "thought"), [(True, "Hm."), (False, None)])
def test_reasoning_comes_back_without_its_summary_only_if_it_was_asked_for(is_carried, thought):
    writer = ResponsesWriter("id", "m", 0, carried=is_carried)
    [item] = writer.whole([Choice(blocks=[Passage("reasoning", "Hm.")])], USAGE)["output"]

    items = [item | {"summary": []}, {"role": "assistant", "content": "Hi"}]
    request = read_as("responses", json.dumps({"input": items}).encode(), reasoning=True)

    assert request.body["messages"][0].get("reasoning_content") == thought
