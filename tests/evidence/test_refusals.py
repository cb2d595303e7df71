"""Refusals of the offline verifier that no other quick test needs. bench/refusals.py finds them."""

import json
from dataclasses import replace

import pytest
from cryptography.exceptions import UnsupportedAlgorithm
from tests.custody import world
from tests.custody.world import refused
from tests.estate import LOG, ZERO, key
from tests.evidence import samples
from tests.protocol.generate import PLATFORM, announce, with_notice
from tests.protocol.scenario import Scenario

from mythos.evidence import note
from mythos.evidence.canonical_json import canonical
from mythos.evidence.completeness import IndexProof
from mythos.evidence.estate import with_newest_rules, without_key
from mythos.evidence.index import Head, Index, payload_of
from mythos.evidence.merkle import Frontier, joint_root
from mythos.evidence.note import (
    COSIGNATURE_44,
    Checkpoint,
    Note,
    Signature,
    SigningKey,
    VerifyKey,
    check_name,
    cosign,
)
from mythos.evidence.policy import Policy, admit
from mythos.evidence.predicates import InspectedMachine, Pod
from mythos.evidence.prover import Tree, prove_keys
from mythos.evidence.statement import commit
from mythos.evidence.trust import Trust
from mythos.evidence.verify import verify

HASH = bytes(32)
HEAD = Checkpoint("log.example", 1, HASH)
NOTE = str(HEAD.sign(LOG))
WITNESS = key("witness", cosigner=True)


def row(name, place):
    return {"acts": 1, "chain": "", "key": name, "last": 0, "place": place}


def holds_44(name, origin):
    signature = Signature(name, b"1234", bytes(8 + 2420))
    return signature.holds(VerifyKey(name, bytes(1312), COSIGNATURE_44), replace(HEAD, origin=origin).text)


MALFORMED = {
    "an empty key name": lambda: check_name(""),
    "a long key name": lambda: check_name("a" * 256),
    "a key name with a space": lambda: check_name("a\u00a0b"),
    "a verifier key with a bad name": lambda: VerifyKey("a b", HASH),
    "a verifier key of another length": lambda: VerifyKey("a", bytes(31)),
    "a signing key of a type that only verifies": lambda: SigningKey("a", HASH, COSIGNATURE_44),
    "a signature line without its dash": lambda: Signature.parse("a AAAAAAAA"),
    "a signature line with three words": lambda: Signature.parse("\u2014 a AAAAAAAA more"),
    "a large note": lambda: Note.parse("a" * 2**17 + NOTE),
    "a note with a control character": lambda: Note.parse("\x1b" + NOTE),
    "a note without its last newline": lambda: Note.parse(NOTE[:-1] + "A"),
    "index places out of order": lambda: IndexProof.parse(
        {"hashes": [], "size": 2, "shown": [row("a", 1), row("b", 0)]}
    ),
    "a short seed": lambda: SigningKey("a", bytes(31)),
    "a checkpoint without its last newline": lambda: Checkpoint.parse(HEAD.text + "more"),
    "a cosignature before 1970": lambda: cosign(WITNESS, HEAD.text, -1),
    "a long origin under ML-DSA": lambda: holds_44("w", "o" * 256),
    "a long cosigner under ML-DSA": lambda: holds_44("é" * 200, "o"),
    "an index head without its last newline": lambda: Head.parse(Head(HEAD, 1, HASH).text + "more"),
    "index keys out of order": lambda: IndexProof.parse(
        {"hashes": [], "size": 2, "shown": [row("b", 0), row("a", 1)]}
    ),
}


@pytest.mark.parametrize("case", MALFORMED)
def test_a_malformed_value_is_refused(case):
    with refused("malformed"):
        MALFORMED[case]()


def test_arguments_that_fit_no_tree_or_commitment_are_refused():
    for wrong in (
        lambda: Frontier(-1, [HASH]),
        lambda: Frontier(1, [b"short"]),
        lambda: commit(HASH, "", b""),
    ):
        with refused("input"):
            wrong()
    for size, proof in ((1.0, []), (2, [b"short"])):
        with refused("not_included"):
            joint_root({0: HASH}, size, proof)


def test_no_proof_is_built_for_a_larger_tree_than_there_is():
    tree = Tree([HASH] * 2)
    for wrong in (lambda: tree.inclusion(0, 3), lambda: tree.joint([0], 3), lambda: tree.consistency(1, 3)):
        with refused("input"):
            wrong()


def test_a_library_without_ml_dsa_verifies_no_such_cosignature(monkeypatch):
    class Missing:
        def from_public_bytes(self, _data):
            raise UnsupportedAlgorithm("ML-DSA-44")

    monkeypatch.setattr(note, "MLDSA44PublicKey", Missing())
    with refused("bad_signature"):
        VerifyKey("w", b"\7" * 1312, COSIGNATURE_44).verify(b"", b"")


def test_a_policy_cannot_define_a_group_twice():
    lines = [f"witness {name} {key(name, cosigner=True).verify_key}\ngroup g any {name}\n" for name in "ab"]
    with refused("format"):
        Policy.parse("".join(lines) + "quorum g\n")


def with_platform(**changes):
    return replace(world.ROOT, platforms={"tokyo": replace(PLATFORM, **changes)}).to_dict()


def test_a_trust_root_that_leaves_something_open_is_refused():
    machines = (InspectedMachine("ab" * 64),)
    with_pod = with_platform(machines=machines, pods=(Pod(ZERO, "hub", "JP", (), ZERO),))
    assert Trust.parse(with_pod).version == 1
    with_pod["platforms"]["tokyo"]["pods"][0]["initData"] = "any"
    for root in (
        replace(world.ROOT, witness_organisations={}).to_dict(),
        with_platform(images=()),
        with_platform(images=({},)),
        with_platform(least={}),
        with_platform(kind="sgx"),
        with_platform(images=({"measurement": "any"},)),
        with_platform(tolerated=("Revoked",)),
        with_platform(machines=machines, allowed=("Every Thing",)),
        with_platform(machines=machines, least_gpu={"driver": "newest"}),
        with_pod,
    ):
        with refused("malformed"):
            Trust.parse(root)


@pytest.mark.parametrize("veto", [["B", "A"], ["A", "A"]])
def test_a_veto_names_each_organisation_once_and_in_order(veto):
    root = with_newest_rules(world.ROOT).to_dict()
    assert Trust.parse(root | {"veto": ["A", "B"]}).veto == ("A", "B")

    with refused("malformed"):
        Trust.parse(root | {"veto": veto})


@pytest.mark.parametrize("register", ["ab" * 47, "ab" * 49, "zz" * 48])
def test_a_register_of_a_pod_is_48_bytes_in_hex(register):
    def root_with(rtmr2):
        pod = Pod(ZERO, "hub", "JP", (), ZERO, {"rtmr1": "ab" * 48, "rtmr2": rtmr2})
        return with_platform(machines=(InspectedMachine("ab" * 64),), pods=(pod,))

    assert Trust.parse(root_with("cd" * 48)).version == 1

    with refused("malformed"):
        Trust.parse(root_with(register))


def admit_all(scenario):
    policy, trust = Policy.parse(scenario.policy), None
    for index, entry in enumerate(scenario.log.held):
        _, trust = admit(policy, trust, index, entry)
    return trust


def test_a_first_root_needs_as_many_of_the_policys_keys_as_the_policy_says():
    policy = replace(world.POLICY, roots=(*world.POLICY.roots, key("stranger").verify_key), threshold=4)
    with refused("not_trusted"):
        admit(policy, None, 0, world.World().held[0])


def test_no_later_root_can_move_to_another_log():
    s = Scenario("", "")
    s.next_root(replace(s.root, log=replace(s.root.log, origin="other.example")))
    with refused("not_trusted"):
        admit_all(s)


def test_the_key_of_a_log_cannot_change_under_format_1():
    s = Scenario("", "", samples.TRUST)
    s.next_root(replace(s.root, log=replace(s.root.log, key=str(key(LOG.name, family="other").verify_key))))
    with refused("not_trusted"):
        admit_all(s)


@pytest.mark.parametrize(
    ("origin", "signer"), [("other.example", LOG), (LOG.name, key(LOG.name, family="other"))]
)
def test_a_notice_period_counts_only_on_this_logs_checkpoints(origin, signer):
    s = Scenario("", "")
    root = with_notice(
        s, announce(s, without_key(s.root, world.KEYS["approver-d"].id, version=2, now=s.now)), 86_400
    )
    head = replace(Checkpoint.parse(Note.parse(root.notice.until).text), origin=origin)
    until = head.sign(signer).with_signatures(
        [cosign(one, head.text, s.log.seconds) for one in world.WITNESSES]
    )
    s.next_root(replace(root, notice=replace(root.notice, until=str(until))))
    with refused("not_trusted"):
        admit_all(s)


def codes(data):
    return {problem.code for problem in verify(data, samples.POLICY, now=samples.NOW).problems}


def test_a_dossier_is_refused_if_its_checkpoint_or_its_digests_are_not_what_they_seem():
    entries = samples.whole_life()[:3]
    good = samples.head(entries)
    head = replace(Checkpoint.parse(good.text), origin="other.example")
    other = head.sign(LOG).with_signatures([cosign(one, head.text, samples.NOW) for one in samples.WITNESSES])
    assert codes(samples.dossier(entries)) == set()
    assert codes(samples.dossier(entries, checkpoint=str(other))) == {"not_trusted"}
    assert codes(samples.dossier(entries, weights=f"sha512:{samples.WEIGHTS.hex}")) == {"not_included"}
    assert "malformed" in codes(samples.dossier(entries, formatVersion=2, index=None, places=[0], proof=[]))


def test_a_dossier_holds_every_entry_that_its_checkpoint_counts():
    entries = [samples.signed(samples.TRUST), samples.signed(samples.SAMPLES["revocation"])]
    checkpoint = str(samples.head(entries))

    without_the_revocation = samples.dossier(entries[:1], checkpoint=checkpoint)

    assert "inconsistent" in codes(without_the_revocation)


def test_a_dossier_holds_the_very_entries_that_its_checkpoint_covers():
    root = samples.signed(samples.TRUST)
    logged = [root, samples.signed(samples.SAMPLES["revocation"])]
    shown = [root, samples.signed(samples.SAMPLES["seal"])]

    assert codes(samples.dossier(shown)) == set()
    assert codes(samples.dossier(shown, checkpoint=str(samples.head(logged)))) == {"not_included"}


def dossier_with_origins(in_root, in_checkpoint):
    """A dossier that the usual log key and witnesses signed, whatever origins it names."""
    root = replace(samples.TRUST, log=replace(samples.TRUST.log, origin=in_root))
    entries = [samples.signed(root), samples.signed(samples.SAMPLES["seal"])]
    head = replace(Checkpoint.parse(samples.head(entries).text), origin=in_checkpoint)
    cosignatures = [cosign(witness, head.text, samples.NOW) for witness in samples.WITNESSES]
    return samples.dossier(entries, checkpoint=str(head.sign(LOG).with_signatures(cosignatures)))


def test_a_checkpoint_has_the_origin_that_the_trust_root_names():
    assert codes(dossier_with_origins(LOG.name, LOG.name)) == set()
    assert codes(dossier_with_origins("other.example", LOG.name)) == {"not_trusted"}


def test_the_key_of_a_log_is_named_after_its_origin():
    assert codes(dossier_with_origins("other.example", "other.example")) == {"not_trusted"}


def test_an_index_has_as_many_keys_as_its_signed_header_says():
    entries = [samples.signed(samples.TRUST), samples.signed(samples.SAMPLES["seal"])]
    index = Index()
    for place, entry in enumerate(entries):
        index.add(place, payload_of(entry))
    head = index.head(Checkpoint.parse(samples.head(entries).text))
    part = prove_keys(index, index.listed).to_json()

    def excerpt_under(header):
        first, second = (header.sign(samples.KEYS[name]) for name in ("approver-a", "approver-b"))
        signed_index = {"head": str(first.with_signatures(second.signatures)), "part": part}
        return samples.dossier(entries, formatVersion=2, index=signed_index, places=[0, 1], proof=[])

    assert codes(excerpt_under(head)) == set()
    assert codes(excerpt_under(replace(head, keys=head.keys + 1))) == {"inconsistent"}


@pytest.mark.parametrize(
    ("signer", "witnesses", "expected"),
    [
        (LOG, samples.WITNESSES, set()),
        (LOG, samples.WITNESSES[:1], {"quorum"}),
        (key(LOG.name, family="other"), samples.WITNESSES, {"bad_signature"}),
    ],
    ids=["all signed", "a witness is missing", "another key signed for the log"],
)
def test_a_receipt_needs_a_checkpoint_that_the_log_and_a_quorum_signed(signer, witnesses, expected):
    receipt = json.loads(samples.answered().file)
    head = Checkpoint.parse(Note.parse(receipt["checkpoint"]).text)
    cosignatures = [cosign(witness, head.text, samples.NOW) for witness in witnesses]

    receipt["checkpoint"] = str(head.sign(signer).with_signatures(cosignatures))

    assert codes(canonical(receipt)) == expected
