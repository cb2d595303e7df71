"""`mythos clock`, on a home whose witness signed with a wrong clock."""

import json
import time
from contextlib import closing, nullcontext
from pathlib import Path

import pytest
from click.testing import CliRunner

from mythos._base.files import write_private
from mythos.cli import cli
from mythos.errors import ClockError
from mythos.evidence.log import Log
from mythos.evidence.note import Checkpoint, Signature, SigningKey, cosign
from mythos.evidence.witness import AddCheckpoint, Witness
from mythos.home.clock import check_clock, last_signed, mend
from mythos.home.layout import Home
from mythos.home.replicas import REPLICAS
from mythos.hub.storage.replica import Replica, note_replica
from mythos.hub.storage.store import open_store
from mythos.units import Instant

DAY = 86_400


def ask(home: Home, seconds: int) -> int:
    """Have the home's witness cosign the log's head at a time; the status."""
    with closing(Log.open(home.log, _key(home, "log"), policy=None)) as log:
        size, note = log.size, log.checkpoint
    with closing(
        Witness(home.party("witness") / "witness.db", _key(home, "witness"), _logs(home))
    ) as witness:
        seen = witness.seen("log")
        reply = witness.add_checkpoint(
            AddCheckpoint(size if seen else 0, (), note).to_bytes(), seconds=seconds
        )
    return reply.status


def _key(home: Home, name: str) -> SigningKey:
    return SigningKey.parse(home.key("owner" if name == "log" else name, name).read_text())


def _logs(home: Home) -> dict[str, list]:
    return {"log": [_key(home, "log").verify_key]}


@pytest.fixture
def home(tmp_path: Path) -> Home:
    """A home whose witness signed two days ahead of the present."""
    made = Home(tmp_path / "h")
    for party, name in (("owner", "log"), ("witness", "witness")):
        key = SigningKey.generate(name, cosigner=name == "witness")
        write_private(made.key(party, name), key.to_text().encode())
    later = int(time.time()) + 2 * DAY
    with closing(Log.open(made.log, _key(made, "log"), policy=None)) as log:
        log.append([b"an entry"])
        line = cosign(_key(made, "witness"), log.checkpoint.text, later)
        log.store.add_cosignatures(1, log.checkpoint.text, {"witness": str(line)}, keep=0)
    assert ask(made, later) == 200
    return made


def run(home: Home, *argv: str) -> dict:
    done = CliRunner().invoke(
        cli, ["clock", "--home", str(home.path), "--json", *argv], catch_exceptions=False
    )
    return json.loads(done.stdout)


def test_a_home_that_was_ahead_is_refused_with_days_and_the_way_back(home: Home) -> None:
    with pytest.raises(ClockError, match=r"2 days 0 hours behind .*mythos clock --mend --home"):
        check_clock(home)
    assert run(home)["behindSeconds"] == pytest.approx(2 * DAY, abs=60)
    assert ask(home, int(time.time())) == 503, "asking alone changes nothing"


@pytest.mark.parametrize(("ahead", "is_refused"), [(1, False), (2, True)])
def test_it_takes_two_other_witnesses_to_say_that_the_clock_is_behind(
    tmp_path: Path, ahead: int, is_refused: bool
) -> None:
    home = Home(tmp_path)
    log = SigningKey.generate("log")
    witnesses = [SigningKey.generate(name, cosigner=True) for name in "abc"]
    listed = "".join(f"witness {key.name} {key.verify_key}\n" for key in witnesses)
    home.policy.write_text(f"log {log.verify_key}\n{listed}quorum none\n")

    note = Checkpoint("log", 1, bytes(32)).sign(log)
    now = int(time.time())
    lines = [cosign(key, note.text, now + DAY * (number < ahead)) for number, key in enumerate(witnesses)]
    write_private(home.log / "witnessed", str(note.with_signatures(lines)).encode())

    with pytest.raises(ClockError) if is_refused else nullcontext():
        check_clock(home)


def test_mending_lets_the_witness_sign_the_present_and_forgets_no_head(home: Home) -> None:
    assert run(home, "--mend")["mended"] == {"cosigned heads": 1, "witnesses": 1, "proofs of receipts": 0}
    assert check_clock(home) == ""
    assert run(home, "--mend")["mended"] == {}
    assert ask(home, int(time.time()) + 1) == 200
    (home.log / "log.db").unlink()  # a log that begins anew is still a fork
    with closing(Log.open(home.log, _key(home, "log"), policy=None)) as log:
        log.append([b"another entry"])
        assert not log.store.cosigned()
    assert ask(home, int(time.time()) + 2) == 422


def test_a_torn_witnessed_head_hides_no_other_signed_time_and_stops_no_mending(home: Home) -> None:
    home.policy.write_text(f"log {_key(home, 'log').verify_key}\nquorum none\n")
    write_private(home.log / "witnessed", b"log\n1")

    with pytest.raises(ClockError, match="2 days 0 hours behind"):
        check_clock(home)

    run(home, "--mend")
    assert check_clock(home) == ""


def test_nothing_is_taken_back_while_the_log_runs(home: Home) -> None:
    with closing(Log.open(home.log, _key(home, "log"), policy=None)) as log:
        done = CliRunner().invoke(cli, ["clock", "--mend", "--home", str(home.path)])
        assert "is running" in str(done.exception)
        assert [Signature.parse(line).name for _, _, line, _ in log.store.cosigned()] == ["witness"]


def test_months_off_are_named(home: Home, monkeypatch: pytest.MonkeyPatch) -> None:
    from mythos.home import clock

    later = clock.Instant.now().plus(94 * DAY)
    monkeypatch.setattr(clock.Instant, "now", lambda: later)
    assert "last active 92 days 0 hours ago" in check_clock(home)


def test_mending_brings_usage_back_to_the_present_and_counts_nothing_twice(home):
    hour, hub, outside = int(time.time()) // 3600, home.party("host"), home.path.parent / "outside"
    rows = [
        (hour + ahead, "m", "w", "t", 0, tokens, 0, 0.0) for ahead, tokens in [(-5, 1), (47, 10), (48, 100)]
    ]
    with open_store(hub, exclusive=True) as store, Replica(hub / "hub.db", outside) as replica:
        note_replica(store, hub, outside)
        store.use(rows)
        store.set_fact("usage stated", str(hour + 47).encode())
        replica.copy()
    assert run(home, "--mend")["mended"]["hours of use"] == 2
    with open_store(hub, exclusive=True) as store, Replica(hub / "hub.db", outside) as replica:
        stated = int(store.fact("usage stated"))
        assert stated in {hour - 1, hour}  # the hour may just have ended
        assert [row[5] for row in store.usage(stated)] == [100], "only this is still to be stated"
        store.use([(stated + 1, "m", "w", "t", 0, 1000, 0, 0.0)])
        replica.copy()
        assert replica.restore_missing() == {}
        with open_store(outside, exclusive=False) as copy:
            assert copy.used()[1] == store.used()[1] == 1111
    assert run(home, "--mend")["mended"] == {}


@pytest.mark.parametrize(("folder", "hours"), [("host", 1), (f"{REPLICAS}/host", None)])
def test_future_usage_alone_is_mended_except_in_a_replica(tmp_path, folder, hours):
    (tmp_path / folder).mkdir(mode=0o700, parents=True)
    (tmp_path / "judged-log.json").touch()
    with open_store(tmp_path / folder, exclusive=True) as store:
        store.use([(100, "m", "w", "t", 0, 1, 0, 0.0)])

    assert mend(Home(tmp_path), Instant(0).plus(DAY)).get("hours of use") == hours
    assert (tmp_path / "judged-log.json").exists() is (hours is None)


def test_the_time_of_a_logs_only_witness_counts_and_needs_no_mending_at_that_time(tmp_path):
    home = Home(tmp_path)
    log = SigningKey.generate("log")
    witness = SigningKey.generate("a", cosigner=True)
    home.policy.write_text(f"log {log.verify_key}\nwitness a {witness.verify_key}\nquorum none\n")
    note = Checkpoint("log", 1, bytes(32)).sign(log)
    write_private(
        home.log / "witnessed", str(note.with_signatures([cosign(witness, note.text, DAY)])).encode()
    )

    assert last_signed(home) == Instant(0).plus(DAY)
    assert mend(home, Instant(0).plus(DAY)) == {}
