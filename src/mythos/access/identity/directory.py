"""Stores the users and groups that tenants' directories push by SCIM, in one SQLite file.

A user gets a person id, `TENANT/USERNAME`, when it is created. API keys are named by that id, so it survives
a rename and is never given out again: a newcomer with a leaver's user name does not revive the leaver's keys.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import secrets
import sqlite3
import unicodedata
from collections.abc import Generator, Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Final

from mythos._base import strict_json
from mythos._base.databases import connect, migrate, transaction
from mythos._base.files import private_folder
from mythos.access.identity.claims import latest_of, person_id
from mythos.access.identity.scim import attested, emails_of, person_of
from mythos.access.identity.signals import email_subject
from mythos.access.people import UNKNOWN, Person
from mythos.errors import AccessError, HubError
from mythos.units import Instant

Document = dict[str, Any]

MAX_RESOURCES: Final = 200_000
"""Users and groups of one tenant; deleted users count, because their ids are kept."""

_FORMATS: Final = (
    """
    CREATE TABLE tenants(name TEXT PRIMARY KEY, token BLOB UNIQUE, settings TEXT NOT NULL);
    CREATE TABLE resources(
        number INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE, tenant TEXT NOT NULL, kind TEXT, document TEXT,
        person TEXT UNIQUE, confirmed INTEGER, revision INTEGER);
    CREATE INDEX by_kind ON resources(tenant, kind);
    CREATE INDEX by_revision ON resources(revision);
    CREATE TABLE terms(term TEXT, id TEXT, PRIMARY KEY(term, id)) WITHOUT ROWID;
    CREATE INDEX by_id ON terms(id)
    """,
)


@dataclass(frozen=True, slots=True)
class Tenant:
    """A tenant whose directory is connected.

    Attributes:
        days: how long facts are valid after they were pushed or confirmed.
        employers: maps the directory's `organization` values to entity ids.
        issuer: the identity provider whose subjects are the users' `externalId`, for Shared Signals.
    """

    name: str
    days: float = 180
    employers: Mapping[str, str] = field(default_factory=dict[str, str])
    issuer: str | None = None


@dataclass(frozen=True, slots=True)
class Member:
    """A provisioned user. `user_name` is `None` once deleted; `subjects` name the user in Shared Signals."""

    person: Person
    tenant: str
    user_name: str | None
    active: bool
    subjects: tuple[str, ...]
    confirmed: Instant


def search_term(text: str) -> str:
    """The form in which names are compared: SCIM user names ignore case."""
    return unicodedata.normalize("NFC", unicodedata.normalize("NFC", text).lower())


@contextlib.contextmanager
def open_directory(path: Path, *, write: bool = False) -> Generator[Directory]:
    """Open the file for one transaction, committed when the block ends. Several processes may share it.

    Raises:
        HubError: the file is damaged or locked, or its disk is full.
    """
    if write and not path.exists():
        private_folder(path.parent)
        path.touch(mode=0o600)
    try:
        with contextlib.closing(connect(path, timeout=30)) as db:
            db.execute("PRAGMA secure_delete=ON")
            migrate(db.execute, path, _FORMATS)
            with transaction(db.execute, lock=write):
                yield Directory(db)
    except sqlite3.Error as error:
        raise HubError(f"could not {'write to' if write else 'read'} {path}", found=str(error)) from error


class Directory:
    """One transaction on the file; see `open_directory`."""

    def __init__(self, db: sqlite3.Connection) -> None:
        self._db = db

    def tenants(self) -> dict[str, Tenant]:
        """Every tenant that was ever connected, by name."""
        rows = self._db.execute("SELECT name, settings FROM tenants")
        return {name: Tenant(**strict_json.loads(settings)) for name, settings in rows}

    def connect(self, tenant: Tenant) -> str:
        """Save a tenant's settings and return its new bearer token, of which only a hash is kept.

        A token that the tenant had before stops working.
        """
        # Both raise for invalid settings.
        person_id(tenant.name, "")
        latest_of(Instant(0), tenant.days)

        token = f"scim-{secrets.token_urlsafe(32)}"
        settings = json.dumps(asdict(tenant))
        self._db.execute("REPLACE INTO tenants VALUES(?,?,?)", (tenant.name, _hash(token), settings))

        # New settings can change the facts of every user, so hubs have to read them all again.
        sql = "UPDATE resources SET revision=? WHERE tenant=? AND kind='User'"
        self._db.execute(sql, (self.revision() + 1, tenant.name))
        return token

    def disconnect(self, tenant: Tenant) -> None:
        """Revoke a tenant's token and delete its users and groups."""
        self._db.execute("UPDATE tenants SET token=NULL WHERE name=?", (tenant.name,))

        rows = self._db.execute("SELECT id FROM resources WHERE tenant=?", (tenant.name,)).fetchall()
        for (resource,) in rows:
            self.delete(resource)

    def authenticate(self, token: str) -> Tenant | None:
        """The tenant that this bearer token was issued to."""
        row = self._db.execute("SELECT settings FROM tenants WHERE token=?", (_hash(token),)).fetchone()
        return Tenant(**strict_json.loads(row[0])) if row else None

    def confirm(self, tenant: Tenant, person: str | None, now: Instant) -> int:
        """Renew the facts of one user, or of all; returns how many."""
        sql = (
            "UPDATE resources SET confirmed=?, revision=? "
            "WHERE tenant=? AND kind='User' AND person=coalesce(?, person)"
        )
        return self._db.execute(sql, (now.micros, self.revision() + 1, tenant.name, person)).rowcount

    def revision(self) -> int:
        """A number that grows with every change to a user."""
        return self._db.execute("SELECT max(revision) FROM resources").fetchone()[0] or 0

    def members(self, since: int = 0) -> list[Member]:
        """The users that changed after a revision, including deleted ones."""
        tenants = self.tenants()
        sql = "SELECT tenant, person, document, confirmed FROM resources WHERE revision>?"

        members: list[Member] = []
        for tenant, person, document, confirmed in self._db.execute(sql, (since,)):
            user = None if document is None else strict_json.loads(document)
            members.append(_member(tenants[tenant], person, user, Instant(confirmed)))
        return members

    def get(self, tenant: Tenant, kind: str, resource: str) -> Document | None:
        """A `User` or `Group` of this tenant by its SCIM id."""
        sql = "SELECT document FROM resources WHERE id=? AND tenant=? AND kind=?"
        return next(iter(self._documents(sql, resource, tenant.name, kind)), None)

    def count(self, tenant: Tenant, kind: str) -> int:
        """The number of a tenant's users or groups."""
        sql = "SELECT count(*) FROM resources WHERE tenant=? AND kind=?"
        return self._db.execute(sql, (tenant.name, kind)).fetchone()[0]

    def page(self, tenant: Tenant, kind: str, offset: int, limit: int) -> list[Document]:
        """Resources in the order of their creation."""
        sql = "SELECT document FROM resources WHERE tenant=? AND kind=? ORDER BY number LIMIT ? OFFSET ?"
        return self._documents(sql, tenant.name, kind, limit, min(offset, MAX_RESOURCES))

    def find(self, tenant: Tenant, kind: str, value: str, limit: int = MAX_RESOURCES) -> list[Document]:
        """Resources that have `value` as an id, name, e-mail address or member, ignoring case."""
        sql = (
            "SELECT document FROM terms CROSS JOIN resources USING(id) "
            "WHERE term=? AND tenant=? AND kind=? ORDER BY number LIMIT ?"
        )
        return self._documents(sql, search_term(value), tenant.name, kind, limit)

    def save(self, tenant: Tenant, kind: str, document: Document, now: Instant) -> None:
        """Create or replace a resource, and index it for `find`.

        A user gets a new revision, so that hubs read it again. Its facts are renewed only if it is new or an
        attested attribute has changed.

        Raises:
            AccessError: a user's facts are invalid, or the tenant has too many resources.
        """
        resource = document["id"]
        previous = self.get(tenant, kind, resource)
        if previous is None:
            self._insert(tenant, kind, document)
        self._db.execute("UPDATE resources SET document=? WHERE id=?", (json.dumps(document), resource))

        self._db.execute("DELETE FROM terms WHERE id=?", (resource,))
        self._db.executemany("INSERT INTO terms VALUES(?,?)", ((term, resource) for term in _terms(document)))
        if kind != "User":
            return

        _member(tenant, resource, document, now)  # raises for invalid facts, which rolls all of this back
        self._db.execute("UPDATE resources SET revision=? WHERE id=?", (self.revision() + 1, resource))

        # A new telephone number must not renew facts that expired or that a signal withdrew.
        if previous is None or attested(previous) != attested(document):
            self._db.execute("UPDATE resources SET confirmed=? WHERE id=?", (now.micros, resource))

    def delete(self, resource: str) -> None:
        """Erase a resource. A user's person id is kept, so that its keys stay refused.

        The user's emptied row gets a new revision, from which hubs learn of the deletion.
        """
        self._db.execute("DELETE FROM terms WHERE id=?", (resource,))
        self._db.execute("DELETE FROM resources WHERE id=? AND kind='Group'", (resource,))
        sql = "UPDATE resources SET kind=NULL, document=NULL, revision=? WHERE id=?"
        self._db.execute(sql, (self.revision() + 1, resource))

    def _insert(self, tenant: Tenant, kind: str, document: Document) -> None:
        """Add the row of a new resource, with a person id if it is a user. The caller stores the document."""
        [(total,)] = self._db.execute("SELECT count(*) FROM resources WHERE tenant=?", (tenant.name,))
        if total >= MAX_RESOURCES:
            raise AccessError(f"a tenant can have at most {MAX_RESOURCES} users and groups")
        person = self._unused_id(tenant, document["userName"]) if kind == "User" else None
        sql = "INSERT INTO resources(id, tenant, kind, person) VALUES(?,?,?,?)"
        self._db.execute(sql, (document["id"], tenant.name, kind, person))

    def _unused_id(self, tenant: Tenant, user_name: str) -> str:
        """Return `TENANT/USERNAME`, with `#2`, `#3`, … if a present or deleted user has that id."""
        sql = "SELECT 1 FROM resources WHERE person=?"
        plain_id = person_id(tenant.name, search_term(user_name))

        candidate = plain_id
        number = 1
        while self._db.execute(sql, (candidate,)).fetchone() is not None:
            number += 1
            candidate = f"{plain_id}#{number}"
        return candidate

    def _documents(self, sql: str, *values: object) -> list[Document]:
        return [strict_json.loads(document) for (document,) in self._db.execute(sql, values)]


def _hash(token: str) -> bytes:
    return hashlib.sha256(token.encode()).digest()


def _terms(document: Document) -> set[str]:
    """The values by which `Directory.find` finds a resource."""
    values = [document.get(name) for name in ("id", "externalId", "userName", "displayName")]
    for name in ("emails", "members"):
        values += [item.get("value") for item in document.get(name, ())]

    return {search_term(value) for value in values if value}


def _member(tenant: Tenant, name: str, user: Document | None, confirmed: Instant) -> Member:
    """Build the member whose person id is `name`. `user` is `None` once deleted, and then has no facts.

    Otherwise the facts are valid for at most the tenant's `days` after `confirmed`.
    """
    if user is None:
        return Member(
            Person(name, UNKNOWN), tenant.name, None, active=False, subjects=(), confirmed=confirmed
        )

    subjects = [email_subject(address) for address in emails_of(user)]
    if tenant.issuer and user.get("externalId"):
        subjects.append(f"{tenant.issuer}|{user['externalId']}")

    person = person_of(user, name, tenant.employers, latest_of(confirmed, tenant.days))
    return Member(person, tenant.name, user["userName"], user["active"], tuple(subjects), confirmed)
