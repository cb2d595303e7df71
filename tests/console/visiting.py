"""A console in this process, with real keys and sessions. The log and the directive service are stand-ins."""

import asyncio
import contextlib
import functools
import html
import json
import re
from dataclasses import replace
from types import SimpleNamespace

import httpx
import pytest
from starlette.applications import Starlette
from tests.access.made import directive
from tests.dossier.conftest import LATER, WEIGHTS, Story, make_policy, take
from tests.hub.orders import NOW, people

from mythos.access.directives import Directives
from mythos.access.follow import DirectiveSet
from mythos.access.lineage import Lineage
from mythos.console import console
from mythos.console.live_case import Live
from mythos.console.orders import Orders
from mythos.dossier.build import build
from mythos.errors import NetworkError
from mythos.hub import Serving, open_store
from mythos.hub.http.auth import Authenticator
from mythos.hub.monitoring.metrics import Metrics
from mythos.hub.protocol.errors import Problem
from mythos.hub.serving.residency import Residency
from mythos.texts import TEXTS

GRANT = "sha256:" + "ab" * 32
OPEN = Serving(None, "tiny-model", WEIGHTS, "build", {"grant": GRANT}, NOW)
CLOSED = Problem(503, "The lease ended.", "lease_ended")
ORDER = directive("order", who={"foreign_person_of": "US"}, models=["*"], effective=str(NOW))
REACHED = {"id": "order", "index": 3, "issued_at": str(NOW), "complete": True, "hubs": []}


def says(page, section, key):
    """Tell whether a page has the English text of this key, whatever is filled into it."""
    fixed = max(re.split(r"\{\w+\}", TEXTS[section][key]["en"]), key=len)
    return fixed in html.unescape(page)


@functools.cache
def dossier():
    story = Story()
    story.live()
    return build(make_policy(), take(story), WEIGHTS, LATER)


class Record:
    """The served model's dossier, without a log."""

    opened = 4000
    failure = None
    is_forgotten = False

    def dossier(self, _weights, *, is_serving):
        self.is_serving = is_serving
        if self.failure:
            raise self.failure
        return dossier()

    def page(self, weights):
        return f"the dossier of {weights}"

    def heads(self):
        return {"acknowledged": 4321, "witnesses": {}}

    def forget(self):
        self.is_forgotten = True


class Service:
    """The directive service. Without a status it does not answer."""

    def __init__(self):
        self.status = 200
        self.reply = REACHED
        self.read = []
        self.signed = []

    def request(self, method, path, body=b""):
        if self.status is None:
            raise NetworkError("no answer")
        (self.signed if method == "POST" else self.read).append((path, body))
        return SimpleNamespace(status=self.status, body=json.dumps(self.reply).encode())


@pytest.fixture(scope="module")
def keys(tmp_path_factory):
    with open_store(tmp_path_factory.mktemp("console"), exclusive=False) as store:
        issued = {
            "revoked": store.add_key("former", "operate", NOW),
            "monitor": store.add_key("prometheus", "metrics", NOW),
            "tenant": store.add_key("company", "use", NOW),
            "person": store.add_key("staff", "use", NOW),
            "operator": store.add_key("first", "operate", NOW),
        }
        store.revoke_key(issued["revoked"].split("-")[1], NOW)
        yield store, issued


class Site:
    """A rehearsal with every page. A test takes away from `options` and `parts` before its first visit."""

    def __init__(self, store, issued):
        self.keys = issued
        self.callers = Authenticator(store)
        self.service = Service()
        self.record = Record()
        self.keeper = SimpleNamespace(state=OPEN, last_weights=WEIGHTS, restarts=3)
        self.parts = SimpleNamespace(
            keeper=self.keeper,
            admission=SimpleNamespace(live={}, waiting=0),
            metrics=Metrics(),
            residency=Residency(),
            seeds=object(),
            desk=SimpleNamespace(data={}),
        )

        followed = SimpleNamespace(held=DirectiveSet(law=Directives.of([ORDER])), lineage=Lineage())
        self.enforcement = SimpleNamespace(followed=followed, people=people(), halted="", denied="")
        self.orders = Orders("unix:/directives", signs=True)
        self.orders.watched(lambda *_: self.enforcement)(None, None)

        live = Live({"nurse": "the nurse's key"}, "unix:/directives")
        self.options = {"log": "unix:/log", "orders": self.orders, "live": live, "served": self._report}

    def _report(self, period):
        raise OSError(f"no report of {period}")

    @functools.cached_property
    def routes(self):
        return console(b"the policy", **self.options)(self.parts, self.callers)

    def visit(self, visitor, request, form=None, *, origin="http://hub", **headers):
        """Send `METHOD PATH` from a page of `origin`, in a session of the visitor's key if it has one."""
        method, path = request.split()
        headers["origin"] = origin
        if visitor in self.keys:
            headers["cookie"] = f"mythos-session={self.callers.sessions.begin(self.keys[visitor])}"

        async def send():
            if isinstance(self.keeper.state, Serving):
                wiped = asyncio.get_running_loop().create_future()
                wiped.set_result(None)
                self.keeper.state = replace(self.keeper.state, engine=SimpleNamespace(ended=wiped))
            transport = httpx.ASGITransport(Starlette(routes=self.routes))
            async with httpx.AsyncClient(transport=transport, base_url="http://hub") as client:
                return await client.request(method, path, data=form, headers=headers)

        return asyncio.run(send())


@pytest.fixture
def site(keys, monkeypatch):
    async def draw(answer):
        return b"<svg/>" if answer else b""

    site = Site(*keys)
    monkeypatch.setattr("mythos.console.routes.Record", lambda *_: site.record)
    monkeypatch.setattr("mythos.console.orders.Peer", lambda *_, **__: contextlib.nullcontext(site.service))
    monkeypatch.setattr("mythos.hub.asking.chart.draw", draw)
    return site
