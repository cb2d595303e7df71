"""`mythos serve-usage`: a month by tenant, signed by the hub and checked by the tenant."""

import json
from dataclasses import replace

import pytest
from click.testing import CliRunner
from tests.estate import KEYS

from mythos._base.files import write_private
from mythos.cli import cli
from mythos.errors import EvidenceError, InputError, MythosError
from mythos.evidence.statement import Envelope
from mythos.home.layout import Home
from mythos.hub import open_store
from mythos.hub.storage.usage_statement import Amounts, sign, verify
from mythos.units import Digest, Instant

START = Instant.parse("2025-12-01T00:00:00Z")
HOST = KEYS["host"]


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    home, first = Home(tmp_path / ".mythos"), START.micros // 3_600_000_000
    write_private(home.key("host"), HOST.to_text().encode())
    (tmp_path / "host.pub").write_text(f"{HOST.verify_key}\r\n")
    hours = [(-1, "acme"), (0, "acme"), (23, "acme"), (743, "acme"), (744, "acme"), (5, "東京"), (5, "")]
    with open_store(home.party("host"), exclusive=False) as store:
        store.add_key("idle", "use", START)
        store.use([(first + hour, "m", str(Digest.of(b"w")), name, 100, 7, 2, 0.5) for hour, name in hours])
    return lambda line: CliRunner().invoke(cli, f"serve-usage {line}", catch_exceptions=False).stdout


@pytest.fixture
def golden(root):
    return (root / "tests/golden/hub/tenant-usage.v1.dsse").read_bytes()


def test_a_month_has_exactly_its_hours_and_every_tenant(run):
    tenants = json.loads(run("show --month 2025-12 --json"))["tenants"]
    assert {one["tenant"]: one["total"]["bytesOut"] for one in tenants} == {
        "acme": 300,
        "idle": 0,
        "東京": 100,
    }


def test_a_statement_is_reproducible_and_holds_one_tenant(run, tmp_path, golden):
    run("sign --month 2025-12 --tenant acme --out acme.dsse")
    assert (tmp_path / "acme.dsse").read_bytes() == golden
    assert "verified: usage of acme in 2025-12" in run("verify acme.dsse --key host.pub")
    usage = verify(golden, HOST.verify_key)
    assert usage.days == {"2025-12-01": Amounts(14, 4, 200, 1000), "2025-12-31": Amounts(7, 2, 100, 500)}
    assert [usage.total] == list(usage.models.values()) == [Amounts(21, 6, 300, 1500)]


def test_a_changed_figure_or_another_signer_is_refused(golden):
    envelope = Envelope.parse(golden)
    changed = replace(envelope, payload=envelope.payload.replace(b":300", b":900"))
    for forged in (changed, Envelope.sign(envelope.statement(), KEYS["owner"])):
        with pytest.raises(EvidenceError):
            verify(forged.to_bytes(), HOST.verify_key)


def test_a_month_is_signed_only_once_it_is_over(golden):
    usage = verify(golden, HOST.verify_key)
    with pytest.raises(InputError, match="not over"):
        sign(usage, HOST, usage.until)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("sign --month 2025-12 --tenant acne --out x", "no tenant 'acne'"),
        ("show --home elsewhere", "no such hub"),
        ("verify host.pub --key .mythos/host/keys/host.key", "is not a public key"),
    ],
)
def test_a_mistake_is_named(run, line, message):
    with pytest.raises(MythosError, match=message):
        run(line)
