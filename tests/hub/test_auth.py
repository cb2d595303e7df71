"""Who is recognised by which credential, and what each scope opens."""

import asyncio

import pytest
from starlette.requests import Request

from mythos.hub import open_store
from mythos.hub.http.auth import NO_KEY, WRONG_SCOPE, Authenticator
from mythos.hub.http.sessions import COOKIE, LASTS, Sessions
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.units import Instant

BARRED = Problem(403, "This user is deactivated.", "deactivated")


@pytest.fixture
def hub(tmp_path):
    """An authenticator, and a key for each of three tenants. The tenant `gone` is deactivated."""
    with open_store(tmp_path, exclusive=False) as store:
        scopes = {"user": "use", "operator": "operate", "gone": "use"}
        keys = {tenant: store.add_key(tenant, scope, Instant.now()) for tenant, scope in scopes.items()}
        yield Authenticator(store, lambda tenant: BARRED if tenant == "gone" else None), keys


def request(*headers, method="GET"):
    encoded = [tuple(part.encode() for part in header.split(": ", 1)) for header in headers]
    return Request({"type": "http", "method": method, "headers": encoded})


def found(authenticator, scope, *headers, method="GET"):
    """The caller's tenant, or the problem."""
    caller = asyncio.run(authenticator.find(request(*headers, method=method), scope))
    return caller if isinstance(caller, Problem) else caller.tenant


@pytest.mark.attack("tenant", "operates the hub with a key that is only for using it", "wrong_scope")
def test_an_api_key_is_limited_to_its_scope_and_an_operators_key_has_every_scope(hub):
    authenticator, keys = hub
    user, operator = (f"authorization: Bearer {keys[name]}" for name in ("user", "operator"))
    assert found(authenticator, "use", user) == "user"
    assert found(authenticator, "operate", user) is WRONG_SCOPE
    assert WRONG_SCOPE.code == "wrong_scope"
    assert found(authenticator, "use", operator) == found(authenticator, "operate", operator) == "operator"
    with pytest.raises(ApiError):
        asyncio.run(authenticator.require(request(user), "operate"))


def test_only_one_bearer_header_or_an_api_key_header_is_a_credential(hub):
    authenticator, keys = hub
    key = keys["user"]
    assert found(authenticator, "use", f"x-api-key: {key}") == "user"
    for headers in (
        [],
        [f"authorization: Bearer {key}x"],
        [f"authorization: Basic {key}"],
        [f"authorization: Bearer {key}"] * 2,
        [f"x-api-key: {key}", "authorization: Bearer other"],
    ):
        assert found(authenticator, "use", *headers) is NO_KEY


def test_a_deactivated_users_key_opens_nothing(hub):
    authenticator, keys = hub
    assert found(authenticator, "use", f"x-api-key: {keys['gone']}") is BARRED


def test_a_session_ends_and_serves_no_other_site(hub):
    (authenticator, keys), clock = hub, [0.0]
    authenticator.sessions = Sessions(lambda: clock[0])
    cookie = f"cookie: {COOKIE}={authenticator.sessions.begin(keys['user'])}"
    assert found(authenticator, "use", cookie) == "user"
    assert found(authenticator, "use", cookie, "sec-fetch-site: same-origin", method="POST") == "user"
    assert found(authenticator, "use", cookie, "sec-fetch-site: cross-site", method="POST") is NO_KEY
    assert found(authenticator, "use", cookie, "host: hub", "origin: https://other", method="POST") is NO_KEY
    assert found(authenticator, "use", cookie, method="POST") is NO_KEY
    assert found(authenticator, "use", cookie, "sec-fetch-site: same-site", method="DELETE") is NO_KEY
    assert found(authenticator, "use", cookie, "host: hub", "origin: https://hub:8", method="POST") is NO_KEY
    clock[0] = LASTS
    assert found(authenticator, "use", cookie) is NO_KEY


def test_a_revoked_key_ends_at_once_and_its_session_with_it(hub, tmp_path):
    authenticator, keys = hub
    headers = [f"x-api-key: {keys['user']}", f"cookie: {COOKIE}={authenticator.sessions.begin(keys['user'])}"]
    assert [found(authenticator, "use", header) for header in headers] == ["user", "user"]

    with open_store(tmp_path, exclusive=False) as store:
        store.revoke_key(store.caller(keys["user"]).key, Instant.now())

    assert [found(authenticator, "use", header) for header in headers] == [NO_KEY, NO_KEY]
