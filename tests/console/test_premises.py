"""Each sentence about a guarantee is tested on a hub where it would be false."""

from dataclasses import replace

import pytest
from tests.estate import POLICY_TEXT, WEIGHTS, WHEN
from tests.hub.relayed import relayed

from mythos.console import console
from mythos.console.confidentiality import what_is_kept, who_reads_weights
from mythos.hub import Serving
from mythos.hub.protocol.errors import Problem
from mythos.hub.serving.residency import Residency
from mythos.hub.storage.retention import Retention
from mythos.units import Instant

OPEN = Serving(None, "model", WEIGHTS, "build", {"grant": "sha256:ab"}, WHEN)
CLOSED = Problem(503, "The lease ended.", "lease_ended")


def english(phrases):
    assert all(phrase.text("ja") for phrase in phrases)
    return " ".join(phrase.text("en") for phrase in phrases)


@pytest.mark.parametrize(
    ("retention", "state", "true", "false"),
    [
        (Retention(7), OPEN, "up to 7 days. The host's administrator can read", "auditor"),
        (Retention(30), replace(OPEN, retention_days=3), "up to 3 days", "30"),
        (Retention(7, tenants={"acme": (0, 1)}), OPEN, "up to one day", "7"),
        (Retention(0), OPEN, "only salted digests", "days"),
        (Retention(7, audited=True), OPEN, "An auditor may read", "digests"),
        (Retention(7), replace(OPEN, attested=True), "depends on the approved image", "prompts. "),
        (Retention(7), replace(OPEN, lease={"sealed": False}), "Another server also receives", "digests"),
        (Retention(30, least=10), OPEN, "cannot answer you", "days"),
        (Retention(7), CLOSED, "cannot say how long", "days"),
    ],
)
def test_what_is_kept_follows_settings_tenant_and_grant(retention, state, true, false):
    said = english(what_is_kept(Residency(retention=retention), state, "acme"))
    assert true in said
    assert false not in said


def test_who_reads_the_weights_follows_the_grant():
    assert "the host's administrator can read the weights" in english(who_reads_weights(OPEN))
    assert "administrator" not in english(who_reads_weights(replace(OPEN, attested=True)))
    assert who_reads_weights(replace(OPEN, lease={"sealed": False})) == []


def test_the_pages_of_a_running_hub_state_its_retention(tmp_path):
    residency = Residency(retention=Retention(7, tenants={"acme": (0, 5)}))
    with relayed(
        tmp_path, settings={"console": console(POLICY_TEXT.encode()), "residency": residency}
    ) as hub:
        other = {"authorization": f"Bearer {hub.store.add_key('other', 'use', Instant.now())}"}
        for path in ("/", "/console/chat"):
            assert "up to 5 days" in hub.client.get(path).text
            assert "up to 7 days" in hub.client.get(path, headers=other).text
        assert "days" not in hub.client.get("/", headers={"authorization": ""}).text
