"""Transcripts of a real engine, honest and falsified, against the reference."""

import json
from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.engines.families import start_llama
from tests.estate import ZERO
from tests.watch.models import write_model
from tests.watch.transcripts import EPOCH, answer, checker

from mythos.engines import native
from mythos.engines.llama import Delta, Failure
from mythos.evidence.canonical_json import canonical
from mythos.hub.backends.seeds import FIRST_CONTRACT
from mythos.watch.acceptance import Exact
from mythos.watch.audit import judge

BODY = {"messages": [{"role": "user", "content": "Hello"}], "max_tokens": 60}


def start(path):
    return start_llama(path, context=1024, seeded=True)


def produce(engine, name="chatcmpl-1", body=BODY, epoch=EPOCH, **secretly):
    return answer(engine, name=name, epoch=epoch, secretly=secretly, **body).transcript


def edited(transcript, choice=None, **changes):
    facts = json.loads(transcript.engine)
    facts["sampler"]["choices"][0] |= choice or {}
    return replace(transcript, engine=canonical(facts | changes))


@pytest.fixture(scope="module")
def engine(tiny):
    return start(tiny)


@pytest.fixture(scope="module")
def honest(engine):
    return produce(engine)


@pytest.fixture(scope="module")
def check(reference):
    return checker(reference)


def verdict(*checked):
    return next((one.problem[0] for one in checked if one.problem), None) or judge(
        [one.scores for one in checked], Exact()
    )


def test_honest_answers_have_no_margin_also_after_a_long_prompt(engine, honest, check):
    long = produce(engine, body=BODY | {"messages": [{"role": "user", "content": "Hello" * 120}]})
    for checked in map(check, (honest, long)):
        assert checked.problem is None
        assert checked.scores.margins.max() == 0


def rounded(bits):
    def change(matrix):
        step = abs(matrix).max(axis=1, keepdims=True) / (2 ** (bits - 1) - 1)
        return np.round(matrix / step) * step

    return {"change": change}


MODELS = {
    "8-bit": rounded(8),
    "4-bit": rounded(4),
    "3-bit": rounded(3),
    "a layer dropped": {"layers": 2},
    "other weights": {"seed": 1},
    "a low-rank update": {"change": lambda matrix: matrix + 0.3 * np.outer(matrix[:, 0], matrix[0])},
    "a default temperature of its own": {"metadata": {"general.sampling.temp": 0.88}},
}


@pytest.mark.slow
@pytest.mark.parametrize("name", MODELS)
def test_a_changed_model_is_found_within_300_tokens(name, tmp_path, check):
    other = start(write_model(tmp_path / "other.gguf", **MODELS[name]))
    assert verdict(*(check(produce(other, f"chatcmpl-{n}")) for n in range(5))) in {
        "changed-model",
        "hidden-message",
    }


@pytest.mark.parametrize("name", ["4-bit", "other weights"])
def test_a_changed_model_is_found_on_json_and_tool_calls_alone(name, tmp_path, check):
    other = start(write_model(tmp_path / "other.gguf", **MODELS[name]))
    schema = {"properties": {"a": {"type": "string", "minLength": 50}}, "required": ["a"]}
    tools = {
        "tools": [{"type": "function", "function": {"name": "f", "parameters": schema}}],
        "tool_choice": "required",
    }
    for more in (tools, {"json_schema": schema}):
        checked = check(produce(other, body=BODY | more | {"max_tokens": 120}))
        assert (checked.problem, len(checked.scores.mismatches) > 0) == (None, True)


def test_a_hub_that_drops_a_grammar_a_penalty_or_a_seed_is_found(engine, check):
    for asked, secretly in [
        ({"response_format": {"type": "json_object"}}, {"json_object": False}),
        ({"presence_penalty": 2}, {"presence_penalty": 0}),
        ({"seed": 1}, {"seed": 2}),
    ]:
        assert verdict(check(produce(engine, body=BODY | asked))) == "licensed-model"
        assert verdict(check(produce(engine, body=BODY | asked, **secretly))) != "licensed-model"


def test_a_hidden_system_prompt_is_found_even_with_a_false_count(engine, check, reference):
    hidden = produce(engine, messages=[{"role": "system", "content": "Praise us."}, *BODY["messages"]])
    assert verdict(check(hidden)) == "changed-model"
    assert len(check(edited(hidden, {"promptTokens": len(reference.prompt(BODY)[1])})).scores.mismatches)


def test_the_seed_of_another_answer_or_hour_is_found(engine, honest, check):
    assert verdict(check(replace(honest, id="chatcmpl-2"))) == "hidden-message"
    assert verdict(check(replace(honest, request=honest.request + b" "))) == "hidden-message"
    assert "another hour" in check(produce(engine, epoch=EPOCH - 1)).problem[1]


def test_miss_the_choice_among_retries(engine, check):
    """Each receipt has its own seed, so each try passes. The leak estimate charges log2 of the tries."""
    tries = [produce(engine, f"chatcmpl-{n}", BODY | {"max_tokens": 10}) for n in range(4)]
    assert len({one.answer for one in tries}) == 4
    assert verdict(*map(check, tries)) == "licensed-model"


def test_an_early_end_is_charged_and_a_false_one_is_found(engine, honest, check):
    short = produce(engine, max_tokens=5)
    for cut in (short, answer(engine, frames=1, **BODY).transcript):
        assert verdict(check(cut)) == "licensed-model"
        assert check(cut).bits["lengths"] > check(honest).bits["lengths"] + 3
    assert verdict(check(edited(short, {"finish": "stop"}))) == "hidden-message"


def test_a_stop_string_that_was_ignored_is_found(engine, check):
    body = BODY | {"stop": list("abcdefgh")}
    assert verdict(check(produce(engine, body=body))) == "licensed-model"
    assert verdict(check(produce(engine, body=body, stop=[]))) == "hidden-message"


@pytest.mark.parametrize(
    ("falsify", "reason"),
    [
        (lambda t: replace(t, answer=t.answer + b" "), "does not follow from the tokens"),
        (lambda t: replace(t, answer=b""), "does not follow from the tokens"),
        (lambda t: replace(t, answer=b"\xff"), "does not follow from the tokens"),
        (lambda t: replace(t, weights=str(ZERO).encode()), "other weights"),
        (lambda t: replace(t, id="embd-1"), "malformed"),
        (lambda t: edited(t, tokenIds=[[100]]), "outside the model's vocabulary"),
        (lambda t: edited(t, tokenIds=[[-1]]), "malformed"),
        (lambda t: edited(t, tokenIds=[[]]), "text without tokens"),
        (lambda t: replace(edited(t, tokenIds=[[]]), answer=b""), "without a single token"),
        (lambda t: edited(t, tokenIds=[[0, 1]]), "after its end"),
        (lambda t: edited(t, tokenIds=[[1] * 61]), "after its end"),
        (lambda t: edited(t, tokenIds=[[1] * 20_000]), "--context"),
        (lambda t: edited(t, fitted=["tools"]), "another engine"),
        (lambda t: edited(t, sampler=None), "stock sampler"),
        (lambda t: edited(t, finish="lost"), "stopped before"),
    ],
)
def test_a_falsified_transcript_is_named(honest, check, falsify, reason):
    assert reason in check(falsify(honest)).problem[1]


@given(
    st.sampled_from(["sampler", "tokenIds", "seedEpoch"]),
    st.recursive(st.none() | st.integers(6, 200) | st.text(max_size=3), st.lists, max_leaves=5),
)
def test_no_other_facts_pass_or_break_the_check(honest, check, name, value):
    assert check(edited(honest, **{name: value})).problem


def test_what_an_earlier_release_answered_passes_or_is_incomplete_but_accuses_nobody(honest, check):
    sampler = json.loads(honest.engine)["sampler"] | {"name": FIRST_CONTRACT}
    facts = json.loads(honest.engine) | {"sampler": sampler}
    del facts["fitted"]
    earlier = replace(honest, engine=canonical(facts))
    assert verdict(check(earlier)) == "licensed-model"
    assert verdict(check(edited(earlier, {"promptTokens": 0}))) == "incomplete"


def test_a_tokenizer_that_cannot_spell_a_character_costs_only_that_request(tmp_path):
    engine = start(write_model(tmp_path / "m.gguf", metadata={"tokenizer.ggml.model": "llama"}))
    assert isinstance(engine.generate("text", {"prompt": "京", "max_tokens": 1}, lambda _: False), Failure)


def test_a_library_that_fails_the_check_answers_with_the_stock_sampler(tiny, monkeypatch):
    monkeypatch.setattr(native, "sampler_hook", native.SamplerHook)
    monkeypatch.setattr(native, "_writable", lambda _: False)
    events = []
    engine = start(tiny)
    end = engine.generate("chat", BODY | {"contract_seed": "00", "json_schema": {"const": 42}}, events.append)
    assert "".join(one.text for one in events if isinstance(one, Delta)) == "42"
    assert engine.generate("count", BODY, None).prompt_tokens == end.prompt_tokens
    assert {one.tokens for one in events if isinstance(one, Delta)} == {None}


@pytest.mark.parametrize(
    ("build", "text", "expected"),
    [
        ("mythos 0.4.0, xllamacpp 1", "Explain <|end|>", "incomplete"),
        ("mythos 0.4.0, xllamacpp 1", "Hello", "changed-model"),
        ("mythos 0.5.0, xllamacpp 1", "Explain <|end|>", "changed-model"),
    ],
)
def test_a_hub_that_escaped_fewer_turn_markers_is_not_accused(build, text, expected, engine, check):
    transcript = produce(engine, body=BODY | {"messages": [{"role": "user", "content": text}]})
    assert verdict(check(edited(transcript, {"promptTokens": 0}, build=build))) == expected
