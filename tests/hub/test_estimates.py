"""What a stopped answer costs, by how much its server has reported until then."""

import json
import threading

import pytest
from tests.hub.operated import delta
from tests.hub.reading import read_as
from tests.hub.relayed import relayed
from tests.waiting import EVER, wait_until

from mythos.engines.openai_wire import request_body
from mythos.hub.protocol.openai_replies import Usage
from mythos.hub.serving.accumulator import Accumulator
from mythos.hub.serving.estimates import least_prompt

TEXT = "港の倉庫で荷物を数えます。" * 1000
COUNTED = {"prompt_tokens": 9000, "completion_tokens": 1}


@pytest.fixture(scope="module")
def hub(tmp_path_factory):
    with relayed(tmp_path_factory.mktemp("hub")) as running:
        yield running


@pytest.mark.parametrize(
    ("usage", "billed"),
    [
        (COUNTED | {"prompt_tokens_details": {"cached_tokens": 8900}}, (9000, 8900, None)),
        (COUNTED | {"prompt_tokens_details": {"cached_tokens": 0}}, (9000, 0, None)),
        (COUNTED, (9000, 9000, True)),
        ({"prompt_tokens": 0, "completion_tokens": 0}, (2000, 2000, True)),
        (None, (2000, 2000, True)),
    ],
)
def test_what_the_server_has_not_reported_is_guessed_in_the_tenants_favour(hub, usage, billed):
    has_left = threading.Event()

    def script(_request):
        yield delta(content="はい") | {"usage": usage}
        has_left.wait(EVER)

    hub.server.script = script
    body = json.dumps({"messages": [{"role": "user", "content": TEXT}], "stream": True})
    with hub.client.stream("POST", "/v1/chat/completions", content=body) as answer:
        assert any("はい" in line for line in answer.iter_lines())
    wait_until(lambda: not hub.parts.admission.live)
    has_left.set()

    _, engine = hub.committed(answer.headers["x-mythos-receipt"])
    assert (engine["promptTokens"], engine["cachedTokens"], engine.get("tokensEstimated")) == billed


@pytest.mark.parametrize(("vendor", "is_asked"), [("vllm", True), ("sglang", True), ("openai", False)])
def test_only_servers_that_know_the_option_are_asked_to_count_in_every_event(vendor, is_asked):
    request = request_body("chat", {"messages": []}, "m", vendor)
    assert ("continuous_usage_stats" in request["stream_options"]) is is_asked


@pytest.mark.parametrize(
    ("prompt", "tokens"),
    [("one two", 2), (" " * 4000 + "=" * 4000 + "a", 1), ([5, 6, 7], 3), (["a b", "c"], 2)],
)
def test_spaces_rules_and_fields_that_no_model_reads_are_not_billed(prompt, tokens):
    request = read_as("text", json.dumps({"prompt": prompt, "unknown": "word " * 99}).encode())
    assert least_prompt(request, 0) == tokens


def begun(*frames, **fields):
    """Return the accumulator of a text completion that has got these frames."""
    accumulator = Accumulator(read_as("text", json.dumps({"prompt": "one two"} | fields).encode()), None)
    steps = {"started": accumulator.start, "delta": accumulator.add, "done": accumulator.end}
    for frame in frames:
        steps[frame["kind"]](frame)
    return accumulator


STARTED = {"kind": "started"}
WORD = {"kind": "delta", "text": "a"}
DONE = {"kind": "done", "finish": "stop", "promptTokens": 9, "completionTokens": 3, "cachedTokens": 4}


@pytest.mark.parametrize(
    ("counts", "usage", "is_estimated"),
    [
        ({}, Usage(2, 1, 2), True),
        ({"promptTokens": 9}, Usage(9, 1, 9), True),
        ({"promptTokens": 9, "cachedTokens": 0}, Usage(9, 1, 0), False),
        ({"promptTokens": 9, "cachedTokens": 10}, Usage(9, 1, 9), False),
    ],
)
def test_the_input_of_a_stopped_answer_counts_as_cached_until_the_engine_says(counts, usage, is_estimated):
    accumulator = begun(STARTED, WORD | counts)

    assert (accumulator.least_usage, accumulator.estimated) == (usage, is_estimated)


def test_each_prompt_is_billed_once_however_many_choices_answer_it():
    fields = {"prompt": ["one", "two three"], "n": 2}
    choice = (STARTED, WORD, DONE)

    assert begun(*choice, STARTED, WORD, **fields).least_usage == Usage(9, 4, 4)
    assert begun(*choice * 2, STARTED, WORD, **fields).least_usage == Usage(11, 7, 6)
    assert begun(*choice * 4, **fields).usage == Usage(18, 12, 8)


def test_a_broken_answer_is_billed_and_committed_only_as_far_as_it_was_delivered():
    accumulator = begun(STARTED, WORD, WORD)
    accumulator.mark_delivered()
    accumulator.add(WORD | {"text": "unsent"})

    assert (accumulator.drop_undelivered(), accumulator.answer) == (Usage(0, 2), b"aa")


def test_delivered_reasoning_that_the_client_cannot_see_is_not_billed():
    accumulator = begun(STARTED, WORD | {"text": "", "generated": 5})
    accumulator.mark_delivered()

    assert accumulator.drop_undelivered() == Usage(0, 0)


def test_the_least_count_of_a_chat_has_its_words_and_results_but_no_reasoning():
    messages = [
        {"role": "user", "content": "one, two ======"},
        {"role": "assistant", "content": "港" * 9, "reasoning_content": "may be dropped"},
        {"role": "tool", "tool_call_id": "1", "content": "three"},
    ]

    assert least_prompt(read_as("chat", json.dumps({"messages": messages}).encode()), 0) == 5
