"""A monitor reads a log once, remembers where it stopped, and refuses a log that does not go on from there."""

import json
import random
from dataclasses import dataclass, field, replace

import pytest

from mythos.errors import EvidenceError, InconsistentError, NotTrustedError, QuorumError
from mythos.evidence import monitor as module
from mythos.evidence.index import TRAFFIC, name_of, payload_of, type_of
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.monitor import SAVE_AFTER_ENTRIES, Monitor
from mythos.evidence.policy import Policy
from mythos.evidence.prover import Tree
from mythos.evidence.statement import Envelope, Statement, Subject, predicate_type

from . import samples

LIFE = samples.whole_life()
ACTS = [(i, e) for i, e in enumerate(LIFE) if Envelope.parse(e).statement().act not in TRAFFIC]


@dataclass
class Served:
    """A log in memory that counts what is read of it."""

    data: list[bytes]
    read: int = 0
    witnesses: list = field(default_factory=lambda: list(samples.WITNESSES))

    def head(self, size=None):
        return str(samples.head(self.data[:size], witnesses=self.witnesses))

    def entries(self, start, end):
        found = self.data[start:end][:256]
        self.read += len(found)
        return found

    def consistency(self, size1, size2):
        return Tree(map(leaf_hash, self.data)).consistency(size1, size2)


def traffic(count):
    usage = samples.signed(samples.SAMPLES["usage"])
    return [usage] * count


def test_every_act_but_traffic_is_kept_and_read_once(tmp_path):
    log = Served([*LIFE[:5], *traffic(600), *LIFE[5:]])
    monitor = Monitor(log, samples.POLICY, tmp_path / "log.json")
    first = monitor.read(log.head(605))
    assert [index for index, _ in first.acts] == [0, 1, 2, 3, 4]
    second = monitor.read(log.head(), len(first.acts))
    assert [entry for _, entry in (*first.acts, *second.acts)] == [entry for _, entry in ACTS]
    assert next(index for index, _ in second.acts) == 605
    assert log.read == len(log.data)
    assert second.frontier.root() == Tree(map(leaf_hash, log.data)).root()


def test_after_a_restart_it_reads_on_and_never_anew(tmp_path):
    path = tmp_path / "log.json"
    log = Served([*LIFE, *traffic(SAVE_AFTER_ENTRIES)])
    before = Monitor(log, samples.POLICY, path).read(log.head())
    log.data += [LIFE[1], *traffic(3)]
    log.read = 0
    after = Monitor(log, samples.POLICY, path).read(log.head())
    assert log.read == 4
    assert after.acts == [*before.acts, (len(LIFE) + SAVE_AFTER_ENTRIES, LIFE[1])]
    assert after.frontier.size == len(log.data)


def test_the_file_holds_no_traffic_and_is_not_written_at_every_entry(tmp_path, monkeypatch):
    written, real = [], module.write_private
    monkeypatch.setattr(
        module, "write_private", lambda path, data: (written.append(len(data)), real(path, data))
    )
    log, now = Served(list(LIFE)), [0.0]
    monitor = Monitor(log, samples.POLICY, tmp_path / "log.json", clock=lambda: now[0])
    monitor.read(log.head())
    for _ in range(40):
        log.data += traffic(100)
        monitor.read(log.head())
    assert 2 <= len(written) <= 1 + 40 * 100 // SAVE_AFTER_ENTRIES
    assert max(written) - min(written) < 100, "what is kept grew with the traffic"
    now[0] += module.SAVE_AFTER_SECONDS
    log.data += traffic(1)
    count = len(written)
    monitor.read(log.head())
    monitor.read(log.head())
    assert len(written) == count + 1


def _damaged(data, chance):
    """Cut, flipped, doubled, emptied, of another version, or not there."""
    at = chance.randrange(len(data))
    return chance.choice(
        [
            data[:at],
            data[:at] + bytes([data[at] ^ 1 << chance.randrange(8)]) + data[at + 1 :],
            data + data,
            b"",
            data.replace(b"judged-log 2", b"judged-log 3", 1),
            None,
        ]
    )


def test_losing_cutting_or_damaging_the_file_costs_time_and_never_truth(tmp_path):
    path, chance = tmp_path / "log.json", random.Random(5)
    log = Served([*LIFE, *traffic(50)])
    true = Monitor(log, samples.POLICY, path).read(log.head())
    whole = path.read_bytes()
    for _ in range(200):
        data = _damaged(whole, chance)
        path.unlink(missing_ok=True)
        if data is not None:
            path.write_bytes(data)
        log.read = 0
        found = Monitor(log, samples.POLICY, path).read(log.head())
        assert (found.acts, found.frontier.pack()) == (true.acts, true.frontier.pack())
        assert log.read == (0 if data == whole else len(log.data))


@pytest.mark.parametrize("kept", [0, 1, 20, 59])
@pytest.mark.attack("log", "comes back from a backup with fewer entries", "inconsistent")
def test_a_log_that_was_restored_or_forked_is_refused_also_after_a_restart(tmp_path, kept):
    path = tmp_path / "log.json"
    log = Served([*LIFE, *traffic(40)])
    Monitor(log, samples.POLICY, path).read(log.head())
    older = Served(log.data[:kept])
    with pytest.raises(InconsistentError, match=r"restored from an older copy.*move .*log.json away"):
        Monitor(older, samples.POLICY, path).read(older.head())
    forked = Served([*log.data[:kept], LIFE[3], *traffic(80)])
    for monitor in (Monitor(forked, samples.POLICY, path), Monitor(forked, samples.POLICY, path)):
        with pytest.raises(InconsistentError, match="does not continue"):
            monitor.read(forked.head())
    assert Monitor(log, samples.POLICY, path).read(log.head()).frontier.size == len(log.data)


def test_an_older_head_of_the_same_log_changes_nothing(tmp_path):
    """A log that was killed may have lost its last cosignatures, and not the entries under them."""
    log = Served([*LIFE, *traffic(10)])
    monitor = Monitor(log, samples.POLICY, tmp_path / "log.json")
    newest = monitor.read(log.head())
    assert monitor.read(log.head(20)) == newest or monitor.read(log.head(20)).note == newest.note
    assert monitor.read(log.head(20)).frontier.size == len(log.data)


def test_only_heads_that_the_policy_believes_are_followed(tmp_path):
    log = Served(list(LIFE))
    monitor = Monitor(log, samples.POLICY, tmp_path / "log.json")
    log.witnesses = samples.WITNESSES[:1]
    with pytest.raises(QuorumError):
        monitor.read(log.head())
    assert log.read == 0, "nothing is read on the word of an unwitnessed head"
    assert Monitor(log, samples.POLICY, witnessed=False).read(log.head()).acts == ACTS
    other = Policy.parse(
        samples.POLICY_TEXT.replace(str(samples.LOG.verify_key), str(samples.key("x").verify_key))
    )
    with pytest.raises(NotTrustedError):
        Monitor(log, other, witnessed=False).read(log.head())


def test_entries_that_the_head_does_not_cover_are_refused():
    log = Served(list(LIFE))
    head = log.head()
    log.data[7] = LIFE[8]
    with pytest.raises(InconsistentError):
        Monitor(log, samples.POLICY).read(head)
    del log.data[7:]
    with pytest.raises(InconsistentError, match="missing"):
        Monitor(log, samples.POLICY).read(head)


def test_a_checkpoint_whose_entries_break_off_leaves_no_trace(tmp_path):
    log = Served([*LIFE, *[b"."] * 70_000])
    monitor = Monitor(log, samples.POLICY, tmp_path / "log.json")
    old_checkpoint = Served(LIFE).head()
    monitor.read(old_checkpoint)
    real = log.entries

    log.entries = lambda start, end: real(start, end) if end < 69_000 else []
    with pytest.raises(InconsistentError):
        monitor.read(log.head())

    assert str(monitor.read(old_checkpoint).note) == old_checkpoint
    assert str(Monitor(log, samples.POLICY, tmp_path / "log.json").remembered().note) == old_checkpoint


def test_a_cache_that_has_not_reached_its_checkpoint_is_not_used(tmp_path):
    """Release 0.5.0 saved a long read halfway, under the checkpoint that it was reading up to."""
    log = Served([*LIFE, *traffic(10)])
    monitor = Monitor(log, samples.POLICY, tmp_path / "log.json")
    short = Served(LIFE).head()
    monitor.read(short)
    monitor._save(module.Note.parse(log.head()))

    assert str(Monitor(log, samples.POLICY, tmp_path / "log.json").read(short).note) == short


def test_the_type_is_read_as_the_statement_says_it():
    """A subject or a predicate cannot pass an act off as traffic."""
    chance = random.Random(7)
    lures = [
        f'","predicateType":"{predicate_type("usage")}","subject":[{{"',
        '"',
        "\\",
        "predicateType",
        ",",
        "\u2028",
    ]
    for act in samples.SAMPLES:
        statement = Envelope.parse(samples.signed(samples.SAMPLES[act])).statement()
        name = "".join(chance.choice(lures) for _ in range(6))
        lured = Statement(
            (*statement.subjects, Subject(name, samples.WEIGHTS)),
            statement.predicate_type,
            {name: name, "predicateType": name},
        )
        for one in (statement, lured):
            entry = Envelope.sign(one, samples.KEYS["owner"]).to_bytes()
            assert type_of(payload_of(entry)) == one.predicate_type
    for junk in (b"", b"{}", b'{"payload":"', b'{"payload":"!"', b'{"payload":"AAAA"', bytes(40)):
        assert name_of(type_of(payload_of(junk))) not in TRAFFIC


def test_the_file_says_what_it_is(tmp_path):
    path = tmp_path / "log.json"
    log = Served(list(LIFE))
    Monitor(log, samples.POLICY, path).read(log.head())
    header, _, body = path.read_bytes().partition(b"\n")
    assert header.startswith(b"mythos judged-log 2 ")
    assert json.loads(body)["size"] == len(LIFE)
    assert path.stat().st_mode & 0o077 == 0
    with pytest.raises(EvidenceError):
        Monitor(log, samples.POLICY, path).read("no note")


def test_a_cache_is_ignored_if_it_was_changed_or_the_policy_no_longer_accepts_it(tmp_path):
    path = tmp_path / "log.json"
    log = Served(LIFE[:2])
    Monitor(log, samples.POLICY, path).read(log.head())

    assert Monitor(log, samples.POLICY, path).remembered().acts == ACTS[:2]
    assert Monitor(log, replace(samples.POLICY, logs=()), path).remembered() is None

    path.write_bytes(path.read_bytes().replace(b'[1,"', b'[7,"'))
    assert Monitor(log, samples.POLICY, path).remembered() is None


def test_entries_of_a_read_that_broke_off_are_counted_only_once():
    entries = [LIFE[0], *traffic(2), *LIFE[1:3]]
    head = Served(entries).head()
    log = Served(entries[:-1])
    interrupted, fresh = (Monitor(log, samples.POLICY) for _ in range(2))
    with pytest.raises(InconsistentError):
        interrupted.read(head)

    log.data = entries

    assert interrupted.read(head).acts == fresh.read(head).acts
    assert interrupted.listed()[1].listed == fresh.listed()[1].listed
