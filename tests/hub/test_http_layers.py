"""What surrounds an answer: a path prefix, the memory for bodies, host names, refusals, and the request log."""

import asyncio
import io
import json
from types import SimpleNamespace

import httpx
import pytest
from starlette.responses import HTMLResponse, JSONResponse, RedirectResponse
from tests.estate import WEIGHTS, WHEN
from tests.waiting import without_waiting

from mythos.hub import Limits, Serving
from mythos.hub.http.body import read_body
from mythos.hub.http.guard import WithLoopback, guarded_app, with_origins
from mythos.hub.http.memory import HeldMemory, RequestMemory
from mythos.hub.http.prefix import prefixed
from mythos.hub.http.readiness import readiness_route
from mythos.hub.monitoring.json_log import json_logging
from mythos.hub.monitoring.observation import AnswerStats, Exchange
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.protocol.openai_replies import Usage
from mythos.hub.serving.answer import send_problem

MEBIBYTE = 1 << 20
OPEN = Serving(None, "m", WEIGHTS, "b", {}, WHEN)
REVOKED = Problem(503, "Revoked.", "revoked")


def get(app, path="/", headers=None):
    async def send():
        async with httpx.AsyncClient(transport=httpx.ASGITransport(app)) as client:
            return await client.get(f"http://hub{path}", headers=headers)

    return without_waiting(send())


def below(prefix, response):
    return get(prefixed(response), headers={"x-forwarded-prefix": prefix})


def test_a_prefix_reaches_links_redirects_and_cookies_of_this_hub_alone():
    page = HTMLResponse('<a href="/a"> <a href="//other/b"> <form action="/c">')
    page.set_cookie("session", "x")
    response = below("/llm/", page)
    assert response.text == '<a href="/llm/a"> <a href="//other/b"> <form action="/llm/c">'
    assert "; Path=/llm;" in response.headers["set-cookie"]
    assert "content-length" not in response.headers

    assert below("/llm", JSONResponse(None, headers={"location": "/a"})).headers["location"] == "/a"
    for target, location in (
        ("/a", "/llm/a"),
        ("http://hub/a", "/llm/a"),
        ("http://hub2/a", "http://hub2/a"),
    ):
        assert below("/llm", RedirectResponse(target)).headers["location"] == location
    for prefix in ("llm", "//other", "/a/..", '/a"b'):
        assert below(prefix, page).status_code == 400


def test_a_tenant_holds_a_gibibyte_and_a_small_one_is_served_by_a_full_hub():
    memory = RequestMemory(MEBIBYTE)
    for tenant in ("first", "second"):
        memory.take(tenant, 1024 * MEBIBYTE)
    memory.take("small", 32 * MEBIBYTE)
    for tenant, code in (("first", "rate_limit_exceeded"), ("small", "overloaded")):
        with pytest.raises(ApiError, match=code):
            memory.take(tenant, 1)

    memory.give_back("first", 33 * MEBIBYTE)
    memory.take("small", MEBIBYTE)
    RequestMemory(64 * MEBIBYTE).take("first", 2048 * MEBIBYTE)


def test_a_body_counts_sevenfold_and_once_until_it_is_released():
    memory = RequestMemory(MEBIBYTE)
    held = HeldMemory(memory, "acme")
    for size, is_scarce in ((4, False), (4, False), (5, True), (1, True)):
        held.expect(size * MEBIBYTE)
        assert memory.is_scarce("acme") == is_scarce

    held.release()
    memory.take("acme", 32 * MEBIBYTE)
    assert not memory.is_scarce("acme")


@pytest.mark.parametrize(
    ("host", "status"), [("HUB:8000", 200), ("[::1]:80", 200), ("localhost", 200), ("hub.example", 421)]
)
def test_a_host_name_is_compared_without_its_case_and_port(host, status):
    store = SimpleNamespace(is_full=lambda: asyncio.sleep(0, False))
    route = readiness_route(SimpleNamespace(state=OPEN), store, lambda: None)
    assert (
        get(guarded_app([route], {}, WithLoopback({"hub"})), "/readyz", {"host": host}).status_code == status
    )


@pytest.mark.parametrize(
    ("problem", "headers"),
    [
        (Problem(401, "", "invalid_api_key"), {"www-authenticate": "Bearer"}),
        (Problem(429, "", "rate_limit_exceeded", retry=7), {"retry-after": "7"}),
        (Problem(501, "", "data_not_available"), {"x-should-retry": "false"}),
        (Problem(503, "", "stopping"), {"x-should-retry": "true"}),
        (REVOKED, {}),
    ],
)
def test_a_refusal_tells_a_client_whether_and_when_to_ask_again(problem, headers):
    response = get(lambda _scope, _receive, send: send_problem(problem, send))
    told = {name: value for name, value in response.headers.items() if not name.startswith("content-")}
    assert (response.status_code, told) == (problem.status, {"cache-control": "no-store", **headers})


def test_the_request_log_has_each_figure_and_no_successful_probe():
    answer = AnswerStats("r", "chat", "m", True, "answered", 0.01, 0.02, 0.03, Usage(30, 2))
    with json_logging(stream := io.StringIO()) as observe:
        observe(Exchange("GET", "/readyz", 200, 0, 0.001))
        observe(Exchange("GET", "/readyz", 503, 0, 0.001))
        observe(Exchange("POST", "/v1/messages", 200, 0, 0.04, "k", answer))

    probe, request = map(json.loads, stream.getvalue().splitlines())
    figures = ("queue_ms", "first_token_ms", "duration_ms", "input_tokens", "output_tokens", "key_id")
    assert (probe["status"], [request[name] for name in figures]) == (503, [10, 20, 40, 30, 2, "k"])


@pytest.mark.parametrize(
    ("seconds", "kind", "status"),
    [(0, "http.request", 413), (2, "http.request", 408), (0, "http.disconnect", 499)],
)
def test_a_body_in_pieces_ends_at_its_size_its_time_or_its_clients_leaving(seconds, kind, status):
    pieces = [{"type": kind, "body": b"1234", "more_body": more} for more in (False, True, True)]
    http = SimpleNamespace(scope={"headers": []}, receive=lambda: asyncio.sleep(seconds, pieces.pop()))
    held = HeldMemory(RequestMemory(MEBIBYTE), "acme")

    with pytest.raises(ApiError) as refused:
        without_waiting(read_body(http, held, Limits(body=11, body_seconds=5)))

    assert refused.value.problem.status == status


def test_only_a_listed_origin_may_read_an_answer_and_its_receipt_and_never_with_cookies():
    def headers_for(origin):
        return get(with_origins(JSONResponse(None), ["https://app"]), headers={"origin": origin}).headers

    listed = headers_for("https://app")
    assert listed["access-control-allow-origin"] == "https://app"
    assert "x-mythos-receipt" in listed["access-control-expose-headers"]
    assert "access-control-allow-credentials" not in listed
    assert "access-control-allow-origin" not in headers_for("https://other")


def test_the_values_of_a_body_count_once_its_tenant_holds_more_than_is_assured():
    memory = RequestMemory(32 << 20)
    body = b"[{},[]]"
    held = HeldMemory(memory, "acme")
    held.expect_values(body)
    memory.take("acme", 1 << 30)

    memory.give_back("acme", 7 * len(body) + 100 * 4)
    held.expect_values(body)
    with pytest.raises(ApiError, match="rate_limit_exceeded"):
        memory.take("acme", 1)
