"""Keep a short list of the grants in force beside each stored view, so that revoking one need not read that.

Any party can make the view longer, and verifying it then takes longer too. A grant in force has the approvals
of two organisations, so no party can lengthen this list alone.

The list is a cache. Without it, `revoke` verifies the view first.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Self

from mythos._base import strict_json
from mythos._base.files import write_private
from mythos.custody.in_force import grants_in_force
from mythos.custody.record import Record
from mythos.errors import MythosError
from mythos.evidence import predicates
from mythos.evidence.canonical_json import canonical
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
class _RevocableList(predicates.Record):
    """The content of the file. An empty list needs the view's size too, to prevail over an older one."""

    log_size: int
    grants: tuple[Revocable, ...]


def services_of(organisation: str, record: Record) -> set[str]:
    """Return the key names of an organisation's approvers."""
    return {key.partition("+")[0] for key in record.approvers_of(organisation)}


def store_revocable(cache: Path, record: Record) -> None:
    """Write the list of a view's grants in force beside the view's cache file."""
    in_force = grants_in_force(record, Instant.now())
    grants = tuple(Revocable.of(granted.leaf, granted.request, record) for granted in in_force)
    document = _RevocableList(record.size, grants).to_dict()

    with contextlib.suppress(OSError):  # A full or read-only disk must not stop a reader of the log.
        write_private(cache.with_name(_FILE_NAME), canonical(document))


def read_revocable(caches: Iterable[Path]) -> list[Revocable]:
    """Return the grants in force by the longest of the views in these cache files, without reading those."""
    longest = _RevocableList(0, ())

    for cache in caches:
        if not cache.exists():  # Whoever discards a view discards what follows from it.
            continue

        with contextlib.suppress(OSError, MythosError):
            listed = _RevocableList.from_dict(strict_json.loads(cache.with_name(_FILE_NAME).read_bytes()))
            if listed.log_size > longest.log_size:
                longest = listed

    now = Instant.now()
    return [grant for grant in longest.grants if now < grant.request.not_after]
