"""Sign a revocation once, however often its command is repeated, and without asking anybody."""

from __future__ import annotations

import contextlib
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from mythos._base.files import write_private
from mythos.custody import Record, read_request
from mythos.custody.heard import PendingRevocations
from mythos.custody.record import hub_name
from mythos.errors import GrantError, InputError
from mythos.evidence.note import SigningKey
from mythos.evidence.predicates import GrantRequest, Revocation
from mythos.evidence.statement import Envelope, Subject
from mythos.home import names
from mythos.home.keys import own_keys
from mythos.home.party import REVOCATIONS, Party, outbox_file
from mythos.home.revocable import ListedGrant, Revocable
from mythos.home.stored_view import stored_grants
from mythos.units import Digest, Instant


@dataclass(frozen=True, slots=True)
class SignedRevocation:
    """A revocation with the ID of the key that signed it. `is_new` is false if an earlier run did."""

    target: Revocable
    signer: str
    data: bytes
    is_new: bool


def store_at_once(party: Party, target: str, reason: str) -> SignedRevocation | None:
    """Revoke a grant in force in this home, in a time that does not depend on the log's length.

    Return None, and do nothing, unless `target` is one such grant that the party may revoke.
    """
    grant = _find(target, stored_grants(party))
    if grant is None:
        return None

    keys = [key for key in own_keys(party.home, party.name) if key.id in grant.revokers]
    if not keys:
        return None

    signed = _sign_once(party, keys[0], grant, reason)
    PendingRevocations(party.home.path / REVOCATIONS).keep(signed.data)
    return signed


def _find(target: str, listing: Sequence[ListedGrant]) -> Revocable | None:
    """Return the one grant that a request's file, a digest, its prefix or a model's exact name stands for."""
    in_force = [listed.grant for listed in listing]
    if Path(target).is_file():
        request = read_request(Path(target).read_bytes())
        return next((grant for grant in in_force if grant.request == request), None)

    named = [grant for grant in in_force if grant.request.model == target]
    coming = {listed.grant.leaf for listed in listing if Instant.now() < listed.not_before}
    begun = [grant for grant in named if grant.leaf not in coming]

    # The grants of the same weights to the same hub are revoked together, so the newest stands for all.
    newest = {(grant.request.weights, hub_name(grant.request)): grant.leaf for grant in begun or named}

    by_leaf = {grant.leaf: grant for grant in in_force}
    candidates = [(leaf, target if leaf in newest.values() else "") for leaf in by_leaf]
    with contextlib.suppress(InputError):
        return by_leaf.get(names.resolve(target, "grants", lambda: candidates))
    return None


def sign_by_view(
    party: Party, leaf: Digest, request: GrantRequest, reason: str, record: Record
) -> SignedRevocation:
    """Sign the revocation of a grant or request, or find the one that the party's key has signed before.

    Raises:
        GrantError: by this view, the party may not revoke it.
    """
    target = Revocable.of(leaf, request, record)
    key = party.key_in(record)
    if key.id not in target.revokers:
        raise GrantError(
            f"{key.id} may not revoke this grant",
            expected=_who_may_revoke(request, record),
            code="other_role",
        )

    for entry, earlier in record.revocations(request):
        if earlier.grant == leaf and earlier.binds_hub and entry.signers == (key.id,):
            return SignedRevocation(target, key.id, entry.data, is_new=False)

    return _sign_once(party, key, target, reason)


def _who_may_revoke(request: GrantRequest, record: Record) -> str:
    revokers = ["the owner"]
    if request.approvers_revoke:
        revokers.append("an organisation that approved it")
    if record.trust:
        revokers += record.trust.veto

    return ", or ".join(revokers)


def _sign_once(party: Party, key: SigningKey, target: Revocable, reason: str) -> SignedRevocation:
    """Sign a revocation unless the outbox has it. A second one would end grants that answered the first."""
    path = outbox_file(party.home, party.name, f"revocation:{target.leaf}:{key.id}")
    if path.exists():
        return SignedRevocation(target, key.id, path.read_bytes(), is_new=False)

    revocation = Revocation(target.leaf, reason, max(Instant.now(), target.log_time), binds_hub=True)
    statement = revocation.statement(Subject(target.request.model, target.request.weights))
    data = Envelope.sign(statement, key).to_bytes()

    write_private(path, data)
    return SignedRevocation(target, key.id, data, is_new=True)
