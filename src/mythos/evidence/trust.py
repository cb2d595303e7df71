"""The trust root: keys, their organisations, what they may sign, and who may replace it.

The trust root is the log's first entry, and each later `trust-root` statement is a new version. A version
must meet the `root` role's threshold both of the previous version and of itself. There are two formats:

    1   a threshold counts keys
    2   a threshold counts organisations (all of them, if the role has fewer). An organisation's keys,
        witnesses, hosts and rights change only with its own signature. Without that signature, the others
        announce the change (`without` names who did not sign). It comes into force after `noticeSeconds` in
        the log, as proven by two checkpoints that were cosigned at least that far apart (`notice`).

Once a trust root of format 2 is in force, no root of format 1 can replace it, and its successor may change
the log's key.

A root of format 2 may state the rules 2, and all later roots must then do so too. Under these rules, whoever
loses a protection must sign as well, an organisation with a `veto` cannot be passed over by notice, and the
offline verifier demands the same witnesses as a release service. Earlier evidence keeps its own rules.

This module has the definitions of protocol 5.2. `trust_fields` and `trust_platforms` parse a root's fields,
and `trust_rotation` decides whether a new root is accepted.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field, replace
from typing import Final, Self

from mythos.evidence.canonical_json import Json, canonical, fields, integer, mapping, text
from mythos.evidence.note import VerifyKey
from mythos.evidence.statement import predicate_type
from mythos.evidence.trust_fields import (
    Role,
    check_field_names,
    check_organisation_names,
    check_time_and_verifier,
    parse_hosts,
    parse_keys,
    parse_names,
    parse_role,
    parse_veto,
    parse_witness_organisations,
    parse_witnesses,
    read_key,
)
from mythos.evidence.trust_platforms import check_platforms
from mythos.proof_errors import MalformedError
from mythos.units import Digest

TRUST_ROOT: Final = predicate_type("trust-root")
TRUST_ROOT_2: Final = predicate_type("trust-root", 2)
ROOT_ROLE: Final = "root"

RULES: Final = 2
"""The newest rules that a trust root can state. A root that states none has the rules 1."""

RULES_ACT: Final = "rules-2"
"""A root states the rules 2 by this name among its root role's acts, which readers of 0.4.0 pass over."""

_HOSTING_ACT: Final = "opened"
"""An organisation that may sign this statement hosts weights, so its witness is not counted."""

_MIN_COSIGNERS: Final = 2
"""How many witnesses a quorum has at least, if the root has so many."""

_SHARED: Final = 2
"""How many organisations any two quorums of witnesses have in common."""


@dataclass(frozen=True, slots=True)
class Trust:
    """A trust root in force: the reader's view of a `trust-root` predicate.

    An *act* is a kind of statement, such as `grant`. In *format* 1 a threshold counts keys, and in format 2
    organisations too. The *rules* 2 add vetoes, more cases that need consent, and a stricter witness quorum
    for the offline verifier (protocol 5.2).

    Attributes:
        stated: every key as the predicate states it, by its id.
        witnessing: the organisation of every witness, by key id; empty in format 1.
        notice: seconds that a change is announced for; None in format 1.
        without: organisations whose signature is missing.
        hosts: every host as the predicate states it.
        rules: the rules by which the log is judged from this root on.
        veto: organisations that every grant needs, and that may revoke any grant.
        handover: the counted organisations of each earlier root whose quorums could still cosign a fork.
        digest: that of the canonical predicate, by which the next root names this one.
    """

    version: int
    origin: str
    log: VerifyKey
    roles: dict[str, Role]
    keys: dict[str, VerifyKey]
    organisations: dict[str, str]
    witnesses: tuple[VerifyKey, ...]
    verifier: str | None
    stated: dict[str, Json] = field(default_factory=dict[str, Json])
    witnessing: dict[str, str] = field(default_factory=dict[str, str])
    notice: int | None = None
    without: tuple[str, ...] = ()
    hosts: tuple[Json, ...] = ()
    rules: int = 1
    veto: tuple[str, ...] = ()
    handover: frozenset[frozenset[str]] = frozenset()
    digest: Digest | None = field(default=None, compare=False)

    @classmethod
    def parse(cls, predicate: Json) -> Self:
        """Parse the predicate and check that it is self-consistent.

        Raises:
            MalformedError: a field is wrong, a role names an unknown key, a threshold cannot be met, or one
                public key appears under two names (it would count twice).
        """
        # Protocol 5.2: a root with `noticeSeconds` has format 2.
        format_2 = "noticeSeconds" in predicate
        check_field_names(predicate, format_2=format_2)
        check_time_and_verifier(predicate)
        log = fields(predicate["log"], "key", "origin", what="the trust root's log")

        keys = parse_keys(predicate["keys"], format_2=format_2)
        stated: dict[str, Json] = predicate["keys"]
        organisations = {keyid: text(stated[keyid]["organisation"], what="organisation") for keyid in keys}
        witnesses = parse_witnesses(predicate["witnesses"])

        stated_roles = mapping(predicate["roles"], what="roles")
        roles = {name: parse_role(name, role, keys) for name, role in stated_roles.items()}
        if ROOT_ROLE not in roles:
            raise MalformedError("the trust root has no root role")

        trust = cls(
            version=integer(predicate["version"], what="version"),
            origin=text(log["origin"], what="origin"),
            log=read_key(log["key"]),
            roles=roles,
            keys=keys,
            organisations=organisations,
            witnesses=witnesses,
            verifier=predicate["verifier"],
            stated=stated,
            digest=Digest.of(canonical(predicate)),
        )
        return trust._with_format_2_fields(predicate) if format_2 else trust

    def _with_format_2_fields(self, predicate: Json) -> Self:
        """Parse the fields that format 2 adds, and return this root with them."""
        witnessing = parse_witness_organisations(predicate["witnessOrganisations"], self.witnesses)
        check_organisation_names({*self.organisations.values(), *witnessing.values()})

        without = parse_names(predicate.get("without", []), what="without")
        notice = integer(predicate["noticeSeconds"], what="noticeSeconds")
        check_platforms(predicate.get("platforms", {}))
        hosts = parse_hosts(predicate.get("hosts", []))

        # Protocol 5.2: a root has the rules 2 if the acts of its role `root` include their name.
        rules = RULES if RULES_ACT in self.roles[ROOT_ROLE].acts else 1
        veto = parse_veto(predicate.get("veto", []))
        self._check_veto(veto, rules)

        return replace(
            self, witnessing=witnessing, notice=notice, without=without, hosts=hosts, rules=rules, veto=veto
        )

    def _check_veto(self, veto: Collection[str], rules: int) -> None:
        """Refuse a veto without the rules 2, or for an organisation that has no approver (protocol 5.2).

        Every grant needs the approval of such an organisation, so without an approver none could be made.
        """
        if veto and rules < RULES:
            raise MalformedError(f"a veto needs the rules {RULES}", advice="Run: mythos trust upgrade")

        approving = self.organisations_with("approval")
        without_approver = set(veto) - approving
        if without_approver:
            raise MalformedError(
                "an organisation with a veto has no approver",
                expected=f"one of {', '.join(sorted(approving))}",
                found=repr(sorted(without_approver))[:200],
            )

    @property
    def has_format_2(self) -> bool:
        """Whether this root has format 2, in which thresholds count organisations."""
        return self.notice is not None

    # --- Who may sign what

    def organisations_with(self, act: str) -> set[str]:
        """Return the organisations that have a key in a role that may sign this act."""
        organisations: set[str] = set()
        for role in self.roles.values():
            if act in role.acts:
                organisations |= self._organisations_of(role.keys)
        return organisations

    def _organisations_of(self, keyids: Collection[str]) -> set[str]:
        """Return the organisations to which these keys belong."""
        return {self.organisations[keyid] for keyid in keyids}

    def may(self, signers: Collection[str], act: str) -> bool:
        """Tell whether these keys together reach a role that may sign this act."""
        # Protocol 5.2, may sign: in format 2, a role that has `approval` counts as having `revocation` too.
        # This only admits the entry. Section 7.3 decides whether an approver's revocation ends a grant.
        sufficient_acts = {act}
        if act == "revocation" and self.has_format_2:
            sufficient_acts.add("approval")

        return any(
            sufficient_acts & role.acts and self.reached(role, signers) for role in self.roles.values()
        )

    def knows(self, act: str) -> bool:
        """Tell whether any role may sign this act.

        If none may, a reader keeps an entry of that kind as not trusted, and does not refuse it.
        """
        return any(act in role.acts for role in self.roles.values())

    def reached(self, role: Role, signers: Collection[str], *, by_organisation: bool = False) -> bool:
        """Tell whether these keys meet the role's threshold.

        `by_organisation` applies the rule of format 2 to a root of format 1 too. That is needed when a root
        of format 2 replaces it (protocol 5.3).
        """
        # Protocol 5.2, reach: at least `threshold` of the signers are among the role's keys.
        signers_in_role = role.keys.intersection(signers)
        if len(signers_in_role) < role.threshold:
            return False
        if not self.has_format_2 and not by_organisation:
            return True

        # Protocol 5.2, reach: in format 2 they belong to as many organisations, or to all that the role has.
        needed = min(role.threshold, len(self._organisations_of(role.keys)))
        return len(self._organisations_of(signers_in_role)) >= needed

    # --- Which witnesses are enough

    @property
    def counted(self) -> set[str]:
        """The organisations whose witnesses count towards a quorum: those that host no weights."""
        return set(self.witnessing.values()) - self.organisations_with(_HOSTING_ACT)

    def succeeding(self, before: Trust | None) -> Trust:
        """Return this root as it is in force after `before`, with its handover (protocol 5.2).

        A handover lasts until a root changes neither who witnesses nor the keys that sign a checkpoint.
        Nobody signs that root before its predecessor is witnessed, so the old quorums have ended by then.
        """
        if before is None:
            return self

        same_keys = self.log == before.log and set(self.witnesses) == set(before.witnesses)
        same_organisations = self.witnessing == before.witnessing and self.counted == before.counted
        if same_keys and same_organisations:
            return self

        # Protocol 5.2, handover: a set that is empty, or equals this root's own, is left out.
        earlier_sets = before.handover | {frozenset(before.counted)}
        left_out = {frozenset[str](), frozenset(self.counted)}
        return replace(self, handover=earlier_sets - left_out)

    def cosigned(self, witnesses: Collection[VerifyKey], *, rules: int = RULES) -> bool:
        """Tell whether these witnesses are enough, besides what the reader's policy asks (protocol 6.3).

        They must share two organisations with every other quorum, of this root and of those in its handover.
        One of the two may run the log, and the other then refuses to cosign a fork.

        Args:
            witnesses: those that cosigned.
            rules: 1 accepts a simple majority. That is only for evidence that was made under those rules.
        """
        if not self._is_quorum(witnesses, rules):
            return False

        # Protocol 6.3, Enough cosignatures: for evidence of the rules 1, a verifier ignores the handover.
        if rules < RULES:
            return True

        # Protocol 5.2, covering the handover: with m earlier organisations of which k are still counted, at
        # least min(k, m - q(m) + 2) of those cosigned.
        # An earlier quorum leaves out at most m - q(m), so two more than that share two with every one.
        cosigning = self._cosigning(witnesses, rules)
        for earlier in self.handover:
            still_counted = earlier & self.counted
            outside_a_quorum = len(earlier) - _quorum(len(earlier), rules)
            needed = min(len(still_counted), outside_a_quorum + _SHARED)
            if len(cosigning & still_counted) < needed:
                return False

        return True

    def _is_quorum(self, witnesses: Collection[VerifyKey], rules: int = RULES) -> bool:
        """Tell whether these witnesses are a quorum of this root alone."""
        # Protocol 5.2, witness quorum: in format 1 every set is one.
        if not self.has_format_2:
            return True

        # Protocol 5.2, witness quorum: the set has two members, or all if the root has fewer.
        # Witnesses that only the reader's policy names are not among them.
        own_witnesses = {key for key in witnesses if key.id in self.witnessing}
        if len(own_witnesses) < min(len(self.witnesses), _MIN_COSIGNERS):
            return False

        # Protocol 5.2, witness quorum: at least q(n) of the n counted organisations are in it.
        return len(self._cosigning(own_witnesses, rules)) >= _quorum(len(self.counted), rules)

    def _cosigning(self, witnesses: Collection[VerifyKey], rules: int) -> set[str]:
        """Return the counted organisations that cosigned with all their witnesses, or any under the rules 1.

        If one witness sufficed, the log could show each witness of an organisation a different history.
        """
        cosigner_ids = {key.id for key in witnesses}
        if rules < RULES:
            with_a_cosigner = {name for keyid, name in self.witnessing.items() if keyid in cosigner_ids}
            return self.counted & with_a_cosigner

        with_an_absent_witness = {
            name for keyid, name in self.witnessing.items() if keyid not in cosigner_ids
        }
        return self.counted - with_an_absent_witness

    def needs_witness_of(self, organisation: str) -> bool:
        """Tell whether no checkpoint has a quorum without this organisation's witness.

        That protects the organisation: no service accepts a history that its witness has not cosigned.
        """
        others = [key for key in self.witnesses if self.witnessing.get(key.id) != organisation]
        return not self.cosigned(others)

    def settled(self) -> Trust:
        """Return this root as it is once its handover has ended.

        A handover needs further witnesses only for a while, so two roots' quorums are compared without it.
        """
        return replace(self, handover=frozenset())

    # --- Whose consent the next root needs

    def unsigned(self, after: Trust, signers: Collection[str], *, rules: int = 1) -> tuple[str, ...]:
        """Return the organisations that `after` affects and that did not sign it (protocol 5.3).

        An organisation signs with a key that holds the root role, or with any of its keys where it has none.

        Args:
            after: the next trust root.
            signers: the key IDs that signed it.
            rules: judge by these rules, if they are newer than those that `after` states.
        """
        with_key = set(self.organisations.values())
        with_key_or_witness = with_key | set(self.witnessing.values())

        affected = {name for name in with_key_or_witness if self._changes(after, name)}
        if max(rules, after.rules) >= RULES:
            affected |= {name for name in with_key if self._weakens(after, name)}

        return tuple(sorted(affected - self.agreeing(signers)))

    def _changes(self, after: Trust, organisation: str) -> bool:
        """Tell whether `after` changes an organisation's keys or takes one of its rights.

        Either needs its consent or a notice period, so that the others cannot suddenly sign in its name.
        """
        # Protocol 5.3, step a: its keys, its witnesses or its hosts differ.
        if self._keys_of(organisation) != after._keys_of(organisation):
            return True

        # Protocol 5.3, step b: it loses a right.
        lost_rights = self._rights(organisation) - after._rights(organisation)
        return bool(lost_rights)

    def _weakens(self, after: Trust, organisation: str) -> bool:
        """Tell whether `after` takes a protection from an organisation whose keys and rights may remain."""
        # Protocol 5.3, step c: the notice period becomes shorter.
        if (after.notice or 0) < (self.notice or 0):
            return True

        # Protocol 5.3, step d: it gets a new speaker.
        if after.speakers(organisation) - self.speakers(organisation):
            return True

        # Protocol 5.3, step e: it loses its veto.
        if organisation in self.veto and organisation not in after.veto:
            return True

        # Protocol 5.3, step f: it may sign grants, and an organisation gains a veto.
        new_vetoes = set(after.veto) - set(self.veto)
        if new_vetoes and organisation in self.organisations_with("grant"):
            return True

        # Protocol 5.3, step g: it was counted, and no longer is.
        if organisation not in self.counted:
            return False
        if organisation not in after.counted:
            return True

        # Protocol 5.3, step h: it was counted and its witness was needed, and that no longer is.
        was_needed = self.settled().needs_witness_of(organisation)
        return was_needed and not after.settled().needs_witness_of(organisation)

    def agreeing(self, signers: Collection[str]) -> frozenset[str]:
        """Return the organisations whose consent to the next trust root these signers give."""
        # Protocol 5.3: an organisation consents by signing with one of its speakers.
        organisations = set(self.organisations.values())
        return frozenset(name for name in organisations if self.speakers(name).intersection(signers))

    def _keys_of(self, organisation: str) -> tuple[dict[str, Json], set[VerifyKey], set[bytes]]:
        """Return the signing keys, witness keys and hosts (with their TLS issuers) of an organisation.

        The result serves to compare two roots. Hosts are in canonical JSON, so that a set can hold them.
        """
        keys = {keyid: key for keyid, key in self.stated.items() if self.organisations[keyid] == organisation}
        witnesses = {key for key in self.witnesses if self.witnessing.get(key.id) == organisation}
        hosts = {canonical(host) for host in self.hosts if host["organisation"] == organisation}
        return keys, witnesses, hosts

    def _rights(self, organisation: str) -> set[tuple[str, str, str]]:
        """Return what each of an organisation's keys may sign in each role, and those roles' thresholds.

        An item that the next root lacks is a lost right. So any change of a threshold, up or down, affects
        every organisation in the role (protocol 5.3).
        """
        rights: set[tuple[str, str, str]] = set()

        for role_name, role in self.roles.items():
            for keyid in role.keys:
                if self.organisations[keyid] == organisation:
                    rights.update((role_name, keyid, act) for act in role.acts)
                    rights.add((role_name, "threshold", str(role.threshold)))

        return rights

    def speakers(self, organisation: str) -> set[str]:
        """Return the keys with which an organisation can consent to a change of its own keys or rights."""
        # Protocol 5.3: they are its keys in the role `root`, or all its keys if it has none in that role.
        own_keys = {keyid for keyid, name in self.organisations.items() if name == organisation}
        root_keys = own_keys & self.roles[ROOT_ROLE].keys
        return root_keys or own_keys


def _quorum(counted: int, rules: int) -> int:
    """Return how many of the counted organisations must cosign: 2 of 2, 3 of 3, 3 of 4, or 4 of 5.

    Any two quorums then share two organisations. One may run the log, and the other then refuses to cosign a
    fork. The rules 1 ask only for a simple majority, and for at least two where there are two.
    """
    # Two sets of q among n share at least 2q - n members. This is the smallest q that gives `shared`.
    shared = 1 if rules < RULES else _SHARED
    overlapping = (counted + shared + 1) // 2

    return min(counted, max(_MIN_COSIGNERS, overlapping))


def successor(before: Trust, after: Trust, keyid: str) -> str | None:
    """Return what a key becomes in the next trust root: itself, its replacement, or None.

    A key is replaced when one trust root drops it and adds one of the same name and organisation.
    """
    # A key that `before` does not list is unchanged, so a caller can go through all roots from the first.
    if keyid in after.keys or keyid not in before.keys:
        return keyid

    # Protocol 5.2, successor: the new root adds exactly one key with the same name and organisation.
    name = before.keys[keyid].name
    organisation = before.organisations[keyid]
    added_keyids = after.keys.keys() - before.keys.keys()
    replacements = [
        added
        for added in added_keyids
        if after.keys[added].name == name and after.organisations[added] == organisation
    ]
    return replacements[0] if len(replacements) == 1 else None
