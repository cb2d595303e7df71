"""The verifier: what is whole verifies, and every byte that is not what it was is refused with its code."""

import dataclasses
import json
import random
import sys
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA44PrivateKey
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.custody import world

from mythos.errors import InputError
from mythos.evidence import predicates as acts
from mythos.evidence.canonical_json import canonical
from mythos.evidence.merkle import leaf_hash, tile_path
from mythos.evidence.note import (
    COSIGNATURE_44,
    Checkpoint,
    Signature,
    SigningKey,
    VerifyKey,
    cosign,
    encode64,
)
from mythos.evidence.policy import Policy
from mythos.evidence.prover import Tree
from mythos.evidence.statement import Envelope, Statement, commit
from mythos.evidence.tiles import Projection
from mythos.evidence.verify import check_path, main, verify
from mythos.units import Digest

from . import golden, samples


def _verify(data: bytes, policy: Policy | None = samples.POLICY, *, answer: bytes | None = None):
    return verify(data, policy, now=samples.NOW, answer=answer)


def _codes(data: bytes, policy: Policy | None = samples.POLICY, *, answer: bytes | None = None):
    report = _verify(data, policy, answer=answer)
    assert not report.verified
    return {problem.code for problem in report.problems}


LIFE = samples.whole_life()
SMALL = samples.small_dossier()


def test_a_whole_life_verifies():
    report = _verify(samples.dossier(LIFE))
    document = report.to_dict()
    assert [(grant["state"], grant["closed"]) for grant in document.pop("grants")] == [("expired", True)]
    assert (len(document.pop("audits")), len(document.pop("incidents"))) == (1, 2)
    assert document == {
        "verified": True,
        "kind": "dossier",
        "size": len(LIFE),
        "root": Tree(map(leaf_hash, LIFE)).root().hex(),
        "witnesses": ["host-witness", "regulator-witness"],
        "acts": len(LIFE),
        "judges": [],
        "problems": [],
    }
    assert [entry.index for entry in report.entries] == list(range(len(LIFE)))
    assert report.trust is not None


@pytest.mark.parametrize("file", ["dossier.v1.json", "receipt.v1.json"])
def test_the_golden_files_of_every_release_verify(file):
    data = (golden.GOLDEN / file).read_bytes()
    policy = Policy.parse((golden.GOLDEN / "trust.policy").read_bytes())
    assert _verify(data, policy).verified
    assert data == golden.golden_files()[file]


def test_without_a_policy_nothing_is_believed():
    report = _verify(SMALL, None)
    assert [(p.code, p.where) for p in report.problems] == [("no_trust", "dossier")]
    assert not report.verified
    assert report.size == 3  # shown, not believed
    assert _codes(samples.answered().file, None) == {"no_trust"}
    assert _codes(SMALL, Policy.parse(f"log {samples.LOG.verify_key}\nquorum none\n")) == {"no_trust"}


@pytest.mark.slow
@pytest.mark.soak
def test_every_single_byte_mutation_of_a_small_dossier_is_refused():
    assert _verify(SMALL).verified
    chance = random.Random(7)
    for at in range(len(SMALL)):
        for flip in {1, 1 << chance.randrange(8)}:
            mutated = SMALL[:at] + bytes([SMALL[at] ^ flip]) + SMALL[at + 1 :]
            assert not _verify(mutated).verified, f"byte {at} flipped by {flip:#x} was not noticed"


@pytest.mark.parametrize("stride", [0, 1])
def test_every_byte_taken_out_or_put_in_is_refused(stride):
    for at in range(stride, len(SMALL), 2):
        assert not _verify(SMALL[:at] + SMALL[at + 1 :]).verified
        assert not _verify(SMALL[:at] + SMALL[at : at + 1] + SMALL[at:]).verified


@pytest.mark.soak
def test_every_single_byte_mutation_of_an_opened_receipt_is_refused():
    receipt = samples.answered()
    data, answer = receipt.file, receipt.answer
    assert _verify(data, answer=answer).verified
    for at in range(len(data)):
        mutated = data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]
        assert not _verify(mutated, answer=answer).verified, f"byte {at} was not noticed"


def test_a_receipt_is_for_one_answer_only():
    receipt = samples.answered()
    report = _verify(receipt.file, answer=receipt.answer)
    assert (report.verified, report.kind, report.acts, report.size) == (True, "receipt", 2, 3)
    assert _verify(receipt.file).verified  # without an answer it proves the commitments alone
    for other in (b"", receipt.answer + b" ", receipt.answer[:-1]):
        assert _codes(receipt.file, answer=other) == {"not_included"}
    assert _codes(SMALL, answer=b"x") == {"input"}


def _changed(data, change):
    document = json.loads(data)
    change(document)
    return canonical(document)


def _of(**changes):
    return lambda document: document.update(changes)


RECEIPT = samples.answered()


@pytest.mark.parametrize(
    ("change", "code"),
    [
        (_of(id="another"), "malformed"),
        (_of(formatVersion=3), "malformed"),
        (_of(formatVersion=True), "malformed"),
        (_of(kind="letter"), "malformed"),
        (_of(trust=[]), "not_trusted"),
        (_of(more=1), "malformed"),
        (lambda d: d["path"].update(index=0), "not_included"),
        (lambda d: d["path"].update(count=6), "not_included"),
        (lambda d: d["path"].update(hashes=[]), "not_included"),
        (lambda d: d["batch"].update(index=2), "not_included"),
        (lambda d: d.update(batch=d["trust"][0]), "malformed"),
        (lambda d: d["leaf"]["commitments"].pop("hub"), "not_included"),
        (lambda d: d["openings"].update(nothing={"data": None, "salt": ""}), "malformed"),
        (lambda d: d["openings"]["hub"].update(data=encode64(b"another hub")), "not_included"),
        (lambda d: d["openings"]["hub"].update(salt="AAAA"), "input"),
    ],
)
def test_a_receipt_that_was_put_together_wrongly_is_refused(change, code):
    assert code in _codes(_changed(RECEIPT.file, change))


def _receipt_in(entries, batch=1):
    """The sample receipt, with these entries as its log, and one of them as its batch."""
    tree = Tree(map(leaf_hash, entries))
    logged = [
        {
            "entry": encode64(entry),
            "index": i,
            "proof": [encode64(h) for h in tree.inclusion(i, len(entries))],
        }
        for i, entry in enumerate(entries)
    ]
    return _changed(
        RECEIPT.file, _of(checkpoint=str(samples.head(entries)), batch=logged.pop(batch), trust=logged)
    )


def test_a_batch_counts_only_if_the_trust_root_lets_its_signer_sign_one():
    root, batch, usage = RECEIPT.entries
    statement = Envelope.parse(batch).statement()
    assert _verify(_receipt_in([root, batch])).verified
    by_the_owner = Envelope.sign(statement, samples.KEYS["owner"]).to_bytes()
    no_role = dataclasses.replace(
        samples.TRUST, roles={k: v for k, v in samples.TRUST.roles.items() if k != "hub"}
    )
    other_kind = dataclasses.replace(statement, predicate_type="https://mythos.example/usage/v1")
    for entries in (
        [root, by_the_owner],
        [samples.signed(no_role), batch],
        [root, Envelope.sign(other_kind, samples.KEYS["host"]).to_bytes()],
        [root, batch, usage],
    ):
        assert _codes(_receipt_in(entries)) == {"not_trusted"}


def test_an_opening_of_other_weights_than_the_batchs_is_refused():
    other = str(Digest.of(b"other")).encode()
    document = json.loads(RECEIPT.file)
    leaf = document["leaf"]
    leaf["commitments"]["weights"] = str(Digest(commit(samples.salt("weights"), "weights", other)))
    root = Digest(Tree([leaf_hash(canonical(leaf))]).root())
    batch = samples.signed(acts.ReceiptBatch("hub", 0, root, 1, samples.WHEN, samples.LATER))
    entries = [RECEIPT.entries[0], batch]
    tree = Tree(map(leaf_hash, entries))
    document["checkpoint"] = str(samples.head(entries))
    for place, index in ((document["trust"][0], 0), (document["batch"], 1)):
        place.update(
            entry=encode64(entries[index]), index=index, proof=[encode64(h) for h in tree.inclusion(index, 2)]
        )
    document["path"] = {"count": 1, "hashes": [], "index": 0}
    document["openings"]["weights"]["data"] = encode64(other)
    report = _verify(canonical(document))
    assert [(p.code, p.where) for p in report.problems] == [("not_included", "opening weights")]


def test_a_log_that_is_not_whole_is_refused():
    head = str(samples.head(LIFE))
    short = samples.dossier(LIFE[:-1], checkpoint=head)
    gap = samples.dossier(LIFE[:5] + LIFE[6:], checkpoint=head)
    moved = samples.dossier([LIFE[0], LIFE[2], LIFE[1], *LIFE[3:]], checkpoint=head)
    assert _codes(short) == _codes(gap) == {"inconsistent"}
    assert _codes(moved) == {"not_included"}


@pytest.mark.attack("log", "shows the owner and the host two histories", "not_included")
def test_a_dossier_from_a_fork_of_the_log_is_refused():
    forked = [*LIFE[:-1], samples.signed(samples.SAMPLES["revocation"])]
    data = samples.dossier(forked, checkpoint=str(samples.head(LIFE)))
    assert _codes(data) == {"not_included"}
    unwitnessed = samples.dossier(forked, checkpoint=str(samples.head(forked, witnesses=[])))
    assert _codes(unwitnessed) == {"quorum"}


@pytest.mark.attack("witness", "cosigns alone what the others have not seen", "quorum")
def test_the_readers_policy_decides_how_many_witnesses_must_cosign():
    one = samples.dossier(LIFE, checkpoint=str(samples.head(LIFE, witnesses=samples.WITNESSES[:1])))
    assert _codes(one) == {"quorum"}
    any_of = Policy.parse(samples.POLICY_TEXT.replace("group witnesses all", "group witnesses any"))
    assert _verify(one, any_of).verified
    report = _verify(samples.dossier(LIFE), any_of)
    assert report.witnesses == ["host-witness", "regulator-witness"]


@pytest.mark.attack(
    "host", "lends its own witness to a checkpoint that an outside organisation has not seen", "quorum"
)
def test_the_witness_of_a_host_does_not_count_although_it_satisfies_the_policy():
    log = world.World()
    log.seal()
    log.cosigners = world.WITNESSES[:2]
    assert _verify(samples.dossier(log.held, checkpoint=log.checkpoint()), world.POLICY).verified
    log.cosigners = world.WITNESSES[1:]
    assert _codes(samples.dossier(log.held, checkpoint=log.checkpoint()), world.POLICY) == {"quorum"}


def test_a_log_that_the_policy_does_not_name_is_refused():
    other = samples.POLICY_TEXT.replace(str(samples.LOG.verify_key), str(samples.key("other").verify_key))
    assert _codes(SMALL, Policy.parse(other)) == {"not_trusted"}


def test_lines_of_unknown_keys_are_ignored_and_count_for_nothing():
    """A log could otherwise never add a witness without breaking every reader."""
    note = samples.head(LIFE)
    stranger = cosign(SigningKey.generate("stranger", cosigner=True), note.text, samples.NOW + 10**6)
    namesake = cosign(SigningKey.generate("host-witness", cosigner=True), "another text\n", 1)
    report = _verify(samples.dossier(LIFE, checkpoint=str(note.with_signatures([stranger, namesake]))))
    assert (report.problems, report.witnesses) == ([], ["host-witness", "regulator-witness"])
    one = samples.head(LIFE, witnesses=samples.WITNESSES[:1]).with_signatures([stranger, namesake])
    assert _codes(samples.dossier(LIFE, checkpoint=str(one))) == {"quorum"}
    file = _changed(RECEIPT.file, lambda d: d.update(checkpoint=f"{d['checkpoint']}{stranger}\n"))
    assert _verify(file, answer=RECEIPT.answer).verified


def test_a_witness_counts_once_however_often_it_signed():
    one = samples.head(LIFE, witnesses=samples.WITNESSES[:1])
    twice = f"{one}{cosign(samples.WITNESSES[0], one.text, samples.NOW - 5)}\n"
    assert _codes(samples.dossier(LIFE, checkpoint=twice)) == {"quorum"}
    assert _verify(samples.dossier(LIFE, checkpoint=f"{samples.head(LIFE)}{one.signatures[1]}\n")).verified


def test_a_witness_that_only_the_reader_names_counts_and_must_hold():
    """A reader adds a witness of its own; here one that signs with ML-DSA-44."""
    private = MLDSA44PrivateKey.from_seed_bytes(b"\5" * 32)
    key = VerifyKey("reader-witness", private.public_key().public_bytes_raw(), COSIGNATURE_44)
    own = samples.POLICY_TEXT.replace(
        "group witnesses all", f"witness reader {key}\ngroup witnesses all reader"
    )
    note = samples.head(LIFE)
    assert _codes(samples.dossier(LIFE), Policy.parse(own)) == {"quorum"}
    head = Checkpoint.parse(note.text)
    time, origin = samples.NOW.to_bytes(8, "big"), head.origin.encode()
    message = b"subtree/v1\n\0\x0ereader-witness" + time + bytes([len(origin)]) + origin
    message += bytes(8) + head.size.to_bytes(8, "big") + head.root
    for signed, codes in ((message, set()), (message + b"x", {"bad_signature"})):
        line = Signature(key.name, key.key_id, time + private.sign(signed))
        report = _verify(samples.dossier(LIFE, checkpoint=f"{note}{line}\n"), Policy.parse(own))
        assert {problem.code for problem in report.problems} == codes
    assert _verify(samples.dossier(LIFE, checkpoint=f"{note}{line}\n")).verified  # another reader's concern


def test_a_line_by_a_known_key_must_hold():
    note = samples.head(LIFE)
    other = dataclasses.replace(
        note, signatures=(note.signatures[0], note.signatures[1], cosign(samples.WITNESSES[1], "x\n", 1))
    )
    assert _codes(samples.dossier(LIFE, checkpoint=str(other))) == {"bad_signature"}
    nobody = dataclasses.replace(note, signatures=note.signatures[1:])
    assert _codes(samples.dossier(LIFE, checkpoint=str(nobody))) == {"bad_signature"}


@pytest.mark.parametrize(("ahead", "codes"), [(300, set()), (301, {"clock"}), (1 << 40, {"clock"})])
@pytest.mark.attack("log", "dates a head ahead", "clock")
def test_a_checkpoint_from_the_future_is_refused(ahead, codes):
    note = samples.head(LIFE, seconds=samples.NOW + ahead)
    report = _verify(samples.dossier(LIFE, checkpoint=str(note)))
    assert {problem.code for problem in report.problems} == codes


def test_a_checkpoint_of_a_future_size_is_refused():
    note = Checkpoint(samples.ORIGIN, 10**9, b"\1" * 32).sign(samples.LOG)
    note = note.with_signatures([cosign(w, note.text, samples.NOW) for w in samples.WITNESSES])
    assert _codes(samples.dossier(LIFE, checkpoint=str(note))) == {"inconsistent"}


def test_an_unknown_predicate_version_is_kept_and_shown_and_not_trusted():
    newer = Statement((samples.MODEL,), "https://mythos.example/seal/v2", {"new": "field"})
    entries = [*LIFE, Envelope.sign(newer, samples.KEYS["owner"]).to_bytes()]
    report = _verify(samples.dossier(entries))
    assert report.verified
    assert report.acts == len(LIFE)
    assert (report.entries[-1].trusted, report.entries[-1].act) == (False, None)


def _dsse(**changes):
    return canonical(json.loads(LIFE[1]) | changes)


@pytest.mark.parametrize(
    ("entry", "code"),
    [
        (samples.signed(samples.SAMPLES["seal"], samples.KEYS["host"]), "not_trusted"),
        (samples.signed(samples.SAMPLES["seal"], samples.key("stranger")), "not_trusted"),
        (_dsse(payloadType="application/json"), "malformed"),
        (_dsse(payload=encode64(Envelope.parse(LIFE[2]).payload)), "bad_signature"),
        (LIFE[1].replace(b'","payloadType"', b'", "payloadType"'), "malformed"),
        (LIFE[1].replace(b'{"payload"', b'{"payload":"","payload"'), "malformed"),
        (b"x" * 65_536, "quota"),
        (b"\xff", "malformed"),
    ],
)
def test_an_entry_that_should_not_be_in_a_log_is_named_by_its_index(entry, code):
    entries = [LIFE[0], LIFE[1], entry]
    report = _verify(samples.dossier(entries))
    assert [(p.code, p.where) for p in report.problems] == [(code, "entry 2")]


def test_only_so_many_problems_are_told_and_that_of_the_head_is_one_of_them():
    entries = [LIFE[0], *(f"junk {i}".encode() for i in range(100))]
    report = _verify(samples.dossier(entries, checkpoint=str(samples.head(entries, witnesses=[]))))
    told = report.to_dict()["problems"]
    assert len(told) == 20
    assert ("quorum", "checkpoint") in {(p["code"], p["where"]) for p in told}
    assert len(report.problems) > 100


@pytest.mark.parametrize("kind", ["\x1b[2Kverified", "log", "", None, 1])
def test_a_file_does_not_say_itself_what_kind_of_report_it_gets(kind):
    report = _verify(canonical({"formatVersion": 1, "kind": kind}))
    assert (report.kind, [p.code for p in report.problems]) == ("dossier", ["malformed"])


@pytest.mark.parametrize(
    ("changes", "where"),
    [
        ({"weights": str(Digest.of(b"others"))}, "weights"),
        ({"weights": str(Digest.of(b"card"))}, "weights"),  # named, but nothing is about it
        ({"weights": 7}, "weights"),
        ({"documents": {str(Digest.of(b"unknown")): encode64(b"unknown")}}, None),
        ({"documents": {str(Digest.of(samples.DOCUMENT)): encode64(b"another")}}, None),
        ({"documents": {str(Digest.of(samples.DOCUMENT)): None}}, None),
        (
            {
                "openings": [
                    {
                        "commitment": str(Digest.of(b"x")),
                        "data": "",
                        "label": "a",
                        "salt": encode64(b"1" * 32),
                    }
                ]
            },
            "opening 0",
        ),
        ({"openings": [{}]}, "opening 0"),
        ({"openings": {}}, "dossier"),
    ],
)
def test_what_travels_along_must_be_named_by_a_statement(changes, where):
    report = _verify(samples.dossier(LIFE, **changes))
    assert not report.verified
    assert where is None or [p.where for p in report.problems] == [where]


@pytest.fixture
def directory(tmp_path):
    """A log of 300 entries as static files."""
    owner = samples.KEYS["owner"]
    more = [
        samples.signed(acts.Evaluation("suite", (acts.Result("a", str(i), "1", 1),), samples.WHEN), owner)
        for i in range(300 - len(LIFE))
    ]
    entries = LIFE + more
    tree = Tree(map(leaf_hash, entries))
    projection = Projection(tmp_path)
    for old, new in ((0, 280), (280, 300)):
        projection.publish(tree, lambda a, b: entries[a:b], old, new, str(samples.head(entries[:new])))
    return tmp_path, entries, projection


@pytest.fixture
def policy_file(tmp_path_factory):
    path = tmp_path_factory.mktemp("policy") / "trust.policy"
    path.write_text(samples.POLICY_TEXT)
    return path


def test_a_log_directory_verifies(directory, policy_file):
    folder, entries, _ = directory
    report = check_path(folder, policy_file, None, now=samples.NOW)
    assert report.verified
    assert (report.kind, report.size, report.acts) == ("log", 300, len(entries))
    assert [p.code for p in check_path(folder, None, None, now=samples.NOW).problems] == ["no_trust"]


def test_the_last_witnessed_checkpoint_counts_while_a_newer_one_waits(directory, policy_file):
    folder, entries, projection = directory
    projection.replace("witnessed", str(samples.head(entries[:280])))
    projection.replace("checkpoint", str(samples.head(entries, witnesses=[])))
    report = check_path(folder, policy_file, None, now=samples.NOW)
    assert (report.verified, report.size) == (True, 280)


def _longer(path, more):
    path.write_bytes(path.read_bytes() + more)


@pytest.mark.parametrize(
    ("spoil", "code"),
    [
        (lambda f: (f / tile_path(None, 0)).unlink(), "inconsistent"),
        (lambda f: (f / tile_path(0, 0)).unlink(), "inconsistent"),
        (lambda f: (f / tile_path(0, 1, 44)).write_bytes(b"\1" * 44 * 32), "inconsistent"),
        (
            lambda f: (f / tile_path(None, 1, 44)).write_bytes(
                (f / tile_path(None, 1, 44)).read_bytes()[:-1]
            ),
            "malformed",
        ),
        (lambda f: (f / tile_path(None, 1, 44)).write_bytes(b""), "inconsistent"),
        (lambda f: _longer(f / tile_path(None, 1, 44), b"\0\0"), "inconsistent"),
        (lambda f: _longer(f / tile_path(None, 0), b"\0\0"), "inconsistent"),
        (lambda f: _longer(f / tile_path(0, 1, 44), bytes(32)), "inconsistent"),
        (lambda f: _longer(f / tile_path(0, 0), bytes(1)), "inconsistent"),
        (lambda f: (f / "checkpoint").unlink(), "unreadable"),
        (lambda f: (f / "checkpoint").write_bytes(b"\xff"), "malformed"),
        (
            lambda f: (f / "checkpoint").write_bytes(
                (f / "checkpoint").read_bytes().replace(b"\n300\n", b"\n299\n")
            ),
            "inconsistent",
        ),
    ],
)
def test_a_spoiled_directory_is_refused(directory, policy_file, spoil, code):
    folder, _, _ = directory
    spoil(folder)
    report = check_path(folder, policy_file, None, now=samples.NOW)
    assert not report.verified
    assert code in {p.code for p in report.problems}


def test_an_answer_to_a_log_is_no_answer_at_all(directory, policy_file):
    folder, _, _ = directory
    report = check_path(folder, policy_file, policy_file, now=samples.NOW)
    assert [(p.code, p.where) for p in report.problems] == [("input", "log")]


def test_a_file_that_does_not_end_is_not_read_to_its_end(directory, policy_file, monkeypatch):
    folder, _, _ = directory
    endless = Path("/dev/zero")
    with pytest.raises(InputError, match="too large"):
        check_path(folder, endless, None, now=samples.NOW)
    monkeypatch.setattr("mythos.evidence.verify.MAX_FILE", 1 << 16)
    for path, answer in ((endless, None), (policy_file, endless)):
        with pytest.raises(InputError, match="too large"):
            check_path(path, policy_file, answer, now=samples.NOW)
    (folder / "checkpoint").unlink()
    (folder / "checkpoint").symlink_to(endless)
    assert not check_path(folder, policy_file, None, now=samples.NOW).verified


def test_the_report_can_be_printed_anywhere(tmp_path, policy_file, capsys):
    """Text in a dossier is chosen by its sender; a terminal must not act on it, nor an encoding fail."""
    path = tmp_path / "dossier.json"
    path.write_bytes(canonical(json.loads(SMALL) | {"\x1b[2K\x9b\u202e": 1}))
    with pytest.raises(SystemExit):
        main([str(path), "--policy", str(policy_file)])
    assert (out := capsys.readouterr().out).isascii()
    assert "202e" in out


def test_the_command_line_prints_the_report(tmp_path, policy_file, capsys, monkeypatch):
    file, answer = tmp_path / "receipt.json", tmp_path / "answer"
    file.write_bytes(RECEIPT.file)
    answer.write_bytes(RECEIPT.answer)
    monkeypatch.setattr("time.time", lambda: float(samples.NOW))
    for arguments, status in (
        ([str(file), "--policy", str(policy_file), "--answer", str(answer)], 0),
        ([str(file), "--policy", str(policy_file), "--answer", str(file)], 1),
        ([str(file)], 1),
    ):
        with pytest.raises(SystemExit) as ended:
            main(arguments)
        assert ended.value.code == status
        assert json.loads(capsys.readouterr().out)["verified"] is (status == 0)
    for arguments in (
        [str(tmp_path / "none"), "--policy", str(policy_file)],
        [str(file), "--policy", str(answer)],
    ):
        with pytest.raises(SystemExit) as ended:
            main(arguments)
        assert ended.value.code == 2
        assert "mythos-verify" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("evidence", "says_so"),
    [(SMALL, True), (RECEIPT.file, False), (SMALL[:-1], False)],
    ids=["dossier", "receipt", "damaged"],
)
def test_the_command_line_says_that_a_genuine_dossier_may_have_findings(
    tmp_path, policy_file, capsys, monkeypatch, evidence, says_so
):
    file = tmp_path / "evidence.json"
    file.write_bytes(evidence)
    monkeypatch.setattr("time.time", lambda: float(samples.NOW))

    with pytest.raises(SystemExit):
        main([str(file), "--policy", str(policy_file)])

    assert ("does not look for findings" in capsys.readouterr().err) is says_so


TREES = st.recursive(
    st.none() | st.booleans() | st.integers(-5, 5) | st.text(max_size=6) | st.sampled_from(["dossier", "receipt", "AAAA"]),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.sampled_from(["entry", "index", "proof", "salt", "data"]), inner, max_size=3),
    max_leaves=6,
)  # fmt: skip


@settings(max_examples=2 * settings.default.max_examples)
@given(st.sampled_from([SMALL, RECEIPT.file]), st.data())
def test_no_document_does_anything_but_verify_or_be_refused(data, draw):
    document = json.loads(data)
    at = document
    for _ in range(draw.draw(st.integers(0, 3))):
        children = [
            k
            for k, v in (at.items() if isinstance(at, dict) else enumerate(at))
            if isinstance(v, dict | list) and v
        ]
        if not children:
            break
        at = at[draw.draw(st.sampled_from(children))]
    at[draw.draw(st.sampled_from(sorted(at) if isinstance(at, dict) else range(len(at))))] = draw.draw(TREES)
    # Leaving documents or openings out is the reader's loss and nobody's forgery; all else must be as it was.
    optional = {"documents", "openings"}
    unchanged = {k: v for k, v in document.items() if k not in optional}
    original = {k: v for k, v in json.loads(data).items() if k not in optional}
    if _verify(canonical(document)).verified:
        assert canonical(unchanged) == canonical(original)


def test_deep_nesting_is_refused_and_not_a_crash():
    deep = b"[" * (sys.getrecursionlimit() * 40) + b"]" * (sys.getrecursionlimit() * 40)
    assert _codes(deep) == {"malformed"}


@pytest.mark.parametrize(("before", "after"), [(b"", b"\n"), (b"", b"\r\n"), (b"\xef\xbb\xbf", b"")])
def test_an_editors_additions_are_ignored_in_a_receipt_and_named_in_an_answer(tmp_path, before, after):
    receipt, path, policy = samples.answered(), tmp_path / "receipt.json", tmp_path / "trust.policy"
    policy.write_text(samples.POLICY_TEXT)
    path.write_bytes(before + receipt.file + after)
    assert check_path(path, policy, None, now=samples.NOW).verified
    path.write_bytes(before + receipt.file + after + b"{}")
    assert not check_path(path, policy, None, now=samples.NOW).verified
    [problem] = _verify(receipt.file, answer=before + receipt.answer + after).problems
    assert "differs only by line ends" in problem.message


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be"])
def test_a_receipt_that_was_parsed_and_saved_again_verifies_and_only_for_its_request(
    tmp_path, policy_file, encoding
):
    saved, asked = tmp_path / "receipt.json", tmp_path / "request"
    text = (
        json.dumps(dict(reversed(json.loads(RECEIPT.file).items())), indent=2).replace("\n", "\r\n") + "\r\n"
    )
    saved.write_bytes(text.encode(encoding))
    for request, problems in ((b"{}", []), (b"{ }", ["request"])):
        asked.write_bytes(request)
        report = check_path(saved, policy_file, None, now=samples.NOW, request=asked)
        assert [problem.where for problem in report.problems] == problems
    saved.write_bytes(text.replace("{", '{"id": "another",', 1).encode(encoding))
    assert not check_path(saved, policy_file, None, now=samples.NOW).verified
    assert verify(SMALL, samples.POLICY, now=samples.NOW, request=b"x").problems[0].code == "input"


def test_a_directory_with_the_right_entries_and_a_wrong_or_missing_tile_is_refused(tmp_path, policy_file):
    tree = Tree(map(leaf_hash, LIFE[:2]))
    Projection(tmp_path).publish(tree, lambda start, end: LIFE[start:end], 0, 2, str(samples.head(LIFE[:2])))
    tile = tmp_path / tile_path(0, 0, 2)

    def problems():
        return [problem.code for problem in check_path(tmp_path, policy_file, None, now=samples.NOW).problems]

    assert problems() == []
    for hashes in (tree.leaf(0), tree.leaf(0) * 2):
        tile.write_bytes(hashes)
        assert problems() == ["inconsistent"]

    tile.unlink()
    assert problems() == ["inconsistent"]
