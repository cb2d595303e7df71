"""What a pod tells anybody about its state, and how it waits for its surroundings."""

import asyncio
import json
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest

from mythos.errors import CustodyError
from mythos.hub import Serving
from mythos.hub.backends.lifecycle import APPROVERS_AWAY
from mythos.operations.pod import status


@pytest.fixture
def server(monkeypatch):
    for outside in ("socket", "HttpServer", "time"):
        monkeypatch.setattr(status, outside, Mock())
    return status.StatusServer(0)


def get(path, query=b""):
    [application] = status.HttpServer.call_args.args
    send = AsyncMock()
    asyncio.run(application({"type": "http", "path": path, "query_string": query}, None, send))
    return json.loads(send.call_args.args[0]["body"])


def test_a_step_is_repeated_with_growing_pauses_while_its_error_is_shown(server):
    shown = []
    status.time.sleep = lambda seconds: shown.append((seconds, server.document["message"]))
    step = Mock(side_effect=[OSError("disk"), *[CustodyError("away")] * 5, "done"])

    assert server.wait("model", step) == "done"
    assert shown == [(1, "disk"), *((seconds, "away") for seconds in (2, 4, 8, 15, 15))]

    server.count(3, 9)
    assert server.document == {"stage": "model", "done": 3, "total": 9}


@pytest.mark.parametrize("code", ["database_failed", "state_damaged", "state_rolled_back"])
def test_an_error_that_waiting_cannot_cure_is_raised(server, code):
    with pytest.raises(CustodyError):
        server.wait("state", Mock(side_effect=[CustodyError("no", code=code), "done"]))
    assert server.document == {"stage": "state"}


def test_the_reason_for_a_revocation_is_not_shown(server):
    server.say("model", CustodyError("secret", code="revoked"))
    at_start = server.document
    server.follow(SimpleNamespace(state=SimpleNamespace(code="revoked", message="secret")))

    assert server.document == at_start
    assert at_start["stage"] == "revoked"
    assert "secret" not in str(at_start)


@pytest.mark.parametrize(
    ("code", "stage"), [("starting", "loading"), (APPROVERS_AWAY, "approvers"), ("expired", "closed")]
)
def test_the_stage_follows_the_running_hub(server, code, stage):
    keeper = SimpleNamespace(state=Mock(spec=Serving))
    server.follow(keeper)
    assert server.document == {"stage": "serving"}

    keeper.state = SimpleNamespace(code=code, message="\ud800" + "x" * 2000)
    assert server.document == {"stage": stage, "code": code, "message": "?" + "x" * 999}


def test_a_page_answers_only_its_whole_path_and_the_status_every_other(server):
    details = {"code": "c", "expected": "e", "found": "f", "advice": "a"}
    server.pages[r"/card\?nonce=(\d+)"] = lambda nonce: {"nonce": nonce}
    server.pages["/broken()"] = Mock(side_effect=CustodyError("m", **details))
    server.unsaved = "full"
    server.warnings = {"certificate": "ends soon", "mended": ""}
    state = {"stage": "opening", "unsaved": "full", "warnings": ["ends soon"]}

    assert get("/card", b"nonce=12") == {"nonce": "12"}
    assert get("/card", b"nonce=12x") == state
    assert get("/broken") == state | details | {"message": "m"}
