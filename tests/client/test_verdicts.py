"""The properties of a verdict, searched over a real hub's responses in every API.

1. Whenever an official client returns something else than the hub sent, the answer is not verified.
2. However odd an honest exchange is, and wherever it is cut, nobody is accused.
3. Nobody in between can make the proxy use the weaker comparison.
"""

import base64
import contextlib
import json
import random
import re
import threading
import time
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import pytest
from click.testing import CliRunner
from tests.client.relay import HI, REQUESTS, agent, request_for
from tests.hub.operated import USAGE, delta
from tests.hub.relayed import call, hello, relayed
from tests.waiting import EVER, wait_until

from mythos.cli import cli
from mythos.client import VerifiedAnswer, verdicts, verify_answer
from mythos.client.exchange import Exchange, NotKnownYet, Unproven
from mythos.client.proofs import read_proof
from mythos.client.response_bytes import read_stream
from mythos.errors import EvidenceError, HubError
from mythos.evidence.policy import Policy
from mythos.evidence.statement import commit
from mythos.hub.protocol.errors import ApiError
from mythos.hub.serving import outlet
from mythos.hub.serving.answer import Answer
from mythos.hub.storage import responses
from mythos.hub.storage.usage import UsageRecord
from mythos.units import Digest, Instant

TESTS = Path(__file__).parents[1]
VECTORS = json.loads((TESTS / "vectors/responses.json").read_text())
RELEASED = TESTS / "golden/proofs/0.4.0"
CHAT, TEXT, MESSAGES = "/v1/chat/completions", "/v1/completions", "/v1/messages"
PATHS = [*REQUESTS, TEXT]
SEEDS = [0, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(1, 10))]


def ask(hub, path, body, script):
    hub.server.script = script
    reply = hub.client.post(path, content=json.dumps({"model": "m"} | body))
    name = reply.headers["x-mythos-receipt"] if reply.is_success else None
    return name and Exchange(
        id=name, caller="", ended="complete", request=reply.request.content, response=reply.content
    )


def receipt_of(hub, exchange, query="?answer=true"):
    path = f"/v1/receipts/{exchange.id}{query}"
    return wait_until(lambda: (reply := hub.client.get(path)).status_code == 200 and reply.content)


@pytest.fixture(scope="module")
def recorded(hub):
    """An exchange and its receipt for each API, streamed and whole."""
    exchanges = {}
    for stream in (False, True):
        for path in REQUESTS:
            exchanges[path, stream] = ask(hub, path, request_for(path, stream=stream), agent)
        exchanges[TEXT, stream] = ask(hub, TEXT, {"prompt": "Kyoto?", "stream": stream}, hello)
    return {key: (exchange, receipt_of(hub, exchange)) for key, exchange in exchanges.items()}


@pytest.fixture
def verdict(log):
    """Judge an exchange by its receipt. A lie gives its code."""

    def reach(exchange, receipt, **changes):
        try:
            return verdicts.judge(replace(exchange, **changes), receipt, log.policy)
        except EvidenceError as error:
            return error.code

    return reach


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: vector["name"])
def test_the_vectors_of_the_specification(vector):
    covered = vector["received"].encode()
    if vector["form"] == "events":
        covered = bytes(read_stream(covered, [event.encode() for event in vector["keepAlives"]]))

    assert covered.decode() == vector["covered"]
    assert str(Digest(commit(base64.b64decode(vector["salt"]), "response", covered))) == vector["commitment"]


@contextlib.contextmanager
def official_client(path, *, stream):
    """Yield a function that tells what the official client of an API returns for the body of a response."""
    package = pytest.importorskip("anthropic" if path == MESSAGES else "openai", reason="extra missing")
    http = (
        package._base_client.httpx if hasattr(package._base_client, "httpx") else package._base_client.httpx2
    )
    headers = {"content-type": "text/event-stream" if stream else "application/json"}
    bodies = []
    transport = http.MockTransport(lambda _: http.Response(200, headers=headers, content=bodies.pop()))
    make = package.Anthropic if path == MESSAGES else package.OpenAI
    client = make(base_url="http://127.0.0.1:1", api_key="k", http_client=http.Client(transport=transport))
    create = {
        CHAT: lambda: client.chat.completions.create(model="m", messages=HI, stream=stream),
        TEXT: lambda: client.completions.create(model="m", prompt="?", stream=stream),
        MESSAGES: lambda: client.messages.create(model="m", messages=HI, max_tokens=9, stream=stream),
        "/v1/responses": lambda: client.responses.create(model="m", input="?", stream=stream),
    }[path]

    def returned(body):
        bodies.append(body)
        try:
            return repr(list(create()))
        except Exception as error:
            return type(error).__name__

    with client:
        yield returned


def changed_values(value):
    """Yield a JSON value with each single change: a value replaced, or a member or an item added or dropped."""
    if isinstance(value, dict):
        yield value | {"citations": [{"url": "invented"}]}
        for name, inner in value.items():
            yield {other: value[other] for other in value if other != name}
            yield from (value | {name: changed} for changed in changed_values(inner))
    elif isinstance(value, list):
        yield [*value, *value[-1:]] if value else [{}]
        for place, inner in enumerate(value):
            yield from ([*value[:place], changed, *value[place + 1 :]] for changed in changed_values(inner))
    else:
        yield f"{value}x" if isinstance(value, str) else (value or 0) + 1


def changed_fields(body):
    for document in re.finditer(rb"(?m)\{.*\}$", body):
        for value in changed_values(json.loads(document[0])):
            written = json.dumps(value, separators=(",", ":")).encode()
            yield body[: document.start()] + written + body[document.end() :]


def changed_orders(stream):
    events = [event + b"\n\n" for event in stream.split(b"\n\n")[:-1]]
    for place, event in enumerate(events):
        others = events[:place] + events[place + 1 :]
        yield b"".join(others)
        for target in range(len(events)):
            yield b"".join([*others[:target], event, *others[target:]])
            yield b"".join([*events[:target], event, *events[target:]])


def changed_framings(body, chance):
    insertions = [
        b"\n", b"\r", b"\r\n", b"\n\n", b":", b" ", b": hello\n", b": hello\n\n", b": \xff\n", b"\xef\xbb\xbf",
        b"id: 1\n", b"event: error\n", b"event: ping\n", b'event: ping\ndata: {"type": "ping"}\n\n',
        b": x\rdata: [DONE]\r\r\n", b"data: [DONE]\n\n",
    ]  # fmt: skip
    places = [
        0,
        *(match.start() + shift for match in re.finditer(b"\n", body) for shift in (0, 1)),
        len(body),
    ]
    for _ in range(300):
        changed = body
        for place in sorted(chance.choices(places, k=chance.choice([1, 1, 2])), reverse=True):
            changed = changed[:place] + chance.choice(insertions) + changed[place + (chance.random() < 0.1) :]
        yield changed


@pytest.mark.attack("network", "changes any field of a response, or the order of its events", "other_answer")
@pytest.mark.filterwarnings("ignore::DeprecationWarning")
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("stream", [False, True])
@pytest.mark.parametrize("path", PATHS)
@pytest.mark.slow
def test_a_changed_response_is_verified_only_if_the_official_client_reads_the_same_answer(
    recorded, verdict, path, stream, seed
):
    exchange, receipt = recorded[path, stream]
    body = exchange.response
    changes = {*changed_fields(body), *changed_orders(body), *changed_framings(body, random.Random(seed))}
    changes = random.Random(seed).sample(sorted(changes), len(changes) if seed else min(len(changes), 250))
    verified = [
        changed
        for changed in changes
        if isinstance(verdict(exchange, receipt, response=changed), VerifiedAnswer)
    ]

    with official_client(path, stream=stream) as returned:
        honest = returned(body)
        assert "moment" in honest or "Hello" in honest
        assert [changed for changed in verified if returned(changed) != honest] == []
    assert bool(verified) is stream, "comments and empty lines change nothing in a stream"


@pytest.mark.parametrize(
    ("path", "stream", "old", "new"),
    [
        (MESSAGES, True, b'1,"delta":{"type":"text_delta"', b'0,"delta":{"type":"text_delta"'),
        (CHAT, False, b'"role":"assistant"', b'"role":"system"'),
        (CHAT, False, b'"id":"a"', b'"id":"b"'),
        (CHAT, True, b'"content":"One "', b'"content":"One ","refusal":"No."'),
        ("/v1/responses", True, b'"annotations":[]', b'"annotations":[{"url":"invented"}]'),
    ],
)
def test_a_changed_value_is_a_lie_however_the_response_ends(recorded, verdict, path, stream, old, new):
    exchange, receipt = recorded[path, stream]
    changed = exchange.response.replace(old, new, 1)
    assert verdict(exchange, receipt, response=changed) == "other_answer"

    if stream:
        cut = changed[: changed.index(b"\n\n", changed.index(new)) + 2]
        assert verdict(exchange, receipt, response=cut, ended="broken") == "other_answer"


@pytest.mark.parametrize("path", PATHS)
def test_line_ends_and_keep_alives_are_no_change(recorded, verdict, path):
    exchange, receipt = recorded[path, True]
    ping = b'event: ping\ndata: {"type": "ping"}\n\n' if path == MESSAGES else b": ping\n\n"
    relayed_stream = exchange.response.replace(b"\n\n", b"\n\n" + ping).replace(b"\n", b"\r\n")

    assert verdict(exchange, receipt, response=relayed_stream).exact
    for cut in range(0, len(relayed_stream), 37):
        assert not isinstance(verdict(exchange, receipt, response=relayed_stream[:cut], ended="broken"), str)


def test_a_gateway_that_splits_an_event_keeps_relaying_unless_it_changes_words(recorded, verdict):
    exchange, receipt = recorded[CHAT, True]
    first = json.loads(exchange.response.partition(b"\n\n")[0].removeprefix(b"data: "))

    def with_extra_event(delta):
        first["choices"][0]["delta"] = delta
        return b"data: %b\n\n%b" % (json.dumps(first).encode(), exchange.response)

    assert "rewritten" in verdict(exchange, receipt, response=with_extra_event({"role": "assistant"})).reason
    assert verdict(exchange, receipt, response=with_extra_event({"content": "Not "})) == "other_answer"


def test_a_gateway_that_rewrites_a_keep_alive_is_not_accused(recorded, verdict):
    exchange, receipt = recorded[MESSAGES, True]
    ping = b'event: ping\ndata: {"by": "gateway", "type": "ping"}\n\n'
    rewritten = exchange.response.replace(b"\n\n", b"\n\n" + ping, 1)

    assert "rewritten" in verdict(exchange, receipt, response=rewritten).reason


@pytest.mark.parametrize("comment", [b": [DONE]", b': data: {"choices": []}'])
def test_a_comment_that_a_lax_client_would_use_is_not_verified(recorded, verdict, comment):
    exchange, receipt = recorded[CHAT, True]
    commented = exchange.response.replace(b"\n\n", b"\n\n" + comment + b"\n\n", 2)

    assert isinstance(verdict(exchange, receipt, response=commented), Unproven)


def test_a_stream_that_a_relay_left_and_then_ended_properly_is_not_verified(hub, verdict):
    has_left = threading.Event()

    def slow(_request):
        yield delta(content="It is safe")
        has_left.wait(EVER)
        yield from hello(None)

    hub.server.script = slow
    request = json.dumps({"model": "m", "messages": HI, "stream": True}).encode()
    response = b""
    with hub.client.stream("POST", CHAT, content=request) as reply:
        for piece in reply.iter_bytes():
            response += piece
            if b"safe" in response:
                break
    wait_until(lambda: not hub.parts.admission.live)
    has_left.set()

    name = reply.headers["x-mythos-receipt"]
    exchange = Exchange(id=name, caller="", ended="cancelled", request=request, response=response)
    receipt = receipt_of(hub, exchange)
    assert verdict(exchange, receipt).exact
    assert "cut" in verdict(exchange, receipt, ended="complete").reason


@pytest.mark.parametrize("stream", [False, True])
def test_an_error_that_a_relay_turned_into_an_empty_answer_is_not_verified(hub, log, verdict, stream):
    with patch.object(Answer, "_generate", side_effect=ApiError(outlet.STALLED)):
        reply = hub.client.post(CHAT, json={"model": "m", "messages": HI, "stream": stream})
    assert reply.is_error

    name = reply.headers["x-mythos-receipt"]
    exchange = Exchange(id=name, caller="", ended="complete", request=reply.request.content, response=b"")
    receipt = receipt_of(hub, exchange)
    assert isinstance(verdict(exchange, receipt), Unproven)
    with pytest.raises(EvidenceError, match="before its first word"):
        verify_answer(receipt, log.policy, request=exchange.request, response=b"")


def test_an_earlier_answer_to_the_same_request_is_not_verified(recorded, verdict):
    exchange, receipt = recorded[CHAT, False]

    assert "replayed" in verdict(exchange, receipt, sent=int(time.time()) + 3600).reason


@pytest.mark.attack("network", "removes a part of a receipt, to get the weaker comparison", "not_included")
@pytest.mark.parametrize("label", ["response", "hub", "engine", "lease", "clocks", "answer"])
def test_a_receipt_that_lacks_a_commitment_or_its_opening_is_not_verified(recorded, verdict, label):
    exchange, whole = recorded[MESSAGES, False]
    receipt = json.loads(whole)

    del receipt["openings"][label]
    with pytest.raises(NotKnownYet, match=label):
        verdict(exchange, json.dumps(receipt).encode())

    del receipt["leaf"]["commitments"][label]
    assert verdict(exchange, json.dumps(receipt).encode()) == "not_included"


def test_a_proof_of_release_0_4_0_verifies_in_the_weaker_way_but_cannot_be_replayed():
    [proof] = RELEASED.glob("msg_*.json")
    policy = RELEASED / "trust.policy"
    result = CliRunner().invoke(cli, ["verify", str(proof), "--policy", str(policy)])
    assert result.exit_code == 0
    assert "WEAKER" in result.stderr

    exchange, receipt = read_proof(proof)
    proven = verify_answer(receipt, policy.read_bytes(), request=exchange.request, response=exchange.response)
    assert not proven.exact

    made = json.loads(base64.b64decode(json.loads(receipt)["openings"]["clocks"]["data"]))["began"]
    replayed = replace(exchange, sent=Instant.parse(made).plus(3600).micros // 10**6)
    assert "replayed" in verdicts.judge(replayed, receipt, Policy.parse(policy.read_bytes())).reason


def test_a_hub_that_gives_its_auditor_other_words_than_its_tenant_is_not_verified(hub, verdict):
    with patch("mythos.hub.serving.accumulator.committed", lambda _: b"for the auditor"):
        exchange = ask(hub, CHAT, {"messages": HI}, hello)

    assert "contradicts" in verdict(exchange, receipt_of(hub, exchange)).reason


def odd_request(chance):
    path = chance.choice(PATHS)
    stream = chance.random() < 0.7
    if path == TEXT:
        body = {"prompt": chance.choice(["a", [1, 2, 3], ["a", "b"], [[1], [2, 3]]]), "stream": stream}
    else:
        body = request_for(path, stream=stream)

    oddities = [
        {"extra": json.loads("[" * 250 + "]" * 250)}, {"n": 2}, {"n": 1.0}, {"stop": ["o"]}, {"echo": True},
        {"model": None}, {"stream": None}, {"user": "\u2028"}, {"temperature": 1e-320}, {"big": 10**40},
        {"tools": [{"type": "custom", "name": "files"}]}, {"include": ["reasoning.encrypted_content"]},
        {"tools": [{"type": "custom", "custom": {"name": "files"}}]},
    ]  # fmt: skip
    for oddity in chance.sample(oddities, chance.randrange(3)):
        body |= oddity
    return path, body


def odd_answer(chance):
    words = [
        "",
        " ",
        "a",
        "\n\n",
        "\r",
        "data: [DONE]\n\n",
        "\u2028\x85",
        "\0",
        "😀",
        '{"content": "a"}',
        "\\",
    ]
    arguments = ["", "{}", '{"input": "a', '{"a": 1e999}', '{"a": 1, "a": 2}', "[]", '{"a": "\\ud800"}', "["]
    events = []
    for place in range(chance.randrange(5)):
        kind = chance.choice(["content", "content", "reasoning_content", "refusal", "call"])
        if kind == "call":
            events.append(call(place, "files", chance.choice(arguments), id=f"c{place}"))
        else:
            events.append(delta(**{kind: chance.choice(words)}))

    ending = chance.choice(["stop", "stop", "length", "tool_calls", "content_filter", "unheard_of", None])
    return [*events, delta(ending), USAGE] if ending else events


@pytest.mark.parametrize("seed", SEEDS)
def test_an_odd_but_honest_exchange_is_verified_and_no_part_of_it_is_a_lie(hub, verdict, seed):
    chance = random.Random(seed)
    exchanges = [ask(hub, *odd_request(chance), lambda _: odd_answer(chance)) for _ in range(150)]
    answered = [exchange for exchange in exchanges if exchange]
    assert len(answered) > 60

    for exchange in answered:
        receipt = receipt_of(hub, exchange)
        outcome = verdict(exchange, receipt)
        assert isinstance(outcome, VerifiedAnswer), (outcome, exchange.request[-300:], exchange.response)

        for ended in ("complete", "broken", "cancelled"):
            part = exchange.response[: chance.randrange(len(exchange.response))]
            outcome = verdict(exchange, receipt, response=part, ended=ended)
            assert isinstance(outcome, Unproven), (outcome, part, exchange)
            assert not outcome.unchecked


@pytest.mark.parametrize("path", REQUESTS)
def test_a_long_stream_with_the_hubs_keep_alives_is_verified(hub, verdict, monkeypatch, path):
    monkeypatch.setattr(outlet, "KEEP_ALIVE", 0.002)
    monkeypatch.setattr(responses, "_BLOCK_BYTES", 500)

    def slow(request):
        for event in agent(request):
            time.sleep(0.02)
            yield event

    exchange = ask(hub, path, request_for(path, stream=True), slow)
    assert re.search(rb'keep-alive|ping|"delta":""', exchange.response)
    assert verdict(exchange, receipt_of(hub, exchange)).exact


@pytest.mark.parametrize("failure", ["egress", "disk"])
@pytest.mark.parametrize("path", REQUESTS)
def test_an_error_in_the_place_of_the_last_events_is_what_the_receipt_commits_to(
    hub, verdict, monkeypatch, path, failure
):
    store = hub.parts.receipts._store

    def full_once(*_):
        del store.finish
        raise HubError("the disk is full", code="disk_full")

    def limit_reached(_answer, _done, prepare=Answer._prepare_ending):
        monkeypatch.setattr(UsageRecord, "allowance", lambda *_, **__: 0)
        return prepare(_answer, _done)

    if failure == "disk":
        store.finish = full_once
    else:
        monkeypatch.setattr(Answer, "_prepare_ending", limit_reached)
    exchange = ask(hub, path, request_for(path, stream=True), agent)
    monkeypatch.undo()

    assert b'"error"' in exchange.response
    assert verdict(exchange, receipt_of(hub, exchange)).exact


def test_a_hub_without_transcripts_keeps_no_response_and_still_proves_it(log, verdict, tmp_path):
    with relayed(tmp_path, settings={"log": log.log, "retention_days": 0}) as hub:
        exchange = ask(hub, CHAT, {"messages": HI, "stream": True}, hello)
        receipt = receipt_of(hub, exchange)

    assert json.loads(receipt)["openings"]["response"]["data"] is None
    assert verdict(exchange, receipt).exact
    assert (
        verdict(exchange, receipt, response=exchange.response.replace(b"Hello", b"Hallo")) == "other_answer"
    )
    assert "rewritten" in verdict(exchange, receipt, response=exchange.response.replace(b'":', b'": ')).reason
    assert isinstance(verdict(exchange, receipt, response=exchange.response[:400], ended="broken"), Unproven)
