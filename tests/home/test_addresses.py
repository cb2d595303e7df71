"""Which party acts in a data directory, and where it finds the other parties' services."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from mythos.errors import InputError
from mythos.evidence.addresses import Addresses, Service, present_address
from mythos.home.layout import Home, check_party, hub_folder
from mythos.home.peers import ReleaseAddresses, find_peers, interface_for, remember_peers

LOG = Service("log", "log", "developer.example", 7000, "AAAA")
RELEASE = Service("release", "ministry", "2001:db8::1", 7002, "AAAA")
WITNESS = Service("witness", "observer", "localhost", 7001, "AAAA")
HUB = Service("hub", "tokyo", "hub.example", 8642, "AAAA")


def list_services(home, *services):
    home.policy.write_text("\n".join(Addresses(1, services).lines()) + "\n")


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_RUNTIME_DIR", ".")
    made = Home(tmp_path / "home")
    made.path.mkdir(mode=0o700)
    list_services(made, LOG, RELEASE, WITNESS, HUB)
    return made


@pytest.mark.parametrize(
    ("parties", "usual", "acting"),
    [
        (["owner", "ministry"], "owner", "owner"),
        (["ministry", "observer", "own-witness"], "owner", "ministry"),
        (["ministry", "tokyo"], "owner", "owner"),
        (["ministry", "tokyo"], "host", "tokyo"),
        (["ministry", "tokyo"], "approver-a", "ministry"),
        (["approver-b", "newcomer"], "host", "newcomer"),
        (["approver-b"], "host", "host"),
    ],
)
def test_the_only_party_that_fits_a_role_acts_in_it(home, parties, usual, acting):
    home.key("absent", "other").touch()
    for party in parties:
        home.key(party).touch()

    assert find_peers(home).party(usual) == acting


@pytest.mark.parametrize(
    ("host", "interface"),
    [("localhost", "127.0.0.1"), ("127.0.0.2", "127.0.0.2"), ("::1", "::1"), ("2001:db8::1", "::"),
     ("192.0.2.1", "0.0.0.0"), ("hub.example", "0.0.0.0")],
)  # fmt: skip
def test_only_a_loopback_host_listens_on_the_loopback(host, interface):
    assert interface_for(host) == interface


def test_a_listed_service_has_its_host_and_any_other_a_socket(home):
    peers = find_peers(home)

    assert peers.listen_address("release-ministry") == "https://[::]:7002"
    assert peers.releases == {"ministry": "https://[2001:db8::1]:7002"}
    assert peers.witnesses == ["https://localhost:7001"]
    assert list(map(peers.host_name, ["ministry", "tokyo", "osaka"])) == [
        "[2001:db8::1]",
        "hub.example",
        None,
    ]
    assert peers.address("directives") == peers.listen_address("directives") == home.socket("directives")


def test_release_services_are_also_found_by_socket_and_setting(home):
    list_services(home, RELEASE)
    (home.runtime / "release-local.sock").touch()
    (home.path / "mythos.toml").write_text('releases = ["far=https://far.example:1"]\nlog = "unix:log"')

    releases = find_peers(home).releases
    assert list(releases) == ["approver-a", "approver-b", "far", "local", "ministry"]
    assert releases["far"] == "https://far.example:1"


@pytest.mark.parametrize(
    ("mark", "log"), [("notes", "unix:own"), ("life.json", LOG.address), ("copy-of", LOG.address)]
)
def test_the_settings_win_except_under_up_and_in_a_copy(home, mark, log):
    (home.path / "mythos.toml").write_text('log = "unix:own"')
    (home.path / mark).write_text("/original")

    assert home.address("log") == log


def test_a_running_service_follows_moves_and_remembers_an_approver_that_left(home):
    log = home.address("log")
    releases = ReleaseAddresses(home, {"auditor": "unix:typed"})
    assert len(releases) == 2

    auditor = Service("release", "auditor", "auditor.example", 1, "AAAA")
    list_services(home, Service("log", "log", "moved.example", 1, "AAAA"), auditor)
    assert present_address(log) == "https://moved.example:1"
    assert dict(releases) == {"ministry": RELEASE.address, "auditor": "unix:typed"}


def test_addresses_that_were_learned_under_another_policy_do_not_count(home):
    (home.path / "peers.txt").write_text("\n".join(["# policy other", *Addresses(9, (HUB,)).lines()]))
    assert find_peers(home).services == (LOG, RELEASE, WITNESS, HUB)


@pytest.mark.parametrize(
    ("typed", "meant"), [("ownr", "owner"), ("aprover-c", "approver-a or approver-b"), ("tokio", "tokyo")]
)
def test_a_mistyped_party_is_refused_until_it_has_a_folder(home, typed, meant):
    home.key("tokyo")
    for new in ("approver-c", "host2", "tokyo-2", "auditor"):
        check_party(home, new)

    with pytest.raises(InputError) as raised:
        check_party(home, typed)
    assert raised.value.expected == meant

    home.party(typed)
    check_party(home, typed)


def test_a_named_hub_has_a_folder_inside_its_partys(home):
    assert hub_folder(home, "host", None) == home.path / "host"
    assert hub_folder(home, "host", "b") == home.path / "host/hubs/b"
    assert (home.path / "host/hubs/b/keys").stat().st_mode & 0o777 == 0o700
    with pytest.raises(InputError):
        hub_folder(home, "host", "../b")


def test_each_home_has_its_own_sockets_however_its_path_is_written(home):
    assert Home(Path("home")).runtime == home.runtime != Home(Path("other")).runtime


def test_only_the_addresses_of_a_newer_trust_root_are_learned(home, monkeypatch):
    monkeypatch.setattr(Addresses, "of", lambda trust: Addresses(trust.version, trust.hosts))
    log = home.address("log")
    remember_peers(home, None)

    for version, hosts, known in [(3, (HUB,), (HUB,)), (3, (LOG,), (HUB,)), (2, (LOG,), (HUB,)), (4, (), ())]:
        remember_peers(home, SimpleNamespace(version=version, hosts=hosts))
        assert find_peers(home).services == known

    assert present_address(log) == LOG.address
