"""`mythos up --case tokyo`: a request is declined, a second one is approved, and the grant is revoked."""

import html
import json
import re
import subprocess
import sys
from contextlib import contextmanager

import httpx
import pytest
from tests.estate import free_port
from tests.waiting import wait_until
from tests.watch.models import write_model

from mythos.operations.up.model import preset_file

pytestmark = [pytest.mark.e2e, pytest.mark.slow, pytest.mark.long]

PROGRAM = [sys.executable, "-m", "mythos"]


@pytest.fixture
def model(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    return ["--model", str(write_model(tmp_path / "m.gguf")), "--port", str(free_port())]


def mythos(*argv, status=0):
    done = subprocess.run([*PROGRAM, *map(str, argv)], capture_output=True, text=True)
    assert done.returncode == status, done.stderr
    return done


@contextmanager
def serving(*options):
    with subprocess.Popen([*PROGRAM, "up", *map(str, options)], stderr=subprocess.PIPE, text=True) as up:
        try:
            printed = ""
            while " curl " not in printed:
                printed += (line := up.stderr.readline())
                assert line, printed
            yield printed
        finally:
            up.terminate()


def words(response):
    return " ".join(html.unescape(re.sub("<[^>]+>", "", response.text)).split())


def test_the_story_is_told_once_with_real_requests(model, tmp_path):
    options = [*model, "--facts", preset_file("smollm2"), "--case", "tokyo"]
    with (
        serving(*options) as printed,
        httpx.Client(base_url=f"http://127.0.0.1:{model[-1]}", timeout=120, trust_env=False) as hub,
    ):
        assert "✗ Regulator DECLINED, because the model is above its threshold of 10²¹" in printed

        listed = json.loads(mythos("grant", "list", "--json").stdout)
        [granted], [declined] = listed["grants"], listed["requests"]
        assert declined["approved"] == ["Developer"]
        assert json.loads(mythos("status", "--json").stdout)["warnings"] == []

        page = words(hub.get("/"))
        assert declined["declined"]["Regulator"] in page
        assert "a lease of at most 1 hour✕1 day✓1 hour--lease 3600" in page
        assert "The hub is serving now." in page
        assert "規制当局が却下" in words(hub.get("/?language=ja"))

        hub.headers["x-api-key"] = (tmp_path / ".mythos/tenant/operator.key").read_text().strip()
        mythos("grant", "revoke", granted["model"], "--as", "approver-b", "--reason", "licence withdrawn")
        wait_until(lambda: "has stopped serving" in words(hub.get("/?language=en")))
        assert re.search("Revocation ?Regulator.*Reason: licence withdrawn", words(hub.get("/console/life")))

    again = mythos("up", "--new-grant", "--once", "Hi").stderr
    assert "First request" not in again
    assert "each lease lasts 1 hour and needs Regulator" in again


def test_a_home_that_has_a_grant_gets_no_rule(model, tmp_path):
    mythos("up", *model, "--once", "Hi")
    assert "First request" not in mythos("up", "--case", "tokyo", "--once", "Hi").stderr
    assert not (tmp_path / ".mythos/approver-b/rules").exists()


def test_nothing_is_sealed_after_the_law_has_stopped_the_run(model, tmp_path):
    (tmp_path / "facts.yaml").write_text(
        preset_file("smollm2")
        .read_text()
        .replace("weights: open", "weights: closed")
        .replace("US:JP", "US:CN")
        .replace("dest: JP", "dest: CN")
    )
    stopped = mythos("up", *model, "--facts", "facts.yaml", "--once", "Hi", status=1).stderr
    assert re.search("✗ US to CN.*A precaution, and not a law", stopped)
    assert "Seal" not in stopped
    assert not (tmp_path / ".mythos/host/sealed").exists()
