"""Which statements of a log belong to a model, also when their subject is something else."""

import pytest
from tests.dossier.conftest import WEIGHTS, digest
from tests.dossier.unsigned import Verified

from mythos.dossier.relevance import relevant_acts
from mythos.evidence.statement import Subject

ELSEWHERE = Subject("other", digest("other"))


def includes_newest(log):
    return log.acts[-1] in relevant_acts(log.acts, [WEIGHTS])


@pytest.mark.parametrize(("acknowledged", "is_included"), [(1, False), (2, True), (3, True)])
def test_an_acknowledgement_belongs_to_a_model_from_its_first_order_on(acknowledged, is_included):
    log = Verified()
    for models in ("other", str(WEIGHTS), "other"):
        log.directive(f'"{models}"')

    log.add("directive-acknowledgement", "host", {"index": acknowledged}, ELSEWHERE)
    assert includes_newest(log) == is_included


@pytest.mark.parametrize("is_ours", [True, False])
@pytest.mark.parametrize("kind", ["lease", "grant", "decision-root", "takedown"])
def test_a_statement_belongs_to_the_model_whose_grant_hub_or_weights_it_names(kind, is_ours):
    log = Verified()
    ours = (log.grant(), "hub-host", str(WEIGHTS))
    grant, hub, model = ours if is_ours else (str(digest("grant")), "hub-other", str(digest("other")))
    bodies = {
        "lease": {"grant": grant},
        "grant": {"request": {"replaces": grant}},
        "decision-root": {"hub": hub},
        "takedown": {"models": [model]},
    }

    log.add(kind, "host", bodies[kind], ELSEWHERE)
    assert includes_newest(log) == is_ours


@pytest.mark.parametrize(
    ("kind", "distrust", "is_identified", "is_included"),
    [
        ("screening-disposition", "", True, True),
        ("screening-disposition", "not_trusted", True, False),
        ("revocation/v9", "unknown_version", False, True),
        ("revocation/v9", "unknown_version", True, False),
    ],
)
def test_screening_and_unreadable_revocations_may_concern_any_model(
    kind, distrust, is_identified, is_included
):
    log = Verified()
    if is_identified:
        log.add("model-identity", "owner", {"name": "other"}, ELSEWHERE)

    log.distrust = distrust
    log.add(kind, "owner", {}, ELSEWHERE)
    assert includes_newest(log) == is_included


@pytest.mark.parametrize("document", [None, "not base64", "e30="])
def test_an_order_that_cannot_be_read_is_assumed_to_apply(document):
    log = Verified()
    log.directive("other")
    log.amend(document=document)
    assert includes_newest(log)


def test_a_marked_copy_lends_its_original_seals_and_determinations_and_nothing_else():
    log = Verified()
    copy = Subject("copy", digest("copy"))
    log.derivation(copy.digest, WEIGHTS)
    log.amend(kind="mark", parents=[{"weights": str(WEIGHTS), "role": "original"}])
    log.derivation(digest("child"), WEIGHTS)
    for subject in (copy, Subject("child", digest("child"))):
        log.add("seal", "owner", {}, subject)
        log.add("evaluation", "owner", {}, subject)

    original = log.passport()
    assert ([act.index for act in original.of("seal")], original.of("evaluation")) == ([3], [])
    assert (original.marking, original.name) == (None, "")
    assert {"no-seal", "no-evaluation"} & set(original.missing) == {"no-evaluation"}

    marked = log.passport(weights=copy.digest)
    assert (marked.marking.index, marked.name, marked.parents) == (1, "copy", (WEIGHTS,))
    assert marked.missing == ("no-model-identity", "no-determination", "see-original")


@pytest.mark.parametrize(("model", "is_included"), [("grandparent", True), ("sibling", False)])
def test_an_order_about_an_ancestor_belongs_to_a_model_and_one_about_a_sibling_does_not(model, is_included):
    log = Verified()
    log.derivation(digest("parent"), digest("grandparent"))
    log.derivation(digest("sibling"), digest("parent"))
    log.derivation(WEIGHTS, digest("parent"))

    log.directive(f'"{digest(model)}"')
    assert includes_newest(log) == is_included


def test_an_acknowledgement_of_an_earlier_order_still_belongs_to_the_model_after_a_later_one():
    log = Verified()
    log.directive(f'"{WEIGHTS}"')
    log.directive(f'"{WEIGHTS}"')

    log.add("directive-acknowledgement", "host", {"index": 1}, ELSEWHERE)
    assert includes_newest(log)
