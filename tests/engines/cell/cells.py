"""Real cells under real releases, without a hub: an engine to install, a sealed folder, approvers in memory."""

import contextlib
import json
import shutil
import sys
from dataclasses import dataclass, replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.custody.test_release import KEK, ROOT_DIGEST, ask, decide
from tests.custody.world import KEYS, World
from tests.tiers import need_root
from tests.waiting import EVER

from mythos.custody.keys import Keyring
from mythos.custody.release import answer
from mythos.custody.seal import seal
from mythos.custody.sharing import Organisation, split
from mythos.engines.cell.client import Cell
from mythos.engines.cell.drafts import ModelFiles, make_recipe
from mythos.evidence.note import encode64
from mythos.units import Instant
from mythos.weights import identify

HERE = Path(__file__).parent
SHARES = split(KEK, [Organisation("A", 1, ("approver-a",)), Organisation("B", 1, ("approver-b",))], 2)


def need(*programs):
    for program in programs:
        if not shutil.which(program):
            pytest.skip(f"program missing: {program}")


def on_machine(*traits):
    """The command of a cell on another kind of machine; see machine.py."""
    if traits:
        need_root("to make up another machine")
    if "fuse" in traits and not Path("/dev/fuse").exists():
        pytest.skip("hardware missing: /dev/fuse")
    return (sys.executable, "-I", str(HERE / "machine.py"), *traits) if traits else ()


def stand_in(folder, **draft):
    """Install the stand-in below `folder`, and make its recipe."""
    need("/usr/bin/python3")
    (folder / "bin").mkdir(exist_ok=True)
    program = Path(shutil.copy(HERE / "stand_in.py", folder / "bin" / "engine"))
    program.chmod(0o755)
    draft = {"server": "vllm", "slots": 4, "command": [str(program), "{model}", "{port}"], **draft}
    (folder / "draft.yaml").write_text(json.dumps(draft))
    return make_recipe(str(folder / "draft.yaml"), ModelFiles())[0]


def doing(recipe, *acts, **changes):
    """The stand-in's recipe, with what it does before it listens."""
    return replace(recipe, command=(*recipe.command, *acts), **changes)


@dataclass
class Weights:
    """A sealed model, and a keyring to which the approvers' shares fit."""

    plain: Path
    folder: Path
    keyring: bytes

    @classmethod
    def of(cls, plain, folder, **options):
        made = seal(
            plain,
            folder,
            identity=identify(plain),
            release=1,
            keep=lambda _: None,
            now=Instant.now(),
            **options,
        )
        for path in (folder, *folder.rglob("*")):
            path.chmod(0o755)
        return cls(
            plain,
            folder,
            Keyring.wrap(made.deks, KEK, manifest=made.manifest.digest, hub="host", epoch=1).to_bytes(),
        )

    def released(self, key, recipe, lease=3600):
        """The `open` frame for an engine's key, under a grant of this recipe."""
        world = World()
        request = ask(world.granted(recipe=recipe, lease_seconds=lease), SimpleNamespace(public=key))
        handover = decide(request, world)
        answers = [answer(handover, SHARES[name], self.keyring, KEYS[name], ROOT_DIGEST) for name in SHARES]
        return {
            "folder": str(self.folder),
            "request": encode64(request),
            "answers": [*map(encode64, answers)],
        }


@contextlib.asynccontextmanager
async def serving(weights, recipe, *traits, lease=3600):
    cell = await Cell.launch(command=on_machine(*traits))
    try:
        keys = await cell.prepare(recipe)
        await cell.open(weights.released(keys["publicKey"], recipe, lease), timeout=EVER)
        yield cell
    finally:
        await cell.close()
        assert await cell.wait_until_empty()


async def frames(cell, body, api="chat"):
    return [frame async for frame in cell.generate(api, body)]


async def said(cell, text, **body):
    """The engine's answer to one message."""
    answered = await frames(cell, {"messages": [{"role": "user", "content": text}], **body})
    assert answered[-1]["kind"] == "done", answered[-1]
    return "".join(frame.get("text", "") for frame in answered)


async def done(cell, act):
    """What the stand-in reports of an act."""
    return json.loads(await said(cell, act))


def family(pid):
    """A process and all below it. The warden adopts orphans, so none gets away."""
    children = []
    for listing in Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            children += map(int, listing.read_text().split())
    return [pid, *(member for child in children for member in family(child))]


def alive(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False
