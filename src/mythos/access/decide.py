"""Decide whether a person may use a model, and give the reason.

The logic is three-valued and fails closed: a refusal applies when its `who` is true *or unknown*, while an
allow lifts it only when its `who` is *true*. Time is an interval [lo, hi], because a hub's clock is
uncertain. A refusal counts if it is in force at any instant of the interval; allows and verified facts count
only if they are valid throughout.

A `Plan` compiles the directives in force for one model, act and interval into closures. A `Decider` caches
the plans for one version of the directive set. It is replaced when the set changes, so no cached decision
outlives its directives.
"""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass, replace
from typing import Any, Final, Literal, NamedTuple

from mythos.access.directive import ACTS, Directive
from mythos.access.directives import Directives
from mythos.access.lineage import Lineage, Model
from mythos.access.people import UNKNOWN, Entities, Facts, Person
from mythos.access.truth import FactBits, Memo, Truth, facts_read, unknown_facts
from mythos.errors import AccessError
from mythos.units import Instant

Reason = Literal["no_directive", "exempt", "refused", "needs_fact"]

_MAX_CACHED_PLANS: Final = 1 << 12


@dataclass(frozen=True, slots=True)
class Decision:
    """Whether a person is allowed, with the deciding directive, its citation and any missing facts."""

    reason: Reason
    directive: str | None = None
    needs: tuple[str, ...] = ()
    cite: str | None = None

    @property
    def allowed(self) -> bool:
        """Whether no refusal applies, or all that apply are lifted."""
        return self.reason in {"no_directive", "exempt"}

    def to_dict(self, person: str) -> dict[str, Any]:
        """The JSON object that `mythos access decide` prints for a person."""
        return {
            "id": person,
            "decision": "allow" if self.allowed else "refuse",
            "reason": self.reason,
            "directive": self.directive,
            "needs": list(self.needs),
            "cite": self.cite,
        }


NO_DIRECTIVE: Final = Decision("no_directive")


class _Refusal(NamedTuple):
    """A refusing directive, compiled.

    Attributes:
        mask: the fact bits on which its `who` depends.
        holds: the value of its `who`, by a person's fact bits under `mask`.
        lifters: the allows that could lift it, as bits. Bit i stands for the i-th allow.
        read: the bits of the facts that its `who` and those allows read.
    """

    mask: int
    holds: Memo[int, Truth]
    lifters: int
    directive: Directive
    read: int


class _Allow(NamedTuple):
    """An allowing directive, compiled as a `_Refusal` is."""

    mask: int
    holds: Memo[int, Truth]
    cite: str | None


class Clause(NamedTuple):
    """One condition of a directive's `who`, as readable text, and its value for a person."""

    directive: str
    text: str
    value: Truth


class Plan:
    """Decides for one model, one act and one interval. The same facts always give the same decision."""

    __slots__ = (
        "_allows",
        "_decisions",
        "_fact_bits",
        "_refusals",
        "_shared_refusals",
        "in_force",
        "unverified",
    )

    def __init__(
        self, directives: Directives, entities: Entities, model: Model, act: str, lo: Instant, hi: Instant
    ) -> None:
        if act not in ACTS:
            raise AccessError("unknown act", expected=" | ".join(ACTS), found=repr(act)[:40])
        if hi < lo:
            raise AccessError(
                "the interval ends before it begins", expected=f"not before {lo}", found=f"{hi}"
            )

        refusals, allows = _in_force(directives, model, act, lo, hi)
        self.in_force = (*refusals, *allows)

        self._fact_bits = FactBits([directive.who for directive in self.in_force], entities)
        self._allows = tuple(_Allow(*self._fact_bits.memoised(allow.who), allow.cite) for allow in allows)
        self._refusals = tuple(self._compile(refusal, allows, model) for refusal in refusals)
        self._decisions = Memo(self._evaluate)  # by a person's encoded facts
        self._shared_refusals: dict[tuple[str, ...], Decision] = {}  # by directive, reason and missing facts

        # No stated fact counts until a person is verified, so a refusal asks only for the verification.
        without_facts = self._evaluate(self._fact_bits.encode(UNKNOWN))
        if not without_facts.allowed:
            without_facts = replace(without_facts, needs=("verified_until",))
        self.unverified = without_facts
        """The decision for everyone whose verification is missing or has expired."""

    def _compile(self, refusal: Directive, allows: list[Directive], model: Model) -> _Refusal:
        """Compile a refusal, together with the allows that could exempt a person from it for this model."""
        lifters = 0
        conditions = [refusal.who]
        for index, allow in enumerate(allows):
            if could_lift(allow, refusal) and model.lifted(refusal.models, allow.models):
                lifters |= 1 << index
                conditions.append(allow.who)

        mask, holds = self._fact_bits.memoised(refusal.who)
        return _Refusal(mask, holds, lifters, refusal, facts_read(conditions))

    def decide(self, person: Person, hi: Instant) -> Decision:
        """Decide for a person. Facts that are not verified beyond `hi` count as unknown."""
        verified_until = person.verified_until
        if verified_until is None or verified_until.micros <= hi.micros:
            return self.unverified
        return self.decide_facts(person.facts)

    def decide_facts(self, facts: Facts) -> Decision:
        """Decide on verified facts."""
        return self._decisions[self._fact_bits.encode(facts)]

    def explain(self, facts: Facts) -> tuple[Clause, ...]:
        """Evaluate the `who` of every directive in force, and each condition in it."""
        bits = self._fact_bits.encode(facts)

        clauses: list[Clause] = []
        for directive in self.in_force:
            for who in dict.fromkeys((directive.who, *directive.who.atoms())):
                holds = self._fact_bits.holds(who)
                clauses.append(Clause(directive.id, str(who), holds(bits)))
        return tuple(clauses)

    def _evaluate(self, bits: int) -> Decision:
        """Decide on a person's encoded facts.

        Of the refusals that no allow lifts, the first that certainly applies decides, or else the first that
        may apply. If all were lifted, the person is exempt under the earliest allow that lifted one.
        """
        first_uncertain: _Refusal | None = None
        holding_allows: int | None = None
        used_allows = 0

        for refusal in self._refusals:  # the earlier `effective` first, then the smaller id
            applies = refusal.holds[bits & refusal.mask]
            if applies is False:
                continue

            if holding_allows is None:
                holding_allows = self._allows_that_hold(bits)
            if lifters := refusal.lifters & holding_allows:
                used_allows |= lifters
            elif applies:
                return self._refuse(refusal, "refused", bits)
            elif first_uncertain is None:
                first_uncertain = refusal

        if first_uncertain is not None:
            return self._refuse(first_uncertain, "needs_fact", bits)
        if not used_allows:
            return NO_DIRECTIVE

        # x & -x isolates the lowest set bit, which stands for the earliest allow.
        earliest = (used_allows & -used_allows).bit_length() - 1
        return Decision("exempt", cite=self._allows[earliest].cite)

    def _allows_that_hold(self, bits: int) -> int:
        """Return a bit for each allow whose `who` is true of a person. An unknown one does not count."""
        holding = 0
        for index, allow in enumerate(self._allows):
            if allow.holds[bits & allow.mask]:
                holding |= 1 << index
        return holding

    def _refuse(self, refusal: _Refusal, reason: Reason, bits: int) -> Decision:
        """Return a refusing decision with the unknown facts that bear on it; equal ones share one object."""
        needs = unknown_facts(bits, refusal.read)
        key = (refusal.directive.id, reason, *needs)
        decision = self._shared_refusals.get(key)
        if decision is None:
            decision = Decision(reason, refusal.directive.id, needs, refusal.directive.cite)
            self._shared_refusals[key] = decision
        return decision


def _in_force(
    directives: Directives, model: Model, act: str, lo: Instant, hi: Instant
) -> tuple[list[Directive], list[Directive]]:
    """List the refusals and the allows that count for a model and an act, the earliest first.

    A refusal counts if it is in force at any instant of [lo, hi], and an allow only if it is throughout. A
    directive about one of the model's ancestors covers the model too.
    """
    refusals: list[Directive] = []
    allows: list[Directive] = []

    for directive in sorted(directives, key=lambda directive: directive.order):
        window = directives.windows.get(directive.id)
        if window is None or act not in directive.acts:
            continue
        if not model.reached_by(directive.models):
            continue

        if directive.effect == "refuse" and window.touches(lo, hi):
            refusals.append(directive)
        elif directive.effect == "allow" and window.spans(lo, hi):
            allows.append(directive)

    return refusals, allows


def explained(plan: Plan, person: Person, at: Instant) -> dict[str, Any]:
    """A person's decision as a JSON object, with the value of every condition under `trace`."""
    is_verified = person.verified_until is not None and person.verified_until > at
    clauses = plan.explain(person.facts if is_verified else UNKNOWN)

    trace = [{"directive": clause.directive, "asks": clause.text, "held": clause.value} for clause in clauses]
    return plan.decide(person, at).to_dict(person.id) | {"trace": trace}


def could_lift(allow: Directive, refusal: Directive) -> bool:
    """Whether both have the same authority, and the allow is not the earlier one or names the refusal."""
    if allow.authority != refusal.authority:
        return False
    return refusal.effective <= allow.effective or refusal.id in allow.lifts


class Decider:
    """Makes a hub's decisions under one version of the directive set.

    Plans are cached by model, act and period. A period lies between two consecutive starts or ends of
    directives, so the same directives are in force throughout it.
    """

    __slots__ = ("_plans", "directives", "entities", "lineage")

    def __init__(self, directives: Directives, entities: Entities, lineage: Lineage) -> None:
        self.directives = directives
        self.entities = entities
        self.lineage = lineage
        self._plans: dict[tuple[str, str, int, int], Plan] = {}

    def plan(self, model: str, act: str, lo: Instant, hi: Instant) -> Plan:
        """Return the plan for a model (after routing), an act and the interval [lo, hi].

        It is compiled once, and reused for every interval that begins and ends in the same periods.
        """
        first_period = bisect_right(self.directives.boundaries, lo.micros)
        last_period = bisect_right(self.directives.boundaries, hi.micros)
        key = (model, act, first_period, last_period)

        plan = self._plans.get(key)
        if plan is None:
            if len(self._plans) >= _MAX_CACHED_PLANS:
                self._plans.clear()
            plan = Plan(self.directives, self.entities, self.lineage.model(model), act, lo, hi)
            self._plans[key] = plan
        return plan

    def decide(self, person: Person, model: str, act: str, lo: Instant, hi: Instant) -> Decision:
        """Decide for one person. Requests, transfers, console sessions and shells all go through here."""
        return self.plan(model, act, lo, hi).decide(person, hi)
