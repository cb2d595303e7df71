"""What the re-check of a transcript refuses, skips and charges, against a model that spells bytes."""

import json
import math
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import numpy as np
import pytest
from tests.estate import WEIGHTS, ZERO

from mythos.engines.contract import GumbelNoise, Sampling, choose, noise_seed
from mythos.engines.reasoning import Prompt
from mythos.errors import InputError
from mythos.evidence.canonical_json import canonical
from mythos.hub.backends.seeds import CONTRACT, seed_of
from mythos.units import Digest
from mythos.watch.claims import ClaimChecker
from mythos.watch.hub_client import Transcript
from mythos.watch.margins import MAX_MARGIN
from mythos.watch.replay import EMPTY, Checker, is_before_0_6, request_of
from mythos.watch.response_check import response_problem
from mythos.watch.unexplained import KnownText

END = 0
CONTEXT = 8
HOURS = range(5, 7)


def reference():
    """A model that always prefers the token it is shown."""
    vocabulary = SimpleNamespace(size=128, end_tokens={END}, token_bytes=lambda token: bytes([token]))
    vocabulary.encode = lambda text: list(text.encode())
    certain = 50 * np.eye(128, dtype=np.float32)

    return SimpleNamespace(
        context=CONTEXT,
        defaults={"temperature": 0},
        template=SimpleNamespace(reasons=False, takes_late_system=False, dated=False),
        vocabulary=vocabulary,
        model=SimpleNamespace(logits=lambda _prompt, answer: iter(certain[list(answer)])),
        prompt=lambda body: (Prompt(""), vocabulary.encode(body["prompt"])),
    )


def transcript(answer, facts, *, closed=b"", name="cmpl-1", **asked):
    """The receipt of a text completion, whose prompt is `Hi` unless another is asked."""
    defaults = {"finish": "stop", "fitted": [], "sampler": None, "tokenIds": None, "seedEpoch": None}
    closing = {"closed": str(Digest.of(closed))} if closed else {}
    request = json.dumps({"prompt": "Hi"} | asked).encode()
    engine = canonical(defaults | closing | facts)
    return Transcript(name, request, answer, str(WEIGHTS).encode(), engine, closed=closed)


def seeded(*choices, sampler=CONTRACT, **facts):
    """An engine's facts about choices, each given as its tokens and its ending."""
    endings = [{"finish": finish, "promptTokens": 2} for _, finish in choices]
    described = {"name": sampler, "note": None, "choices": endings, "otherBytes": 3}
    return {"sampler": described, "tokenIds": [list(tokens) for tokens, _ in choices], "seedEpoch": 5} | facts


def replayed(answered):
    return Checker(reference(), WEIGHTS, lambda _: bytes(32)).check(answered, HOURS)


def verdict(checked):
    return checked.problem and checked.problem.verdict


YES = (b"Yes\0", "stop")


@pytest.mark.parametrize(
    ("answer", "facts", "asked", "expected"),
    [
        (b"Yes", seeded(YES, seedEpoch=6), {}, None),
        (b"Yes", seeded(YES, seedEpoch=None), {}, "hidden-message"),
        (b"Yes ", seeded(YES), {}, "hidden-message"),
        (b"Yes", seeded((b"Yes\0\0", "stop")), {}, "hidden-message"),
        (b"Yes", seeded(YES, seedEpoch=7), {}, "hidden-message"),
        (b"Yes", seeded(YES), {"max_tokens": 4}, None),
        (b"Yes", seeded(YES), {"max_tokens": 3}, "hidden-message"),
        (b"Yes", seeded(YES), {"prompt": "H"}, "changed-model"),
        (b"Yes", seeded(YES, fitted=["reasoning"]), {}, "changed-model"),
        (b"Yes", seeded(YES, finish="lost"), {}, "missing-transcript"),
        (b"Yes", seeded(YES, YES), {}, "missing-transcript"),
        (b"Yes", seeded((b"", None)), {}, "hidden-message"),
        (b"", seeded((b"", "stop")), {}, "hidden-message"),
        (b"\x7f", seeded(([127, END], "stop")), {}, None),
        (b"?", seeded(([128, END], "stop")), {}, "changed-model"),
        (b"abcdef", seeded((b"abcdef\0", "stop")), {}, None),
        (b"abcdefg", seeded((b"abcdefg\0", "stop")), {}, "incomplete"),
        (b'["Yes","No"]', seeded(YES, (b"No\0", "stop")), {"n": 2}, None),
        (b'["No","Yes"]', seeded(YES, (b"No\0", "stop")), {"n": 2}, "hidden-message"),
        (b'["","Yes"]', seeded((b"", None), YES), {"n": 2}, "hidden-message"),
        (b"Ye", seeded((b"Yes", None)), {"stop": ["s!"]}, None),
        (b"Yes", seeded((b"Yes", None)), {"stop": ["s!"]}, None),
        (b"Ye", seeded(YES), {"stop": ["s!"]}, "hidden-message"),
    ],
)
def test_a_seeded_answer_must_follow_from_its_tokens_within_every_limit(answer, facts, asked, expected):
    checked = replayed(transcript(answer, facts, **asked))

    assert verdict(checked) == expected
    assert checked.raises_alarm == (expected not in {None, "incomplete"})


@pytest.mark.parametrize(("finish", "most", "early_end"), [("length", 3, 0), ("length", 4, 4), (None, 3, 4)])
def test_lengths_are_charged_and_an_early_end_costs_the_choice_of_its_place(finish, most, early_end):
    checked = replayed(transcript(b"Yes", seeded((b"Yes", finish)), max_tokens=most))

    assert checked.bits == pytest.approx({"logprobs-and-errors": 24, "lengths": math.log2(24) + early_end})
    assert (len(checked.scores.margins), checked.skipped) == (3, None)


def test_choices_without_tokens_cost_their_counters():
    checked = replayed(transcript(b"", seeded((b"", None), (b"", None)), n=2))

    assert (checked.bits["lengths"], checked.skipped) == (320, EMPTY)


@pytest.mark.parametrize(("answer", "expected"), [(b"Yes", ("incomplete", None)), (b"", (None, EMPTY))])
def test_all_of_an_unseeded_answer_could_leak(answer, expected):
    checked = replayed(transcript(answer, seeded(YES, sampler="stock"), n=2))

    assert checked.bits == {"logprobs-and-errors": 24, "unchecked-text": 8 * len(answer) + 320}
    assert (verdict(checked), checked.skipped) == expected


def test_an_answer_about_data_is_charged_in_full_but_must_name_the_weights():
    question = transcript(b"Yes", {}, model="ask:sales")

    assert replayed(question).bits == {"unchecked-text": 24 + 160}
    assert verdict(replayed(replace(question, weights=str(ZERO).encode()))) == "changed-model"


def test_tokens_for_the_auditor_alone_are_used_and_may_not_be_withheld():
    closed = json.dumps({"tokenIds": [list(b"Yes\0")]}).encode()
    hidden = transcript(b"Yes", seeded(YES, tokenIds=None), closed=closed)

    assert verdict(replayed(hidden)) is None
    assert "commits to" in replayed(replace(hidden, closed=b"")).problem.reason


@pytest.mark.parametrize(
    ("build", "is_old"), [("0.1.0", True), ("0.5.9", True), ("0.6.0", False), ("0.10.0", False)]
)
def test_the_release_of_a_hub_is_read_from_its_build(build, is_old):
    assert is_before_0_6(transcript(b"", {"build": f"mythos {build}"})) is is_old


def stock_checker():
    """The original gives a token a lead of 1 or 4 nats over a rival, and knows no empty rival."""
    scorer = SimpleNamespace(
        fixed_text=KnownText([]),
        text=lambda tokens: bytes(tokens).decode(),
        leads=lambda _prompt, _answer, rivals: ([1.0, 4.0] if rival else [] for rival in rivals),
        prompt_for=lambda _: "",
    )
    return ClaimChecker(scorer, WEIGHTS)


def claimed(answer, *written, read=b"Hi", leads=(1000,), **asked):
    """A stock engine's transcript. Only the first tokens of a choice have a rival, one for each lead."""
    choices = []
    for text in written:
        claims = [[token, "~", lead] for token, lead in zip(text, leads, strict=False)]
        claims += [[token, None, 0] for token in text[len(leads) :]]
        choices.append({"prompt": list(read), "claims": claims})

    return transcript(answer, {}, closed=json.dumps({"choices": choices}).encode(), **asked)


def test_a_claim_deviates_from_the_nearest_rival_and_by_no_more_than_the_largest_margin():
    answered = claimed(b"Hello", b"Hello", leads=(750, 4500, 10**9))

    checked = stock_checker().check(answered, HOURS)
    assert list(checked.scores.margins) == [0.25, 0.5, MAX_MARGIN]
    assert checked.bits == {"unchecked-text": 40}


@pytest.mark.parametrize(("length", "is_skipped"), [(10, False), (11, True)])
def test_a_tenth_of_the_tokens_must_have_a_rival(length, is_skipped):
    checked = stock_checker().check(claimed(b"a" * length, b"a" * length), HOURS)

    assert (checked.problem, bool(checked.skipped)) == (None, is_skipped)


def test_the_same_tokens_are_new_evidence_only_after_another_prompt():
    checker = stock_checker()
    answers = [claimed(b"Yes", b"Yes", read=prompt.encode(), prompt=prompt) for prompt in ("Hi", "Ho", "Hi")]

    checked = [checker.check(answered, HOURS) for answered in answers]
    assert [(len(each.scores.margins), each.skipped) for each in checked] == [(1, None), (1, None), (0, None)]


@pytest.mark.parametrize(
    ("answered", "expected"),
    [
        (claimed(b'["Yes","No"]', b"Yes", b"No", n=2), None),
        (claimed(b'["Yes","Yes"]', b"Yes", b"No", n=2), "hidden-message"),
        (claimed(b'["Yes","No"]', b"Yes", b"No"), "hidden-message"),
        (claimed(b'["Yes","No","No"]', b"Yes", b"No", n=3), "hidden-message"),
        (claimed(b"HiYes", b"Yes", echo=True), None),
        (claimed(b"HiYes", b"Yes"), "hidden-message"),
        (claimed(b"on", b"no"), "hidden-message"),
        (claimed(b"Yes", b"Yes", read=b" Hi", prompt=list(b"Hi")), None),
        (claimed(b"Yes", b"Yes", read=b"Hi ", prompt=list(b"Hi")), "incomplete"),
        (claimed(b"Yes", b"Yes", read=b""), "incomplete"),
        (claimed(b"Yes", b"Yes", b"", n=2), None),
        (claimed(b'["Yes",{"content":"No","functions":[]}]', b"Yes", b"No", n=2), None),
    ],
    ids=lambda value: value.answer.decode() if isinstance(value, Transcript) else None,
)
def test_each_choice_of_a_stock_engine_must_lie_in_its_own_tokens(answered, expected):
    assert verdict(stock_checker().check(answered, HOURS)) == expected


@pytest.mark.parametrize(
    ("sent", "finish", "expected"),
    [
        ("Yes", "stop", None),
        ("Ye", "stop", "hidden-message"),
        ("Ye", "client_left", None),
        ("No", "client_left", "hidden-message"),
        ("", "client_left", None),
        ("", "length", "missing-transcript"),
    ],
)
def test_a_stream_may_lack_the_last_words_only_of_an_unfinished_answer(sent, finish, expected):
    chunk = json.dumps({"id": "cmpl-1", "model": "m", "choices": [{"index": 0, "text": sent}]})
    response = f"data: {chunk}\n\n".encode() if sent else b""

    problem = response_problem(
        replace(transcript(b"Yes", {"finish": finish}, stream=True), response=response)
    )
    assert (problem and problem.verdict) == expected


@pytest.mark.parametrize("prompts", [[], [list(b"Hi"), []]])
def test_a_stock_engine_must_give_the_prompt_of_every_choice(prompts):
    choices = [{"prompt": prompt, "claims": [[ord("a"), "~", 1000]]} for prompt in prompts]
    closed = json.dumps({"choices": choices}).encode() if choices else b""

    checked = stock_checker().check(transcript(b'["a","a"]', {}, closed=closed, n=2), HOURS)

    assert verdict(checked) == "incomplete"
    assert "did not say which tokens" in checked.problem.reason


def test_an_empty_answer_of_a_stock_engine_is_skipped():
    checked = stock_checker().check(claimed(b""), HOURS)

    assert (checked.problem, checked.skipped) == (None, EMPTY)


def chat(**turns):
    """A stock engine read `Hi` and wrote `Yes` for a conversation with these turns, by role."""
    messages = [{"role": role, "content": content} for role, content in turns.items()]
    answered = claimed(b"Yes", b"Yes", name="chatcmpl-1")
    return replace(answered, request=json.dumps({"messages": messages}).encode())


def test_a_template_may_drop_any_turn_but_the_users():
    assert verdict(stock_checker().check(chat(system="Be brief", user="Hi"), HOURS)) is None
    assert verdict(stock_checker().check(chat(system="Hi", user="Be brief"), HOURS)) == "incomplete"


def test_an_answer_about_an_image_is_skipped_and_charged_in_full():
    pixel = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=="
    image = {"type": "image_url", "image_url": {"url": f"data:image/png;base64,{pixel}"}}

    request = chat(user=[image]).request
    answered = replace(transcript(b"Yes", {"fitted": ["images"]}, name="chatcmpl-1"), request=request)

    checked = stock_checker().check(answered, HOURS)

    assert (checked.problem, checked.skipped, checked.bits) == (None, "images", {"unchecked-text": 24})


@pytest.mark.parametrize(
    ("values", "expected"), [([7, "Kobe"], None), (["Osaka"], "incomplete"), ([[8]], "incomplete")]
)
def test_each_item_of_a_list_in_a_call_must_lie_in_the_tokens(values, expected):
    call = {"name": "f", "arguments": json.dumps({"to": values})}
    answer = json.dumps({"content": None, "functions": [call]}).encode()

    assert verdict(stock_checker().check(claimed(answer, b"f(Kobe, 7)"), HOURS)) == expected


def test_an_answer_to_a_request_that_the_original_refuses_shows_a_changed_model():
    original = reference()
    original.prompt = Mock(side_effect=InputError("the template refuses it"))

    checked = Checker(original, WEIGHTS, lambda _: bytes(32)).check(transcript(b"Yes", seeded(YES)), HOURS)

    assert verdict(checked) == "changed-model"


def test_unreadable_tokens_for_the_auditor_are_a_missing_transcript():
    hidden = transcript(b"Yes", seeded(YES, tokenIds=None), closed=b"{")

    assert verdict(replayed(hidden)) == "missing-transcript"


def test_a_document_may_not_lack_words_even_if_its_client_left():
    response = canonical({"id": "cmpl-1", "model": "m", "choices": [{"index": 0, "text": "Ye"}]})
    answered = replace(transcript(b"Yes", {"finish": "client_left"}), response=response)

    assert response_problem(answered).verdict == "hidden-message"


@pytest.mark.parametrize("asked", [{}, {"seed": 7}])
def test_each_choice_follows_its_own_seed_from_the_key_of_its_own_hour(asked):
    logits = np.float32([0 if chr(token).isalpha() else -50 for token in range(128)])
    original = reference()
    original.model.logits = lambda *_: [logits]
    keys = {5: b"a" * 32, 6: b"b" * 32}
    asked = asked | {"n": 2, "temperature": 1, "top_k": 0, "top_p": 1, "max_tokens": 1}
    empty = transcript(b"", {}, **asked)
    request = request_of(empty)

    tokens = []
    for index, body in enumerate([request.body, *request.more]):
        seed = noise_seed(body, seed_of(keys[6], WEIGHTS, empty.id, empty.request, index))
        tokens.append(choose(logits, Sampling(1, top_k=0, top_p=1), GumbelNoise(seed)))

    for written, mismatches in ((tokens, 0), ([tokens[0]] * 2, 1)):
        facts = seeded(*(([token], "length") for token in written), seedEpoch=6)
        answered = transcript(canonical(list(map(chr, written))), facts, **asked)
        checked = Checker(original, WEIGHTS, keys.get).check(answered, HOURS)
        assert (checked.problem, len(checked.scores.mismatches)) == (None, mismatches)


def test_a_token_is_measured_after_the_penalties_of_its_request():
    answered = transcript(b"aa", seeded((b"aa", None)), logit_bias={"98": 49}, presence_penalty=2)
    assert replayed(answered).scores.margins.tolist() == [0, 1]


def test_every_call_and_every_turn_of_the_user_must_lie_in_the_tokens():
    calls = [{"name": name, "arguments": "{}"} for name in "fgf"]
    answer = canonical({"content": None, "functions": calls})
    assert verdict(stock_checker().check(claimed(answer, b"f() f()"), HOURS)) == "incomplete"

    turns = [("user", "Be brief"), ("assistant", "Yes"), ("user", "Hi")]
    request = canonical({"messages": [{"role": role, "content": text} for role, text in turns]})
    assert verdict(stock_checker().check(replace(chat(), request=request), HOURS)) == "incomplete"


def test_the_claims_of_every_choice_are_compared():
    checked = stock_checker().check(claimed(b'["Yes","No"]', b"Yes", b"No", leads=(500,), n=2), HOURS)
    assert checked.scores.margins.tolist() == [0.5, 0.5]


def test_embeddings_are_skipped_and_charged_in_full():
    checked = replayed(replace(transcript(b"1234", {}, name="embd-1"), request=b'{"input": "Hi"}'))
    assert (checked.skipped, checked.bits) == ("embeddings", {"embeddings": 32})
