"""The SCIM endpoint, with requests shaped as Microsoft and Okta document theirs, and its effect on a hub."""

import asyncio
import json
import random
from functools import cache

import httpx
import pytest

pytest.importorskip("scim2_server", reason="extra missing: pip install 'mythos-hub[scim]'")

from click.testing import CliRunner
from starlette.applications import Starlette
from starlette.testclient import TestClient
from tests.hub.orders import NOW, order, site, world
from tests.hub.test_signals import HEADERS, listen, pushed
from tests.waiting import until, without_waiting

from mythos.access.identity.directory import Tenant, open_directory
from mythos.access.identity.scim import ENTERPRISE, PERSON, PERSON_TEXT, USER
from mythos.access.people import UNKNOWN, Facts, Person
from mythos.cli import access
from mythos.errors import AccessError, InputError
from mythos.home.layout import Home
from mythos.home.settings import HomeSettings
from mythos.hub.policy.people_replica import PeopleReplica
from mythos.hub.policy.people_sync import PeopleSync
from mythos.hub.scim import endpoint, schema, storage
from mythos.operations.people import directory_file
from mythos.operations.serve.directives import enforcement_factories

GROUP = "urn:ietf:params:scim:schemas:core:2.0:Group"
BASE = "http://hub/scim/v2"
ALICE = "acme/alice@example.com"
ACME = Tenant("acme", 30, {"Acme KK": "acme"}, "https://id.example")
provider = cache(schema.provider)


def user(name="Alice@example.com", citizenships="US", **more):
    # Entra ID leaves a custom extension out of `schemas`.
    return {
        "schemas": [USER, ENTERPRISE],
        "userName": name,
        PERSON_TEXT: {"citizenships": citizenships},
    } | more


def patch(*operations):
    return {"schemas": ["urn:ietf:params:scim:api:messages:2.0:PatchOp"], "Operations": list(operations)}


def change(path, value, op="Replace"):
    return {"op": op, "path": path, "value": value}


class Hub:
    """The endpoint and the roster, with a stand-in for the enforcement."""

    def __init__(self, folder):
        self.folder, self.path, self.now = folder, directory_file(Home(folder), "host"), NOW
        self.headers = self.connect(ACME)
        self.restart()

    def connect(self, tenant):
        with open_directory(self.path, write=True) as directory:
            return {"authorization": f"Bearer {directory.connect(tenant)}"}

    def restart(self, persons=None):
        signals = listen(self.folder / "signals.jsonl")
        self.roster = PeopleSync(persons, None, self.path, signals)
        self.people, self.roster.on_change = self.roster.people, self.meet
        routes = endpoint.ScimEndpoint(self.path, self.roster.sync, lambda: self.now).routes()
        self.app = Starlette(routes=[*routes, *signals.routes(self)])
        self.http = TestClient(self.app, BASE, headers=self.headers)

    def meet(self, people):
        self.people = people

    def call(self, method, path, body=None, status=200, **more):
        reply = self.http.request(method, path, json=body, **more)
        assert (reply.status_code, reply.headers["content-type"]) == (status, "application/scim+json"), (
            reply.text
        )
        return reply.content and reply.json()

    def create(self, body, kind="/Users"):
        return f"{kind}/{self.call('POST', kind, body, 201)['id']}"

    def patch(self, path, *operations):
        reply = self.http.patch(path, json=patch(*operations))
        assert reply.is_success, reply.text
        return self.call("GET", path)

    def count(self, condition, kind="/Users", **more):
        return self.call("GET", kind, params={"filter": condition}, **more)["totalResults"]

    def command(self, *words):
        arguments = ["directory", *words, "--home", str(self.folder), "--json"]
        result = CliRunner().invoke(access.command, arguments, catch_exceptions=False)
        asyncio.run(self.roster.sync())
        return json.loads(result.stdout)


@pytest.fixture
def hub(tmp_path, monkeypatch):
    monkeypatch.setattr(endpoint, "provider", provider)
    return Hub(tmp_path)


def test_a_user_as_entra_provisions_it(hub):
    assert hub.call("GET", '/Users?aadOptscim062020&filter=userName+eq+"nobody"')["Resources"] == []
    path = hub.create(user(active="True", externalId="E1", meta={"resourceType": "User"}, roles=[]))
    updated = hub.patch(
        path,
        change('emails[type eq "work"].value', "work@example.com", "Add"),
        change('addresses[type eq "work"].country', "Japan", "Add"),
        change('phoneNumbers[type eq "mobile"].value', "55555555555"),
        change("name.familyName", "Family"),
        change(f"{ENTERPRISE}:manager", "m-1", "Add"),
        change(f"{PERSON_TEXT}:permanent_residencies", "none", "Add"),
        {"op": "replace", "value": {"name.givenName": "Given", f"{ENTERPRISE}:organization": "Acme KK"}},
    )
    assert updated["name"] == {"familyName": "Family", "givenName": "Given"}
    assert hub.people.persons[ALICE][1:] == (Facts(("US",), (), None, "acme", None), NOW.plus(30 * 86_400))
    assert hub.count('emails[type eq "work"].value eq "work@example.com"') == 1
    assert hub.count('emails[type eq "home"].value eq "work@example.com"') == 0
    assert hub.count('externalId eq "E1" and userName eq "ALICE@example.com"') == 1
    assert hub.count(f'id eq "{updated["id"]}" and manager eq "m-1"') == 1
    for text, refused in (("False", True), ("True", False)):
        hub.patch(path, change("active", text))
        assert hub.people.is_deprovisioned(ALICE) is refused
    hub.call("DELETE", path, status=204)
    hub.call("GET", path, status=404)
    assert hub.people.is_deprovisioned(ALICE)
    assert b"work@example.com" not in hub.path.read_bytes()


def test_a_user_as_okta_provisions_it(hub):
    emails = [{"primary": True, "value": "test.user@okta.local", "type": "work"}]
    body = user(schemas=[USER], emails=emails, locale="en-US", groups=[], password="placeholder", active=True)
    path = hub.create(body | {PERSON_TEXT: {"permanent_residencies": "JP DE", "protected_in": "none"}})
    assert hub.people.persons[ALICE].facts[:3] == (None, ("JP", "DE"), ())
    assert b"placeholder" not in hub.path.read_bytes()
    assert hub.call("POST", "/Users", user("ALICE@example.com"), 409)["scimType"] == "uniqueness"
    hub.call("PUT", path, hub.call("GET", path) | {PERSON_TEXT: {"citizenships": "FR"}})
    assert hub.people.persons[ALICE].facts.citizenships == ("FR",)
    hub.patch(path, {"op": "replace", "value": {"active": False}})
    assert hub.call("PUT", path, user())["active"] is False
    hub.restart()
    assert hub.people.is_deprovisioned(ALICE)


def test_a_removed_fact_is_unknown_and_not_none(hub):
    for number, operation in enumerate(
        (
            {"op": "remove", "path": f"{PERSON_TEXT}:protected_in"},
            change(f"{PERSON_TEXT}:protected_in", ""),
        )
    ):
        hub.patch(hub.create(user(f"u{number}") | {PERSON_TEXT: {"protected_in": "US"}}), operation)
        assert hub.people.persons[f"acme/u{number}"].facts.protected_in is None


def test_groups(hub):
    a, b, c = (hub.create(user(name)).rpartition("/")[2] for name in "abc")
    schemas = [GROUP, "http://schemas.microsoft.com/2006/11/ResourceManagement/ADSCIM/2.0/Group"]
    path = hub.create({"schemas": schemas, "displayName": "Staff", "members": []}, "/Groups")
    hub.patch(
        path,
        change("members", [{"$ref": None, "value": a}, {"value": b, "display": "b"}, {"value": c}], "Add"),
    )
    hub.patch(path, {"op": "replace", "value": {"id": path.rpartition("/")[2], "displayName": "All"}})
    group = hub.patch(
        path,
        change("members", [{"$ref": None, "value": a}], "Remove"),
        {"op": "remove", "path": f'members[value eq "{b}"]'},
    )
    assert [member["value"] for member in group["members"]] == [c]
    assert hub.count('displayName eq "All"', "/Groups") == 1
    hub.call("DELETE", f"/Users/{c}", status=204)
    assert not hub.call("GET", path).get("members")


def test_pages_and_the_limit_of_filters(hub, monkeypatch):
    for name in "edcba":
        hub.create(user(name))
    pages = [hub.call("GET", f"/Users?startIndex={start}&count=2") for start in (0, 3, 5, 10**30)]
    assert [one["userName"] for page in pages for one in page["Resources"]] == list("edcba")
    assert {page["totalResults"] for page in pages} == {5}
    assert not hub.call("GET", "/Users?count=-1")["Resources"]
    assert hub.count('userName eq "a" or userName eq "b"') == 2
    monkeypatch.setattr(storage, "MAX_SCAN", 4)
    assert hub.count('userName eq "a"') == 1
    assert hub.call("GET", "/Users?filter=title pr", status=400)["scimType"] == "tooMany"


def test_a_token_opens_one_tenant_until_it_is_replaced(hub):
    path, other = hub.create(user()), hub.connect(Tenant("other"))
    for method, body in (("GET", None), ("PUT", user()), ("DELETE", None)):
        hub.call(method, path, body, 404, headers=other)
    assert hub.count('userName eq "alice@example.com"', headers=other) == 0
    hub.call("POST", "/Users", user(citizenships="FR"), 201, headers=other)
    token = hub.command("connect", "acme")["token"]
    assert token.encode() not in hub.path.read_bytes()
    assert hub.people.persons[ALICE][1:] == (UNKNOWN._replace(citizenships=("US",)), NOW.plus(30 * 86_400))
    hub.call("GET", path, status=401)
    hub.call("GET", path, headers={"authorization": f"Bearer {token}"})
    hub.command("disconnect", "acme", "--yes")
    for value in ("", "Bearer", f"Bearer {token}"):
        hub.call("GET", path, status=401, headers={"authorization": value})
    assert hub.people.is_deprovisioned(ALICE)
    assert not hub.people.is_deprovisioned("other/alice@example.com")
    with pytest.raises(AccessError, match="has no directory"):
        hub.command("users", "nobody")


def test_a_person_id_survives_a_rename_and_is_not_reused(hub):
    path = hub.create(user())
    hub.patch(path, change("userName", "renamed"))
    assert not hub.people.is_deprovisioned(ALICE)
    hub.call("DELETE", path, status=204)
    hub.create(user())
    states = {row["id"]: row["state"] for row in hub.command("users", "acme")["users"]}
    assert states == {ALICE: "deleted", f"{ALICE}#2": "active"}
    assert hub.people.is_deprovisioned("acme/misspelt")


def test_the_persons_file_adds_the_tenant_and_service_accounts(hub, tmp_path):
    (tmp_path / "p").write_text('{"id": "acme"}\n' + json.dumps({"id": "acme/bot", "accountable": ALICE}))
    hub.restart(tmp_path / "p")
    path = hub.create(user())
    assert hub.people.chain(ALICE) == (("person", ALICE), ("tenant", "acme"))
    assert not hub.people.is_deprovisioned("acme/bot")
    hub.patch(path, change("active", False))
    hub.roster.reload()
    assert hub.people.is_deprovisioned("acme/bot")


@pytest.mark.parametrize("subject", [{}, {"sub_id": {"format": "email", "email": "alice@example.com"}}])
def test_a_signal_withdraws_facts_until_they_are_attested_again(hub, subject):
    path = hub.create(user(externalId="alice"))
    assert (
        hub.http.post("http://hub/v1/signals", content=pushed(**subject), headers=HEADERS).status_code == 202
    )
    hub.now = NOW.plus(5)
    hub.patch(path, change("userName", "renamed"))
    assert hub.people.persons[ALICE].facts == UNKNOWN
    hub.restart()
    assert hub.people.persons[ALICE].facts == UNKNOWN
    if subject:
        hub.patch(path, change(f"{PERSON_TEXT}:verified_until", str(NOW.plus(99))))
    else:
        assert hub.command("confirm", "acme", "--person", ALICE) == {"confirmed": 1}
    assert hub.people.persons[ALICE].facts.citizenships == ("US",)


def test_invalid_requests_change_nothing(hub):
    path = hub.create(user())
    before = hub.call("GET", "/Users")
    assert "citizenships" in hub.call("POST", "/Users", user("b", "Japan"), 400)["detail"]
    assert PERSON_TEXT in hub.call("POST", "/Users", user("b") | {PERSON: {}}, 400)["detail"]
    for body in (user(""), user("a\nb"), user("b", active="perhaps"), user("b", title="x" * 40_000), [], {}):
        hub.call("POST", "/Users", body, 400)
    for content in (b"{", b"\xff", b"[" * 100_000, json.dumps(user("\ud800"))):
        hub.call("POST", "/Users", status=400, content=content, headers={"content-type": "application/json"})
    for condition in ("userName eq", 'userName eq "\\ud800"', "not (" * 900 + "title pr" + ")" * 900):
        hub.call("GET", "/Users", status=400, params={"filter": condition})
    hub.call("PATCH", path, patch(change("title", "x"), change("id", "root")), 400)
    hub.call("PUT", path, user(title="x"), 412, headers={"if-match": 'W/"old"'})
    hub.call("PUT", path, user(title="x" * endpoint.MAX_BODY), 413)
    assert hub.call("GET", "/Users") == before
    hub.path.write_bytes(b"damaged" * 100)
    hub.call("GET", path, status=503)


def test_arbitrary_patches_are_applied_or_refused(hub):
    path, rng = hub.create(user()), random.Random(1)
    paths = [
        None,
        "",
        "active",
        "userName",
        "emails",
        "emails.value",
        "name",
        "meta",
        "schemas",
        PERSON_TEXT,
        ENTERPRISE,
    ]
    paths += [f"{PERSON_TEXT}:protected_in", f"{PERSON_TEXT}:verified_until", 'emails[type eq "a"]', "[", 1]
    values = [None, "", "US", 1, True, [], [None], ["US"], {}, [{}], {"value": 1}, {"active": None}]
    for _ in range(200):
        operation = change(rng.choice(paths), rng.choice(values), rng.choice(["add", "replace", "remove"]))
        assert hub.http.patch(path, json=patch(operation)).status_code in {200, 204, 400}, operation
    hub.patch(path, change("active", False))
    assert hub.people.is_deprovisioned(ALICE)


@pytest.mark.slow
def test_the_checks_of_scim2_tester(hub, monkeypatch):
    from scim2_client.engines.httpx2 import SyncSCIMClient
    from scim2_tester import check_server

    # The tester fills every string with random text, which is no country code.
    monkeypatch.setattr(
        "mythos.access.identity.directory.person_of", lambda _user, name, *_: Person(name, UNKNOWN)
    )
    results = check_server(SyncSCIMClient(hub.http), seed=1)
    assert len(results) > 300
    # Deliberate: a user always has `active`, so that removing it cannot reactivate anyone.
    failures = [result.reason for result in results if result.status.name != "SUCCESS"]
    assert failures == ["Attribute 'active' was not removed"]


@pytest.mark.parametrize(
    ("directive", "operation", "code"),
    [
        (False, change("active", "False"), "user_deprovisioned"),
        (True, {"op": "Remove", "path": f"{PERSON_TEXT}:citizenships"}, "needs_fact"),
    ],
)
def test_a_push_cuts_a_running_answer_before_it_is_acknowledged(hub, tmp_path, directive, operation, code):
    path = hub.create(user())
    hub.create(user("bob"))

    async def scenario():
        given = world()
        if directive:
            await given.say(order())
        client = httpx.AsyncClient(transport=httpx.ASGITransport(hub.app), base_url=BASE, headers=hub.headers)
        async with site(given, tmp_path) as running, client:
            await running.enforcement.leased.wait()
            hub.roster.on_change = running.enforcement.meet
            hub.roster.reload()
            alice, bob = running.stream(ALICE), running.stream("acme/bob")
            await until(lambda: len(running.ended) == 2)
            live = running.live(ALICE)
            await client.patch(path, json=patch(operation))
            assert live.cut.code == code
            await alice
            running.ended.pop(ALICE)
            await running.stream(ALICE)
            assert running.ended == {ALICE: code, "acme/bob": "running"}
            bob.cancel()

    without_waiting(scenario())


def test_the_replica_keeps_what_happened_after_a_backup(hub, tmp_path):
    path, signals = hub.create(user()), tmp_path / "signals.jsonl"
    hub.create(user("bob", externalId="bob"))
    backup, replica = hub.path.read_bytes(), PeopleReplica(hub.path, signals, tmp_path / "replica")
    replica.copy()
    hub.patch(path, change("active", False))
    hub.http.post("http://hub/v1/signals", content=pushed("bob"), headers=HEADERS)
    assert not replica.recover(), "an older copy changes nothing"
    replica.copy()
    hub.path.write_bytes(backup)
    signals.unlink()
    replica.copy()
    assert replica.recover()
    hub.restart()
    assert hub.people.is_deprovisioned(ALICE)
    assert hub.people.persons["acme/bob"].facts == UNKNOWN
    assert not replica.recover()


def test_a_home_with_pushed_users_is_not_served_without_directives(hub):
    arguments = (Home(hub.folder), "host", HomeSettings())
    assert enforcement_factories(*arguments) == (None, None)
    hub.create(user())
    with pytest.raises(InputError, match="would not be refused"):
        enforcement_factories(*arguments)
