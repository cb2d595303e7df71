"""What a decision on rights carries beside its outcome, and which decision lets data leave."""

from dataclasses import replace
from datetime import date

import pytest

from mythos.data import OptOut, Place, Record, decide, ledger
from mythos.data.store import permit
from mythos.errors import DataError

from .conftest import ON, OPEN, WORK

HOME = Place("JP", "JP", third_party=False)
ABROAD = Place("JP", "US", third_party=True)


def test_only_a_permission_has_obligations_and_only_a_denial_has_needs(pack):
    allowed = decide(WORK, "train", HOME, pack, ON)
    reviewed = decide(WORK, "retrieve", HOME, pack, ON)
    denied = decide(replace(WORK, opt_out=OptOut(tdmrep="none")), "train", HOME, pack, ON)

    assert (len(allowed.obligations), allowed.review, allowed.needs) == (1, (), ())
    assert (reviewed.obligations, len(reviewed.review), reviewed.needs) == ((), 1, ())
    assert (denied.obligations, denied.review, denied.needs) == ((), (), ("opt_out_c2pa", "opt_out_robots"))


def test_a_decision_states_who_sends_what_where_and_under_whose_adoption(pack):
    document = decide(OPEN, "export", ABROAD, pack, ON).document()

    assert (document["from"], document["to"], document["third_party"]) == ("JP", "US", True)
    assert (document["record"], document["pack_digest"]) == (str(OPEN.digest), str(pack.digest))
    assert (document["adopted_on"], document["on"]) == ("2026-11-25", "2026-11-26")


def test_a_record_keeps_a_known_no_and_drops_what_is_unknown():
    record = Record(source="crm", analysis_licence_offered=False, copied_on=date(2026, 1, 2))

    assert record.document() == {
        "source": "crm",
        "analysis_licence_offered": False,
        "copied_on": "2026-01-02",
    }


@pytest.mark.parametrize(
    ("record", "purpose", "place"),
    [
        (OPEN, "train", HOME),
        (replace(OPEN, source="other"), "export", ABROAD),
        (OPEN, "export", Place("JP", "SG")),
    ],
)
def test_data_leaves_only_on_a_permission_to_export_that_very_record(pack, record, purpose, place):
    permit(decide(OPEN, "export", ABROAD, pack, ON), OPEN)

    with pytest.raises(DataError) as caught:
        permit(decide(record, purpose, place, pack, ON), OPEN)

    assert caught.value.code == "export_refused"


@pytest.mark.parametrize(("count", "sizes"), [(0, [0]), (5000, [5000]), (5001, [5000, 1])])
def test_a_long_list_of_digests_is_recorded_in_parts(count, sizes):
    assert [len(part) for part in ledger.parts(["digest"] * count)] == sizes
