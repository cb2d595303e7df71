"""A prompt cache belongs to whoever last filled it: generated sequences of two tenants, on real engines."""

import asyncio
import contextlib
import functools
import random
import re
from dataclasses import replace

import httpx
import pytest
from tests.custody.test_recipe import RECIPE
from tests.engines.families import FAMILIES, start_llama, write_file
from tests.engines.llama_server import llama_server

from mythos.engines.cell.relay import Relay
from mythos.engines.generation import Delta, Finish
from mythos.engines.templates import ControlTokens

CONTEXT = 256
REFUSED = {"too long": {"prompt": [7] * (CONTEXT + 9)}, "unknown token": {"prompt": [10**6]}}
STOPPED = ("stopped at once", "stopped in the answer")
SIZES = [20, pytest.param(1000, marks=pytest.mark.soak)]


@pytest.fixture(scope="module")
def model(tmp_path_factory):
    return write_file(tmp_path_factory.mktemp("model") / "tiny.gguf", FAMILIES["qwen3"])


def common_prefix(first, second):
    return next((n for n, (a, b) in enumerate(zip(first, second, strict=False)) if a != b), len(first))


async def search(ask, sequences, slots):
    """Both tenants send the same few prompts. `ask` returns the cached tokens, or None without an answer."""
    reuses = 0
    for seed in range(sequences):
        chance = random.Random(f"{slots} {seed}")
        topics = [[chance.randrange(256) for _ in range(24)] for _ in range(2)]
        tenants = [f"a{seed}", f"b{seed}"]
        sent = {tenant: [] for tenant in tenants}
        last_filled = None
        steps = []

        for _ in range(6):
            tenant = chance.choice(tenants)
            prompt = chance.choice(topics)
            fate = chance.choice(["good"] * 4 + [*REFUSED, *STOPPED])
            steps.append((tenant, topics.index(prompt), fate))

            body = {"tenant": tenant, "prompt": prompt, "max_tokens": 1 if fate == "good" else 40}
            cached = await ask(body | REFUSED.get(fate, {}), fate)
            if fate in REFUSED:
                assert cached is None, steps
                continue

            own_tokens = max((common_prefix(prompt, earlier) for earlier in sent[tenant]), default=0)
            assert (cached or 0) <= own_tokens, f"tokens of another tenant: {steps}"
            if fate == "good" and last_filled == (tenant, prompt):
                assert cached == len(prompt) - 1, f"its own cache was lost: {steps}"
                reuses += 1

            sent[tenant].append(prompt)
            last_filled = None if fate == "stopped at once" else (tenant, prompt)
    assert reuses


@pytest.mark.slow
@pytest.mark.parametrize("claims", [False, True])
def test_a_request_that_is_cancelled_before_it_is_queued_fills_no_other_tenants_cache(model, claims):
    """A forwarder stands for a server's thread that is slow to tokenise, and so queues a request late."""
    secret = [7] * 24
    arrived = asyncio.Event()
    computed = asyncio.Event()

    async def forward(port, reader, writer):
        head = await reader.readuntil(b"\r\n\r\n")
        body = await reader.readexactly(int(re.search(rb"(?i)content-length: *(\d+)", head)[1]))
        is_first = not arrived.is_set()
        arrived.set()
        if is_first:
            await asyncio.sleep(1)

        async with httpx.AsyncClient(trust_env=False) as client:
            reply = await client.post(f"http://127.0.0.1:{port}{head.split()[1].decode()}", content=body)
        writer.write(
            b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: %d\r\n\r\n" % len(reply.content)
        )
        writer.write(reply.content)
        writer.close()
        if is_first:
            computed.set()

    async def scenario(port):
        async with await asyncio.start_server(functools.partial(forward, port), "127.0.0.1", 0) as forwarder:
            recipe = replace(RECIPE, server="llamacpp", slots=1)
            relay = Relay(recipe, forwarder.sockets[0].getsockname()[1], "m", ControlTokens(()))

            def ask(tenant, prompt, **fields):
                body = {"tenant": tenant, "prompt": prompt, "max_tokens": 1, **fields}
                return relay.answer({"api": "text", "body": body}, lambda _: None)

            cancelled = asyncio.create_task(ask("a", secret, claims=claims))
            await arrived.wait()
            cancelled.cancel()

            await ask("b", [9] * 24)
            await computed.wait()
            assert cancelled.cancelled()
            return await ask("b", secret)

    with llama_server(model, context=CONTEXT) as port:
        guess = asyncio.run(scenario(port))
    assert (guess["kind"], guess.get("cachedTokens", 0)) == ("done", 0)


@pytest.mark.slow
@pytest.mark.parametrize("slots", [1, 2])
@pytest.mark.parametrize("sequences", SIZES)
def test_the_built_in_engine_keeps_tenants_apart(model, slots, sequences):
    llama = start_llama(model, slots=slots, context=CONTEXT)

    async def ask(body, fate):
        def should_stop(event):
            return fate == "stopped at once" or (fate in STOPPED and isinstance(event, Delta))

        outcome = llama.generate("text", body, should_stop)
        return outcome.cached_tokens if isinstance(outcome, Finish) else None

    asyncio.run(search(ask, sequences, slots))


@pytest.mark.slow
@pytest.mark.parametrize("slots", [1, 2])
@pytest.mark.parametrize("sequences", SIZES)
def test_a_sandboxed_llama_server_keeps_tenants_apart(model, slots, sequences, monkeypatch):
    monkeypatch.setattr("mythos.engines.cell.relay._GATHER_SECONDS", 0.0001)

    async def scenario(port):
        relay = Relay(replace(RECIPE, server="llamacpp", slots=slots), port, "m", ControlTokens(()))

        async def ask(body, fate):
            def stop_if_due(frame):
                if fate == ("stopped at once" if frame["kind"] == "started" else "stopped in the answer"):
                    raise asyncio.CancelledError

            with contextlib.suppress(asyncio.CancelledError):
                last = await relay.answer({"api": "text", "body": body}, stop_if_due)
                return last.get("cachedTokens", 0) if last["kind"] == "done" else None

        await search(ask, sequences, slots)

    with llama_server(model, slots=slots, context=CONTEXT) as port:
        asyncio.run(scenario(port))
