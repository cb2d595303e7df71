"""Describe the terms of a dossier's grants, in the wording that is used for requests to approvers."""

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
    """List the terms of the grant in `act`, without those that the page shows elsewhere.

    `acts` are all trusted acts of the dossier. The platforms are those that both the newest trust root and
    each approver allow. The veto is the newest trust root's, which the approvers may not have seen.
    """
    grant = Grant.from_dict(act.predicate)
    roots_with_indices = trust_roots(acts)

    roots_with_signers = list(_roots_with_signers(acts, roots_with_indices))
    approved_versions = list(_approved_versions(grant, acts, roots_with_indices))
    platforms = approved_platforms(grant.request.hardware, roots_with_signers, approved_versions)

    veto = ()
    if roots_with_indices:
        _, newest_root = roots_with_indices[-1]
        veto = newest_root.veto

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
    """Pair each organisation that approved a grant with the version of the trust root that it saw.

    If an approval names no version, the one in force at its index counts. Absent approvals are skipped.
    """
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
