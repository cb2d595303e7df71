"""The limits of a site's figures, and the days on which a tenant's evidence of ownership holds."""

from datetime import date
from fractions import Fraction

import pytest
from tests.access.test_site import site

from mythos.access.owners import read_owners
from mythos.errors import AccessError

TODAY = date(2026, 6, 12)


def owners(*rows):
    header = "tenant,parent,headquarters,since,evidence,checked,controlled_from"
    return read_owners("\n".join([header, *rows]).encode(), today=TODAY)


def test_the_devices_of_a_site_are_added_before_they_are_rounded_up():
    device = "{device: own, count: 1, tops: 0.1, bits: 4, source: sheet}"
    linked = "[{site: a, tpp: 1.1, source: letter}, {site: b, tpp: 2.1, source: letter}]"

    tokyo = site("\n- ".join([device] * 3), linked=linked)
    assert (tokyo.own_tpp, tokyo.linked_tpp) == (2, 4)


def test_a_warning_may_start_at_the_threshold_but_a_refusal_must_start_below_the_whole():
    assert (site().warned_from, site().refused_from, site().days) == (Fraction(4, 5), None, 365)
    assert site(near="1").warned_from == 1

    for wrong in ({"near": "0"}, {"refuse_from": "1"}, {"evidence_days": "0"}):
        with pytest.raises(AccessError):
            site(**wrong)


def test_a_known_device_takes_the_operators_figures_only_all_together():
    assert site("{device: nvidia-b200, count: 2, tops: 5, bits: 4, source: sheet}").own_tpp == 40

    with pytest.raises(AccessError, match="not known") as refusal:
        site("{device: nvidia-b200, count: 2, tops: 5}")
    assert refusal.value.found == "5, -, -"
    assert "nvidia-b200" in str(refusal.value.expected)


def test_a_blank_is_no_source_of_a_figure():
    with pytest.raises(AccessError, match="source"):
        site("{device: own, count: 2, tops: 5, bits: 4, source: ' '}")


@pytest.mark.parametrize("start", [b"PK\x03\x04", b"\x1f\x8b"])
def test_a_packed_table_of_owners_is_refused_as_such(start):
    with pytest.raises(AccessError, match="an archive or a workbook"):
        read_owners(start + b"\x81\xff", today=TODAY)


@pytest.mark.parametrize(("days", "doubt"), [(10, ""), (9, "old_evidence")])
def test_the_newest_check_that_names_its_evidence_counts(days, doubt):
    table = owners(
        "acme,Acme,JP,,register,2026-06-02,",
        "acme,Acme,JP,,letter,2026-01-01,",
        "acme,Acme,JP,,,2026-06-12,",
    )

    assert table.doubt("acme", TODAY, days) == doubt


def test_control_is_joined_over_the_rows_of_a_day_and_one_unnamed_parent_is_a_doubt():
    table = owners(
        "acme,Acme,JP,2026-06-12,register,2026-06-12,cn",
        "acme,Acme,JP,2026-06-12,register,2026-06-12,ru;ir",
        "acme,Acme,JP,2026-06-01,register,2026-06-01,",
        "acme,,JP,2026-06-01,register,2026-06-01,",
    )

    assert table.of_tenant("acme", TODAY).control == {"CN", "RU", "IR"}
    assert [table.doubt("acme", date(2026, 6, day), 365) for day in (11, 12)] == ["no_owner", ""]


def test_a_check_may_be_dated_tomorrow_and_no_later():
    assert owners("acme,Acme,JP,,register,2026-06-13,").doubt("acme", TODAY, 1) == ""

    with pytest.raises(AccessError, match="future"):
        owners("acme,Acme,JP,,register,2026-06-14,")
