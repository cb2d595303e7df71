"""The letters of a page are joined into phrases, and headings are assigned to the columns below them."""

import pytest

from mythos.synthesis.layout.headings import named
from mythos.synthesis.layout.phrases import Rules, level, lines_of

NO_RULES = Rules([], [])


def typed(*lines, rules=NO_RULES):
    """Set lines in letters that are 5 points wide and 10 high, and read them as phrases."""
    letters = [
        {"text": text, "x0": 5 * at, "x1": 5 * at + 5, "top": 12 * row, "bottom": 12 * row + 10}
        for row, line in enumerate(lines)
        for at, text in enumerate(line)
    ]
    return lines_of([letter | {"height": 10, "upright": True} for letter in letters], rules)


def texts(lines):
    return [[phrase["text"] for phrase in line] for line in lines]


@pytest.mark.parametrize(
    ("line", "phrases"),
    [
        ("Net sales  12 34", ["Net sales", "12", "34"]),
        ("Cost  1 234  $    56", ["Cost", "1 234", "$ 56"]),
        ("Rate...... 12  %", ["Rate", "12 %"]),
        ("FY2023 FY2024", ["FY2023", "FY2024"]),
    ],
)
def test_gaps_part_cells_but_not_a_figure_from_its_sign_or_thousands(line, phrases):
    assert texts(typed(line)) == [phrases]


@pytest.mark.parametrize(("top", "phrases"), [(0, ["12", "34"]), (20, ["1234"])])
def test_a_drawn_line_parts_only_the_letters_beside_it(top, phrases):
    rules = Rules([], [{"x0": 10, "top": top, "bottom": top + 10}])

    assert texts(typed("1234", rules=rules)) == [phrases]


def test_phrases_are_read_by_place_whatever_their_drawing_order():
    first, second = typed("a  b", "c  d")

    assert texts(level(reversed(first + second))) == [["a", "b"], ["c", "d"]]


def test_a_group_heading_covers_one_cycle_of_the_headings_below_it():
    *headings, figures = typed(
        "          2023        2024",
        "Shop    In   Out    In   Out",
        "Elm     12   345    67   890",
    )

    names, _ = named(headings, figures, NO_RULES)

    assert names == ["Shop", "2023 In", "2023 Out", "2024 In", "2024 Out"]


@pytest.mark.parametrize(
    ("heading", "underlined", "covered"),
    [
        ("             Net", None, "AB"),
        ("                  Net", None, "B"),
        ("             Net of returns", None, "ABC"),
        ("                  Net of returns", None, "BC"),
        ("        Net", (35, 110), "AB"),
        ("        Net", (0, 110), "A"),
        ("        Net       Gross", (35, 160), "A"),
    ],
)
def test_a_heading_covers_the_columns_that_it_is_centred_or_underlined_over(heading, underlined, covered):
    *headings, figures = typed(
        heading,
        "Shop     A         B         C",
        "Elm     123       456       789",
    )
    rules = NO_RULES
    if underlined:
        left, right = underlined
        rules = Rules([{"x0": left, "x1": right, "top": 11, "bottom": 11}], [])

    names, _ = named(headings, figures, rules)

    assert "".join(name[-1] for name in names if "Net" in name) == covered


def test_a_heading_without_figures_keeps_its_column():
    *headings, figures = typed("Shop    In    Lost    Out", "Elm     12            345")
    assert named(headings, figures, NO_RULES)[0] == ["Shop", "In", "Lost", "Out"]


def test_the_numbers_of_columns_are_no_part_of_their_names():
    *headings, figures = typed(
        "Shop    In    Lost    Out", " 1       2     3       4", "Elm     12     78     345"
    )
    assert named(headings, figures, NO_RULES)[0] == ["Shop", "In", "Lost", "Out"]
