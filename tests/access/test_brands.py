"""A name that contains a listed one makes a case, and METI's list is read as it is published."""

import csv
import io
import random

import pytest

pytest.importorskip("rapidfuzz", reason="extra missing: pip install 'mythos-hub[screening]'")

from tests.access.lists import read_list
from tests.access.test_screening import found, listed

from mythos.access.screening.brands import BrandIndex
from mythos.access.screening.match import Screen
from mythos.errors import AccessError


@pytest.mark.parametrize(
    ("name", "asked"),
    [
        ("Zentrovix", "Zentrovix Japan K.K."),
        ("Zentrovix", "Zentrovix-Japan G.K."),
        ("Zentrovix", "ＺＥＮＴＲＯＶＩＸ日本株式会社"),
        ("Zentrovix", "Zentrovix Drone Store of Nagano Co., Ltd."),
        ("QZX", "Nippon QZX Inc."),
        ("Example Radar Institute (QZXR)", "QZXR Singapore Pte. Ltd."),
        ("Qorvanta Technology Company", "Qorvanta"),
        ("Hangzhou Qorvanta Microwave Co., Ltd.", "Qorvanta Hong Kong Limited"),
        ("Qorvanta 360 Technology Co. Ltd", "Qorvanta 360"),
        ("Falcon Trading LLC", "Falcon Japan K.K."),
        ("Falcon Microwave Amplifiers Ltd.", "Falcon Nagano K.K."),
        ("Qorvanta Microwave Amplifiers Ltd.", "Qorvanta Tomakomai K.K."),
        ("Qorvanta Lubrikants", "Qorvanta Hong Kong Ltd."),
        ("QZX", "QZX San Diego Inc."),
        ("Bristol Microwave Amplifiers Ltd.", "Bristol Japan K.K."),
        ("Falcon Microwave Amplifiers Ltd.", "Falcon Japan K.K."),
        ("Heron Memory Technologies Co., Ltd.", "Heron Memory Tech"),
        ("Blue Heron Foods", "Blue Heron Foods Regional Procurement and Support Office Ltd."),
        ("青鷺精密機械有限公司", "青鷺精密機械販売株式会社"),
        ("青鷺重工第713研究所", "青鷺重工第７１３研究所附属精密機械販売中心"),
        ("青鷺有限公司", "青鷺日本株式会社"),
    ],
)
def test_a_listed_name_inside_another_makes_a_case(name, asked):
    assert found(listed(name, "Tomas Lindqvist"), asked) == ["0"]


@pytest.mark.parametrize(
    ("name", "asked"),
    [
        ("Falcon Trading LLC", "Falcon Energy Inc."),
        ("OOO Gas", "Tokyo Gas Co., Ltd."),
        ("2024株式会社", "青鷺2024精密機械販売株式会社"),
        ("QZX", "QZX Therapeutics Inc."),
        ("Example Works (JAPAN)", "Japan Tokyo K.K."),
        ("Zentrovix", "Maria Zentrovix"),
    ],
)
def test_an_ordinary_word_or_a_person_s_name_makes_none(name, asked):
    assert found(listed(name), asked) == []


def test_a_group_s_brand_is_found_in_any_line_of_business():
    group = listed("Qorvanta Technologies Co., Ltd.", "Qorvanta Software Ltd.")
    assert found(group, "Qorvanta Automotive Parts G.K.") == ["0", "1"]


def test_no_place_or_legal_form_hides_any_listed_name():
    rng = random.Random(66)
    syllables = ["qor", "van", "zen", "tro", "vix", "dal", "mek", "sur", "hik", "lon"]
    brands = sorted({"".join(rng.sample(syllables, 3)).title() for _ in range(60)})
    shapes = ["{}", "{} Ltd.", "{} Technology Co., Ltd.", "Shenzhen {} Electronics Limited", "OOO {}"]
    screen = Screen(listed(*(rng.choice(shapes).format(brand) for brand in brands)))

    for number, brand in enumerate(brands):
        place = rng.choice(["Japan", "(Japan)", "Asia Pacific", "United Arab Emirates", "Deutschland"])
        form = rng.choice(["K.K.", "Co.,Ltd.", "GmbH & Co. KG", "Pte. Ltd.", "合同会社", ""])
        assert str(number) in [hit.entry.id for hit in screen.search(f"{brand} {place} {form}")]


METI = [
    ["No.", "国名、地域名\nCountry or Region", "企業名､組織名\nCompany or Organization", "別名\nAlso Known As", "懸念区分\nType of WMD"],
    [1, "中国\nChina", "Example Orbital Research Centre\n（青鷺軌道研究所）", "・Quartzfield Bureau \n・Northgate Marine\n(北門海運会社)", "M"],
    [2, "ロシア\nRussia", "Redwater Precision\nInstrument Works", "・Larkspur Valley\nMetals Group・Second Machinery Agency", "N"],
    [3, "イラン\nIran", "Third Example Works", " ", "N"],
]  # fmt: skip


def as_csv(rows, encoding="utf-8", delimiter=","):
    text = io.StringIO()
    csv.writer(text, delimiter=delimiter).writerows(rows)
    return text.getvalue().encode(encoding)


def as_workbook(rows):
    workbook = pytest.importorskip("openpyxl").Workbook()
    for row in rows:
        workbook.active.append(row)
    workbook.save(file := io.BytesIO())
    return file.getvalue()


@pytest.mark.parametrize(
    "save",
    [
        as_workbook,
        as_csv,
        lambda rows: as_csv(rows, "cp932"),
        lambda rows: as_csv(rows, "utf-16", "\t"),
        lambda rows: as_csv([["外国ユーザーリスト"], *rows[:2], rows[0], *rows[2:]]),
    ],
)
def test_the_end_user_list_is_read_as_published_or_saved(save):
    watchlist = read_list(save(METI))
    first, second, third = watchlist.entries
    assert watchlist.warnings == ()
    assert first.countries == ("China",)
    assert set(first.names) == {
        "Example Orbital Research Centre", "青鷺軌道研究所", "Quartzfield Bureau", "Northgate Marine", "北門海運会社",
    }  # fmt: skip
    assert second.names[0] == "Redwater Precision Instrument Works"
    assert {"Larkspur Valley Metals Group", "Second Machinery Agency"} <= set(second.names)
    assert third.names == ("Third Example Works",)


@pytest.mark.parametrize(
    ("data", "says"),
    [
        (lambda: as_csv([*METI[:2], METI[3]]), "does not continue the numbers"),
        (lambda: as_csv([*METI[:2], [2, "Iran"]]), "too few cells"),
        (lambda: as_csv([*METI[:2], [2, "Iran", "", "", ""]]), "has no name"),
        (lambda: as_workbook([["id", "source", "name"], [1, "S", "A B"]]), "not METI's End User List"),
        (lambda: as_workbook(METI)[:2000], "not METI's End User List"),
        (lambda: as_workbook([*METI, {"XFD": "a note"}]), "not METI's End User List"),
        (lambda: b"%PDF-1.7", "as a workbook too"),
    ],
)
def test_an_end_user_list_that_cannot_be_read_whole_is_refused(data, says):
    with pytest.raises(AccessError, match=says):
        read_list(data())


@pytest.mark.parametrize("title", ["alt_names", "Aliases", "Also known as", "別名", "Other names"])
@pytest.mark.parametrize(
    "cell", ["・A One\n・B Two", "A One\r\nB Two", "• A One • B Two", "A One | B Two", "- A One\n- B Two"]
)
def test_aliases_in_a_list_made_by_hand_are_told_apart(title, cell):
    [entry] = read_list(as_csv([["id", "source", "name", title], [1, "S", "Main Name", cell]])).entries
    assert entry.names == ("Main Name", "A One", "B Two")


def test_a_dot_between_kana_parts_no_names():
    [entry] = read_list(
        as_csv([["id", "source", "name", "alt_names"], [1, "S", "A B", "・アル・カイダ"]])
    ).entries
    assert entry.names == ("A B", "アル・カイダ")


@pytest.mark.parametrize(
    ("name", "asked", "scores"),
    [
        ("Example Radar Institute (Зентровикс)", "Zentroviks Singapore Pte. Ltd.", [92]),
        ("Example Radar Institute (青鷺精密)", "青鷺精密日本株式会社", [92]),
        ("Example Radar Institute (Formerly)", "Formerly Ltd.", []),
    ],
)
def test_a_bracket_in_another_script_holds_a_brand_and_a_note_does_not(name, asked, scores):
    assert [hit.score for hit in Screen(listed(name)).search(asked)] == scores


@pytest.mark.parametrize(
    ("name", "asked", "scores"),
    [
        ("青鷺", "青鷺日本", [92]),
        ("青鷺精密", "青鷺精密販売", [86]),
        ("青鷺精密", "青鷺精密株式会社", [86]),
        ("青鷺精", "青鷺精販売", []),
        ("Zentrovix", "Zentrovix販売株式会社", [86]),
    ],
)
def test_among_ideographs_a_brand_needs_four_letters_or_a_place_beside_it(name, asked, scores):
    brands = BrandIndex()
    brands.add(0, name, name)

    assert sorted({hit.score for hit in brands.search(asked)}) == scores


def test_a_workbook_that_unpacks_to_too_much_is_refused(monkeypatch):
    monkeypatch.setattr("mythos.access.screening.meti_list._MAX_UNPACKED", 1000)

    with pytest.raises(AccessError):
        read_list(as_workbook(METI))
