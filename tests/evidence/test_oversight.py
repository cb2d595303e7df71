"""Which incidents stand, and what the latest audits say."""

from dataclasses import replace

import pytest
from tests.estate import WEIGHTS, ZERO

from mythos.evidence.oversight import (
    DRIFT,
    DRIFT_SUITE,
    HARMLESS,
    REPORT,
    WITHDRAWAL,
    Oversight,
    WatchAct,
    reviews,
)
from mythos.units import Digest


def act(index, statement, signer="auditor+1", weights=WEIGHTS, **body):
    time = {"auditedAt" if statement == "audit" else "reportedAt": body.pop("time", "noon")}
    return WatchAct(
        index, Digest.of(bytes([index])), statement, {"hub": "hub+1"} | time | body, (signer,), weights
    )


def follow_up(index, kind, signer="auditor+2", description=""):
    """A statement about the incident at index 0."""
    return act(index, "incident", signer, kind=kind, description=description, acts=[str(act(0, "").leaf)])


def standing(*acts):
    return [incident.index for incident in Oversight.of(acts).incidents]


@pytest.mark.parametrize(
    ("kind", "follow_ups", "review"),
    [
        ("crash", [(WITHDRAWAL,)], "withdrawn"),
        ("crash", [(WITHDRAWAL,), (REPORT,)], "withdrawn"),
        ("crash", [(WITHDRAWAL, "other+1")], None),
        ("crash", [(REPORT, "other+1")], "reported"),
        ("crash", [(REPORT, "hub+2")], None),
        ("crash", [(REPORT, "auditor+1", HARMLESS)], "reported"),
        (DRIFT, [(REPORT, "auditor+1", HARMLESS)], "harmless"),
        (DRIFT, [(REPORT, "other+1", HARMLESS)], "reported"),
        (DRIFT, [(REPORT, "auditor+1", HARMLESS), (REPORT, "other+1")], "harmless"),
        (DRIFT, [(REPORT, "auditor+1", HARMLESS), (REPORT,)], "reported"),
    ],
)
def test_only_its_own_signer_ends_an_incident(kind, follow_ups, review):
    alarm = act(0, "incident", kind=kind)
    acts = [alarm, *(follow_up(index, *fields) for index, fields in enumerate(follow_ups, 1))]

    assert reviews(acts).get(alarm.leaf) == review
    assert standing(*acts) == ([] if review in {"withdrawn", "harmless"} else [0])


@pytest.mark.parametrize(
    ("changes", "incidents"),
    [
        ({}, [1]), ({"time": "night"}, [0, 1]), ({"hub": "other"}, [0, 1]), ({"signer": "other+1"}, [0, 1]),
        ({"weights": ZERO}, [0, 1]),
    ],
)  # fmt: skip
def test_an_accusing_audit_is_an_incident_unless_one_was_logged_on_that_occasion(changes, incidents):
    audit = act(0, "audit", verdict="changed-model")

    assert standing(audit, act(1, "incident", kind="changed-model", **changes)) == incidents


def test_unopened_receipts_count_once_for_an_audit_and_a_check_of_the_end_use_never():
    assert len(standing(act(0, "unopened"), act(1, "unopened"))) == 1
    assert (
        standing(
            act(0, "audit", verdict="passed"), act(1, "audit", verdict="changed-model", suite=DRIFT_SUITE)
        )
        == []
    )


@pytest.mark.parametrize(
    ("changes", "latest"),
    [
        ({"signer": "auditor+2"}, [1]), ({"signer": "other+1"}, [0, 1]), ({"hub": "other"}, [0, 1]),
        ({"weights": ZERO}, [0, 1]), ({"suite": DRIFT_SUITE}, [0, 1]),
    ],
)  # fmt: skip
def test_an_audit_supersedes_only_one_of_the_same_auditor_hub_model_and_kind(changes, latest):
    audits = Oversight.of([act(0, "audit"), act(1, "audit", **changes)]).audits

    assert [audit.act.index for audit in audits] == latest


@pytest.mark.parametrize(
    ("kind", "changes", "verdict"),
    [
        ("changed-model", {}, "withdrawn"), ("changed-model", {"time": "night"}, "changed-model"),
        ("changed-model", {"verdict": "passed"}, "passed"),
        (DRIFT, {"suite": DRIFT_SUITE, "time": "night"}, "withdrawn"),
        (DRIFT, {"suite": DRIFT_SUITE, "hub": "other"}, DRIFT),
        (DRIFT, {"suite": DRIFT_SUITE, "signer": "other+1"}, DRIFT),
    ],
)  # fmt: skip
def test_a_verdict_is_withdrawn_with_its_own_alarm(kind, changes, verdict):
    acts = [act(0, "incident", kind=kind), act(1, "audit", **{"verdict": kind} | changes)]

    assert Oversight.of(acts).audits[0].verdict == acts[1].result
    assert Oversight.of([*acts, follow_up(2, WITHDRAWAL)]).to_dict()["audits"][0]["verdict"] == verdict


def test_a_malformed_incident_is_reported_as_far_as_it_can_be_read():
    incident = replace(
        act(3, "incident"), body={"hub": "hub+1", "kind": 7, "description": "fire", "reportedAt": "noon"}
    )

    assert Oversight.of([incident]).to_dict()["incidents"] == [
        {
            "index": 3,
            "weights": str(WEIGHTS),
            "hub": "hub",
            "signers": ["auditor+1"],
            "time": "noon",
            "kind": "",
            "description": "fire",
        }
    ]
