"""From a chat to its prompt, and from the model's tokens to the frames of its answer."""

import math
import threading
from types import SimpleNamespace

import numpy as np
import pytest
from llguidance import LLTokenizer

from mythos.engines.answers import Answers
from mythos.engines.contract import Penalties, TokenSampler
from mythos.engines.decoding import DecodingState, TokenStream
from mythos.engines.generation import Delta, Failure, Finish, Reading
from mythos.engines.llama import Llama
from mythos.engines.reasoning import THINK, Prompt
from mythos.engines.templates import ChatTemplate
from mythos.errors import InputError

TABLE = LLTokenizer("byte")
END, CLOSE = TABLE.eos_token, 1
BYTES = SimpleNamespace(
    size=TABLE.vocab_size,
    end_tokens=[END],
    table=TABLE,
    encode=lambda text: [CLOSE] if text == "</think>" else list(text.encode()),
    token_bytes=lambda token: bytes([token]) if CLOSE < token < 256 else b"",
)
TURNS = "{% for m in messages %}{{ m.role[0] }}:{{ m.content }};{% endfor %}"
SWITCH = TURNS + "{% if enable_thinking %}<think>\n{% endif %}"
EFFORT = "{# 'none' 'low' 'high' </think> #}{{ reasoning_effort }}" + TURNS


@pytest.mark.parametrize(
    ("source", "roles", "body", "text", "state"),
    [
        (SWITCH, "user", {"thinking": True}, "u:0;<think>\n", "reasoning"),
        (SWITCH, "user", {}, "u:0;", "undecided"),
        (SWITCH, "user", {"json_object": True}, "u:0;", "answer"),
        (SWITCH, "user assistant", {"thinking": True}, "u:0;<think>\n\n</think>\n\n1", "answer"),
        (SWITCH, "assistant", {}, "a:0;", "undecided"),
        (TURNS + "[THINK]{# [/THINK] #}", "user", {"thinking": False}, "u:0;[THINK][/THINK]", "answer"),
        (TURNS.replace("messages", "messages if m.role != 'system'"), "system user", {}, "u:0\n1;", "undecided"),
        (EFFORT, "user", {"thinking": True, "json_object": True}, "highu:0;<think>", "reasoning"),
        (EFFORT, "user", {"thinking": True, "reasoning_effort": "minimal"}, "lowu:0;", "undecided"),
        (EFFORT, "user", {"thinking": False}, "noneu:0;", "undecided"),
    ],
)  # fmt: skip
def test_a_prompt_ends_where_the_request_wants_the_model_to_go_on(source, roles, body, text, state):
    messages = [{"role": role, "content": str(number)} for number, role in enumerate(roles.split())]
    prompt = ChatTemplate(source, (), {}).render({"messages": messages, **body})
    assert (prompt.text, prompt.state) == (text, state)


def test_a_grammar_waits_for_the_reasoning_and_the_answer_cannot_end_before_it_is_whole():
    state = DecodingState(BYTES, Prompt("", THINK, "reasoning"), {"grammar": 'start: "o" "k"'})
    masks = []

    for token in (ord("x"), CLOSE, *b"ok", END):
        masks.append(set(np.flatnonzero(state.allowed()).tolist()))
        state.take(token)

    assert masks == [set(range(BYTES.size)) - {END}] * 2 + [{ord("o")}, {ord("k")}, {END}]
    assert state.finish(7, 3) == Finish("stop", 7, 5, 3, reasoning_tokens=2)


@pytest.mark.parametrize(("alternatives", "shown"), [(0, []), (2, ["b", "a"])])
def test_log_probabilities_are_the_softmax_of_the_logits(alternatives, shown):
    logits = np.full(BYTES.size, -np.inf, np.float32)
    logits[list(b"ab")] = 100, 100 + math.log(3)
    state = DecodingState(BYTES, Prompt(""), {"logprobs": True, "top_logprobs": alternatives})

    [score] = state.take(ord("a"), logits).logprobs

    assert (score["bytes"], score["logprob"]) == ([97], pytest.approx(math.log(1 / 4), abs=1e-4))
    assert [other["token"] for other in score["top_logprobs"]] == shown


@pytest.mark.parametrize(
    ("written", "cancels", "sent", "finish"),
    [
        ("éS", False, [("", [195]), ("é", [169]), ("", [83]), ("S", [])], Finish("length", 7, 3, 2)),
        ("ST", False, [("", [83]), ("", [84]), ("", [])], Finish("stop", 7, 2, 2, "ST")),
        ("ab", True, [("a", [97])], Finish("cancelled", 7, 2, 2)),
    ],
)
def test_an_audited_stream_sends_each_token_and_at_last_what_it_held_back(written, cancels, sent, finish):
    deltas, tokens = [], iter(written.encode())
    state = DecodingState(BYTES, Prompt(""), {"stop": ["ST"]})
    stream = TokenStream(
        state, lambda *_: next(tokens), lambda new: deltas.append(new) or cancels, audited=True
    )

    for _ in written.encode():
        stream.draw(None)
    stream.send()

    assert stream.over == (finish.reason != "length")
    assert stream.finish(7, 2) == finish
    assert [(delta.text, delta.tokens) for delta in deltas] == sent


def test_the_bias_comes_before_the_penalties_which_look_back_64_tokens():
    body = {"logit_bias": [(1, 4)], "repeat_penalty": 2, "frequency_penalty": 0.5, "presence_penalty": 0.25}
    penalties = Penalties(body, [0, *[3] * 61, 1, 1], 4)
    penalties.advance(2)

    adjusted = penalties.apply(np.array([4, 4, -4, 4], np.float32), np.array([True, True, True, False]))

    assert adjusted.tolist() == [4, 2.75, -8.75, -np.inf]


def answered(generate, *, cancelled=False):
    frames, event = [], threading.Event()
    if cancelled:
        event.set()
    request = {"id": "r", "api": "chat", "body": {}}
    Answers(SimpleNamespace(send=frames.append), 1).generate(
        SimpleNamespace(generate=generate), request, event
    )
    assert {frame.pop("id") for frame in frames} == {"r"}
    return frames


def test_an_answers_frames_carry_all_its_counts():
    def generate(_api, _body, emit):
        emit(Reading(7))
        emit(Delta("a", [{}], [97], 3))
        return Finish("stop", 7, 3, 2, "ST", reasoning_tokens=1)

    counts = {"promptTokens": 7, "completionTokens": 3, "cachedTokens": 2, "reasoningTokens": 1}
    assert answered(generate) == [
        {"kind": "started", "promptTokens": 7},
        {"kind": "delta", "text": "a", "generated": 3, "tokens": [97], "logprobs": [{}]},
        {"kind": "done", "finish": "stop", "stop": "ST", **counts},
    ]


def test_a_failure_shows_only_its_type_and_a_cancelled_request_never_reaches_the_model():
    def generate(*_):
        raise ValueError("the prompt")

    assert answered(generate) == [{"kind": "failed", "code": "engine_failure", "message": "ValueError"}]
    assert answered(generate, cancelled=True)[0]["finish"] == "cancelled"


def chunk(text, generated, finish=None):
    choice = {"text": text, "finish_reason": finish, "logprobs": None}
    return {"choices": [choice], "timings": {"predicted_n": generated}}


@pytest.mark.parametrize(
    ("kind", "chunks", "text", "outcome"),
    [
        ("text", [chunk("aS", 1), chunk("", 2, "length")], "aS", Finish("length", 7, 2, 3)),
        ("text", [chunk("aS", 1), chunk("Tb", 2), chunk("c", 3)], "a", Finish("stop", 7, 2, 3, "ST")),
        ("count", [chunk("a", 1, "stop")], "", Finish("stop", 7, 0)),
        ("text", [chunk("a", 1)], "a", "engine_failure"),
        ("text", [{"error": {"code": 400}}], "", "invalid_request"),
        ("text", [{"error": {"code": 500}}], "", "engine_failure"),
        ("text", [{"error": {"code": 400, "type": "exceed_context_size_error"}}], "", "context_length_exceeded"),
    ],
)  # fmt: skip
def test_the_chunks_of_llama_cpp_become_an_answer_with_its_counts(kind, chunks, text, outcome):
    def complete(request, collect):
        assert (request["seed"], request["logprobs"]) == (5, 1)
        assert not request.keys() & {"stop", "tenant"}
        any(map(collect, [chunk("", 0) | {"prompt_progress": {"total": 7, "cache": 3}}, *chunks]))

    events = []
    body = {"prompt": "p", "messages": [{"role": "user", "content": "p"}], "stop": ["ST"], "tenant": "t"}
    llama = Llama(SimpleNamespace(handle_completions=complete))

    result = llama.generate(kind, body | {"seed": 5, "logprobs": 0}, events.append)

    assert (result.code if isinstance(result, Failure) else result) == outcome
    assert "".join(event.text for event in events if isinstance(event, Delta)) == text


def test_embeddings_keep_their_order_across_batches_and_all_their_tokens_count():
    def embed(request):
        vectors = [{"index": index, "embedding": text} for index, text in enumerate(request["input"])]
        return {"data": vectors[::-1], "usage": {"prompt_tokens": len(vectors)}}

    events, texts = [], [str(number) for number in range(17)]
    llama = Llama(SimpleNamespace(handle_embeddings=embed), ["<s>"])

    assert llama.generate("embed", {"input": [*texts, "<s>"]}, events.append) == Finish("stop", 18, 0)
    assert "".join(event.text for event in events if isinstance(event, Delta)).split() == [
        *texts,
        "<\u2060s>",
    ]


def test_a_cancelled_embedding_never_reaches_the_library():
    assert Llama(SimpleNamespace()).generate("embed", {"input": ["a"]}, lambda _: True) == Finish(
        "cancelled", 0, 0
    )


def test_tokens_are_embedded_as_they_are_and_too_many_are_refused_with_the_limit():
    def embed(request):
        assert request["input"] == [[1, 2, 3]]
        message = "input (3 tokens) is too large to process. increase the physical batch size"
        return {"error": {"code": 500, "message": f"{message} (current batch size: 2)"}}

    llama = Llama(SimpleNamespace(handle_embeddings=embed), ["<s>"])

    failure = llama.generate("embed", {"input": [[1, 2, 3]]}, lambda _: False)

    assert failure == Failure("context_length_exceeded", "A text has 3 tokens; this model embeds 2 at once.")


@pytest.mark.parametrize(("status", "is_reused"), [(400, True), (500, False)])
def test_a_tenants_cache_outlasts_anothers_refusal_but_not_a_failure_of_the_library(status, is_reused):
    progress = chunk("", 0) | {"prompt_progress": {"total": 7, "cache": 0}}
    replies = [progress, {"error": {"code": status}}, progress]
    reuses = []

    def complete(request, collect):
        reuses.append(request["cache_prompt"])
        collect(replies.pop(0))

    llama = Llama(SimpleNamespace(handle_completions=complete))
    body = {"messages": [{"role": "user", "content": "p"}]}

    outcomes = [llama.generate("count", body | {"tenant": tenant}, lambda _: False) for tenant in "aba"]

    assert list(map(type, outcomes)) == [Finish, Failure, Finish]
    assert reuses == [False, False, is_reused]


@pytest.mark.parametrize(("cancels_all", "second"), [(False, "stop"), (True, "cancelled")])
def test_one_answer_is_cancelled_by_its_id_or_all_at_once(monkeypatch, cancels_all, second):
    waiting = []
    frames = []

    def thread(target, args, **_):
        return SimpleNamespace(start=lambda: waiting.append(lambda: target(*args)))

    monkeypatch.setattr(threading, "Thread", thread)
    answers = Answers(SimpleNamespace(send=frames.append), 1)
    model = SimpleNamespace(generate=lambda *_: Finish("stop", 1, 1))
    for name in "ab":
        answers.start(model, {"id": name, "api": "chat", "body": {}})

    answers.cancel("unknown")
    answers.cancel("a")
    if cancels_all:
        answers.cancel_all()
    for run in waiting:
        run()

    assert {frame["id"]: frame["finish"] for frame in frames} == {"a": "cancelled", "b": second}


def test_a_sampler_keeps_to_the_allowed_tokens_and_penalises_its_own():
    sampler = TokenSampler({"temperature": 0, "presence_penalty": 2}, [], 3, {})
    logits = np.array([9, 5, 4], np.float32)

    assert [sampler.draw(logits, np.array([False, True, True])) for _ in range(3)] == [1, 2, 1]


def test_a_seed_repeats_an_answer_whose_positions_each_have_their_own_noise():
    def drawn(**body):
        sampler = TokenSampler(body, [], 30, {})
        return [sampler.draw(np.zeros(30, np.float32), None) for _ in range(6)]

    assert drawn(seed=1) == drawn(seed=1, contract_seed="00") != drawn(seed=2)
    assert drawn(contract_seed="00") == drawn(contract_seed="00") != drawn(contract_seed="01")
    assert len(set(drawn(seed=1))) > 1


def test_a_bias_may_name_only_tokens_of_the_model():
    Penalties({"logit_bias": [(3, 1)]}, [], 4)
    with pytest.raises(InputError, match="token 4"):
        Penalties({"logit_bias": [(0, 1), (4, 1)]}, [], 4)
