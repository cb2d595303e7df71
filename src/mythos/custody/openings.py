"""Count a grant's openings, so that a request which cannot have opened the weights spends none."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable
from typing import Final

from mythos.custody.grant import Granted
from mythos.custody.record import Record
from mythos.evidence.predicates import Release
from mythos.units import Digest

_MEMBER_THRESHOLD: Final = 2


def approvers_needed(share_holders: int) -> int:
    """Return how many approvers complete an organisation: two, or one if only one holds a share.

    This is the threshold with which an organisation's part of the key is split among its approvers.
    """
    return min(_MEMBER_THRESHOLD, share_holders)


def is_quorum(granted: Granted, organisations: Iterable[str]) -> bool:
    """Tell whether the shares of some approvers rebuild the key.

    `organisations` has one item for each of these approvers: the name of its organisation.
    """
    present = Counter(organisations)
    holders = Counter(share.organisation for share in granted.shares)
    complete = {name for name, count in holders.items() if present[name] >= approvers_needed(count)}

    # Protocol 10, Counting openings: a quorum completes enough organisations, and all required ones.
    has_enough = len(complete) >= granted.request.organisations_required
    return has_enough and complete.issuperset(granted.request.required_organisations)


def opened_by_others(granted: Granted, record: Record, own_keys: Collection[str]) -> set[Digest]:
    """Return the release requests for which a quorum without this approver has logged a release.

    These may have opened the weights, so they count towards `maxOpens`. Fewer releases do not count, or else
    one approver could use up a grant by logging them.
    """
    # For each release request, this maps the signers of its releases to their organisations.
    releasers: defaultdict[Digest, dict[str, str]] = defaultdict(dict)
    for entry, release in record.all(Release):
        signer = entry.signers[0]
        if release.grant == granted.leaf and signer not in own_keys:
            releasers[release.release_request][signer] = record.organisation_at(entry)

    return {request for request, signers in releasers.items() if is_quorum(granted, signers.values())}
