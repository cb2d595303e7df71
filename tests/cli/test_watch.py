"""`mythos watch` audits as its options say, and its exit status tells whether somebody has to look."""

import contextlib
import signal
from pathlib import Path
from unittest.mock import Mock

import pytest
from tests.estate import WEIGHTS, WHEN

from mythos.cli import watch
from mythos.errors import NetworkError
from mythos.operations.audits import Sample
from mythos.operations.end_use import ReplayResult, ScoringModels
from mythos.watch.audit import Report
from mythos.watch.drift.check import DriftReport
from mythos.watch.leak import Assumptions


def audit(verdict="licensed-model"):
    return Report(1, WEIGHTS, "exact", WHEN, verdict, (), (), 0, 9, 3, 3, 3, {}, 50, 0, "0", 0, {}, 0)


def drift(verdict="no-drift", drawn=5):
    return DriftReport(verdict, 9, drawn, drawn, 0, 1, 0, {})


@pytest.fixture
def hub(stand_in):
    """The end-use check of a hub, with the arguments of the auditor's model and of the embedding model."""
    check = Mock()
    check.loaded = stand_in("operations.audits.load_auditor", contextlib.nullcontext(check.watcher))
    check.prepared = stand_in("operations.end_use.prepare_checks", contextlib.nullcontext(check))
    return check


@pytest.mark.parametrize(
    ("verdict", "use", "status"),
    [
        ("licensed-model", None, 0), ("licensed-model", "no-drift", 0), ("licensed-model", "too-few", 0),
        ("licensed-model", "end-use-drift", 1), ("licensed-model", "missing-transcript", 1),
        ("incomplete", None, 1), ("changed-model", "no-drift", 1),
    ],
)  # fmt: skip
def test_an_audit_passes_only_with_the_licensed_model_and_nothing_to_review(
    mythos, hub, stand_in, verdict, use, status
):
    stand_in("operations.audits.verify", (audit(verdict), True))
    hub.run.return_value = use and drift(use)

    done = mythos("watch verify --original m --json")

    assert (done.status, done.json["verdict"], done.json["new"]) == (status, verdict, True)
    assert (done.json["drift"] or {}).get("verdict") == use
    assert hub.loaded.sample == Sample("m", 1.0, 20, 4096, 0)


def test_every_option_reaches_the_audit_whose_verdict_outlives_a_failed_end_use_check(
    mythos, hub, stand_in, capsys
):
    verified = stand_in("operations.audits.verify", (audit(), False))
    hub.run.side_effect = NetworkError("no answer")
    sample = "--original m --percent 5 --at-least 7 --context 512 --threads 3 --scorer s --scorer-key-file a"
    use = "--end-use defence --requests 11 --classifier b --embeddings e"

    with pytest.raises(NetworkError):
        mythos(f"watch verify unix:log --hub u --hub v --hub-key tokyo --since {WHEN} {sample} {use} --json")

    auditor = hub.loaded.auditor
    assert (auditor.party.log, auditor.hub, auditor.urls, verified.since) == (
        "unix:log",
        "tokyo",
        ("u", "v"),
        WHEN,
    )
    assert hub.loaded.sample == Sample("m", 5, 7, 512, 3, "s", Path("a"))
    assert hub.prepared.scoring == ScoringModels(mythos.home, "e", 3, Path("b"))
    assert (hub.prepared.assumed, hub.prepared.most) == ("defence", 11)
    assert '"new": false' in capsys.readouterr().out


def test_the_auditors_service_goes_on_after_an_error_and_prints_only_news(mythos, hub, monkeypatch):
    def rounds(audit_once, hours, _clock):
        for _ in range(hours):
            yield audit_once(WHEN)
        yield NetworkError("no answer")
        raise KeyboardInterrupt

    handler = signal.getsignal(signal.SIGTERM)
    monkeypatch.setattr(watch, "time", Mock(process_time=lambda: 0))
    hub.watcher.rounds = rounds
    hub.watcher.audit.side_effect = [audit(), None, None]
    hub.run.side_effect = [drift(), drift(drawn=0), drift(drawn=7)]

    done = mythos("watch serve --original m --hours 3 --every 10799")

    assert [done.out.count(f"{drawn} drawn") for drawn in (3, 5, 0, 7)] == [1, 1, 0, 1]
    assert (done.err.count("no new answers"), done.err.count("no answer"), done.status) == (2, 1, 0)
    assert [pause.args for pause in watch.time.sleep.call_args_list] == [(10_799,)] * 4
    assert signal.getsignal(signal.SIGTERM) == handler


def test_seeds_and_calibrations_are_for_the_named_hub(mythos, stand_in):
    seeded = stand_in("operations.audits.seed", WHEN)
    calibrated = stand_in("operations.audits.calibrate", Mock(mismatches=1, tokens=9))

    assert mythos("watch seed --hub u --hub-key tokyo --hours 5 --json").json == {"until": str(WHEN)}
    mythos(f"watch calibrate --hub u --hub-key tokyo --original m --since {WHEN} --out c")

    assert (seeded.auditor.hub, seeded.auditor.urls, seeded.hours) == ("tokyo", ("u",), 5)
    assert (calibrated.auditor, calibrated.since, calibrated.out) == (seeded.auditor, WHEN, Path("c"))
    assert calibrated.sample.at_least == 200


@pytest.mark.parametrize("alarms", [[], [{"request": 1234, "description": "weapons"}]])
def test_a_replay_fails_after_an_alarm(mythos, stand_in, alarms):
    replayed = stand_in("operations.end_use.replay", ReplayResult("no-drift", alarms, 200, 5))

    done = mythos(
        "watch replay a b --end-use security --column text --classifier b --embeddings e --threads 3"
    )

    assert (done.status, "1,234: weapons" in done.out, "2.5%" in done.out) == (
        len(alarms),
        bool(alarms),
        True,
    )
    assert (replayed.files, replayed.columns, replayed.end_use) == (
        (Path("a"), Path("b")),
        ("text",),
        "security",
    )
    assert replayed.scoring == ScoringModels(mythos.home, "e", 3, Path("b"))


def test_a_classifier_is_fitted_with_each_file_on_its_side(mythos, stand_in):
    fitted = stand_in("operations.end_use.fit", (30, 4))

    done = mythos("watch fit --expected a --unexpected b --column text --out c --threads 3 --json")

    assert done.json == {"expected": 30, "unexpected": 4, "out": "c"}
    assert (fitted.expected, fitted.unexpected, fitted.columns) == ((Path("a"),), (Path("b"),), ("text",))
    assert fitted.scoring == ScoringModels(mythos.home, "multilingual", 3)


def test_progress_is_told_at_every_tenth(capsys):
    for done in range(1, 31):
        watch.drift.progress("answers")(done, 30)

    assert [int(line.split()[1]) for line in capsys.readouterr().err.splitlines()] == list(range(3, 31, 3))


def test_a_leak_is_estimated_under_the_given_assumptions(mythos, stand_in):
    estimated = stand_in("operations.audits.leak", does=Mock(side_effect=NetworkError("no answer")))

    with pytest.raises(NetworkError):
        mythos("watch leak --hub-key tokyo --original m --compression 2 --tries 3 --years 4")

    assert (estimated.auditor.hub, estimated.original) == ("tokyo", "m")
    assert estimated.assumed == Assumptions(compression=2, tries=3, years=4)
