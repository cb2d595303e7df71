"""What a file of facts states about compute, and how each ancestor's figure enters a total and a picture."""

from xml.etree import ElementTree

import pytest

from mythos.compute.draw import mermaid, svg
from mythos.compute.figure import ComputeFigure
from mythos.compute.known import KnownCompute
from mythos.compute.lineage import Graph, total
from mythos.compute.modified import modification
from mythos.compute.stated import StatedCompute
from mythos.regimes import Counts
from mythos.regimes.facts import Facts

from .family import Family, weights

OWN_ONLY = Counts("flop", generator_training="not_counted", synthetic_generation="not_counted")


def graph(family):
    return Graph.of(family.envelopes)


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        ({"ops": "10", "flop": "11.2"}, (12, 0, 0, 12)),
        ({"ops": "10", "ops_pretrain": "7", "ops_rl_and_finetune": "6"}, (13, 0, 0, 13)),
        ({"mod_flop": "5", "base_flop": "100"}, (105, 100, 0, 105)),
        ({"ops": "105", "mod_ops": "5", "base_ops": "100"}, (105, 100, 0, 105)),
        ({"ops": "104", "mod_ops": "5", "base_ops": "100"}, (204, 100, 0, 204)),
        ({"ops": "200", "base_ops": "100"}, (300, 100, 0, 300)),
        ({"ops": "10", "gen_ops": "3", "gen_train_ops": "4"}, (17, 0, 7, 17)),
        ({"base_ops": "100", "gen_ops": "3"}, (None, 100, 3, 103)),
    ],
)
def test_the_largest_reading_of_the_facts_counts_and_a_base_counts_once(facts, expected):
    stated = StatedCompute.of(weights("m"), facts)
    assert (stated.total, stated.base, stated.generation, stated.least) == expected


def test_a_stated_generator_counts_only_for_a_rule_that_counts_generators():
    stated = [StatedCompute(weights("m"), 14, generation=4), StatedCompute(weights("stranger"), 900)]
    known = KnownCompute.of(graph(Family()), weights("m"), stated)
    assert (known.counted().least, known.counted(OWN_ONLY).most) == (14, 10)


def test_a_stated_base_does_not_cover_the_models_own_missing_figure():
    family = Family().made("m", "adapt", "base")
    known = KnownCompute.of(graph(family), weights("m"), [StatedCompute(weights("m"), base=50)])
    assert known.figure == ComputeFigure(50, "stated", complete=False)


def test_only_the_later_training_of_a_model_with_a_base_is_a_modification():
    family = Family().spent("m", 10, executed=15).spent("base", 1000).spent("teacher", 500)
    family.made("m", "distil", teacher="teacher")
    assert KnownCompute.of(graph(family), weights("m")).added() is None

    added = KnownCompute.of(graph(family.made("m", "adapt", "base")), weights("m")).added()
    assert (added.least, added.most, added.is_open) == (10, 10, False)


def test_a_modification_states_only_the_figures_that_are_complete():
    family = Family().spent("m", 10).made("m", "adapt", "base").made("n", "adapt", "m")
    assert modification(graph(family), weights("m"), weights("base")).facts.keys() == {"mod_ops", "mod_flop"}
    assert modification(graph(family), weights("n"), weights("m")).facts == {}


@pytest.mark.parametrize(
    ("kind", "role", "way"),
    [
        ("adapt", "reward", "auxiliary_models"),
        ("distil", "adapter", "ancestors"),
        ("distil", "source", "distillation_teacher"),
        ("synthetic", "source", "generator_training"),
    ],
)
def test_a_parents_role_or_else_the_kind_of_derivation_says_how_it_and_its_own_base_count(kind, role, way):
    family = Family().made("m", kind, **{role: "parent"}).made("parent", "adapt", "first")
    ways = graph(family).ways(weights("m"))
    assert ways[weights("parent")] == ways[weights("first")] == {way}


def test_of_equal_figures_the_complete_one_counts_and_each_bound_is_the_largest_of_any():
    family = Family().spent("m", 100, method="formula").spent("m", 100, method="declared")
    family.spent("m", 100, method="hardware").spent("m", 100, complete=False).spent("m", 90, executed=130)
    [part] = total(graph(family), weights("m")).parts
    assert (part.method, part.least, part.most) == ("declared", 100, 130)


def test_a_picture_puts_each_ancestor_above_all_that_were_made_from_it():
    family = Family().spent("last", 200, uncertainty="50").made("last", "merge", "first", "m" * 31)
    lineage = graph(family.made("m" * 31, "adapt", "first").spent("first", 10**21))
    result = total(lineage, weights("last"))

    texts = sorted(
        ElementTree.fromstring(svg(lineage, result)).iterfind("{*}text"), key=lambda text: int(text.get("y"))
    )
    assert [text.text for text in texts if text.text != "base"] == [
        *("first", "1.00e21 FLOP, counted", "counts"),
        *("m" * 29 + "…", "unknown FLOP, unknown", "counts, 0 to unknown"),
        *("last", "200 FLOP, counted", "counts, 100 to 300"),
    ]
    arrows = {line.strip() for line in mermaid(lineage, result).splitlines() if "-->" in line}
    assert arrows == {"n1 -->|base| n0", "n2 -->|base| n0", "n1 -->|base| n2"}


UNLESS_PUBLISHED = Counts("flop", generator_training="unpublished", synthetic_generation="unpublished")
PRIVATE = {"synth_published": False, "gen_published": False}


@pytest.fixture(scope="module")
def synthetic():
    return graph(Family().spent("m", 10).spent("writer", 200).made("m", "synthetic", source="writer"))


@pytest.mark.parametrize(
    ("facts", "bounds", "needs"),
    [
        (PRIVATE | {"gen_ops": "3"}, (213, 213), ()),
        (PRIVATE | {"gen_ops": "3", "synth_share": "0"}, (213, 213), ()),
        (PRIVATE | {"gen_ops": "3", "gen_published": True}, (13, 13), ()),
        (PRIVATE, (210, None), ("gen_ops",)),
        ({"gen_ops": "3", "synth_published": True}, (10, 10), ()),
        ({"gen_ops": "3", "synth_published": False}, (13, 213), ("gen_published",)),
        ({"gen_ops": "3"}, (10, 213), ("gen_published", "synth_published")),
    ],
)
def test_synthetic_data_and_its_generator_count_unless_they_are_published(synthetic, facts, bounds, needs):
    result = total(synthetic, weights("m"), UNLESS_PUBLISHED, Facts(facts))

    assert (result.least, result.most) == bounds
    assert (result.needs, result.complete) == (needs, not needs)
    assert result.parts[-1].method == ("stated" if "gen_ops" in facts else "unknown")


def test_an_incomplete_figure_stays_incomplete_beside_synthetic_data():
    family = Family().spent("m", 10, complete=False).made("m", "synthetic", source="writer")
    assert not total(graph(family), weights("m"), OWN_ONLY).complete


def test_a_diagram_has_one_node_for_each_model_which_says_how_it_counts(synthetic):
    lines = mermaid(synthetic, total(synthetic, weights("m"), UNLESS_PUBLISHED)).splitlines()

    assert [line.strip() for line in lines if ":::" in line] == [
        'n0["m<br/>10 FLOP, counted<br/>counts"]:::counted',
        'n1["writer<br/>200 FLOP, counted<br/>counts unless published"]:::unpublished',
    ]


def numbers(element, *names):
    return [int(element.get(name)) for name in names]


def test_a_picture_centres_a_model_below_its_parents_and_joins_their_boxes():
    lineage = graph(Family().made("m" * 30, "merge", "a", "b"))
    picture = ElementTree.fromstring(svg(lineage, total(lineage, weights("m" * 30))))
    child, left, right = (numbers(box, "x", "y") for box in picture.iterfind("{*}rect"))
    width, height = numbers(picture.find("{*}rect"), "width", "height")
    _, _, page_width, page_height = map(int, picture.get("viewBox").split())

    assert 0 < left[0] < right[0] - width < page_width - 2 * width
    assert 0 < left[1] == right[1] < child[1] - height < page_height - 2 * height
    assert 2 * child[0] == left[0] + right[0]
    assert sorted(numbers(line, "x1", "y1", "x2", "y2") for line in picture.iterfind("{*}line")) == [
        [x + width // 2, y + height, child[0] + width // 2, child[1]] for x, y in (left, right)
    ]

    places = {text.text: numbers(text, "x", "y") for text in picture.iterfind("{*}text")}
    name = places["m" * 30]
    assert child[0] < name[0] < child[0] + width
    assert child[1] < name[1] < child[1] + height
    assert left[1] + height < places["base"][1] < child[1]
    assert f"{weights('a').hex[:12]}…" in places
    assert len(set(map(tuple, places.values()))) == len(places)
