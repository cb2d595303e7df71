"""Converts SCIM 2.0 users (RFC 7643) to persons.

Facts are in one of two extensions with the same attributes: `PERSON` has arrays, and `PERSON_TEXT` has
strings such as "JP US", because Microsoft Entra ID cannot send custom arrays. The employer is the enterprise
extension's `organization`, mapped by the operator. An inactive user, or one with neither extension, is a
person whose facts are all unknown. Attribute names ignore case.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final, cast

from mythos.access.identity.claims import latest_of, person_id, resolve_nationality
from mythos.access.people import NONE, UNKNOWN, Person, is_cleared, person
from mythos.errors import AccessError
from mythos.units import Instant

USER: Final = "urn:ietf:params:scim:schemas:core:2.0:User"
ENTERPRISE: Final = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User"
PERSON: Final = "urn:mythos:scim:schemas:person:1.0"
PERSON_TEXT: Final = "urn:ietf:params:scim:schemas:extension:mythos:2.0:User"
LIST: Final = "urn:ietf:params:scim:api:messages:2.0:ListResponse"
MAX_USERS: Final = 1_000_000
_LISTS: Final = ("citizenships", "permanent_residencies", "protected_in")
_FACTS: Final = (*_LISTS, "located_in", "verified_until")
_CORE: Final = ("schemas", "id", "active", "userName", "emails", "value", "Resources", "totalResults")
_NAMES: Final = {
    name.lower(): name for name in (*_FACTS, *_CORE, "organization", USER, ENTERPRISE, PERSON, PERSON_TEXT)
}


def read_users(
    document: Mapping[str, Any],
    *,
    tenant: str,
    entities: Mapping[str, str],
    now: Instant,
    days: float,
    pages: Sequence[Mapping[str, Any]] = (),
) -> tuple[Person, ...]:
    """The persons of a user or of a ListResponse, ids `TENANT/ID`.

    Args:
        document: the parsed JSON.
        tenant: the tenant that owns the directory.
        entities: maps the directory's employer names to entity ids; other employers are unknown.
        now: when it was read.
        days: the longest time that its facts are valid.
        pages: the further pages of a ListResponse.

    Raises:
        AccessError: not SCIM, a user without id, a duplicate id, or a missing page.
    """
    latest = latest_of(now, days)

    people: dict[str, Person] = {}
    for number, value in enumerate(users_in([document, *pages]), 1):
        at = f"user {number}"
        user = _canonical(value, at)

        match user:
            case {"id": str(name), "schemas": list()} if name and USER in user["schemas"]:
                if name in people:
                    raise AccessError(f"{at}: the id {name!r} appears twice")
                people[name] = person_of(user, person_id(tenant, name), entities, latest, at)
            case _:
                raise AccessError(f"{at} is not a SCIM user", expected=f"id and the schema {USER}")

    return tuple(people.values())


def users_in(pages: Sequence[Mapping[str, Any]]) -> list[Any]:
    """The resources of all pages, in order; raises `AccessError` if `totalResults` promises more."""
    users: list[Any] = []
    announced = 0
    for page in pages:
        document = _canonical(page, "the document")
        users += _resources_in(document)

        total = str(document.get("totalResults", 0))
        if not re.fullmatch(r"[0-9]{1,12}", total):
            raise AccessError("totalResults is not a number", found=total[:40])
        announced = max(announced, int(total))

    if len(users) > MAX_USERS:
        raise AccessError("too many users", expected=f"at most {MAX_USERS}", found=f"{len(users)}")
    if len(users) < announced:
        raise AccessError(
            f"the export has only {len(users)} of {announced} users (totalResults)",
            advice="Export the other pages too, and add each with --page.",
        )
    return users


def _resources_in(document: dict[str, Any]) -> list[Any]:
    schemas = document.get("schemas")
    if not isinstance(schemas, list):
        raise AccessError("not a SCIM document", expected="schemas", found=repr(schemas)[:60])
    if LIST not in schemas:
        return [document]

    # Anything but a list counts as one resource, which is then refused as no user.
    resources = document.get("Resources", [])
    return cast("list[Any]", resources) if isinstance(resources, list) else [None]


def person_of(
    user: Mapping[str, Any], identity: str, entities: Mapping[str, str], latest: Instant, at: str = "user"
) -> Person:
    """The person that a user describes, valid until `latest` at most; raises `AccessError`.

    All facts are unknown if the user is inactive or has neither extension.
    """
    extensions = [urn for urn in (PERSON, PERSON_TEXT) if isinstance(user.get(urn), dict)]
    if not _is_active(user.get("active", True), at) or not extensions:
        return Person(identity, UNKNOWN)

    facts = _facts_in({urn: _canonical(user[urn], at) for urn in extensions}, at)
    employer = _canonical(user.get(ENTERPRISE), at).get("organization")
    entity = entities.get(employer) if isinstance(employer, str) else None
    stated = person({"id": identity, "entity": entity, **facts}, where=at)

    until = min(stated.verified_until or latest, latest)
    return Person(identity, resolve_nationality(stated.facts), until)


def _facts_in(extensions: Mapping[str, Mapping[str, Any]], at: str) -> dict[str, Any]:
    """Merge the attributes of a user's extensions, given by their URN, into the fields of a person."""
    facts: dict[str, Any] = {}
    for urn, attributes in extensions.items():
        for name, value in attributes.items():
            if name not in _FACTS:
                raise AccessError(f"{at}: unknown fact {name!r}", expected=", ".join(_FACTS))
            if name in facts:
                raise AccessError(f"{at}: {name} is set in both extensions")

            if is_cleared(value):
                facts[name] = None
            elif name in _LISTS:
                facts[name] = _countries(value, urn)
            else:
                facts[name] = value
    return facts


def attested(user: Mapping[str, Any]) -> tuple[Any, ...]:
    """The attributes whose change counts as a new attestation of a user's facts."""
    return user.get("active"), user.get(PERSON_TEXT)


def emails_of(value: Any) -> list[str]:
    """A user's e-mail addresses, including a `userName` that is one."""
    user = _canonical(value, "user")
    candidates = [user.get("userName")]
    if isinstance(user.get("emails"), list):
        candidates += [_canonical(email, "emails").get("value") for email in user["emails"]]

    addresses = (text for text in candidates if isinstance(text, str) and "@" in text)
    return list(dict.fromkeys(addresses))


def _countries(value: Any, urn: str) -> Any:
    if urn == PERSON_TEXT and isinstance(value, str):
        value = re.findall(r"[^\s,;]+", value) or None
    return [] if value == [NONE] else value


def _is_active(value: Any, at: str) -> bool:
    """Whether a user is active. Some directories write the boolean as text; null counts as inactive."""
    if value is None or isinstance(value, bool):
        return value is True
    if isinstance(value, str) and value.lower() in {"true", "false"}:
        return value.lower() == "true"
    raise AccessError(f"{at}: active is wrong", expected="true or false", found=repr(value)[:40])


def _canonical(value: Any, at: str) -> dict[str, Any]:
    """Return an object with canonical attribute names, or an empty one if `value` is not an object."""
    if not isinstance(value, Mapping):
        return {}

    attributes: dict[str, Any] = {}
    for key, item in cast("dict[str, Any]", value).items():
        name = _NAMES.get(key.lower(), key)
        if name in attributes:
            raise AccessError(f"{at}: {name} appears twice", found=key[:60])
        attributes[name] = item
    return attributes
