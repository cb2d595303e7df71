"""Describe the terms of a dossier's grants, in the sentences that their approvers were shown."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from mythos.dossier.acts import Act, of_kind
from mythos.dossier.reach import trust_roots
from mythos.evidence.approved_platforms import approved_platforms
from mythos.evidence.grants import trust_at
from mythos.evidence.predicates import Grant, Seal, TrustRoot
from mythos.evidence.trust import Trust
from mythos.wording.request import RequestContext, describe_request
from mythos.wording.terms import Term

_SHOWN_ELSEWHERE = frozenset({"digest", "seal", "law", "gaps"})


def grant_terms(act: Act, acts: Sequence[Act]) -> list[Term]:
    """Describe the grant in `act`, given all trusted acts of the dossier."""
    grant = Grant.from_dict(act.predicate)
    trusts = trust_roots(acts)

    roots = list(_roots_with_signers(acts, trusts))
    approvals = list(_approved_versions(grant, acts, trusts))
    platforms = approved_platforms(grant.request.hardware, roots, approvals)

    veto = ()
    if trusts:
        _, newest_trust = trusts[-1]
        veto = newest_trust.veto

    context = RequestContext(_seal_of(grant, acts), None, platforms, veto=veto)
    return [term for term in describe_request(grant.request, context) if term.label not in _SHOWN_ELSEWHERE]


def _roots_with_signers(
    acts: Sequence[Act], trusts: Sequence[tuple[int, Trust]]
) -> Iterator[tuple[TrustRoot, frozenset[str]]]:
    """Pair each trust root with the organisations that agreed to it, as the root before it names them."""
    for act, (_, trust) in zip(of_kind(acts, "trust-root"), trusts, strict=True):
        previous = trust_at(trusts, act.index) or trust
        yield TrustRoot.from_dict(act.predicate), frozenset(previous.agreeing(act.signers))


def _approved_versions(
    grant: Grant, acts: Sequence[Act], trusts: Sequence[tuple[int, Trust]]
) -> Iterator[tuple[str, int]]:
    """Pair each organisation that approved a grant with the version of the trust root that it saw."""
    approvals = {act.leaf: act for act in of_kind(acts, "approval")}

    for cited in grant.approvals:
        approval = approvals.get(cited.leaf)
        if approval is None:
            continue

        trust = trust_at(trusts, approval.index)
        if trust is not None:
            version = approval.predicate.get("trustRoot") or trust.version
            yield approval.predicate["organisation"], version


def _seal_of(grant: Grant, acts: Sequence[Act]) -> Seal | None:
    for act in of_kind(acts, "seal"):
        if act.leaf == grant.request.seal:
            return Seal.from_dict(act.predicate)

    return None
