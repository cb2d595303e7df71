"""The index of a log lists every act under what it names, and a part of it proves what is there and what is not."""

import contextlib
import random
from dataclasses import replace

import pytest

from mythos.errors import MalformedError, NotIncludedError, QuorumError
from mythos.evidence import predicates as acts
from mythos.evidence.completeness import IndexProof, judges, keys_about
from mythos.evidence.index import NOTHING, TRAFFIC, Head, Index, keys_of, payload_of, traffic_of
from mythos.evidence.merkle import joint_root, leaf_hash
from mythos.evidence.note import Checkpoint
from mythos.evidence.policy import Trust
from mythos.evidence.prover import Tree, prove_keys
from mythos.evidence.statement import Envelope, Statement, Subject, predicate_type
from mythos.units import Digest

from . import samples

LIFE = samples.whole_life()


def payload(act, about=samples.MODEL):
    return payload_of(samples.signed(act, about=about))


def index_of(entries):
    index = Index()
    for place, entry in enumerate(entries):
        index.add(place, payload_of(entry))
    return index


def test_an_act_stands_under_every_digest_it_names():
    grant = samples.digest("grant leaf")
    found = keys_of(payload(samples.SAMPLES["revocation"]))
    assert found == {str(samples.WEIGHTS), str(grant)}
    derivation = keys_of(payload(samples.SAMPLES["derivation"]))
    assert {str(samples.WEIGHTS), str(samples.digest("parent"))} <= derivation
    assert "trust-root" in keys_of(payload(samples.TRUST))
    assert "directive" in keys_of(payload(samples.SAMPLES["directive"]))
    assert "directive" in keys_of(payload(samples.SAMPLES["directive-acknowledgement"]))


def test_traffic_is_under_no_other_key():
    about = str(samples.WEIGHTS)
    assert keys_of(payload(samples.SAMPLES["receipt-batch"])) == {f"receipt-batch {about}"}
    assert keys_of(payload(samples.SAMPLES["usage"])) == {f"usage {about}"}
    odd = replace(samples.SAMPLES["decision-root"], hub='a "hub": \\ "x"')
    assert keys_of(payload(odd)) == {'decision-root a "hub": \\ "x"'}
    for name, sample in samples.SAMPLES.items():
        assert (traffic_of(payload(sample)) is None) == (name not in TRAFFIC)


def test_what_may_be_a_revocation_and_cannot_be_read_is_listed_as_that():
    later = Statement((samples.MODEL,), predicate_type("revocation", 2), {"grants": "all of them"})
    entry = Envelope.sign(later, samples.KEYS["owner"]).to_bytes()
    assert "unread" in keys_of(payload_of(entry))
    for junk in (
        b"",
        b"{}",
        b"\xff" * 40,
        b'{"payload":"AAAA","x":1}',
        entry[:-30].replace(b'"payload":"', b'"payload":"!'),
    ):
        assert "unread" in keys_of(payload_of(junk))
    seal = Statement((samples.MODEL,), predicate_type("seal", 2), {"new": "field"})
    assert keys_of(payload_of(Envelope.sign(seal, samples.KEYS["owner"]).to_bytes())) == {
        str(samples.WEIGHTS)
    }


def test_a_model_is_followed_through_its_derivations_grants_and_data():
    child, grandchild, other = (samples.digest(name) for name in ("child", "grandchild", "other"))

    def derived(parent, made):
        act = acts.Derivation("quantise", (acts.Parent(parent, "base"),), "", samples.WHEN)
        return samples.signed(act, about=Subject("model", made))

    request = replace(samples.REQUEST, weights=grandchild)
    grant = samples.signed(
        replace(samples.SAMPLES["grant"], request=request), about=Subject("model", grandchild)
    )
    run = samples.signed(samples.SAMPLES["training-run"], about=Subject("model", child))
    entries = [
        derived(child, grandchild),
        derived(samples.WEIGHTS, child),
        derived(other, samples.digest("x")),
        grant,
        run,
    ]
    keys = keys_about(str(samples.WEIGHTS), entries)
    assert {
        str(samples.WEIGHTS),
        str(child),
        str(grandchild),
        str(Digest(leaf_hash(grant))),
        "decision-root hub",
    } <= keys
    assert str(samples.digest("dataset")) in keys
    assert keys.isdisjoint({str(other), str(samples.digest("x"))})
    assert {"trust-root", "directive", "unread", f"usage {grandchild}"} <= keys


@pytest.mark.parametrize("seed", range(8))
def test_a_part_tells_of_each_key_what_the_whole_does(seed):
    chance = random.Random(seed)
    entries = [chance.choice(LIFE) for _ in range(chance.randrange(1, 60))]
    index = index_of(entries)
    asked = [
        *chance.sample(sorted(index.listed), min(3, len(index.listed))),
        "",
        "zzz",
        f"sha256:{chance.randbytes(32).hex()}",
    ]
    part = IndexProof.parse(prove_keys(index, asked).to_json())
    assert part.root() == prove_keys(index).root() == prove_keys(index, index.listed).root()
    for key in asked:
        places = [at for at, entry in enumerate(entries) if key in keys_of(payload_of(entry))]
        found = part.find(key)
        assert found == index.listed.get(key, NOTHING)
        assert (found.acts, found.last) == (len(places), places[-1] if places else 0)
    hidden = [key for key in index.listed if key not in asked]
    if len(part.shown) < len(index.listed):
        with pytest.raises(NotIncludedError):
            [part.find(key) for key in hidden]


def test_an_index_that_misses_one_act_has_another_root():
    whole = prove_keys(index_of(LIFE)).root()
    for at in range(len(LIFE)):
        fewer = Index()
        for place, entry in enumerate(LIFE):
            if place != at:
                fewer.add(place, payload_of(entry))
        assert prove_keys(fewer).root() != whole


def test_keys_out_of_order_and_false_proofs_are_refused():
    index = index_of(LIFE)
    told = prove_keys(index, sorted(index.listed)[3:6]).to_json()
    told["shown"].reverse()
    with pytest.raises(MalformedError, match="out of order"):
        IndexProof.parse(told)
    part = prove_keys(index, ["trust-root"])
    for wrong in (
        replace(part, hashes=part.hashes[:-1]),
        replace(part, hashes=(*part.hashes, bytes(32))),
        replace(part, size=part.size + 40),
        replace(part, shown={part.size: ("trust-root", NOTHING)}),
    ):
        with pytest.raises(NotIncludedError):
            wrong.root()
    assert replace(part, size=0, shown={}, hashes=()).root() == prove_keys(Index()).root()


def test_the_head_is_what_two_organisations_judges_signed():
    log = Checkpoint.parse(samples.head(LIFE).text)
    head = index_of(LIFE).head(log)
    assert Head.parse(head.text) == head
    trust = Trust.parse(samples.TRUST.to_dict())
    a, b, host = (samples.KEYS[name] for name in ("approver-a", "approver-b", "host"))
    signed = head.sign(a).with_signatures(head.sign(b).signatures)
    assert judges(signed, trust) == ["Ministry", "Models Inc."]
    for one in (head.sign(a), head.sign(a).with_signatures(head.sign(host).signatures)):
        with pytest.raises(QuorumError, match="too few organisations"):
            judges(one, trust)
    for text in (log.text, head.text.replace("/v1", "/v2"), head.text + "more\n", head.text[:-1], ""):
        with pytest.raises(MalformedError):
            Head.parse(text)
    with pytest.raises(MalformedError):
        Checkpoint.parse(head.text)  # nobody can pass the signature off as one over a log's head


@pytest.mark.parametrize("seed", range(30))
def test_one_proof_for_several_leaves_leads_to_the_root_and_no_other_does(seed):
    chance = random.Random(seed)
    size = chance.choice([1, 2, 3, 7, 8, 9, 255, 256, 257, chance.randrange(1, 3000)])
    tree = Tree(leaf_hash(b"%d" % i) for i in range(size))
    wanted = chance.sample(range(size), chance.randrange(min(size, 12) + 1))
    proof, leaves = tree.joint(wanted, size), {at: tree.leaf(at) for at in wanted}
    assert joint_root(leaves, size, proof) == tree.root(size)
    if len(wanted) == 1:
        assert sorted(proof) == sorted(tree.inclusion(wanted[0], size))
    for wrong in (proof[:-1], [*proof, bytes(32)]):
        if wrong != proof:
            with pytest.raises(NotIncludedError):
                joint_root(leaves, size, wrong)
    if leaves and size > 1:
        moved = {(at + 1) % size: leaf for at, leaf in leaves.items()}
        with contextlib.suppress(NotIncludedError):
            assert joint_root(moved, size, proof) != tree.root(size)


def test_two_signers_of_one_organisation_do_not_vouch_for_an_index():
    head = Index().head(Checkpoint("log", 0, bytes(32)))
    first, second = (head.sign(samples.KEYS[name]) for name in ("approver-a", "approver-b"))
    trust = Trust.parse(samples.TRUST.to_dict())
    merged = replace(trust, organisations=dict.fromkeys(trust.keys, "Ministry"))

    with pytest.raises(QuorumError):
        judges(first.with_signatures(second.signatures), merged)
