"""Tell an approver which kind of revocation it will have, before it approves a request.

A revocation is *binding* if the lease needs the revoker's organisation. Its own release service then ends the
lease, whatever the others do. Any other is *advisory*: it works only if the log, the witnesses and the other
services behave.
"""

from __future__ import annotations

import shlex

from mythos.custody.record import Record
from mythos.evidence.predicates import Approval, GrantRequest
from mythos.wording.terms import Term, duration, say

_LABEL = "revocation"


def will_need(organisation: str, request: GrantRequest, record: Record) -> bool:
    """Tell whether a lease under this request needs an organisation, whoever else approves."""
    approving = record.trust.organisations_with(Approval.NAME) if record.trust else set[str]()
    if organisation not in approving:
        return False

    is_named = organisation in request.required_organisations
    return is_named or len(approving) <= request.organisations_required


def revocation_terms(organisation: str, request: GrantRequest, record: Record) -> list[Term]:
    """Say which kind of revocation an approving organisation will have, and how to get the binding one."""
    trust = record.trust
    if trust is None or organisation not in trust.organisations_with(Approval.NAME):
        return []

    name = shlex.quote(organisation)
    if not request.approvers_revoke and organisation not in trust.veto:
        sentence = say("revocation-none", organisation=organisation, name=name)
        return [Term(_LABEL, "quorum", sentence, warns=True)]

    if will_need(organisation, request, record):
        sentence = say("revocation-binding", organisation=organisation, lease=duration(request.lease_seconds))
        return [Term(_LABEL, "quorum", sentence)]

    sentence = say("revocation-advisory", organisation=organisation, name=name)
    return [Term(_LABEL, "quorum", sentence, warns=True)]
