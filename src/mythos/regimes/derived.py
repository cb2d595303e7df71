"""Facts that legal rules compute from the user's stated facts, such as total training compute.

Each is a function that also reports its inputs. Constants from the legal text come from the rule's file
(`with:`), never from this module. If an input is missing, the result is a range, which still decides a rule
when every value in it gives the same answer. 4E091 (model weights) and 3A090 (chips) are entries of the US
export control list. "Guidelines" are the European Commission's on general-purpose AI models.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from fractions import Fraction
from typing import Any, Final, cast

from mythos.regimes.facts import Facts, FactType
from mythos.regimes.scalar import text
from mythos.regimes.truth import ValueRange, missing_facts

RuleParameters = Mapping[str, Any]
ZERO: Final = Fraction(0)
STAGES: Final = ("ops_pretrain", "ops_rl_and_finetune")
TRAINING: Final = ("ops", *STAGES, "flop")
CLUSTER: Final = ("cluster_us", "cluster_gbps", "cluster_ops_s")
_GENERATOR: Final = ("synth_share", "synth_published", "gen_ops", "gen_train_ops", "gen_published")
_DERIVATIVE: Final = ("base_published", "base_ops", "mod_ops")


@dataclass(frozen=True, slots=True)
class DerivedFact:
    """A derived fact: its type, the facts it reads, its function, the parameters its rule must give."""

    type: str
    reads: tuple[str, ...]
    function: Callable[[Facts, RuleParameters], ValueRange]
    parameters: tuple[str, ...] = ()


def operations(facts: Facts, _: RuleParameters) -> ValueRange:
    """Total training operations: as stated, else the sum of the stages.

    If a stage is missing, or the stated FLOP exceed the sum, the larger of the two is only a lower bound.
    """
    total = facts.number("ops")
    if total is not None:
        return ValueRange.of(total)

    known_stages = [name for name in STAGES if facts[name].known]
    stages_total = sum((_lower_bound(facts[name]) for name in known_stages), ZERO)
    terms = [(name, str(facts[name])) for name in known_stages]

    flop = facts.number("flop")
    at_least = max(stages_total, flop or ZERO)
    if len(known_stages) == len(STAGES) and stages_total == at_least:
        return ValueRange.of(stages_total, *terms)

    if flop is not None:
        terms.append(("flop", text(flop)))
    return ValueRange(low=at_least, needs=frozenset({"ops"}), terms=tuple(terms), stated=bool(terms))


def operations_with_base(facts: Facts, parameters: RuleParameters) -> ValueRange:
    """Training operations, as a range: it is unsettled whether the base model's operations count.

    The base model may be another developer's. If no training is stated, `mod_ops` (what was spent on
    modifying the base) stands for it.
    """
    training = operations(facts, parameters)
    added = facts.number("mod_ops")
    if not training.stated and added is not None:
        training = ValueRange.of(added, ("mod_ops", text(added)))

    base = facts.number("base_ops")
    if not base:
        return training

    return replace(
        training,
        high=None if training.high is None else cast("Fraction", training.high) + base,
        review=("whether the operations of the base count is open",),
        terms=(("own training", str(training)), ("base_ops", text(base))),
        stated=True,
    )


def floating_operations(facts: Facts, parameters: RuleParameters) -> ValueRange:
    """FLOP of training. Integer-only training needs a review, because rules that count FLOP ignore it.

    If no FLOP are stated, they lie between zero and the total of operations.
    """
    flop = facts.number("flop")
    total = operations(facts, parameters)

    if facts.flag("int_ops_only"):
        upper_bound = total.high if total.known else flop
        return ValueRange(
            low=ZERO,
            high=upper_bound,
            needs=frozenset({"ops"} if upper_bound is None else ()),
            review=("the text counts FLOP and does not address integer arithmetic",),
            terms=(("int_ops_only", "true"), ("integer operations", text(upper_bound) or "unknown")),
        )

    if flop is not None:
        return ValueRange.of(flop)
    return replace(total, low=ZERO, needs=frozenset({"flop"}))


def cumulative_flop(facts: Facts, parameters: RuleParameters) -> ValueRange:
    """FLOP, and the forward passes that generated synthetic data unless it is public (Guidelines A.1).

    If nothing is stated about synthetic data, none is assumed.
    """
    training = floating_operations(facts, parameters)
    share = facts.number("synth_share")
    if share == 0 or facts.flag("synth_published"):
        return training
    if not _states_any(facts, ("gen_ops", "synth_published", "synth_share")):
        return training

    generation = _unless_published(facts, "gen_ops", "synth_published")
    return _add_to_training(training, generation)


def operations_with_synthetic(facts: Facts, parameters: RuleParameters) -> ValueRange:
    """Operations as 4E091 counts them: training, a derivative's base model, and making synthetic data.

    15 CFR 774 Supp. 1, 4E091, Technical Notes 2 and 3. `over` is the share above which synthetic data counts.
    The generator is the model that made that data. If any fact about it is stated but the share is unknown,
    the upper bound includes all its operations.
    """
    training = _operations_of_derivative(facts, parameters)
    if not _states_any(facts, _GENERATOR) or facts.flag("synth_published"):
        return training

    share = facts.number("synth_share")
    if share is not None and share <= parameters["over"]:
        return training

    additions = [_unless_published(facts, "gen_ops", "synth_published")]
    if not facts.flag("gen_published"):
        additions.append(_unless_published(facts, "gen_train_ops", "synth_published", "gen_published"))
    total = _add_to_training(training, *additions)

    if share is None:
        return replace(total, low=training.low, needs=total.needs | {"synth_share"})
    return total


def _operations_of_derivative(facts: Facts, parameters: RuleParameters) -> ValueRange:
    """Total training operations; if those are not stated, a base model's plus what was added to it."""
    total = operations(facts, parameters)
    if total.known:
        return total

    base = facts.number("base_ops")
    added = facts.number("mod_ops")
    if base is None or added is None:
        return total

    if base + added < _lower_bound(total):  # other facts show that these two are not everything
        return total
    return ValueRange.of(base + added, ("base_ops", text(base)), ("mod_ops", text(added)))


def _add_to_training(training: ValueRange, *additions: ValueRange) -> ValueRange:
    """Add the ranges, and list every summand for the trace."""
    summands = (training, *additions)
    low = sum(map(_lower_bound, summands), ZERO)

    upper_bounds = [summand.high for summand in summands]
    high = None if None in upper_bounds else sum(cast("list[Fraction]", upper_bounds), ZERO)

    terms = [("own training", str(training))]
    for addition in additions:
        terms += addition.terms

    return ValueRange(low, high, missing_facts(summands), training.review, tuple(terms))


def _unless_published(facts: Facts, amount_fact: str, *publication_facts: str) -> ValueRange:
    """Operations that count only if unpublished. While that is unknown, the range starts at zero."""
    amount = facts[amount_fact]
    is_unpublished = all(facts.flag(name) is False for name in publication_facts)
    low = amount.low if is_unpublished and amount.known else ZERO

    needs = missing_facts(facts[name] for name in (amount_fact, *publication_facts))
    return ValueRange(low, amount.high, needs, terms=((amount_fact, str(amount)),))


def _states_any(facts: Facts, names: tuple[str, ...]) -> bool:
    return any(name in facts.values for name in names)


def derivative_limit(facts: Facts, parameters: RuleParameters) -> ValueRange:
    """Operations a derivative of a published model may add: a floor, or a share of the base's if higher."""
    floor = parameters["floor"]
    floor_term = ("floor", text(floor))

    base = facts.number("base_ops")
    if base is None:
        return ValueRange(low=floor, needs=frozenset({"base_ops"}), terms=(floor_term,))

    share_of_base = parameters["share"] * base
    share_term = (f"{text(parameters['share'])} of base_ops", text(share_of_base))
    return ValueRange.of(max(floor, share_of_base), floor_term, share_term)


def derivative_of_published(facts: Facts, _: RuleParameters) -> ValueRange:
    """Whether the base weights are published; required once any fact about a derivative is stated."""
    return replace(facts["base_published"], stated=_states_any(facts, _DERIVATIVE))


def original_share(facts: Facts, parameters: RuleParameters) -> ValueRange:
    """A share of the original model's FLOP (Guidelines s.3.2).

    If those are unknown, it is a share of the threshold for systemic-risk models or for other models.
    """
    share = parameters["share"]
    original_flop = facts.number("base_flop")
    if original_flop is not None:
        return ValueRange.of(share * original_flop, ("base_flop", text(original_flop)))

    has_systemic_risk = facts.flag("base_is_sr")
    if has_systemic_risk is None:
        needs = frozenset({"base_flop", "base_is_sr"})
        return ValueRange(low=share * parameters["other"], high=share * parameters["systemic"], needs=needs)

    threshold = parameters["systemic"] if has_systemic_risk else parameters["other"]
    return ValueRange.of(share * threshold, ("base_flop", "unknown"), ("base_is_sr", text(has_systemic_risk)))


def total_processing_performance(facts: Facts, _: RuleParameters) -> ValueRange:
    """TPP = TOPS x bit length, where a multiply-accumulate counts as two (3A090 Technical Notes 1-3)."""
    tops = facts["tops"]
    bits = facts["bits"]
    if not (tops.known and bits.known):
        return ValueRange(low=ZERO, needs=tops.needs | bits.needs, stated=tops.known or bits.known)

    performance = _lower_bound(tops) * _lower_bound(bits)
    return ValueRange.of(performance, ("tops", str(tops)), ("bits", str(bits)))


def performance_density(facts: Facts, parameters: RuleParameters) -> ValueRange:
    """TPP divided by the applicable die area in mm² (3A090 Tech. Note 4)."""
    return _per_area(total_processing_performance(facts, parameters), facts, "die_mm2")


def memory_bandwidth_density(facts: Facts, _: RuleParameters) -> ValueRange:
    """GB/s for each mm² of the package or stack (3A090.c Tech. Note)."""
    bandwidth = facts["hbm_gb_s"]
    return _per_area(bandwidth.made_of(("hbm_gb_s", str(bandwidth))), facts, "hbm_mm2")


def _per_area(amount: ValueRange, facts: Facts, area_fact: str) -> ValueRange:
    """Divide an amount by an area. If either is unknown, or the area is zero, the result is unknown."""
    area = facts.number(area_fact)
    if amount.known and area:
        return ValueRange.of(_lower_bound(amount) / area, *amount.terms, (area_fact, text(area)))

    needs = amount.needs if area else amount.needs | {area_fact}
    return ValueRange(low=ZERO, needs=needs, stated=amount.stated or area is not None)


def _lower_bound(amount: ValueRange) -> Fraction:
    """Return the lower bound of a number, which is its value if that is known."""
    return cast("Fraction", amount.low)


def headquartered_in(facts: Facts, parameters: RuleParameters) -> ValueRange:
    """Whether the recipient's ultimate parent is in Macau or Country Group D:5 (under a US arms embargo).

    A stated yes or no decides. Without that, the parent's country is looked up in the rule's list.
    """
    country = facts["recipient_hq"]
    if facts.flag("recipient_hq_d5") is not None or not country.known:
        return facts["recipient_hq_d5"]

    return ValueRange.of(country.low in parameters["countries"], ("recipient_hq", str(country)))


def data_destination(facts: Facts, parameters: RuleParameters) -> ValueRange:
    """The country that receives personal data which leaves `home`.

    On an API leg the prompts go from the customer to the hub, so this is the hub's country. If the hub is
    itself in a `home` country, the data can leave only in the answers, so it is the customer's country.
    """
    is_api = facts.values.get("transfer") == "api"
    is_hub_abroad = facts.values.get("origin") not in parameters["home"]
    receiving_end = "origin" if is_api and is_hub_abroad else "dest"

    country = facts[receiving_end]
    return country.made_of((receiving_end, str(country)))


def crosses_border(facts: Facts, _: RuleParameters) -> ValueRange:
    """Whether a leg ends in another country than the one in which it begins."""
    origin = facts["origin"]
    destination = facts["dest"]
    if not (origin.known and destination.known):
        return ValueRange.unknown(*origin.needs, *destination.needs)

    return ValueRange.of(origin.low != destination.low, ("origin", str(origin)), ("dest", str(destination)))


def primarily_biological(facts: Facts, _: RuleParameters) -> ValueRange:
    """Whether training used primarily biological sequence data; E.O. 14110 leaves "primarily" open.

    A stated answer decides. Without one, a share of 0 or 1 does, and any other share goes to a lawyer.
    """
    share = facts["bio_share"]
    if facts.flag("primarily_bio") is not None or not share.known:
        return facts["primarily_bio"]

    terms = (("bio_share", str(share)),)
    if share.low in {0, 1}:
        return ValueRange.of(share.low == 1, *terms)
    return ValueRange(review=('the text does not define "primarily"',), terms=terms)


def subject_of_question(facts: Facts, _: RuleParameters) -> ValueRange:
    """Whether the stated facts describe a `model`, a computing `cluster` or `both`."""
    if not _states_any(facts, CLUSTER):
        return ValueRange.of("model")
    return ValueRange.of("both" if _states_any(facts, TRAINING) else "cluster")


DERIVED: Final[Mapping[str, DerivedFact]] = {
    "operations": DerivedFact("number", TRAINING, operations),
    "operations_with_base": DerivedFact("number", (*TRAINING, "base_ops", "mod_ops"), operations_with_base),
    "floating_operations": DerivedFact("number", (*TRAINING, "int_ops_only"), floating_operations),
    "cumulative_flop": DerivedFact(
        "number", (*TRAINING, "int_ops_only", "synth_share", "synth_published", "gen_ops"), cumulative_flop
    ),
    "operations_with_synthetic": DerivedFact(
        "number", (*TRAINING, "base_ops", "mod_ops", *_GENERATOR), operations_with_synthetic, ("over",)
    ),
    "derivative_of_published": DerivedFact("boolean", _DERIVATIVE, derivative_of_published),
    "derivative_limit": DerivedFact("number", ("base_ops",), derivative_limit, ("floor", "share")),
    "original_share": DerivedFact(
        "number", ("base_flop", "base_is_sr"), original_share, ("share", "systemic", "other")
    ),
    "total_processing_performance": DerivedFact("number", ("tops", "bits"), total_processing_performance),
    "performance_density": DerivedFact("number", ("tops", "bits", "die_mm2"), performance_density),
    "memory_bandwidth_density": DerivedFact("number", ("hbm_gb_s", "hbm_mm2"), memory_bandwidth_density),
    "headquartered_in": DerivedFact(
        "boolean", ("recipient_hq_d5", "recipient_hq"), headquartered_in, ("countries",)
    ),
    "data_destination": DerivedFact("country", ("transfer", "origin", "dest"), data_destination, ("home",)),
    "crosses_border": DerivedFact("boolean", ("origin", "dest"), crosses_border),
    "primarily_biological": DerivedFact("boolean", ("primarily_bio", "bio_share"), primarily_biological),
    "subject_of_question": DerivedFact("text", (*TRAINING, *CLUSTER), subject_of_question),
}


def inputs_of(fact: str) -> tuple[str, ...]:
    """Name the stated facts behind a fact: those from which it is derived, or else the fact itself."""
    return DERIVED[fact].reads if fact in DERIVED else (fact,)


def type_of(fact: str, vocabulary: Mapping[str, FactType]) -> FactType:
    """Return the type of a fact of the vocabulary, or of a derived one."""
    if fact in vocabulary:
        return vocabulary[fact]
    return FactType(cast("Any", DERIVED[fact].type), fact)
