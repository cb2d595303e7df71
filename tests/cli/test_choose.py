"""Which model a home takes: the one it serves; else the larger where it can be had."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from tests.estate import Notes
from tests.weights.hub import Hub, running

from mythos.errors import ProcessError
from mythos.home.layout import Home
from mythos.operations.up import choose
from mythos.operations.up.journal import Life
from mythos.weights import SMOLLM2

QWEN3 = {"Qwen3-1.7B-Q8_0.gguf": b"GGUF" * 1000}


class Fetching(Life):
    """A life that fetches nothing."""

    fails: bool

    def command(self, *argv: str, show_progress: bool = False) -> dict[str, Any]:
        del show_progress
        if self.fails:
            raise ProcessError("the line broke")
        return {"path": f"/cache/{argv[2]}.gguf"}


@pytest.fixture
def hub(monkeypatch: pytest.MonkeyPatch) -> Iterator[Hub]:
    with running() as found:
        monkeypatch.setenv("HF_ENDPOINT", found.address)
        monkeypatch.setattr(choose, "free_memory", lambda: 8 << 30)
        found.repositories["Qwen/Qwen3-1.7B-GGUF"] = QWEN3
        yield found


@pytest.fixture
def life(tmp_path: Path) -> Fetching:
    tmp_path.chmod(0o700)
    found = Fetching.of(Home(tmp_path), Notes())
    assert isinstance(found, Fetching)
    found.fails = False
    return found


def test_a_new_home_takes_the_larger_model_and_names_its_size(life: Fetching, hub: Hub) -> None:
    assert choose.choose_model(life) == "qwen3"
    assert "Qwen3-1.7B-Q8_0.gguf, 4.0 kB" in life.progress.read()
    asked = len(hub.asked)
    life.keep("serving", {"path": "/cache/qwen3.gguf"})
    assert choose.choose_model(life) == "qwen3"
    assert len(hub.asked) == asked, "a home that has a model asks nobody"


@pytest.mark.parametrize("why", ["away", "broken", "refused", "memory", "disk"])
def test_where_it_cannot_be_had_the_small_one_serves(
    life: Fetching, hub: Hub, monkeypatch: pytest.MonkeyPatch, why: str
) -> None:
    match why:
        case "away":
            monkeypatch.setenv("HF_ENDPOINT", "http://127.0.0.1:9")
        case "broken":
            life.fails = True
        case "refused":
            hub.gated = True
        case "memory":
            monkeypatch.setattr(choose, "free_memory", lambda: 10)
        case _:
            monkeypatch.setattr(choose.shutil, "disk_usage", lambda _: type("Usage", (), {"free": 10}))
    assert choose.choose_model(life) == "smollm2"
    assert "SmolLM2" in life.progress.read()


def test_a_home_goes_on_with_the_model_it_serves(life: Fetching, hub: Hub) -> None:
    life.keep("model smollm2", {"path": "s.gguf"})
    life.keep("model qwen3", {"path": "q.gguf"})
    for path, name in (("s.gguf", "smollm2"), ("q.gguf", "qwen3"), ("tiny.gguf", "qwen3")):
        life.keep("serving", {"path": path})
        assert choose.choose_model(life) == name
        assert ("last served" in life.progress.read()) is (path == "tiny.gguf")
    assert not hub.asked


def test_a_home_that_lost_its_notes_keeps_its_small_model(life: Fetching, hub: Hub) -> None:
    (life.home.cache / SMOLLM2.file.hex).mkdir()
    assert choose.choose_model(life) == "smollm2"
    assert not hub.asked
