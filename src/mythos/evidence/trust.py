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
"""

from __future__ import annotations

import re
import unicodedata
from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field, replace
from typing import Any, Final, Self

from mythos.evidence.hardware_kinds import KINDS
from mythos.evidence.merkle import leaf_hash, verify_inclusion
from mythos.evidence.note import Checkpoint, Note, VerifyKey, check_name
from mythos.evidence.statement import (
    Envelope,
    Json,
    Statement,
    Subject,
    binary,
    canonical,
    fields,
    integer,
    items,
    mapping,
    predicate_type,
    text,
)
from mythos.proof_errors import InputError, MalformedError, NotTrustedError
from mythos.units import Digest, Instant

TRUST_ROOT: Final = predicate_type("trust-root")
TRUST_ROOT_2: Final = predicate_type("trust-root", 2)
ROOT_ROLE: Final = "root"

RULES: Final = 2
"""The newest rules that a trust root can state. A root that states none has the rules 1."""

RULES_ACT: Final = "rules-2"
"""A root states the rules 2 by this name among its root role's acts, which readers of 0.4.0 pass over."""

_FIELDS: Final = ("issuedAt", "keys", "log", "roles", "verifier", "version", "witnesses")
_FIELDS_2: Final = ("noticeSeconds", "witnessOrganisations")
_OPTIONAL_2: Final = ("without", "notice", "platforms", "hosts", "veto")
_HOSTING: Final = "opened"
"""An organisation that may sign this statement hosts weights, so its witness is not counted."""

_MIN_COSIGNERS: Final = 2
_SHARED: Final = 2
"""How many organisations any two quorums of witnesses have in common."""

HOST_NAME: Final = "[a-z0-9:][a-z0-9.:-]{0,239}"
"""The characters of a DNS name or an IP address. Readers use a host's name in URLs and as a file name."""
_PORTS: Final = range(1, 65536)

_VERDICTS: Final = (
    "SWHardeningNeeded", "ConfigurationNeeded", "ConfigurationAndSWHardeningNeeded", "OutOfDate",
    "OutOfDateConfigurationNeeded",
)  # fmt: skip
"""The Intel TCB statuses that a trust root may tolerate. Revoked is never one of them."""
_LISTED: Final = ("machines", "required", "leastGpu", "allowed", "pods")
_CHIP: Final = "[0-9a-f]{128}|[0-9a-f]{32}|[0-9a-f]{16}|vlek:.*"
"""The forms of a chip ID, in this order: AMD before Turin, Intel, AMD Turin, a cloud provider's key."""
_INSPECTION: Final = {
    "site": ".{1,200}", "country": "[A-Z]{2}", "inspector": ".{1,200}", "date": "[0-9]{4}-[0-9]{2}-[0-9]{2}",
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class Role:
    """`threshold` of `keys` together may sign `acts`."""

    threshold: int
    keys: frozenset[str]
    acts: frozenset[str]


@dataclass(frozen=True, slots=True)
class Trust:
    """A trust root in force: the reader's view of a `trust-root` predicate.

    Attributes:
        stated: every key as the predicate states it, by its id.
        witnessing: the organisation of every witness, by key id; empty in format 1.
        notice: seconds that a change is announced for; None in format 1.
        without: organisations whose signature is missing.
        hosts: every host as the predicate states it.
        rules: the rules by which the log is judged from this root on.
        veto: organisations that every grant needs, and that may revoke any grant.
        handover: the counted organisations of each earlier root whose quorums could still cosign a fork.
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

    @classmethod
    def parse(cls, predicate: Json) -> Self:
        """Parse the predicate and check that it is self-consistent.

        Raises:
            MalformedError: a field is wrong, a role names an unknown key, a threshold cannot be met, or one
                public key appears under two names (it would count twice).
        """
        format_2 = _FIELDS_2 if _FIELDS_2[0] in predicate else ()
        optional = [name for name in _OPTIONAL_2 if format_2 and name in predicate]
        root = fields(predicate, *_FIELDS, *format_2, *optional, what="the trust root")
        try:
            Instant.parse(text(root["issuedAt"], what="issuedAt"))
            verifier = None if root["verifier"] is None else text(root["verifier"], what="verifier")
            Digest.parse(verifier) if verifier else None
        except InputError as error:
            raise MalformedError("the trust root is malformed", found=str(error)) from error
        log = fields(root["log"], "key", "origin", what="the trust root's log")
        keys = _keys(root["keys"], format_2=bool(format_2))
        stated: dict[str, Json] = root["keys"]
        organisations = {keyid: text(stated[keyid]["organisation"], what="organisation") for keyid in keys}
        witnesses = tuple(
            read_key(item, cosigner=True) for item in items(root["witnesses"], what="witnesses")
        )
        if len({key.public for key in witnesses}) != len(witnesses):
            raise MalformedError("a witness key appears twice")
        roles = {
            name: _role(name, value, keys) for name, value in mapping(root["roles"], what="roles").items()
        }
        if ROOT_ROLE not in roles:
            raise MalformedError("the trust root has no root role")
        trust = cls(
            version=integer(root["version"], what="version"),
            origin=text(log["origin"], what="origin"),
            log=read_key(log["key"]),
            roles=roles,
            keys=keys,
            organisations=organisations,
            witnesses=witnesses,
            verifier=verifier,
            stated=stated,
            **(_parse_format_2(root, witnesses, organisations) if format_2 else {}),
        )

        if strangers := set(trust.veto) - trust.organisations_with("approval"):
            raise MalformedError(
                "an organisation with a veto has no approver",
                expected=f"one of {', '.join(sorted(trust.organisations_with('approval')))}",
                found=repr(sorted(strangers))[:200],
            )
        return trust

    def organisations_with(self, act: str) -> set[str]:
        """The organisations that have a key in a role that may sign this act."""
        roles = (role for role in self.roles.values() if act in role.acts)
        return {self.organisations[keyid] for role in roles for keyid in role.keys}

    def may(self, signers: Collection[str], act: str) -> bool:
        """Whether these keys together hold a role that may sign this act."""
        # In format 2 an approver may also revoke, even if a trust root from 0.2.0 lacks the revoker role.
        acts = {act, "approval"} if act == "revocation" and self.notice is not None else {act}
        return any(acts & role.acts and self.reached(role, signers) for role in self.roles.values())

    def knows(self, act: str) -> bool:
        """Whether any role may sign this act."""
        return any(act in role.acts for role in self.roles.values())

    def reached(self, role: Role, signers: Collection[str], *, by_organisation: bool = False) -> bool:
        """Whether these keys meet the role's threshold; `by_organisation` forces the rule of format 2."""
        signed = role.keys.intersection(signers)
        if len(signed) < role.threshold or (self.notice is None and not by_organisation):
            return len(signed) >= role.threshold
        names = self.organisations
        return len({names[k] for k in signed}) >= min(role.threshold, len({names[k] for k in role.keys}))

    @property
    def counted(self) -> set[str]:
        """The organisations whose witnesses count towards a quorum: those that host no weights."""
        return set(self.witnessing.values()) - self.organisations_with(_HOSTING)

    def succeeding(self, before: Trust | None) -> Trust:
        """Return this root as it is in force after `before`, with its handover (protocol 5.2).

        A handover lasts until a root changes neither who witnesses nor the keys that sign a checkpoint.
        Nobody signs that root before its predecessor is witnessed, so the old quorums have ended by then.
        """
        if before is None:
            return self

        same_keys = self.log == before.log and {*self.witnesses} == {*before.witnesses}
        if same_keys and self.witnessing == before.witnessing and self.counted == before.counted:
            return self

        earlier = before.handover | {frozenset(before.counted)}
        return replace(self, handover=earlier - {frozenset[str](), frozenset(self.counted)})

    def cosigned(self, witnesses: Collection[VerifyKey], *, rules: int = RULES) -> bool:
        """Whether these witnesses are enough, besides what the reader's policy asks (protocol 6.3).

        They must share two organisations with every other quorum, of this root and of those in its handover.
        One of the two may run the log, and the other then refuses to cosign a fork.

        Args:
            witnesses: those that cosigned.
            rules: 1 accepts a simple majority. That is only for evidence that was made under those rules.
        """
        if not self._is_quorum(witnesses, rules):
            return False
        if rules < RULES:
            return True

        cosigning = self._cosigning(witnesses, rules)
        for earlier in self.handover:
            remaining = earlier & self.counted
            overlapping = len(earlier) - _quorum(len(earlier), rules) + _SHARED
            if len(cosigning & remaining) < min(len(remaining), overlapping):
                return False
        return True

    def _is_quorum(self, witnesses: Collection[VerifyKey], rules: int = RULES) -> bool:
        """Whether these witnesses are a quorum of this root alone. Two must sign, if two exist."""
        if self.notice is None:
            return True

        known = {key for key in witnesses if key.id in self.witnessing}
        if len(known) < min(len(self.witnesses), _MIN_COSIGNERS):
            return False
        return len(self._cosigning(known, rules)) >= _quorum(len(self.counted), rules)

    def _cosigning(self, witnesses: Collection[VerifyKey], rules: int) -> set[str]:
        """The counted organisations that cosigned: with all their witnesses, or with any under the rules 1.

        If one witness sufficed, the log could show each witness of an organisation a different history.
        """
        signed = {key.id for key in witnesses}
        if rules < RULES:
            return self.counted & {name for keyid, name in self.witnessing.items() if keyid in signed}
        return self.counted - {name for keyid, name in self.witnessing.items() if keyid not in signed}

    def needs_witness_of(self, organisation: str) -> bool:
        """Whether no checkpoint has a quorum without this organisation's witness."""
        others = [key for key in self.witnesses if self.witnessing.get(key.id) != organisation]
        return not self.cosigned(others)

    def settled(self) -> Trust:
        """Return this root as it is once its handover has ended."""
        return replace(self, handover=frozenset())

    def unsigned(self, after: Trust, signers: Collection[str], *, rules: int = 1) -> tuple[str, ...]:
        """The organisations that `after` affects and that did not sign it (protocol 5.3).

        An organisation signs with a key that holds the root role, or with any of its keys where it has none.

        Args:
            after: the next trust root.
            signers: the key IDs that signed it.
            rules: judge by these rules, if they are newer than those that `after` states.
        """
        known = {*self.organisations.values(), *self.witnessing.values()}
        affected = {name for name in known if self._changes(after, name)}
        if max(rules, after.rules) >= RULES:
            affected |= {name for name in self.organisations.values() if self._weakens(after, name)}

        return tuple(name for name in sorted(affected) if not self.speakers(name).intersection(signers))

    def _changes(self, after: Trust, organisation: str) -> bool:
        """Whether `after` changes an organisation's keys or takes one of its rights."""
        if self._keys_of(organisation) != after._keys_of(organisation):  # 5.3 a
            return True
        return bool(self._rights(organisation) - after._rights(organisation))  # 5.3 b

    def _weakens(self, after: Trust, organisation: str) -> bool:
        """Whether `after` takes a protection from an organisation, although its keys and rights remain."""
        if (after.notice or 0) < (self.notice or 0):  # 5.3 c
            return True
        if after.speakers(organisation) - self.speakers(organisation):  # 5.3 d
            return True
        if organisation in self.veto and organisation not in after.veto:  # 5.3 e
            return True
        if organisation in self.organisations_with("grant") and set(after.veto) - set(self.veto):  # 5.3 f
            return True

        if organisation not in self.counted:
            return False
        if organisation not in after.counted:  # 5.3 g
            return True
        was_needed = self.settled().needs_witness_of(organisation)
        return was_needed and not after.settled().needs_witness_of(organisation)  # 5.3 h

    def agreeing(self, signers: Collection[str]) -> frozenset[str]:
        """The organisations whose consent to the next trust root these signers give."""
        return frozenset(name for name in self.organisations.values() if self.speakers(name) & set(signers))

    def _keys_of(self, organisation: str) -> tuple[dict[str, Json], set[VerifyKey], set[bytes]]:
        """The signing keys, witness keys and hosts (with their TLS issuers) of an organisation."""
        keys = {k: v for k, v in self.stated.items() if self.organisations[k] == organisation}
        witnesses = {key for key in self.witnesses if self.witnessing.get(key.id) == organisation}
        hosts = {canonical(host) for host in self.hosts if host["organisation"] == organisation}
        return keys, witnesses, hosts

    def _rights(self, organisation: str) -> set[tuple[str, str, str]]:
        """The statements that an organisation's keys may sign, and the thresholds of their roles."""
        rights: set[tuple[str, str, str]] = set()
        for name, role in self.roles.items():
            held = [keyid for keyid in role.keys if self.organisations[keyid] == organisation]
            rights |= {(name, keyid, act) for keyid in held for act in role.acts}
            rights |= {(name, "threshold", str(role.threshold)) for _ in held[:1]}
        return rights

    def speakers(self, organisation: str) -> set[str]:
        """The keys with which an organisation can consent to a change of its own keys or rights."""
        own = {keyid for keyid, name in self.organisations.items() if name == organisation}
        return own & self.roles[ROOT_ROLE].keys or own


def _quorum(counted: int, rules: int) -> int:
    """How many of the counted organisations must cosign: 2 of 2, 3 of 3, 3 of 4, or 4 of 5."""
    shared = 1 if rules < RULES else _SHARED
    overlapping = (counted + shared + 1) // 2
    return min(counted, max(_MIN_COSIGNERS, overlapping))


def rotate(
    before: Trust | None, envelope: Envelope, statement: Statement, roots: Collection[VerifyKey],
    threshold: int,
) -> tuple[Trust, tuple[str, ...]]:  # fmt: skip
    """Verify a trust root. Return the one in force afterwards, and the signers.

    If an affected organisation did not sign, the new root is only announced, and `before` is returned.

    Args:
        before: the trust root in force until now.
        envelope: the new trust root with its signatures.
        statement: its content.
        roots: the keys that the reader's policy allows to sign the first trust root.
        threshold: how many of them must have signed the first trust root.

    Raises:
        NotTrustedError: too few signed it, or it does not follow the one before.
    """
    after = Trust.parse(statement.predicate).succeeding(before)
    if statement.predicate_type != (TRUST_ROOT if after.notice is None else TRUST_ROOT_2):
        raise MalformedError(
            "the trust root's format does not match its predicate type", found=statement.predicate_type
        )
    expected = 1 if before is None else before.version + 1
    if after.version != expected:
        raise NotTrustedError(
            "the trust root's version is out of order",
            expected=f"version {expected}",
            found=str(after.version),
        )
    if before is None:
        if not roots:
            raise NotTrustedError("the policy names no root key", advice="Add `root VKEY` and `threshold K`.")
        _require(envelope, {key.id: key for key in roots}, threshold, "the policy's root keys")
    else:
        _succeeds(before, after, envelope)
    _require_role(after, envelope, after.notice is not None, "its own root role")
    known = {*after.keys, *(key.id for key in roots), *(before.keys if before else ())}
    if unknown := set(envelope.signers) - known:
        raise NotTrustedError("an unknown key signed the trust root", found=", ".join(unknown)[:200])
    signers = envelope.verify([*after.keys.values(), *(before.keys.values() if before else ())])
    if before is None or after.notice is None:
        return after, signers
    return (after if _agreed(before, after, signers, statement) else before), signers


def _succeeds(before: Trust, after: Trust, envelope: Envelope) -> None:
    if before.notice is not None and after.notice is None:
        raise NotTrustedError("the trust root has an older format than the current one", expected="format 2")
    if after.rules < before.rules:  # 5.3 check 4
        raise NotTrustedError(
            "the trust root states older rules than the current one", expected=f"rules {before.rules}"
        )

    _require_role(before, envelope, after.notice is not None, f"trust root version {before.version}")
    if after.origin != before.origin or (after.log != before.log and before.notice is None):
        raise NotTrustedError("the trust root is for another log", expected=before.origin, found=after.origin)


def refuse_weakening(before: Trust, after: Trust, signers: Collection[str]) -> None:
    """Refuse a new root of the rules 1 that takes a protection from an organisation that did not sign.

    Readers accept such a root, because logs may hold one already. An honest log takes no further one.

    Raises:
        NotTrustedError: the newest rules demand another signature.
    """
    passed_over = set(before.unsigned(after, signers, rules=RULES)) - set(after.without)
    if passed_over and after.notice is not None:
        raise NotTrustedError(
            "the trust root takes a protection from an organisation without its signature",
            expected=f"signed by {', '.join(sorted(passed_over))}",
            found=f"signed by {', '.join(signers)}",
            advice="Have them sign it. To announce it instead, first run: mythos trust upgrade",
            code="not_agreed",
        )


def _agreed(before: Trust, after: Trust, signers: Collection[str], statement: Statement) -> bool:
    """Whether every affected organisation signed or the notice period passed; if not, it is announced."""
    missing = before.unsigned(after, signers)
    if vetoing := [name for name in missing if name in before.veto]:  # 5.3, first case
        raise NotTrustedError(
            "the trust root affects an organisation that has a veto, without its signature",
            expected=f"signed by {', '.join(vetoing)}",
            found=f"signed by {', '.join(signers)}",
            advice="No notice period replaces that signature.",
            code="not_agreed",
        )

    if missing != after.without:  # 5.3, second case
        raise NotTrustedError(
            "an organisation's keys, roles or protections change without its signature",
            expected=f"signed by {', '.join(missing)}" if missing else "no organisation left out",
            found=f"without {', '.join(after.without)}" if after.without else "no announcement",
            advice="Have them sign it, or announce it: draft it again with --without NAME.",
            code="not_agreed",
        )

    if not missing:
        return True
    if "notice" not in statement.predicate:
        return False
    waited, needed = _notice_elapsed(before, statement), max(before.notice or 0, after.notice or 0)
    if before.notice is None or waited < needed:
        raise NotTrustedError(
            "the notice period has not passed", expected=f"{needed} s", found=f"{waited} s", code="notice"
        )
    return True


def _notice_elapsed(before: Trust, statement: Statement) -> int:
    """Seconds between two cosigned checkpoints that both include this trust root's announcement."""
    predicate = {name: value for name, value in statement.predicate.items() if name != "notice"}
    names = ("hashes", "index", "signatures", "since", "until")
    notice = fields(statement.predicate["notice"], *names, what="the notice")
    lines = [
        fields(s, "keyid", "sig", what="a signature") for s in items(notice["signatures"], what="notice")
    ]
    signatures = tuple((text(s["keyid"], what="keyid"), binary(s["sig"], what="sig")) for s in lines)
    subject = Subject("trust-root", Digest.of(canonical(predicate)))
    announced = Envelope(Statement((subject,), TRUST_ROOT_2, predicate).to_bytes(), signatures).to_bytes()
    head, since = cosigning_times(before, notice["since"])
    index = integer(notice["index"], what="index")
    hashes = [binary(hash_, what="a hash") for hash_ in items(notice["hashes"], what="hashes")]
    verify_inclusion(leaf_hash(announced), index, head.size, hashes, head.root)
    _, until = cosigning_times(before, notice["until"])
    # Witnesses cosign the same checkpoint at different times, so the difference can be negative.
    return max(0, until[-_MIN_COSIGNERS] - since[_MIN_COSIGNERS - 1])


def cosigning_times(trust: Trust, raw: Any) -> tuple[Checkpoint, list[int]]:
    """Parse a checkpoint of this log, and the sorted times at which organisations cosigned it."""
    note = Note.parse(text(raw, what="a checkpoint"))
    head, known = (
        Checkpoint.parse(note.text),
        {key.id: trust.witnessing.get(key.id, "") for key in trust.witnesses},
    )
    if head.origin != trust.origin or not note.verified([trust.log]):
        raise NotTrustedError("the notice contains a checkpoint of another log", found=head.origin)
    times: dict[str, int] = {}
    for line in note.verified(trust.witnesses):
        if name := known.get(line.id):
            times[name] = max(line.time, times.get(name, 0))
    if len(times) < _MIN_COSIGNERS:
        raise NotTrustedError("too few organisations cosigned the notice", expected=f"{_MIN_COSIGNERS}")
    return head, sorted(times.values())


def _parse_format_2(
    root: Json, witnesses: Collection[VerifyKey], organisations: dict[str, str]
) -> dict[str, Any]:
    """Parse the fields that format 2 adds."""
    stated = mapping(root["witnessOrganisations"], what="witnessOrganisations")
    if stated.keys() != {key.id for key in witnesses}:
        raise MalformedError("a witness has no organisation", found=", ".join(sorted(stated))[:200])
    witnessing = {keyid: text(name, what="organisation") for keyid, name in stated.items()}
    names = {*organisations.values(), *witnessing.values()}
    spelled = Counter(" ".join(unicodedata.normalize("NFKC", name).casefold().split()) for name in names)
    if "" in spelled or max(spelled.values(), default=1) > 1:
        raise MalformedError(
            "an organisation has no name, or is spelled in two ways", found=repr(sorted(names))[:200]
        )
    without = tuple(text(name, what="without") for name in items(root.get("without", []), what="without"))
    notice = integer(root["noticeSeconds"], what="noticeSeconds")
    countries: dict[str, str] = {}
    for name, value in mapping(root.get("platforms", {}), what="platforms").items():
        _platform(check_name(name), value)
        if "machines" in value:
            _machines(f"the platform {name}", value, countries)
        for pod in items(value.get("pods", []), what="pods"):
            _pod(f"a pod of the platform {name}", pod)
    hosts = _hosts(root.get("hosts", []))
    return {"witnessing": witnessing, "notice": notice, "without": without, "hosts": hosts, **_rules(root)}


def _rules(root: Json) -> dict[str, Any]:
    """Parse the rules that a root states, and the veto, which only the rules 2 know."""
    rules = RULES if RULES_ACT in root["roles"][ROOT_ROLE]["acts"] else 1

    veto = [text(name, what="veto") for name in items(root.get("veto", []), what="veto")]
    if veto != sorted(set(veto)):
        raise MalformedError("the veto must list each organisation once, sorted", found=repr(veto)[:200])
    if veto and rules < RULES:
        raise MalformedError(f"a veto needs the rules {RULES}", advice="Run: mythos trust upgrade")
    return {"rules": rules, "veto": tuple(veto)}


def _hosts(value: Any) -> tuple[Json, ...]:
    """Refuse hosts that give a service two addresses, or that let one organisation pose as another."""
    hosts: list[Json] = []
    services: set[str] = set()
    for item in items(value, what="hosts"):
        host = fields(item, "issuer", "name", "organisation", "ports", what="a host")
        name = _spelled(host["name"], HOST_NAME, "the name of a host")
        text(host["organisation"], what=f"the organisation of {name}")
        binary(host["issuer"], what=f"the issuer of {name}")
        if any(other["name"] == name for other in hosts):
            raise MalformedError("the trust root lists a host twice", found=name)

        for service, port in mapping(host["ports"], what=f"the ports of {name}").items():
            if integer(port, what=f"a port of {name}") not in _PORTS:
                raise MalformedError(f"{name} has an invalid port", expected="1 to 65535", found=str(port))
            if service in services:
                raise MalformedError("two hosts run the same service", found=repr(service)[:200])
            services.add(service)

        hosts.append(host)
    return tuple(hosts)


def _platform(name: str, value: Any) -> None:
    """Refuse a platform that no machine could match, or that every machine would."""
    what = f"the platform {name}"
    listed = _LISTED if "machines" in mapping(value, what=what) else ()
    optional = [field for field in ("gpus", "tolerated", *listed) if field in value]
    platform = fields(value, "images", "kind", "least", *optional, what=what)
    images = [
        mapping(image, what=f"an image of {what}") for image in items(platform["images"], what="images")
    ]
    values = [text(value, what="a register") for image in images for value in image.values()]
    least = [
        integer(version, what="a version") for version in mapping(platform["least"], what="least").values()
    ]
    integer(platform.get("gpus", 0), what="gpus")
    tolerated = [
        text(verdict, what="tolerated") for verdict in items(platform.get("tolerated", []), what=what)
    ]
    if (
        text(platform["kind"], what="kind") not in KINDS
        or not images
        or not all(images)
        or not all(re.fullmatch("([0-9a-f]{2})+", value) for value in values)
        or not least
        or set(tolerated) - {*_VERDICTS}
    ):
        raise MalformedError(
            f"{what} is not defined precisely enough",
            expected=f"a kind ({', '.join(KINDS)}), registers in hex, least versions of the firmware",
            found=repr(platform)[:200],
        )


def _pod(what: str, value: Any) -> None:
    pod = dict(mapping(value, what=what))
    if "registers" in pod:
        registers = fields(pod.pop("registers"), "rtmr1", "rtmr2", what=what)
        if not all(
            re.fullmatch("[0-9a-f]{96}", text(register, what=what)) for register in registers.values()
        ):
            raise MalformedError(f"{what} has a register that is not 48 bytes in hex")

    fields(pod, "containers", "country", "hub", "initData", "recipe", what=what)
    for word in (*items(pod["containers"], what=what), pod["country"], pod["hub"]):
        text(word, what=what)
    if not all(re.fullmatch("sha256:[0-9a-f]{64}", str(pod[name])) for name in ("initData", "recipe")):
        raise MalformedError(f"{what} lacks a digest")


def _machines(what: str, platform: Json, countries: dict[str, str]) -> None:
    """Refuse a machine list that is empty, malformed or ambiguous. `countries` collects chips' locations."""
    for word in (
        *items(platform.get("required", []), what=what),
        *items(platform.get("allowed", []), what=what),
    ):
        _spelled(word, "[a-z0-9-]+", f"a rule of {what}")
    for part, version in mapping(platform.get("leastGpu", {}), what=what).items():
        _spelled(
            f"{part} {version}", r"(driver|bios|switchBios) [0-9a-f]+(\.[0-9a-f]+)*", f"a version of {what}"
        )
    seen: set[str] = set()
    for value in items(platform["machines"], what="machines"):
        optional = [name for name in ("gpus", "switches", "inspection") if name in mapping(value, what=what)]
        machine = fields(value, "chip", *optional, what=f"a machine of {what}")
        devices = [*items(machine.get("gpus", []), what=what), *items(machine.get("switches", []), what=what)]
        chips = [_spelled(machine["chip"], _CHIP, f"a chip of {what}")]
        chips += [_spelled(serial, "[1-9a-f][0-9a-f]*", f"a serial number of {what}") for serial in devices]
        country = None
        if "inspection" in machine:
            inspection = fields(machine["inspection"], *_INSPECTION, what=f"an inspection of {what}")
            for name, pattern in _INSPECTION.items():
                _spelled(inspection[name], pattern, f"the {name} of an inspection of {what}")
            country = inspection["country"]
        for chip in chips:
            if chip in seen:
                raise MalformedError(f"{what} lists a chip twice", found=chip, code="chip_twice")
            if country and countries.setdefault(chip, country) != country:
                raise MalformedError("a chip is listed in two countries", found=chip, code="chip_twice")
            seen.add(chip)
    if not seen:
        raise MalformedError(f"{what} lists no machine")


def _spelled(value: Any, pattern: str, what: str) -> str:
    # Signers read this text on a terminal, where a control character could hide the rest.
    if not re.fullmatch(pattern, text(value, what=what)) or not value.isprintable():
        raise MalformedError(f"{what} is misspelt", expected=pattern, found=repr(value)[:200])
    return value


def read_key(value: Any, *, cosigner: bool = False) -> VerifyKey:
    """Parse a verifier key of the given type; raises `MalformedError`."""
    key = VerifyKey.parse(text(value, what="a key"))
    if key.cosigns != cosigner:
        raise MalformedError(
            "a key has the wrong type",
            expected="a witness key, of type 0x04 or 0x06" if cosigner else "type 0x01",
            found=f"{key.id} of type {key.kind:#04x}",
        )
    return key


def _keys(value: Any, *, format_2: bool) -> dict[str, VerifyKey]:
    keys: dict[str, VerifyKey] = {}
    for keyid, item in mapping(value, what="keys").items():
        what = f"the key {keyid}"
        country = ["country"] if format_2 and "country" in mapping(item, what=what) else []
        entry = fields(item, "hpke", "organisation", "vkey", *country, what=what)
        key = read_key(entry["vkey"])
        if key.id != keyid:
            raise MalformedError("a key under another's id", expected=key.id, found=keyid)
        keys[keyid] = key
    if len({key.public for key in keys.values()}) != len(keys):
        raise MalformedError("a public key appears under two names")
    return keys


def _role(name: str, value: Any, keys: Collection[str]) -> Role:
    role = fields(value, "acts", "keys", "threshold", what=f"the role {name}")
    members = [text(item, what="a role's key") for item in items(role["keys"], what="a role's keys")]
    acts = [text(item, what="an act") for item in items(role["acts"], what="acts")]
    unknown = [keyid for keyid in members if keyid not in keys]
    threshold = integer(role["threshold"], what="threshold")
    if unknown or len(set(members)) != len(members) or not 1 <= threshold <= len(members):
        raise MalformedError(
            f"the role {check_name(name)} is invalid",
            expected="known keys, each once, and a threshold they can reach",
            found=f"threshold {threshold} of {len(members)}; unknown: {unknown}",
        )
    return Role(threshold, frozenset(members), frozenset(acts))


def _require_role(trust: Trust, envelope: Envelope, by_organisation: bool, who: str) -> None:
    role = trust.roles[ROOT_ROLE]
    keys = {keyid: trust.keys[keyid] for keyid in role.keys}
    signed = _require(envelope, keys, role.threshold, who)
    if not trust.reached(role, signed, by_organisation=by_organisation):
        found = sorted({trust.organisations[keyid] for keyid in signed})
        raise NotTrustedError(
            f"too few organisations of {who} signed the trust root",
            expected=f"{role.threshold} organisations", found=", ".join(found), code="same_organisation",
        )  # fmt: skip


def _require(envelope: Envelope, keys: dict[str, VerifyKey], threshold: int, who: str) -> tuple[str, ...]:
    signed = envelope.verify(keys.values())
    if len(signed) < threshold:
        raise NotTrustedError(
            f"too few of {who} signed the trust root",
            expected=f"{threshold} of {', '.join(sorted(keys))}",
            found=", ".join(signed) or "none",
        )
    return signed


def successor(before: Trust, after: Trust, keyid: str) -> str | None:
    """Return what a key becomes in the next trust root: itself, its replacement, or None.

    A key is replaced when one trust root drops it and adds one of the same name and organisation.
    """
    if keyid in after.keys or keyid not in before.keys:
        return keyid
    wanted = before.keys[keyid].name, before.organisations[keyid]
    added = after.keys.keys() - before.keys.keys()
    successors = [new for new in added if (after.keys[new].name, after.organisations[new]) == wanted]
    return successors[0] if len(successors) == 1 else None
