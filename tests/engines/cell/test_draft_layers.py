"""How the layers of a draft, the model's traits and the given values become one recipe."""

import json
from types import SimpleNamespace

import pytest

from mythos.engines.cell import drafts
from mythos.engines.cell.drafts import ModelFiles, RecipeTemplate, make_recipe
from mythos.engines.cell.walls import IsolationSupport
from mythos.errors import FormatError, InputError


@pytest.fixture
def make(tmp_path, monkeypatch):
    """Makes a recipe from a draft whose program is `serve`, on a machine with one GPU for each device."""
    folder = tmp_path.resolve()
    for name in ("serve", "libown.so.1", "notes.txt", "image/usr/bin/serve", "image/usr/local/bin/serve"):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).touch()
        (folder / name).chmod(0o700)
    monkeypatch.setenv("PATH", str(folder))
    monkeypatch.setattr(drafts.walls, "probe", lambda: IsolationSupport("bwrap", processes=True, user=None))
    monkeypatch.setattr(drafts.devices, "default_names", lambda: ("a.com/gpu=all",))
    monkeypatch.setattr(drafts.devices, "resolve", lambda names: SimpleNamespace(gpus=len(names)))

    def make(draft, model=None, **given):
        (folder / "own.yaml").write_text(json.dumps({"command": ["serve"]} | draft))
        return make_recipe(str(folder / "own.yaml"), model or ModelFiles(), RecipeTemplate(**given))[0]

    return make


def test_sections_that_match_override_the_draft_and_given_values_override_both(make):
    draft = {
        "slots": "2",
        "patience_seconds": "7",
        "environment": {"A": "draft", "B": "draft"},
        "options": {
            "--kept": True,
            "--dropped": True,
            "--context": "{context}",
            "--tokens": "{tokens}/{gpus}",
        },
        "when": {
            "type=qwen*": {"slots": "3", "environment": {"B": "qwen"}, "options": {"--dropped": False}},
            "type=llama": {"slots": "4"},
            "cpu": {"slots": "5"},
            "gpu": {"scratch_bytes": "9", "model": "own"},
        },
    }

    recipe = make(draft, ModelFiles(config={"model_type": "qwen3"}), context=10, environment={"C": "given"})

    assert recipe.command[1:] == ("--kept", "--context", "10", "--tokens", "30/1")
    assert recipe.environment == {"A": "draft", "B": "qwen", "C": "given"}
    assert (recipe.slots, recipe.patience_seconds, recipe.scratch_bytes, recipe.model) == (3, 7, 9, "own")
    assert make(draft, slots=6).slots == 6


def test_no_devices_are_not_the_default_devices(make):
    draft = {"when": {"cpu": {"slots": "5"}}}
    recipes = make(draft), make(draft, devices=())
    assert [(recipe.devices, recipe.slots) for recipe in recipes] == [(("a.com/gpu=all",), 1), ((), 5)]


def test_a_lone_program_is_pinned_with_its_libraries_and_an_image_as_a_whole(make, tmp_path):
    folder = tmp_path.resolve()
    assert make({}).files == (f"{folder}/libown.so.1", f"{folder}/serve")

    recipe = make({"image": f"{folder}/image/", "options": {"--tokenizer": "/opt/t"}, "server": "sglang"})
    assert (recipe.image, recipe.files, recipe.command[0]) == (
        True,
        (f"{folder}/image",),
        "/usr/local/bin/serve",
    )


@pytest.mark.parametrize(
    ("server", "model", "given", "vision"),
    [
        ("llamacpp", ModelFiles(["mmproj.gguf"]), None, True),
        ("llamacpp", ModelFiles(config={"vision_config": {}}), None, False),
        ("other", ModelFiles(["mmproj.gguf"]), None, False),
        ("other", ModelFiles(config={"vision_config": {}}), False, False),
    ],
)
def test_each_server_sees_by_its_own_files_unless_the_draft_says_otherwise(
    make, server, model, given, vision
):
    assert make({"server": server}, model, vision=given).vision is vision


def test_a_reasoning_parser_can_be_declined_but_not_forgotten(make):
    model = ModelFiles(always_reasons=True)
    assert make({"server": "sglang", "options": {"--reasoning-parser": False}}, model).command[1:] == ()

    with pytest.raises(InputError, match="--reasoning-parser"):
        make({"server": "sglang"}, model)


@pytest.mark.parametrize(
    ("draft", "error", "message"),
    [
        ({"context": "0"}, FormatError, "context"),
        ({"when": {"cpu": {"options": {"--x": ["1"]}}}}, FormatError, "--x"),
        ({"command": ["serve", "{context}"]}, InputError, "a value for"),
        ({"environment": {"T": "{model}/absent"}}, InputError, "absent"),
    ],
)
def test_a_mistake_in_any_part_of_a_draft_is_named(make, draft, error, message):
    with pytest.raises(error, match=message):
        make(draft, ModelFiles(names=["config.json"]))
