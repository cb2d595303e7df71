"""What the example case's training compute leads to: under a regulator's example rule, and under the law."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date
from importlib.resources import files
from typing import Final

from mythos.compute.figure import power
from mythos.console.case import DATA, Case
from mythos.regimes import Instrument, Pack, shipped
from mythos.regimes.conditions import comparisons, stops, ways_out
from mythos.regimes.largest_compute import TOTALS, CountedCompute
from mythos.regimes.own_rules import OwnRules
from mythos.texts import Phrase, phrase
from mythos.units import Flop
from mythos.wording.conditions import ConditionWords

_EXAMPLE: Final = "frontier.yaml"
_ORDER: Final = "US-EO14110-4.2"
_LICENCE: Final = "US-EAR-4E091"
_LICENCE_STATES: Final = {
    "compliance_pending": "law-pending",
    "applies_not_enforced": "law-unenforced",
    "not_in_force": "law-rescinded",
}


@dataclass(frozen=True, slots=True)
class Demands:
    """What the example rule asks of an ordinary request: nothing, if the model is below its threshold."""

    threshold: str
    conditions: list[Phrase]


def demands(case: Case, language: str) -> Demands:
    """Apply the manual's example rule to a request on default terms, as an approver's machine would."""
    example = files("mythos.regimes").joinpath("example", _EXAMPLE).read_bytes()
    rules = OwnRules.read(shipped(), [(_EXAMPLE, example)])

    operations = Flop.parse(case.operations)
    counted = CountedCompute(operations, operations, is_open=False)
    terms = {**DATA["terms"], "request.hub_country": case.site}
    [finding] = rules.judge(case.legs[:1], terms, lambda _counts: counted, case.on)

    words = ConditionWords(phrase("case", "regulator").text(language), "host")
    unmet = comparisons(ways_out(finding)[0]) if stops(finding) else ()
    return Demands(threshold_of(finding.instrument), [words.alone(comparison) for comparison in unmet])


def law_on(day: date, pack: Pack) -> Phrase:
    """Say in one sentence what the law of the United States did about compute and export on a day."""
    order = pack[_ORDER]
    licence = pack[_LICENCE]
    state = licence.at(day)

    if state is not None:
        return phrase("case", _LICENCE_STATES.get(state.state, "law-licence"), n=threshold_of(licence))
    if order.in_force(day):
        return phrase("case", "law-order", n=threshold_of(order))
    return phrase("case", "law-none")


def threshold_of(rule: Instrument) -> str:
    """Write a rule's highest threshold of training compute."""
    return power(int(max((leaf.value for _, leaf in rule.leaves() if leaf.fact in TOTALS), default=0)))
