"""Who may replace a trust root of format 2: every change, by every set of organisations that could sign it."""

from dataclasses import replace
from itertools import chain, combinations

import pytest

from mythos.errors import EvidenceError, MalformedError, NotTrustedError
from mythos.evidence.estate import (
    Holder,
    first_root,
    in_format_2,
    next_root,
    policy_text,
    with_successor,
    with_witness,
    without_key,
)
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.note import Checkpoint, Note, cosign, encode64
from mythos.evidence.policy import Policy, Trust, admit
from mythos.evidence.predicates import HpkeKey, Notice, Role, Signed, TrustRoot
from mythos.evidence.predicates.trust import Host
from mythos.evidence.prover import Tree
from mythos.evidence.roles import REVOKER
from mythos.evidence.statement import Envelope, Statement, predicate_type

from . import samples
from .samples import LATER, WHEN, key

WEEK = 7 * 86_400
START = WHEN.micros // 1_000_000
KEYS = {name: key(name) for name in ("root", "owner", "approver-a", "approver-b", "host")}
ORGANISATIONS = {
    "root": "Developer", "owner": "Developer", "approver-a": "Developer", "approver-b": "Regulator",
    "host": "Operator",
}  # fmt: skip
SPEAKERS = {
    "Developer": (KEYS["root"], KEYS["approver-a"]), "Regulator": (KEYS["approver-b"],),
    "Operator": (KEYS["host"],),
}  # fmt: skip
WITNESSING = {"dev-witness": "Developer", "reg-witness": "Regulator", "host-witness": "Operator"}
WITNESSES = {name: key(name, cosigner=True) for name in WITNESSING}
HOLDERS = {name: Holder(one.verify_key, ORGANISATIONS[name]) for name, one in KEYS.items()}
LOG = samples.LOG
ROOT = first_root(
    HOLDERS, LOG.verify_key, [w.verify_key for w in WITNESSES.values()], verifier=None, now=WHEN, notice=WEEK,
    witnessing=WITNESSING,
)  # fmt: skip
POLICY = Policy.parse(policy_text(ROOT))
FIRST = Envelope.sign(ROOT.statement(), KEYS["root"], KEYS["approver-a"], KEYS["approver-b"]).to_bytes()
TRUST = admit(POLICY, None, 0, FIRST)[1]
STRANGER = key("stranger")


def step(root: TrustRoot, **changes: object) -> TrustRoot:
    return replace(root, version=root.version + 1, issued_at=LATER, **changes)  # type: ignore[arg-type]


def added(organisation: str) -> TrustRoot:
    holder = Holder(STRANGER.verify_key, organisation)
    return next_root(ROOT, holder, ["approver"], version=2, now=LATER)


def altered(name: str, **changes: object) -> TrustRoot:
    keyid = KEYS[name].id
    return step(ROOT, keys={**ROOT.keys, keyid: replace(ROOT.keys[keyid], **changes)})  # type: ignore[arg-type]


def held(role: str, **changes: object) -> TrustRoot:
    return step(ROOT, roles={**ROOT.roles, role: replace(ROOT.roles[role], **changes)})  # type: ignore[arg-type]


def relabelled(witness: str, organisation: str) -> TrustRoot:
    organisations = {**(ROOT.witness_organisations or {}), WITNESSES[witness].id: organisation}
    return step(ROOT, witness_organisations=organisations)


HUB = Host("hub.example", "Operator", "AAAA", {"host": 8642})

CHANGES: dict[str, tuple[TrustRoot, set[str]]] = {
    "nothing but the number": (step(ROOT), set()),
    "a new organisation": (added("Auditor"), set()),
    "a key put into the regulator's name": (added("Regulator"), {"Regulator"}),
    "a key put into the operator's name": (added("Operator"), {"Operator"}),
    "the regulator's key removed": (without_key(ROOT, KEYS["approver-b"].id, version=2, now=LATER), {"Regulator"}),
    "the regulator's key replaced": (
        with_successor(ROOT, KEYS["approver-b"].id, Holder(STRANGER.verify_key, "Regulator"), version=2, now=LATER),
        {"Regulator"},
    ),
    "the regulator's key taken over": (
        with_successor(ROOT, KEYS["approver-b"].id, Holder(STRANGER.verify_key, "Developer"), version=2, now=LATER),
        {"Regulator", "Developer"},
    ),
    "its shares wrapped to another": (altered("approver-b", hpke=HpkeKey("suite", "AAAA")), {"Regulator"}),
    "its key under another name": (altered("approver-b", organisation="Developer"), {"Regulator", "Developer"}),
    "the hub moved on paper": (altered("host", country="DE"), {"Operator"}),
    "a host put into the operator's name": (step(ROOT, hosts=(HUB,)), {"Operator"}),
    "a right taken away": (held(REVOKER, keys=(KEYS["approver-a"].id,)), {"Regulator"}),
    "an act taken away": (held("approver", acts=("release", "refused")), {"Developer", "Regulator"}),
    "a threshold lowered": (held("root", threshold=1), {"Developer", "Regulator"}),
    "a witness removed": (without_key(ROOT, WITNESSES["reg-witness"].id, version=2, now=LATER), {"Regulator"}),
    "a witness under another name": (relabelled("host-witness", "Regulator"), {"Operator", "Regulator"}),
    "a witness put into the regulator's name": (
        with_witness(ROOT, key("x", cosigner=True).verify_key, "Regulator", version=2, now=LATER), {"Regulator"},
    ),
}  # fmt: skip


def judged(root: TrustRoot, *names: str) -> Trust:
    signers = [one for name in names for one in SPEAKERS[name]]
    new = root.keys.get(STRANGER.id)
    signers += [STRANGER] if new is not None and new.organisation in names else []
    return admit(POLICY, TRUST, 1, Envelope.sign(root.statement(), *signers).to_bytes())[1]


@pytest.mark.parametrize("change", CHANGES)
def test_a_change_needs_two_organisations_and_each_that_it_concerns(change):
    root, concerned = CHANGES[change]
    for signed in chain.from_iterable(combinations(sorted(SPEAKERS), n) for n in range(1, 4)):
        allowed = {"Developer", "Regulator"} | concerned <= set(signed)
        try:
            after = judged(root, *signed)
        except NotTrustedError:
            assert not allowed, signed
        else:
            assert allowed, signed
            assert after.version == 2


@pytest.mark.parametrize(
    "hosts",
    [
        (),
        (replace(HUB, name="other.example"),),
        (replace(HUB, issuer="BBBB"),),
        (replace(HUB, ports={"host": 443}),),
        (replace(HUB, organisation="Developer"),),
    ],
)
def test_a_host_changes_only_with_the_signature_of_its_organisation(hosts):
    before = Trust.parse(replace(ROOT, hosts=(HUB,)).to_dict())
    after = Trust.parse(step(ROOT, hosts=hosts).to_dict())
    others = [KEYS["root"].id, KEYS["approver-b"].id]

    assert before.unsigned(after, others) == ("Operator",)
    assert before.unsigned(after, [*others, KEYS["host"].id]) == ()


@pytest.mark.parametrize(
    ("other", "message"),
    [
        (Host("hub.example", "Developer", "BBBB", {"log": 7000}), "a host twice"),
        (Host("other.example", "Developer", "BBBB", {"host": 7000}), "the same service"),
        (Host("../tls", "Developer", "BBBB", {"log": 7000}), "misspelt"),
        (Host("other.example", "Developer", "BBBB", {"log": 65536}), "invalid port"),
        (Host("other.example", "Developer", "not base64", {"log": 7000}), "base64"),
    ],
)
def test_an_ambiguous_or_malformed_host_is_refused(other, message):
    with pytest.raises(MalformedError, match=message):
        Trust.parse(replace(ROOT, hosts=(HUB, other)).to_dict())


def test_two_keys_of_one_organisation_are_one_organisation():
    with pytest.raises(NotTrustedError, match="too few organisations") as refused:
        judged(CHANGES["a new organisation"][0], "Developer", "Operator")
    assert refused.value.code == "same_organisation"


def test_an_organisation_speaks_with_the_key_that_holds_the_root_role():
    """The key of a service that is always online does not give away what its organisation holds."""
    online = key("regulator-online")
    known = next_root(ROOT, Holder(online.verify_key, "Regulator"), ["approver"], version=2, now=LATER)
    signers = [KEYS["root"], KEYS["approver-b"]]
    entry = Envelope.sign(known.statement(), *signers).to_bytes()
    trust = admit(POLICY, TRUST, 1, entry)[1]
    taken = next_root(known, Holder(STRANGER.verify_key, "Regulator"), ["approver"], version=3, now=LATER)
    assert trust.unsigned(Trust.parse(taken.to_dict()), [online.id]) == ("Regulator",)
    assert trust.unsigned(Trust.parse(taken.to_dict()), [KEYS["approver-b"].id]) == ()


# --- without its signature


OTHERS = (KEYS["root"], KEYS["approver-a"], KEYS["host"])


def with_operator_in_root() -> tuple[list[bytes], Trust]:
    """Three organisations hold the root role, so that two can go on without the third."""
    root = next_root(ROOT, KEYS["host"].verify_key, ["root"], version=2, now=WHEN)
    signers = [KEYS["root"], KEYS["approver-b"], KEYS["host"]]
    entry = Envelope.sign(root.statement(), *signers).to_bytes()
    return [FIRST, entry], admit(POLICY, TRUST, 1, entry)[1]


def removal(**changes: object) -> TrustRoot:
    root = next_root(ROOT, KEYS["host"].verify_key, ["root"], version=2, now=WHEN)
    root = without_key(root, KEYS["approver-b"].id, version=3, now=LATER)
    return replace(root, without=("Regulator",), **changes)  # type: ignore[arg-type]


def head(entries: list[bytes], seconds: int, *names: str) -> str:
    note = Checkpoint(LOG.name, len(entries), Tree(map(leaf_hash, entries)).root()).sign(LOG)
    return str(note.with_signatures([cosign(WITNESSES[name], note.text, seconds) for name in names]))


def noticed(
    entries: list[bytes], *, since: int = START, until: int = START + WEEK,
    cosigners: tuple[str, ...] = ("dev-witness", "host-witness"), **changes: object,
) -> bytes:  # fmt: skip
    """The removal in force: announced as the last of `entries`."""
    announced = Envelope.parse(entries[-1])
    notice = Notice(
        signatures=tuple(Signed(keyid, encode64(sig)) for keyid, sig in announced.signatures),
        index=len(entries) - 1,
        hashes=tuple(map(encode64, Tree(map(leaf_hash, entries)).inclusion(len(entries) - 1, len(entries)))),
        since=head(entries, since, *cosigners), until=head(entries, until, *cosigners),
    )  # fmt: skip
    root = removal(notice=replace(notice, **changes))  # type: ignore[arg-type]
    return Envelope.sign(root.statement(), *OTHERS).to_bytes()


def announce() -> tuple[list[bytes], Trust]:
    entries, trust = with_operator_in_root()
    data = Envelope.sign(removal().statement(), *OTHERS).to_bytes()
    entry, after = admit(POLICY, trust, 2, data)
    assert (entry.trusted, after) == (False, trust), "announced, and not in force"
    return [*entries, data], trust


def test_the_others_go_on_without_an_organisation_once_everybody_could_see_it():
    entries, trust = announce()
    entry, after = admit(POLICY, trust, 3, noticed(entries))
    assert entry.trusted
    assert after.version == 3
    assert "Regulator" not in after.organisations.values()


@pytest.mark.parametrize(
    ("changes", "why"),
    [
        ({"until": START + WEEK - 1}, "notice period has not passed"),
        ({"until": START - WEEK}, "notice period has not passed"),
        ({"cosigners": ("dev-witness",)}, "too few organisations cosigned the notice"),
        ({"index": 1}, "inclusion|proof|root"),
        ({"signatures": ()}, "inclusion|proof|root"),
        ({"hashes": ()}, "inclusion|proof|root"),
    ],
)
def test_a_notice_that_proves_nothing_is_refused(changes, why):
    entries, trust = announce()
    with pytest.raises(EvidenceError, match=why):
        admit(POLICY, trust, 3, noticed(entries, **changes))


def test_without_a_notice_period_witnesses_may_cosign_at_different_seconds():
    entries, trust = with_operator_in_root()
    trust, root = replace(trust, notice=0), removal(notice_seconds=0)
    entries.append(Envelope.sign(root.statement(), *OTHERS).to_bytes())
    late = Note.parse(head(entries, START, "dev-witness"))
    late = str(late.with_signatures([cosign(WITNESSES["host-witness"], late.text, START + 1)]))
    notice = replace(
        TrustRoot.of(Envelope.parse(noticed(entries)).statement()).notice, since=late, until=late
    )
    enacted = Envelope.sign(replace(root, notice=notice).statement(), *OTHERS).to_bytes()
    assert admit(POLICY, trust, 3, enacted)[0].trusted


def test_another_change_than_the_announced_one_is_refused():
    entries, trust = announce()
    document = Envelope.parse(noticed(entries)).statement().predicate
    other = TrustRoot.from_dict({**document, "issuedAt": str(WHEN)})
    with pytest.raises(EvidenceError):
        admit(POLICY, trust, 3, Envelope.sign(other.statement(), *OTHERS).to_bytes())


def test_who_was_left_out_is_said():
    _, trust = with_operator_in_root()
    for named in ((), ("Regulator", "Operator"), ("Operator",)):
        data = Envelope.sign(replace(removal(), without=named).statement(), *OTHERS).to_bytes()
        with pytest.raises(NotTrustedError, match="without its signature") as refused:
            admit(POLICY, trust, 2, data)
        assert refused.value.code == "not_agreed"


# --- formats


OLD = samples.TRUST
NAMED = {"regulator-witness": "Ministry", "host-witness": "Hub KK", "own-witness": "Models Inc."}
OWN = key("own-witness", cosigner=True).verify_key


def test_a_trust_root_of_format_1_becomes_one_of_format_2_by_everybody_whom_it_names():
    trust = admit(samples.POLICY, None, 0, samples.signed(OLD))[1]
    root = in_format_2(OLD, NAMED, notice=WEEK, now=LATER, witnesses=[OWN])
    host = samples.KEYS["host"]
    signers = [*samples.signers("trust-root"), host]
    entry, after = admit(samples.POLICY, trust, 1, Envelope.sign(root.statement(), *signers).to_bytes())
    assert entry.trusted
    assert (after.notice, after.version) == (WEEK, 2)
    with pytest.raises(NotTrustedError, match="expected signed by Hub KK"):
        admit(samples.POLICY, trust, 1, Envelope.sign(root.statement(), *signers[:3]).to_bytes())
    own = [samples.KEYS["root"], samples.KEYS["approver-a"], host]
    with pytest.raises(NotTrustedError, match="too few organisations"):
        admit(samples.POLICY, trust, 1, Envelope.sign(root.statement(), *own).to_bytes())
    back = replace(OLD, version=3)
    with pytest.raises(NotTrustedError, match="older format"):
        admit(samples.POLICY, after, 2, Envelope.sign(back.statement(), *signers).to_bytes())


def test_a_format_says_its_name():
    for root, version in ((ROOT, 1), (OLD, 2)):
        statement = root.statement()
        forged = Statement(statement.subjects, predicate_type("trust-root", version), statement.predicate)
        data = Envelope.sign(forged, *samples.signers("trust-root")).to_bytes()
        with pytest.raises(MalformedError, match="format does not match"):
            admit(samples.POLICY, None, 0, data)


@pytest.mark.parametrize("twin", ["regulator", "Regulator ", "ＲＥＧＵＬＡＴＯＲ", ""])
def test_one_organisation_has_one_spelling(twin):
    root = altered("host", organisation=twin)
    with pytest.raises(MalformedError, match="spelled in two ways"):
        Trust.parse(root.to_dict())


# --- whose cosignatures count


@pytest.mark.parametrize(
    ("names", "enough"),
    [
        (("dev-witness", "reg-witness"), True),
        (("dev-witness", "reg-witness", "host-witness"), True),
        (("dev-witness", "host-witness"), False),
        (("reg-witness", "host-witness"), False),
        (("host-witness",), False),
        ((), False),
    ],
)
def test_the_hosts_witness_is_neither_needed_nor_counted_for_a_quorum(names, enough):
    assert TRUST.cosigned([WITNESSES[name].verify_key for name in names]) is enough


@pytest.mark.parametrize("observers", range(6))
def test_any_two_quorums_share_two_organisations_and_no_smaller_quorum_would(observers):
    root = ROOT
    for number in range(observers):
        witness = key(f"w{number}", cosigner=True).verify_key
        root = with_witness(root, witness, f"Observer {number}", version=2, now=LATER)
    trust = Trust.parse(root.to_dict())

    counted = [witness for witness in trust.witnesses if witness.name != "host-witness"]
    sets = [set(keys) for size in range(len(counted) + 1) for keys in combinations(counted, size)]
    quorums = [keys for keys in sets if trust.cosigned({*keys, WITNESSES["host-witness"].verify_key})]
    assert min(len(first & second) for first in quorums for second in quorums) >= 2

    smaller = [keys for keys in sets if len(keys) == min(map(len, quorums)) - 1]
    assert min(len(first & second) for first in smaller for second in smaller) < 2


def observed_by(*organisations):
    """Return the trust root with one more witness for each of these organisations."""
    root = ROOT
    for number, name in enumerate(organisations):
        witness = key(f"{name}{number}", cosigner=True).verify_key
        root = with_witness(root, witness, name, version=2, now=LATER)
    return Trust.parse(root.to_dict())


def quorums_of(trust, **rules):
    sizes = range(len(trust.witnesses) + 1)
    sets = (set(keys) for size in sizes for keys in combinations(trust.witnesses, size))
    return [keys for keys in sets if trust.cosigned(keys, **rules)]


def can_fork(trust, first_quorums, second_quorums):
    """Whether two quorums have witnesses of fewer than two counted organisations in common."""
    shared = (first & second for first in first_quorums for second in second_quorums)
    return any(len({trust.witnessing[key.id] for key in keys} & trust.counted) < 2 for keys in shared)


@pytest.mark.parametrize("observers", ["XX", "XXX", "XXY", "XXYY"])
def test_several_witnesses_of_one_organisation_allow_no_fork(observers):
    trust = observed_by(*observers)
    assert not can_fork(trust, quorums_of(trust), quorums_of(trust))


def test_evidence_of_the_rules_1_needs_any_one_witness_of_an_organisation_and_no_handover():
    trust = observed_by(*"XXY").succeeding(TRUST)
    cosigners = [witness for witness in trust.witnesses if witness.name in {"dev-witness", "X0", "Y2"}]
    assert trust.cosigned(cosigners, rules=1)
    assert not trust.cosigned(cosigners)


@pytest.mark.parametrize("sizes", [*combinations(range(5), 2), *combinations(range(5), 3), (4, 3), (1, 0, 4)])
def test_no_change_of_witnesses_lets_an_earlier_quorum_cosign_a_fork(sizes):
    roots = [observed_by(*"UVWX"[: sizes[0]])]
    for size in sizes[1:]:
        roots.append(observed_by(*"UVWX"[:size]).succeeding(roots[-1]))

    newest = roots[-1]
    for earlier in roots[:-1]:
        assert not can_fork(earlier, quorums_of(earlier), quorums_of(newest))


def test_format_1_leaves_it_to_the_readers_policy():
    assert Trust.parse(OLD.to_dict()).cosigned([])


def test_the_policy_of_an_upgraded_log_believes_heads_of_before():
    root = in_format_2(OLD, NAMED, notice=WEEK, now=LATER, witnesses=[OWN])
    policy = Policy.parse(policy_text(OLD, root))
    assert policy.met([w.verify_key for w in samples.WITNESSES])
    assert policy.met([OWN, samples.WITNESSES[0].verify_key])
    assert not policy.met([OWN])
    assert policy.roots == samples.POLICY.roots


def test_a_role_cannot_lose_the_key_it_needs():
    from mythos.errors import InputError

    with pytest.raises(InputError, match="is needed as"):
        without_key(ROOT, KEYS["host"].id, version=2, now=LATER)
    with pytest.raises(InputError, match="has no such key"):
        without_key(ROOT, STRANGER.id, version=2, now=LATER)
    made = next_root(ROOT, Holder(STRANGER.verify_key, "New"), ["sandbox"], version=2, now=LATER)
    assert "sandbox" not in without_key(made, STRANGER.id, version=2, now=LATER).roles
    assert Role(1, (KEYS["approver-a"].id, KEYS["approver-b"].id), ("revocation",)) == ROOT.roles[REVOKER]


def test_a_change_lacks_the_consent_of_exactly_those_whom_it_concerns():
    for change, (root, concerned) in CHANGES.items():
        assert set(TRUST.unsigned(Trust.parse(root.to_dict()), [])) == concerned, change


def test_a_root_cannot_shorten_its_own_notice_period():
    entries, trust = announce()

    with pytest.raises(NotTrustedError, match="notice period has not passed"):
        admit(POLICY, replace(trust, notice=WEEK + 1), 3, noticed(entries))
