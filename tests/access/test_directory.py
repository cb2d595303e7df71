"""The stored directory keeps tenants apart, never gives a person's id out again, and tells hubs each change."""

import pytest
from tests.estate import WHEN

from mythos.access.identity import directory as stored
from mythos.access.identity.directory import Tenant, open_directory
from mythos.access.identity.scim import ENTERPRISE, PERSON_TEXT
from mythos.access.people import UNKNOWN
from mythos.errors import AccessError, HubError

ACME = Tenant("acme", 2, {"Acme KK": "acme-jp"}, "https://id.example")
OTHER = Tenant("other")
LATER = WHEN.plus(3600)


def user(resource, name="Ann", **more):
    return {"id": resource, "userName": name, "active": True, PERSON_TEXT: {"citizenships": "JP"}} | more


@pytest.fixture
def directory(tmp_path):
    """Each tenant has a user called Ann."""
    with open_directory(tmp_path / "directory.db", write=True) as opened:
        for tenant, resource in ((ACME, "a"), (OTHER, "o")):
            opened.connect(tenant)
            opened.save(tenant, "User", user(resource), WHEN)
        yield opened


def changed(directory, change):
    """The members that a hub reads again after a change."""
    revision = directory.revision()
    change()
    return {member.person.id: member for member in directory.members(revision)}


def test_a_user_is_a_person_with_the_tenants_employer_validity_and_subjects(directory):
    more = {
        "externalId": "7",
        "emails": [{"value": "Bo@Example.com"}],
        ENTERPRISE: {"organization": "Acme KK"},
    }

    [member] = changed(
        directory, lambda: directory.save(ACME, "User", user("b", "Bo", **more), WHEN)
    ).values()

    assert member.person == ("acme/bo", (("JP",), None, None, "acme-jp", None), WHEN.plus(2 * 86_400))
    assert member.subjects == ("mailto:bo@example.com", "https://id.example|7")
    assert (member.tenant, member.user_name, member.active) == ("acme", "Bo", True)
    assert [len(directory.find(ACME, "User", term)) for term in ("b", "7", "BO", "bo@example.com")] == [1] * 4


def test_a_tenant_reads_only_its_own_resources_of_the_kind_that_it_asks_for(directory):
    group = {"id": "g", "displayName": "Ann", "members": [{"value": "a"}]}
    directory.save(ACME, "Group", group, WHEN)
    directory.save(ACME, "User", user("0", "Bo"), WHEN)

    assert directory.get(ACME, "User", "o") is directory.get(ACME, "User", "g") is None
    assert directory.find(ACME, "User", "ann") == directory.page(ACME, "User", 0, 1) == [user("a")]
    assert directory.page(ACME, "User", 1, 5) == [user("0", "Bo")]
    assert directory.find(ACME, "Group", "a") == [group]
    assert (directory.count(ACME, "User"), len(directory.members())) == (2, 3)


def test_a_person_keeps_the_id_through_a_rename_and_after_deletion(directory):
    directory.save(ACME, "User", user("a", "Anna"), WHEN)
    assert directory.find(ACME, "User", "ann") == []

    leaver = changed(directory, lambda: directory.delete("a"))["acme/ann"]
    for resource in "bc":
        directory.save(ACME, "User", user(resource, "ANN"), WHEN)

    assert (leaver.person.facts, leaver.user_name, leaver.active) == (UNKNOWN, None, False)
    ids = {member.person.id for member in directory.members()}
    assert ids == {"acme/ann", "acme/ann#2", "acme/ann#3", "other/ann"}
    assert directory.count(ACME, "User") == 2


@pytest.mark.parametrize(
    ("change", "confirmed"), [({"title": "Dr"}, WHEN), ({"active": False}, LATER), ({PERSON_TEXT: {}}, LATER)]
)
def test_only_a_new_attestation_renews_the_facts(directory, change, confirmed):
    members = changed(directory, lambda: directory.save(ACME, "User", user("a") | change, LATER))

    assert members["acme/ann"].confirmed == confirmed


@pytest.mark.parametrize(
    ("person", "renewed"), [(None, ["acme/ann", "acme/bo"]), ("acme/bo", ["acme/bo"]), ("other/ann", [])]
)
def test_a_tenant_confirms_one_or_all_of_its_own_users(directory, person, renewed):
    directory.save(ACME, "User", user("b", "Bo"), WHEN)

    members = changed(directory, lambda: directory.confirm(ACME, person, LATER))

    assert {name: member.confirmed for name, member in members.items()} == dict.fromkeys(renewed, LATER)


def test_a_token_opens_its_tenant_until_it_is_replaced_or_the_tenant_is_disconnected(directory):
    tokens = [directory.connect(OTHER), directory.connect(ACME)]

    assert list(changed(directory, lambda: tokens.append(directory.connect(ACME)))) == ["acme/ann"]
    assert [directory.authenticate(token) for token in tokens] == [OTHER, None, ACME]

    assert list(changed(directory, lambda: directory.disconnect(ACME))) == ["acme/ann"]
    assert [directory.authenticate(token) for token in tokens] == [OTHER, None, None]


def test_invalid_settings_or_facts_and_one_resource_too_many_are_refused(directory, monkeypatch):
    for tenant in (Tenant("a/b"), Tenant("a", days=0)):
        with pytest.raises(AccessError):
            directory.connect(tenant)
    with pytest.raises(AccessError, match="country code"):
        directory.save(OTHER, "User", user("o") | {PERSON_TEXT: {"citizenships": "UK"}}, WHEN)

    monkeypatch.setattr(stored, "MAX_RESOURCES", 2)
    directory.save(ACME, "User", user("b"), WHEN)
    directory.delete("b")
    with pytest.raises(AccessError, match="at most 2"):
        directory.save(ACME, "Group", {"id": "g"}, WHEN)


@pytest.mark.parametrize(("write", "verb"), [(True, "write to"), (False, "read")])
def test_a_damaged_file_is_reported_with_what_could_not_be_done(tmp_path, write, verb):
    path = tmp_path / "directory.db"
    path.write_bytes(b"no database" * 100)

    with pytest.raises(HubError, match=f"could not {verb} "), open_directory(path, write=write):
        pass
