"""What a data directory remembers of its hub's versions, its last backup and its files' ends."""

import contextlib
import json
import sqlite3
from datetime import timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding
from tests.estate import WHEN

from mythos.home import expiry, hubs
from mythos.home.last_backup import last_backup, recording_backup
from mythos.home.layout import Home
from mythos.hub.backends.versions import VERSION
from mythos.units import Digest

DAY = 86_400
KEY = Ed25519PrivateKey.from_private_bytes(bytes(32))


@pytest.fixture
def home(tmp_path):
    made = Home(tmp_path / "home")
    made.party("host")
    made.tls.mkdir()
    return made


def certificate(name, days):
    subject = x509.Name.from_rfc4514_string(f"CN={name}")
    start = WHEN.datetime
    builder = x509.CertificateBuilder(subject, subject, KEY.public_key(), 1, start, start + timedelta(days))
    return builder.sign(KEY, None).public_bytes(Encoding.PEM)


def test_a_chain_ends_with_its_first_certificate_and_a_peer_with_its_last(home, tmp_path):
    (home.tls / "tls.crt").write_bytes(certificate("own", 50) + certificate("issuer", 40))
    trusted = [("own", 1), ("peer", 30), ("peer", 2), ("issuer", 60)]
    (home.tls / "ca.crt").write_bytes(b"".join(certificate(*one) for one in trusted))
    (tmp_path / "hub.crt").write_bytes(certificate("hub", 45))

    expiries = expiry.expiring_files(home, tmp_path / "hub.crt", home.tls / "tls.crt")

    assert [one.until.since(WHEN) / DAY for one in expiries] == [30, 40, 45, 60]
    assert "'peer'" in expiries[0].name


@pytest.mark.parametrize(
    ("kind", "notice"),
    [(expiry.CERTIFICATE, 30 * DAY), (expiry.MAKERS_FILE, 7 * DAY), (expiry.OCSP_RESPONSE, 6 * 3600)],
)
def test_each_kind_of_file_is_due_once_less_than_its_notice_is_left(kind, notice):
    file = expiry.Expiry("file", kind, WHEN.plus(notice), "")

    assert not file.is_due(WHEN)
    assert file.is_due(WHEN.plus(1))


def test_only_a_hubs_hardware_files_expire(home):
    for party in ("host", "approver-a"):
        (home.party(party) / "hardware").mkdir()
        (home.party(party) / "hardware" / "chain.pem").write_bytes(certificate("a", 9) + certificate("b", 4))
    home.key("approver-a").with_suffix(".hpke").touch()

    [file] = expiry.expiring_files(home)

    assert file.name.endswith("host/hardware/chain.pem")
    assert (file.kind, file.until) == (expiry.MAKERS_FILE, WHEN.plus(4 * DAY))


def test_a_failed_backup_is_remembered_until_one_succeeds(home):
    with pytest.raises(OSError, match="full"), recording_backup(home, Path("/my backups"), 3):
        raise OSError("full")
    failed = last_backup(home)
    assert (failed.command, failed.failure) == ("mythos backup '/my backups' --keep 3", "full")

    with recording_backup(home, Path("/backups"), None):
        assert last_backup(home) == failed
    succeeded = last_backup(home)
    assert (succeeded.command, succeeded.failure) == ("mythos backup /backups", "")


def test_a_switch_of_version_holds_only_for_the_grant_that_it_replaces(tmp_path):
    old, new, other = (Digest.of(name) for name in (b"old", b"new", b"other"))
    version = json.dumps({"replaces": str(old), "grant": str(new), "sealed": "v2"})
    assert hubs.version_in_use(tmp_path, old) == old

    with contextlib.closing(sqlite3.connect(tmp_path / "hub.db")) as database, database:
        database.execute("CREATE TABLE facts(name, value)")
        database.execute("INSERT INTO facts VALUES(?, ?)", (VERSION, version.encode()))

    assert hubs.last_switch(tmp_path) == hubs.Switch(old, new, Path("v2"))
    assert [hubs.version_in_use(tmp_path, grant) for grant in (old, other)] == [new, other]
