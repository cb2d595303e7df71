"""Check a draft directive before it is signed: likely mistakes, and whom it would affect.

`lint` checks the draft's text. An error blocks issuing it; a question is for its author to consider.
`preview` compares every person's decision with and without the draft.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from typing import Any, Final, Literal

from mythos.access.decide import Decision, Plan
from mythos.access.directive import ANY_MODEL, Directive, Who
from mythos.access.directives import Directives, uncovered
from mythos.access.lineage import Lineage, Model
from mythos.access.people import UNKNOWN, Entities, Facts, Person
from mythos.access.truth import FactBits
from mythos.units import Instant

_ITAR: Final = re.compile(r"\bITAR\b|\b22\s*CFR\s*(?:§+\s*)?1(?:2[0-9]|30)\b")
_DEEMED_EXPORT: Final = re.compile(r"\b734\.1[34]\b")
_YEAR: Final = 365 * 86_400.0
_COUNTRY_CONDITIONS: Final = frozenset({"citizen_of", "located_in", "headquartered_in"})
_TRUTH_WORDS: Final = {True: "true", False: "false", None: "unknown"}


@dataclass(frozen=True, slots=True)
class Finding:
    """A lint result. An `error` blocks issuing the draft; a `question` or a `note` does not."""

    level: Literal["error", "question", "note"]
    code: str
    message: str

    def to_dict(self) -> dict[str, str]:
        """The JSON object."""
        return {"level": self.level, "code": self.code, "message": self.message}


def lint(
    draft: Directive, law: Directives, entities: Entities, now: Instant, *, unmatched: bool = False
) -> tuple[Finding, ...]:
    """Find errors and likely mistakes in a draft.

    Args:
        draft: the parsed draft.
        law: the directives it would join.
        entities: the entities that lists may refer to.
        now: the time.
        unmatched: allow list ids that are not among `entities`.
    """
    return (
        *_lint_countries(draft),
        *_lint_cite(draft),
        *_lint_lists(draft, entities, unmatched=unmatched),
        *_lint_references(draft, law),
        *_lint_times(draft, now),
    )


def _lint_countries(draft: Directive) -> Iterator[Finding]:
    """Question a condition that names China but omits Hong Kong or Macao, which have their own codes."""
    for atom in draft.who.atoms():
        if atom.word not in _COUNTRY_CONDITIONS or "CN" not in atom.values:
            continue
        if omitted := [code for code in ("HK", "MO") if code not in atom.values]:
            yield Finding(
                "question", "cn", f"{atom} does not cover {' and '.join(omitted)}: is that intended?"
            )


def _lint_cite(draft: Directive) -> Iterator[Finding]:
    """Check the draft's legal citation: its absence, who sees it, and US rules that fit the draft badly."""
    cite = draft.cite or ""

    tests_citizenship = any(atom.word == "citizen_of" for atom in draft.who.atoms())
    if _ITAR.search(cite) and tests_citizenship:
        message = "ITAR covers every citizenship ever held (22 CFR 120.50(b)); citizen_of does not"
        yield Finding("error", "itar", message)
    if _DEEMED_EXPORT.search(cite):
        message = "it is contested whether model access is a deemed export: cite the letter"
        yield Finding("question", "deemed-export", message)

    if draft.effect == "refuse" and not cite:
        yield Finding("question", "no-cite", "there is no cite to show to those who are refused")
    if draft.text == "confidential" and cite:
        message = "the text is confidential, but its cite is shown to everyone refused"
        yield Finding("note", "cite-is-shown", message)


def _lint_lists(draft: Directive, entities: Entities, *, unmatched: bool) -> Iterator[Finding]:
    """Report lists that are empty and, unless `unmatched` allows them, ids that are no known entity."""
    for name, ids in draft.lists.items():
        unknown = [entity for entity in ids if entity not in entities.lines]
        if unknown and not unmatched:
            message = f"unknown entities in the list {name!r}: {', '.join(unknown[:9])}"
            yield Finding("error", "unmatched", message)
        if not ids:
            yield Finding("error", "empty-list", f"the list {name!r} is empty")


def _lint_references(draft: Directive, law: Directives) -> Iterator[Finding]:
    for name in draft.lifts:
        if name in law.by_id and law.by_id[name].effect != "refuse":
            yield Finding("error", "lifts-allow", f"lifts names {name!r}, which refuses nobody")

    if draft.id in law.by_id:
        yield Finding("note", "known", "a directive with this id already exists")


def _lint_times(draft: Directive, now: Instant) -> Iterator[Finding]:
    effective = draft.effective
    if draft.ends is not None and draft.ends <= effective:
        yield Finding("error", "never", "it ends before it begins and would never take effect")

    if effective < now:
        message = f"effective {effective} is in the past: it applies from now on, and earlier decisions stand"
        yield Finding("note", "past", message)
    if effective.since(now) > _YEAR:
        yield Finding("question", "far", f"effective {effective} is more than a year ahead")


def examine(
    draft: Directive,
    law: Directives,
    entities: Entities,
    names: Lineage,
    now: Instant,
    *,
    unmatched: bool = False,
) -> tuple[Finding, ...]:
    """Run `lint`, and also question unknown model names, since a misspelt one would match nothing."""
    findings = list(lint(draft, law, entities, now, unmatched=unmatched))

    known_models = {ANY_MODEL, *names.names, *names.parents}
    known_models.update(*names.names.values(), *names.parents.values())
    for model in sorted(draft.models - known_models):
        message = f"no identity statement names {model!r}: check the spelling"
        findings.append(Finding("question", "unbound", message))

    return tuple(findings)


def conflicts(draft: Directive, law: Directives, at: Instant) -> list[dict[str, str]]:
    """Directives of other authorities with the opposite effect on the same models and acts at `at`."""
    conflicting: list[dict[str, str]] = []
    for other in law:
        window = law.windows.get(other.id)
        if window is None or not window.touches(at, at):
            continue

        is_opposed = other.authority != draft.authority and other.effect != draft.effect
        if is_opposed and _overlap(draft, other):
            conflicting.append({"authority": other.authority, "directive": other.id, "effect": other.effect})

    return conflicting


def _overlap(first: Directive, second: Directive) -> bool:
    """Whether two directives have an act and a model in common."""
    if first.acts.isdisjoint(second.acts):
        return False
    return ANY_MODEL in first.models | second.models or not first.models.isdisjoint(second.models)


def preview(
    draft: Directive,
    law: Directives,
    people: Iterable[Person],
    entities: Entities,
    lineage: Lineage,
    now: Instant,
    *,
    models: Iterable[str] = (),
    sessions: Mapping[tuple[str, str], int] | None = None,
    named: int = 0,
) -> dict[str, Any]:
    """Who would be refused, allowed or left needing a fact, before and after a draft.

    Args:
        draft: the directive.
        law: the existing directives.
        people: every current person, each once.
        entities: every entity.
        lineage: names and parents of models.
        now: the preview is for this instant, or for the draft's `effective` when that is later.
        models: models to include besides those named by the draft and the directives it supersedes.
        sessions: open sessions by (person, model).
        named: how many of the persons whose decision changes to list in each table.

    Raises:
        AccessError: the draft contradicts the existing directives.
    """
    at = max(now, draft.effective)
    with_draft = law.plus(max(law.known, default=-1) + 1, draft)
    superseded = [law.by_id[name] for name in draft.supersedes]

    tables: list[_Table] = []
    for name, act in _models_and_acts([draft, *superseded], models):
        model = Model.of(()) if name == ANY_MODEL else lineage.model(name)
        before = Plan(law, entities, model, act, at, at)
        after = Plan(with_draft, entities, model, act, at, at)
        tables.append(_Table(name, act, before, after, named))

    clauses = _ClauseCounts(draft.who, entities)
    sessions = sessions or {}
    persons = 0
    for person in people:
        is_verified = person.verified_until is not None and person.verified_until > at
        facts = person.facts if is_verified else UNKNOWN

        persons += 1
        clauses.count(facts)
        for table in tables:
            table.count(person, facts, at, sessions.get((person.id, table.model), 0))

    freed = [{"directive": old.id, "frees": list(uncovered(draft, old))} for old in superseded]
    return {
        "directive": draft.id,
        "at": str(at),
        "persons": persons,
        "clauses": clauses.to_list(),
        "tables": [table.to_dict() for table in tables],
        "freed": [row for row in freed if row["frees"]],
        "conflicts": conflicts(draft, law, at),
    }


def _models_and_acts(
    directives: Sequence[Directive], more_models: Iterable[str]
) -> Iterator[tuple[str, str]]:
    """Pair each model that is named with each act. "Any model" stands in only if none is named."""
    models = set(more_models)
    acts: set[str] = set()
    for directive in directives:
        models |= directive.models
        acts |= directive.acts

    return product(sorted(models - {ANY_MODEL}) or [ANY_MODEL], sorted(acts))


class _ClauseCounts:
    """Counts for how many persons a `who`, each of its parts and each of its conditions is true."""

    def __init__(self, who: Who, entities: Entities) -> None:
        self._fact_bits = FactBits([who], entities)
        clauses = dict.fromkeys((who, *who.parts, *who.atoms()))
        self._clauses = [(str(clause), self._fact_bits.holds(clause), Counter[str]()) for clause in clauses]

    def count(self, facts: Facts) -> None:
        """Add one person."""
        bits = self._fact_bits.encode(facts)
        for _, holds, counts in self._clauses:
            counts[_TRUTH_WORDS[holds(bits)]] += 1

    def to_list(self) -> list[dict[str, Any]]:
        """Each clause with its counts of `true`, `false` and `unknown`."""
        return [{"clause": text, **counts} for text, _, counts in self._clauses]


class _Table:
    """Counts decisions with and without the draft, for one model and act."""

    def __init__(self, model: str, act: str, before: Plan, after: Plan, named: int) -> None:
        self.model = model
        self.act = act
        self._before = before
        self._after = after

        # Only the first `named` persons whose decision changes are listed by id.
        self._names_left = named
        self._named: list[dict[str, str]] = []

        # Each counter is keyed by a change of decision, such as `allow -> refused`, or by an unchanged one.
        self._persons: Counter[str] = Counter()
        self._sessions: Counter[str] = Counter()
        self._by_citizenship: dict[str, Counter[str]] = {}
        self._by_entity: dict[str, Counter[str]] = {}

    def count(self, person: Person, facts: Facts, at: Instant, sessions: int) -> None:
        """Count one person's change of decision: in total, by sessions, by each citizenship and by entity.

        `facts` are the person's, or unknown if they are not verified at `at`. The first persons whose
        decision changes are also listed by id.
        """
        before = _outcome(self._before.decide(person, at))
        after = _outcome(self._after.decide(person, at))
        change = after if before == after else f"{before} -> {after}"

        self._persons[change] += 1
        if sessions:
            self._sessions[change] += sessions
        if before != after and self._names_left:
            self._names_left -= 1
            self._named.append({"id": person.id, "change": change})

        for citizenship in _citizenships_of(facts):
            self._by_citizenship.setdefault(citizenship, Counter())[change] += 1
        self._by_entity.setdefault(facts.entity or "unknown", Counter())[change] += 1

    def to_dict(self) -> dict[str, Any]:
        """Counts by change: `refused` where nothing changes, `allow -> refused` where it does."""
        named = {"named": self._named} if self._named else {}
        return {
            "model": self.model,
            "act": self.act,
            "persons": dict(self._persons),
            "sessions": dict(self._sessions),
            "countries": {code: dict(counts) for code, counts in sorted(self._by_citizenship.items())},
            "entities": {entity: dict(counts) for entity, counts in sorted(self._by_entity.items())},
            **named,
        }


def _outcome(decision: Decision) -> str:
    return "allow" if decision.allowed else decision.reason


def _citizenships_of(facts: Facts) -> set[str]:
    if facts.citizenships is None:
        return {"unknown"}
    return set(facts.citizenships) or {"none"}
