"""The stages of a pod's front. Its hardware, disk, network and hub stand in."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock, MagicMock, Mock

import pytest
from tests.estate import KEYS, ZERO

from mythos.errors import (
    AttestationError,
    CustodyError,
    GrantError,
    MachineError,
    NetworkError,
    NotTrustedError,
)
from mythos.home.layout import Home
from mythos.home.settings import HomeSettings
from mythos.operations.pod import front, manage

KEY = KEYS["host"].verify_key
OUTSIDE = (
    "Attester", "follower", "SavedHome", "SealedState", "OperatorIdentity", "MakersFiles", "SealedCopy", "CELL",
    "threading", "time", "signal", "platforms", "valid_grants", "pair_keys", "hub_settings", "check_backend",
    "serve_hub", "Peer",
)  # fmt: skip


@pytest.fixture
def pod(tmp_path, monkeypatch):
    """A pod that tries each stage once. `stages` has the number of public pages at each."""

    def wait(stage, step):
        stages[stage] = len(status.pages)
        return step()

    def start(grant="model", releases=()):
        measured = Mock(hub="tokyo", country="JP", operator=str(KEY))
        front._Front(measured, grant, Home(tmp_path), None, status).run(HomeSettings(releases=releases))

    for name in OUTSIDE:
        monkeypatch.setattr(front, name, Mock())
    front.SavedHome().open.return_value = KEYS["host"]
    front.SavedHome().saving = MagicMock()
    front.follower().update().keys = {KEY.id}
    front.platforms.with_pods.return_value = {"platform": SimpleNamespace(gpus=1)}
    front.valid_grants.return_value = {"grant": ZERO}
    front.time.monotonic.return_value = 0

    stages = {}
    status = SimpleNamespace(wait=wait, pages={}, warnings={}, say=Mock(), count=None)
    return SimpleNamespace(start=start, stages=stages, status=status)


def test_a_pod_closes_its_public_pages_and_saves_before_it_serves_with_attested_tls(pod):
    pod.start()

    assert list(pod.stages.items()) == [
        ("custodian", 1), ("log", 1), ("makers", 1), ("platform", 1), ("approvers", 1), ("unlisted", 2),
        ("saving", 0), ("grant", 0), ("copying", 0),
    ]  # fmt: skip
    assert pod.status.warnings.keys() == {"identity", "makers", "model"}
    front.SealedCopy().update.assert_called_once_with({ZERO})

    given = front.hub_settings.call_args.args[-1]
    assert (given["grant"], given["region"], given["attested_tls"]) == ("model", "JP", True)


def test_a_pod_names_the_first_thing_that_it_lacks(pod):
    with pytest.raises(GrantError, match="set the chart's"):
        pod.start(grant="")

    front.follower().update().keys = set()
    with pytest.raises(NotTrustedError):
        pod.start()

    front.pair_keys.return_value = {}
    with pytest.raises(CustodyError, match="two organisations"):
        pod.start()

    front.platforms.with_pods.return_value = {}
    with pytest.raises(AttestationError, match="hub tokyo"):
        pod.start()

    front.CELL.exists.return_value = False
    with pytest.raises(MachineError, match="cells"):
        pod.start()


def test_every_approver_is_asked_although_one_is_away(pod):
    front.Peer.side_effect = NetworkError("away")
    front.pair_keys.return_value = {}

    with pytest.raises(NetworkError):
        pod.start(releases=("a=first", "b=second"))
    assert [call.args for call in front.Peer.call_args_list] == [("first",), ("second",)]


@pytest.mark.parametrize(
    ("kind", "doubts"), [(GrantError, False), (NetworkError, False), (CustodyError, True)]
)
def test_a_failed_opening_is_repeated_and_only_damage_puts_the_copy_in_doubt(pod, kind, doubts):
    error = kind("no")
    front.serve_hub.side_effect = [error, None]

    pod.start()

    assert [call.args for call in pod.status.say.call_args_list] == [
        ("loading",),
        ("closed", error),
        ("loading",),
    ]
    assert front.SealedCopy().doubt.called == doubts
    front.time.sleep.assert_called_once_with(60)


@pytest.mark.parametrize(("has_served", "code"), [(True, "other"), (False, "state_rolled_back")])
def test_a_pod_ends_on_a_final_error_or_one_after_serving(pod, has_served, code):
    def serve(_home, _party, _settings, ready, **_):
        if has_served:
            ready("url", None)
        raise CustodyError("no", code=code)

    front.serve_hub.side_effect = serve
    front.time.sleep.side_effect = AssertionError("it would try again")

    with pytest.raises(CustodyError):
        pod.start()


def test_only_the_operators_api_keys_are_merged(pod, monkeypatch):
    table = b"\x91\x01"  # [1] in MessagePack
    bodies = [KEYS[signer].sign(manage._signed("tokyo", table)) + table for signer in ("owner", "host")]
    monkeypatch.setattr(front, "read_body", AsyncMock(side_effect=bodies))
    pod.start()
    [route] = front.serve_hub.call_args.kwargs["enclosure"].routes

    with pytest.raises(front.ApiError) as raised:
        asyncio.run(route.endpoint(None))

    assert (raised.value.problem.status, asyncio.run(route.endpoint(None)).status_code) == (403, 200)
    front.SavedHome().merge_keys.assert_called_once_with([1])
