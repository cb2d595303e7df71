"""What a dossier takes from attached documents and ancestors, and what it exports of a model's facts."""

import json

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from tests.dossier.conftest import WEIGHTS, Story, digest
from tests.dossier.unsigned import Verified

from mythos.compute.figure import ComputeFigure
from mythos.dossier.build import Capture, find
from mythos.dossier.compute import DossierCompute, about_ancestors
from mythos.dossier.standards import cyclonedx, oms_key
from mythos.errors import InputError, MalformedError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.statement import Subject


@pytest.mark.parametrize(
    ("is_logged_whole", "judged", "expected", "sentence"),
    [
        (False, (99, True), (100, "metered", False), "at-least"),
        (False, (100, False), (100, "metered", False), "at-least"),
        (False, (100, True), (100, "stated", True), "total"),
        (True, (100, True), (100, "metered", True), "total"),
        (True, (101, False), (101, "stated", False), "dossier-differs"),
    ],
)
def test_a_document_only_raises_or_completes_the_logged_figure(is_logged_whole, judged, expected, sentence):
    log = Verified()
    documents = {"broken": b"{"}
    for name, (flop, complete) in {
        "earlier": (judged[0], False),
        "larger": judged,
        "smaller": (1, True),
    }.items():
        documents[name] = json.dumps({"compute": ComputeFigure(flop, "metered", complete).to_dict()}).encode()
    for name in ("absent", *documents, "absent"):
        log.determination(document=name)

    logged = DossierCompute(ComputeFigure(100, "metered", is_logged_whole))
    compute = logged.with_documents(log.acts[1:], documents)
    assert compute.figure == ComputeFigure(*expected)
    assert compute.sentence(log.acts[1:]).key == sentence
    assert logged.sentence(log.acts[1:]).key == "dossier-logged"


@pytest.mark.parametrize(
    ("rule", "outcome", "sentence"),
    [
        ("US-CA-SB53", "below_threshold", "dossier-stated"),
        ("US-CA-SB53", "out_of_scope", "dossier-perhaps"),
        ("JP-FEFTA-INFORM", "applies", "dossier-perhaps"),
    ],
)
def test_a_figure_was_surely_stated_only_if_a_threshold_of_compute_was_decided(rule, outcome, sentence):
    log = Verified()
    log.determination(instruments=[{"id": rule, "outcome": outcome, "cite": "s.1"}])
    assert DossierCompute().sentence(log.acts[1:]).key == sentence


def test_a_figure_that_cannot_be_read_leaves_the_total_open():
    log = Verified()
    log.compute(modelFlop="7")
    log.compute(modelFlop="9", uncertaintyPercent="some")
    assert log.passport().compute.figure == ComputeFigure(7, "declared", complete=False)


def test_ancestors_are_followed_through_any_number_of_steps_and_siblings_are_left_out():
    story = Story()
    for child, parent in (("grandparent", "first"), ("parent", "grandparent"), ("sibling", "parent")):
        story.derivation(digest(child), digest(parent))
    story.derivation(WEIGHTS, digest("parent"))
    story.add("derivation", "owner", {"parents": 3}, Subject("parent", digest("parent")))
    assert sorted(about_ancestors(dict(enumerate(story.entries)), WEIGHTS)) == [0, 1]


def test_a_seal_names_a_model_only_where_no_identity_does():
    story = Story(name="small")
    story.add("seal", "owner", {"release": 2}, Subject("small", digest("sealed")))
    assert find(story.entries, "small") == find(story.entries, "small 2") == digest("sealed")

    story.identity()
    assert find(story.entries, "small") == WEIGHTS


def test_the_ml_bom_has_the_newest_identity_the_parents_and_the_energy_in_kilowatt_hours():
    log = Verified()
    log.identity()
    log.identity(licence="MIT", source={"title": "disk", "url": "file:///model", "digest": None})
    log.derivation(WEIGHTS, digest("parent"))
    log.compute(energyWattHours="2500")
    log.compute(energyWattHours="much")

    bom = cyclonedx(log.passport(size=40))
    [model] = bom["components"]
    [energy] = model["modelCard"]["considerations"]["environmentalConsiderations"]["energyConsumptions"]
    assert (bom["version"], bom["metadata"]["timestamp"]) == (40, log.now)
    assert (model["licenses"], model.get("externalReferences")) == ([{"license": {"name": "MIT"}}], None)
    assert [parent["hashes"][0]["content"] for parent in model["pedigree"]["ancestors"]] == [
        digest("parent").hex
    ]
    assert energy["activityEnergyCost"] == {"value": 2.5, "unit": "kWh"}


def test_the_ml_bom_names_the_data_that_a_model_was_trained_on():
    log = Verified()
    log.identity()
    log.run(log.dataset())

    [model] = cyclonedx(log.passport())["components"]
    assert model["modelCard"]["modelParameters"]["datasets"] == [
        {"type": "dataset", "name": "FineWeb sample", "description": str(digest("dataset"))}
    ]


@pytest.mark.parametrize(
    ("kind", "version", "cause"),
    [("dossier", 99, "a newer mythos"), ("dossier", "1", "not a dossier"), ("receipt", 1, "not a dossier")],
)
def test_only_a_dossier_of_a_later_format_asks_for_a_newer_release(kind, version, cause):
    with pytest.raises(MalformedError, match=cause):
        Capture.of_file(canonical({"kind": kind, "formatVersion": version}))


def test_a_key_of_another_kind_does_not_sign_a_model(tmp_path):
    path = tmp_path / "oms.pem"
    path.touch(mode=0o600)
    path.write_bytes(
        Ed25519PrivateKey.generate().private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    )

    with pytest.raises(InputError, match="another kind of key"):
        oms_key(path)


def test_an_excerpt_has_the_takedowns_that_name_an_ancestor():
    story = Story()
    for model in ("parent", "stranger"):
        takedown = {"documents": [], "shards": [], "models": [str(digest(model))], "reason": "opt-out"}
        story.add(
            "takedown", "owner", takedown | {"takenDownAt": story.now}, Subject("takedown", digest("page"))
        )
    story.derivation(WEIGHTS, digest("parent"))

    assert sorted(about_ancestors(dict(enumerate(story.entries)), WEIGHTS)) == [0]
