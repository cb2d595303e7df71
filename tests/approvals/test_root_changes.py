"""An approver is told of each thing that a proposed trust root changes, and of nothing else."""

from dataclasses import replace

import pytest
from tests.custody.parties import PLATFORM
from tests.custody.world import KEYS, ROOT
from tests.estate import ZERO, key

from mythos.approvals.changes import changes
from mythos.evidence.estate import with_newest_rules, without_key

HOST = KEYS["host"].id
MOVED = replace(ROOT, keys=ROOT.keys | {HOST: replace(ROOT.keys[HOST], organisation="Other KK")})
VETO = with_newest_rules(ROOT, ["B"])
NEW_LOG_KEY = str(key("log.example", family="new").verify_key)


def with_approvers(**fields):
    return replace(ROOT, roles=ROOT.roles | {"approver": replace(ROOT.roles["approver"], **fields)})


@pytest.mark.parametrize(
    ("before", "after", "told"),
    [
        (ROOT, ROOT, set()),
        (ROOT, replace(ROOT, without=("D",)), {"without"}),
        (ROOT, replace(ROOT, notice_seconds=60), {"notice"}),
        (ROOT, replace(ROOT, roles=ROOT.roles | {"deputy": ROOT.roles["owner"]}), {"role"}),
        (replace(ROOT, roles=ROOT.roles | {"deputy": ROOT.roles["owner"]}), ROOT, {"role"}),
        (ROOT, with_approvers(threshold=3), {"role"}),
        (ROOT, with_approvers(acts=(*ROOT.roles["approver"].acts, "grant")), {"role"}),
        (ROOT, replace(ROOT, log=replace(ROOT.log, key=NEW_LOG_KEY)), {"log"}),
        (
            ROOT,
            replace(ROOT, witness_organisations=dict.fromkeys(ROOT.witness_organisations, "B")),
            {"witnesses"},
        ),
        (
            replace(ROOT, platforms={"tokyo": PLATFORM}),
            replace(ROOT, platforms={"tokyo": replace(PLATFORM, least={"snp": 1})}),
            {"platforms"},
        ),
        (ROOT, MOVED, {"hands", "role"}),
        (ROOT, replace(ROOT, keys=ROOT.keys | {HOST: replace(ROOT.keys[HOST], country="SG")}), {"key"}),
        (ROOT, replace(ROOT, verifier=ZERO), {"verifier"}),
        (ROOT, replace(ROOT, witnesses=ROOT.witnesses[::-1]), {"witnesses"}),
        (with_newest_rules(ROOT), VETO, {"veto-given"}),
        (VETO, replace(VETO, veto=()), {"veto-ended", "not-needed"}),
    ],
)
def test_each_change_has_its_sentence(before, after, told):
    assert set(changes(before, after, lambda name, **_: name.removeprefix("change-"))) == told


def test_a_key_that_joins_or_leaves_is_named_with_its_organisation():
    def say(name, **values):
        return name, values

    smaller = without_key(ROOT, KEYS["approver-d"].id, version=2, now=ROOT.issued_at)
    approver = {"key": "approver-d", "organisation": "D"}

    assert ("change-leaves", approver) in changes(ROOT, smaller, say)
    assert ("change-joins", approver) in changes(smaller, ROOT, say)
