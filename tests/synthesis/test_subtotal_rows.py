"""Which rows of a table sum or average others, by their figures, labels and indents."""

import pytest

from mythos.synthesis.tables.sums import ALL, Row, exceeds_total, named_sums, sums_among


def table(text):
    """Read rows such as `North 12 7; Kobe<North 5 3`, where `<` names the label that a row is indented under."""
    rows = []
    for number, line in enumerate(text.split("; "), 1):
        labels, *figures = line.split()
        label, _, whole = labels.replace("_", " ").partition("<")
        rows.append(Row(number, [label], [float(figure) for figure in figures], whole))
    return rows


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("North 3579 1357; a 1234 1111; b 2345 246; c 17 9", {1: "2-3"}),
        ("a 1234 1111; b 2345 246; North 3579 1357; c 17 9", {3: "1-2"}),
        ("North 3578 1357; a 1234 1111; b 2345 246; c 17 9", {1: "2-3"}),
        ("North 3582 1359; a 1234 1111; b 2345 246; c 17 9", {}),
        ("a 3579 1357; b 3579 1357; c 17 9", {}),
        ("North 357; a 123; b 234", {}),
        ("Total 357; a 123; b 234", {1: "2-3"}),
        ("札幌 357; 札幌北 123; 札幌南 234", {1: "2-3"}),
        ("札幌 357; 札幌北 123; 函館 234", {}),
        ("奈良県 357; 天理市 123; 吉野町 234", {1: "2-3"}),
        ("天理市 357; 奈良市 123; 北区 234", {}),
        ("North 9; a<North 4; b<North 5; c 2", {1: "2-3"}),
        ("North 9; a<North 4; b<North 2; c 2", {}),
        ("Total 698; 奈良県 357; 天理市 123; 吉野町 234; 三重県 341; 津市 111; 伊勢市 230", {1: "2-7", 2: "3-4", 5: "6-7"}),
        ("a 1; b 9; Average 5", {3: ALL}),
        ("a 1; b 9; Average 10", {}),
        ("a 1; b 9; Average_pay 5", {}),
        ("Good 1; Poor 9; Average 5", {}),
        ("a 1; Average 1", {}),
        ("全国 20; a 1; b 9", {1: ALL}),
        ("World 20; Japan 1; France 9", {1: ALL}),
    ],
)  # fmt: skip
def test_a_row_is_a_sum_if_enough_digits_agree_or_its_label_says_so_too(text, expected):
    assert sums_among(table(text), by_label=False) == expected


@pytest.mark.parametrize(
    ("label", "is_total"), [("Subtotal", True), ("合計", True), ("Year_to_date", True), ("時計", False), ("Totally", False)]
)  # fmt: skip
def test_a_label_alone_marks_a_total_only_where_labels_are_trusted(label, is_total):
    rows = table(f"a 1; b 2; {label} 7")

    assert sums_among(rows, by_label=True) == ({3: ALL} if is_total else {})
    assert sums_among(rows, by_label=False) == {}


def test_a_table_of_nothing_but_totals_has_none():
    assert sums_among(table("Total_pay 1; Total_rent 2"), by_label=True) == {}


def test_a_sum_gives_its_parts_the_label_that_they_do_not_share():
    rows = [Row(1, ["2024", "Kobe"], []), Row(2, ["2024", "east"], []), Row(3, ["2024", "west"], [])]

    assert named_sums(rows, {1: "2-3", 3: ALL}) == [(2, 3, "Kobe")]


@pytest.mark.parametrize(
    ("text", "sums", "exceeds"),
    [
        ("Total 100; a 60; b 42", [1], False),
        ("Total 100; a 60; b 43", [1], True),
        ("Total 100; a 60; b 43", [1, 3], False),
        ("Total 100; a 60; b 43", [], False),
        ("North 100; a 60; b 60", [1], False),
        ("North 100; a 99; b 99", [1], True),
        ("North 9; a<North 4", [], True),
        ("奈良県 9; 天理市 4; 三重県 5; 津市 1", [1], True),
    ],
)
def test_rows_that_exceed_their_total_show_that_a_sum_was_missed(text, sums, exceeds):
    assert exceeds_total(table(text), sums) is exceeds
