"""A grant's recipe: approvers read all of it, and their shares open for no other."""

from dataclasses import replace

import pytest

from mythos.custody.approval import check_request
from mythos.custody.engine_release import EngineRelease
from mythos.custody.recipe import recipe_digest, recipe_problem
from mythos.evidence.predicates import Recipe
from mythos.units import Digest

from .test_release import DEKS, SEAL, handed
from .test_request import shown
from .world import World, refused

RECIPE = Recipe(
    "vllm", ("/opt/v/bin/vllm", "serve", "{model}"), {"A": "b c"}, ("/opt/v",), Digest.of(b"files"), "full", 8
)


def test_an_approver_reads_command_files_devices_and_walls():
    world = World()
    recipe = replace(RECIPE, walls="shared-user", devices=("nvidia.com/gpu=0",))
    read = shown(world.request(recipe=recipe), world)
    assert str(recipe_digest(recipe)) in read["recipe"]
    assert read["command"] == "A='b c' /opt/v/bin/vllm serve '{model}'"
    assert f"/opt/v have the digest {recipe.digest}. It also uses the host's /usr" in read["engine"]
    assert "nvidia.com/gpu=0" in read["devices"]
    assert "WEAKER" in read["walls"]
    assert "recipe" not in shown(world.request(), world)


UNSOUND = [
    {"walls": "none"}, {"server": "x"}, {"command": ()}, {"command": ("vllm",)}, {"slots": 0},
    {"command": ("/opt/v/../../bin/sh",)}, {"command": ("/opt/vile/vllm",)}, {"files": ("/",)},
    {"command": ("/opt/v/x", "\x1b[2K")}, {"command": ("/opt/v/x=1", "/bin/sh")}, {"devices": ("/dev/vda",)},
    {"environment": {"-S x": "1"}}, {"environment": {"A": "\u202e"}}, {"image": True, "files": ()},
    {"image": True, "walls": "no-namespaces"}, {"scratch_bytes": 0},
]  # fmt: skip


@pytest.mark.parametrize("change", UNSOUND, ids=str)
def test_an_unsound_recipe_cannot_be_approved(change):
    world = World()
    request = world.request(recipe=replace(RECIPE, **change))
    assert check_request(request, world.record()).code == "recipe"
    assert shown(request, world)["recipe"].startswith("UNSOUND")


@pytest.mark.attack("host", "opens the weights for another engine than the grant's recipe", "other_recipe")
@pytest.mark.parametrize("granted", [None, RECIPE])
def test_shares_rebuild_the_key_only_for_the_recipe_that_was_granted(granted):
    world, engine = World(), EngineRelease()
    request, answers = handed(engine, world, world.granted(recipe=granted))

    def open_for(recipe):
        digest = recipe and recipe_digest(recipe)
        return engine.combine(answers, request=request, manifest=SEAL.to_bytes(), recipe=digest)[0]

    for other in (None if granted else RECIPE, replace(RECIPE, walls="shared-user")):
        with refused("other_recipe") as refusal:
            open_for(other)
        names = [recipe_digest(recipe) if recipe else "Mythos's own engine" for recipe in (granted, other)]
        assert f"expected {names[0]}; found {names[1]}" in str(refusal.value)
    assert open_for(granted) == DEKS


def test_one_bad_part_makes_a_recipe_unsound_even_beside_good_ones():
    mixed = [
        {"devices": ("nvidia.com/gpu=0", "/dev/vda")},
        {"environment": {"A": "1", "B C": "1"}},
        {"files": ("/opt/v", "lib")},
        {"files": ("/opt/v", "/opt/w"), "image": True},
        {"patience_seconds": 0},
    ]

    assert recipe_problem(RECIPE) is None
    for change in UNSOUND + mixed:
        assert recipe_problem(replace(RECIPE, **change)), change
