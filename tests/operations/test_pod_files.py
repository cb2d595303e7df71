"""Which certificate a pod takes from its host, and which of its small files it saves."""

import contextlib
import sqlite3
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from mythos.home import certificates
from mythos.hub.policy.people import DECISIONS_LOGGED
from mythos.operations.pod.identity import OperatorIdentity
from mythos.operations.pod.saved_files import SavedFiles
from mythos.units import Instant

ISSUED = datetime(2026, 6, 1, tzinfo=UTC)
DAY = 86_400


@pytest.mark.parametrize(
    ("key", "days", "is_taken", "warns"),
    [("tls.key", 335, True, False), ("tls.key", 336, True, True), ("tls.key", 365, False, True),
     ("issuer.key", 0, False, True)],
)  # fmt: skip
def test_the_operators_certificate_is_taken_with_its_own_key_until_its_end(
    tmp_path, key, days, is_taken, warns
):
    operator, supplied = tmp_path / "operator", tmp_path / "identity.pem"
    certificates.identity_for(operator, "hub.example", ISSUED)
    supplied.write_bytes((operator / "tls.crt").read_bytes() + (operator / key).read_bytes() + bytes(99))
    identity = OperatorIdentity(supplied, tmp_path / "tls")

    assert bool(identity.refresh(Instant.of(ISSUED).plus(days * DAY))) == warns
    assert identity.is_installed == (tmp_path / "tls/tls.key").exists() == is_taken


def test_changes_and_removals_are_saved_and_logged_decisions_archived(tmp_path):
    folder, restored = tmp_path / "host", tmp_path / "restored"
    (folder / "directives/decisions").mkdir(parents=True)
    for name in (
        "changed",
        "gone",
        "judged-log.json",
        *(f"directives/decisions/{n}.records" for n in (5, 6)),
    ):
        (folder / name).write_text("old")

    with contextlib.closing(sqlite3.connect(":memory:")) as connection:
        connection.execute("CREATE TABLE facts AS SELECT ? AS name, 5 AS value", (DECISIONS_LOGGED,))
        database = SimpleNamespace(
            execute=lambda sql, *values: (
                connection.executescript(sql) if ";" in sql else connection.execute(sql, *values)
            )
        )
        files = SavedFiles(folder, database)
        files.store()
        (folder / "changed").write_text("newer")
        (folder / "gone").unlink()
        files.store()

        SavedFiles(restored, database).restore()
        archived = connection.execute("SELECT * FROM pod_archive").fetchall()

    contents = {path.name: path.read_text() for path in restored.rglob("*") if path.is_file()}
    assert contents == {"changed": "newer", "6.records": "old"}
    assert archived == [("directives/decisions/5.records", b"old")]
