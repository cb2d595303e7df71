"""The trust policy and the trust root (section 5)."""

import math
import re
import unicodedata

import wire
from checkpoints import Checkpoint
from wire import VerifierKey, require


class Policy:
    def __init__(self, text):
        self.logs, self.roots, self.witnesses, self.groups = set(), set(), {}, {}
        self.quorum = self.threshold = None
        for line in text.split("\n"):
            words = re.findall(r"[^ \t]+", line)
            if words and not words[0].startswith("#"):
                self._read_line(words)
        require(self.logs and self.quorum, "malformed", "the policy needs a log and a quorum")
        if self.roots:
            require(1 <= (self.threshold or 0) <= len(self.roots), "malformed", "the threshold cannot be met")

    def _defines(self, label):
        return label == "none" or label in self.witnesses or label in self.groups

    def _read_line(self, words):
        match words:
            case ["log", key, *url] if len(url) <= 1:
                self.logs.add(VerifierKey.parse(key))
            case ["witness", label, key, *url] if len(url) <= 1 and not self._defines(label):
                witness = VerifierKey.parse(key, wire.WITNESS_TYPES)
                repeated = any(other.public == witness.public for other in self.witnesses.values())
                require(not repeated, "malformed", "the policy lists a witness twice")
                self.witnesses[label] = witness
            case ["group", label, count, *members] if not self._defines(label):
                needed = int({"any": 1, "all": len(members)}.get(count, count))
                known = all(member != "none" and self._defines(member) for member in members)
                sound = known and 1 <= needed <= len(members) == len(set(members))
                require(sound, "malformed", f"the policy's group {label} is not sound")
                self.groups[label] = needed, members
            case ["quorum", label] if self.quorum is None and self._defines(label):
                self.quorum = label
            case ["root", key]:
                self.roots.add(VerifierKey.parse(key))
            case ["threshold", count] if self.threshold is None:
                self.threshold = int(count)
            case _:
                raise wire.RefusalError("malformed", f"the policy has a bad line: {' '.join(words)}")

    def satisfied_by(self, cosigners):
        satisfied = {"none"} | {label for label, key in self.witnesses.items() if key in cosigners}
        for label, (needed, members) in self.groups.items():
            if len(satisfied.intersection(members)) >= needed:
                satisfied.add(label)
        return self.quorum in satisfied


class Root:
    """A well-formed trust root."""

    def __init__(self, statement):
        self.statement, self.record = statement, statement.predicate
        self.keys, self.roles, self.log = self.record.keys, self.record.roles, self.record.log
        self.witnesses = self.record.witnesses
        self.witness_organisations = self.record.witnessOrganisations or {}
        self.verifier_keys = [key.vkey for key in self.keys.values()]
        self.format = 1 if self.record.noticeSeconds is None else 2
        self.veto = self.record.veto
        self.rules = 2 if self.format == 2 and "rules-2" in getattr(self.roles.get("root"), "acts", ()) else 1
        self.digest = wire.digest(wire.canonical(self.record.raw))
        self.handover = []
        self._check_form()

    def _check_form(self):
        def expect(condition, fault):
            require(condition, "malformed", f"the trust root {fault}")

        statement = self.statement
        expect(statement.version == self.format, "has the predicate type of another format")
        expect(
            (statement.subject_name, statement.subject) == ("trust-root", self.digest), "has another subject"
        )
        expect("root" in self.roles, "lacks the role root")
        for name, role in self.roles.items():
            expect(1 <= role.threshold <= len(role.keys), f"gives {name} an impossible threshold")
            expect(
                len(self.keys.keys() & role.keys) == len(role.keys), f"gives {name} unknown or repeated keys"
            )
        for key_id, key in self.keys.items():
            expect(key_id == key.vkey.id, "lists a key under another ID")
            expect(key.hpke is None or len(key.hpke.publicKey) == 1216, "has a bad encryption key")
        for keys in self.verifier_keys, self.witnesses:
            expect(len({key.public for key in keys}) == len(keys), "lists a public key twice")
        if self.format == 1:
            fields = {"witnessOrganisations", "without", "notice", "platforms", "hosts", "veto"}
            newer = self.record.raw.keys() & fields
            expect(not newer and not any(key.country for key in self.keys.values()), "has fields of format 2")
            return
        expect(self.record.witnessOrganisations is not None, "lacks witnessOrganisations")
        expect(self.witness_organisations.keys() == {key.id for key in self.witnesses}, "misnames a witness")
        names = self.organisations()
        folded = {" ".join(unicodedata.normalize("NFKC", name).casefold().split()) for name in names}
        expect("" not in folded and len(folded) == len(names), "has blank or confusable organisations")
        hosts = self.record.hosts
        services = [service for host in hosts for service in host.ports]
        expect(len({host.name for host in hosts}) == len(hosts), "lists a host twice")
        expect(len(set(services)) == len(services), "lists a service twice")
        expect(all(1 <= port <= 65535 for host in hosts for port in host.ports.values()), "has a bad port")
        expect(self.rules == 2 or not self.veto, "has a veto without the rules 2")
        expect(self.veto == sorted(set(self.veto)), "has an unsorted or repeated veto")
        expect(all(map(self.approvers_of, self.veto)), "gives a veto to an organisation without an approver")

    def organisations(self):
        return self.organisations_of(self.keys) | set(self.witness_organisations.values())

    def organisations_of(self, key_ids):
        return {self.keys[key_id].organisation for key_id in key_ids if key_id in self.keys}

    def keys_of(self, organisation):
        return {key_id: key for key_id, key in self.keys.items() if key.organisation == organisation}

    def witnesses_of(self, organisation):
        return {key for key in self.witnesses if self.witness_organisations.get(key.id) == organisation}

    def hosts_of(self, organisation):
        return {wire.canonical(host.raw) for host in self.record.hosts if host.organisation == organisation}

    def rights_of(self, organisation):
        rights = set()
        for name, role in self.roles.items():
            for key_id in self.keys_of(organisation).keys() & role.keys:
                rights |= {(name, role.threshold)} | {(name, key_id, kind) for kind in role.acts}
        return rights

    def lists(self, signers):
        return all(signer in self.keys for signer in signers)

    def roles_for(self, kind):
        kinds = {kind, "approval"} if kind == "revocation" and self.format == 2 else {kind}
        return [role for role in self.roles.values() if kinds.intersection(role.acts)]

    def keys_for(self, kind):
        return {key_id for role in self.roles_for(kind) for key_id in role.keys}

    def approvers_of(self, organisation):
        key_ids = self.keys_for("approval") & self.keys_of(organisation).keys()
        return [self.keys[key_id].vkey for key_id in sorted(key_ids)]

    @staticmethod
    def enough_keys(signers, role):
        return len(set(signers) & set(role.keys)) >= role.threshold

    def enough_organisations(self, signers, role):
        needed = min(role.threshold, len(self.organisations_of(role.keys)))
        return len(self.organisations_of(set(signers) & set(role.keys))) >= needed

    def reach(self, signers, role):
        return self.enough_keys(signers, role) and (
            self.format == 1 or self.enough_organisations(signers, role)
        )

    def may_sign(self, signers, kind):
        return any(self.reach(signers, role) for role in self.roles_for(kind))

    def admits(self, statement):
        """True if the statement is admitted, false if it is ignored; otherwise it is refused (6.3)."""
        require(self.lists(statement.signers), "not_trusted", "the trust root does not list a signer")
        statement.verified_signers(self.verifier_keys)
        if not self.roles_for(statement.kind):
            return False
        allowed = self.may_sign(statement.signers, statement.kind)
        require(allowed, "not_trusted", f"the signers may not sign a {statement.kind}")
        return True

    def speakers_of(self, organisation):
        keys = self.keys_of(organisation).keys()
        return set(keys & self.roles["root"].keys or keys)

    def counted(self):
        """The organisations whose witnesses count towards a quorum."""
        return set(self.witness_organisations.values()) - self.organisations_of(self.keys_for("opened"))

    def cosigning(self, cosigners):
        return {name for name in self.counted() if self.witnesses_of(name) <= set(cosigners)}

    def is_witness_quorum(self, cosigners):
        if self.format == 1:
            return True
        needed = _quorum_size(len(self.counted()))
        return len(self.cosigning(cosigners)) >= needed and len(cosigners) >= min(2, len(self.witnesses))

    def take_over_from(self, old):
        """Work out this root's handover (5.2)."""

        def signers_of_checkpoints(root):
            return root.log.key, set(root.witnesses), root.witness_organisations, root.counted()

        if old and signers_of_checkpoints(old) != signers_of_checkpoints(self):
            earlier = [*old.handover, old.counted()]
            self.handover = [names for names in earlier if names and names != self.counted()]

    def covers_handover(self, cosigners):
        cosigning = self.cosigning(cosigners)
        return all(
            len(names & cosigning)
            >= min(len(names & self.counted()), len(names) - _quorum_size(len(names)) + 2)
            for names in self.handover
        )

    def needs_witness_of(self, organisation):
        return not self.is_witness_quorum(set(self.witnesses) - self.witnesses_of(organisation))

    def enough_witnesses(self, cosigners, policy):
        by_root = self.is_witness_quorum(cosigners) and self.covers_handover(cosigners)
        return len(cosigners) >= 2 and policy.satisfied_by(cosigners) and by_root

    def require_own_log(self, checkpoint):
        ours = checkpoint.origin == self.log.origin and checkpoint.signed_by(self.log.key)
        require(ours, "not_trusted", "the checkpoint is not from the trust root's log")


def _quorum_size(counted):
    return min(counted, math.ceil(counted / 2) + 1)


def comes_into_force(new, old, policy):
    """True if `new` is now in force, false if it is an announcement; otherwise it is refused (5.3)."""
    version = old.record.version + 1 if old else 1
    require(new.record.version == version, "not_trusted", f"expected trust root {version}")
    named = {digest for name, digest in new.statement.further_subjects if name == "previous"}
    require(named <= {old and old.digest}, "not_trusted", "the trust root names another predecessor")
    if old is None:
        by_policy = new.statement.verified_signers(policy.roots)
    else:  # Anybody can add a line of a retired root key, so it neither counts nor spoils the root.
        by_policy = {key.id for key in policy.roots} & set(new.statement.signers)
    by_old = new.statement.verified_signers(old.verifier_keys if old else [])
    by_new = new.statement.verified_signers(new.verifier_keys)
    if old is None:
        pinned = policy.roots and len(by_policy) >= policy.threshold
        require(pinned, "not_trusted", "too few of the policy's root keys signed the first trust root")
    else:
        require(new.format >= old.format, "not_trusted", "format 1 cannot follow format 2")
        require(new.rules >= old.rules, "not_trusted", "the rules 1 cannot follow the rules 2")
        require(old.enough_keys(by_old, old.roles["root"]), "not_trusted", "too few former root keys signed")
        spread = new.format == 1 or old.enough_organisations(by_old, old.roles["root"])
        require(spread, "same_organisation", "the former root keys that signed are of too few organisations")
        same_log = new.log.origin == old.log.origin and (old.format == 2 or new.log.key == old.log.key)
        require(same_log, "not_trusted", "the trust root changes the log")
    require(new.enough_keys(by_new, new.roles["root"]), "not_trusted", "too few of its own root keys signed")
    require(
        new.reach(by_new, new.roles["root"]), "same_organisation", "too few organisations signed the root"
    )
    known = by_policy | by_old | by_new
    require(known == set(new.statement.signers), "not_trusted", "an unknown key signed the trust root")
    if old is None or new.format == 1:
        return True
    missing = sorted(
        name for name in old.organisations() if _affected(name, old, new) and not _consents(name, old, by_old)
    )
    require(
        missing == new.record.without, "not_agreed", f"the organisations that did not consent are {missing}"
    )
    require(not set(missing) & set(old.veto), "not_agreed", "no notice replaces the consent of a veto")
    if missing:
        if new.record.notice is None:
            return False
        _check_notice(new, old)
    return True


def may_be_newer(statement, old):
    """Whether a root that cannot be read may be in force for a later release (6.3)."""
    signers = statement.verified_signers(old.verifier_keys)
    is_next = statement.raw_predicate.get("version") == old.record.version + 1
    return is_next and old.reach(signers, old.roles["root"])


def _affected(organisation, old, new):
    return (
        old.keys_of(organisation) != new.keys_of(organisation)
        or old.witnesses_of(organisation) != new.witnesses_of(organisation)
        or old.hosts_of(organisation) != new.hosts_of(organisation)
        or not old.rights_of(organisation) <= new.rights_of(organisation)
        or (new.rules == 2 and bool(old.keys_of(organisation)) and _loses_protection(organisation, old, new))
    )


def _loses_protection(organisation, old, new):
    """Cases c to h of section 5.3."""
    is_counted = organisation in old.counted()
    return (
        new.record.noticeSeconds < (old.record.noticeSeconds or 0)
        or bool(new.speakers_of(organisation) - old.speakers_of(organisation))
        or (organisation in old.veto and organisation not in new.veto)
        or (
            organisation in old.organisations_of(old.keys_for("grant"))
            and bool(set(new.veto) - set(old.veto))
        )
        or (is_counted and organisation not in new.counted())
        or (is_counted and old.needs_witness_of(organisation) and not new.needs_witness_of(organisation))
    )


def _consents(organisation, old, signers):
    return bool(signers & old.speakers_of(organisation))


def _check_notice(new, old):
    require(old.format == 2, "notice", "a trust root of format 1 cannot be changed by notice")
    notice = new.record.notice
    announced = {name: value for name, value in new.record.raw.items() if name != "notice"}
    subject = wire.digest(wire.canonical(announced))
    payload = wire.statement_bytes(wire.predicate_type("trust-root", 2), "trust-root", subject, announced)
    since, until = Checkpoint(notice.since), Checkpoint(notice.until)
    since.require_included(
        wire.envelope_bytes(payload, notice.raw["signatures"]), notice.index, notice.hashes
    )
    start, end = _organisation_times(since, old)[1], _organisation_times(until, old)[-2]
    needed = max(old.record.noticeSeconds, new.record.noticeSeconds) * wire.SECOND
    require(max(0, end - start) >= needed, "notice", "the change was not announced for long enough")


def _organisation_times(checkpoint, root):
    """Each organisation's latest cosignature time, earliest first."""
    root.require_own_log(checkpoint)
    latest = {}
    for key, time in checkpoint.cosignatures(root.witnesses).items():
        organisation = root.witness_organisations[key.id]
        latest[organisation] = max(time, latest.get(organisation, 0))
    require(len(latest) >= 2, "not_trusted", "witnesses of two organisations must cosign a notice")
    return sorted(latest.values())
