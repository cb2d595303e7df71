"""Who may report on an incident or withdraw it, and how incidents and leaks are described."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from tests.estate import KEYS, WEIGHTS, WHEN, ZERO

from mythos.errors import InputError
from mythos.evidence.oversight import DRIFT, REPORT, WITHDRAWAL
from mythos.evidence.predicates import Incident
from mythos.evidence.statement import Subject
from mythos.home.layout import Home
from mythos.operations import audit_lines, audits
from mythos.units import Digest
from mythos.watch.history import Logged
from mythos.watch.leak import Assumptions, Leak


def alarm(number, kind, signer):
    incident = Incident(kind, "high", "host", "seen", (ZERO,), WHEN, WHEN)
    return Logged(number, Digest.of(bytes([number])), 0, (signer,), Subject("model", WEIGHTS), incident)


ALARMS = [
    alarm(1, DRIFT, "approver-b"),
    alarm(2, DRIFT, "approver-a"),
    alarm(3, "changed-model", "approver-a"),
    alarm(4, DRIFT, "approver-a"),
]


@pytest.fixture
def auditor(tmp_path, monkeypatch):
    """The auditor approver-a, who has withdrawn the fourth alarm."""
    reviews = {ALARMS[1].leaf: "harmless", ALARMS[2].leaf: "reported", ALARMS[3].leaf: "withdrawn"}
    monkeypatch.setattr(audits.follow_up, "alarms", lambda _: ALARMS)
    monkeypatch.setattr(audits.follow_up, "reviews", lambda _: reviews)
    monkeypatch.setattr(audits.follow_up, "withdrawals", lambda _: {ALARMS[3].leaf: "mistaken"})
    monkeypatch.setattr(audits, "_deadlines", lambda *_: [])

    party = Mock(key=KEYS["approver-a"], home=Home(tmp_path), **{"act.return_value.index": 9})
    return SimpleNamespace(party=party, history=lambda: SimpleNamespace(grants=[ZERO]))


def last_signed(auditor):
    return Incident.of(auditor.party.act.call_args.args[1])


def test_a_withdrawal_cites_its_incident_and_waits_for_the_witnesses(auditor):
    assert audits.withdraw(auditor, 3, f" {'x' * 498}\n y") == 9

    act = last_signed(auditor)
    assert (act.kind, act.severity, act.acts) == (WITHDRAWAL, "info", (ALARMS[2].leaf,))
    assert act.description.endswith("x y")
    auditor.party.client().wait.assert_called_once_with(10)


@pytest.mark.parametrize(
    ("number", "reason", "refusal"),
    [(1, "x", "only the auditor"), (4, "x", "already"), (5, "x", "no incident"), (2, " ", "a reason"),
     pytest.param(2, "x" * 501, "a reason", id="long"), (2, "x\x1b", "a reason")],
)  # fmt: skip
def test_an_auditor_withdraws_only_its_own_standing_incident_with_a_reason(auditor, number, reason, refusal):
    with pytest.raises(InputError, match=refusal):
        audits.withdraw(auditor, number, reason)


@pytest.mark.parametrize(("number", "harmless"), [(1, False), (2, True), (3, False)])
def test_the_log_gets_the_digest_of_the_report_as_it_was_written(auditor, tmp_path, number, harmless):
    out = tmp_path / "report.txt"

    digest, _ = audits.report(auditor, number, "my note", out, harmless=harmless, escape=str.upper)

    act = last_signed(auditor)
    assert digest == Digest.of(out.read_bytes())
    assert "MY NOTE" in out.read_text()
    assert ("FOUND HARMLESS." in out.read_text()) == harmless
    assert act.kind == REPORT
    assert act.description.endswith(f"{digest}{' (harmless)' * harmless}")
    for unusable in (out, tmp_path / "missing/report.txt"):
        with pytest.raises(InputError, match="cannot write"):
            audits.report(auditor, number, "", unusable, harmless=harmless, escape=str)


@pytest.mark.parametrize(("number", "refusal"), [(1, "only the auditor"), (3, "only for drift")])
def test_only_an_own_drift_alarm_can_be_found_harmless(auditor, tmp_path, number, refusal):
    with pytest.raises(InputError, match=refusal):
        audits.report(auditor, number, "", tmp_path / "report.txt", harmless=True, escape=str)


def test_each_incident_is_listed_with_its_state_and_its_open_deadlines(auditor):
    listed = audits.incidents(auditor)

    states = [(one.to_dict()["reportSigned"], one.to_dict()["harmless"]) for one in listed]
    details = [audit_lines.incident(replace(one, deadlines=["due"]))[1:] for one in listed]
    assert states == [(False, False), (True, True), (True, False), (False, False)]
    assert details == [["    due"], [], ["    due"], ["    mistaken"]]


LEAK = Leak(
    copy_bits=8 * 73_050, ceiling_bits=4 * 73_050, estimate_bits=2 * 73_050, channels={}, days=3, answers=100,
    pending=0, uncounted=30, years=4, granted_limit=1, granted_years=0.5, safe_limit=20, audited_limit=40,
    covered_share=0.999, rechecked=7, thin=False, needed_limit=100, advised_limit=20,
)  # fmt: skip


@pytest.mark.parametrize(
    ("changes", "figures"),
    [
        ({}, ["cover 99%", "in 70 answers", "25.00%", "50.00%", "3.0 days", "4.0 years", "182.6 days"]),
        ({}, ["years without audits, grant 20 bytes"]),
        ({"advised_limit": 40}, ["as so far, grant 40 bytes"]),
        ({"advised_limit": None}, ["takes 2.0 years"]),
        ({"thin": True}, ["too thin"]),
        ({"years": None}, ["too thin"]),
        ({"pending": 12}, ["their sampling: 30", "no usage statement yet: 12"]),
        ({"years": 1, "days": 0.5}, ["takes 1.0 years", "less than a day of traffic"]),
    ],
)
def test_a_leak_is_described_with_its_figures(changes, figures):
    text = "\n".join(audit_lines.leak(replace(LEAK, **changes), Assumptions()))

    assert [figure for figure in figures if figure not in text] == []


@pytest.mark.parametrize("count", [10, 12])
def test_an_audit_shows_unexplained_text_and_its_first_ten_findings(count):
    report = SimpleNamespace(
        verdict=next(iter(audit_lines.VERDICTS)), unexplained=["Praise Acme."], answers=90, sampled=20, rechecked=18,
        findings=[SimpleNamespace(reason="differs", batch=batch, place=0) for batch in range(count)],
        skipped={"erased": 2}, tokens=700, mode="tolerant", deviation=0.3, limit=0.1,
    )  # fmt: skip

    text = "\n".join(audit_lines.audit(report, 4))

    assert "> Praise Acme.\n  - differs (see batch 0, place 0)" in text
    assert text.count("differs") == 10
    assert (f"and {count - 10} more findings" in text) == (count > 10)
    assert "90 logged, 20 drawn, 18 re-checked" in text
    assert "mean deviation 0.3, limit 0.1" in text
