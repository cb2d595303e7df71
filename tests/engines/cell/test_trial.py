"""What a cell finds out about its server, and what `mythos cell try` makes of that."""

import asyncio
import contextlib
import itertools
import json
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.custody.test_recipe import RECIPE
from tests.engines.cell.cells import doing, done, serving, stand_in
from tests.hub.operated import delta, events

from mythos.engines.cell import loading
from mythos.engines.cell.caches import CACHE_VARIABLE
from mythos.engines.cell.diagnosis import diagnose
from mythos.engines.cell.relay import Relay
from mythos.engines.frames import Abilities
from mythos.engines.templates import ControlTokens
from mythos.errors import EngineError
from mythos.operations.cell_trial import ask_as_tenant

CALL = {"tool_calls": [{"index": 0, "function": {"name": "get_weather", "arguments": '{"city": "Tokyo"}'}}]}
TAGGED_CALL = '<tool_call>\n{"name": "get_weather", "arguments": {"city": "Tokyo"}}\n</tool_call>'
TEXT, THOUGHT = {"content": "Hello"}, {"reasoning": "Hm", "content": "Hello"}


def tried(*, plain=TEXT, thinking=None, with_tools=None, arguments=()):
    """Try a scripted server. Its template knows `thinking` and tools only if it has a reply for them."""

    async def reply(reader, writer):
        head = await reader.readuntil(b"\r\n\r\n")
        request = json.loads(await reader.readexactly(int(head.rpartition(b"content-length:")[2])))
        prompt, said = json.dumps(request["messages"]), plain
        if thinking and request.get("chat_template_kwargs", {}).get("enable_thinking", True):
            prompt, said = f"{prompt}<think>", thinking
        if with_tools and "tools" in request:
            prompt, said = prompt + json.dumps(request["tools"]), with_tools
        elif "<tools>" in prompt:
            said = {"content": TAGGED_CALL}
        usage = {"choices": [], "usage": {"prompt_tokens": len(prompt), "completion_tokens": 1}}
        writer.write(b"HTTP/1.0 200 \r\n\r\n" + events(delta("stop", **said)) + events(usage))
        writer.close()

    async def scenario():
        async with await asyncio.start_server(reply, "127.0.0.1") as server:
            recipe = replace(RECIPE, command=(*RECIPE.command, *arguments))
            relay = Relay(recipe, server.sockets[0].getsockname()[1], "m", ControlTokens(()))
            return "\n".join(await ask_as_tenant(relay, await relay.abilities()))

    return asyncio.run(scenario())


@pytest.mark.parametrize(
    ("server", "report"),
    [
        ({}, "reasoning: none; a request that demands it is refused"),
        (
            {},
            "tools (described by the hub): the model made a valid call\nthe recipe works; the model said 'Hello'",
        ),
        (
            {"with_tools": CALL},
            "tools (by the server's own template and parser): the model made a valid call",
        ),
        ({"with_tools": TEXT}, "NOT SHOWN: the model made no valid call"),
        ({"thinking": THOUGHT}, "reasoning: comes apart from the text"),
        ({"plain": THOUGHT}, "reasoning: comes apart from the text"),
        ({"thinking": {"content": "<think>Hm</think>Hello"}}, "reasoning: switched off"),
        ({"arguments": ["--reasoning-parser=mistral"]}, "reasoning: NOT SHOWN"),
    ],
)
def test_the_report_says_what_a_tenant_would_get(server, report):
    assert report in tried(**server)


@pytest.mark.parametrize(
    ("server", "message"),
    [
        ({"plain": {"reasoning": "Hello"}}, "empty answers.*must have no --reasoning-parser"),
        ({"plain": {"content": "Hm</think>Hello"}}, "reasoning as text.*--reasoning-parser"),
        ({"with_tools": {"content": TAGGED_CALL}}, "calls as text.*--tool-call-parser"),
        ({"with_tools": {"content": "<|tool_call_begin|>functions.get_weather:0"}}, "calls as text"),
        ({"with_tools": {"content": '[get_weather(city="Tokyo")]'}}, "calls as text"),
    ],
)
def test_a_parser_that_does_not_fit_the_model_fails_the_trial(server, message):
    with pytest.raises(EngineError, match=message) as caught:
        tried(**server)
    assert caught.value.code == "bad_recipe"


def mythos(*words):
    return subprocess.run(
        [sys.executable, "-m", "mythos", *map(str, words)], capture_output=True, text=True, check=False
    )


@pytest.mark.long
def test_what_a_trial_compiled_is_pinned_and_given_to_every_cell(weights, room):
    (recipe_file := room / "recipe.json").write_text(json.dumps(doing(stand_in(room), "compile").to_dict()))
    result = mythos("cell", "try", recipe_file, "--model", weights.plain, "--save-cache", room / "cache")
    assert "the recipe works" in result.stdout + result.stderr, result.stderr
    assert (room / "cache/.cache/kernel").read_text() == "compiled "
    cached = doing(stand_in(room, cache=str(room / "cache")), "compile")
    assert cached.files[-1] == cached.environment[CACHE_VARIABLE] == str(room / "cache")

    async def scenario(recipe, *traits):
        async with serving(weights, replace(recipe, walls="no-namespaces"), *traits) as cell:
            return await done(cell, "compile")

    for traits in ((), ("bare",)):
        assert asyncio.run(scenario(cached, *traits)) == "compiled " * 3
    assert (room / "cache/.cache/kernel").read_text() == "compiled "
    with pytest.raises(EngineError, match="not among its pinned files"):
        asyncio.run(scenario(replace(stand_in(room), environment=cached.environment)))
    (room / "cache/.cache/kernel").write_text("changed")
    with pytest.raises(EngineError, match="files differ"):
        asyncio.run(scenario(cached))


@pytest.mark.slow
def test_a_trial_leaves_a_server_alone_that_reads_slowly(room):
    model = room / "model"
    model.mkdir()
    for shard in range(20):
        (model / f"{shard}.bin").write_bytes(bytes(100_000))
    recipe = doing(stand_in(room), "load 6", patience_seconds=3)
    (room / "recipe.json").write_text(json.dumps(recipe.to_dict()))

    result = mythos("cell", "try", room / "recipe.json", "--model", model)
    assert result.returncode == 0, result.stderr


@pytest.mark.slow
def test_a_trial_reads_a_snapshot_of_the_hugging_face_cache(room):
    repository = room / "models--org--name"
    snapshot = repository / "snapshots" / ("a" * 40)
    snapshot.mkdir(parents=True)
    (repository / "blobs").mkdir()
    (repository / "blobs" / ("b" * 40)).write_text("{}")
    (snapshot / "config.json").symlink_to(f"../../blobs/{'b' * 40}")
    (room / "recipe.json").write_text(json.dumps(doing(stand_in(room), "config").to_dict()))

    result = mythos("cell", "try", room / "recipe.json", "--model", snapshot)
    assert result.returncode == 0, result.stderr


class ScriptedServer:
    """A healthy server whose counters grow by these amounts each time they are read."""

    def __init__(self, *, cpu_seconds=0, read_bytes=0, answers_after=86_400):
        self.cpu_seconds = itertools.count(0, cpu_seconds).__next__
        self.read_bytes = itertools.count(0, read_bytes).__next__
        self.answers_after = answers_after

    async def healthy(self, _seconds):
        return True

    async def abilities(self):
        await asyncio.sleep(self.answers_after)
        return Abilities(tools=True)


@pytest.mark.parametrize(
    ("server", "stall"),
    [
        (ScriptedServer(cpu_seconds=100, answers_after=0.1), None),  # at most ten ticks of 100 s
        (ScriptedServer(read_bytes=1 << 30, answers_after=0.6), None),
        (ScriptedServer(read_bytes=100), "never answered; found idle"),
        (ScriptedServer(cpu_seconds=100), "never answered; found busy"),
    ],
)
def test_the_first_answer_is_awaited_for_as_long_as_the_server_makes_progress(server, stall, monkeypatch):
    monkeypatch.setattr(loading, "TICK", 0.01)
    monkeypatch.setattr(loading, "time", SimpleNamespace(monotonic=itertools.count(0, 50).__next__))
    stages = []
    folder = SimpleNamespace(done=0, total=1 << 40)
    start = loading.Loading(server, folder, 300, lambda stage, _done, _total: stages.append(stage))

    with pytest.raises(EngineError, match=stall) if stall else contextlib.nullcontext():
        assert asyncio.run(start.until_ready(server)).tools
    assert stages[-1] == "waiting for the first answer"


@pytest.mark.parametrize(("arguments", "native"), [(["--tool-call-parser", "hermes"], True), ([], False)])
def test_failing_first_answers_do_not_replace_the_approved_parser(arguments, native, monkeypatch):
    monkeypatch.setattr("mythos.engines.cell.relay._PAUSES", (0, 0))

    async def fail(_reader, writer):
        writer.write(b"HTTP/1.0 503 \r\n\r\n")
        writer.close()

    async def scenario():
        async with await asyncio.start_server(fail, "127.0.0.1") as server:
            recipe = replace(RECIPE, command=(*RECIPE.command, *arguments))
            return await Relay(recipe, server.sockets[0].getsockname()[1], "m", ControlTokens(())).abilities()

    assert asyncio.run(scenario()).tools == native


@pytest.mark.slow
def test_with_a_sealed_model_a_trial_checks_the_machine(weights, recipe, room):
    (room / "recipe.json").write_text(json.dumps(recipe.to_dict()))
    result = mythos("cell", "try", room / "recipe.json", "--model", weights.folder)
    assert result.returncode == 0, result.stderr
    assert "start-up checks: 5 of 5 pass\nthis machine can run the recipe" in result.stdout + result.stderr


@pytest.mark.parametrize(
    ("printed", "cause"),
    [
        (
            "RuntimeError: Unexpected error from cudaGetDeviceCount(). Error 304: OS call failed",
            "(error 304)",
        ),
        ("Error 802: system not yet initialized", "nvidia-fabricmanager"),
        ("Error 802: system not yet initialized", "nvidia-smi conf-compute -srs 1"),
        (
            "attention heads (9) must be divisible by tensor parallel size (8).",
            "lower --tensor-parallel-size",
        ),
        ("AssertionError: Failed to get checksums.txt from SECRET", "vllm download-kernels"),
        ("The repository SECRET contains custom code", "--trust-remote-code"),
        ("KeyError: 'invalid tool call parser: SECRET", "does not know the parser"),
        (
            "vllm: error: unrecognized arguments: --secret --new-option 1",
            "exit status 1, about --new-option.",
        ),
    ],
)
def test_a_failed_start_names_its_cause_without_quoting_the_server(printed, cause):
    recipe = replace(RECIPE, command=(*RECIPE.command, "--new-option=1"))
    error = str(diagnose(1, printed.encode(), served=False, memory_kills=0, recipe=recipe))
    assert cause in error
    assert "secret" not in error.lower()


def test_an_unknown_cause_is_named_by_the_pinned_line_that_raised_it(tmp_path):
    (source := tmp_path / "site-packages/server/config.py").parent.mkdir(parents=True)
    source.write_text("\n" * 2000)
    frames = [(source, 7), (source, 1687), (source.with_name("SECRET.py"), 1), (Path(contextlib.__file__), 2)]
    printed = "".join(f'(Core pid=9) ERROR  File "{path}", line {line}, in SECRET\n' for path, line in frames)
    recipe = replace(RECIPE, files=(str(tmp_path),))
    error = diagnose(1, f"{printed}ValueError: SECRET".encode(), served=False, memory_kills=0, recipe=recipe)
    assert "found exit status 1, after ValueError at server/config.py:1687." in str(error)

    beyond_the_end = f'File "{source}", line 99999\nValueError: SECRET'.encode()
    assert "99999" not in str(diagnose(1, beyond_the_end, served=False, memory_kills=0, recipe=recipe))
