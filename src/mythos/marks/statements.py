"""Build the log statements about a watermarked copy of a model."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from mythos.evidence.canonical_json import Json
from mythos.evidence.lineage import MARK, ORIGINAL, marked_for, model_names
from mythos.evidence.predicates import Derivation, ModelIdentity
from mythos.evidence.predicates.weights import Parent
from mythos.evidence.statement import Statement, Subject
from mythos.marks.code import SCHEME
from mythos.marks.registry import Copy
from mythos.units import Instant


def statements_about(copy: Copy, manifest: Json, log: Iterable[Statement], now: Instant) -> list[Statement]:
    """The derivation and, if the original has an identity in the log, one for the copy, with this manifest.

    The copy is called NAME@HUB, because directives and dossiers need a name to mean one digest.
    """
    identities = [ModelIdentity.of(one) for one in log if copy.original in model_names(one)]
    name = identities[-1].name if identities else copy.name
    description = f"{marked_for(copy.hub)}{SCHEME})"
    derivation = Derivation(MARK, (Parent(copy.original, ORIGINAL),), description, now)
    statements = [derivation.statement(Subject(name, copy.weights))]
    if identities:
        own = f"{name}@{copy.hub}"
        identity = replace(identities[-1], name=own, manifest=manifest, identified_at=now)
        statements.append(identity.statement(Subject(own, copy.weights)))
    return statements
