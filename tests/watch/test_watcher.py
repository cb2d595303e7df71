"""An auditor's rounds against a log in memory: audits, calibrations, outages and checks of the end use."""

import json
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import numpy as np
import pytest
from tests.estate import KEYS, POLICY, WEIGHTS, WHEN, ZERO, MemoryLog, grant_request, signed

from mythos._base.files import write_private
from mythos.custody.follower import Follower
from mythos.errors import FormatError, HubError, InputError, MachineError, NetworkError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.oversight import DRIFT, REPORT, WITHDRAWAL
from mythos.evidence.predicates import Grant, ReceiptBatch
from mythos.evidence.statement import Subject
from mythos.hub.backends.seeds import epoch_of
from mythos.units import Digest
from mythos.watch.acceptance import Calibration, Exact, Tolerance
from mythos.watch.audit_folder import AuditFolder, seed_key
from mythos.watch.drift.check import DriftCheck, State
from mythos.watch.drift.classifier import Classifier
from mythos.watch.drift.encoder import Encoder
from mythos.watch.drift.monitor import Scorer
from mythos.watch.history import History
from mythos.watch.hub_client import Transcript
from mythos.watch.scorers import LocalScorer
from mythos.watch.unexplained import KnownText
from mythos.watch.watcher import Watcher

MODEL = Subject("model", WEIGHTS)
NOW = WHEN.plus(600)
TENANT = "t-0123456789abcdef"


class Hub:
    """A stock engine that claims a lead of 0.1 nats for each token of its answers."""

    signer = KEYS["approver-a"]

    def __init__(self):
        self.question = "Hello"
        self.answer = "a" * 300
        self.lost = set()
        self.keys = []

    def deliver(self, epoch, keys):
        self.keys.append((epoch, keys))

    def open(self, batch, place, *, tenant=False):
        if place in self.lost:
            return "lost"

        name = f"chatcmpl-{batch.batch}-{place}"
        question = f"{self.question} {batch.batch} {place}"
        request = json.dumps({"messages": [{"role": "user", "content": question}]}).encode()
        claims = [[token, "~", 100] for token in self.answer.encode()]
        closed = json.dumps({"choices": [{"prompt": list(question.encode()), "claims": claims}]}).encode()
        facts = {"finish": "stop", "fitted": [], "closed": str(Digest.of(closed))}
        engine = canonical(facts | dict.fromkeys(("sampler", "tokenIds", "seedEpoch")))
        response = canonical(
            {"id": name, "model": "m", "choices": [{"index": 0, "message": {"content": self.answer}}]}
        )
        pseudonym = TENANT if tenant else ""
        return Transcript(
            name, request, self.answer.encode(), str(WEIGHTS).encode(), engine, pseudonym, closed, response
        )


def watcher_in(folder, *counts, **terms):
    """The model's tokens are the letters of ASCII, all equally likely. The first batch has the log index 2."""
    write_private(folder / "secret", bytes(32))
    write_private(folder / "first-key", str(WHEN).encode())
    log = MemoryLog()
    log.append([signed(Grant(grant_request(**terms), (), (), 1, WHEN), MODEL)])
    for number, count in enumerate(counts, 1):
        add_batch(log, number, count)

    model = SimpleNamespace(logits=lambda _, answer: [np.zeros(128)] * len(answer))
    letters = SimpleNamespace(size=128, token_bytes=lambda token: bytes([token]))
    scorer = LocalScorer(model, letters, 4096, KnownText([]))
    parts = (Follower(log, POLICY), History("host"), Hub(), AuditFolder(folder), scorer)
    watcher = Watcher(log, *parts, WEIGHTS, 100, 1, lambda *_: None)
    assert watcher.last_report() is None
    return watcher


def add_batch(log, number, count):
    act = ReceiptBatch(KEYS["host"].id, number, Digest.of(bytes(number)), count, WHEN.plus(1), WHEN.plus(45))
    log.append([signed(act, MODEL, by=["host"])])


def test_each_audit_is_logged_and_the_next_continues_after_the_latest(tmp_path):
    watcher = watcher_in(tmp_path, 1)

    first = watcher.audit(Exact(), NOW)
    add_batch(watcher.log, 2, 1)
    second = watcher.audit(Exact(), NOW)

    assert (first.verdict, first.deviation, first.limit) == ("licensed-model", "0.100", "0.200")
    assert (first.entries, second.entries, watcher.folder.first_response) == ((2,), (4,), 2)
    assert watcher.audit(Exact(), NOW) is None
    assert watcher.audit(Exact(), NOW, since=WHEN).entries == (2, 4)
    assert watcher.folder.reports(watcher.history, WEIGHTS) == [first, second]
    assert watcher.folder.reports(watcher.history, ZERO) == []
    assert AuditFolder(tmp_path / "another auditor").reports(watcher.history, WEIGHTS) == []

    watcher.folder.save(first).write_bytes(second.to_bytes())
    with pytest.raises(FormatError, match="not the report"):
        watcher.last_report()


def test_a_fault_in_the_log_is_reported_although_nothing_can_be_drawn(tmp_path):
    assert watcher_in(tmp_path, 20_000).audit(Exact(), NOW).verdict == "missing-transcript"


def test_an_audit_draws_the_share_that_was_asked_for_and_tells_its_progress(tmp_path):
    progress = []
    watcher = replace(watcher_in(tmp_path, 8), percent=25, progress=lambda *done: progress.append(done))

    assert watcher.audit(Exact(), NOW).sampled == 2
    assert progress == [(1, 2), (2, 2)]


@pytest.mark.parametrize(
    ("rule", "is_stock", "cause"),
    [
        (Tolerance(1, ZERO, 0, 0), True, "other weights"),
        (Calibration(1, WEIGHTS, 1000, 0, 0), True, "another kind"),
        (Tolerance(1, WEIGHTS, 0, 0), False, "another kind"),
        (Exact(), False, "cannot be checked exactly"),
    ],
)
def test_a_rule_that_does_not_suit_the_hub_is_refused(tmp_path, rule, is_stock, cause):
    watcher = watcher_in(tmp_path)
    if not is_stock:
        watcher = replace(watcher, reference=SimpleNamespace(exact=False))

    with pytest.raises(InputError, match=cause):
        watcher.audit(rule, NOW)


def test_a_calibration_logs_nothing_and_takes_no_answers_that_raise_an_alarm(tmp_path):
    watcher = watcher_in(tmp_path, 4)

    assert watcher.calibrate(NOW) == Tolerance(1, WEIGHTS, 1200, 120_000_000)
    assert len(watcher.log.held) == 3
    with pytest.raises(InputError, match="too few tokens"):
        watcher.calibrate(NOW, since=NOW)

    watcher.hub.lost = {0}
    with pytest.raises(InputError, match="cannot serve"):
        watcher.calibrate(NOW)


def test_each_outage_of_three_rounds_is_one_incident_and_the_logs_own_failure_is_none(tmp_path):
    watcher = watcher_in(tmp_path)
    down = HubError("down")
    errors = [down, down, None, NetworkError("log"), down, down, down, down, None, down, down, down]

    def work(now):
        if error := errors[int(now.since(WHEN))]:
            raise error

    rounds = watcher.rounds(work, 1, map(WHEN.plus, range(99)).__next__)
    assert [next(rounds) for _ in errors] == errors
    watcher.last_report()

    incidents = [logged.predicate for logged in watcher.history.incidents]
    assert [(act.occurred_at.since(WHEN), act.reported_at.since(WHEN)) for act in incidents] == [
        (4, 6),
        (9, 11),
    ]
    assert {(act.kind, act.hub) for act in incidents} == {("hub-unreachable", KEYS["host"].id)}
    assert [len(keys) for _, keys in watcher.hub.keys] == [2] * 12


def test_seed_keys_cover_this_hour_and_those_asked_for_and_come_from_one_secret(tmp_path):
    folder = AuditFolder(tmp_path / "audits")
    hub = Hub()
    hour = epoch_of(WHEN)

    assert str(folder.deliver(hub, 2, WHEN)).startswith("2026-06-12T20:00:00")
    first_key = folder.first_key
    folder.deliver(hub, 0, WHEN.plus(3600))

    keys = [seed_key(folder.secret, hour + later) for later in range(3)]
    assert hub.keys == [(hour, keys), (hour + 1, keys[1:2])]
    assert (len(set(keys)), folder.first_key) == (3, first_key)


def test_a_missing_or_short_secret_and_a_second_check_at_once_are_refused(tmp_path):
    folder = AuditFolder(tmp_path)
    with pytest.raises(InputError, match="any seed keys"):
        _ = folder.secret

    write_private(tmp_path / "secret", bytes(31))
    with pytest.raises(FormatError, match="damaged"):
        _ = folder.secret

    with folder.locked(), pytest.raises(MachineError), folder.locked():
        pass


def drift(watcher, assumed=None, most=100, bias=0.0, now=NOW):
    """Check with a classifier that flags whatever mentions hacking."""
    encoder = Encoder(ZERO, lambda text: np.array([1.0, 0.0] if "hack" in text else [0.0, 1.0]))
    classifier = Classifier("mythos-drift-classifier/1", str(ZERO), bias, 0.0, (2000.0, -500.0))
    watcher.hub.answer = "a"
    return DriftCheck(watcher, lambda: Scorer(encoder, classifier), assumed, most, watcher.progress).run(now)


@pytest.mark.parametrize(
    ("terms", "assumed", "verdict"),
    [
        ({}, None, None),
        ({}, "security", "too-few"),
        ({"end_use": "civil"}, "security", DRIFT),
        ({"end_use": "unheard-of"}, None, DRIFT),
        ({"end_use": "civil", "tenant_uses": {TENANT: "security"}}, None, "too-few"),
    ],
)
def test_the_end_use_is_the_tenants_or_the_grants_before_the_assumed_one(tmp_path, terms, assumed, verdict):
    watcher = watcher_in(tmp_path, 50, **terms)
    watcher.hub.question = "hack"

    report = drift(watcher, assumed)

    assert (report and report.verdict) == verdict


@pytest.mark.parametrize(("kind", "signer"), [(WITHDRAWAL, "approver-a"), (REPORT, "approver-b")])
def test_a_drift_alarm_stands_until_it_is_reviewed(tmp_path, kind, signer):
    watcher = watcher_in(tmp_path, 50, end_use="civil")
    watcher.hub.question = "hack"

    assert list(drift(watcher).alarms) == ["3"]
    assert drift(watcher).verdict == DRIFT
    [alarm] = watcher.history.incidents
    assert (alarm.predicate.acts, alarm.predicate.occurred_at) == (
        (watcher.history.batches[0].leaf,),
        WHEN.plus(1),
    )

    review = replace(alarm.predicate, kind=kind, acts=(alarm.leaf,))
    watcher.log.append([signed(review, MODEL, by=[signer])])

    assert drift(watcher).alarms == {}
    assert [logged.predicate.verdict for logged in watcher.history.audits] == [DRIFT, "no-drift"]
    state = State.load(watcher.folder, WEIGHTS)
    detector = state.monitor.tenants[TENANT]
    assert (detector.held, bool(detector.harmless)) == (False, kind == WITHDRAWAL)
    assert [(suspect.entry, suspect.place) for suspect in state.alarms[str(alarm.leaf)].suspects[:2]] == [
        (2, 0),
        (2, 1),
    ]


def test_requests_that_stay_closed_are_an_incident_until_a_check_opens_all(tmp_path):
    watcher = watcher_in(tmp_path, 5, end_use="civil")
    watcher.hub.lost = {0, 3}
    assert drift(watcher, most=0) is None

    report = drift(watcher)

    assert (report.verdict, report.drawn, report.scored) == ("missing-transcript", 5, 3)
    [incident] = watcher.history.incidents
    [audit] = watcher.history.audits
    assert (incident.predicate.kind, incident.predicate.description[:6]) == ("missing-transcript", "2 of 5")
    assert (audit.predicate.sampled, audit.predicate.opened) == (5, 3)

    watcher.hub.lost = set()
    add_batch(watcher.log, 2, 7)
    report = drift(watcher, most=4)

    assert (report.verdict, report.logged, report.drawn, report.tenants_without_verdict) == (
        "too-few",
        7,
        4,
        1,
    )


@pytest.mark.parametrize(("bias", "verdict", "without_verdict"), [(0.0, "no-drift", 0), (1.0, "too-few", 1)])
def test_scores_add_up_over_checks_unless_the_classifier_changes(tmp_path, bias, verdict, without_verdict):
    watcher = watcher_in(tmp_path, 49, end_use="civil")
    drift(watcher)
    add_batch(watcher.log, 2, 1)

    report = drift(watcher, bias=bias)

    assert (report.verdict, report.tenants, report.tenants_without_verdict) == (verdict, 1, without_verdict)


def change_transcripts(watcher, change):
    """Let the hub open each transcript with the fields that `change` gives for its place."""
    honest = watcher.hub.open
    watcher.hub.open = lambda batch, place, **options: replace(
        honest(batch, place, **options), **change(place)
    )


def test_a_calibration_reads_the_newest_batches_and_passes_over_an_incomplete_answer(tmp_path):
    watcher = watcher_in(tmp_path)
    add_batch(watcher.log, 1, 5)
    rewritten = {"request": b'{"messages": [{"role": "user", "content": "Other"}]}'}
    change_transcripts(watcher, lambda place: {} if place else rewritten)

    assert watcher.calibrate(NOW).tokens == 1200


def test_a_request_without_text_counts_as_opened_and_a_malformed_one_does_not(tmp_path):
    progress = []
    watcher = replace(
        watcher_in(tmp_path, 1, 3, end_use="civil"), progress=lambda *done: progress.append(done)
    )
    changes = [{}, {"request": b'{"messages": [{"role": "user", "content": " "}]}'}, {"request": b"{"}]
    change_transcripts(watcher, changes.__getitem__)

    report = drift(watcher)

    [audit] = watcher.history.audits
    [incident] = watcher.history.incidents
    assert (report.scored, report.without_text, audit.predicate.opened) == (2, 1, 3)
    assert incident.predicate.acts == (watcher.history.batches[1].leaf,)
    assert progress == [(1, 4), (2, 4), (3, 4), (4, 4)]
    assert drift(watcher).verdict == "missing-transcript", "a check that draws nothing clears nothing"


@pytest.mark.parametrize(("first_key", "days", "drawn"), [(WHEN, 1, 1), (WHEN, 3, 0), (NOW, 1, 0)])
def test_the_first_check_draws_nothing_that_is_erased_or_older_than_the_first_key(
    tmp_path, first_key, days, drawn
):
    watcher = watcher_in(tmp_path, 1, end_use="civil", retention_days=2)
    (tmp_path / "first-key").write_text(str(first_key))

    assert drift(watcher, now=WHEN.plus(days * 86_400)).drawn == drawn


def test_a_verdict_that_the_log_did_not_take_is_logged_once_by_the_next_check(tmp_path, monkeypatch):
    watcher = watcher_in(tmp_path, 1, end_use="civil")
    with monkeypatch.context() as outage:
        outage.setattr(watcher.log, "append", Mock(side_effect=NetworkError("down")))
        with pytest.raises(NetworkError):
            drift(watcher)

    assert [drift(watcher).drawn for _ in range(2)] == [0, 0]
    assert (len(watcher.history.audits), len(watcher.log.held)) == (1, 4)


def test_a_check_waits_until_its_verdict_is_witnessed(tmp_path):
    watcher = watcher_in(tmp_path, 1, end_use="civil")
    log = watcher.log
    log.witnessed = len(log.held)
    log.wait = lambda size: setattr(log, "witnessed", size)

    drift(watcher)

    assert (log.witnessed, len(watcher.history.audits)) == (4, 1)


def test_alarms_about_two_tenants_that_read_the_same_stay_two_entries(tmp_path):
    watcher = watcher_in(tmp_path, 100, end_use="civil")
    watcher.hub.question = "hack"
    change_transcripts(watcher, lambda place: {"tenant": f"t-{place // 50}"})

    drift(watcher)

    alarms = State.load(watcher.folder, WEIGHTS).alarms
    assert {alarm.tenant for alarm in alarms.values()} == {"t-0", "t-1"}


def test_a_damaged_note_of_the_first_response_is_not_taken_for_none(tmp_path):
    (tmp_path / "first-response").write_bytes(b"")

    with pytest.raises(FormatError, match="damaged"):
        AuditFolder(tmp_path).note_response(7)


def test_an_audit_applies_its_calibration_and_its_least_number_of_answers(tmp_path):
    watcher = replace(watcher_in(tmp_path, 3), percent=1, at_least=2)
    report = watcher.audit(Tolerance(1, WEIGHTS, 1000, 0), NOW)
    assert (report.sampled, report.verdict) == (2, "changed-model")


def test_the_sample_and_the_seed_keys_depend_on_the_auditors_secret(tmp_path):
    watcher = replace(watcher_in(tmp_path, 100), percent=3)
    watcher.hub.lost = range(100)

    samples = set()
    for secret in (b"a" * 32, b"b" * 32):
        (tmp_path / "secret").write_bytes(secret)
        watcher.folder.deliver(watcher.hub, 0, WHEN)
        samples.add(watcher.audit(Exact(), NOW, since=WHEN).findings)

    assert len(samples) == 2
    assert watcher.hub.keys[0] != watcher.hub.keys[1]


def test_a_later_audit_excuses_neither_a_backdated_batch_nor_the_claim_of_an_old_release(tmp_path):
    watcher = replace(watcher_in(tmp_path, 1), reference=SimpleNamespace(exact=True))
    (tmp_path / "first-key").write_text(str(WHEN.plus(1)))
    assert watcher.audit(Exact(), NOW).skipped == {"before the first seed key": 1}

    add_batch(watcher.log, 2, 1)
    facts = dict.fromkeys(("sampler", "tokenIds", "seedEpoch")) | {"finish": "stop", "build": "mythos 0.5.0"}
    change_transcripts(watcher, lambda _: {"engine": canonical(facts), "closed": b"", "response": None})
    report = watcher.audit(Exact(), NOW)

    assert (report.verdict, report.skipped) == ("missing-transcript", {})
    assert "does not open the response" in report.findings[0].reason
