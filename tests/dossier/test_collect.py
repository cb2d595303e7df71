"""A dossier of one model holds what concerns it, and nobody can leave out an act, a revocation or a trust root."""

import json
import random
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import dataclass, replace
from types import SimpleNamespace
from typing import Any

import pytest
from click.testing import CliRunner
from tests.dossier.conftest import KEYS, LATER, POLICY, WEIGHTS, Story, digest, make_policy
from tests.dossier.conftest import take as whole

import mythos.dossier.collect as module
from mythos.cli import cli
from mythos.dossier import render
from mythos.dossier.build import Capture, Dossier, build
from mythos.dossier.collect import collect, collect_unproven
from mythos.dossier.passport import Passport
from mythos.errors import LogError, MalformedError, QuorumError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.index import Head
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.monitor import Monitor
from mythos.evidence.note import Checkpoint, Note, encode64
from mythos.evidence.prover import Tree
from mythos.evidence.statement import Envelope, Subject
from mythos.evidence.verify import Report, verify

JUDGES = ("approver-a", "approver-b")


@dataclass
class Served:
    """A story's log, asked like a `LogClient`."""

    story: Story

    def checkpoint(self, state: str = "witnessed") -> str:
        return self.story.checkpoint()

    def entries(self, start: int, end: int) -> list[bytes]:
        return self.story.entries[start:end]

    def consistency(self, older: int, newer: int) -> list[bytes]:
        return Tree(map(leaf_hash, self.story.entries)).consistency(older, newer)

    def joint(self, indices: Any, size: int) -> list[bytes]:
        return Tree(map(leaf_hash, self.story.entries)).joint(indices, size)


def monitor(story: Story) -> Monitor:
    return Monitor(Served(story), make_policy())  # type: ignore[arg-type]


def judge(story, name):
    """Return the signed index of an approver who has read this log to its end."""
    own = monitor(story)
    own.read(story.checkpoint())
    head, index = own.listed()
    signed = index.head(Checkpoint.parse(head.text)).sign(KEYS[name])
    return json.dumps({"checkpoint": str(head), "index": str(signed)}).encode()


def let_approvers_answer(monkeypatch, answer):
    """Let each release service, whose address is its approver's name, send `answer(name)`."""

    def connect(name, **_):
        return nullcontext(SimpleNamespace(request=lambda *_: SimpleNamespace(body=answer(name))))

    monkeypatch.setattr(module, "Peer", connect)


@pytest.fixture
def taken(monkeypatch: pytest.MonkeyPatch) -> Callable[..., Capture]:
    def make(story: Story, judges: tuple[str, ...] = JUDGES) -> Capture:
        let_approvers_answer(monkeypatch, lambda name: judge(story, name))
        return collect(Served(story), monitor(story), make_policy(), judges, WEIGHTS)  # type: ignore[arg-type]

    return make


def busy(seed: int = 1) -> Story:
    """A model's whole life among the acts of others and a hub's traffic."""
    chance, story = random.Random(seed), Story()
    story.everything()
    acts, story.entries = story.entries, []
    other = Story(name="another")
    for number, act in enumerate(acts):
        story.entries.append(act)
        for _ in range(chance.randrange(4)):
            other.entries, about = [], Subject("another", digest(f"another {chance.randrange(3)}"))
            match chance.randrange(3):
                case 0:
                    other.add(
                        "revocation",
                        "owner",
                        {"grant": str(digest("a grant")), "reason": "over", "revokedAt": story.now},
                        about,
                    )
                case 1:
                    other.add(
                        "lease",
                        "host",
                        {
                            "grant": str(digest("a grant")),
                            "renewal": 0,
                            "from": story.now,
                            "until": story.now,
                        },
                        about,
                    )
                case _:
                    other.receipts(number)
            story.entries += other.entries
    return story


def file_of(capture: Capture, story: Story) -> dict[str, Any]:
    return json.loads(build(make_policy(), capture, WEIGHTS, LATER).evidence)


def judged(document: dict[str, Any]) -> Report:
    return verify(canonical(document), make_policy(), now=LATER.micros // 1_000_000)


def told(passport: Passport) -> dict[str, Any]:
    """What a passport says, but for what a dossier only counts."""
    counted = {"receipt-batch", "usage", "decision-root", "screening-disposition"}
    return {
        "acts": [act for act in passport.acts if act.kind not in counted],
        "facts": [fact for fact in passport.facts if fact.kind not in counted],
        "rest": replace(passport, acts=(), facts=(), traffic={}),
    }


@pytest.mark.parametrize("seed", range(6))
def test_it_says_of_a_model_what_the_whole_log_says(taken: Callable[..., Capture], seed: int) -> None:
    story = busy(seed)
    short = build(make_policy(), taken(story), WEIGHTS, LATER)
    long = build(make_policy(), whole(story), WEIGHTS, LATER)
    assert short.problems == long.problems == ()
    assert told(short.passport) == told(long.passport)
    for kind in ("receipt-batch", "usage", "decision-root", "screening-disposition"):
        assert short.passport.count(kind) == sum(act.kind == kind for act in long.passport.acts)
        assert short.passport.of(kind)[-1] == long.passport.of(kind)[-1]
    assert len(json.loads(short.evidence)["entries"]) < len(story.entries)
    assert judged(json.loads(short.evidence)).judges == ["Example Models Inc.", "Regional Hub KK"]
    assert "in the log; this is the newest" in render(short, audience="all")


def without(document: dict[str, Any], story: Story, places: set[int]) -> dict[str, Any]:
    """The dossier without these entries, and with an honest proof for the rest."""
    kept = [place for place in document["places"] if place not in places]
    proof = Served(story).joint(kept, len(story.entries))
    return document | {
        "entries": [encode64(story.entries[place]) for place in kept],
        "places": kept,
        "proof": [encode64(one) for one in proof],
    }


def test_no_entry_can_be_left_out(taken: Callable[..., Capture]) -> None:
    story = busy()
    document = file_of(taken(story), story)
    for place in document["places"]:
        report = judged(without(document, story, {place}))
        assert not report.verified, story.entries[place]
        if place:  # without the first trust root nothing can be judged at all
            assert [problem.code for problem in report.problems if problem.where == "index"] == ["left_out"]


@pytest.mark.parametrize("seed", range(40))
def test_dropped_swapped_doubled_and_reordered_entries_are_refused(
    taken: Callable[..., Capture], seed: int
) -> None:
    chance, story = random.Random(seed), busy(seed % 4)
    document = file_of(taken(story), story)
    count, others = (
        len(document["places"]),
        [p for p in range(len(story.entries)) if p not in document["places"]],
    )
    at, to = sorted(chance.sample(range(count), 2))
    match seed % 4:
        case 0:
            changed = without(
                document, story, set(chance.sample(document["places"], chance.randrange(1, count)))
            )
        case 1:  # another entry in its stead, each with a true proof
            places = sorted({*document["places"], chance.choice(others)} - {document["places"][at]})
            changed = without(document | {"places": places}, story, set())
        case 2:
            changed = {
                **document,
                **{k: [*document[k][:to], document[k][at], *document[k][to:]] for k in ("entries", "places")},
            }
        case _:
            entries, places = list(document["entries"]), list(document["places"])
            entries[at], entries[to] = entries[to], entries[at]
            if chance.random() < 0.5:
                places[at], places[to] = places[to], places[at]
            changed = document | {"entries": entries, "places": places}
    assert not judged(changed).verified


def test_a_revocation_cannot_be_hidden_by_another_index(taken: Callable[..., Capture]) -> None:
    """Every way that leaves the judges' signature alone, or uses one that they gave for something else."""
    before, story = Story(), Story()
    for one in (before, story):
        grant = one.live()
    old = file_of(taken(before), before)
    story.revocation(grant)
    document = file_of(taken(story), story)
    assert build(make_policy(), taken(story), WEIGHTS, LATER).passport.revocations
    hidden = without(document, story, {len(story.entries) - 1})
    part = document["index"]["part"]
    row = next(row for row in part["shown"] if row["key"] == grant)
    older = next(row for row in old["index"]["part"]["shown"] if row["key"] == grant)

    def shown(rows: list[dict[str, Any]], **more: Any) -> dict[str, Any]:
        return document["index"] | {"part": part | {"shown": rows} | more}

    rest = [one for one in part["shown"] if one is not row]
    for index in (
        document["index"],
        old["index"],
        document["index"] | {"part": old["index"]["part"]},
        shown(
            [
                *rest[: part["shown"].index(row)],
                row | {k: older[k] for k in ("acts", "chain", "last")},
                *rest[part["shown"].index(row) :],
            ]
        ),
        shown(rest),
        shown([]),
        shown([], hashes=[], size=0),
        None,
    ):
        report = judged(hidden | {"index": index})
        assert not report.verified
        assert "index" in {problem.where for problem in report.problems}
        capture = Capture.of_file(canonical(hidden | {"index": index}))
        assert build(make_policy(), capture, WEIGHTS, LATER).passport.clear_until is None
    for changed in (hidden | {"checkpoint": old["checkpoint"]}, old | {"checkpoint": document["checkpoint"]}):
        assert not judged(changed).verified


def test_two_organisations_must_have_signed_the_index(taken: Callable[..., Capture]) -> None:
    story = Story()
    story.live()
    with pytest.raises(QuorumError, match=r"too few organisations.*Example Models Inc\."):
        taken(story, ("approver-a",))
    with pytest.raises(QuorumError, match=r"too few organisations"):
        taken(story, ("approver-a", "approver-a"))
    with pytest.raises(QuorumError, match=r"too few organisations"):
        taken(story, ("approver-a", "host"))  # a host may not judge
    document = file_of(taken(story), story)
    note = Note.parse(document["index"]["head"])
    assert Head.parse(note.text).text == note.text
    for line in note.signatures:
        alone = document["index"] | {"head": str(Note(note.text, (line,)))}
        assert [p.code for p in judged(document | {"index": alone}).problems] == ["quorum"]
    forged = document["index"] | {"head": str(note).replace(str(note.signatures[0])[-8:], "AAAAAAA=")}
    assert not judged(document | {"index": forged}).verified


def test_a_judge_that_is_behind_reads_on_and_one_that_differs_is_outvoted(
    taken: Callable[..., Capture], monkeypatch: pytest.MonkeyPatch
) -> None:
    story, behind = Story(), Story()
    grant = story.live()
    behind.live()
    late = [judge(behind, "approver-b")]
    story.revocation(grant)

    def judged_by(name: str) -> bytes:
        return late.pop() if name == "approver-b" and late else judge(story, name)

    let_approvers_answer(monkeypatch, judged_by)
    args: Any = (Served(story), monitor(story), make_policy())
    assert collect(*args, JUDGES, WEIGHTS).chosen is not None
    wrong = judge(behind, "auditor")
    let_approvers_answer(monkeypatch, lambda name: wrong if name == "auditor" else judge(story, name))
    made = build(make_policy(), collect(*args, (*JUDGES, "auditor"), WEIGHTS), WEIGHTS, LATER)
    assert made.problems == ()
    let_approvers_answer(monkeypatch, lambda _: b"<html>Bad gateway</html>")
    with pytest.raises(LogError, match="no approver confirmed"):
        collect(*args, JUDGES, WEIGHTS)


def test_without_judges_nobody_says_what_is_not_there(story: Story) -> None:
    story.live()
    capture = collect_unproven(Served(story), monitor(story), WEIGHTS)  # type: ignore[arg-type]
    made = build(make_policy(), capture, WEIGHTS, LATER)
    assert [problem.code for problem in made.problems] == ["unproven"]
    assert made.passport.clear_until is None
    assert made.passport.name == story.name


def test_the_file_can_be_read_again_and_a_newer_one_is_named(taken: Callable[..., Capture]) -> None:
    story = busy(3)
    made: Dossier = build(make_policy(), taken(story), WEIGHTS, LATER)
    again = build(make_policy(), Capture.of_file(made.evidence), WEIGHTS, LATER)
    assert (again.evidence, again.passport) == (made.evidence, made.passport)
    newer = canonical(json.loads(made.evidence) | {"formatVersion": 3})
    with pytest.raises(MalformedError, match="newer mythos is needed"):
        Capture.of_file(newer)
    [problem] = verify(newer, make_policy(), now=0).problems
    assert "a newer verifier is needed" in problem.message


def test_every_flipped_byte_is_noticed(taken: Callable[..., Capture]) -> None:
    story, chance = Story(), random.Random(2)
    story.live()
    data = build(make_policy(), taken(story), WEIGHTS, LATER).evidence
    for at in chance.sample(range(len(data)), 400):
        changed = data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]
        report = verify(changed, make_policy(), now=LATER.micros // 1_000_000)
        assert not report.verified, data[at - 20 : at + 20]


def test_its_size_does_not_grow_with_the_log(taken: Callable[..., Capture]) -> None:
    story = busy()
    small = build(make_policy(), taken(story), WEIGHTS, LATER)
    other = Story(name="another")
    for number in range(3000):
        other.receipts(number)
    story.entries += other.entries
    large = build(make_policy(), taken(story), WEIGHTS, LATER)
    assert large.passport.count("receipt-batch") == small.passport.count("receipt-batch") + 3000
    assert len(large.evidence) < 1.2 * len(small.evidence)


def _anywhere(value: Any, chance: random.Random, odd: Any) -> Any:
    """The same document with one part of it, anywhere, replaced or taken away."""
    if not isinstance(value, dict | list) or not value or chance.random() < 0.15:
        return odd
    if isinstance(value, dict):
        key = chance.choice(sorted(value))
        if chance.random() < 0.1:
            return {k: v for k, v in value.items() if k != key}
        return value | {key: _anywhere(value[key], chance, odd)}
    at = chance.randrange(len(value))
    if chance.random() < 0.1:
        return [*value[:at], *value[at + 1 :]]
    return [*value[:at], _anywhere(value[at], chance, odd), *value[at + 1 :]]


def test_a_hostile_file_gets_a_report_and_never_breaks_the_verifier(taken: Callable[..., Capture]) -> None:
    story, chance = Story(), random.Random(9)
    story.live()
    document = file_of(taken(story), story)
    odds = [
        None,
        True,
        0,
        -1,
        1 << 52,
        "",
        "x",
        "AAAA",
        [],
        {},
        [[]],
        {"a": 1},
        "sha256:" + "0" * 64,
        "mythos-index/v1\n",
    ]
    for _ in range(600):
        changed = _anywhere(document, chance, chance.choice(odds))
        if changed != document:
            assert not verify(canonical(changed), make_policy(), now=LATER.micros // 1_000_000).verified


@pytest.mark.parametrize(("named", "orders"), [("base", 1), (f'"{digest("base")}"', 1), ("unrelated", 0)])
def test_an_order_about_an_ancestor_is_in_the_dossier(story, taken, named, orders):
    story.trust()
    story.identity()
    identity = Envelope.parse(story.entries[-1]).statement().predicate
    story.add("model-identity", "owner", identity | {"name": "base"}, Subject("base", digest("base")))
    story.derivation(digest("parent"), digest("base"))
    story.derivation(WEIGHTS, digest("parent"))
    story.directive(named)

    dossier = build(make_policy(), taken(story), WEIGHTS, LATER)
    assert not dossier.problems
    assert dossier.passport.name == story.name
    assert len(dossier.passport.of("directive")) == orders


def test_an_ancestor_of_the_same_name_does_not_make_the_name_ambiguous(story, taken, tmp_path):
    story.trust()
    story.identity()
    identity = Envelope.parse(story.entries[-1]).statement().predicate
    story.add("model-identity", "owner", identity, Subject(story.name, digest("base")))
    story.derivation(WEIGHTS, digest("base"))

    (tmp_path / "dossier.json").write_bytes(build(make_policy(), taken(story), WEIGHTS, LATER).evidence)
    (tmp_path / "policy").write_text(POLICY)
    files = ["--from", str(tmp_path / "dossier.json"), "--policy", str(tmp_path / "policy")]
    shown = CliRunner().invoke(cli, ["dossier", "show", *files, "--model", story.name, "--json"])
    assert f'"{WEIGHTS}"' in shown.stdout, shown.output


def test_an_excerpt_counts_the_traffic_that_it_leaves_out_and_names_who_vouched_for_it(story, taken):
    story.trust()
    story.identity()
    for number in range(3):
        story.receipts(number)

    passport = build(make_policy(), taken(story), WEIGHTS, LATER).passport

    assert (passport.size, passport.count("receipt-batch")) == (5, 3)
    assert [act.index for act in passport.acts] == [0, 1, 4]
    assert passport.judges == ("Example Models Inc.", "Regional Hub KK")
