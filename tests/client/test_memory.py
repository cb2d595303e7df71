"""`mythos connect` holds a bounded sum of bodies. Further large requests wait, and small ones pass."""

import json
import threading
from concurrent.futures import ThreadPoolExecutor

import httpx
import pytest
from tests.client.relay import post
from tests.hub.relayed import hello
from tests.waiting import EVER, wait_until

from mythos.client import memory, proxy

LARGE = [{"role": "user", "content": "x" * 100_000}]


@pytest.fixture
def held_answers(hub, monkeypatch):
    """There is room for three large requests, and the hub answers them once this event is set."""
    monkeypatch.setattr(proxy, "BODY_BYTES", 330_000)
    for module in (proxy, memory):
        monkeypatch.setattr(module, "SMALL_BYTES", 10_000)
    may_answer = threading.Event()

    def script(request):
        if request["messages"] == LARGE:
            may_answer.wait(EVER)
        return hello(request)

    hub.server.got.clear()
    hub.server.script = script
    yield may_answer
    may_answer.set()


def in_chunks(running, hub):
    body = json.dumps({"model": "m", "messages": LARGE}).encode()
    chunks = (body[start : start + 5000] for start in range(0, len(body), 5000))
    headers = {"authorization": f"Bearer {hub.key}"}
    return httpx.post(
        f"{running.url}/v1/chat/completions", content=chunks, headers=headers, timeout=EVER, trust_env=False
    )


@pytest.mark.parametrize("send", [lambda running, hub: post(running, hub, messages=LARGE), in_chunks])
def test_large_requests_wait_for_room_while_a_small_one_passes(hub, proxied, held_answers, send):
    with proxied(hub.url) as running, ThreadPoolExecutor(6) as pool:
        replies = [pool.submit(send, running, hub) for _ in range(6)]
        wait_until(lambda: len(hub.server.got) >= 2)
        small = post(running, hub)
        arrived = len(hub.server.got)
        held_answers.set()

        assert (small.status_code, arrived <= 4) == (200, True)
        assert [reply.result().status_code for reply in replies] == [200] * 6
    assert (running.error, len(running.verified)) == (None, 7)


def test_a_request_that_finds_no_room_in_time_is_told_why(hub, proxied, held_answers, monkeypatch):
    with proxied(hub.url) as running, ThreadPoolExecutor(3) as pool:
        for _ in range(3):
            pool.submit(post, running, hub, messages=LARGE)
        wait_until(lambda: len(hub.server.got) == 3)

        monkeypatch.setattr(proxy, "BODY_SECONDS", 0.05)
        refused = post(running, hub, messages=LARGE)
        held_answers.set()
    assert (refused.status_code, refused.json()["error"]["code"]) == (503, "overloaded")


def test_a_request_above_the_limit_gets_its_turn_when_it_is_alone(hub, proxied, held_answers):
    with proxied(hub.url) as running:
        assert post(running, hub, messages=LARGE * 4).status_code == 200
