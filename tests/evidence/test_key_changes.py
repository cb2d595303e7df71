"""Drafts that change a trust root's keys, the services that it lists, and what the loss of a key would cost."""

from dataclasses import replace

import pytest
from tests.custody.world import KEYS, NOW, ROOT, WITNESSES
from tests.estate import key

from mythos.errors import InputError, NotTrustedError
from mythos.evidence import estate
from mythos.evidence.addresses import Addresses
from mythos.evidence.estate import Card, Holder, PublicKey
from mythos.evidence.predicates.trust import Host
from mythos.evidence.recovery import consequence_of_losing, fatal_losses, refuse_sole_control
from mythos.evidence.trust import Trust, successor

NEXT = {"version": 2, "now": NOW}


def trust(root):
    return Trust.parse(root.to_dict())


def roles_of(root, signer):
    return {name for name, role in root.roles.items() if signer.id in role.keys}


def with_root_role(**changes):
    return replace(ROOT, roles=ROOT.roles | {"root": replace(ROOT.roles["root"], **changes)})


@pytest.mark.parametrize(
    ("organisation", "role", "roles"),
    [
        ("A", "approver", {"approver", "revoker"}),
        ("E", "approver", {"approver", "revoker", "root"}),
        ("E", "auditor", {"auditor"}),
    ],
)
def test_a_new_approver_may_revoke_and_brings_its_organisation_into_the_root_role(organisation, role, roles):
    root = estate.next_root(ROOT, Holder(key("new").verify_key, organisation), [role], **NEXT)

    assert roles_of(root, key("new")) == roles


@pytest.mark.parametrize(
    ("name", "organisation", "speakers"),
    [
        ("approver-a-recovery", "A", {"approver-a", "approver-a-recovery"}),
        ("approver-a-root", "A", {"approver-a-root"}),
        ("approver-a-root", "B", {"approver-a"}),
    ],
)
def test_a_recovery_key_joins_the_root_role_and_an_offline_key_takes_it_over(name, organisation, speakers):
    root = estate.with_recovery(ROOT, Holder(key(name).verify_key, organisation))

    assert trust(root).speakers("A") == {key(speaker).id for speaker in speakers}


def test_a_spare_key_gets_the_root_role_only_together_with_its_organisation():
    root = estate.with_recovery(ROOT, Holder(key("host-recovery").verify_key, "Host"))
    assert roles_of(root, key("host-recovery")) == set()

    root = estate.next_root(root, KEYS["host"].verify_key, ["root"], **NEXT)
    assert roles_of(root, key("host-recovery")) == {"root"}


def test_a_witness_is_added_and_removed_with_its_organisation():
    witness = key("new", cosigner=True).verify_key

    root = estate.with_witness(ROOT, witness, "D", **NEXT)

    assert (root.version, trust(root).counted) == (2, {"Owner", "B", "D"})
    assert estate.without_key(root, witness.id, version=1, now=ROOT.issued_at) == ROOT
    with pytest.raises(InputError, match="no such key"):
        estate.without_key(ROOT, witness.id, **NEXT)


@pytest.mark.parametrize(
    ("name", "organisation", "succeeds"),
    [("host", "Host", True), ("host", "A", False), ("hub", "Host", False)],
)
def test_a_successor_has_the_same_name_and_organisation(name, organisation, succeeds):
    new = key(name, family="next")

    root = estate.with_successor(ROOT, KEYS["host"].id, Holder(new.verify_key, organisation), **NEXT)

    assert roles_of(root, new) == {"host", "hub"}
    assert successor(trust(ROOT), trust(root), KEYS["host"].id) == (new.id if succeeds else None)


def test_vetoes_add_up_and_only_an_approving_organisation_gets_one():
    root = estate.with_newest_rules(estate.with_newest_rules(ROOT, ["D"]), ["B"])

    assert (trust(root).veto, trust(root).rules) == (("B", "D"), 2)
    with pytest.raises(InputError, match="Host"):
        estate.with_newest_rules(ROOT, ["B", "Host"])


def test_a_card_gives_a_key_with_its_country_and_a_witness_without():
    host, witness = KEYS["host"].verify_key, WITNESSES[2].verify_key
    card = Card(1, "Host", "JP", (PublicKey(str(host), None),), (str(witness),))

    assert card.holder("host") == Holder(host, "Host", country="JP")
    assert card.holder("host-witness") == Holder(witness, "Host")
    assert card.holder("owner") is None


@pytest.mark.parametrize(
    ("organisation", "name", "kind"),
    [
        ("Owner", "log", "log"), ("Stranger", "log", None), ("B", "regulator-witness", "witness"),
        ("A", "regulator-witness", None), ("B", "approver-b", "release"), ("A", "approver-b", None),
        ("Host", "host", "hub"), ("Owner", "owner", "client"),
    ],
)  # fmt: skip
def test_a_policy_carries_the_services_whose_keys_are_their_hosts_own(organisation, name, kind):
    root = replace(ROOT, hosts=(Host("fd00::1", organisation, "AAAA", {name: 7000}),))

    addresses = Addresses.parse(estate.policy_text(root))

    assert addresses == Addresses.of(trust(root))
    assert [(service.kind, service.address) for service in addresses.services] == [
        (kind, "https://[fd00::1]:7000")
    ] * bool(kind)


@pytest.mark.parametrize("changes", [{"threshold": 1}, {"keys": (KEYS["owner"].id, KEYS["root"].id)}])
def test_a_root_role_needs_two_organisations(changes):
    refuse_sole_control(trust(ROOT))

    with pytest.raises(NotTrustedError, check=lambda error: error.code == "sole_control"):
        refuse_sole_control(trust(with_root_role(**changes)))


@pytest.mark.parametrize(
    ("lost", "veto", "consequence"),
    [
        (["approver-b"], (), None), (["approver-b"], ("B",), "veto"),
        (["approver-b", "root"], (), "never change"), (["approver-b", "approver-d"], (), "serving stops"),
        (["host"], (), "serving stops"), (["regulator-witness"], (), None),
        (["regulator-witness", "approver-b"], (), "nothing is witnessed"),
    ],
)  # fmt: skip
def test_a_loss_is_fatal_if_nobody_is_left_to_agree_to_the_replacement(lost, veto, consequence):
    key_ids = {key(name, cosigner=name.endswith("witness")).id for name in lost}

    result = consequence_of_losing(replace(trust(ROOT), veto=veto), key_ids)

    assert consequence in result if consequence else result is None


def test_the_hosts_only_key_is_the_one_that_must_not_be_lost():
    assert list(fatal_losses(trust(ROOT))) == [KEYS["host"].id]
