"""What `mythos up` checks and says without a log."""

import signal
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner
from tests.estate import Notes, free_port

from mythos.cli import cli
from mythos.errors import WeightsError
from mythos.home.layout import Home
from mythos.home.processes import stop_home
from mythos.home.settings import HomeSettings
from mythos.operations.status.report import Status
from mythos.operations.up import checks, model, monitor, run
from mythos.operations.up.journal import Journal
from mythos.weights import identify


@pytest.fixture
def journal(tmp_path: Path) -> Journal:
    return Journal.of(Home(tmp_path), Notes())


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr("mythos._base.extras.is_installed", lambda _: True)
    path = tmp_path / "model"
    path.mkdir()
    for name in ("config.json", "tokenizer.json", "model.safetensors.index.json"):
        (path / name).write_text("{}")
    return path


@pytest.mark.slow
def test_a_quantised_folder_is_refused_before_anything_starts(folder: Path, tmp_path: Path) -> None:
    (folder / "config.json").write_text('{"quantization_config": {"quant_method": "awq"}}')
    with pytest.raises(WeightsError, match="quantised"):
        checks.check_prerequisites(
            Journal.of(Home(tmp_path / "h"), Notes()), HomeSettings(port=free_port(), model=str(folder))
        )


def test_a_folder_is_identified_again_only_after_it_changed(journal: Journal, folder: Path) -> None:
    journal.keep("model mine", {"path": str(folder), "weights": "old"})
    assert [model._current_files(journal, "mine")["weights"] for _ in range(2)] == ["old", "old"]
    (folder / "config.json").write_text('{"model_type": "llama"}')
    assert model._current_files(journal, "mine")["weights"] == str(identify(folder).root)


@pytest.mark.slow
def test_the_exit_status_names_the_signal(tmp_path: Path) -> None:
    argv = [sys.executable, "-m", "mythos", "up", "--home", str(tmp_path / "h"), "--port", str(free_port())]
    with subprocess.Popen(argv, stderr=subprocess.PIPE, text=True) as running:
        assert running.stderr is not None
        assert "Parties" in running.stderr.readline()
        running.send_signal(signal.SIGINT)
        said = running.stderr.read()
    assert running.returncode == 130
    assert "Stopping" in said
    assert "Traceback" not in said


def test_a_warning_of_status_is_said_once(journal: Journal, monkeypatch: pytest.MonkeyPatch) -> None:
    ending = "the grant ends in 6 days. `mythos up` reports that it will not be renewed"
    looks = [
        {},
        {"disk_low": "the disk has 900 MB left"},
        {"disk_low": "the disk has 80 MB left", "grant_ending": ending},
        {"grant_ending": ending},
        {},
    ]
    reports = (
        Status("home", [], {}, warnings=list(look.values()), warning_codes=list(look)) for look in looks
    )
    monkeypatch.setattr(monitor, "status", lambda _: next(reports))

    watching = monitor.Monitor(journal, None, _grant_notice="it will not be renewed")
    for _ in looks:
        watching._warnings()

    assert journal.progress.lines == ["warning: the disk has 900 MB left", "all is well again"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("argv", "said"),
    [
        (["--model", "./nope.gguf"], "there is no model './nope.gguf'"),
        (["--model", "smollm3"], "there is no model 'smollm3'"),
        (["--model", "hf:Qwen3"], "not a repository"),
        (["--model", "smollm2", "--region", "DE"], "--route FROM:DE"),
        (["--model", __file__, "--region", "ZZ"], "ZZ"),
        (["--embeddings", "nope.gguf"], "no model for embeddings"),
    ],
)
def test_what_is_not_there_is_said_before_anything_is_made(
    tmp_path: Path, argv: list[str], said: str
) -> None:
    home = tmp_path / "h"
    done = CliRunner().invoke(cli, ["up", "--home", str(home), "--port", str(free_port()), *argv])
    assert said in str(done.exception)
    assert not home.exists()


def test_a_failed_self_test_only_warns(journal: Journal) -> None:
    run.RunningDeployment(journal, HomeSettings(port=free_port()), None, None, 0).test()
    assert "the self-test failed, and the hub stays up" in journal.progress.read()


@pytest.mark.slow
def test_down_ends_whoever_holds_the_homes_lock(tmp_path: Path) -> None:
    hold = "import fcntl, sys; f = open(sys.argv[1], 'w'); fcntl.flock(f, fcntl.LOCK_EX); print(flush=True); input()"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", hold, tmp_path / "up.lock"], **pipes) as holder:
        holder.stdout.readline()
        assert [stop_home(Home(tmp_path), 60) for _ in range(2)] == [["up"], []]
    assert holder.returncode == -signal.SIGTERM
