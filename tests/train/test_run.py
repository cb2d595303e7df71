"""From a configuration to a served model and two statements; and the command around it."""

import asyncio
import contextlib
import json
import os
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from click.testing import CliRunner
from tests.waiting import EVER

pytest.importorskip("torch", reason="extra missing: pip install 'mythos-hub[torch]'")

from tests.estate import MemoryLog

from mythos._base.files import write_private
from mythos.cli import cli
from mythos.cli import train as train_command
from mythos.compute import read
from mythos.engines.client import Engine
from mythos.errors import InputError, NetworkError, TrainError
from mythos.evidence import Envelope, SigningKey
from mythos.evidence.client import LogClient
from mythos.evidence.predicates import Derivation, TrainingCompute, TrainingRun
from mythos.home.layout import Home
from mythos.train import Config, TrainedModel, load_config, run_config, train_tiny
from mythos.train.config import read_config
from mythos.train.loop import Listener, SavedSnapshot
from mythos.train.pretrain import code_digest
from mythos.train.run import config_to_resume, snapshot_compute_statement
from mythos.train.snapshot import save_snapshot
from mythos.weights import identify, read_gguf

pytestmark = pytest.mark.slow

PLAIN_ENGINE = Path(__file__).parents[1] / "engines" / "plain_engine.py"
SMALL = Path(__file__).parent / "small.toml"


class Clock:
    """A fifth of a second passes with every look at it."""

    def __init__(self) -> None:
        self.now = 0.0

    def __call__(self) -> float:
        self.now += 0.2
        return self.now


@pytest.fixture(scope="module")
def trained(tmp_path_factory: pytest.TempPathFactory) -> TrainedModel:
    made = run_config(load_config(SMALL), tmp_path_factory.mktemp("run"))
    assert made is not None
    return made


def test_weights_are_named_by_their_file(trained: TrainedModel) -> None:
    assert identify(trained.path).root == trained.weights
    header = read_gguf(trained.path)
    assert header.metadata["general.name"] == "small"
    assert header.metadata["general.license"] == "Apache-2.0"
    found = {path.name for path in trained.folder.iterdir()}
    assert {"small.gguf", "hf", "curve.svg", "curve.jsonl", "run.0.ledger", "tokenizer.json"} <= found


def test_what_is_said_is_what_was_counted(trained: TrainedModel) -> None:
    run_said, compute_said = trained.statements
    run, compute = TrainingRun.of(run_said), TrainingCompute.of(compute_said)
    shape = trained.config.model.shape
    assert {s.digest for said in trained.statements for s in said.subjects} == {
        trained.weights,
        identify(trained.folder / "hf").root,
    }
    assert compute.method == "counted"
    assert compute.model_flop == 8 * shape.model_flop(4, 32) == trained.model_flop
    assert compute.tokens == 8 * 4 * 32 == trained.tokens
    assert compute.parameters == shape.parameters
    assert compute.complete
    assert compute.uncertainty_percent == "0"
    assert compute.executed_flop is not None
    assert compute.executed_flop > compute.model_flop
    assert compute.record_digest == read(trained.folder / "run.0.ledger").head.digest
    assert run.configuration == trained.config.digest
    assert run.code == code_digest()
    assert len(run.snapshots) == 4
    assert run.base is None
    assert compute.started_at == run.started_at
    assert run.started_at < run.ended_at


def test_a_snapshot_says_what_it_cost_so_far(tmp_path: Path) -> None:
    told: list[SavedSnapshot] = []
    config = load_config(SMALL)
    run_config(config, tmp_path, listener=Listener(snapshot=told.append))
    assert [saved.step for saved in told] == [2, 4, 6, 8]
    for saved in told:
        said = snapshot_compute_statement(saved)
        assert said.subjects[0].digest == saved.digest
        spent = TrainingCompute.of(said)
        assert spent.model_flop == saved.step * config.model.shape.model_flop(4, 32)


def test_the_same_run_gives_the_same_weights(trained: TrainedModel, tmp_path: Path) -> None:
    again = run_config(load_config(SMALL), tmp_path)
    assert again is not None
    assert again.weights == trained.weights
    assert again.bits == trained.bits


@pytest.mark.soak
def test_tiny_goes_on_where_it_was_killed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    short = load_config("tiny")
    short = replace(short, run=replace(short.run, steps=3, rows=2, snapshot_every=1))

    def shortened(_: str) -> Config:
        return short

    monkeypatch.setattr("mythos.train.run.load_config", shortened)

    def cut(row: Any) -> None:
        if row.step == 2:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        train_tiny(tmp_path, cut)
    steps: list[int] = []
    made = train_tiny(tmp_path, lambda row: steps.append(row.step))
    assert steps == [2, 3]
    assert made.history.attempt == 2


@pytest.mark.parametrize("limit", ["seconds = 40", 'seconds = 900\nclock = "cpu"'])
def test_a_tiny_that_an_earlier_version_began_resumes_as_it_began(tmp_path: Path, limit: str) -> None:
    earlier = read_config(
        'name = "mythos-tiny"\n[model]\ndepth = 4\nvocab = 2048\nseq_len = 256\n'
        f"[run]\nsteps = 300\nrows = 8\nsnapshot_every = 100\n{limit}\n"
        "[rates]\nmatrices = 0.014\nmomentum = 0.9\ndecay = 0.8\n"
    )
    today = load_config("tiny")
    assert config_to_resume(today, tmp_path) == today
    save_snapshot(tmp_path / "snapshots", 100, {}, {"configuration": str(earlier.digest)})
    assert config_to_resume(today, tmp_path) == earlier
    assert config_to_resume(replace(today, seed=2), tmp_path) == replace(today, seed=2)
    own_text = replace(earlier, data=replace(earlier.data, documents="mine.jsonl"))
    save_snapshot(tmp_path / "own" / "snapshots", 100, {}, {"configuration": str(own_text.digest)})
    assert config_to_resume(replace(today, data=own_text.data), tmp_path / "own") == own_text


def test_tiny_fits_its_promise() -> None:
    config = load_config("tiny")
    run, shape = config.run, config.model.shape
    assert 0.9e6 < shape.parameters < 1.5e6
    assert run.steps * shape.step_flop(run.rows, shape.seq_len) < 6e12, "about a minute on two cores"
    assert run.clock == "cpu", "a busy machine makes the same steps"


def test_an_unfinished_model_is_exported_only_when_asked(tmp_path: Path) -> None:
    """Killed by its own clock after some steps: said, kept, resumable, and no model."""
    config = load_config(SMALL)
    config = replace(config, run=replace(config.run, steps=10**6, seconds=0.5, clock="cpu"))
    with pytest.raises(TrainError, match=r"^\d+ of 1000000 steps: the model is unfinished") as caught:
        run_config(config, tmp_path)
    assert caught.value.code == "unfinished"
    assert not list(tmp_path.glob("*.gguf"))
    assert not (tmp_path / "statements.jsonl").exists()
    made = run_config(config, tmp_path, resume=True, unfinished=True)
    assert made is not None
    assert read_gguf(made.path).metadata["general.name"] == "small-unfinished"
    assert {s.name for said in made.statements for s in said.subjects} == {"small-unfinished"}


@pytest.mark.soak
def test_a_schedule_by_time_alone_is_finished_when_its_time_is_over(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    config = load_config(SMALL)
    config = replace(config, run=replace(config.run, steps=0, seconds=8.0, snapshot_every=0))
    found: list[bool] = []
    while not found or not found[-1]:
        monkeypatch.setattr("mythos.train.loop.time", SimpleNamespace(monotonic=Clock()))
        made = run_config(config, tmp_path, resume=bool(found), minutes=0.05, unfinished=True)
        assert made is not None
        found.append(made.finished)
        assert len(found) < 10
    assert len(found) > 1, "the weights so far are no finished model"


@pytest.mark.soak
def test_a_run_begins_with_given_weights(base_file: Path, tmp_path: Path) -> None:
    pytest.importorskip("gguf", reason="extra missing: pip install 'mythos-hub[training]'")
    from mythos.train.base import load_base

    base = load_base(base_file)
    made = run_config(load_config(SMALL), tmp_path / "o", start=base)
    assert made is not None
    first = json.loads((tmp_path / "o" / "curve.jsonl").read_text().splitlines()[0])
    assert first["loss"] < 5.2, "5.70 when nothing is known"
    assert TrainingRun.of(made.statements[0]).base == base.weights == identify(base_file).root
    assert [parent.weights for parent in Derivation.of(made.statements[2]).parents] == [base.weights]
    again = run_config(load_config(SMALL), tmp_path / "o", resume=True)
    assert again is not None
    assert TrainingRun.of(again.statements[0]).base == base.weights, "--start need not be repeated"
    with pytest.raises(InputError, match="started from other weights"):
        run_config(load_config(SMALL), tmp_path / "o", resume=True, start=replace(base, weights=made.weights))
    deeper = replace(load_config(SMALL), model=replace(load_config(SMALL).model, depth=3))
    with pytest.raises(InputError, match="does not have the configured model's shape"):
        run_config(deeper, tmp_path / "p", start=base)


@pytest.mark.soak
def test_slices_end_like_one_run(trained: TrainedModel, tmp_path: Path) -> None:
    slices = 0
    asked = (str(SMALL), "--out", str(tmp_path), "--no-log", "--json", "--minutes", "0.04")

    with pytest.MonkeyPatch.context() as patch:
        clocks = SimpleNamespace(monotonic=Clock(), process_time=time.process_time)
        patch.setattr("mythos.train.loop.time", clocks)
        while not (tmp_path / "small.gguf").exists():
            document = json.loads(invoke(*asked, *(["--resume"] if slices else [])).stdout)
            slices += 1
            assert slices < 20
            assert document["finished"] == (tmp_path / "small.gguf").exists()
    assert slices > 1
    assert document["weights"] == str(trained.weights)


def test_the_hubs_engine_serves_it(trained: TrainedModel, tmp_path: Path) -> None:
    """The confined engine process, with a plain file in the place of a sealed one."""

    async def ask() -> list[dict[str, Any]]:
        engine = await Engine.launch(command=(sys.executable, "-I", str(PLAIN_ENGINE)))
        try:
            load = {"context": 32, "slots": 1, "threads": 1, "batch": 32}
            about = {"plain": str(trained.path), "alias": "small", "listen": str(tmp_path / "e.sock")}
            await engine.open(about | {"load": load, "seconds": EVER}, timeout=EVER)
            body = {"messages": [{"role": "user", "content": "SSL"}], "max_tokens": 4, "temperature": 0}
            async with contextlib.aclosing(engine.generate("chat", body)) as answer:
                return [frame async for frame in answer]
        finally:
            await engine.close()

    frames = asyncio.run(ask())
    assert frames[-1]["finish"] in {"length", "stop"}
    assert frames[-1]["completionTokens"] >= 1


def invoke(*arguments: str) -> Any:
    return CliRunner().invoke(train_command.command, list(arguments), catch_exceptions=False)


@pytest.mark.soak
def test_the_command_prints_one_document(tmp_path: Path) -> None:
    done = invoke(str(SMALL), "--out", str(tmp_path / "o"), "--no-log", "--json")
    assert done.exit_code == 0, done.output
    document = json.loads(done.stdout)
    assert document["weights"] == str(identify(Path(document["path"])).root)
    assert document["method"] == "counted"
    assert document["flop"] == str(8 * load_config(SMALL).model.shape.model_flop(4, 32))
    assert document["said"].startswith(document["flop"])
    assert set(document["bits_per_byte"]) == {"en", "ja"}
    again = invoke(str(SMALL), "--out", str(tmp_path / "o"), "--no-log", "--resume")
    assert document["weights"] in again.stdout


@pytest.mark.soak
def test_a_wrong_call_says_what_to_do(tmp_path: Path) -> None:
    for arguments, words in (
        (("nowhere.toml", "--no-log"), "tiny"),
        ((str(SMALL), "--out", str(tmp_path), "--no-log", "--resume"), "holds no run"),
        ((str(SMALL), "--out", str(tmp_path), "--home", str(tmp_path / "h")), "no key"),
    ):
        ran = subprocess.run(
            [sys.executable, "-m", "mythos", "train", *arguments],
            capture_output=True,
            text=True,
            env=os.environ | {"OMP_NUM_THREADS": "1"},
        )
        assert ran.returncode == 2, ran.stderr
        assert words in ran.stderr
        assert "Traceback" not in ran.stderr


@pytest.mark.soak
def test_statements_are_appended_and_wait_for_a_log_that_is_away(tmp_path, monkeypatch):
    log = MemoryLog([])
    outages = [NetworkError("no answer")]

    def append(_client, entries, key):
        if len(log.held) == 1 and outages:
            raise outages.pop()
        return log.append(entries, key)

    monkeypatch.setattr(LogClient, "checkpoint", log.checkpoint)
    monkeypatch.setattr(LogClient, "append", append)
    key = SigningKey.generate("owner")
    write_private(Home(tmp_path / "h").key("owner"), key.to_text().encode())

    done = invoke(str(SMALL), "--out", str(tmp_path / "o"), "--home", str(tmp_path / "h"), "--json")
    assert "it will be sent again" in done.stderr
    assert json.loads(done.stdout)["statements"] == [4, 5]

    envelopes = [Envelope.parse(entry) for entry in log.held]
    acts = [envelope.statement().act for envelope in envelopes]
    assert acts == ["training-compute"] * 4 + ["training-run", "training-compute"]
    assert all(envelope.verify([key.verify_key]) for envelope in envelopes)
    assert read(tmp_path / "o" / "run.0.ledger", [key.verify_key]).signed > 0


def test_the_end_of_another_process_is_no_defect(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def survivor(*_: object, **__: object) -> None:  # what Gloo raised after a kill -9 of rank 1
        raise RuntimeError("[pair.cc:537] Read error [127.0.0.1]:27037: Connection reset by peer.")

    monkeypatch.setattr("mythos.train.run_config", survivor)
    done = CliRunner().invoke(cli, ["train", "tiny", "--out", str(tmp_path), "--no-log"])
    assert isinstance(done.exception, TrainError)
    assert "--resume" in done.exception.advice
