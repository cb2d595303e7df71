"""Generated days of a tenant: honest bad days never stop the proxy for good, and a lie always does."""

import contextlib
import json
import random
from dataclasses import replace

import httpx
import pytest
from tests.client.relay import REQUESTS, agent, relay, request_for, swapped
from tests.waiting import EVER, wait_until

from mythos.client import checker
from mythos.units import Digest, Instant

NEXT_VERSION = Digest.of(b"the next version")


class Day:
    """A tenant, its proxy, a relay and the hub. Each honest event ends with all receipts judged."""

    def __init__(self, hub, between, proxy, client, chance):
        self.hub, self.between, self.proxy, self.client, self.chance = hub, between, proxy, client, chance
        self.key = hub.store.add_key("acme", "use", Instant.now())

    def ask(self, stream=None):
        """Return the status and the receipt's id."""
        path = self.chance.choice(list(REQUESTS))
        body = request_for(path, stream=self.chance.random() < 0.5 if stream is None else stream)
        headers = {"authorization": f"Bearer {self.key}"}
        with self.client.stream("POST", path, json=body, headers=headers) as reply:
            with contextlib.suppress(httpx.RemoteProtocolError):
                reply.read()
            return reply.status_code, reply.headers.get("x-mythos-receipt")

    def verdict(self, name):
        file = self.proxy.folder / f"{name}.json"
        marks = [self.proxy.folder / state / name for state in ("pending", "overdue")]
        wait_until(lambda: file.exists() and not any(mark.exists() for mark in marks))
        return json.loads(file.read_bytes())["verdict"]

    def proven(self):
        name = wait_until(lambda: self.ask()[1])
        assert self.verdict(name) == "proven"

    @contextlib.contextmanager
    def meanwhile(self, **behaviour):
        before = {name: getattr(self.between, name) for name in behaviour}
        vars(self.between).update(behaviour)
        yield
        vars(self.between).update(before)

    def unavailable(self, **behaviour):
        """Get an answer, and lose the way to its receipt until the proxy has stopped waiting for it."""
        with self.meanwhile(receipt=lambda _: (202, b"{}")):
            name = wait_until(lambda: self.ask()[1])
            with self.meanwhile(**behaviour):
                wait_until((self.proxy.folder / "overdue" / name).exists)
        assert self.verdict(name) == "proven"

    def outage(self):
        self.unavailable(down=True)

    def gateway_error(self):
        reply = self.chance.choice([(404, b""), (502, b"<html>"), (429, b"{}"), (200, b"<html>Sign in")])
        self.unavailable(receipt=lambda _: reply)

    def new_api_key(self):
        with self.meanwhile(receipt=lambda _: (202, b"{}")):
            name = wait_until(lambda: self.ask()[1])
            self.hub.store.revoke_key(self.key.split("-")[1], Instant.now())
        self.key = self.hub.store.add_key("acme", "use", Instant.now())
        self.proven()
        assert self.verdict(name) == "proven"

    def new_version(self):
        keeper = self.hub.parts.keeper
        state = keeper.state
        keeper.state = replace(state, weights=NEXT_VERSION, model="m2", former_names=("m",))
        try:
            self.proven()
        finally:
            keeper.state = state

    def erasure_through_the_proxy(self):
        name = wait_until(lambda: self.ask()[1])
        headers = {"authorization": f"Bearer {self.key}"}
        wait_until(lambda: self.client.delete(f"/v1/receipts/{name}", headers=headers).status_code == 200)
        assert self.verdict(name) == "proven"

    def erasure_at_the_hub(self):
        with self.meanwhile(receipt=lambda _: (202, b"{}")):
            name = wait_until(lambda: self.ask()[1])
            wait_until(lambda: self.hub.client.delete(f"/v1/receipts/{name}").status_code == 200)
        assert "erased" in self.verdict(name)

    def broken_connection(self):
        share = self.chance.random()
        with self.meanwhile(response=lambda body: body[: int(share * len(body))], breaks=True):
            name = wait_until(lambda: self.ask()[1])
        assert not self.verdict(name).startswith("failed")

    def engine_failure(self):
        steps = self.chance.randrange(1, 6)
        self.hub.server.script = lambda request: agent(request)[:steps]
        name = wait_until(lambda: self.ask(stream=True)[1])
        self.hub.server.script = agent
        assert self.verdict(name) == "proven"

    def lie(self):
        changes = [(b"moment", b"second"), (b"list", b"wipe"), (b"Hm.", b"Oh.")]
        old, new = self.chance.choice(changes)

        def cut_after_change(body):
            return body[: body.index(b"\n\n", body.index(old)) + 2].replace(old, new)

        behaviour = self.chance.choice([
            {"response": swapped(old, new)},
            {"response": cut_after_change},
            {"response": cut_after_change, "breaks": True},
            {"response": swapped(b'_tokens":9', b'_tokens":90')},
            {"request": swapped(b"Kyoto", b"Oslo")},
        ])  # fmt: skip
        with self.meanwhile(**behaviour):
            name = wait_until(lambda: self.ask(stream=True)[1])
        assert self.verdict(name).startswith("failed"), behaviour
        assert self.ask()[0] == 502
        return name


HONEST = [
    Day.outage, Day.gateway_error, Day.new_api_key, Day.new_version, Day.erasure_through_the_proxy,
    Day.erasure_at_the_hub, Day.broken_connection, Day.engine_failure,
]  # fmt: skip


@pytest.mark.parametrize(
    "seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(2, 40))]
)
def test_honest_bad_days_heal_by_themselves_and_a_lie_after_them_is_caught(hub, proxied, monkeypatch, seed):
    monkeypatch.setattr(checker, "HOLD", 0.05)
    chance, hub.server.script = random.Random(seed), agent
    weights = (hub.parts.keeper.state.weights, NEXT_VERSION)
    with (
        relay(hub) as between,
        proxied(between.url, patience=0.3, weights=weights, countries=("JP",)) as proxy,
        httpx.Client(base_url=proxy.url, timeout=EVER, trust_env=False) as client,
    ):
        day = Day(hub, between, proxy, client, chance)
        for event in chance.sample(HONEST, len(HONEST)):
            event(day)
            assert not (proxy.folder / "FAILED").exists(), event.__name__
        day.proven()
        lie = day.lie()
    assert (proxy.folder / "FAILED").exists()
    assert lie not in [proven.id for proven in proxy.verified]
