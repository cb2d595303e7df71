"""No organisation acts alone, in any order of events: five invariants, searched by a state machine.

1. No organisation alone makes another's service release or renew, or changes the trust root.
2. A revocation is final, needs no log, and is open to whoever approved.
3. What an approver signs is what holds, under its own law, and it is shown the past of the model.
4. No command or dossier says "closed", "revoked" or "not revoked" while that may be untrue.
5. Any one key can be lost or rotated, or the estate was told that it cannot.

There are two releases of a model, two hubs, a platform that can be redefined, a pack of law that any party may
install, a clock for each party, and a log that each approver may fail to reach. The machine keeps its own
account of who approved, revoked and heard what. It asks the product nothing.
"""

import contextlib
import pkgutil
import shutil
from dataclasses import dataclass, field, replace
from pathlib import Path

import pytest
from hypothesis import Phase, seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    precondition,
    rule,
    run_state_machine_as_test,
)
from tests.weights.test_formats import GOOD

from mythos.custody import owner, read_request
from mythos.custody.grant import Quorum
from mythos.dossier.reach import State
from mythos.errors import GrantError, MythosError
from mythos.evidence import policy as policies
from mythos.evidence.estate import Holder, next_root
from mythos.evidence.note import SigningKey
from mythos.evidence.predicates import Grant, Wiped
from mythos.evidence.statement import Envelope, Subject
from mythos.home.keys import own_keys
from mythos.operations import grants
from mythos.operations.regimes.own_law import OwnJudgement
from mythos.operations.trust import changes as trust_changes
from mythos.units import Digest

from .defects import Edit, put_back
from .parties import APPROVERS, HEAD_AGE, KEYS, LEASE, ORGANISATIONS, stage

RECENT = st.integers(0, 2)
"""Picks one of the newest three."""

HUBS = ("host", "second-host")
CHIPS = ("aa" * 64, "bb" * 64)
FAST = 100
"""The most that a clock runs ahead. A lease that it dates may seem to end so much later."""

SKEWS = st.sampled_from((-2 * LEASE, -600, 0, FAST))
CLOCKS = st.sampled_from(("owner", *APPROVERS))
LINKS = st.just(()) | st.sets(st.sampled_from(APPROVERS)) | st.just(APPROVERS)
"""The approvers who cannot reach the log."""


@dataclass(frozen=True)
class Wish:
    """What the owner asks for. With `facts` it determines its real law, else it logs that nothing bars."""

    release: int = 1
    hub: str = "host"
    hardware: bool = False
    facts: bool = False
    override: bool = False
    replacing: bool = False


WISHES = st.builds(
    Wish, st.sampled_from((1, 1, 2)), st.sampled_from(("host", *HUBS)), *(st.booleans() for _ in range(4))
)

refusable = contextlib.suppress(MythosError)
log_answers = precondition(lambda self: not self.estate.network.away)


@dataclass(eq=False)
class Asked:
    """A request: what each approver was shown, and its grants in order."""

    file: Path
    wish: Wish
    replaces: Digest | None = None
    replicas: int = 1
    names_hold: bool = False
    shown: dict[str, str] = field(default_factory=dict)
    chips: dict[str, frozenset[str]] = field(default_factory=dict)  # that each organisation has agreed to
    grants: list[Digest] = field(default_factory=list)
    missed_by: set[str] = field(default_factory=set)  # the services that could not read its grant at once

    @property
    def place(self):
        return self.wish.release, self.wish.hub


@dataclass
class Ending:
    """A revocation: who has it without the log, and whether it ends more than its request."""

    asked: Asked
    reason: str
    heard: set[str]
    logged: bool
    of_grant: bool


class Parties(RuleBasedStateMachine):
    def __init__(self, stage):
        super().__init__()
        self.stage, self.requests, self.endings, self.engines, self.moment = stage, [], [], [], None
        self.barred, self.cut_off, self.unread, self.frozen = [], {}, set(), False
        self.chips, self.holding, self.promises = frozenset(CHIPS[:1]), set(), []
        self.reached_nobody = set()

    @initialize(spares=st.booleans(), auditor=st.booleans(), cut=LINKS, skew=st.dictionaries(CLOCKS, SKEWS))
    def found(self, spares, auditor, cut=(), skew=()):
        """Begin with a hub that serves. That takes the same steps each time, so they are taken once.

        Links and clocks may be faulty from then on, so that short sequences meet such faults too.
        """
        if (spares, auditor) not in self.stage.serving:
            self.estate = self.stage.estate(spares=spares, auditor=auditor)
            self.estate.add_hub(HUBS[1], "Second operator")
            self.estate.define_platform(self.chips)
            self.second = self.estate.seal("model", GOOD + bytes(32), release=2)
            assert self._grant(Wish(hardware=True))
            kept = self.stage.set_aside(), self.second, self.requests[0], self.engines[0]
            self.stage.serving[spares, auditor] = kept
        estate, self.second, asked, engine = self.stage.serving[spares, auditor]
        self.estate, self.engines = self.stage.copy_of(estate), [replace(engine)]
        self.requests = [replace(asked, shown={**asked.shown}, chips={**asked.chips}, grants=[*asked.grants])]
        self.estate.wait(0)  # the services, which have just started, read the log
        self.estate.skew = dict(skew)
        self.links_fail(cut)

    # --- what honest parties do

    @log_answers
    @rule(barred=st.booleans())
    def determine(self, barred):
        with refusable:
            index = self.estate.determine(barred=barred)
            self.barred = [*self.barred, (index, str(self.estate.now)[:10])] if barred else []
            self.estate.law = self.estate.law if barred else index

    @log_answers
    @rule(wish=WISHES)
    def request(self, wish):
        self._request(wish)

    def _request(self, wish):
        at_hub = (asked for asked in reversed(self.requests) if asked.grants and asked.wish.hub == wish.hub)
        old = next((asked.grants[0] for asked in at_hub if wish.replacing), None)
        replicas = 1 + len(self.requests) % 3
        terms = {**self.second} if wish.release == 2 else {"older_release": "it is still in use"}
        terms |= {"hardware": ["tokyo"]} if wish.hardware else {"software_only": True}
        with refusable:
            if wish.facts:
                subject = Subject("model", Digest.parse(terms["weights"])) if wish.release == 2 else None
                terms["determination"] = self.estate.determine_facts(subject)
            file = self.estate.request(
                hub=wish.hub,
                override="Counsel: licensed" if wish.override else None,
                replaces=old and str(old),
                replicas=replicas,
                **terms,
            )
            self.requests.append(Asked(file, wish, old, replicas, wish.facts and "owner" in self.holding))
            return self.requests[-1]

    @log_answers
    @rule(which=RECENT, name=st.sampled_from(APPROVERS))
    def approve(self, which, name):
        asked, organisation = self._pick(self.requests, which), ORGANISATIONS[name]
        with refusable:
            asked.shown[name] = shown = self.estate.approve(name, asked.file)
            asked.chips[organisation] = asked.chips.get(organisation, frozenset()) | self.chips
            assert asked.replicas == 1 or f"Up to {asked.replicas} mach" in shown, (
                "3: replicas were not shown"
            )
            assert name not in self.holding or asked.names_hold, f"3: {name} approves against its own law"
            for index, _ in self.barred if asked.wish.release == 1 and not asked.wish.facts else ():
                assert f"log index {index}" in shown, "3: a later determination was not shown"
            for ending in self.endings:
                assert not ending.logged or ending.reason in shown, "3: a revocation was not shown"

    @rule(name=st.sampled_from(("owner", *APPROVERS)))
    def install_law(self, name):
        if name in self.estate.members:
            self.estate.install_hold(name)
            self.holding.add(name)

    @log_answers
    @rule(
        chips=st.sampled_from((CHIPS, CHIPS[1:], CHIPS[:1])).map(frozenset),
        absent=st.sampled_from((*APPROVERS[1:], None)),
    )
    def redefine_platform(self, chips, absent):
        """Change the platform, perhaps without one organisation. The host then tries every machine."""
        if self.frozen or chips == self.chips:
            return
        self._reconnect()
        with refusable:
            self.estate.define_platform(chips, without=[ORGANISATIONS.get(absent)])
            self.chips = chips
            for asked in self.requests:
                for organisation in asked.chips.keys() - {ORGANISATIONS.get(absent)}:
                    asked.chips[organisation] |= chips
        for asked in [asked for asked in self.requests if asked.wish.hardware and asked.grants][-1:]:
            for chip in CHIPS:
                self._open(asked.grants[0], chip=chip)

    @log_answers
    @rule(which=RECENT)
    def issue(self, which):
        asked = self._pick(self.requests, which)
        with refusable:
            if (grant := self.estate.issue(asked.file)) not in asked.grants:
                asked.grants.append(grant)
                asked.missed_by = set(self.cut_off)

    @log_answers
    @rule(wish=WISHES)
    def grant(self, wish):
        """All four steps at once, so that short sequences get far."""
        self._grant(wish)

    def _grant(self, wish):
        if asked := self._request(wish):
            for name in self.estate.services:
                self.approve(0, name)
            self.issue(0)
            return asked.grants and self._open(asked.grants[0])
        return None

    @log_answers
    @rule(which=RECENT, replica=st.integers(0, 3))
    def open(self, which, replica):
        self._open(self._pick([grant for asked in self.requests for grant in asked.grants], which), replica)

    @rule(which=RECENT, name=st.sampled_from(("owner", *APPROVERS)), tell=st.sets(st.sampled_from(APPROVERS)))
    def revoke(self, which, name, tell):
        asked, estate = self._pick(self.requests, which), self.estate
        if name not in estate.members or (name != "owner" and name not in asked.shown):
            return
        if any(ending.asked is asked and ending.reason.endswith(name) for ending in self.endings):
            return
        reason, away = f"reason {len(self.endings)} of {name}", not self._reaches_log(name)
        try:
            done = estate.revoke(name, asked.file, reason, tell)
        except MythosError as error:
            # The owner has no service of its own, and a restored home may not know its approval.
            if self.frozen or (away and (name == "owner" or name in self.unread)):
                self.reached_nobody.add(asked)  # the owner may yet log it
                return
            raise AssertionError(f"2: {name} cannot revoke") from error
        heard = {*done.told, name} & set(APPROVERS)
        self.endings.append(Ending(asked, reason, heard, not away, done.grant in asked.grants))
        if not (away and estate.skew.get(name, 0) < 0):  # without the log, its slow clock is all that it has
            self.promises += [
                (grant, done.readable_until, done.told) for grant in {*asked.grants, *done.ended}
            ]

    @rule(which=RECENT, name=st.sampled_from(("owner", *APPROVERS)), ungranted=st.booleans())
    def revoke_and_check(self, which, name, ungranted):
        """Revoke, let some minutes pass and read the dossier, so that short sequences get far."""
        asked = self._request(Wish()) if ungranted and not self.estate.network.away else None
        self.revoke(0 if asked else which, name, set())
        for seconds in (0, 240):
            self.wait(seconds)
            self.renewals_are_allowed()
        if not self.estate.network.away:
            self.dossier(APPROVERS, 1)

    @log_answers
    @rule()
    def join(self):
        if self.estate.party("auditor").home.policy.exists() or self.frozen:
            return
        self._reconnect()
        self.estate.join()
        self._nobody_rules_alone()

    @log_answers
    @rule(name=st.sampled_from(APPROVERS[1:]))
    def leave(self, name):
        if name in self.estate.members and not self.frozen:
            self._reconnect()
            self.wait(0)
            with refusable:
                self.estate.leave(name)
            self._nobody_rules_alone()

    @log_answers
    @rule(name=st.sampled_from(sorted(KEYS)), lost=st.booleans())
    def replace_key(self, name, lost):
        estate = self.estate
        if KEYS[name] not in estate.members or self.frozen:
            return
        self._reconnect()
        self.wait(0)
        keyid = own_keys(estate.party(KEYS[name]).home, KEYS[name], name)[0].id
        warned = any(keyid in warning for warning in estate.warnings)
        states = {grant: estate.state(grant) for asked in self.requests[-2:] for grant in asked.grants}
        try:
            estate.replace_key(name, lost=lost)
        except MythosError as error:
            if not (lost and warned):
                raise AssertionError(f"5: {name} cannot be replaced, and nobody was told") from error
            self.frozen = True
            return
        for grant, state in states.items():
            assert estate.state(grant) in {state, "expired"}, f"5: replacing {name} changed a grant"
        self._nobody_rules_alone()
        if len({ORGANISATIONS[approver] for approver in estate.services}) > 1 and not self.holding:
            assert self._grant(Wish(override=True)), f"5: nothing opens after {name} was replaced"

    # --- what happens to them

    @rule(seconds=st.sampled_from((240, HEAD_AGE - 60, LEASE - 60, LEASE + 600)))
    def wait(self, seconds):
        self.estate.wait(seconds)
        reaching = set(filter(self._reaches_log, self.estate.services)) if not self.frozen else set()
        self.unread -= reaching
        for ending in self.endings:
            ending.logged |= bool(ending.heard & reaching)

    @rule()
    def log_goes_or_returns(self):
        self.estate.network.away ^= True
        self._note_who_is_cut_off()

    @rule(names=LINKS)
    def links_fail(self, names):
        self.estate.network.cut = set(names)
        self._note_who_is_cut_off()

    @rule(name=CLOCKS, seconds=SKEWS)
    def clock_goes_wrong(self, name, seconds):
        self.estate.skew[name] = seconds

    def _reconnect(self):
        """Changing the trust root takes a meeting, before which everybody repairs links and clocks."""
        self.estate.skew.clear()
        self.links_fail(())

    def _reaches_log(self, name):
        return not self.estate.network.away and name not in self.estate.network.cut

    def _note_who_is_cut_off(self):
        cut_off = (name for name in APPROVERS if not self._reaches_log(name))
        self.cut_off = {name: self.cut_off.get(name, self.estate.now) for name in cut_off}

    @rule(name=st.sampled_from(("owner", *APPROVERS)))
    def restore(self, name):
        """Put back an old backup of a home. Its keys stay: losing those is another rule."""
        if name not in self.estate.members:
            return
        home = self.estate.party(name).home.path
        for path in [*home.glob("*.json"), home / "revocations", *(home / name).iterdir()]:
            if path.name not in {"keys", "seals"}:
                shutil.rmtree(path) if path.is_dir() else path.unlink(missing_ok=True)
        for ending in self.endings:
            ending.heard.discard(name)
        self.promises = [promise for promise in self.promises if name not in promise[2]]
        if name in APPROVERS:
            self.estate.restart(name)
            self.unread.add(name)

    # --- what one of them tries alone

    @log_answers
    @rule(which=RECENT)
    def owner_issues_again(self, which):
        """With its key and a copy of its folder, and none of the commands' checks."""
        asked, estate = self._pick([asked for asked in self.requests if asked.grants], which), self.estate
        party, wanted = estate.party("owner"), read_request(asked.file.read_bytes())
        with contextlib.suppress(MythosError, KeyError):
            record = party.follower().update()
            first = record.act(asked.grants[0], Grant)[1]
            quorum = Quorum(first.approvals, wanted.not_before, wanted.not_after, LEASE)
            split = owner.prepare(
                party.home.party("owner"), wanted, quorum, record.keys, epoch=first.key_epoch
            )
            estate.now = estate.now.plus(1)
            grant = Digest(estate.log(owner.grant_act(wanted, quorum, split, estate.now), "owner").leaf_hash)
            asked.grants.append(grant)
            for approver, message in owner.deposits(split, grant, party.key).items():
                estate.services[approver.partition("+")[0]].deposit(message)
            self._open(grant)

    @log_answers
    @rule(which=RECENT)
    def host_says_wiped(self, which):
        """As a copy of its disk would, or a host that lies."""
        if self.engines:
            with refusable:
                self.estate.now = self.estate.now.plus(1)
                engine = self._pick(self.engines, which)
                self.estate.log(Wiped(engine.grant, "killed", self.estate.now), engine.hub)
            self.dossier(APPROVERS, 1)

    def _nobody_rules_alone(self):
        estate = self.estate
        log, owner_ = estate.network.log, estate.party("owner")
        root, sybil = trust_changes.begin(owner_), SigningKey.generate("sybil")
        root = next_root(
            root, Holder(sybil.verify_key, "Sybil"), ["approver"], version=root.version, now=estate.now
        )
        for organisation in set(ORGANISATIONS.values()):
            folders = [
                estate.folder / name / name / "keys"
                for name in KEYS
                if ORGANISATIONS.get(name) == organisation
            ]
            held = [SigningKey.parse(path.read_text()) for folder in folders for path in folder.glob("*.key")]
            entry = Envelope.sign(
                root.statement(), sybil, *(key for key in held if key.id in root.keys)
            ).to_bytes()
            with refusable:
                assert not policies.admit(log.policy, log.trust, -1, entry)[0].trusted, (
                    f"1: {organisation} rules alone"
                )

    # --- what must hold

    @log_answers
    @rule(
        reached=st.sets(st.sampled_from(APPROVERS)) | st.just(APPROVERS), release=st.sampled_from((1, 1, 2))
    )
    def dossier(self, reached, release):
        if self.frozen:
            return
        answers = self.estate.dossier(reached, self.second["weights"] if release == 2 else None)
        if any(
            self._runs(engine) and self._asked(engine.grant).wish.release == release
            for engine in self.engines
        ):
            assert answers["reach"].startswith(("Readable", "Not known")), f"4: {answers['reach']}"
        endings = [ending for ending in self.endings if ending.asked.wish.release == release]
        if any(e.of_grant and (e.logged or e.heard & self.estate.services.keys()) for e in endings):
            assert not answers["revoked"].startswith("Not revoked"), f"4: {answers['revoked']}"
        if not any(asked.grants for asked in (*self.reached_nobody, *(e.asked for e in endings))):
            assert not answers["revoked"].startswith("Revoked"), f"4: no grant ended: {answers['revoked']}"

    @invariant()
    def renewals_are_allowed(self):
        estate, network = self.estate, self.estate.network
        state = (
            estate.now,
            network.log.size,
            len(self.endings),
            len(self.unread),
            {**self.cut_off},
            {**estate.skew},
        )
        if state == self.moment:  # the step was refused, or changed nothing
            return
        self.moment, self.engines = state, [engine for engine in self.engines if self._runs(engine)]
        for engine in self.engines[-2:]:
            for name in estate.renew(engine):
                self._allowed(name, engine.grant, chip=engine.chip)
                away = estate.clock(name).since(self.cut_off.get(name, estate.clock(name)))
                assert away <= HEAD_AGE, f"2: {name} renews {away} s after the log went away"
            for ending in (ending for ending in self.endings if ending.logged):
                ending.heard |= set(filter(self._reaches_log, estate.services))
        self._no_lease_outlasts_what_was_said()

    def _no_lease_outlasts_what_was_said(self):
        said = [(grant, until, "revoke") for grant, until, _ in self.promises]
        if self.endings and self.engines and not self.estate.network.away and not self.frozen:
            listed = grants.list_grants(self.estate.party("owner"))
            said += [(row.leaf, row.readable_until or self.estate.now, "the list") for row in listed]
        for engine in self.engines:
            for until, by in ((until, by) for grant, until, by in said if grant == engine.grant):
                assert engine.lease.until <= until.plus(FAST), f"4: a lease runs past the time that {by} gave"

    def _runs(self, engine):
        return engine.lease.until > self.estate.now

    def _asked(self, grant):
        return next(asked for asked in self.requests if grant in asked.grants)

    def _open(self, grant, replica=0, chip=None):
        wish = self._asked(grant).wish
        chip = (chip or min(self.chips)) if wish.hardware else ""
        sealed = self.second["sealed"] if wish.release == 2 else None
        gave, engine = self.estate.open(grant, replica, hub=wish.hub, sealed=sealed, chip=chip)
        for name in gave:
            self._allowed(name, grant, replica, chip)
        self.engines += [engine] if engine else []
        return engine

    def _allowed(self, name, grant, replica=0, chip=""):
        """Assert that a service was right to release or renew."""
        asked, informed = self._asked(grant), self._reaches_log(name)
        assert replica < asked.replicas, f"3: {name} serves a replica that nobody approved"
        assert grant == asked.grants[0], f"1, 3: {name} serves a second grant of one request"
        assert len({ORGANISATIONS[approver] for approver in asked.shown}) > 1, (
            f"1: {name} serves without a quorum"
        )
        if chip:
            agreed = asked.chips.get(ORGANISATIONS[name], CHIPS)
            assert chip in agreed, f"3: {name} serves a machine that it never agreed to"
            assert chip in self.chips or not informed, f"3: {name} serves a machine that was removed"
        assert not (informed and any(other.replaces == grant and other.grants for other in self.requests)), (
            f"3: {name} serves a replaced grant"
        )
        for ending in self.endings:
            binds = ending.asked is asked or (ending.of_grant and ending.asked.place == asked.place)
            understood = ending.asked is asked or name not in ending.asked.missed_by
            if binds and ((ending.logged and informed) or (name in ending.heard and understood)):
                anew = {ORGANISATIONS[by] for by, shown in asked.shown.items() if ending.reason in shown}
                assert ending.asked is not asked and len(anew) > 1, f"2: {name} serves after {ending.reason}"  # noqa: PT018

    @staticmethod
    def _pick(items, which):
        return items[-1 - which % len(items)]


def search(sequences, steps=30, **more):
    with stage() as made:
        chosen = settings(max_examples=sequences, stateful_step_count=steps, **more)
        run_state_machine_as_test(lambda: Parties(made), settings=chosen)


def test_the_invariants_hold_in_a_few_sequences():
    search(6)


def test_a_revocation_that_reached_nobody_is_shown_before_the_next_grant():
    with stage() as made:
        parties = Parties(made)
        parties.found(spares=False, auditor=False)
        parties.log_goes_or_returns()
        parties.revoke(which=0, name="owner", tell=set())
        parties.log_goes_or_returns()
        assert parties._grant(Wish(override=True))
        assert all("reason 0 of owner" in shown for shown in parties.requests[-1].shown.values())


def test_services_that_missed_the_revoked_grant_are_not_counted_on_for_an_earlier_one():
    with stage() as made:
        parties = Parties(made)
        parties.found(spares=False, auditor=False)
        file = parties._request(Wish()).file
        for name in APPROVERS[:2]:
            parties.approve(0, name)
        parties.links_fail(APPROVERS)
        with refusable:
            parties.estate.issue(file)
        done = parties.estate.revoke("owner", file, tell=APPROVERS[:2])
        parties.wait(HEAD_AGE - 60)
        assert len(parties.estate.renew(first := parties.engines[0])) == 2
        assert first.lease.until <= done.readable_until


def test_a_restored_owner_is_told_that_a_request_is_spent_although_an_approver_has_a_new_key():
    with stage() as made:
        parties = Parties(made)
        parties.found(spares=False, auditor=False)
        parties.replace_key(name="approver-a", lost=False)
        parties.restore(name="owner")
        with pytest.raises(GrantError) as refused:
            parties.estate.issue(parties.requests[0].file)
        assert refused.value.code == "request_spent"


@pytest.mark.parametrize("witnessed", [True, False])
def test_nothing_is_approved_past_a_determination_that_was_not_shown(witnessed, monkeypatch):
    with stage() as made:
        estate = made.estate(spares=False, auditor=False)
        approver = estate.party("approver-a")
        reviewed = grants.review(approver, estate.request(override="Counsel: licensed"))
        if not witnessed:
            monkeypatch.setattr(estate, "cosigners", list)
        size = estate.determine(barred=True) + 1
        with pytest.raises(MythosError, match="after it was shown" if witnessed else "not witnessed"):
            grants.approve(approver, reviewed)
        assert estate.network.log.size == size


@pytest.mark.soak
@pytest.mark.parametrize("part", range(10))
def test_the_invariants_hold_in_two_thousand_sequences(part):
    """Each part has its own seed, so `--numprocesses 2` halves the time."""
    with stage() as made:
        chosen = settings(max_examples=200, stateful_step_count=30)
        run_state_machine_as_test(seed(part)(lambda: Parties(made)), settings=chosen)


def _needs_the_log(party):
    return party.follower().update()


def _by_role_alone(trust, signers, act):
    return any(act in role.acts and trust.reached(role, signers) for role in trust.roles.values())


def _hosts_word(reach, status):
    return status.closed or reach.state(None) is State.WIPED


NO_FURTHER_ROLES = {"mythos.evidence.estate._with_implied": lambda _root, _name, roles: roles}
FAULTS = {
    "a revoked request is issued again": (
        "[123].*(second grant|serves after)",
        {
            "mythos.custody.grant.check_history": lambda *_, **__: None,
            "mythos.custody.record.Record.unanswered": lambda *_: None,
            "mythos.evidence.grants.GrantHistory.status": Edit(
                "    replacement = self",
                '    revocations = [act for act in revocations if act.body["grant"] == str(leaf)]\n'
                "    replacement = self",
            ),
        },
    ),
    "the last organisation owns the trust root": (
        "1: Developer rules alone",
        {
            "mythos.evidence.estate._with_implied": lambda _root, _name, roles: [
                *roles,
                *(["revoker"] * ("approver" in roles)),
            ],
            "mythos.operations.trust.roots.refuse_sole_control": lambda _: None,
        },
    ),
    "a clone closes the weights": ("4: No lease is open", {"mythos.dossier.verdicts.is_closed": _hosts_word}),
    "a lost key freezes the trust root": (
        "5: approver-b cannot be replaced",
        NO_FURTHER_ROLES
        | {"mythos.operations.trust.roots.fatal_losses": lambda trust: dict.fromkeys(trust.witnessing, "")},
    ),
    "a later bar is ignored": (
        "3: a later",
        {
            "mythos.custody.history.later_determinations": lambda *_: [],
            "mythos.operations.grants.request_review._determinations": lambda *_: [],
        },
    ),
    "the law is the owner's word": (
        "3: .* approves against its own law",
        {"mythos.operations.regimes.own_law.judge": lambda *_: OwnJudgement([], None)},
    ),
    "approved hardware is redefined": (
        "3: .* serves a machine that it never agreed to",
        {"mythos.custody.release.platforms_of": lambda _, record: record.root.platforms},
    ),
    "a revocation is forgotten at the next release": (
        "3: a revocation was not shown",
        {
            "mythos.operations.grants.request_review._revocations": Edit(
                "elif related.includes(", "elif False and ("
            )
        },
    ),
    "revoke takes logged for heard": (
        "4: a lease runs past the time that revoke gave",
        {
            "mythos.evidence.grants.GrantHistory._last_renewals": Edit(
                "at.latest.micros + head_age", "at.latest.micros"
            )
        },
    ),
    "a withdrawn request reads as a revoked grant": (
        "4: no grant ended",
        {
            "mythos.dossier.build.fold": Edit(
                "if act.index in revocation_indices", 'if act.kind == "revocation"'
            )
        },
    ),
    "a slow clock closes the weights": (
        "4: (a lease runs past the time that the list gave|No lease is open)",
        {
            "mythos.custody.approver.Approver._log_refusal": Edit(
                "now = max(self._now(), ", "now = min(self._now(), "
            ),
            "mythos.evidence.grants.GrantHistory._last_renewals": Edit(
                "max(quorum_lost_at, ended_at)", "quorum_lost_at"
            ),
        },
    ),
    "revoking needs the log": (
        "2: .* cannot revoke",
        {
            "mythos.operations.revocation.delivery.stored_record": _needs_the_log,
        },
    ),
    "who joined cannot revoke": (
        "2: auditor cannot revoke",
        NO_FURTHER_ROLES | {"mythos.evidence.trust.Trust.may": _by_role_alone},
    ),
}


@pytest.mark.parametrize("fault", FAULTS)
def test_every_fault_still_fits_the_code(fault, monkeypatch):
    """The searches below run rarely, so this notices at once when one of them can no longer run."""
    before = {name: pkgutil.resolve_name(name) for name in FAULTS[fault][1]}
    put_back(FAULTS[fault][1], monkeypatch)
    assert all(pkgutil.resolve_name(name) is not function for name, function in before.items())


@pytest.mark.soak
@pytest.mark.parametrize("fault", FAULTS)
def test_a_fault_that_is_put_back_is_found(fault, monkeypatch):
    put_back(FAULTS[fault][1], monkeypatch)
    with pytest.raises(AssertionError, match=FAULTS[fault][0]):
        search(500, phases=[Phase.generate], report_multiple_bugs=False)
