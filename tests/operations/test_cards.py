"""Which keys, ports and hosts a party's card has, and how cards become the hosts of a trust root."""

from dataclasses import replace

import pytest
from tests.estate import ROOT, WHEN

from mythos.errors import InputError
from mythos.evidence.addresses import Service
from mythos.evidence.estate import in_format_2
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.operations import hosts, keys
from mythos.operations.connect import find_hub

FIRST = in_format_2(ROOT, {"regulator-witness": "Ministry", "host-witness": "Hub KK"}, notice=600, now=WHEN)


def card_of(folder, name, host, organisation="Ministry", country=None):
    party = Party(Home(folder / name), name)
    keys.new(party)
    return keys.card(party, organisation, folder / "card.json", country=country, host=host)


@pytest.mark.parametrize(
    ("name", "host", "country", "ports"),
    [
        ("owner", "a.example", None, {"log": 7000}),
        ("witness", "a.example", None, {"witness": 7001}),
        ("approver-a", "a.example", None, {"approver-a": 7002}),
        ("approver-b", "a.example:9002", "JP", {"approver-b": 9002, "witness": 9001}),
        ("auditor", "a.example", None, {"auditor": 7002, "auditor-witness": 7001}),
        ("host", "a.example", None, {"host": 8642}),
        ("tokyo", "a.example", "JP", {"tokyo": 8642}),
    ],
)
def test_a_card_has_the_ports_of_its_partys_services(tmp_path, name, host, country, ports):
    assert card_of(tmp_path, name, host, country=country).host.ports == ports


def test_a_later_card_moves_its_services_and_no_two_homes_share_a_host(tmp_path):
    owner = hosts.with_log(
        card_of(tmp_path, "approver-a", "a.example:9002", "Models Inc.").host, "approver-a"
    )
    hub = card_of(tmp_path, "host", "hub.example", "Hub KK").host
    moved = replace(owner, name="b.example", ports={"log": 443, "unlisted": 444})

    root = hosts.with_hosts(FIRST, [owner, hub])
    assert root.hosts[0].ports == {"approver-a": 9002, "log": 9000}
    assert {host.name: host.ports for host in hosts.with_hosts(root, [moved]).hosts} == {
        "a.example": {"approver-a": 9002}, "hub.example": {"host": 8642}, "b.example": {"log": 443},
    }  # fmt: skip

    wrong = {
        "claim": replace(owner, issuer=hub.issuer),
        "same port": replace(owner, ports={"owner": 9002}),
        "misspelt": replace(hub, name="Hub.example"),
    }
    for said, host in wrong.items():
        with pytest.raises(InputError, match=said):
            hosts.with_hosts(FIRST, [owner, host])


def test_a_tenant_names_a_hub_by_its_key_or_its_url():
    services = [Service("hub", "tokyo", "hub.example", 1, ""), Service("log", "log", "log.example", 1, "")]

    for url in ("http://hub.example:1", "https://log.example:1"):
        assert find_hub(f"{url}/v1/", services) == (url, None)
    with pytest.raises(InputError, match="tokyo"):
        find_hub("log", services)
