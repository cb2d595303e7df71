"""Who owns a tenant on a day: what a table may say, as people and spreadsheets write it, and what is in doubt."""

from datetime import date

import pytest

from mythos.access.owners import Owner, read_owners
from mythos.errors import AccessError

HEAD = "tenant,parent,headquarters,since,evidence,checked\n"
TODAY = date(2026, 12, 21)


def table(*lines: str, today: date = TODAY):
    return read_owners((HEAD + "\n".join(lines)).encode(), today=today)


def test_a_parent_that_changed_holds_from_its_day() -> None:
    owners = table(
        "acme,Acme Holdings,JP,,register,2026-11-02", "acme,Example Group,CN,2026-12-10,notice,2026-12-11"
    )
    assert owners.of_tenant("acme", date(2026, 12, 9)) == Owner("acmeholdings", "JP")
    assert owners.of_tenant("acme", date(2026, 12, 10)) == Owner("examplegroup", "CN")
    assert owners.doubt("acme", date(2026, 12, 10), 365) == ""


@pytest.mark.parametrize(
    ("lines", "doubt"),
    [
        ((), "no_owner"),
        (("acme,,,,did not answer,2026-11-03",), "no_owner"),
        (("acme,Acme Holdings,,,register,2026-11-03",), "no_owner"),
        (("acme,Acme Holdings,JP,2027-01-01,register,2026-11-03",), "no_owner"),
        (("acme,Acme Holdings,JP,,register,2026-11-03", "acme,Other,US,,register,2026-11-03"), "two_parents"),
        (("acme,Acme Holdings,JP,,register,2026-11-03", "acme,Acme Holdings,CN,,register,2026-11-03"), "two_parents"),
        (("acme,Acme Holdings,JP,,,2026-11-03",), "no_evidence"),
        (("acme,Acme Holdings,JP,,register,",), "no_evidence"),
        (("acme,Acme Holdings,JP,,register,2025-12-20",), "old_evidence"),
        (("acme,Acme Holdings,JP,,register,2025-12-21",), ""),
        (("acme,Acme Holdings,JP,,register,2025-01-01", "acme,ACME  Holdings,JP,,letter,2026-12-01"), ""),
    ],
)  # fmt: skip
def test_what_an_officer_has_to_look_at(lines: tuple[str, ...], doubt: str) -> None:
    assert table(*lines).doubt("acme", TODAY, 365) == doubt
    if doubt == "two_parents":
        assert table(*lines).of_tenant("acme", TODAY).country is None


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("acme,A,UK,,r,2026-11-02", "The United Kingdom is GB"),
        ("acme,A,Japan,,r,2026-11-02", "not a country code"),
        ("acme,A,JP,10/12/2026,r,2026-11-02", "since is not a day"),
        ("acme,A,JP,2026-02-30,r,2026-11-02", "since is not a day"),
        ("acme,A,JP,,r,2026-12-23", "is in the future"),
        (",A,JP,,r,2026-11-02", "names no tenant"),
        ("acme,A,JP,,r", "number of cells"),
    ],
)
def test_a_wrong_line_is_named_and_nothing_is_taken(line: str, said: str) -> None:
    with pytest.raises(AccessError, match=said) as error:
        table("initech,B,US,,r,2026-11-02", line)
    assert "line 3" in str(error.value)


def test_a_clock_a_day_behind_takes_what_was_checked_today() -> None:
    assert table("acme,A,JP,,r,2026-12-22").doubt("acme", TODAY, 365) == ""


def test_tables_as_spreadsheets_save_them() -> None:
    lines = HEAD + "acme,Acme Holdings,jp,2026/1/5,register,2026.11.2\n\n"
    plain = read_owners(lines.encode(), today=TODAY)
    for mark in ",;\t":
        text = lines.replace(",", mark).replace("\n", "\r\n").replace("tenant", " Tenant")
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            assert read_owners(text.encode(encoding), today=TODAY) == plain
    assert read_owners(lines.replace("\n", ",,\n").encode(), today=TODAY) == plain
    assert read_owners(("sep=;\r\n" + lines.replace(",", ";")).encode(), today=TODAY) == plain
    own = lines.replace("checked\n", "checked,notes\n").replace("11.2\n", "11.2,call in May\n")
    assert read_owners(own.encode(), today=TODAY) == plain
    with pytest.raises(AccessError, match="CSV UTF-8"):
        read_owners((HEAD + "acme,株式会社,JP,,,\n").encode("cp932"), today=TODAY)
    with pytest.raises(AccessError, match="header"):
        read_owners(b"tenant,owner\nacme,x\n", today=TODAY)
    with pytest.raises(AccessError, match="header"):
        read_owners(b"", today=TODAY)


def test_titles_above_the_header_are_skipped_and_lines_keep_their_numbers() -> None:
    text = (
        "Owners, December\n\nTenant;Parent;Headquarters;Since;Evidence;Checked;\nacme;A;JP;;r;2026-11-02;\n"
    )
    today = date(2026, 12, 21)
    assert read_owners(text.encode(), today=today).of_tenant("acme", today).country == "JP"
    with pytest.raises(AccessError, match="line 5"):
        read_owners((text + "other;B;UK;;r;2026-11-02;\n").encode(), today=today)


def test_a_misspelt_column_of_control_is_refused() -> None:
    with pytest.raises(AccessError, match="unknown column 'controled_from'"):
        read_owners(f"controled_from,{HEAD}".encode(), today=TODAY)


def test_rows_count_in_the_order_of_their_days_and_the_control_of_one_day_adds_up() -> None:
    rows = "CN,acme,New,SG,2026-12-10,,\nRU,acme,New,SG,2026-12-10,,\n,acme,Old,JP,,,\n"
    owners = read_owners(f"controlled_from,{HEAD}{rows}".encode(), today=TODAY)

    assert owners.of_tenant("acme", TODAY) == Owner("new", "SG", frozenset({"CN", "RU"}))


def test_a_second_column_of_control_is_refused_because_it_would_hide_the_first() -> None:
    text = f"controlled_from,Controlled From,{HEAD}CN,JP,acme,Acme,JP,,register,2026-11-02\n"
    with pytest.raises(AccessError, match="the column 'controlled_from' twice"):
        read_owners(text.encode(), today=TODAY)


def test_a_row_that_names_the_owner_does_not_make_up_for_one_that_does_not() -> None:
    owners = table("acme,Acme Holdings,JP,,register,2026-11-03", "acme,Other,,,a rumour,2026-11-03")
    assert owners.doubt("acme", TODAY, 365) == "no_owner"
