"""What `mythos serve` makes of its options, its settings and the trust root."""

from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.estate import KEYS

from mythos._base.files import write_private
from mythos.errors import HomeError, InputError
from mythos.evidence.addresses import Addresses, Service
from mythos.home.layout import Home, hub_folder
from mythos.home.settings import HomeSettings
from mythos.hub import Limits, open_store
from mythos.hub.policy.directives import ACKNOWLEDGED
from mythos.operations.serve import acknowledgements, listening, replicas
from mythos.operations.serve.config import check_backend, hub_settings
from mythos.operations.serve.residency import residency

SEALED = {"grant": "model", "sealed": Path("sealed")}
UPSTREAM = {"upstream": "http://server.example"}
FRONT = {"models": ("a=http://hub.example",)}
PEERS = ("a.example:1", "b.example:1")


@pytest.fixture
def home(tmp_path):
    made = Home(tmp_path / "home")
    made.party("host")
    return made


@pytest.mark.parametrize(
    ("usable", "spoiling"),
    [
        (SEALED, {"sealed": None}), (SEALED, {"engines": 2}), (SEALED, {"adapter": Path("a")}),
        (SEALED, {"adapter_grant": "regional"}),
        (SEALED, {"tls_key": Path("k")}), (SEALED, {"replica_number": 1}), (SEALED, {"upstream_model": "m"}),
        (SEALED | {"ray": "auto"}, {"ray": "local"}), (SEALED | {"ray": "auto"}, {"no_renew": True}),
        (SEALED | {"peers": PEERS[:1], "auditor": "a"}, {"peers": PEERS}), (SEALED | {"peers": PEERS}, {"scim": True}),
        (UPSTREAM, {"data": ("a=b",)}), (UPSTREAM, {"context": 4096}), (UPSTREAM, {"auditor": "a"}),
        (UPSTREAM, {"attested_tls": True}), (FRONT | {"port": 1}, {"directives": "unix:d"}),
    ],
)  # fmt: skip
def test_options_that_contradict_each_other_or_would_be_ignored_are_refused(usable, spoiling):
    check_backend(HomeSettings(**usable), usable)
    with pytest.raises(InputError):
        check_backend(HomeSettings(**usable | spoiling), usable | spoiling)


@pytest.mark.parametrize(
    ("party", "hub", "given", "replica"),
    [("host", None, {}, "/r/hub"), ("host", "b", {}, "/r/hub-host-b"), ("osaka", None, {}, "/r/hub-osaka-"),
     ("host", None, {"replica": Path("/typed")}, "/typed")],
)  # fmt: skip
def test_each_hub_has_its_own_replica_folder(home, party, hub, given, replica):
    (home.path / "mythos.toml").write_text('replica = "/r"')
    assert hub_settings(home, party, hub, given).replica == Path(replica)


@pytest.mark.parametrize(
    ("hub", "given", "host", "port", "has_certificate"),
    [(None, {}, "::", 9000, True), (None, {"port": 1}, "::", 1, True), (None, {"host": "::1"}, "::1", 8642, False),
     (None, {"attested_tls": True}, "::", 9000, False), ("second", {}, "127.0.0.1", 8642, False)],
)  # fmt: skip
def test_a_hub_listens_as_listed_in_all_that_its_operator_leaves_open(
    home, hub, given, host, port, has_certificate
):
    home.policy.write_text(
        "\n".join(Addresses(1, (Service("hub", "host", "2001:db8::1", 9000, "AAAA"),)).lines())
    )

    settings = hub_settings(home, "host", hub, given)
    assert (settings.host, settings.port) == (host, port)
    assert settings.tls_cert == (home.tls / "tls.crt" if has_certificate else None)
    assert settings.names == (() if hub else ("[2001:db8::1]",))


def test_each_limit_of_a_request_comes_from_its_own_setting():
    settings = HomeSettings(
        max_body=1, body_seconds=2, answer_seconds=3, silence=4, queue=5, wait=6, max_messages=7, max_tools=8,
        max_image_pixels=9, tenant_share=0.1,
    )  # fmt: skip
    assert listening.request_limits(settings) == Limits(
        body=1, body_seconds=2, answer_seconds=3, silence_seconds=4, queue=5, queue_seconds=6, messages=7, tools=8,
        image_pixels=9, tenant_share=0.1,
    )  # fmt: skip


@pytest.mark.parametrize(
    ("values", "public", "local"),
    [
        ({"host": "0.0.0.0", "names": ("hub.example",)}, "http://127.0.0.1:9", "http://127.0.0.1:9"),
        ({"host": "::", "attested_tls": True}, "https://[::1]:9", "https://[::1]:9"),
        ({"tls_cert": Path("c"), "names": ("a.example", "b")}, "https://a.example:9", "https://127.0.0.1:9"),
    ],
)
def test_a_hub_goes_by_its_public_name_only_with_a_certificate(values, public, local):
    bound = SimpleNamespace(getsockname=lambda: ("", 9))

    assert listening.own_url(HomeSettings(**values), bound) == public
    assert listening.local_url(HomeSettings(**values), bound) == local


def test_the_country_follows_the_trust_root_and_retention_the_settings():
    view = SimpleNamespace(trust=SimpleNamespace(stated={KEYS["host"].id: {"country": "JP"}}))
    settings = HomeSettings(region="JP", retention=9, retention_least=1, tenant_retention=("a=3..40", "b=5"))

    terms = residency(settings, view, KEYS["host"])
    assert (terms.country, terms.retention.least, terms.retention.most) == ("JP", 1, 9)
    assert terms.retention.tenants == {"a": (3, 40), "b": (0, 5)}
    assert residency(HomeSettings(**UPSTREAM), view, KEYS["host"]).country is None
    assert residency(HomeSettings(upstream="http://localhost:1"), view, KEYS["host"]).country == "JP"

    for wrong in (
        {"region": "KR"},
        {"tenant_retention": ("a=1", "a=2")},
        {"tenant_retention": ("a=1",), "auditor": "a"},
    ):
        with pytest.raises(InputError):
            residency(HomeSettings(**wrong), view, KEYS["host"])

    view.trust = SimpleNamespace(stated={})
    assert terms.country is None


@pytest.mark.parametrize(("peers", "number"), [(PEERS, 2), (PEERS[:1] * 2, 0), (("m=a.example:1",), 0)])
def test_peers_must_name_every_replica_once(peers, number):
    with pytest.raises(InputError):
        replicas.peers_of(HomeSettings(peers=peers, replica_number=number), KEYS["host"])


def test_an_issuer_has_a_long_secret_and_is_a_front_or_lacks_the_hubs_key(home):
    secret = home.key("host").with_name("issuer.secret")
    assert not replicas.is_issuer(home, "host")

    write_private(secret, b"s" * 31 + b"\n")
    with pytest.raises(HomeError):
        replicas.issuer_key(home, "host")

    write_private(secret, b"s" * 32)
    assert replicas.issuer_key(home, "host")
    assert replicas.is_issuer(home, "host")

    home.key("host").touch()
    assert not replicas.is_issuer(home, "host")

    (home.path / "mythos.toml").write_text('models = ["a=http://hub.example"]')
    assert replicas.is_issuer(home, "host")


def test_only_an_unnamed_hub_is_free_of_directives_that_a_named_hub_acknowledged(home):
    with open_store(hub_folder(home, "host", "b"), exclusive=False) as store:
        store.set_fact(ACKNOWLEDGED, b"5")

    asked = [(None, 0), ("b", 0), (None, 5), (None, 6), ("c", 5)]
    bound = [acknowledgements.must_enforce(home, "host", hub, size) for hub, size in asked]
    assert bound == [False, False, False, True, True]

    hub_folder(home, "host", "idle")
    acknowledgements.refuse_if_bound(home, "host", None, 5)
    with pytest.raises(InputError, match="does not serve without it"):
        acknowledgements.refuse_if_bound(home, "host", "idle", 5)


def test_a_restored_copy_sends_no_keys_to_its_originals_peers(home):
    (home.path / "mythos.toml").write_text('peers = ["a.example:1", "b.example:1"]')
    (home.path / "copy-of").write_text("/original")

    with pytest.raises(InputError, match="is a copy"):
        replicas.share_keys(home, "host", None)
    with pytest.raises(InputError, match="is a copy"):
        replicas.hubs_behind(home, "host", HomeSettings(**FRONT))
