"""Keep a short list of the grants in force beside each stored view, so that revoking one need not read that.

Any party can make the view longer, and verifying it then takes longer too. A grant in force has the approvals
of two organisations, so no party can lengthen this list alone.

The list is a cache. Without it, `revoke` verifies the view first.
"""

from __future__ import annotations

import contextlib
import os
import threading
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Self

from mythos._base import strict_json
from mythos._base.files import lock, write_private
from mythos.custody.grant import Granted
from mythos.custody.in_force import present_and_coming_grants
from mythos.custody.record import Record
from mythos.errors import MythosError
from mythos.evidence import predicates
from mythos.evidence.canonical_json import canonical
from mythos.evidence.policy import Policy
from mythos.evidence.predicates import GrantRequest
from mythos.units import Digest, Instant

_FILE_NAME: Final = "revocable.json"


@dataclass(frozen=True, slots=True)
class Revocable(predicates.Record):
    """All that it takes to revoke a grant, or to withdraw a request.

    Attributes:
        leaf: the grant's leaf hash, or the digest of a request that is not granted.
        revokers: the keys that may revoke it, each with the release services of its organisation.
        log_size: the size of the view that says so.
        log_time: that view's time.
    """

    leaf: Digest
    request: GrantRequest
    revokers: dict[str, tuple[str, ...]]
    log_size: int
    log_time: Instant

    @classmethod
    def of(cls, leaf: Digest, request: GrantRequest, record: Record) -> Self:
        """Take from a view who may revoke a grant or request."""
        revokers: dict[str, tuple[str, ...]] = {}
        for key_id in record.keys:
            if record.may_end([key_id], request):
                revokers[key_id] = tuple(sorted(services_of(record.organisation(key_id), record)))

        return cls(leaf, request, revokers, record.size, record.time)


@dataclass(frozen=True, slots=True)
class ListedGrant(predicates.Record):
    """A grant with the time for which it is valid. An approver may have allowed less than was requested."""

    grant: Revocable
    not_before: Instant
    not_after: Instant

    @classmethod
    def of(cls, granted: Granted, record: Record) -> Self:
        """List a grant of this view."""
        return cls(Revocable.of(granted.leaf, granted.request, record), granted.not_before, granted.not_after)


@dataclass(frozen=True, slots=True)
class _RevocableList(predicates.Record):
    """The content of the file. An empty list needs the view's size too, to prevail over an older one."""

    log_key_id: str
    log_size: int
    grants: tuple[ListedGrant, ...]

    @classmethod
    def of(cls, log_key_id: str, record: Record) -> Self:
        """List a view's grants. One that begins later is listed now, since no entry marks its start."""
        grants = present_and_coming_grants(record, Instant.now())
        return cls(log_key_id, record.size, tuple(ListedGrant.of(granted, record) for granted in grants))

    @classmethod
    def read(cls, path: Path, policy: Policy) -> Self:
        """Read the file. It lists nothing if it is missing, damaged, or of a log that is not trusted."""
        with contextlib.suppress(OSError, MythosError):
            stored = cls.from_dict(strict_json.loads(path.read_bytes()))
            if any(key.id == stored.log_key_id for key in policy.logs):
                return stored

        return cls("", 0, ())


def services_of(organisation: str, record: Record) -> set[str]:
    """Return the key names of an organisation's approvers."""
    return {key.partition("+")[0] for key in record.approvers_of(organisation)}


class RevocableListWriter:
    """Keeps the list beside one view's cache file current. Safe to share between threads."""

    def __init__(self, cache: Path) -> None:
        self._path = cache.with_name(_FILE_NAME)
        self._lock = threading.Lock()
        self._listed: Record | None = None

        if not cache.exists():  # A view that was discarded may have been longer than the next.
            with contextlib.suppress(OSError):
                self._path.unlink()

    def follow(self, record: Record) -> None:
        """Write a view's list, unless it cannot have changed. After a failure, the next call tries again."""
        with self._lock, contextlib.suppress(OSError):  # A full disk must not stop a reader of the log.
            if record.trust is not None and self._has_news(record):
                self._write(_RevocableList.of(record.trust.log.id, record), record.policy)
                self._listed = record

    def _has_news(self, record: Record) -> bool:
        # A view keeps the same `acts` object until a statement of custody or a trust root arrives.
        listed = self._listed
        return listed is None or record.acts is not listed.acts or len(record.early) != len(listed.early)

    def _write(self, new: _RevocableList, policy: Policy) -> None:
        """Replace the file, unless it has a longer view's list. The log can make a reader come late."""
        descriptor = lock(self._path.with_suffix(".lock"))
        try:
            stored = _RevocableList.read(self._path, policy)
            if new.log_size >= stored.log_size and new != stored:
                write_private(self._path, canonical(new.to_dict()))
        finally:
            os.close(descriptor)


def read_revocable(caches: Iterable[Path], policy: Policy) -> list[ListedGrant]:
    """Return the grants that are or will be in force by the longest of these views, without reading them."""
    lists = [_RevocableList.read(cache.with_name(_FILE_NAME), policy) for cache in caches if cache.exists()]
    if not lists:
        return []

    longest = max(lists, key=lambda listed: listed.log_size)
    now = Instant.now()
    return [listed for listed in longest.grants if now < listed.not_after]
