"""When a tenant attests a hub's key again, and which grants and platforms it accepts for that key."""

import asyncio
import json
from dataclasses import replace
from types import SimpleNamespace

import pytest
from tests.estate import POLICY, WEIGHTS, WHEN, ZERO, grant_request

from mythos.client import attested, connection
from mythos.client.attested import AttestedConnection
from mythos.client.connection import Requirements
from mythos.custody.approval import Refused
from mythos.custody.hardware.evidence import front_about
from mythos.errors import AttestationError, GrantError, InputError
from mythos.evidence.predicates import Leg, Platform
from mythos.hub.http.attestation import new_context
from mythos.units import Digest

GRANT = Digest.of(b"grant")
FIRST_KEY = new_context()[1]
SECOND_KEY = new_context()[1]
PLATFORMS = {name: Platform("tdx", (), {"module": n}) for n, name in enumerate(("tokyo", "osaka", "paris"))}


class Hub:
    """A hub, its log and its processor as a tenant meets them, with the tenant's clock in `seconds`."""

    def __init__(self):
        self.seconds = 1000.0
        self.certificate = FIRST_KEY
        self.reply = 200, {"grant": str(GRANT), "evidence": "a report"}
        self.refusal = None
        self.head_age = 0
        self.request = grant_request(hub="hub", hardware=("tokyo", "withdrawn", "osaka"), head_seconds=300)
        self.request = replace(self.request, hub=replace(self.request.hub, country="JP"))

        self.peers = []
        self.nonces = []
        self.reports = []
        self.announced = []

    def connect(self, _address, tls):
        async def close():
            peer.is_closed = True

        peer = SimpleNamespace(request=self.answer, close=close, is_closed=False, tls=tls)
        self.peers.append(peer)
        return peer

    async def answer(self, _method, path, _body, seconds):
        self.nonces.append(path.partition("?nonce=")[2])
        status, document = self.reply
        return status, json.dumps(document).encode()

    def update(self):
        return SimpleNamespace(time=WHEN.plus(-self.head_age), root=SimpleNamespace(platforms=PLATFORMS))

    def judge(self, evidence, about, platforms, _now, **demands):
        self.reports.append(SimpleNamespace(evidence=evidence, about=about, platforms=platforms, **demands))
        return SimpleNamespace(platform="osaka")

    def line(self, address="https://hub.example", **demands):
        wanted = Requirements(policy=POLICY, **demands)
        return AttestedConnection(address, wanted, self, lambda _, platform: self.announced.append(platform))


@pytest.fixture
def hub(monkeypatch):
    hub = Hub()
    clock = SimpleNamespace(CLOCK_BOOTTIME="boot", clock_gettime=lambda name: {"boot": hub.seconds}[name])

    monkeypatch.setattr(connection, "AsyncPeer", hub.connect)
    monkeypatch.setattr(attested, "AsyncPeer", hub.connect)
    monkeypatch.setattr(attested, "_fetch_certificate", lambda _: hub.certificate)
    monkeypatch.setattr(attested, "time", clock)
    monkeypatch.setattr(attested, "Instant", SimpleNamespace(now=lambda: WHEN))
    monkeypatch.setattr(attested, "check", lambda *_: hub.refusal or hub)
    monkeypatch.setattr(attested, "judge", hub.judge)
    return hub


def outcome(line, **options):
    try:
        asyncio.run(line.peer(**options))
    except (AttestationError, GrantError) as error:
        return error.code
    return "pinned"


def test_a_key_is_attested_again_every_ten_minutes_however_often_it_is_used(hub):
    line = hub.line()

    reports = []
    for hub.seconds in (1000, 1300, 1599.9, 1600, 2199.9, 2200):
        asyncio.run(line.peer())
        reports.append(len(hub.reports))

    assert reports == [1, 1, 1, 2, 2, 3]
    assert len(set(hub.nonces)) == 3
    assert [peer.is_closed for peer in hub.peers] == [True, True, True, False]


def test_only_a_new_key_is_announced_and_with_the_platform_that_proved_it(hub):
    line = hub.line()

    announcements = []
    for hub.certificate in (FIRST_KEY, FIRST_KEY, SECOND_KEY, SECOND_KEY):
        asyncio.run(line.peer(anew=True))
        announcements.append(len(hub.announced))

    assert announcements == [1, 1, 2, 2]
    assert hub.announced == [PLATFORMS["osaka"]] * 2


def test_requests_that_find_a_key_rejected_together_share_one_attestation(hub):
    async def reject_together():
        line = hub.line()
        await line.peer()
        return await asyncio.gather(*(line.peer(anew=True) for _ in range(3)))

    peers = asyncio.run(reject_together())

    assert len(hub.reports) == 2
    assert all(peer is hub.peers[-1] for peer in peers)


def test_after_a_failed_attestation_the_earlier_one_no_longer_counts(hub):
    line = hub.line()
    assert outcome(line) == "pinned"

    hub.refusal = Refused("revoked", "it was revoked", "a leaf")
    assert [outcome(line, anew=True), outcome(line)] == ["revoked", "revoked"]
    assert all(peer.is_closed for peer in hub.peers)


def test_evidence_must_cover_this_key_this_nonce_and_a_platform_of_the_grant(hub):
    asyncio.run(hub.line(countries=("JP", "DE")).peer())

    [report] = hub.reports
    assert (report.evidence, report.about) == (b"a report", front_about(GRANT, FIRST_KEY))
    assert report.platforms == {"tokyo": PLATFORMS["tokyo"], "osaka": PLATFORMS["osaka"]}
    assert report.countries == {"JP"}
    assert [report.asked(nonce) for nonce in (hub.nonces[0], "00" * 32)] == [True, False]


@pytest.mark.parametrize(
    ("demands", "expected"),
    [
        ({"weights": (ZERO, WEIGHTS)}, "pinned"),
        ({"weights": (f"model={WEIGHTS}",)}, "pinned"),
        ({"weights": (ZERO,)}, "other_model"),
        ({"weights": (f"model={ZERO}",)}, "other_model"),
        ({"weights": (WEIGHTS,), "countries": ("DE",)}, "other_country"),
    ],
)
def test_the_grant_must_be_for_the_weights_and_the_country_that_are_demanded(hub, demands, expected):
    assert outcome(hub.line(**demands)) == expected


@pytest.mark.parametrize(("age", "expected"), [(300, "pinned"), (301, "stale_head")])
def test_the_log_may_be_as_old_as_the_grant_allows(hub, age, expected):
    hub.head_age = age

    assert outcome(hub.line()) == expected


@pytest.mark.parametrize(("status", "cause"), [(429, "busy"), (503, "busy"), (404, "HTTP 404")])
def test_only_a_successful_reply_is_evidence_and_a_busy_hub_gives_its_reason(hub, status, cause):
    hub.reply = status, hub.reply[1] | {"error": {"message": "busy"}}

    with pytest.raises(AttestationError) as caught:
        asyncio.run(hub.line().peer())
    assert (caught.value.code, caught.value.found) == ("evidence_missing", cause)


def test_an_address_without_tls_cannot_be_attested(hub):
    with pytest.raises(InputError, match="https"):
        hub.line("http://hub.example")


@pytest.mark.parametrize(
    ("countries", "expected"), [(("JP", "SG", "DE"), "pinned"), (("JP",), "other_country")]
)
def test_a_grant_without_a_country_is_accepted_only_if_every_end_of_its_route_is(hub, countries, expected):
    legs = (Leg("US", "JP", "transfer"), Leg("US", "SG", "transfer"))
    hub.request = replace(hub.request, hub=replace(hub.request.hub, country=None), legs=legs)

    assert outcome(hub.line(countries=countries)) == expected
