"""`mythos watch` hands each option to the audit, and its exit status follows both verdicts."""

from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from tests.estate import WHEN, ZERO

from mythos.operations.audits import Sample
from mythos.watch.leak import Assumptions

HUB = "--hub-key tokyo --hub unix:one --hub unix:two"
SAMPLE = "--original m --percent 5 --at-least 7 --context 512 --threads 3"


def result(**fields):
    return SimpleNamespace(to_dict=lambda: dict(fields), **fields)


def named(auditor):
    return auditor.party.name, auditor.hub, auditor.urls


@pytest.fixture
def check(stand_in):
    """The end-use check of a loaded auditor."""
    check = Mock()
    check.loaded = stand_in("operations.audits.load_auditor", nullcontext(check.watcher))
    stand_in("operations.end_use.prepare_checks", nullcontext(check))
    stand_in("operations.audit_lines.audit", does=lambda given: [given.report.verdict])
    stand_in("operations.audit_lines.drift", ["end use"])
    return check


@pytest.mark.parametrize(
    ("verdict", "use", "status"),
    [
        ("licensed-model", None, 0),
        ("licensed-model", "no-drift", 0),
        ("licensed-model", "too-few", 0),
        ("licensed-model", "drift", 1),
        ("other-model", None, 1),
        ("inconclusive", "no-drift", 1),
    ],
)
def test_an_audit_passes_only_for_the_licensed_model_without_drift(
    mythos, stand_in, check, verdict, use, status
):
    is_new = use is None
    verified = stand_in("operations.audits.verify", (result(verdict=verdict), is_new))
    check.run.return_value = use and result(verdict=use)

    done = mythos(f"watch verify unix:log {HUB} {SAMPLE} --since {WHEN} --json")

    assert (done.status, done.json["verdict"], done.json["new"]) == (status, verdict, is_new)
    assert (done.json["drift"] and done.json["drift"]["verdict"], verified.since) == (use, WHEN)
    assert named(check.loaded.auditor) == ("approver-a", "tokyo", ("unix:one", "unix:two"))
    assert (check.loaded.auditor.party.log, check.loaded.sample) == ("unix:log", Sample("m", 5, 7, 512, 3))


def test_a_failed_end_use_check_does_not_hide_the_verdict(mythos, stand_in, check, capsys):
    stand_in("operations.audits.verify", (result(verdict="other-model"), True))
    check.run.side_effect = LookupError

    with pytest.raises(LookupError):
        mythos("watch verify --original m")

    assert capsys.readouterr().out == "other-model\n"


def test_repeated_audits_tell_verdicts_failures_and_alarms_and_pause_after_each(mythos, check, monkeypatch):
    def rounds(audit, hours, _clock):
        yield f"no seeds for {hours} hours"
        for _ in range(3):
            yield audit(WHEN)

    pauses = []
    monkeypatch.setattr("mythos.cli.watch.time", SimpleNamespace(sleep=pauses.append, process_time=float))
    check.watcher.rounds = rounds
    check.watcher.audit.side_effect = [result(verdict="licensed-model"), None, None]
    check.run.side_effect = [None, result(drawn=0, alarms=[]), result(drawn=0, alarms=[1])]

    done = mythos("watch serve --original m --hours 2 --every 7199")

    assert (done.out.splitlines(), pauses) == (["licensed-model", "end use", "end use"], [7199] * 4)
    assert (done.err.count("no seeds for 2 hours"), done.err.count("no new answers")) == (1, 2)


def test_seeds_and_calibration_are_for_every_address_of_the_hub(mythos, stand_in):
    seeded = stand_in("operations.audits.seed", WHEN)
    calibrated = stand_in("operations.audits.calibrate", result())
    stand_in("operations.audit_lines.calibration", "")

    assert mythos(f"watch seed {HUB} --hours 5 --json").json == {"until": str(WHEN)}
    mythos(f"watch calibrate {HUB} {SAMPLE} --since {WHEN} --out c")

    expected = ("approver-a", "tokyo", ("unix:one", "unix:two"))
    assert (named(seeded.auditor), named(calibrated.auditor), seeded.hours) == (expected, expected, 5)
    assert (calibrated.sample, calibrated.since, calibrated.out) == (
        Sample("m", 5, 7, 512, 3),
        WHEN,
        Path("c"),
    )


def test_a_leak_is_estimated_under_the_given_assumptions(mythos, stand_in):
    asked = stand_in("operations.audits.leak", Assumptions())
    stand_in("operations.audit_lines.leak", [])

    mythos("watch leak --hub-key tokyo --original m --compression 2 --tries 3 --years 4")

    assert (asked.auditor.hub, asked.original) == ("tokyo", "m")
    assert asked.assumed == Assumptions(compression=2, tries=3, years=4)


@pytest.mark.parametrize("harmless", [False, True])
def test_a_report_gets_its_note_and_escapes_control_characters(mythos, stand_in, harmless):
    written = stand_in("operations.audits.report", (ZERO, 50))

    done = mythos(f"watch report 42 --hub-key tokyo --note seen --out r --json {'--harmless' * harmless}")

    assert (written.auditor.hub, written.number, written.note) == ("tokyo", 42, "seen")
    assert (written.out, written.harmless, written.escape("\x1b")) == (Path("r"), harmless, "⟨U+001B⟩")
    assert done.json == {"digest": str(ZERO), "index": 50}


def test_incidents_are_listed_shown_and_withdrawn_for_the_named_hub(mythos, stand_in):
    listed = stand_in("operations.audits.incidents", [])
    shown = stand_in("operations.audits.evidence", (result(predicate=result(description="changed")), None))
    withdrawn = stand_in("operations.audits.withdraw", 50)
    stand_in("cli.watch.checklist", ["revoke"])

    assert mythos("watch incidents --hub-key tokyo --json").json == {"incidents": []}
    assert mythos(f"watch evidence 42 {HUB} --json").json == {
        "description": "changed",
        "checklist": ["revoke"],
    }
    assert mythos("watch withdraw 42 --hub-key tokyo --reason why --json").json == {"number": 42, "index": 50}

    assert (listed.auditor.hub, withdrawn.auditor.hub, withdrawn.number) == ("tokyo", "tokyo", 42)
    assert (shown.auditor.urls, shown.number, withdrawn.reason) == (("unix:one", "unix:two"), 42, "why")
