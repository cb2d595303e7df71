"""The dossier gives the figure of compute that the approvers judged, or says what it cannot know."""

import json

from mythos.dossier.compute import about_ancestors
from mythos.dossier.verdicts import verdicts
from mythos.evidence.monitor import act_of
from mythos.units import Digest

from .conftest import WEIGHTS

CHILD = Digest.of(b"child")
BELOW = [{"id": "US-EAR-4E091", "outcome": "below_threshold", "cite": "4E091"}]


def answer(passport):
    [verdict] = [verdict for verdict in verdicts(passport) if verdict.question == "compute"]
    return verdict.answer.text("en")


def determined(story, operations, source):
    document = json.dumps(
        {"compute": {"operations": operations, "source": source, "complete": True}}
    ).encode()
    story.determination(document=str(Digest.of(document)), instruments=BELOW)
    return document


def test_a_stated_figure_is_shown_with_its_document_and_admitted_without(story, dossier):
    story.trust()
    story.identity()
    assert answer(dossier(story).passport) == "Nobody has stated it."

    document = determined(story, "3e24", "stated")
    assert (
        answer(dossier(story, document).passport) == "3 × 10²⁴ operations, only stated in the owner's facts."
    )
    assert "One was stated to the approvers" in answer(dossier(story).passport)


def test_a_document_neither_lowers_the_logged_figure_nor_makes_one_metered(story, dossier):
    story.trust()
    story.compute(modelFlop=str(3 * 10**24))
    story.compute(modelFlop="0", method="counted")

    lower = determined(story, "1", "metered")
    assert (
        answer(dossier(story, lower).passport) == "3 × 10²⁴ operations, declared in the log and not measured."
    )

    higher = determined(story, "3e26", "metered")
    assert answer(dossier(story, lower, higher).passport) == (
        "3 × 10²⁶ operations, only stated in the owner's facts. The log itself says 3 × 10²⁴."
    )


def test_derived_weights_inherit_the_figure_in_an_excerpt_too(story, dossier):
    story.trust()
    story.compute(modelFlop=str(3 * 10**26))
    story.derivation(CHILD, WEIGHTS)
    assert answer(dossier(story, weights=CHILD).passport).startswith("At least 3 × 10²⁶ operations")

    ancestors = about_ancestors(dict(enumerate(story.entries)), CHILD)
    assert [act_of(entry) for entry in ancestors.values()] == ["training-compute"]
