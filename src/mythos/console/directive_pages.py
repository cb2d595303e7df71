"""The pages about directives: rollout to hubs, who is refused now and why, drafts and their effect."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from mythos.access.decide import could_lift
from mythos.access.directive import ANY_MODEL, FACTS_READ, Directive
from mythos.console.orders import MAX_LISTED, Snapshot
from mythos.console.page import render
from mythos.console.visitor import Visitor
from mythos.texts import phrase


@dataclass(frozen=True, slots=True)
class DirectiveOutage:
    """Why directives stop this hub serving: the owner denies a lease for `reason`, or does not answer."""

    reason: str = ""


def overview(
    snapshot: Snapshot, reach: Mapping[str, Any] | None, trouble: DirectiveOutage | None, visitor: Visitor
) -> bytes:
    """Render the operator's overview; `reach` is the rollout of the newest directive, if there is one."""
    law = snapshot.held.law
    allows = [directive for directive in law if directive.effect == "allow"]

    def lifting(refusal: Directive) -> list[Directive]:
        return [allow for allow in allows if refusal.effect == "refuse" and _lifts(allow, refusal, snapshot)]

    newest = [law.known[index] for index in sorted(law.known, reverse=True)[:MAX_LISTED]]
    return render(
        "directives/overview",
        visitor,
        snapshot=snapshot,
        reach=reach,
        trouble=trouble,
        newest=newest,
        lifting=lifting,
    )


def reach_page(
    directive: str,
    snapshot: Snapshot,
    reach: Mapping[str, Any] | None,
    trouble: DirectiveOutage | None,
    visitor: Visitor,
) -> bytes:
    """Show whether a directive is signed and which hubs have acknowledged it."""
    return render(
        "directives/reach", visitor, {"id": directive}, snapshot=snapshot, reach=reach, trouble=trouble
    )


def person_page(name: str, snapshot: Snapshot, visitor: Visitor) -> bytes:
    """Show whether a person may use the model, why, and what would change the decision."""
    conditions = {
        (known.id, str(who)): who for known in snapshot.held.law for who in (known.who, *known.who.atoms())
    }
    return render(
        "directives/person",
        visitor,
        {"id": name},
        snapshot=snapshot,
        answers=snapshot.decision(name),
        conditions=conditions,
    )


def draft_page(snapshot: Snapshot, models: Iterable[str], visitor: Visitor) -> bytes:
    """Render the form for a draft."""
    offered = [word for word in FACTS_READ if word != "located_in"]  # a request's location is not known
    whom = {word: phrase("who", word, of="…").text(visitor.language) for word in offered}
    authorities = list(dict.fromkeys(known.authority for known in reversed(list(snapshot.held.law))))
    return render(
        "directives/draft",
        visitor,
        models={name: name for name in models},
        whom=whom,
        authorities=authorities,
    )


def preview_page(
    text: str,
    snapshot: Snapshot,
    preview: Mapping[str, Any] | None,
    problem: str,
    visitor: Visitor,
    *,
    signs: bool,
) -> bytes:
    """Show a draft, whom it affects, and how to sign it.

    Args:
        text: the draft.
        snapshot: the current directives and people.
        preview: the result of `Snapshot.preview`, or None if the text is not a valid directive.
        problem: why the text is invalid.
        visitor: the current visitor.
        signs: whether the local directive service signs drafts, as in a rehearsal.
    """
    return render(
        "directives/preview",
        visitor,
        text=text,
        draft=None if preview is None else Directive.parse(text.encode()),
        snapshot=snapshot,
        preview=preview,
        problem=problem,
        signs=signs,
        changed=_changed,
        file_name=file_name,
    )


def file_name(directive: str) -> str:
    """A shell-safe file name for a directive."""
    return re.sub(r"[^A-Za-z0-9_.-]", "_", directive).lstrip("-.") + ".yaml"


def _changed(counts: Mapping[str, int], before: str = "") -> int:
    """Count the people whose decision changes; with `before`, only those who had that decision."""
    return sum(count for change, count in counts.items() if " -> " in change and change.startswith(before))


def _lifts(allow: Directive, refusal: Directive, snapshot: Snapshot) -> bool:
    """Whether an allow now lifts a refusal for at least one of its models and acts."""
    window = snapshot.held.law.windows.get(allow.id)
    if window is None or not window.spans(snapshot.now, snapshot.now):
        return False
    if not could_lift(allow, refusal) or allow.acts.isdisjoint(refusal.acts):
        return False
    if ANY_MODEL in allow.models | refusal.models or allow.models & refusal.models:
        return True
    # The two may name the served model differently: by name, by digest or by an ancestor.
    served = snapshot.names.model(snapshot.model)
    return served.reached_by(refusal.models) and served.lifted(refusal.models, allow.models)
