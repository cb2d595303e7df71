"""Every sampling field reaches the model or is refused, in every sampler and every engine.

A new field of `frames.Sampling` needs a row in `CHANGES`, and then fails here until every engine applies it.
"""

import asyncio
import contextlib
import json
from dataclasses import replace

import pytest
from tests.custody.test_recipe import RECIPE
from tests.engines.families import FAMILIES, write_file
from tests.engines.llama_server import llama_server
from tests.engines.test_families import restore_threads, start  # noqa: F401
from tests.hub.reading import read_as

from mythos.engines.cell.fields import RefusedFieldError
from mythos.engines.cell.relay import Relay
from mythos.engines.frames import Sampling, pieces_of
from mythos.engines.generation import Delta, Failure
from mythos.engines.openai_wire import request_body
from mythos.engines.templates import ControlTokens

FAMILY = FAMILIES["phi4"]
USUAL = {"seed": 1, "max_tokens": 40, "temperature": 1, "top_k": 0, "top_p": 1, "min_p": 0}
CHANGES = {
    "max_tokens": 3,
    "temperature": 0.1,
    "top_p": 0.05,
    "top_k": 1,
    "min_p": 0.99,
    "seed": 2,
    "stop": list("aeiostun"),
    "presence_penalty": 2,
    "frequency_penalty": 2,
    "repeat_penalty": 2,
    "logit_bias": {"113": 100},
}
"""For each field, a value as a client sends it that changes the tiny model's answer."""

PROMPTS = {"chat": {"messages": [{"role": "user", "content": "Hi"}]}, "text": {"prompt": "Hi"}}
SEEDED = {"contract_seed": "00" * 32}
CONSTRAINED = {"grammar": "%llguidance {}\nstart: /[a-z]+/\n"}


def body_with(api, changes):
    return read_as(api, json.dumps(PROMPTS[api] | USUAL | changes).encode()).body


def test_every_field_has_a_row():
    assert CHANGES.keys() == Sampling.__annotations__.keys()


def ignored_fields(answer):
    """List the fields that change nothing. `answer(api, body)` returns the text."""
    ignored = []
    for api in PROMPTS:
        usual = answer(api, body_with(api, {}))
        assert len(usual) == USUAL["max_tokens"]
        assert answer(api, body_with(api, {})) == usual
        ignored += [
            (api, name)
            for name, value in CHANGES.items()
            if answer(api, body_with(api, {name: value})) == usual
        ]
    return ignored


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "more"),
    [("gguf", {}), ("gguf", CONSTRAINED), ("gguf, audited", SEEDED), ("folder", {}), ("folder", SEEDED)],
    ids=[
        "llama.cpp",
        "llama.cpp with a grammar",
        "llama.cpp audited",
        "Transformers",
        "Transformers audited",
    ],
)
def test_each_sampler_of_the_built_in_engines_applies_every_field(kind, more, tmp_path):
    engine, _ = start(kind, FAMILY, tmp_path)

    def answer(api, body):
        events = []
        outcome = engine.generate(api, body | more, events.append)
        assert not isinstance(outcome, Failure), outcome
        return "".join(event.text for event in events if isinstance(event, Delta))

    assert ignored_fields(answer) == []

    refusal = engine.generate(
        "chat", body_with("chat", {"logit_bias": {"999999": 1}}) | more, lambda _: False
    )
    assert "'logit_bias' names token 999999" in refusal.message


def relay_to(server, port=1):
    return Relay(replace(RECIPE, server=server), port, "m", ControlTokens(()))


@pytest.mark.slow
def test_llama_server_applies_every_field(tmp_path):
    async def ask(relay, api, body):
        frames = []
        assert (await relay.answer({"api": api, "body": body}, frames.append))["kind"] == "done"
        return "".join(text for frame in frames[1:] for _, text in pieces_of(frame))

    with (
        llama_server(write_file(tmp_path / "m.gguf", FAMILY), slots=RECIPE.slots) as port,
        asyncio.Runner() as runner,
    ):
        relay = relay_to("llamacpp", port)
        assert ignored_fields(lambda api, body: runner.run(ask(relay, api, body))) == []


def written_for(server, api, body):
    """The request that a cell writes for its server, or that a hub writes for an upstream API."""
    if server in {"openai", "llamacpp upstream"}:
        return request_body(api, body, "m", server.split()[0])

    relay = relay_to(server)
    return relay._request(api, relay._allowed_body({"api": api, "body": body | {"tenant": "a"}}))


@pytest.mark.parametrize("api", PROMPTS)
@pytest.mark.parametrize("server", ["vllm", "sglang", "transformers", "other", "openai", "llamacpp upstream"])
def test_every_field_is_sent_to_another_server_or_is_refused(server, api):
    usual = written_for(server, api, body_with(api, {}))
    for name, value in CHANGES.items():
        with contextlib.suppress(RefusedFieldError):
            assert value in written_for(server, api, body_with(api, {name: value})).values(), name
            assert written_for(server, api, body_with(api, {name: value})) != usual, name


@pytest.mark.slow
@pytest.mark.parametrize(
    ("api", "module", "name"),
    [("chat", "chat_completion", "ChatCompletionHandler"), ("text", "completion", "CompletionHandler")],
)
def test_transformers_serve_applies_or_refuses_every_field_that_a_cell_sends_it(
    api, module, name, monkeypatch
):
    fastapi = pytest.importorskip("fastapi", reason="program missing: transformers serve needs fastapi")
    import transformers

    handlers = pytest.importorskip(
        f"transformers.cli.serving.{module}", reason="program missing: transformers serve"
    )
    handler = getattr(handlers, name)(None, type("State", (), {"_compile": False}))
    seeds = []
    monkeypatch.setattr("transformers.cli.serving.utils.set_torch_seed", seeds.append)

    def settings(changes):
        body = read_as(api, json.dumps(PROMPTS[api] | {"seed": 1} | changes).encode()).body
        request = written_for("transformers", api, body)
        handler._validate_request(request)
        return handler._build_generation_config(request, transformers.GenerationConfig()).__dict__, seeds[-1]

    usual = settings({})
    for field, value in CHANGES.items():
        with contextlib.suppress(RefusedFieldError, fastapi.HTTPException):
            assert settings({field: value}) != usual, field
