"""How the self-test of `mythos up` reads a hub's streamed answer, and waits for its receipt."""

import contextlib
import io
import itertools
from types import SimpleNamespace

import pytest

from mythos._base.http import Reply
from mythos.errors import HubError, NetworkError
from mythos.operations.up import client

STREAM = b""": still here
data: {"choices": [{"delta": {"role": "assistant"}}]}
data: {"choices": [{"delta": {"content": "Hel"}}]}
data: {"choices": [], "usage": {"prompt_tokens": 9, "completion_tokens": 2}}
data: {"choices": [{"delta": {"content": "lo"}}], "usage": null}
data: [DONE]
"""


@pytest.fixture(autouse=True)
def ticking_clock(monkeypatch):
    monkeypatch.setattr(client, "time", SimpleNamespace(monotonic=itertools.count(5).__next__, sleep=float))


def answer_to(monkeypatch, status, body):
    response = type("Response", (io.BytesIO,), {"status": status, "headers": {"x-mythos-receipt": "r"}})(body)
    monkeypatch.setattr(client, "Peer", lambda *_, **__: SimpleNamespace(stream=lambda *_, **__: response))
    return client.ask(1, "key", "Hi", max_tokens=2)


def test_an_answer_is_joined_and_timed_at_its_first_text(monkeypatch):
    assert answer_to(monkeypatch, 200, STREAM) == client.Answer("Hello", 2, "r", 1)


@pytest.mark.parametrize(
    ("status", "body"), [(451, b"barred"), (200, b'data: {"error": {"message": "barred"}}')]
)
def test_a_refusal_is_no_answer(monkeypatch, status, body):
    with pytest.raises(HubError, match="barred"):
        answer_to(monkeypatch, status, body)


def test_a_receipt_is_asked_for_until_it_is_logged_or_the_time_is_over(monkeypatch):
    replies = itertools.cycle([Reply(202, "", b"pending"), Reply(200, "", b"receipt")])
    hub = SimpleNamespace(request=lambda *_, **__: next(replies))
    monkeypatch.setattr(client, "Peer", lambda *_, **__: contextlib.nullcontext(hub))

    assert client.receipt(1, "key", "r", seconds=3) == b"receipt"
    with pytest.raises(NetworkError, match="202"):
        client.receipt(1, "key", "r", seconds=2)
