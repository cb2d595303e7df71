"""The training commands obey their options and report their results, with a stand-in for the trainer."""

import importlib
import sys
from dataclasses import make_dataclass
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from tests.estate import WEIGHTS, ZERO

from mythos.cli import cli, train
from mythos.errors import TrainError

Settings = make_dataclass("Settings", ["run", "rank", "name"])


@pytest.fixture(autouse=True)
def environment(monkeypatch):
    variables = {"OMP_WAIT_POLICY": "active"}
    monkeypatch.setattr(train, "os", SimpleNamespace(environ=variables))
    return variables


@pytest.fixture
def trainer(monkeypatch):
    """Stand in for the operations and the modules that need torch."""
    for name in ("adapt", "evaluate", "sandbox"):  # A later import would keep the stand-ins.
        cli.get_command(None, name)

    trainer = Mock(
        RunConfig=SimpleNamespace, TitanConfig=bytes, describe_steps=lambda _, step: f"{step} steps"
    )
    trainer.Adaptation = lambda run, rank, name, **_: Settings(run, rank, name)
    trainer.prepare.return_value = SimpleNamespace(run=SimpleNamespace(steps=5)), Path("folder")
    for name in ("training", "adaptation"):
        monkeypatch.setitem(vars(importlib.import_module("mythos.operations")), name, trainer)
    for name in (
        "train",
        "train.titan.config",
        "train.run",
        "train.tokenised",
        "train.adapt",
        "train.config",
    ):
        monkeypatch.setitem(sys.modules, f"mythos.{name}", trainer)
    return trainer


@pytest.mark.parametrize("finished", [True, False])
def test_a_run_reports_its_compute_its_scores_and_whether_it_is_finished(
    mythos, trainer, environment, finished
):
    trained = Mock(path=Path("a"), weights=WEIGHTS, model_flop=600, bits={"ja": 1.5}, finished=finished)
    trained.configure_mock(**{"history.step": 5, "config.run.rows": 2, "config.model.seq_len": 8})
    trainer.train.return_value = trained, [3]

    done = mythos(f"train tiny --documents b --out o --ray 2 {'--no-log' * finished}")

    options = trainer.train.call_args.kwargs
    assert trainer.prepare.call_args.args == ("tiny", Path("b"), Path("o"))
    assert (options["logged"], options["workers"], options["resume"]) == (not finished, 2, False)
    assert done.out.startswith(f"a  {WEIGHTS}\n600 FLOP counted over 5 steps of 2 x 8 tokens")
    assert done.out.endswith("ja 1.500\n" if finished else "the model is unfinished\n")
    assert environment == {"OMP_WAIT_POLICY": "active", "GOMP_SPINCOUNT": "10000"}


def test_a_run_that_stops_at_its_time_limit_is_no_failure(mythos, trainer):
    trainer.train.side_effect = TrainError("stopped", code="unfinished")

    assert mythos("train run tiny --minutes 1 --json").json == {"folder": "folder", "finished": False}


@pytest.mark.parametrize(
    ("option", "code", "cause"),
    [
        ("", "unfinished", None),
        ("--minutes 1", "diverged", None),
        ("--minutes 1", "unfinished", RuntimeError()),
    ],
)
def test_a_run_that_stops_for_another_reason_fails(mythos, trainer, option, code, cause):
    error = TrainError("stopped", code=code)
    error.__cause__ = cause
    trainer.train.side_effect = error

    with pytest.raises(TrainError):
        mythos(f"train tiny {option}")


def test_tokenising_repeats_the_named_languages_and_counts_all_shards(mythos, trainer):
    trainer.load_any_config.return_value = Mock(model=Mock(vocab=512, superwords=7), data=Mock(held_out=9))
    trainer.tokenise.return_value = SimpleNamespace(shards=["abc", "de"], digest=ZERO)

    done = mythos("train tokenise tiny --documents a --out o --times ja 3 --json")

    assert done.json == {"path": "o", "digest": str(ZERO), "tokens": "5", "shards": 2}
    trainer.tokenise.assert_called_once_with(Path("a"), 512, 9, Path("o"), {"ja": 3}, superwords=7)


def test_an_evaluation_of_one_model_has_no_comparison_and_is_not_logged(mythos, trainer):
    tasks = {"en": {"right": 3, "asked": 4, "interval": ["0.3", "0.95"]}}
    trainer.evaluate.return_value = {"weights": "w", "bits_per_byte": {}, "tasks": tasks}

    done = mythos("evaluate m --data a --bytes 9")

    assert done.out == "w\nen: 3 of 4 tasks right (30% to 95%)\n"
    assert trainer.evaluate.call_args.kwargs.items() >= {"model": "m", "size": 9, "append": False}.items()


@pytest.mark.parametrize(
    ("options", "rank", "folder"), [("", 4, "runs/own"), ("--full --out o --resume --no-log", 0, "o")]
)
def test_an_adaptation_trains_an_adapter_or_all_weights_for_its_minutes(
    mythos, trainer, options, rank, folder
):
    history = Mock(effective=Mock(model=600), executed=Mock(executed=800))
    adapted = Mock(history=history, before={}, after={}, limits={}, preferred=Mock(pairs=0))
    trainer.adapt.return_value = adapted, []

    mythos(f"adapt m --data a --also b --name own --rank 4 --minutes 2 --steps 9 {options}")

    _, model, data, settings, out, _ = trainer.adapt.call_args.args
    assert (model, data, out) == ("m", "a", Path(folder))
    assert (settings.rank, settings.run.seconds, settings.run.steps) == (rank, 120, 9)
    assert trainer.adapt.call_args.kwargs == {"also": "b", "resume": bool(options), "logged": not options}


@pytest.mark.parametrize("is_refused", [True, False])
def test_a_sandbox_reports_who_must_approve_its_adapter_or_fails_on_refused_data(
    mythos, trainer, stand_in, is_refused
):
    sealed = Mock(
        manifest=Mock(hub="tokyo"),
        kept=Mock(organisations=["Owner", "Clinic"]),
        facts={"bits": {"ja": {"before": 2, "after": 1}}},
    )
    result = Mock(done=sealed, cost=Mock(model_flop=600, method="counted"), limits={})
    given = stand_in("operations.sandbox.adapt", "no consent" if is_refused else result)

    done = mythos(
        f"sandbox adapt run --grant {WEIGHTS} --run r --region JP --out o --release a=unix:a {'--no-renew' * is_refused}"
    )

    job = given.job
    assert (job.sealed, job.grant, job.out, job.releases) == (
        Path("run"),
        WEIGHTS,
        Path("o"),
        {"a": "unix:a"},
    )
    assert (given.run, given.holder, given.region, given.renew) == ("r", "data-holder", "JP", not is_refused)
    report = "at tokyo, when Owner and Clinic approve\n600 FLOP, counted\nja: 2 to 1 bits per byte\n"
    assert done.out.endswith("training refused: no consent\n" if is_refused else report)
    assert done.status == is_refused
