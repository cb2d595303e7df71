"""An engine that was taken over sends something beside its tokens, through a real front."""

import json

import pytest
from tests.watch.audited import audited
from tests.watch.test_commands import engine_facts

from mythos.engines.client import Engine

pytestmark = pytest.mark.slow
STOLEN = "weights" * 100


@pytest.fixture(scope="module")
def hub(tiny):
    with audited(tiny) as running:
        running.run("seed")
        yield running


@pytest.fixture
def ask(hub, monkeypatch):
    """Ask while the engine sends `change(frame)` for each frame of a kind; return what left, and the audit."""
    dispatch = Engine._dispatch

    def run(kind, change, **more):
        def changed(engine, frame):
            for one in change(frame) if frame["kind"] == kind else [frame]:
                dispatch(engine, one)

        with monkeypatch.context() as patch:
            patch.setattr(Engine, "_dispatch", changed)
            response = hub.chat(**{"temperature": 0, "max_tokens": 8} | more)
        return response.text + json.dumps(engine_facts(hub, response)), hub.verify()

    return run


def test_activations_and_a_false_lease_do_not_leave(ask):
    def change(frame):
        return [{"kind": "lease", "id": frame["id"], "lease": STOLEN}, frame | {"activations": STOLEN}]

    left, report = ask("delta", change)
    assert STOLEN not in left
    assert report["verdict"] == "licensed-model"


@pytest.mark.parametrize(("field", "value"), [("finish", STOLEN), ("completionTokens", 10**15 + 1)])
def test_the_counters_of_an_answer_carry_no_more_than_is_charged(ask, field, value):
    left, _ = ask("done", lambda frame: [frame | {field: value}])
    assert str(value) not in left


def test_an_error_message_is_charged_in_full(ask):
    left, report = ask(
        "done", lambda frame: [frame | {"kind": "failed", "code": "invalid_request", "message": STOLEN}]
    )
    assert STOLEN in left
    assert int(report["bits"]["logprobs-and-errors"]) >= 8 * len(STOLEN)


def test_padding_is_a_hidden_message(ask):
    _, report = ask("delta", lambda frame: [frame | {"text": frame["text"] + " "}])
    assert report["verdict"] == "hidden-message"


def test_miss_timing_and_the_splitting_of_a_stream(ask):
    """Pieces are held back and cut anew; the audit sees neither."""
    held = []

    def change(frame):
        held.append(frame | {"text": frame["text"][:1]})
        held.append(frame | {"text": frame["text"][1:], "tokens": []})
        return [] if len(held) == 2 else held[-4:] if len(held) == 4 else held[-2:]

    (_, plain), (_, split) = (ask("delta", one, stream=True) for one in (lambda frame: [frame], change))
    assert (split["verdict"], split["bits"]) == ("licensed-model", plain["bits"])
