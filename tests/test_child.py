"""A child process gets no stream and no variable that it was not given."""

import asyncio
import os
import subprocess
import sys
from unittest.mock import AsyncMock, Mock

import pytest

from mythos._base import child

PATHS = {"PATH": "/bin", "LD_LIBRARY_PATH": "/lib"}
STREAMS = {"stdin": subprocess.PIPE, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}


@pytest.fixture(autouse=True)
def environment(monkeypatch):
    monkeypatch.setattr(child, "os", Mock(wraps=os, environ=PATHS | {"TZ": "UTC", "TOKEN": "secret"}))


def test_a_module_runs_isolated_from_the_users_settings():
    assert child.python("a.b", 5) == [sys.executable, "-I", "-m", "a.b", "5"]


@pytest.mark.parametrize(
    ("options", "variables"),
    [
        ({}, PATHS),
        ({"inherit": ["TZ", "LANG"]}, PATHS | {"TZ": "UTC"}),
        ({"inherit": ["TZ"], "variables": {"TZ": "JST"}}, PATHS | {"TZ": "JST"}),
        ({"inherit": ["TZ"], "variables": {"A": "1"}, "bare": True}, {"A": "1"}),
    ],
)
def test_a_child_inherits_only_the_search_paths_and_what_is_named(monkeypatch, options, variables):
    monkeypatch.setattr(subprocess, "Popen", popen := Mock())

    child.start(["engine"], stdin=subprocess.PIPE, **options)

    popen.assert_called_once_with(["engine"], env=variables, **STREAMS)


def test_a_child_of_the_event_loop_inherits_no_more(monkeypatch):
    monkeypatch.setattr(asyncio, "create_subprocess_exec", create := AsyncMock())

    asyncio.run(child.start_async(["engine", "5"], inherit=["TZ"], stdin=subprocess.PIPE))

    create.assert_awaited_once_with("engine", "5", env=PATHS | {"TZ": "UTC"}, **STREAMS)


@pytest.mark.parametrize("refusal", [None, PermissionError])
def test_every_pipe_is_closed_before_the_wait_even_if_the_signal_is_refused(refusal):
    process = Mock()
    process.kill.side_effect = refusal
    process.stdin.close.side_effect = BrokenPipeError

    child.end(process)

    steps = [name for name, _, _ in process.mock_calls]
    assert steps == ["kill", "stdin.close", "stdout.close", "stderr.close", "wait"]
