"""Parse the fields of a trust root: its keys, witnesses, roles, hosts and veto (protocol 5.2).

Every function raises `MalformedError` for a value that the protocol does not allow. `trust.Trust.parse` puts
the results together, and `trust_platforms` checks the field `platforms`.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Collection
from dataclasses import dataclass
from typing import Any, Final

from mythos.evidence.canonical_json import Json, binary, fields, integer, items, mapping, text
from mythos.evidence.note import VerifyKey, check_name
from mythos.proof_errors import InputError, MalformedError
from mythos.units import Digest, Instant

HOST_NAME: Final = "[a-z0-9:][a-z0-9.:-]{0,239}"
"""The characters of a DNS name or an IP address. Readers use a host's name in URLs and as a file name."""

_PORTS: Final = range(1, 65536)

_COMMON_FIELDS: Final = ("issuedAt", "keys", "log", "roles", "verifier", "version", "witnesses")
_FORMAT_2_FIELDS: Final = ("noticeSeconds", "witnessOrganisations")
_OPTIONAL_FORMAT_2_FIELDS: Final = ("without", "notice", "platforms", "hosts", "veto")


@dataclass(frozen=True, slots=True)
class Role:
    """`threshold` of `keys` together may sign `acts`."""

    threshold: int
    keys: frozenset[str]
    acts: frozenset[str]


def check_field_names(root: Json, *, format_2: bool) -> None:
    """Refuse a root that lacks a field of its format, or that has any other."""
    names = list[str](_COMMON_FIELDS)
    if format_2:
        names += _FORMAT_2_FIELDS
        # `fields` demands exactly the names that it gets, so it gets an optional one only if that is there.
        names += [name for name in _OPTIONAL_FORMAT_2_FIELDS if name in root]

    fields(root, *names, what="the trust root")


def check_time_and_verifier(root: Json) -> None:
    """Refuse a root whose `issuedAt` is not a time, or whose `verifier` is neither null nor a digest.

    `verifier` names the offline verifier that the root's signers reviewed.
    """
    try:
        Instant.parse(text(root["issuedAt"], what="issuedAt"))

        if root["verifier"] is not None:
            Digest.parse(text(root["verifier"], what="verifier"))
    except InputError as error:
        raise MalformedError("the trust root is malformed", found=str(error)) from error


def read_key(value: Any, *, cosigner: bool = False) -> VerifyKey:
    """Parse a verifier key, which must be a witness's key if `cosigner` is true, and otherwise must not.

    A witness's key signs only cosignatures, and no other key makes one (protocol 3).
    """
    key = VerifyKey.parse(text(value, what="a key"))
    if key.cosigns != cosigner:
        raise MalformedError(
            "a key has the wrong type",
            expected="a witness key, of type 0x04 or 0x06" if cosigner else "type 0x01",
            found=f"{key.id} of type {key.kind:#04x}",
        )
    return key


def parse_keys(value: Any, *, format_2: bool) -> dict[str, VerifyKey]:
    """Parse the field `keys`, and return each verifier key by its ID."""
    keys: dict[str, VerifyKey] = {}

    for keyid, item in mapping(value, what="keys").items():
        what = f"the key {keyid}"
        names = ["hpke", "organisation", "vkey"]
        if format_2 and "country" in mapping(item, what=what):
            names.append("country")
        trusted_key = fields(item, *names, what=what)

        key = read_key(trusted_key["vkey"])
        if key.id != keyid:
            raise MalformedError("a key under another's id", expected=key.id, found=keyid)
        keys[keyid] = key

    # Protocol 5.2: no public key appears twice, since it would count twice towards a threshold.
    public_keys = {key.public for key in keys.values()}
    if len(public_keys) != len(keys):
        raise MalformedError("a public key appears under two names")
    return keys


def parse_witnesses(value: Any) -> tuple[VerifyKey, ...]:
    """Parse the field `witnesses`."""
    witnesses = tuple(read_key(item, cosigner=True) for item in items(value, what="witnesses"))

    # Protocol 5.2: no public key appears twice among the witnesses, where it would count twice.
    public_keys = {key.public for key in witnesses}
    if len(public_keys) != len(witnesses):
        raise MalformedError("a witness key appears twice")
    return witnesses


def parse_role(name: str, value: Any, keyids: Collection[str]) -> Role:
    """Parse one item of the field `roles`. Its keys must be among `keyids`."""
    role = fields(value, "acts", "keys", "threshold", what=f"the role {name}")
    members = [text(item, what="a role's key") for item in items(role["keys"], what="a role's keys")]
    acts = [text(item, what="an act") for item in items(role["acts"], what="acts")]
    threshold = integer(role["threshold"], what="threshold")

    unknown = [keyid for keyid in members if keyid not in keyids]
    has_duplicates = len(set(members)) != len(members)
    if unknown or has_duplicates or not 1 <= threshold <= len(members):
        raise MalformedError(
            f"the role {check_name(name)} is invalid",
            expected="known keys, each once, and a threshold they can reach",
            found=f"threshold {threshold} of {len(members)}; unknown: {unknown}",
        )

    return Role(threshold, frozenset(members), frozenset(acts))


def parse_witness_organisations(value: Any, witnesses: Collection[VerifyKey]) -> dict[str, str]:
    """Parse the field `witnessOrganisations`, which must name the organisation of exactly every witness.

    A witness quorum counts organisations, so that one party cannot form it with several witnesses.
    """
    organisations = mapping(value, what="witnessOrganisations")
    if organisations.keys() != {key.id for key in witnesses}:
        raise MalformedError("a witness has no organisation", found=", ".join(sorted(organisations))[:200])

    return {keyid: text(name, what="organisation") for keyid, name in organisations.items()}


def check_organisation_names(names: set[str]) -> None:
    """Refuse a blank name, and two names that look alike, under which one organisation would count twice."""
    # Protocol 5.2: names are compared after NFKC, case folding, and trimming and collapsing white space.
    normalised: set[str] = set()
    for name in names:
        folded = unicodedata.normalize("NFKC", name).casefold()
        normalised.add(" ".join(folded.split()))

    if "" in normalised or len(normalised) < len(names):
        raise MalformedError(
            "an organisation has no name, or is spelled in two ways", found=repr(sorted(names))[:200]
        )


def parse_names(value: Any, *, what: str) -> tuple[str, ...]:
    """Parse a list of organisations' names."""
    return tuple(text(name, what=what) for name in items(value, what=what))


def parse_veto(value: Any) -> tuple[str, ...]:
    """Parse the field `veto`: the organisations that every grant needs, and that may revoke any grant."""
    veto = list(parse_names(value, what="veto"))

    # Protocol 5.2: the veto is sorted by code point, and names no organisation twice.
    if veto != sorted(set(veto)):
        raise MalformedError("the veto must list each organisation once, sorted", found=repr(veto)[:200])
    return tuple(veto)


def parse_hosts(value: Any) -> tuple[Json, ...]:
    """Parse the field `hosts`. No service may have two addresses, and no host two organisations."""
    hosts: dict[str, Json] = {}
    services: set[str] = set()

    for item in items(value, what="hosts"):
        host = fields(item, "issuer", "name", "organisation", "ports", what="a host")
        name = require_pattern(host["name"], HOST_NAME, "the name of a host")
        text(host["organisation"], what=f"the organisation of {name}")
        binary(host["issuer"], what=f"the issuer of {name}")

        # Protocol 5.2, `Host`: each name appears at most once.
        if name in hosts:
            raise MalformedError("the trust root lists a host twice", found=name)
        hosts[name] = host

        # Protocol 5.2, `Host`: each service has a valid port, on at most one host.
        ports = mapping(host["ports"], what=f"the ports of {name}")
        for service, port in ports.items():
            if integer(port, what=f"a port of {name}") not in _PORTS:
                raise MalformedError(f"{name} has an invalid port", expected="1 to 65535", found=str(port))
            if service in services:
                raise MalformedError("two hosts run the same service", found=repr(service)[:200])
            services.add(service)

    return tuple(hosts.values())


def require_pattern(value: Any, pattern: str, what: str) -> str:
    """Return `value`, which must be printable text that matches the whole regular expression."""
    # Signers read this text on a terminal, where a control character could hide the rest.
    if not re.fullmatch(pattern, text(value, what=what)) or not value.isprintable():
        raise MalformedError(f"{what} is misspelt", expected=pattern, found=repr(value)[:200])
    return value
