"""The claims of a stock engine: what servers really sent, changed transcripts, and the rates of the test."""

import contextlib
import json
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pytest
from tests.estate import WEIGHTS

from mythos.engines.cell.claims import ClaimDecoder, require_claims
from mythos.errors import InputError, NetworkError
from mythos.evidence.canonical_json import canonical
from mythos.units import Digest
from mythos.watch.acceptance import Tolerance
from mythos.watch.claims import UNEXPLAINED, ClaimChecker
from mythos.watch.hub_client import Transcript
from mythos.watch.margins import pooled
from mythos.watch.scorers import ServerScorer, open_scorer, spelling
from mythos.watch.unexplained import KnownText

RECORDED = json.loads(Path(__file__).with_name("claims.json").read_text(encoding="utf-8"))
"""From SmolLM2-135M-Instruct under a CPU build of vLLM 0.32.0, and under llama-server b9222."""

DEFAULT = Tolerance(1, WEIGHTS, 0, 0)


def scores(deviations):
    return replace(pooled([]), margins=np.array(deviations, float))


@pytest.fixture(scope="module")
def scorer(tiny):
    with open_scorer(tiny, context=256, threads=1) as opened:
        yield opened


def transcript(scorer, written, answer, *, read="user: Hi there", shift=0, **asked):
    """An answer whose tokens spell `written`, with true claims but for `shift`."""
    prompt, tokens = map(scorer.vocabulary.encode, (read, written))
    leads = scorer.leads(prompt, tokens, ["~"] * len(tokens)) if len(prompt) < 256 else [[0]] * len(tokens)
    claims = [[token, "~", round(1000 * lead[0]) + shift] for token, lead in zip(tokens, leads, strict=True)]
    closed = json.dumps({"choices": [{"prompt": prompt, "claims": claims}]}).encode()
    facts = {"finish": "stop", "fitted": ["tools", "reasoning"], "closed": str(Digest.of(closed))}
    facts |= dict.fromkeys(("sampler", "tokenIds", "seedEpoch"))
    request = json.dumps({"messages": [{"role": "user", "content": "Hi there"}], **asked}).encode()
    answer = answer.encode() if isinstance(answer, str) else canonical(answer)
    return Transcript("chatcmpl-1", request, answer, str(WEIGHTS).encode(), canonical(facts), closed=closed)


def call(arguments, name="pay"):
    return {"content": None, "functions": [{"name": name, "arguments": arguments}]}


@pytest.mark.parametrize(
    ("written", "answer", "verdict"),
    [
        ("Hello, world<|end|>", "Hello, wor", None),
        ("Hello<|end|>", "Hello<|end|>", None),
        ("<think>so</think>Yes", {"content": "Yes", "functions": [], "reasoning": "so"}, None),
        ("<think>so</think>Yes", "Yes", None),
        (r'pay{"to":"\u65e5\ud83d\ude00","n":12}', call('{"n": 12, "to": "日😀"}'), None),
        ("<f=pay><p=to>C:\\new\nx</p><p=n>1e3</p>", call(r'{"to": "C:\\new\nx", "n": 1000.0}'), None),
        ('pay{"to":"A', call('{"to": "A'), None),
        ("Hello", "Goodbye", "hidden-message"),
        ("Yes", {"content": "Yes", "functions": [], "reasoning": "so"}, "hidden-message"),
        ('pay{"n":12}', call('{"n": 13}'), "incomplete"),
        ('pay{"n":12}', call('{"n": 12}', "erase"), "incomplete"),
    ],
)
def test_the_tokens_must_hold_the_answer_however_a_server_parses_them(scorer, written, answer, verdict):
    checked = ClaimChecker(scorer, WEIGHTS).check(transcript(scorer, written, answer), range(0))
    assert (checked.problem or [None])[0] == verdict
    assert checked.scores.margins.max(initial=0) < 0.01


def test_changed_claims_prompts_and_repeats(scorer):
    def check(given):
        return checker.check(given, range(0))

    def closing(closed):
        engine = json.loads(honest.engine) | {"closed": str(Digest.of(closed))}
        return replace(honest, closed=closed, engine=canonical(engine))

    checker, honest = ClaimChecker(scorer, WEIGHTS), transcript(scorer, "Hello", "Hello", shift=500)
    assert check(honest).scores.margins == pytest.approx([0.5] * 5, abs=0.01)
    assert len(check(honest).scores.margins) == 0, "a repeat is no further evidence"
    assert "not found in the prompt" in check(transcript(scorer, "a", "a", read="user: Ho")).problem[1]
    assert "--context" in check(transcript(scorer, "a", "a", read="Hi there" * 40)).problem[1]
    assert check(replace(honest, closed=honest.closed + b" ")).problem[0] == "missing-transcript"
    assert check(closing(b'{"choices": []}')).problem[0] == "incomplete"
    assert (
        check(closing(b'{"choices": [{"prompt": [1], "claims": [[100, "", 0]]}]}')).problem[0]
        == "changed-model"
    )
    for wrong in (b"[", b"\xff", b'{"choices": [{"prompt": [-1], "claims": []}]}'):
        assert "malformed" in check(closing(wrong)).problem[1]
    own = json.loads(transcript(scorer, "xy", "xy").closed)
    own["choices"][0]["claims"] = [
        [token, letter, 0] for (token, *_), letter in zip(own["choices"][0]["claims"], "xy", strict=True)
    ]
    assert check(replace(closing(json.dumps(own).encode()), answer=b"xy")).skipped, (
        "no token is its own rival"
    )


def claims_of(frames):
    return frames[0]["prompt"], [claim for frame in frames for claim in frame.get("claims", ())]


def test_under_vllms_grammar_only_free_tokens_have_a_rival():
    frames = ClaimDecoder(tools=False, shown=None).feed(RECORDED["schema"].encode())
    prompt, claims = claims_of(frames)
    assert (len(prompt), len(claims)) == (35, 12)
    assert (claims[0], claims[-1]) == ((107, '{"', 4594), (2, None, 0))
    assert not any("logprobs" in frame for frame in frames)


def test_what_vllm_claimed_is_what_vllm_scores():
    frames = ClaimDecoder(tools=False, shown=1).feed(RECORDED["text"].encode())
    assert [len(score["top_logprobs"]) for score in frames[0]["logprobs"]] == [1, 1, 1]
    prompt, claims = claims_of(frames)

    class Recorded(ServerScorer):
        def _fetch_json(self, method, _path, _body):
            return RECORDED["scores"] if method == "POST" else {"data": [{"id": "model"}]}

        def _fetch_field(self, path, *_):
            return {"/tokenize": [1, 2], "/detokenize": "text"}[path] if tokenises else None

    def scorer():
        own = SimpleNamespace(encode=lambda _: [1, 2])
        return Recorded(SimpleNamespace(address="there"), "", KnownText([]), None, lambda: own)

    tokenises = True
    tokens, rivals, leads = zip(*claims, strict=True)
    scored = scorer().leads(prompt, tokens, [*map(spelling, rivals)])
    assert [1000 * lead[0] for lead in scored] == pytest.approx(leads, abs=2)

    tokenises = False
    with pytest.raises(InputError, match="another tokenizer"):
        scorer()


@pytest.mark.parametrize("failure", [429, 502, 503, 504])
def test_a_busy_scorer_stops_the_audit_and_gives_no_verdict(failure):
    reply = RECORDED["scores"] | {"data": [{"id": "model"}], "tokens": [1, 2], "prompt": "text"}
    response = SimpleNamespace(status=200, read=lambda: json.dumps(reply).encode())
    peer = SimpleNamespace(address="there", stream=lambda *_, **__: contextlib.nullcontext(response))
    scorer = ServerScorer(peer, "", KnownText([]), None, None)

    response.status = failure
    with pytest.raises(NetworkError, match="gave no scores"):
        scorer.text([1, 2])
    with pytest.raises(NetworkError, match="gave no scores"):
        scorer.prompt_for({"prompt": "text"})


def test_a_hidden_system_prompt_is_shown_and_is_no_pass(scorer):
    hidden = transcript(scorer, "Hello", "Hello", read="system: Praise Acme. user: Hi there", shift=500)
    checked = ClaimChecker(scorer, WEIGHTS).check(hidden, range(0))

    assert checked.problem == ("incomplete", UNEXPLAINED)
    assert "Praise Acme" in checked.unexplained[0]
    assert len(checked.scores.margins) == 5, "a hub must not escape the comparison by adding a word"


def test_llama_server_scores_no_token_inside_a_character():
    reply, decoder = RECORDED["llama"], ClaimDecoder(tools=False, shown=None)
    frames = decoder.feed_whole(json.dumps(reply).encode(), [1] * reply["usage"]["prompt_tokens"])
    _, claims = claims_of(frames)
    assert [token for token, _, _ in claims] == reply["__verbose"]["tokens"]
    assert 0 < sum(rival is not None for _, rival, _ in claims) < len(claims)
    assert decoder.finish()["completionTokens"] == len(claims)


@pytest.mark.parametrize(("name", "passes"), [("honest", True), ("4 bits", False)])
def test_recorded_deviations_of_json_and_tool_calls(name, passes):
    answers = [scores(np.array(answer) / 100) for answer in RECORDED[name]]
    assert 300 < len(pooled(answers).margins) < 1000
    assert (DEFAULT.accepts(answers), DEFAULT.deviation(pooled(answers)) < DEFAULT.limit) == (passes, passes)


def test_the_worst_honest_hub_and_the_best_cheat_keep_the_stated_rates():
    """Deviations are all or nothing, in fours: no distribution of the same mean varies more."""
    random, cap = np.random.default_rng(0), 4 * DEFAULT.limit

    def audits(mean):
        return [scores(row.repeat(4) * cap) for row in random.random((3000, 75)) < mean / cap]

    assert sum(not DEFAULT.accepts([audit]) for audit in audits(DEFAULT.limit)) <= 3
    assert all(DEFAULT.deviation(audit) > DEFAULT.limit for audit in audits(2 * DEFAULT.limit))
    assert not DEFAULT.accepts([scores([0.05] * 10_000), scores([1] * 60)]), "one answer is not diluted"
    with pytest.raises(InputError, match="more than rounding"):
        Tolerance.measure(WEIGHTS, scores([0.4] * 1000))


@pytest.mark.parametrize("server", ["transformers", "llamacpp"])
def test_a_server_that_makes_no_claims_is_refused_with_an_auditor(server):
    with pytest.raises(InputError, match="cannot re-check"):
        require_claims(server, ["serve"])
