"""What a host imports about its tenants' users, and whose users it lists and confirms."""

import json

import pytest

from mythos.access.identity.directory import open_directory
from mythos.access.identity.scim import LIST, USER
from mythos.errors import AccessError
from mythos.operations import people
from mythos.units import Instant


def user(name, **more):
    return {"schemas": [USER], "id": name, "externalId": name, "userName": name, "active": True, **more}


def test_an_import_has_a_line_for_each_user_and_addresses_only_where_there_are_any(tmp_path):
    users = [user("a", emails=[{"value": "a@example.com"}]), user("b")]
    (page := tmp_path / "page").write_text(
        json.dumps({"schemas": [LIST], "totalResults": 2, "Resources": users})
    )

    assert people.import_scim([page], tmp_path / "out", tenant="t", days=1, employers=None) == 2

    rows = map(json.loads, (tmp_path / "out").read_text().splitlines())
    assert [row.get("email") for row in rows] == [["a@example.com"], None]


@pytest.mark.parametrize("entity", ["", 7])
def test_every_employer_needs_an_entity_id(tmp_path, entity):
    (file := tmp_path / "employers").write_text(json.dumps({"Acme KK": "acme", "Other": entity}))

    with pytest.raises(AccessError, match="must map names to entity ids"):
        people.connect(tmp_path / "db", "t", days=None, issuer=None, employers=file)


def test_only_a_tenants_own_users_are_listed_and_confirmed(tmp_path):
    path = tmp_path / "db"
    for tenant in ("t", "empty"):
        people.connect(path, tenant, days=None, issuer=None, employers=None)
    with open_directory(path, write=True) as store:
        for name in "ba":
            store.save(store.tenants()["t"], "User", user(name), Instant.now())

    assert [member.user_name for member in people.members(path, "t")] == ["a", "b"]
    assert people.members(path, "empty") == []
    assert [people.confirm(path, tenant, None) for tenant in ("t", "empty")] == [2, 0]
    with pytest.raises(AccessError, match="no user has the id"):
        people.confirm(path, "empty", "a")
