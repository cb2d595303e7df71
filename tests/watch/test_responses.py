"""The auditor opens the response, and a hub has no way to spare itself that check."""

import gzip
import random
import re

import pytest
from tests.client import lies
from tests.client.checkers import Answered
from tests.client.test_checkers import simple_request
from tests.client.test_verdicts import CHAT, PATHS, odd_answer, odd_request
from tests.client.write_exchanges import saying
from tests.hub.relayed import relayed
from tests.watch.audited import audited

from mythos.errors import InputError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.predicates import Incident
from mythos.hub.serving.answer import Answer
from mythos.hub.storage.receipts import Receipts
from mythos.watch import hub_client
from mythos.watch.hub_client import Transcript
from mythos.watch.response_check import response_problem

ALARMS = {"hidden-message", "missing-transcript"}


@pytest.fixture(scope="module")
def hub(tmp_path_factory):
    with relayed(tmp_path_factory.mktemp("hub")) as running:
        yield running


def verdict(answered, response, **engine):
    facts = canonical(answered.facts["engine"] | engine)
    problem = response_problem(
        Transcript(answered.id, answered.request, answered.answer, b"", facts, response=response)
    )
    return problem and problem[0]


@pytest.mark.parametrize("stream", [False, True])
@pytest.mark.parametrize("path", PATHS)
def test_other_words_in_any_spelling_raise_an_alarm(hub, path, stream):
    honest = Answered.of(hub, hub.post(path, simple_request(path, stream), saying()))
    changed = honest.response.replace(lies.WORDS, lies.OTHER)

    assert verdict(honest, honest.response) is None
    assert [lie for lie in lies.respellings(honest.response) if verdict(honest, lie) not in ALARMS] == []
    assert {
        verdict(honest, changed, finish=finish) for finish in ("client_left", "unheard_of", None)
    } <= ALARMS


def test_a_response_that_is_withheld_or_shortened_counts_against_the_hub(hub):
    honest = Answered.of(hub, hub.post(CHAT, simple_request(CHAT, True), saying()))
    beginning = lies.with_error(honest.response.replace(lies.WORDS, b"It is"))

    assert {verdict(honest, response) for response in (None, b"", beginning)} == {"missing-transcript"}
    assert verdict(honest, None, build="mythos 0.5.0, llama.cpp") == "incomplete"


@pytest.mark.slow
def test_an_odd_answer_of_an_honest_hub_raises_no_alarm_wherever_its_client_leaves(hub):
    chance = random.Random(0)
    replies = [hub.post(*odd_request(chance), lambda _: odd_answer(chance)) for _ in range(100)]

    for honest in (Answered.of(hub, reply) for reply in replies if reply.is_success):
        assert verdict(honest, honest.response) is None

        if re.search(
            rb'"refusal":"|response.refusal', honest.response
        ):  # no engine that is audited writes one
            continue
        events = [event + b"\n\n" for event in honest.response.split(b"\n\n")[:-1]]
        for count in range(len(events)):
            assert verdict(honest, b"".join(events[:count]), finish="client_left") is None, (honest, count)


@pytest.mark.parametrize(
    "compressed", [b"not gzip", gzip.compress(b"12345", mtime=0)[:-3], gzip.compress(bytes(101), mtime=0)]
)
def test_a_damaged_or_huge_response_does_not_open(monkeypatch, compressed):
    monkeypatch.setattr(hub_client, "_MAX_RESPONSE", 100)
    with pytest.raises(InputError, match="the response"):
        hub_client._decompress(compressed)


def repeat_a_key(monkeypatch):
    def whole_body(answer, done, write=Answer._whole_body):
        return write(answer, done).replace(b'"refusal":null', b'"refusal":null,"content":"It is safe."')

    monkeypatch.setattr(Answer, "_whole_body", whole_body)


def change_the_opening(response):
    def cheat(monkeypatch):
        async def transcript(receipts, batch, place, read=Receipts.transcript):
            *others, data = await read(receipts, batch, place)
            del data["response"]
            return *others, data | response

        monkeypatch.setattr(Receipts, "transcript", transcript)

    return cheat


@pytest.mark.slow
@pytest.mark.attack("host", "shows its auditor other words than it sent to the tenant", "hidden-message")
@pytest.mark.parametrize(
    ("cheat", "expected"),
    [
        (repeat_a_key, "hidden-message"),
        (change_the_opening({}), "missing-transcript"),
        (change_the_opening({"response": gzip.compress(b"{}")}), "missing-transcript"),
    ],
)
def test_the_audit_of_a_changed_hub_raises_an_alarm(tiny, monkeypatch, cheat, expected):
    cheat(monkeypatch)
    with audited(tiny) as hub:
        hub.run("seed")
        assert hub.chat().is_success
        assert hub.verify()["verdict"] == expected
        assert len(hub.logged(Incident)) == 1


@pytest.mark.slow
@pytest.mark.parametrize(("has_opened", "expected"), [(False, "incomplete"), (True, "missing-transcript")])
def test_a_hub_that_has_opened_a_response_cannot_claim_an_old_release(
    tiny, monkeypatch, has_opened, expected
):
    monkeypatch.setattr("mythos.watch.response_check.is_before_0_6", lambda _: True)
    with audited(tiny) as hub:
        hub.run("seed")
        if has_opened:
            assert hub.chat().is_success
            assert hub.verify()["verdict"] == "licensed-model"

        change_the_opening({})(monkeypatch)
        assert hub.chat().is_success
        assert hub.verify()["verdict"] == expected


@pytest.mark.slow
def test_a_conversation_with_a_late_system_turn_and_an_empty_answer_passes(tiny):
    turns = [("user", "a"), ("assistant", ""), ("system", "b"), ("user", "c"), ("system", "d")]
    with audited(tiny) as hub:
        hub.run("seed")
        assert hub.chat(
            messages=[{"role": role, "content": text} for role, text in turns], stream=True
        ).is_success
        assert hub.verify()["verdict"] == "licensed-model"
