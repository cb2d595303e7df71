"""Draft a deployment's trust roots (which key may sign which act) and the matching trust policy.

`ROLES` holds the default assignment, and is the source of the reference's table of signers. To divide the
work differently, edit the drafted predicate before it is signed.

These functions return the predicate of the next version and sign nothing. A first trust root has format 2
(`mythos.evidence.trust`) if `notice` is given; `in_format_2` upgrades one from format 1.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from types import MappingProxyType
from typing import Final

from mythos.errors import InputError
from mythos.evidence.addresses import Addresses
from mythos.evidence.note import VerifyKey
from mythos.evidence.predicates import (
    Approval,
    HpkeKey,
    LogIdentity,
    Platform,
    Record,
    Role,
    TrustedKey,
    TrustRoot,
)
from mythos.evidence.predicates.trust import Host
from mythos.evidence.recovery import RECOVERY, ROOT_KEY
from mythos.evidence.roles import FURTHER_ROLES, REVOKER, ROLES
from mythos.evidence.trust import ROOT_ROLE, RULES_ACT, Trust
from mythos.units import Digest, Instant

ROOT_THRESHOLD: Final = 2
"""Two, so that no single organisation can change who is trusted."""

NOTICE: Final = 7 * 86_400
"""The notice period, in seconds, for a change that an affected organisation has not signed."""


@dataclass(frozen=True, slots=True)
class Holder:
    """A key, the organisation responsible for it, and its HPKE key if it receives shares.

    `country` is where the hub with this key is (ISO 3166-1 alpha-2).
    """

    key: VerifyKey
    organisation: str
    hpke: HpkeKey | None = None
    country: str | None = None

    @property
    def trusted(self) -> TrustedKey:
        """This key's record in the trust root."""
        return TrustedKey(str(self.key), self.organisation, self.hpke, self.country)


def first_root(
    holders: Mapping[str, Holder],
    log: VerifyKey,
    witnesses: Sequence[VerifyKey],
    *,
    verifier: Digest | None,
    now: Instant,
    notice: int | None = None,
    witnessing: Mapping[str, str] = MappingProxyType({}),
) -> TrustRoot:
    """Draft version 1 of the trust root.

    Args:
        holders: the keys and their organisations, by the names used in `ROLES`.
        log: the log that it governs.
        witnesses: the witnesses' keys.
        verifier: the digest of the `mythos-verify.pyz` that the signers reviewed.
        now: the time of issue.
        notice: the notice period for changes, in seconds. `None` selects format 1.
        witnessing: the organisation of each witness, by the key's name.

    Raises:
        InputError: a name that a role needs is missing.
    """
    needed = {name for keys, _ in ROLES.values() for name in keys}
    if missing := needed - holders.keys():
        raise InputError(
            "keys are missing",
            expected=", ".join(sorted(needed)),
            found=f"no {', '.join(sorted(missing))}",
            advice="Make them with `mythos keys new --as PARTY --name NAME`.",
        )
    roles: dict[str, Role] = {}
    for role, (key_names, acts) in ROLES.items():
        threshold = ROOT_THRESHOLD if role == "root" else 1
        roles[role] = Role(threshold, tuple(holders[name].key.id for name in key_names), acts)

    keys = {h.key.id: h.trusted for h in holders.values()}
    identity = LogIdentity(log.name, str(log))
    root = TrustRoot(1, now, identity, roles, keys, tuple(str(key) for key in witnesses), verifier)
    return (
        root if notice is None else replace(in_format_2(root, witnessing, notice=notice, now=now), version=1)
    )


def in_format_2(
    root: TrustRoot,
    witnessing: Mapping[str, str],
    *,
    notice: int,
    now: Instant,
    witnesses: Sequence[VerifyKey] = (),
) -> TrustRoot:
    """Draft the next version in format 2, keeping the keys and roles.

    Args:
        root: a trust root in format 1.
        witnessing: the organisation of each witness, by the key's name.
        notice: the notice period for changes, in seconds.
        now: the time of issue.
        witnesses: additional witnesses.

    Raises:
        InputError: a witness without an organisation.
    """
    witness_keys = {key.id: key for key in (*map(VerifyKey.parse, root.witnesses), *witnesses)}
    if missing := [key.name for key in witness_keys.values() if not witnessing.get(key.name)]:
        raise InputError(
            "a witness has no organisation",
            found=", ".join(missing),
            advice=f"Add --organisation {missing[0]}=NAME.",
        )
    approvers = root.roles["approver"].keys if "approver" in root.roles else ()
    revoker = {REVOKER: Role(1, approvers, FURTHER_ROLES[REVOKER])} if approvers else {}
    return replace(
        root,
        version=root.version + 1,
        issued_at=now,
        roles={**root.roles, **revoker},
        witnesses=tuple(str(key) for key in witness_keys.values()),
        notice_seconds=notice,
        witness_organisations={key.id: witnessing[key.name] for key in witness_keys.values()},
    )


def with_newest_rules(root: TrustRoot, veto: Sequence[str] = ()) -> TrustRoot:
    """State the newest rules in a draft of format 2, and give these organisations a veto.

    Raises:
        InputError: one of them has no approver.
    """
    trust = Trust.parse(root.to_dict())
    approving = trust.organisations_with(Approval.NAME)
    if strangers := [name for name in veto if name not in approving]:
        raise InputError(
            "--veto must name an organisation that has an approver",
            expected=" or ".join(sorted(approving)),
            found=", ".join(strangers),
        )

    # A root of release 0.2.0 has no revokers. As a right of its own, revoking cannot be taken from the veto.
    for keyid, key in trust.keys.items():
        if trust.organisations[keyid] in veto and trust.may([keyid], Approval.NAME):
            root = next_root(root, key, [REVOKER], version=root.version, now=root.issued_at)

    role = root.roles[ROOT_ROLE]
    stating = replace(role, acts=tuple(dict.fromkeys((*role.acts, RULES_ACT))))
    return replace(root, roles={**root.roles, ROOT_ROLE: stating}, veto=tuple(sorted({*root.veto, *veto})))


def next_root(
    root: TrustRoot, holder: Holder | VerifyKey, roles: Sequence[str], *, version: int, now: Instant
) -> TrustRoot:
    """Draft a version that adds a key or gives a known key more roles.

    Args:
        root: the version in force, or a draft to build on.
        holder: a new key with its organisation, or a known key.
        roles: the roles to give the key.
        version: the new version number.
        now: the time of issue.

    Raises:
        InputError: a role is in neither `root` nor `FURTHER_ROLES`, or a known key has different details.
    """
    key = holder.key if isinstance(holder, Holder) else holder
    keys = dict(root.keys)
    if isinstance(holder, Holder):
        keys[key.id] = holder.trusted
    if key.id not in keys or root.keys.get(key.id, keys[key.id]) != keys[key.id]:
        raise InputError("the key does not match its record in the trust root", found=key.id)
    new_roles = dict(root.roles)
    for name in _with_implied(root, keys[key.id].organisation, roles):
        if name not in new_roles and name not in FURTHER_ROLES:
            raise InputError("no such role", expected=", ".join([*new_roles, *FURTHER_ROLES]), found=name)
        old = new_roles.get(name) or Role(1, (), FURTHER_ROLES[name])
        joining = [key.id, *(_recovery_keys(keys, keys[key.id].organisation) if name == "root" else ())]
        new_roles[name] = replace(old, keys=tuple(dict.fromkeys((*old.keys, *joining))))
    return replace(root, version=version, issued_at=now, roles=new_roles, keys=keys)


def _recovery_keys(keys: Mapping[str, TrustedKey], organisation: str) -> list[str]:
    own = (keyid for keyid, key in keys.items() if key.organisation == organisation)
    return [keyid for keyid in own if keyid.partition("+")[0].endswith(RECOVERY)]


def _with_implied(root: TrustRoot, organisation: str, roles: Sequence[str]) -> list[str]:
    """Give an approver the right to revoke, and the root role if its organisation lacks that role."""
    if "approver" not in roles or root.notice_seconds is None:
        return [*roles]
    return [*roles, REVOKER, *(() if _has_root_role(root, organisation) else ("root",))]


def _has_root_role(root: TrustRoot, organisation: str) -> bool:
    return organisation in {root.keys[keyid].organisation for keyid in root.roles["root"].keys}


def with_recovery(root: TrustRoot, holder: Holder) -> TrustRoot:
    """Add an organisation's recovery key or offline key, with the root role if the organisation has it.

    An offline key `NAME-root` takes the root role away from the key `NAME`.
    """
    roles = ["root"] if _has_root_role(root, holder.organisation) else []
    root = next_root(root, holder, roles, version=root.version, now=root.issued_at)
    role = root.roles["root"]
    online = (holder.key.name.removesuffix(ROOT_KEY), holder.organisation)
    if not holder.key.name.endswith(ROOT_KEY):
        return root
    rest = (key for key in role.keys if (key.partition("+")[0], root.keys[key].organisation) != online)
    return replace(root, roles={**root.roles, "root": replace(role, keys=tuple(rest))})


def with_witness(
    root: TrustRoot, key: VerifyKey, organisation: str, *, version: int, now: Instant
) -> TrustRoot:
    """Draft a version that adds a witness."""
    organisations = {**(root.witness_organisations or {}), key.id: organisation}
    witnesses = tuple(dict.fromkeys((*root.witnesses, str(key))))
    recorded = None if root.notice_seconds is None else organisations
    return replace(root, version=version, issued_at=now, witnesses=witnesses, witness_organisations=recorded)


def without_key(root: TrustRoot, keyid: str, *, version: int, now: Instant) -> TrustRoot:
    """Draft a version that removes a signer's or a witness's key.

    Raises:
        InputError: there is no such key, or a role would fall below its threshold.
    """
    witnesses = tuple(text for text in root.witnesses if VerifyKey.parse(text).id != keyid)
    if keyid not in root.keys and witnesses == root.witnesses:
        raise InputError("the trust root has no such key", found=keyid)
    kept = {
        name: role for name, role in root.roles.items() if role.keys != (keyid,) or name not in FURTHER_ROLES
    }
    roles = {
        name: replace(role, keys=tuple(k for k in role.keys if k != keyid)) for name, role in kept.items()
    }
    if below_threshold := [name for name, role in roles.items() if len(role.keys) < role.threshold]:
        raise InputError(
            f"{keyid} is needed as {', '.join(below_threshold)}",
            advice="Give that role to another key first: mythos trust add",
        )
    organisations = root.witness_organisations
    if organisations:
        organisations = {other: name for other, name in organisations.items() if other != keyid}
    keys = {other: key for other, key in root.keys.items() if other != keyid}
    return replace(
        root,
        version=version,
        issued_at=now,
        roles=roles,
        witnesses=witnesses,
        keys=keys,
        witness_organisations=organisations,
    )


def with_successor(root: TrustRoot, keyid: str, holder: Holder, *, version: int, now: Instant) -> TrustRoot:
    """Draft a version that replaces a key in all of its roles.

    Raises:
        InputError: there is no such key.
    """
    if keyid not in root.keys:
        raise InputError("the trust root has no such key", found=keyid)

    def new_id(old_id: str) -> str:
        return holder.key.id if old_id == keyid else old_id

    keys = {new_id(old_id): key for old_id, key in (root.keys | {keyid: holder.trusted}).items()}
    roles = {name: replace(role, keys=tuple(map(new_id, role.keys))) for name, role in root.roles.items()}
    return replace(root, version=version, issued_at=now, roles=roles, keys=keys)


def with_platform(
    root: TrustRoot, name: str, platform: Platform | None, *, version: int, now: Instant
) -> TrustRoot:
    """Draft a version that adds an attested hardware platform, or removes it if `platform` is None.

    Raises:
        InputError: the trust root is of format 1, or names no such platform.
    """
    platforms = dict(root.platforms or {})
    if root.notice_seconds is None:
        raise InputError("a trust root of format 1 names no platforms", advice="Run: mythos trust upgrade")
    if platform is not None:
        platforms[name] = platform
    elif platforms.pop(name, None) is None:
        raise InputError("no such platform", expected=", ".join(platforms) or "none is named", found=name)
    return replace(root, version=version, issued_at=now, platforms=platforms or None)


def policy_text(root: TrustRoot, *later: TrustRoot) -> str:
    """Return the text of a trust policy for a log.

    In format 1 the quorum is all witnesses. In format 2 the policy requires two, so that no single witness
    can block a checkpoint, and the trust root decides which of them count.

    Args:
        root: the first trust root of the log.
        later: subsequent trust roots, whose witnesses and log keys are trusted too.
    """
    texts = dict.fromkeys(text for version in (root, *later) for text in version.witnesses)
    witnesses = [VerifyKey.parse(text) for text in texts]
    name_counts = Counter(key.name for key in witnesses)
    labels = [key.name if name_counts[key.name] == 1 else key.id for key in witnesses]
    count = "all" if (root, *later)[-1].notice_seconds is None else str(min(2, len(witnesses)))
    log_keys = dict.fromkeys(version.log.key for version in (root, *later))
    lines = [
        "# What this reader trusts (C2SP tlog-policy; `root` and `threshold` name who may sign the first",
        "# trust root). Compare the keys with those that the parties gave you in person.",
        *(f"log {key}" for key in log_keys),
        *(f"witness {label} {key}" for label, key in zip(labels, witnesses, strict=True)),
    ]
    if len(witnesses) > 1:
        lines.append(f"group witnesses {count} {' '.join(labels)}")
    quorum = "witnesses" if len(witnesses) > 1 else labels[0] if witnesses else "none"
    lines.append(f"quorum {quorum}")
    lines += [f"root {root.keys[keyid].vkey}" for keyid in root.roles["root"].keys]
    lines.append(f"threshold {root.roles['root'].threshold}")
    newest = (root, *later)[-1]
    if newest.hosts:
        lines.append("# Mythos reads the next lines: each service's kind, key name, address and TLS issuer.")
        lines += Addresses.of(Trust.parse(newest.to_dict())).lines()
    return "\n".join(lines) + "\n"


@dataclass(frozen=True, slots=True)
class PublicKey(Record):
    """A public signing key on a party's `Card`, and the HPKE key that its shares are wrapped to."""

    vkey: str
    hpke: HpkeKey | None


@dataclass(frozen=True, slots=True)
class Card(Record):
    """A party's organisation and public keys, to send to the other parties. It contains no secrets."""

    format_version: int
    organisation: str
    country: str | None
    keys: tuple[PublicKey, ...]
    witnesses: tuple[str, ...]
    host: Host | None = None

    def holder(self, name: str) -> Holder | None:
        """Return the key with this name, or None if it is not on the card."""
        for public in self.keys:
            if (key := VerifyKey.parse(public.vkey)).name == name:
                return Holder(key, self.organisation, public.hpke, self.country)
        witnesses = (key for key in map(VerifyKey.parse, self.witnesses) if key.name == name)
        return next((Holder(key, self.organisation) for key in witnesses), None)
