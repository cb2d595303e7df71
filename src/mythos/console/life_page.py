"""The page on a model's life: signed steps, lease, where the weights are readable, and the verdicts."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from mythos.console.confidentiality import who_reads_weights
from mythos.console.page import render
from mythos.console.visitor import Visitor
from mythos.dossier.acts import KINDS, Act
from mythos.dossier.markup import TEMPLATES
from mythos.dossier.passport import Passport, granted_requests, when
from mythos.dossier.route_map import draw
from mythos.dossier.verdicts import Verdict, for_readers
from mythos.hub import Serving
from mythos.hub.protocol.errors import Problem

STEPS: Final = {
    "model-identity": "owner",
    "training-compute": "owner",
    "determination": "owner",
    "seal": "owner",
    "approval": "approvers",
    "grant": "owner",
    "release": "approvers",
    "opened": "host",
    "lease": "approvers",
    "receipt-batch": "host",
}
"""The kinds of statement in a model's life, in order, and the party that makes each."""


def life_page(
    passport: Passport, serving: Serving | Problem, visitor: Visitor, *, signs: bool = False
) -> bytes:
    """Render the log's record of a model with the hub's state. With `signs`, offer to revoke the grant."""
    revocations = {str(reach.grant) for reach in passport.reach if reach.revoked is not None}
    if isinstance(serving, Problem):
        last_revoked = any(act.predicate.get("grant") in revocations for act in passport.of("opened")[-1:])
        grant = None
        revoked = serving.code == "revoked" or (serving.code == "release_refused" and last_revoked)
    else:
        grant = str(serving.lease["grant"])
        revoked = grant in revocations
    last_opening = max((act.index for act in passport.of("opened")), default=-1)
    return render(
        "life/life",
        visitor,
        passport=passport,
        serving=serving,
        grant=grant,
        revoked=revoked,
        wiped=any(act.index > last_opening for act in passport.of("wiped")),
        who_reads_weights=who_reads_weights,
        signs=signs,
        endings=_endings(passport),
        next_step=next((kind for kind in STEPS if not passport.of(kind)), None),
        verdicts=_verdicts(passport, revoked=revoked),
        both=TEMPLATES.get_template("both.html").module,
        draw=draw,
        requests=granted_requests(passport),
        signers=_signers,
        when=when,
        KINDS=KINDS,
        STEPS=STEPS,
    )


def unread(problem: str, visitor: Visitor) -> bytes:
    """The page shown, with the reason, while no dossier is available."""
    return render("life/unread", visitor, problem=problem)


def _endings(passport: Passport) -> list[Act]:
    """Return the latest revocation, and the hub's statement that it wiped the weights after that."""
    revocations = passport.revocations[-1:]
    wipings = [
        act for act in passport.of("wiped") for revocation in revocations if act.index > revocation.index
    ]
    return [*revocations, *wipings[:1]]


def _verdicts(passport: Passport, *, revoked: bool) -> list[Verdict]:
    """Leave out an earlier "not revoked", since the hub hears of a revocation before the dossier does."""
    return [
        verdict
        for verdict in for_readers(passport)
        if not (revoked and verdict.question == "revoked" and verdict.tone != "bad")
    ]


def _signers(acts: Sequence[Act]) -> list[str]:
    return list(dict.fromkeys(name for act in acts for name in act.organisations))
