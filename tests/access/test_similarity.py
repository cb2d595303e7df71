"""What each kind of difference between two names costs."""

import pytest

from mythos.access.screening.similarity import Form, score

NAME = "paranama kamatasa"


def form(text, *, unvowelled=False, rewritten=False):
    return Form.of(text, unvowelled=unvowelled, rewritten=rewritten)


def likeness(first, second, *, common=False, cutoff=0):
    """The score, which must not depend on which of the names is the listed one."""
    points, _ = score(first, second, lambda _: common, cutoff)
    assert score(second, first, lambda _: common, cutoff)[0] == points
    return points


def test_a_single_letter_is_not_like_a_name_that_has_it():
    assert likeness(form("k"), form("ka")) == 0


def test_other_word_breaks_cost_four_points_and_half_as_much_again_in_a_rewritten_or_common_name():
    joined = form("paranamakamatasa")

    assert likeness(form(NAME), joined) == 96
    assert likeness(form(NAME, rewritten=True), joined) == 94
    assert likeness(form(NAME), joined, common=True) == 94


@pytest.mark.parametrize(
    ("arabic", "latin", "expected"),
    [("prnm kmtr", "paranama kamatara", 91), ("prn kmt", "parana kamata", 89), ("prnm", "paranama", 85)],
)
def test_a_name_without_vowels_costs_nine_points_and_two_for_each_consonant_below_seven(
    arabic, latin, expected
):
    assert likeness(form(arabic, unvowelled=True), form(latin)) == expected


def test_three_consonants_are_too_few_to_be_compared_alone():
    assert likeness(form("kmt", unvowelled=True), form("kamatasa")) == round(100 * 6 / 11)


@pytest.mark.parametrize(
    ("short", "long", "expected"),
    [
        (NAME, f"{NAME} tututututu", 92),
        (NAME, f"{NAME} tututututu lulu", 88),
        ("ama ki", "ama ki tututututu", 92),
        ("paranami kamatasa", f"{NAME} tututututu", round(92 - 12.5 * 6 / 16)),
        ("paranimi kamatasa", f"{NAME} tututututu", round(92 - 25 * 6 / 16)),
        ("paranama qamatasa", f"{NAME} tututututu", round(92 - 12.5 / 5 * 6 / 16)),
    ],
)
def test_a_name_within_a_longer_one_pays_for_each_omitted_word_and_each_difference(short, long, expected):
    assert likeness(form(short), form(long)) == expected
    assert likeness(form(short), form(long), common=True) == expected - 8


@pytest.mark.parametrize(
    ("short", "long"), [("ma ki", "ma ki tututututu"), ("kamatasa kamatasa", f"{NAME} tututututu")]
)
def test_a_name_is_not_within_another_by_four_letters_or_by_using_a_word_twice(short, long):
    assert likeness(form(short), form(long)) < 70


@pytest.mark.parametrize("other", ["paranama kik", "pirinimi kimitisi", f"{NAME} tututututu"])
def test_a_cutoff_never_changes_whether_a_name_reaches_it(other):
    names = (form(NAME), form(other))
    exact = likeness(*names, common=True)

    assert likeness(*names, common=True, cutoff=exact) == exact
    for cutoff in range(exact + 1, 101):
        assert likeness(*names, common=True, cutoff=cutoff) < cutoff
