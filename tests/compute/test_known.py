"""One figure from the log and the facts: nothing lowers it, and what is unknown stays open."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mythos.compute.figure import ComputeFigure, power
from mythos.compute.known import KnownCompute
from mythos.compute.lineage import Graph
from mythos.compute.stated import StatedCompute
from mythos.regimes import Counts

from .family import Family, weights


def known(family, name, *stated):
    statements = [StatedCompute.of(weights(about), facts) for about, facts in stated]
    return KnownCompute.of(Graph.of(family.envelopes), weights(name), statements)


def figure(family, name, **facts):
    result = known(family, name, (name, facts)).figure
    return result.flop, result.source, result.complete


def adapted():
    return Family().spent("tuned", 10).made("tuned", "adapt", "base")


def test_the_source_is_that_of_the_largest_figure():
    family = Family().spent("metered", 100).spent("declared", 100, method="declared")
    assert figure(family, "metered") == (100, "metered", True)
    assert figure(family, "metered", ops="100") == (100, "metered", True)
    assert figure(family, "declared", ops="3") == (100, "declared", True)
    assert figure(family, "metered", flop="101") == (101, "stated", True)
    assert figure(family, "stranger") == (0, "unknown", False)


def test_a_total_is_only_as_reliable_as_its_weakest_part():
    assert figure(adapted().spent("base", 1000, method="declared"), "tuned") == (1010, "declared", True)


def test_a_stated_base_counts_once():
    assert figure(Family(), "m", ops="10", base_ops="1000") == (1010, "stated", True)
    assert figure(Family(), "m", ops="1010", base_ops="1000", mod_ops="10")[0] == 1010
    assert figure(adapted().spent("base", 1000), "tuned", ops="10", base_ops="1000") == (
        1010,
        "metered",
        True,
    )


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        ({}, (10, False)),
        ({"ops": "5"}, (10, False)),
        ({"ops": "10"}, (10, False)),  # that is only the adaptation
        ({"ops": "500"}, (500, True)),
        ({"base_ops": "500"}, (510, True)),
    ],
)
def test_an_unknown_base_is_open_unless_a_stated_total_covers_it(facts, expected):
    flop, _, complete = figure(adapted(), "tuned", **facts)
    assert (flop, complete) == expected
    assert known(adapted(), "tuned", ("tuned", facts)).counted().is_open is not complete


def test_an_incomplete_count_is_a_lower_bound():
    family = Family().spent("m", 100, complete=False)
    assert figure(family, "m") == (100, "metered", False)
    assert figure(family, "m", ops="99") == (100, "metered", False)
    assert figure(family, "m", ops="100") == (100, "stated", True)
    assert figure(Family(), "m", base_ops="7") == (7, "stated", False)


def test_what_was_stated_about_an_ancestor_or_another_copy_is_inherited():
    assert known(adapted(), "tuned", ("base", {"ops": "1000"}), ("tuned", {"ops": "11"})).figure.flop == 1010

    family = Family().made("tokyo", "mark", original="m").made("osaka", "mark", original="m")
    assert known(family, "osaka", ("tokyo", {"ops": "1000"}), ("osaka", {"ops": "1"})).figure.flop == 1000


def test_a_rule_counts_a_stated_base_only_if_it_counts_ancestors():
    stated = known(Family(), "m", ("m", {"ops": "10", "base_ops": "1000"}))
    assert stated.counted().least == 1010
    assert stated.counted(Counts("flop", later_training="counted", ancestors="not_counted")).most == 10


def test_a_false_derivation_that_closes_a_cycle_hides_nothing():
    family = adapted().spent("base", 1000).made("base", "mark", original="tuned")
    assert figure(family, "tuned")[0] == 1010


NAMES = st.sampled_from("abcde")
SIZES = st.integers(0, 1000)


@given(
    edges=st.lists(
        st.tuples(NAMES, NAMES, st.sampled_from(["adapt", "mark", "quantise", "distil"])), max_size=5
    ),
    logged=st.lists(
        st.tuples(NAMES, SIZES, st.sampled_from(["counted", "declared"]), st.booleans()), max_size=6
    ),
    stated=st.lists(st.tuples(NAMES, SIZES, SIZES), max_size=3),
)
def test_the_figure_is_at_least_each_one_that_was_logged_or_stated(edges, logged, stated):
    family = Family()
    for child, parent, kind in edges:
        family.made(child, kind, **{{"mark": "original", "distil": "teacher"}.get(kind, "base"): parent})
    for name, flop, method, complete in logged:
        family.spent(name, flop, method=method, complete=complete)

    lineage = {"a"}
    for _ in edges:
        lineage |= {parent for child, parent, _ in edges if child in lineage}
    largest = [max((flop for about, flop, *_ in logged if about == name), default=0) for name in lineage]
    totals = [own + base for name, own, base in stated if name in lineage]

    statements = [(name, {"ops": str(own), "base_ops": str(base)}) for name, own, base in stated]
    result = known(family, "a", *statements)
    assert result.figure.flop >= max(sum(largest), *totals, 0)
    assert result.counted().most >= result.figure.flop
    if not stated:
        assert result.figure.flop == sum(largest)


def test_a_figure_is_written_for_people_and_read_back():
    written = [power(n) for n in (7, 10**26, 10**26 + 1, 3 * 10**26, 1_614_180_096_000_000_000_000)]
    assert written == ["7", "10²⁶", "1 × 10²⁶", "3 × 10²⁶", "1.61 × 10²¹"]

    metered = ComputeFigure(10**26 + 1, "metered", complete=True)
    assert ComputeFigure.from_dict(metered.to_dict()) == metered
    assert ComputeFigure.from_dict({"operations": "x"}) is None


def test_an_unreadable_statement_about_an_ancestor_leaves_the_total_open():
    graph = Graph.of(adapted().spent("base", 1000).envelopes)
    compute = KnownCompute.of(graph, weights("tuned"), unreadable=[weights("base")])
    assert (compute.figure.complete, compute.counted().is_open) == (False, True)


def test_a_stated_total_includes_what_was_stated_later_about_its_base():
    assert (
        known(adapted(), "tuned", ("tuned", {"ops": "1500"}), ("base", {"ops": "1000"})).figure.flop == 1500
    )


def test_a_total_about_one_parent_does_not_cover_the_other():
    family = Family().spent("m", 1).made("m", "merge", "a", "b")
    assert known(family, "m", ("a", {"ops": "1000"})).counted().is_open


def test_a_stated_figure_does_not_erase_logged_recomputation():
    assert known(Family().spent("m", 100, executed=150), "m", ("m", {"ops": "101"})).counted().most == 150


def test_what_was_stated_holds_for_a_copy_of_a_copy():
    family = Family().made("gguf", "quantise", "m").made("tokyo", "mark", original="gguf")
    assert known(family, "m", ("tokyo", {"ops": "1000"})).figure.flop == 1000


def test_weights_with_a_second_parent_are_no_copy_of_the_first():
    family = Family().made("m", "quantise", "a").made("m", "merge", "b")

    assert Graph.of(family.envelopes).original(weights("m")) == weights("m")
    assert known(family, "a", ("m", {"ops": "1000"})).figure.source == "unknown"


def test_totals_about_both_parents_cover_both():
    family = Family().spent("m", 1).made("m", "merge", "a", "b")
    compute = known(family, "m", ("a", {"ops": "1000"}), ("b", {"ops": "20"}))
    assert compute.figure == ComputeFigure(1021, "stated", complete=True)


def test_of_two_totals_about_one_model_the_larger_counts_in_either_order():
    small, large = ("m", {"ops": "10"}), ("m", {"ops": "1000"})
    assert known(Family(), "m", small, large).figure.flop == 1000
    assert known(Family(), "m", large, small).figure.flop == 1000


def test_a_stored_figure_needs_a_known_source_and_is_complete_only_if_it_says_true():
    stored = ComputeFigure(7, "declared", complete=True).to_dict()

    assert ComputeFigure.from_dict(stored | {"source": "guessed"}) is None
    assert ComputeFigure.from_dict(stored | {"complete": "no"}) == ComputeFigure(7, "declared", False)
