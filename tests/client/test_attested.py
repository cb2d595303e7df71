"""A tenant checks before it speaks: a real front with its key in memory, on a simulated processor."""

import asyncio
import time
from dataclasses import replace
from types import SimpleNamespace

import httpx
import pytest
from tests.custody.makers import Guest
from tests.custody.test_hardware import made
from tests.custody.test_platforms import listing
from tests.deployment import memory_deployment
from tests.hub.relayed import relayed
from tests.waiting import EVER

from mythos._base import http_async
from mythos.client import attested
from mythos.client.attested import AttestedConnection
from mythos.client.connection import Requirements
from mythos.errors import MachineError, MythosError
from mythos.home.settings import HomeSettings
from mythos.hub.http import attestation
from mythos.hub.http.attestation import AttestationEndpoint, new_context
from mythos.hub.serving.residency import Residency
from mythos.operations.serve.config import check_backend
from mythos.units import Digest

ASKED = {"model": "m", "messages": [{"role": "user", "content": "a secret"}]}


@pytest.fixture
def front(log, tmp_path, monkeypatch):
    guest = Guest(made("genoa"))
    built = memory_deployment(tmp_path, platform=listing(guest))
    follower = built.approvers["approver-a"].follower
    for module in (attested, attestation):
        monkeypatch.setattr(module, "Instant", SimpleNamespace(now=lambda: built.now))
    context, certificate = new_context()
    attesting = AttestationEndpoint(certificate, guest, follower)
    (tmp_path / "hub").mkdir()
    with relayed(
        tmp_path / "hub",
        settings={
            "log": log.log,
            "tls": context,
            "routes": attesting.routes,
            "residency": Residency(lambda: "JP"),
        },
    ) as hub:
        hub.parts.keeper.state = replace(hub.parts.keeper.state, lease={"grant": str(built.grant)})
        keys = []

        def line(makers=guest.makers, **demands):
            url, wanted = hub.url.replace("http:", "https:"), Requirements(policy=log.policy, **demands)
            return AttestedConnection(url, wanted, follower, lambda proven, _: keys.append(proven), makers)

        def ask(proxy):
            headers = {"authorization": f"Bearer {hub.key}"}
            url = f"{proxy.url}/v1/chat/completions"
            return httpx.post(url, json=ASKED, headers=headers, timeout=EVER, trust_env=False)

        yield SimpleNamespace(**locals())


def test_the_key_is_pinned_and_a_new_one_is_attested_before_the_next_prompt(front, proxied) -> None:
    front.monkeypatch.setattr(http_async, "_IDLE_SECONDS", 0)  # a restart ends the connections too
    with proxied(front.line(countries=("JP",))) as proxy:
        assert (len(front.keys), front.hub.server.got) == (1, [])
        assert front.ask(proxy).status_code == 200
        other, certificate = new_context()  # as after a restart, or with somebody in the middle
        front.context.sni_callback = lambda connection, *_: setattr(connection, "context", other)
        refused = front.ask(proxy)
        assert (refused.status_code, len(front.hub.server.got)) == (502, 1)
        assert "report_data" in refused.text
        front.attesting._certificate = certificate
        assert front.ask(proxy).status_code == 200
    assert (proxy.error, len(proxy.verified), len(front.keys)) == (None, 2, 2)


@pytest.mark.attack("host", "ends a tenant's TLS outside the confidential machine", "report_data")
def test_no_prompt_is_sent_to_a_hub_whose_attestation_fails(front, proxied) -> None:
    def refusal(**changes):
        with pytest.raises(MythosError) as caught, proxied(front.line(**changes)):
            pass
        return caught.value.code

    assert refusal(makers=None) == "unknown_root", "outside tests, the simulated processor is nobody's"
    assert refusal(countries=("DE",)) == "other_country"
    assert refusal(weights=(Digest.of(b"other"),)) == "other_model"
    front.guest.says = {"measurement": b"\1" * 48}
    assert refusal() == "other_measurement"
    front.guest.says, prove = {}, front.guest.prove
    front.guest.prove = lambda about, _nonces, **more: prove(about, ["00" * 32], **more)
    assert refusal() == "stale_nonce"
    front.guest.prove = prove
    certificate, front.attesting._certificate = front.certificate, new_context()[1]
    assert refusal() == "report_data"
    front.attesting._certificate = certificate
    front.built.now = front.built.now.plus(7 * 3600)
    assert refusal() == "stale_head"
    front.built.world.revoke(front.built.grant)
    assert refusal() in {"revoked", "evidence_missing"}
    assert front.hub.server.got == []


def test_fifty_proxies_that_attest_at_once_share_a_few_reports(front) -> None:
    prove = front.guest.prove
    nonces_in_reports = []

    def prove_as_slowly_as_tdx(about, nonces, **more):
        nonces_in_reports.append(len(nonces))
        time.sleep(1)
        return prove(about, nonces, **more)

    async def attest():
        await (await front.line().peer()).close()

    async def attest_together():
        await asyncio.gather(*(attest() for _ in range(50)))

    front.guest.prove = prove_as_slowly_as_tdx
    asyncio.run(attest_together())

    assert len(front.keys) == sum(nonces_in_reports) == 50
    assert len(nonces_in_reports) <= 5


def test_a_hub_that_cannot_attest_now_is_not_said_to_lack_a_setting(front) -> None:
    def fail(*_, **__):
        raise MachineError("the quote service is down", code="no_hardware")

    front.guest.prove = fail
    with pytest.raises(MythosError, match=r"cannot attest now \(no_hardware\).*again") as caught:
        asyncio.run(front.line().peer())
    assert "attested_tls" not in str(caught.value)


@pytest.mark.parametrize(
    "other", [{"upstream": "http://127.0.0.1:1"}, {"ray": "auto"}, {"tls_cert": "a", "tls_key": "b"}]
)
def test_no_key_is_attested_that_others_have_or_behind_which_prompts_leave(other) -> None:
    with pytest.raises(MythosError, match=r"attested_tls in mythos\.toml cannot be used with"):
        check_backend(HomeSettings(attested_tls=True, **other), ())
