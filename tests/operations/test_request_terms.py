"""A request as its approver judges it: its terms, its override, and the facts that a renewal may lack."""

from types import SimpleNamespace

import pytest
from tests.estate import KEYS, WEIGHTS, WHEN, ZERO, grant_request, key

from mythos.evidence.lineage import MARK, marked_for
from mythos.evidence.predicates import Grant
from mythos.operations import missing_facts, own_law, request_terms, revocation_kinds, thresholds
from mythos.regimes.facts import TERM_PREFIX

HUBS = {KEYS["host"].verify_key.id: "JP", key("osaka").id: "SG"}


def record_with(derivations=(), veto=()):
    logged = [
        (
            SimpleNamespace(statement=SimpleNamespace(subjects=[SimpleNamespace(digest=weights)])),
            SimpleNamespace(kind=kind, description=marked_for(hub)),
        )
        for weights, kind, hub in derivations
    ]
    return SimpleNamespace(
        keys={keyid: SimpleNamespace(country=country) for keyid, country in HUBS.items()},
        verify_keys=[key(name).verify_key for name in ("host", "osaka")],
        successor=lambda listed: listed,
        trust=SimpleNamespace(veto=veto),
        all=lambda _: logged,
    )


def terms_of(request, record, hub="host"):
    figure = SimpleNamespace(source="declared", complete=False)
    facts = request_terms.term_facts(request, record, hub, "Ministry", figure)
    return {name.removeprefix(TERM_PREFIX): value for name, value in facts.items()}


def test_an_export_has_the_terms_of_the_hub_that_is_asked_about():
    request = grant_request(purpose="export:osaka", not_after=WHEN.plus(36 * 3600), withheld=("logprobs",))

    terms = terms_of(request, record_with(), "osaka")

    assert request_terms.hubs_of(request, record_with()) == {"host": "JP", "osaka": "SG"}
    assert (terms["purpose"], terms["hub_country"], terms["days"]) == ("export", "SG", "3/2")
    assert (terms["withholds_reasoning"], terms["withholds_logprobs"]) == (False, True)
    assert (terms["attested"], terms["compute_source"]) == (False, "unknown")


@pytest.mark.parametrize(
    ("required", "may_revoke", "veto", "is_needed"),
    [("Ministry", True, (), True), ("Ministry", False, ("Ministry",), True),
     ("Ministry", False, ("Bank",), False), ("Bank", True, (), False)],
)  # fmt: skip
def test_consent_counts_only_if_it_is_required_and_can_be_taken_back(required, may_revoke, veto, is_needed):
    request = grant_request(required_organisations=(required,), approvers_revoke=may_revoke)

    assert terms_of(request, record_with(veto=veto))["own_consent"] == is_needed


def test_a_watermark_counts_only_for_its_weights_and_its_hub():
    others = [(ZERO, MARK, "host"), (WEIGHTS, "quantise", "host"), (WEIGHTS, MARK, "osaka")]

    assert not terms_of(grant_request(), record_with(others))["watermarked"]
    assert terms_of(grant_request(), record_with([*others, (WEIGHTS, MARK, "host")]))["watermarked"]


@pytest.mark.parametrize(
    ("revoked_at", "facts", "is_renewable"),
    [([], ZERO, True), ([4], ZERO, True), ([4, 6], ZERO, False), ([], WEIGHTS, False)],
)
def test_only_an_unrevoked_grant_on_the_same_facts_excuses_its_renewal(revoked_at, facts, is_renewable):
    logged = (SimpleNamespace(index=5), SimpleNamespace(request=grant_request(), facts=ZERO))
    revocations = [(SimpleNamespace(index=index), None) for index in revoked_at]
    record = SimpleNamespace(act=lambda *_: logged, revocations=lambda _: revocations)

    assert bool(missing_facts._renewable_determination(ZERO, facts, record)) == is_renewable


@pytest.mark.parametrize(
    ("act", "index", "counts"),
    [("derivation", 6, True), ("training-compute", 6, True), ("determination", 6, True),
     ("derivation", 5, False), (Grant.NAME, 6, False)],
)  # fmt: skip
def test_only_figures_after_the_approval_can_cross_a_threshold(act, index, counts):
    acts = {ZERO: SimpleNamespace(act="seal", index=1), WEIGHTS: SimpleNamespace(act=act, index=index)}

    assert thresholds._has_later_figures(SimpleNamespace(acts=acts), 5) == counts


@pytest.mark.parametrize(
    ("approving", "required", "is_binding"),
    [
        ("AB", (), True),
        ("ABC", (), False),
        ("ABC", ("A",), True),
        ("ABC", ("B",), False),
        ("BC", ("A",), False),
    ],
)
def test_a_revocation_binds_if_the_lease_cannot_do_without_the_organisation(approving, required, is_binding):
    record = SimpleNamespace(trust=SimpleNamespace(organisations_with=lambda _: set(approving)))

    assert (
        revocation_kinds.will_need("A", grant_request(required_organisations=required), record) == is_binding
    )


@pytest.mark.parametrize(
    ("findings", "embargoes", "is_covered"),
    [
        ({}, [], True),
        ({}, ["KP"], False),
        ({"applying": ["bar", "duty"]}, [], True),
        ({"applying": ["bar", "new-bar"]}, [], False),
        ({"needs": ["ops", "origin"]}, [], True),
        ({"needs": ["ops", "foss"]}, [], False),
        ({"review": ["bar", "duty"]}, [], False),
    ],
)
def test_an_override_covers_only_what_the_owner_saw_and_no_embargo(
    monkeypatch, findings, embargoes, is_covered
):
    seen = {"barred": True, "applying": ["bar"], "needs": ["ops"], "unstated": ["origin"], "review": ["bar"]}
    own = SimpleNamespace(**seen | findings, embargoes=embargoes, instruments=[], pack_digest=ZERO)
    law = dict.fromkeys(("bar", "new-bar"), SimpleNamespace(bars_when=["applies"]))
    law["duty"] = SimpleNamespace(bars_when=[])
    monkeypatch.setattr(own_law, "Verdict", SimpleNamespace(of=lambda determination: determination))
    monkeypatch.setattr(own_law, "route_objection", lambda _: ("barred", "it is barred"))
    monkeypatch.setattr(own_law, "is_named_override", bool)

    def refusal(override):
        return own_law._refusal(
            grant_request(override=override), own, SimpleNamespace(**seen), law, sent=True
        )

    assert (refusal("named") is None) == is_covered
    assert refusal(None).code == "barred"
