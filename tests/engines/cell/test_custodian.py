"""What a cell's custodian refuses before it asks for keys, and how it serves."""

import asyncio
import re
import socket
from dataclasses import replace

import pytest
from tests.engines.cell.cells import doing, done, frames, on_machine, serving
from tests.engines.fronts import frames_until, program, question, reply_to, started
from tests.waiting import EVER, PATIENCE

from mythos.engines.cell.client import Cell
from mythos.engines.cell.installation import examine
from mythos.errors import EngineError

pytestmark = pytest.mark.slow

WARDEN = "mythos.engines.cell.warden"
WITHOUT_WALLS = """
import ctypes, shutil
from unittest.mock import Mock
from mythos.engines import landlock

shutil.which = lambda *_, **__: None
landlock.ctypes = Mock(wraps=ctypes, CDLL=lambda *_, **__: Mock(syscall=lambda *_: -1))
"""


def refusal(recipe, *command):
    with started(*command) as (front, _):
        front.receive()
        return reply_to(front, {"kind": "prepare", "recipe": recipe.to_dict()})


def test_an_unsound_recipe_is_refused(recipe):
    assert refusal(replace(recipe, slots=0), *program(WARDEN))["code"] == "recipe"


def test_a_recipe_with_more_ranks_than_this_machine_can_run_is_refused(recipe):
    refused = refusal(doing(recipe, "-tp", "4096"), *program(WARDEN))

    assert refused["code"] == "bad_recipe"
    assert "the number of GPUs here is 0" in refused["message"]


def test_even_the_weakest_walls_need_landlock(recipe):
    weakest = replace(recipe, walls="no-namespaces")

    assert "namespaces or Landlock" in refusal(weakest, *program(WARDEN, WITHOUT_WALLS))["message"]


@pytest.mark.long
def test_root_runs_no_image_that_others_can_change(recipe, room):
    (room / "bin").chmod(0o777)
    files = (str(room),)
    image = replace(
        recipe, image=True, files=files, digest=examine(files, image=True).digest, walls="shared-user"
    )

    assert "root runs no image" in refusal(image, *on_machine("no-fuse"))["message"]


def test_a_recipe_that_applies_an_adapter_is_not_opened_without_one(weights, recipe):
    async def scenario():
        async with serving(weights, doing(recipe, "list {adapter}")):
            pass

    with pytest.raises(EngineError, match="or the reverse"):
        asyncio.run(scenario())


def test_a_server_dumps_no_core(weights, recipe):
    async def scenario():
        async with serving(weights, recipe) as cell:
            assert re.search(r"core file size +[01] +[01] ", await done(cell, "read /proc/self/limits"))
            assert int(await done(cell, "read /proc/self/coredump_filter"), 16) == 0

    asyncio.run(scenario())


def test_a_cancelled_answer_frees_its_slot(weights, recipe):
    async def scenario():
        async with serving(weights, replace(recipe, slots=1)) as cell:
            endless = asyncio.create_task(done(cell, "sleep 86400"))
            await asyncio.sleep(0)  # It is sent before the next frame.
            await cell.measure_load()
            endless.cancel()

            assert await asyncio.wait_for(done(cell, "config"), PATIENCE) == "{}"

    asyncio.run(scenario())


def test_a_new_front_gets_the_slot_of_the_former_fronts_answer(weights, recipe):
    recipe = replace(recipe, slots=1)

    with started(*program(WARDEN), sockets=(sockets := socket.socketpair())) as (front, _):
        front.receive()
        keys = reply_to(front, {"kind": "prepare", "recipe": recipe.to_dict()})
        front.send({"kind": "open", **weights.released(keys["publicKey"], recipe)})
        frames_until(front, kind="ready")

        front.send(question("old", "sleep 86400"))
        front.send({"kind": "measure", "id": "load"})
        frames_until(front, kind="measured")

        front.send({"kind": "take_up"})
        front.send(question("new", "config"))
        sockets[0].settimeout(PATIENCE)
        assert frames_until(front, kind="done")[-1]["id"] == "new"


def test_a_loading_cell_has_no_load_and_tells_only_the_type_of_a_failure(weights, recipe):
    loading = doing(recipe, "sleep 86400")

    async def scenario():
        cell = await Cell.launch()
        try:
            keys = await cell.prepare(loading)
            await cell.release(weights.released(keys["publicKey"], loading), EVER)

            assert await cell.measure_load() is None
            [failure] = await frames(cell, {})
            assert (failure["code"], failure["message"]) == ("engine_failure", "EngineError")
        finally:
            await cell.close()
            await cell.wait_until_empty()

    asyncio.run(scenario())
