"""The API does what its OpenAPI document says, for requests that nobody thought of."""

import asyncio
import inspect
import json
from collections.abc import AsyncGenerator, Callable
from dataclasses import replace
from importlib.resources import files
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from hypothesis import HealthCheck, assume, given, settings
from tests.waiting import until

from mythos.hub import Limits
from mythos.hub.backends.lifecycle import Serving
from mythos.hub.http import attestation
from mythos.hub.http.app import create_app
from mythos.hub.protocol import anthropic, openai_requests, openai_responses

pytestmark = pytest.mark.slow

schemathesis = pytest.importorskip("schemathesis", reason="schemathesis missing: the API is not searched")
DOCUMENT = json.loads(files("mythos.hub").joinpath("openapi.json").read_bytes())
NOT_OFFERED = ["/v1/ask", "/v1/mcp", "/v1/attestation"]  # this hub has no data and no such hardware
DEPEND_ON_MODEL = {
    *("reasoning", "thinking", "enable_thinking", "chat_template_kwargs", "output_config", "output_format"),
    *("json_schema", "text", "dimensions", "context_management", "best_of"),
}
"""Fields whose valid values a schema cannot state. The table of requests tests them."""


class Instant:
    """An engine that says "Hi" to everything, or has one number for it."""

    async def generate(self, kind: str, body: Any) -> AsyncGenerator[dict[str, Any]]:
        yield {"kind": "started"}
        said = "AACAPw==\n" * len(body["input"]) if kind == "embed" else "Hi"
        yield {"kind": "delta", "text": said, "logprobs": None}
        yield {"kind": "done", "finish": "stop", "promptTokens": 1, "completionTokens": 1}


def test_the_document_names_the_routes_that_there_are() -> None:
    app = create_app(Mock(limits=Limits()), None, frozenset())
    routes = {
        route.path.replace(":path", "") for route in inspect.getclosurevars(app).nonlocals["app"].routes
    }
    assert set(DOCUMENT["paths"]) == {path for path in routes if path.startswith("/v1/")} | {attestation.PATH}


def fields_of(schema):
    if "$ref" in schema:
        return fields_of(DOCUMENT["components"]["schemas"][schema["$ref"].rpartition("/")[2]])
    return {*schema.get("properties", ())}.union(*map(fields_of, schema.get("allOf", ())))


@pytest.mark.parametrize(
    ("path", "read"),
    [
        ("/v1/chat/completions", openai_requests.read_chat),
        ("/v1/completions", openai_requests.read_text),
        ("/v1/embeddings", openai_requests.read_embeddings),
        ("/v1/responses", openai_responses.read_response),
        ("/v1/messages", anthropic.read_count),
    ],
)
def test_the_document_names_the_fields_that_the_hub_reads(path, read) -> None:
    context = Mock(**{"rest.side_effect": StopIteration})
    with pytest.raises(StopIteration):
        read({}, context)
    accepted = set(context.rest.call_args.args[2]) - set(
        openai_responses._STATEFUL if "responses" in path else ()
    )

    schema = DOCUMENT["paths"][path]["post"]["requestBody"]["content"]["application/json"]["schema"]
    assert fields_of(schema) == accepted


def test_requests_by_the_document_are_answered_by_it(start_hub: Callable[..., Any], encoder: Path) -> None:
    async def scenario() -> None:
        async with start_hub(embeddings=encoder) as hub:
            keeper = hub.parts.embedder.keeper
            await until(lambda: isinstance(keeper.state, Serving))
            keeper.state = replace(keeper.state, engine=Instant())
            hub.parts.keeper.state = replace(await hub.serving(), engine=Instant())
            assert (await hub.client.get("/openapi.json")).json() == DOCUMENT
            headers = {"Authorization": hub.client.headers["authorization"]}
            known = schemathesis.openapi.from_dict(DOCUMENT).exclude(path=NOT_OFFERED)
            for found in known.get_all_operations():
                await asyncio.to_thread(search, found.ok(), hub.url, headers)

    asyncio.run(scenario())


def consistent(body: dict[str, Any]) -> bool:
    """The rules between fields, which the document states in words."""
    if body.get("echo") and body.get("logprobs") is not None:
        return False

    names = [tool.get("function", tool)["name"] for tool in body.get("tools") or []]
    choice = body.get("tool_choice")
    kind = choice.get("type", "function") if isinstance(choice, dict) else choice
    if kind in ("function", "tool"):
        named = choice.get("function", choice).get("name") in names
    else:
        named = kind not in ("required", "any") or bool(names)
    return named and len(set(names)) == len(names) and (body.get("logprobs") or not body.get("top_logprobs"))


def search(operation: Any, url: str, headers: dict[str, str]) -> None:
    @settings(deadline=None, suppress_health_check=list(HealthCheck))
    @given(case=operation.as_strategy())
    def hold(case: Any) -> None:
        if isinstance(case.body, dict):
            case.body = {name: value for name, value in case.body.items() if name not in DEPEND_ON_MODEL}
            assume(consistent(case.body))
        case.headers = {name: value for name, value in case.headers.items() if "mythos" not in name}
        case.call_and_validate(base_url=url, headers=headers)

    hold()


def test_pages_of_named_origins_may_call_with_a_key(start_hub: Callable[..., Any]) -> None:
    async def scenario() -> None:
        async with start_hub(origins=["https://app.example"]) as hub:
            for origin, allowed in (("https://app.example", True), ("https://other.example", False)):
                asked = {"origin": origin, "access-control-request-method": "POST"}
                before = await hub.client.options("/v1/chat/completions", headers=asked)
                listed = await hub.client.get("/v1/models", headers={"origin": origin})
                for answer in (before, listed):
                    assert ("access-control-allow-origin" in answer.headers) == allowed
                    assert "access-control-allow-credentials" not in answer.headers

    asyncio.run(scenario())
