"""The stages of a pod's front, as a process on a simulated processor. Its cell never answers."""

import json
import shutil
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import httpx
import pytest
from tests import deployment
from tests.client.conftest import log  # noqa: F401 (a fixture)
from tests.custody import makers
from tests.custody.test_platforms import TOKYO
from tests.estate import KEYS, grant_request, signed
from tests.pod.pods import RECIPE
from tests.pod.test_hub import Pod, web_server
from tests.pod.test_joining import (
    stack,  # noqa: F401 (a fixture)
    start_attester,
)
from tests.waiting import EVER, wait_until

from mythos.custody.hardware import snp
from mythos.evidence import predicates
from mythos.evidence.estate import Holder, next_root, policy_text, with_platform
from mythos.evidence.note import VerifyKey
from mythos.home.layout import Home
from mythos.operations.pod.custodian import CELL
from mythos.operations.pod.write import HOME, SEALED, MeasuredValues
from mythos.units import Digest, Instant

pytestmark = pytest.mark.long
LISTED = predicates.Pod(Digest.of(b"init-data"), "tokyo", "JP", (), RECIPE.digest)


@pytest.fixture
def guest(monkeypatch):
    """A machine whose maker the approvers believe."""
    monkeypatch.setattr(makers, "NOW", datetime.now(UTC))  # Its certificates begin then.
    amd = makers.Amd()
    amd.lists = [amd.root.revoke(until=datetime(9000, 1, 1, tzinfo=UTC))]

    guest = makers.Guest(amd, says={"host_data": LISTED.init_data.value})
    monkeypatch.setattr(snp, "ROOTS", guest.makers.amd)
    return guest


def test_a_front_names_its_needs_closes_its_pages_and_repairs_its_copy(log, stack, guest, monkeypatch):  # noqa: F811
    def publish(root, *signers):
        [place] = log.client.append([signed(root, by=("root", "approver-a", "approver-b", *signers))])
        log.client.wait(place.index + 1)

    def page(path):
        return httpx.get(f"http://127.0.0.1:{pod.port - 1}{path}", timeout=EVER, trust_env=False).json()

    pod = Pod(Path.cwd(), stack)
    stack.callback(shutil.rmtree, Home(pod.root / HOME / ".mythos").runtime, ignore_errors=True)
    Path("model").mkdir()
    Path("model/config.json").write_text("{}")
    monkeypatch.setattr(deployment, "ROUTE", (predicates.Leg("US", "JP", "weights"),))
    estate = stack.enter_context(deployment.served_deployment(log, pod.root / "model", pod.root))
    files = stack.enter_context(web_server(estate.sealed))
    start_attester(stack, guest)
    CELL.unlink()

    # The approver who is asked first is away.
    root = estate.view.update().root
    approvers = {"approver-c": f"unix:{pod.root}/away.sock"} | estate.approvers
    releases = json.dumps([f"{name}={address}" for name, address in approvers.items()])
    settings = f'log = "{log.log}"\nreleases = {releases}\nport = {pod.port}\n'
    measured = MeasuredValues("tokyo", "JP", str(KEYS["host"].verify_key), files, policy_text(root), settings)
    front = pod.start({"command": ["mythos", "pod", "front", measured.encode(), f"--grant={estate.name}"]})
    assert "cells" in pod.reach(front, "custodian", "machine")["message"]

    CELL.touch()
    pod.reach(front, "platform", "other_measurement")
    platform = guest.processor.platform(
        images=(makers.IMAGE | {"hostData": LISTED.init_data.hex},),
        machines=(predicates.InspectedMachine(guest.processor.chip.hex(), inspection=TOKYO),),
        pods=(LISTED,),
        allowed=("guest-policy-unchecked",),
    )
    root = with_platform(root, "vault", platform, version=2, now=Instant.now())
    publish(root)

    pod.reach(front, "unlisted", "not_trusted")
    card = f"/card?nonce={'0' * 64}"
    key = page(card)["key"]
    holder = Holder(VerifyKey.parse(key), "Hub KK", None, "JP")
    publish(next_root(root, holder, ["host", "hub"], version=3, now=Instant.now()), "host")

    pod.reach(front, "grant", "no_grant")
    assert page(card)["stage"] == page("/evidence")["stage"] == "grant"

    hub = predicates.HubIdentity("tokyo", key, "Hub KK", "JP")
    monkeypatch.setattr(deployment, "grant_request", lambda **terms: replace(grant_request(**terms), hub=hub))
    estate.grant(version=3, release=1, hardware=("vault",), recipe=RECIPE)
    pod.reach(front, "closed")

    # After each failed opening, the front checks its copy and tries again.
    [copy] = SEALED.glob("*.sealed")
    copy.unlink()
    wait_until(copy.exists)
