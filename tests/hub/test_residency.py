"""Countries, retention and erasure: a real front, log and witness, with a scripted model."""

import json
import time
from dataclasses import replace

import pytest
from click.testing import CliRunner
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.client.conftest import log  # noqa: F401 (its trust root puts the hub in JP)
from tests.estate import POLICY_TEXT
from tests.hub.relayed import relayed

from mythos.cli import cli
from mythos.client import verify_answer
from mythos.errors import EvidenceError, InputError
from mythos.hub.serving.residency import Residency
from mythos.hub.storage.replica import Replica
from mythos.hub.storage.retention import Retention
from mythos.hub.storage.store import Store
from mythos.units import Instant

DAY = 86_400
TERMS = Retention(7, tenants={"nothing": (0, 0), "bank": (365, 400)})
CHAT = {"messages": [{"role": "user", "content": "canary"}]}


@pytest.fixture(scope="module")
def hub(log, tmp_path_factory):  # noqa: F811
    residency = Residency(lambda: "JP", TERMS)
    with relayed(
        tmp_path_factory.mktemp("hub"), settings={"log": log.log, "residency": residency}
    ) as running:
        yield running


def key(hub, tenant, **terms):
    return {"authorization": f"Bearer {hub.store.add_key(tenant, 'use', Instant.now(), **terms)}"}


def answered(hub, headers, body=CHAT):
    """Return the response, the path of its receipt, and the receipt."""
    response = hub.client.post("/v1/chat/completions", json=body, headers=headers)
    path = f"/v1/receipts/{response.headers['x-mythos-receipt']}"
    deadline = time.monotonic() + 120
    while (receipt := hub.client.get(path, headers=headers)).status_code == 202:
        assert time.monotonic() < deadline
        time.sleep(0.1)
    return response, path, receipt.content


def due(days, since):
    """Return the days that may be promised for an answer given since then: two, if midnight fell between."""
    return {at.plus(days * DAY + 3600).datetime.date().isoformat() for at in (since, Instant.now())}


@pytest.mark.parametrize(
    "path", ["/v1/chat/completions", "/v1/messages", "/v1/responses", "/v1/messages/count_tokens"]
)
@pytest.mark.parametrize(("of_key", "header"), [("DE", None), (None, "de, kr"), ("JP", "DE"), ("DE", "JP")])
def test_a_key_or_a_request_that_demands_another_country_reaches_no_model(hub, path, of_key, header):
    headers = key(hub, "acme", countries=of_key) | ({"x-mythos-country": header} if header else {})
    before = len(hub.server.got)
    refused = hub.client.post(path, json=CHAT, headers=headers)
    assert (refused.status_code, len(hub.server.got)) == (403, before)
    assert "puts this hub in JP" in refused.text


def test_a_demand_that_is_met_or_misspelt(hub):
    def status(demand):
        return hub.client.post(
            "/v1/chat/completions", json=CHAT, headers={"x-mythos-country": demand}
        ).status_code

    assert [status(demand) for demand in ("JP", "kr, jp", "Japan", "", "JP,")] == [200, 200, 400, 400, 400]
    assert hub.client.get("/v1/models").json()["data"][0]["mythos"]["country"] == "JP"


def test_a_hub_that_relays_to_another_machine_names_no_country(log, tmp_path):  # noqa: F811
    with relayed(
        tmp_path, settings={"log": log.log, "residency": Residency(lambda: "JP", relays=True)}
    ) as hub:
        assert (
            hub.client.post("/v1/chat/completions", json=CHAT, headers={"x-mythos-country": "JP"}).status_code
            == 403
        )
        response, _, receipt = answered(hub, {})
    with pytest.raises(EvidenceError, match="relays"):
        verify_answer(receipt, log.policy, request=response.request.content, response=None, countries=["JP"])


@pytest.mark.parametrize("words", [1, 10_000])
def test_of_a_tenant_with_no_retention_only_digests_are_written(hub, log, words):  # noqa: F811
    body = {"messages": [{"role": "user", "content": "canary " * words}]}
    began = Instant.now()
    response, _, receipt = answered(hub, key(hub, "nothing"), body)
    proof = verify_answer(receipt, log.policy, request=response.request.content, response=response.content)
    assert proof.country == "JP"
    assert proof.erase_by in due(1, began)
    kept = hub.parts.receipts._vault.unlock(proof.id, hub.store.receipt(proof.id).transcript)
    assert (kept["answer"], kept.keys() & {"request", "stored"}) == (None, set())


def test_a_tenant_erases_a_transcript_and_anybody_checks_the_statement(hub, log, tmp_path):  # noqa: F811
    acme, began = key(hub, "acme"), Instant.now()
    _, path, receipt = answered(hub, acme)
    _, other, _ = answered(hub, acme)
    locked = hub.store.receipt(path.rpartition("/")[2]).transcript
    assert hub.client.delete(path, headers=key(hub, "stranger")).status_code == 404
    erased = hub.client.delete(path, headers=acme).content
    assert hub.client.delete(path, headers=acme).content == erased
    assert not any(locked[20:80] in file.read_bytes() for file in hub.store._path.parent.glob("hub.db*"))
    gone = hub.client.get(path, headers=acme)
    assert gone.status_code == 410
    (tmp_path / "receipt").write_bytes(receipt)
    (tmp_path / "policy").write_text(POLICY_TEXT)

    def verify(statement):
        (tmp_path / "erasure").write_bytes(statement)
        files = [str(tmp_path / name) for name in ("receipt", "erasure", "policy")]
        return CliRunner().invoke(
            cli, ["verify", files[0], "--erasure", files[1], "--policy", files[2], "--json"]
        )

    for statement in (erased, gone.content):
        document = json.loads(verify(statement).stdout)
        assert document["country"] == "JP"
        assert document["eraseBy"] in due(7, began)
        assert (document["erasure"]["cause"], document["erasure"]["late"]) == ("tenant", False)
    of_other = hub.client.delete(other, headers=acme).json()
    forged = json.loads(erased) | {"signatures": of_other["signatures"]}
    for statement in (json.dumps(of_other), json.dumps(forged), "{}", "[", '{"error": {}}'):
        refused = verify(statement.encode())
        assert refused.exit_code
        assert "erasedAt" not in refused.stdout


def test_a_minimum_holds_against_the_tenant_and_the_operator(hub):
    bank = key(hub, "bank")
    _, path, _ = answered(hub, bank)
    assert hub.client.delete(path, headers=bank).json()["error"]["code"] == "retention_minimum"
    hub.store.erase(Instant.now())
    assert hub.client.get(path, headers=bank).status_code == 200


def test_a_grant_shortens_a_retention_but_not_a_minimum():
    now = Instant.now()
    assert TERMS.of("bank", 366, now).at_most == now.plus(366 * DAY)
    assert TERMS.of("bank", 364, now) is None
    for wrong in ({"least": 1}, {"audited": True}):
        with pytest.raises(InputError, match="nothing"):
            replace(TERMS, **wrong)


def line(store, name, opened, terms):
    store.begin(name, "t", "m", "w", b"transcript", opened, terms.of("t", 1000, opened))
    store.finish(name, b"transcript", b"leaf")


@settings(max_examples=25, deadline=None, derandomize=True, database=None)
@given(st.lists(st.tuples(*[st.integers(0, 4)] * 3), max_size=8), st.integers(0, 9))
def test_a_sweep_keeps_every_promise_whatever_the_settings_are_now(tmp_path_factory, answers, days):
    folder, now = tmp_path_factory.mktemp("sweep"), Instant.now()
    store = Store(folder / "hub.db")
    for number, (age, least, more) in enumerate(answers):
        line(store, str(number), now.plus(-age * DAY - 60), Retention(least + more, least))
    with Replica(folder / "hub.db", folder / "copy") as replica:
        replica.copy()
        store.erase(now.plus(-days * DAY))
        replica.erase(now.plus(-days * DAY).micros)
    for one in (store, Store(folder / "copy" / "hub.db")):
        for number, (age, least, more) in enumerate(answers):
            due = age >= max(1, least + more) or age >= max(days, least)
            assert (one.receipt(str(number)).transcript is None) is due
        one.close()


def test_a_restored_hub_does_not_bring_an_erased_transcript_back(tmp_path):
    stores = {name: Store(tmp_path / f"{name}.db") for name in ("live", "backup")}
    for store in stores.values():
        line(store, "r", Instant.now(), TERMS)
        store.add_batch(1, b"entry", ["r"])
    with Replica(tmp_path / "live.db", tmp_path / "copy") as replica:
        replica.copy()
        stores["live"].erase_one("r", Instant(5))
        replica.copy()
    with Replica(tmp_path / "backup.db", tmp_path / "copy") as replica:
        assert replica.restore_missing()["transcripts erased later"] == 1
    for store in (*stores.values(), Store(tmp_path / "copy" / "hub.db")):
        row = store.receipt("r")
        assert (row.transcript, row.erased, store.was_asked_to_erase("r")) == (None, 5, True)
        store.close()


@pytest.mark.parametrize(
    ("tenant", "granted", "days"),
    [
        ("acme", 30, (3, 9)),
        ("acme", 3, (3, 3)),
        ("acme", 2, None),
        ("lax", 30, (2, 4)),
        ("other", 30, (2, 7)),
    ],
)
def test_the_higher_minimum_and_the_lower_maximum_bound_a_transcript(tenant, granted, days):
    retention = Retention(7, 2, {"acme": (3, 9), "lax": (1, 4)})

    terms = retention.of(tenant, granted, Instant(0))

    kept = terms and tuple(time.since(Instant(0)) / 86_400 for time in (terms.at_least, terms.at_most))
    assert (kept, retention.longest(granted)) == (days, min(granted, 9))


def test_only_digests_are_kept_for_a_day_without_retention_unless_the_hub_is_audited():
    terms = Retention(0).of("acme", 7, Instant(0))

    assert (terms.transcript, terms.at_most, Retention(0).longest(7)) == (False, Instant(0).plus(86_400), 1)
    assert Retention(audited=True).of("acme", 0, Instant(0)).transcript


@pytest.mark.parametrize(("second", "day"), [(82_799, "1970-01-08"), (82_800, "1970-01-09")])
def test_the_promised_day_of_erasure_allows_for_the_hourly_sweep(second, day):
    assert Retention(7).of("acme", 7, Instant(0).plus(second)).erase_by == day
