"""What the guest's build takes from the builder's machine. The rehearsal runs the whole build."""

import importlib
import types

import pytest
from tests.manual import ROOT


@pytest.fixture
def build(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "deploy/guest")
    monkeypatch.setattr("sys.dont_write_bytecode", True)
    return importlib.import_module("build")


@pytest.mark.parametrize("name", ["/usr/lib/mythos/init", "/opt", "/opt/server/link/init"])
def test_no_file_of_a_recipe_lands_outside_opt(build, tmp_path, monkeypatch, name):
    (tmp_path / "opt/server").mkdir(parents=True)
    (tmp_path / "opt/server/link").symlink_to("../../usr/lib/mythos")

    recipe = types.SimpleNamespace(files=(name,), image=False, digest="as pinned")
    monkeypatch.setattr(build, "read_recipe", lambda _file: recipe)
    monkeypatch.setattr(build, "examine", lambda _files, image: recipe)

    with pytest.raises(SystemExit, match="from /opt alone"):
        build.copy_engine(tmp_path / "recipe.json", tmp_path)
    assert not (tmp_path / "usr").exists()


def test_a_copy_does_not_depend_on_the_modes_of_its_source(build, tmp_path):
    (tmp_path / "source").mkdir()
    for name, mode in (("program", 0o4700), ("data", 0o600)):
        (tmp_path / "source" / name).touch()
        (tmp_path / "source" / name).chmod(mode)

    build.copy_tree(tmp_path / "source", tmp_path / "copy")

    modes = {path.name: path.stat().st_mode & 0o7777 for path in (tmp_path / "copy").iterdir()}
    assert modes == {"program": 0o755, "data": 0o644}
