"""Which model a home takes: the one it serves; else the larger where it can be had."""

from collections.abc import Iterator
from pathlib import Path
from unittest.mock import Mock

import pytest
from tests.estate import Notes
from tests.weights.hub import Hub, running

from mythos._base import resources
from mythos.errors import DigestError, NetworkError
from mythos.home.layout import Home
from mythos.home.settings import HomeSettings
from mythos.operations.up import choose
from mythos.operations.up.journal import Journal
from mythos.units import Bytes, Digest
from mythos.weights import SMOLLM2, fetch, resolve

QWEN3 = {"Qwen3-1.7B-Q8_0.gguf": b"GGUF" * 1000}
SETTINGS = HomeSettings()


@pytest.fixture
def hub(monkeypatch: pytest.MonkeyPatch) -> Iterator[Hub]:
    with running() as found:
        monkeypatch.setenv("HF_ENDPOINT", found.address)
        monkeypatch.setattr(choose, "free_memory", lambda: 8 << 30)
        monkeypatch.setattr(choose, "QWEN3_SIZE", Bytes(4000))
        found.repositories["Qwen/Qwen3-1.7B-GGUF"] = QWEN3
        yield found


@pytest.fixture
def journal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Journal:
    tmp_path.chmod(0o700)
    monkeypatch.setattr(choose, "fetch", lambda _journal, model: {"path": f"/cache/{model}.gguf"})
    return Journal.of(Home(tmp_path), Notes())


def test_a_new_home_takes_the_larger_model_and_names_its_size(journal: Journal, hub: Hub) -> None:
    assert choose.choose_model(journal, SETTINGS) == "qwen3"
    assert "Qwen3-1.7B-Q8_0.gguf, 4.0 kB" in journal.progress.read()
    asked = len(hub.asked)
    journal.keep("serving", {"path": "/cache/qwen3.gguf"})
    assert choose.choose_model(journal, SETTINGS) == "qwen3"
    assert len(hub.asked) == asked, "a home that has a model asks nobody"


@pytest.mark.parametrize("why", ["away", "broken", "refused", "another file", "memory", "disk"])
def test_where_it_cannot_be_had_the_small_one_serves(
    journal: Journal, hub: Hub, monkeypatch: pytest.MonkeyPatch, why: str
) -> None:
    match why:
        case "away":
            monkeypatch.setenv("HF_ENDPOINT", "http://127.0.0.1:9")
        case "broken":
            monkeypatch.setattr(choose, "fetch", Mock(side_effect=NetworkError("the connection broke")))
        case "refused":
            hub.gated = True
        case "another file":
            hub.repositories["Qwen/Qwen3-1.7B-GGUF"] = dict.fromkeys(QWEN3, b"GGUF")
        case "memory":
            monkeypatch.setattr(choose, "free_memory", lambda: 10)
        case _:
            monkeypatch.setattr(choose.shutil, "disk_usage", lambda _: type("Usage", (), {"free": 10}))
    assert choose.choose_model(journal, SETTINGS) == "smollm2"
    assert "SmolLM2" in journal.progress.read()


@pytest.mark.parametrize(
    ("limit", "settings", "model"),
    [
        (4e9, {}, "qwen3"),
        (3.7e9, {}, "smollm2"),
        (4e9, {"case": "tokyo"}, "smollm2"),
        (8e9, {"context": 32_768}, "smollm2"),
    ],
)
def test_memory_is_reckoned_with_the_cache_and_a_containers_limit(
    journal, monkeypatch, tmp_path, limit, settings, model
):
    monkeypatch.setattr(resources, "_meminfo", lambda: {"MemAvailable": 64 << 30})
    (tmp_path / "memory.max").write_text(f"{limit:.0f}\n")
    monkeypatch.setattr(resources, "_control_groups", lambda *_: [tmp_path])
    monkeypatch.setattr(choose.shutil, "disk_usage", lambda _: type("Usage", (), {"free": 1 << 40}))
    monkeypatch.setattr(choose, "offered", lambda _: ("q.gguf", fetch.QWEN3_SIZE))
    assert choose.choose_model(journal, HomeSettings(**settings)) == model


def test_only_the_pinned_file_is_taken_under_the_short_name(hub, tmp_path, monkeypatch):
    with pytest.raises(DigestError, match="not the file that Mythos knows"):
        resolve("qwen3", tmp_path / "cache")
    hub.repositories["Qwen/Qwen3-1.7B-GGUF"] = dict.fromkeys(QWEN3, b"GGUF, the right one")
    monkeypatch.setattr(fetch, "QWEN3_FILE", Digest.of(b"GGUF, the right one"))
    assert resolve("qwen3", tmp_path / "cache").read_bytes() == b"GGUF, the right one"


def test_a_home_goes_on_with_the_model_it_serves(journal: Journal, hub: Hub) -> None:
    journal.keep("model smollm2", {"path": "s.gguf"})
    journal.keep("model qwen3", {"path": "q.gguf"})
    for path, name in (("s.gguf", "smollm2"), ("q.gguf", "qwen3"), ("tiny.gguf", "qwen3")):
        journal.keep("serving", {"path": path})
        assert choose.choose_model(journal, SETTINGS) == name
        assert ("last served" in journal.progress.read()) is (path == "tiny.gguf")
    assert not hub.asked


def test_a_home_that_lost_its_notes_keeps_its_small_model(journal: Journal, hub: Hub) -> None:
    (journal.home.cache / SMOLLM2.file.hex).mkdir()
    assert choose.choose_model(journal, SETTINGS) == "smollm2"
    assert not hub.asked
