"""Whom a site serves: sums that are exact, and what follows from them at both sides of each line."""

from datetime import date

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mythos.access.owners import read_owners
from mythos.access.served import Flag, Use, count, judge, rule_on
from mythos.access.site import read_site

HEAD = "tenant,parent,headquarters,since,evidence,checked\n"
DAY = (date(2026, 12, 9) - date(1970, 1, 1)).days
RULE = rule_on(date(2026, 12, 21))
OWNERS = read_owners(
    (HEAD + """jp,Acme,JP,,register,2026-11-02
us,Initech,US,,register,2026-11-02
cn-a,Example Group,CN,,register,2026-11-02
cn-b,EXAMPLE GROUP,CN,,register,2026-11-02
moved,Acme,JP,,register,2026-11-02
moved,Other Group,MO,2026-12-10,notice,2026-12-11
""").encode(), today=date(2026, 12, 21),
)  # fmt: skip


def site(count: int = 800, **more: str):
    text = f"name: s\nowners: o.csv\ndevices: [{{device: nvidia-h100-sxm, count: {count}}}]\n"
    return read_site((text + "".join(f"{name}: {value}\n" for name, value in more.items())).encode())


def told(seconds: dict[str, float], *flags: Flag, **more: str) -> tuple[set[str], frozenset[str]]:
    """The codes of the notices, and who is refused, after these seconds of computing."""
    tally = count([Use(DAY, tenant, 10, value) for tenant, value in seconds.items()], OWNERS)
    found = judge(site(**more), RULE, tally, flags)
    return {notice.code for notice in found.notices}, found.refused


def test_the_line_and_the_countries_are_those_of_the_instrument() -> None:
    assert (RULE.line, RULE.share, RULE.state) == (12_000_000, 0.5, "compliance_pending")
    assert {"CN", "HK", "MO", "RU"} <= RULE.countries
    assert "JP" not in RULE.countries
    assert not rule_on(date(2026, 11, 18)).holds
    assert rule_on(date(2026, 11, 19)).state == rule_on(date(2027, 2, 16)).state == "compliance_pending"
    assert rule_on(date(2027, 2, 17)).state == "in_force"
    assert RULE.unverified


def test_a_parent_that_changed_in_the_month_counts_on_each_side_of_its_day() -> None:
    tally = count([Use(DAY, "moved", 10, 1.0), Use(DAY + 1, "moved", 5, 3.0)], OWNERS)
    assert {c: (s.tokens, s.seconds) for c, s in tally.countries.items()} == {"JP": (10, 1.0), "MO": (5, 3.0)}
    assert [(row.country, row.compute_percent) for row in tally.rows()] == [("MO", "75.0"), ("JP", "25.0")]


def test_one_parent_behind_two_tenants_is_one_user() -> None:
    assert "main_user" in told({"cn-a": 3, "cn-b": 3, "jp": 5})[0]
    assert "main_user" not in told({"cn-a": 3, "us": 3, "jp": 5})[0]


@pytest.mark.parametrize(
    ("seconds", "code"),
    [(51, "main_user"), (50, "near_main_user"), (40, "near_main_user"), (39.9, None)],
)  # fmt: skip
def test_it_warns_before_half_is_passed(seconds: float, code: str | None) -> None:
    found, refused = told({"cn-a": seconds, "jp": 100 - seconds})
    assert found == {"over_line"} | ({code} if code else set())
    assert not refused, "nobody is refused unless the site's file says so"


def test_it_refuses_from_the_share_that_the_site_states_at_any_size() -> None:
    assert told({"cn-a": 49, "jp": 51}, refuse_from="0.49")[1] == {"cn-a"}
    assert told({"cn-a": 48.9, "jp": 51.1}, refuse_from="0.49")[1] == frozenset()
    assert told({"jp": 99, "cn-a": 1}, refuse_from="0.49")[1] == frozenset()
    assert told({"cn-a": 99, "jp": 1}, count=1, refuse_from="0.49")[1] == {"cn-a"}
    assert told({"cn-a": 99, "jp": 1}, count=758, refuse_from="0.49")[1] == {"cn-a"}


@pytest.mark.parametrize(
    ("seconds", "code", "refused"),
    [(9.5, None, False), (9.6, "listed_near", False), (11.8, "listed_near", True), (12, "listed_near", True),
     (12.1, "listed_over", True)],
)  # fmt: skip
def test_listed_companies_count_together_although_none_is_the_main_user(seconds, code, refused) -> None:
    large = site(count=1, linked=f"[{{site: t, tpp: {100_000_000 - site(1).own_tpp}, source: s}}]",
                 refuse_from="0.49")  # fmt: skip
    use = {"cn-a": seconds * 10 - 40, "silent": 40, "jp": 1000 - seconds * 10}
    tally = count([Use(DAY, tenant, 10, value) for tenant, value in use.items()], OWNERS)
    found = judge(large, RULE, tally, [Flag("silent", "no_owner", "true-match")])
    assert [notice.code for notice in found.notices if notice.act] == ([code] if code else [])
    assert found.serves is (code == "listed_over")
    assert found.refused == ({"cn-a", "silent"} if refused else set())
    assert not any(name in notice.anonymous for notice in found.notices for name in use)


def test_the_line_itself_is_not_over_it() -> None:
    one = "{device: x, count: 1, tops: 1, bits: 1, source: s}"
    for tpp, code in (
        (9_599_999, None),
        (9_600_000, "near_line"),
        (12_000_000, "near_line"),
        (12_000_001, "over_line"),
    ):
        text = f"name: s\nowners: o\ndevices: [{one}]\nlinked: [{{site: t, tpp: {tpp - 1}, source: s}}]\n"
        found = judge(read_site(text.encode()), RULE, count([], OWNERS), ())
        assert [notice.code for notice in found.notices] == ([code] if code else [])


def test_a_tenant_that_cannot_say_who_owns_it_may_be_anybodys_until_an_officer_resolves_it() -> None:
    use = {"silent": 60.0, "jp": 40.0}
    assert told(use, Flag("silent", "no_owner"))[0] == {"over_line", "no_owner", "main_user"}
    assert told(use, Flag("silent", "no_owner", "needs-more"))[0] == {"over_line", "no_owner", "main_user"}
    assert told(use, Flag("silent", "no_owner", "false-match"))[0] == {"over_line"}
    assert told(use, Flag("silent", "no_owner", "true-match"))[0] == {"over_line", "main_user"}
    assert told(use, Flag("jp", "old_evidence"))[0] == {"over_line", "old_evidence"}, "old is not unknown"


def test_what_the_rule_leaves_open_is_counted_unless_somebody_answers_for_it() -> None:
    assert "main_user" in told({"cn-a": 60, "jp": 40})[0]
    said = told({"cn-a": 60, "jp": 40}, api="{counts: false, source: counsel's letter}", refuse_from="0.49")
    assert said == ({"over_line", "api_left_out"}, frozenset())


def test_before_the_rule_there_is_nothing_to_heed_but_who_owns_whom() -> None:
    tally = count([Use(DAY, "cn-a", 1, 1.0)], OWNERS)
    found = judge(site(), rule_on(date(2026, 10, 1)), tally, [Flag("x", "no_owner")])
    assert [notice.code for notice in found.notices] == ["no_owner"]


@given(
    st.lists(
        st.tuples(st.integers(0, 3), st.sampled_from(["jp", "us", "cn-a", "moved", "new"]), st.integers(0, 9))
    )
)
def test_nothing_is_lost_or_counted_twice(uses: list[tuple[int, str, int]]) -> None:
    tally = count([Use(DAY + day, tenant, n, n / 8) for day, tenant, n in uses], OWNERS)
    for sums in (tally.countries, tally.parents):
        assert sum(one.tokens for one in sums.values()) == sum(n for *_, n in uses)
        assert sum(one.seconds for one in sums.values()) == sum(n for *_, n in uses) / 8
    text = str([row.to_dict() for row in tally.rows()])
    assert not any(name in text for name in ("cn-a", "moved", "Acme", "acme")), "nobody's name"


def test_a_main_user_calls_for_action_at_any_size_and_control_counts_beside_headquarters() -> None:
    table = "tenant,parent,headquarters,since,evidence,checked,controlled_from\nky,Shell,KY,,register,2026-12-01,{}\n"
    for control, acts in (("JP cn", [True]), ("JP", []), ("", [])):
        owners = read_owners(table.format(control).encode(), today=date(2026, 12, 21))
        found = judge(site(1), RULE, count([Use(DAY, "ky", 10, 1.0)], owners), [])
        assert ([notice.act for notice in found.notices], found.serves) == (acts, bool(acts))


def test_a_notice_says_on_which_side_of_the_threshold_a_site_is() -> None:
    def texts(devices: int, listed_seconds: float) -> dict[str, str]:
        tally = count([Use(DAY, "cn-a", 10, listed_seconds), Use(DAY, "jp", 10, 1.0)], OWNERS)
        return {notice.code: notice.text for notice in judge(site(devices), RULE, tally, ()).notices}

    assert "near the threshold of 12,000,000" in texts(3000, 1 / 3)["listed_near"]
    assert "over the threshold of 12,000,000" in texts(3000, 1 / 2)["listed_over"]
    assert f": {12_000_000 - site(750).own_tpp:,} below" in texts(750, 1)["near_line"]


@pytest.mark.parametrize("doubt", ["no_owner", "owner_gap", "two_parents", "no_evidence"])
def test_a_doubt_about_one_tenant_refuses_all_tenants_of_its_parent(doubt: str) -> None:
    _, refused = told({"cn-a": 1, "jp": 3, "moved": 3}, Flag("moved", doubt), count=1, refuse_from="0.49")

    assert refused == {"jp", "moved"}
