"""What a cell's custodian checks before it asks for keys, and how it serves. No sandbox is entered."""

import asyncio
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock, call

import pytest
from tests.engines.fronts import Front, leased

from mythos.custody.recipe import recipe_digest
from mythos.engines.cell import custodian
from mythos.engines.cell.walls import IsolationSupport
from mythos.engines.frames import Abilities, EngineLoad
from mythos.errors import EngineError, GrantError, InputError, MachineError
from mythos.evidence.predicates import Recipe
from mythos.units import Digest

RECIPE = Recipe("vllm", ("/own/serve",), {}, ("/own",), Digest.of(b"files"), "full", 1, patience_seconds=8)
IMAGE = replace(RECIPE, image=True, walls="shared-user")
WEAKEST = replace(RECIPE, walls="no-namespaces")
WALLED = IsolationSupport("bwrap", processes=True, user=61_000)
BARE = IsolationSupport(None, processes=False, user=None)
STAGE = Path("stage")


@pytest.fixture(autouse=True)
def machine(monkeypatch):
    machine = Mock()
    machine.walls.probe.return_value = WALLED
    machine.devices.resolve.return_value.gpus = 2
    machine.installation.examine.return_value = SimpleNamespace(digest=RECIPE.digest, changeable=None)
    machine.memory_kills.return_value = 0

    names = "walls devices installation landlock confine enter_sandbox arm threading memory_kills"
    for name in (*names.split(), "ServingCustodian", "SandboxedServer"):
        monkeypatch.setattr(custodian, name, getattr(machine, name))
    return machine


@pytest.mark.parametrize(
    ("recipe", "support", "changeable", "landlock", "level"),
    [
        (RECIPE, WALLED, None, 0, "full"),
        (WEAKEST, WALLED, None, 0, "full"),
        (RECIPE, WALLED, "/own", 1, None),
        (RECIPE, BARE, None, 1, None),
        (WEAKEST, BARE, None, 1, "no-namespaces"),
        (WEAKEST, BARE, None, 0, None),
        (WEAKEST, WALLED, "/own", 0, "shared-user"),
        (IMAGE, WALLED, None, 1, "full"),
        (IMAGE, WALLED, "/own", 1, None),
        (IMAGE, replace(WALLED, user=None), "/own", 1, "shared-user"),
    ],
)
def test_a_cell_is_entered_only_with_the_walls_that_were_granted(
    machine, recipe, support, changeable, landlock, level
):
    machine.walls.probe.return_value = support
    machine.installation.examine.return_value.changeable = changeable
    machine.landlock.available.return_value = landlock

    if level is None:
        with pytest.raises(MachineError) as refusal:
            custodian.prepare(recipe, 1000, STAGE, print)
        assert (refusal.value.code, machine.enter_sandbox.called) == ("weaker_walls", False)
    else:
        assert custodian.prepare(recipe, 1000, STAGE, print).level == level
        assert machine.mock_calls[-2:] == [call.enter_sandbox(support, STAGE), call.confine.hide_memory()]
    assert machine.installation.examine.call_args == call(("/own",), image=recipe.image, progress=print)


@pytest.mark.parametrize(
    ("change", "code"),
    [({"slots": 0}, "recipe"), ({"digest": Digest.of(b"other")}, "other_recipe"), ({"command": ("/own/serve", "-tp", "3")}, "bad_recipe")],
)  # fmt: skip
def test_a_recipe_must_be_sound_fit_the_gpus_and_name_these_files(change, code):
    with pytest.raises((GrantError, InputError)) as refusal:
        custodian.prepare(replace(RECIPE, **change), 1000, STAGE, print)
    assert refusal.value.code == code


@pytest.mark.parametrize("applied", [False, True])
@pytest.mark.parametrize("brought", [False, True])
def test_shares_are_for_the_recipe_and_an_adapter_comes_exactly_if_it_applies_one(
    machine, monkeypatch, applied, brought
):
    recipe = replace(RECIPE, command=("/own/serve", "a={adapter}")) if applied else RECIPE
    keys = machine.ServingCustodian.return_value = leased(9.0)
    keys.open_files.return_value = {}, {"bytes": 4}
    monkeypatch.setattr(custodian, "_Cell", Mock(return_value=(cell := Mock(facts={"walls": "full"}))))
    opening = {"kind": "open", "adapter": [{}] * brought, "alone": 60}
    later = [{"kind": kind} for kind in ("here", "generate", "cancel", "measure", "take_up")]
    front = Front({"kind": "prepare", "recipe": recipe.to_dict()}, opening, *later)

    if applied != brought:
        with pytest.raises(GrantError, match="adapter"):
            custodian.run_custodian(front, 1000, STAGE, {}, print)
        assert not keys.open_files.called
        return
    custodian.run_custodian(front, 1000, STAGE, {}, print)

    assert machine.ServingCustodian.call_args == call(recipe_digest(recipe), arm=machine.arm)
    assert front.sent[1:3] == [
        {"kind": "prepared", "walls": "full", "publicKey": "key"},
        {"kind": "opened", "bytes": 4},
    ]
    assert [front.sent[3][name] for name in ("kind", "request", "walls", "fresh")] == [
        "hello",
        "digest",
        "full",
        True,
    ]
    assert (machine.arm.mock_calls, front.expect.mock_calls) == ([call(9.0)], [call(60)])
    assert cell.take.mock_calls == list(map(call, later[1:]))


@pytest.fixture
def cell():
    cell = custodian._Cell(Front(), custodian.RunnableRecipe(RECIPE, WALLED, None, "full"), STAGE, {})
    yield cell
    cell._loop.close()


def take(cell, *frames):
    """Hand over frames, given as kind and id, and return what has been sent when nothing more can happen."""
    for frame in frames:
        cell.take(dict(zip(("kind", "id"), frame.split(), strict=False)))
    for _ in range(3):
        cell._loop.run_until_complete(asyncio.sleep(0))
    return cell._channel.sent


def test_a_cancellation_stops_one_answer_and_a_new_front_all(cell):
    async def answer(frame, send):
        if frame["id"] == "broken":
            raise KeyError("a prompt")
        if frame["id"] != "short":
            await cell._loop.create_future()
        send({"kind": "delta"})
        return {"kind": "done"}

    cell._relay = SimpleNamespace(answer=answer)

    assert take(cell, "generate a", "generate b", "generate c", "generate short", "generate broken") == [
        {"kind": "delta", "id": "short"},
        {"kind": "done", "id": "short"},
        {"kind": "failed", "id": "broken", "code": "engine_failure", "message": "KeyError"},
    ]
    tasks = dict(cell._answers)
    take(cell, "cancel b", "cancel unknown")
    assert {name: task.cancelled() for name, task in tasks.items()} == {"a": False, "b": True, "c": False}
    take(cell, "take_up")
    assert all(task.cancelled() for task in tasks.values())


def test_every_question_about_the_load_is_answered_and_the_server_gets_one_at_a_time(cell):
    take(cell, "measure early")
    cell._relay = AsyncMock(measure_load=AsyncMock(return_value=EngineLoad(1, 2, 0.5)))
    take(cell, "measure first", "measure meanwhile")

    loads = {frame["id"]: frame["load"] for frame in take(cell, "measure later")}

    load = {"waiting": 1, "running": 2, "cache": 0.5}
    assert loads == {"early": None, "first": load, "meanwhile": None, "later": load}


def test_a_server_is_given_up_when_its_patience_has_passed_since_it_was_last_healthy(cell, monkeypatch):
    slept = []
    monkeypatch.setattr(custodian, "time", SimpleNamespace(monotonic=lambda: sum(slept)))
    monkeypatch.setattr(custodian, "asyncio", SimpleNamespace(sleep=AsyncMock(side_effect=slept.append)))
    monkeypatch.setattr(
        custodian, "Loading", lambda *_: Mock(until_ready=AsyncMock(return_value=Abilities()))
    )
    relay = Mock(healthy=AsyncMock(side_effect=[False, False, True, *[False] * 9]))

    with pytest.raises(EngineError) as stall:
        cell._loop.run_until_complete(cell._watch(None, relay, SimpleNamespace(failure=None)))

    assert (stall.value.code, slept) == ("stalled", [2] * 7)  # healthy at 4 s, and 12 s is not yet too late
    assert [(frame["kind"], frame["walls"]) for frame in cell._channel.sent] == [("ready", "full")]
