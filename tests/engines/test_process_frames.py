"""What the engine process does with each frame of its front, in the test's own process and unconfined."""

import os
from concurrent.futures import Future
from dataclasses import asdict
from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest
from tests.engines.fronts import Front, leased

from mythos.engines import process
from mythos.engines.frames import Abilities
from mythos.engines.generation import LoadOptions
from mythos.engines.opened import Opened
from mythos.errors import EngineError, LeaseError

OPEN = {"kind": "open", "alias": "m", "listen": "e.sock", "load": {"slots": 3}, "alone": 60}
HELLO = {"kind": "hello", "protocol": 1, "pid": 7}
MODEL = SimpleNamespace(abilities=Abilities())


@pytest.fixture(autouse=True)
def system(monkeypatch):
    """Records in order what would confine, time or end the process."""
    system = Mock()
    system.os.configure_mock(EX_OK=os.EX_OK, EX_SOFTWARE=os.EX_SOFTWARE, getpid=lambda: 7)
    system.Llama.start.return_value = MODEL

    names = "os arm socket threading Answers Channel Llama set_environment silence_standard_streams"
    for name in (*names.split(), "confine_before_library", "confine_after_library"):
        monkeypatch.setattr(process, name, getattr(system, name))
    return system


def serve(custodian, *frames, opening=OPEN):
    front = Front(*frames)
    model = Future()
    model.set_result(MODEL)
    process._serve(front, custodian, model, opening)
    return front


def steps(system, *names):
    return [name for name, _, _ in system.mock_calls if name in names]


@pytest.mark.parametrize(
    ("kind", "act"), [("renew", "renew"), ("ask_anew", "new_release_key"), ("go_on", "switch_grant")]
)
def test_a_frame_about_the_lease_moves_the_timer_only_if_it_is_taken(system, kind, act):
    custodian = leased(30.0)
    getattr(custodian, act).side_effect = [LeaseError("no", code="lease_ended"), {"until": "later"}]

    refused, taken = serve(custodian, {"kind": kind, "id": "1"}, {"kind": kind, "id": "2"}).sent

    assert (refused["kind"], refused["id"], refused["code"]) == ("failed", "1", "lease_ended")
    assert taken == {"kind": "taken", "id": "2", "until": "later"}
    assert system.arm.mock_calls == [call(30.0)]


def test_no_answer_is_begun_once_the_lease_is_over(system):
    first, second = ({"kind": "generate", "id": name} for name in "12")

    with pytest.raises(LeaseError):
        serve(leased(5.0, LeaseError("over")), first, {"kind": "cancel", "id": "1"}, second)

    assert system.Answers.call_args.args[1] == 3
    assert system.Answers.return_value.mock_calls == [call.start(MODEL, first), call.cancel("1")]
    assert system.arm.mock_calls == [call(5.0)]


@pytest.mark.parametrize(("opening", "seconds"), [(OPEN, 60), ({"load": {}}, 0)])
def test_a_heartbeat_starts_the_wait_that_the_opening_named(opening, seconds):
    assert serve(leased(), {"kind": "here"}, opening=opening).expect.mock_calls == [call(seconds)]


def test_a_new_front_is_greeted_afresh_and_the_old_answers_are_cancelled(system):
    front = serve(leased(), {"kind": "take_up"})

    assert front.sent == [HELLO | {"request": "digest", "abilities": asdict(Abilities()), "fresh": True}]
    assert system.Answers.return_value.mock_calls == [call.cancel_all()]


def test_an_unknown_frame_ends_the_engine_and_is_quoted_in_part():
    with pytest.raises(EngineError) as refusal:
        serve(leased(), {"kind": "x" * 41})
    assert refusal.value.found == "x" * 40


@pytest.mark.parametrize(("adapter", "closed"), [(None, [call(11)]), (12, [call(11), call(12)])])
def test_the_key_follows_the_first_filter_and_readiness_the_second(system, adapter, closed):
    front = system.Channel.return_value = Front(OPEN)
    system.send.side_effect = front.send
    front.send = system.send
    custodian = system.custodian.return_value = leased(9.0)
    custodian.open.return_value = Opened(11, {"bytes": 4}, adapter)

    process.run(3, system.custodian)

    order = "confine_before_library custodian send arm send Llama.start confine_after_library send".split()
    assert steps(system, *order) == order
    assert front.sent[:2] == [HELLO | {"publicKey": "key"}, {"kind": "opened", "bytes": 4}]
    assert front.sent[2] == {"kind": "ready", "abilities": asdict(Abilities())}

    options = LoadOptions(slots=3)
    assert system.Llama.start.call_args == call(
        11, alias="m", listen="e.sock", options=options, adapter=adapter
    )
    assert system.os.close.mock_calls == closed
    assert system.arm.mock_calls == [call(9.0)]
    assert system.os._exit.mock_calls == [call(0)]


def test_nothing_is_opened_for_a_first_frame_of_another_kind(system):
    front = system.Channel.return_value = Front(OPEN | {"kind": "generate"})
    custodian = leased()

    process.run(3, lambda: custodian)

    assert [frame["kind"] for frame in front.sent] == ["hello", "ended"]
    assert not custodian.open.called


@pytest.mark.parametrize(
    ("error", "code", "status"),
    [(LeaseError("over", code="lease_ended"), "lease_ended", LeaseError.exit_status), (KeyError("a prompt"), "broken", 70), (SystemExit("a prompt"), "broken", 70)],
)  # fmt: skip
def test_any_error_ends_the_process_and_a_librarys_text_stays_inside(system, error, code, status):
    front = system.Channel.return_value = Front(OPEN)

    process.run(3, leased, Mock(side_effect=error))

    assert (front.sent[-1]["kind"], front.sent[-1]["code"]) == ("ended", code)
    assert "a prompt" not in front.sent[-1]["message"]
    assert system.os._exit.mock_calls == [call(status)]
