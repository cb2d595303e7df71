"""The route that attests a hub's TLS key: which nonces it takes, and what the machine is asked to prove."""

import asyncio
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from tests.estate import WEIGHTS, WHEN, ZERO
from tests.waiting import without_waiting

from mythos.custody.grant import Granted
from mythos.errors import HubError
from mythos.hub import Serving
from mythos.hub.http import attestation
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.units import Digest

NONCE = "ab" * 16
PLATFORMS = {"cpu": SimpleNamespace(gpus=()), "gpu": SimpleNamespace(gpus=("h100",))}


@pytest.fixture
def hub(monkeypatch):
    granted = Mock(Granted, request=SimpleNamespace(hardware=("cpu",)))
    keeper = SimpleNamespace(state=Serving(None, "m", WEIGHTS, "build", {"grant": str(ZERO)}, WHEN))
    machine = Mock(**{"prove.return_value": b"report"})
    follower = SimpleNamespace(latest=lambda: SimpleNamespace(root=SimpleNamespace(platforms=PLATFORMS)))
    endpoint = attestation.AttestationEndpoint(b"certificate", machine, follower)
    [route] = endpoint.routes(SimpleNamespace(keeper=keeper))

    async def status(nonce):
        try:
            return (await route.endpoint(SimpleNamespace(query_params={"nonce": nonce}))).status_code
        except ApiError as error:
            hub.problem = error.problem
            return error.problem.status

    async def together(nonces):
        return await asyncio.gather(*map(status, nonces))

    monkeypatch.setattr(attestation, "check", lambda *_: granted)
    hub = SimpleNamespace(request=granted.request, keeper=keeper, prove=machine.prove)
    hub.ask = lambda *nonces: without_waiting(together(nonces))
    return hub


def test_all_who_wait_share_one_report_and_the_next_has_only_new_nonces(hub):
    assert hub.ask(NONCE, "a" * 31, "a" * 128, "a" * 129, "g" * 32) == [200, 400, 200, 400, 400]
    assert hub.ask("c" * 32) == [200]

    about = {"act": "front", "grant": str(ZERO), "tlsCertificate": str(Digest.of(b"certificate"))}
    assert [call.args for call in hub.prove.call_args_list] == [
        (about, [NONCE, "a" * 128]),
        (about, ["c" * 32]),
    ]


def test_at_most_512_wait_for_a_report(hub):
    assert hub.ask(*[NONCE] * 513) == [200] * 512 + [429]


@pytest.mark.parametrize(("hardware", "gpus"), [(("cpu", "retired"), False), (("cpu", "gpu"), True)])
def test_the_gpus_are_proved_if_any_granted_platform_has_some(hub, hardware, gpus):
    hub.request.hardware = hardware
    hub.ask(NONCE)

    assert hub.prove.call_args.kwargs["gpus"] == gpus


def test_a_hub_that_cannot_attest_says_why_but_names_no_path(hub):
    hub.prove.side_effect = HubError("cannot open /secret")
    assert hub.ask(NONCE) == [503]
    assert "secret" not in hub.problem.message

    hub.request.hardware = ()
    assert hub.ask(NONCE) == [501]

    hub.keeper.state = Problem(503, "The lease ended.", "lease_ended")
    hub.ask(NONCE)
    assert hub.problem == hub.keeper.state
