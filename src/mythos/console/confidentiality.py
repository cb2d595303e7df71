"""Sentences about who can read prompts and weights, computed from the settings and the grant in force."""

from __future__ import annotations

from mythos.hub.backends.lifecycle import Serving
from mythos.hub.protocol.errors import Problem
from mythos.hub.serving.residency import Residency
from mythos.texts import Phrase, phrase
from mythos.units import Instant

_DAY = 86_400


def who_reads_weights(serving: Serving) -> list[Phrase]:
    """Say what the secrecy of the weights depends on. Return nothing if the weights are not sealed."""
    if not serving.sealed:
        return []
    return [phrase("premises", "attested" if serving.attested else "software-only")]


def what_is_kept(residency: Residency, state: Serving | Problem, tenant: str) -> list[Phrase]:
    """Say what the hub would keep of a tenant's next prompt, and who else can read it."""
    if isinstance(state, Problem):
        return [phrase("premises", "unknown")]
    now = Instant.now()
    terms = residency.retention.of(tenant, state.retention_days, now)
    if terms is None:
        return [phrase("premises", "conflict")]
    days = round(terms.at_most.since(now) / _DAY)
    kept = "digests" if not terms.transcript else "transcripts" if days > 1 else "transcripts-one-day"
    further = {
        "auditor": residency.retention.audited,
        "host-reads-prompts": not state.attested,
        "image-decides": state.attested,
        "relayed": not state.sealed,
    }
    return [
        phrase("premises", kept, days=str(days)),
        *(phrase("premises", key) for key, applies in further.items() if applies),
    ]
