"""An audit is good news only if it passed, somebody else made it, and no alarm stands at that hub."""

import pytest
from tests.estate import ZERO

from mythos.evidence.oversight import LatestAudit, Oversight, WatchAct
from mythos.wording.oversight import audit_notices
from mythos.wording.parties import PartyNames

NAMES = PartyNames({"tokyo": "Hub KK", "osaka": "Hub KK", "auditor": "Ministry"}, {})


@pytest.mark.parametrize(
    ("verdict", "by", "incident", "tone"),
    [
        ("licensed-model", "auditor", ("tokyo", "engine-ended"), "good"),
        ("licensed-model", "auditor", ("osaka", "changed-model"), "good"),
        ("licensed-model", "auditor", ("tokyo", "changed-model"), "open"),
        ("licensed-model", "osaka", ("tokyo", "engine-ended"), "open"),
        ("incomplete", "auditor", ("tokyo", "engine-ended"), "open"),
        ("hidden-message", "auditor", ("tokyo", "engine-ended"), "bad"),
    ],
)
def test_the_tone_of_an_audit_follows_its_verdict_its_auditor_and_the_alarms(verdict, by, incident, tone):
    audit = WatchAct(4, ZERO, "audit", {"hub": "tokyo", "tokens": 9}, (by,), ZERO)
    standing = WatchAct(3, ZERO, "incident", {"hub": incident[0], "kind": incident[1]}, (by,), ZERO)
    oversight = Oversight((standing,), (LatestAudit(audit, verdict),))

    notices = audit_notices(oversight, NAMES, {"tokyo": "Tokyo", "osaka": "Osaka"})

    assert {notice.acts: notice.tone for notice in notices} == {(4,): tone, (): "open"}


@pytest.mark.parametrize(("count", "is_good"), [({"tokens": 9}, True), ({}, False)])
def test_an_audit_that_counts_no_tokens_is_no_good_news(count, is_good):
    audit = WatchAct(4, ZERO, "audit", {"hub": "tokyo", **count}, ("auditor",), ZERO)
    oversight = Oversight((), (LatestAudit(audit, "licensed-model"),))

    [notice] = audit_notices(oversight, NAMES, {"tokyo": "Tokyo"})

    assert (notice.tone == "good") == is_good
