"""Describe the terms of a dossier's grants, in the sentences that their approvers were shown."""

from __future__ import annotations

from collections.abc import Sequence

from mythos.dossier.acts import Act
from mythos.dossier.reach import trust_roots
from mythos.evidence.approved_platforms import approved_platforms
from mythos.evidence.grants import trust_at
from mythos.evidence.predicates import Grant, Seal, TrustRoot
from mythos.wording.request import RequestContext, describe_request
from mythos.wording.terms import Term

_SHOWN_ELSEWHERE = frozenset({"digest", "seal", "law", "gaps"})


def grant_terms(act: Act, acts: Sequence[Act]) -> list[Term]:
    """Describe the grant in `act`, given all trusted acts of the dossier."""
    grant = Grant.from_dict(act.predicate)
    by_leaf = {one.leaf: one for one in acts}
    trusts = trust_roots(acts)
    roots = [
        (TrustRoot.from_dict(root.predicate), (trust_at(trusts, root.index) or trust).agreeing(root.signers))
        for root, (_, trust) in zip((one for one in acts if one.kind == "trust-root"), trusts, strict=True)
    ]
    approvals = [
        (one.predicate["organisation"], one.predicate.get("trustRoot") or trust.version)
        for named in grant.approvals
        if (one := by_leaf.get(named.leaf))
        and one.kind == "approval"
        and (trust := trust_at(trusts, one.index))
    ]
    seal = by_leaf.get(grant.request.seal)
    context = RequestContext(
        Seal.from_dict(seal.predicate) if seal and seal.kind == "seal" else None,
        None,
        approved_platforms(grant.request.hardware, roots, approvals),
        veto=trusts[-1][1].veto if trusts else (),
    )
    return [term for term in describe_request(grant.request, context) if term.label not in _SHOWN_ELSEWHERE]
