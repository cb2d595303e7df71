"""Builds the legs of a deployment: a model, the operator of one site, and that site's customers.

Grants, memos and placement all take their legs from here, so that one leg has one verdict. A fact about a
party (`PARTY_FACTS`) reaches only the legs on which that party is the recipient. Every leg carries all of its
facts, so the legs are evaluated without further ones:

    determine_route(route_legs(read_route("US:JP:weights"), facts, pack), {}, on, pack)
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from functools import cached_property
from typing import Any, Final

from mythos.errors import InputError
from mythos.regimes.coverage import ROUTE_FACTS
from mythos.regimes.determine import Determination, Leg, determine, determine_route
from mythos.regimes.facts import Facts
from mythos.regimes.pack import Pack
from mythos.regimes.shape import read

Stated = Mapping[str, object]

HEADQUARTERS: Final = frozenset({"recipient_hq", "recipient_hq_d5"})
CONTROL: Final = frozenset({"controlled_from", "recipient_controlled_d5"})
PARTY_FACTS: Final = (HEADQUARTERS | CONTROL).union(
    ("recipient_listed", "foreign_user_list", "listed_owner_share", "end_use", "occupied_region"),
    ("recipient_foreign", "annex_a_entity", "jp_nonresident", "us_federal_customer"),
    ("ae_approved", "ae_approval_expires"),
)
"""The facts that describe one recipient, and say nothing about any other."""

CUSTOMERS: Final = "customers"
"""The key under which a file of facts describes customers."""


@dataclass(frozen=True, slots=True)
class Customer:
    """A customer, the country where it is served (None: the hub's), and what is stated about it.

    `unknown` names what else is open about it, as keys of the texts `law.facts`.
    """

    name: str
    country: str | None
    facts: Stated
    unknown: tuple[str, ...] = ()


@dataclass(frozen=True)
class Deployment:
    """One model at one site.

    Attributes:
        country: where the site is.
        facts: what is stated about the model, the site and its operator. Facts about a party describe the
            operator.
        customers: everybody whom the site serves, if that is known.
    """

    country: str
    facts: Stated
    pack: Pack = field(repr=False)
    customers: Sequence[Customer] = ()

    def weights(self, origin: str) -> Leg:
        """The leg that brings the weights to the operator. No customer's data travels on it.

        `origin` is empty if nobody has said where they come from.
        """
        unknown = {} if origin else {"origin": None}
        return Leg(origin, self.country, "weights", {**self._stated, "foreign_third_party": False, **unknown})

    def chips(self, origin: str) -> Leg:
        """The leg that brings the chips to the operator. No customer's data travels on it."""
        return Leg(origin, self.country, "hardware", {**self._stated, "foreign_third_party": False})

    def answers(self, customer: Customer) -> Leg:
        """The leg on which a customer sends prompts and gets answers."""
        facts = {**without_party(self._stated), **_without_route(customer.facts)}
        return self._serving(customer.country or self.country, facts, customer.unknown)

    def own_serving(self) -> Leg:
        """The leg of a hub whose customers are not known: it serves its operator, in its own country.

        An operator without ties to a restricted country need not describe the site. Once the facts name the
        site's size, they also have to say whom it serves.
        """
        facts = dict(self._stated)
        if is_restricted(self.facts, self.pack) is False and "site_tpp" not in facts:
            facts.setdefault("serves_d5", False)

        return self._serving(self.country, facts)

    def answers_to_strangers(self, country: str) -> Leg:
        """A leg to customers whom nobody described. The operator's facts can stop it, but never clear it."""
        return self._serving(country, self._stated, (CUSTOMERS,))

    @cached_property
    def derived(self) -> Stated:
        """The facts about the site that follow from its operator and customers, and were not stated."""
        operator = is_restricted(self.facts, self.pack)
        customers = {is_restricted(customer.facts, self.pack) for customer in self.customers}

        derived: dict[str, object] = {}
        if operator:
            derived["serves_d5"] = True
        elif operator is False and customers == {False}:
            derived["serves_d5"] = False

        return {name: value for name, value in derived.items() if name not in self.facts}

    @cached_property
    def _stated(self) -> Stated:
        return {**self.derived, **_without_route(self.facts)}

    def _serving(self, country: str, stated: Stated, unknown: tuple[str, ...] = ()) -> Leg:
        facts = {**stated, "operator_hq": self._operator_hq()}
        if any(facts.get(name) is not None for name in HEADQUARTERS):
            facts.setdefault("owner_refused", False)

        # Serving a customer puts the model on that customer's market, whatever was true before.
        for name, trigger in self.pack.reach.items():
            if trigger.served and country in (trigger.asked_in or ()):
                facts[name] = None

        # For Japan's privacy act, a hub in another country is a third party abroad.
        touches_japan = "JP" in {self.country, country} or _flag(facts, "data_jp_personal", self.pack)
        if touches_japan and facts.get("foreign_third_party") is None:
            facts["foreign_third_party"] = self.country != "JP"

        return Leg(self.country, country, "api", facts, unknown=unknown)

    def _operator_hq(self) -> object:
        """The country that the operator belongs to; of several, a restricted one."""
        ties = [self.facts.get(name) for name in ("operator_hq", "recipient_hq", "controlled_from")]
        restricted = [country for country in ties if country in _restricted_countries(self.pack)]
        return restricted[0] if restricted else ties[0] or ties[1]


def without_party(facts: Stated) -> dict[str, object]:
    """Keep the facts that describe no single party."""
    return {name: value for name, value in facts.items() if name not in PARTY_FACTS}


def about_party(facts: Stated) -> dict[str, object]:
    """Keep the facts that describe one party."""
    return {name: value for name, value in facts.items() if name in PARTY_FACTS}


def _without_route(facts: Stated) -> dict[str, object]:
    return {name: value for name, value in facts.items() if name not in ROUTE_FACTS}


def with_defaults(own: Stated, common: Stated) -> dict[str, object]:
    """Complete one party's facts with those that were stated for everybody.

    Headquarters and control can each be given as a country or as yes or no. A party's own answer in either
    form replaces the common answer in both.
    """
    replaced = frozenset[str]().union(*(pair for pair in (HEADQUARTERS, CONTROL) if pair & own.keys()))
    return {**{name: value for name, value in common.items() if name not in replaced}, **own}


def is_restricted(party: Stated, pack: Pack) -> bool | None:
    """Whether a party is based in or controlled from Macau or Country Group D:5; None if unknown."""

    def tie(country: str, flag: str) -> bool | None:
        if party.get(country) in _restricted_countries(pack) or _flag(party, flag, pack):
            return True
        return None if party.get(country) is None and party.get(flag) is None else False

    ties = {tie("recipient_hq", "recipient_hq_d5"), tie("controlled_from", "recipient_controlled_d5")}
    if True in ties:
        return True
    return None if None in ties else False


def _restricted_countries(pack: Pack) -> tuple[str, ...]:
    return pack.places["us-ear-d5-macau"].codes


def _flag(facts: Stated, name: str, pack: Pack) -> bool:
    return pack.vocabulary[name].parse(facts.get(name), name) is True


def route_of(typed: Sequence[Leg], facts: Stated) -> tuple[Leg, ...]:
    """Return the legs that were typed; without any, the one leg that the facts describe, if they do."""
    ends = [str(facts.get(name) or "") for name in ROUTE_FACTS]
    return tuple(typed) or ((Leg(ends[0], ends[1], ends[2]),) if all(ends) else ())


def route_legs(route: Sequence[Leg], stated: Stated, pack: Pack) -> tuple[Leg, ...]:
    """Give each leg of a route the facts of its recipient, and add the serving that the weights are sent for.

    The facts about a recipient describe the operator, and `customers` describes those who get answers. On a
    route that has nothing but answers, the recipient is the customer wherever `customers` describes none.

    Raises:
        InputError: a fact is wrong, or a customer is in a country to which the route sends no answers.
    """
    facts = {name: value for name, value in stated.items() if name != CUSTOMERS}
    Facts.parse(facts, pack.vocabulary)
    customers = customers_in(stated)
    _check_customers(customers, route, pack)

    if all(leg.act == "api" for leg in route):
        described = {customer.country for customer in customers}
        countries = dict.fromkeys(leg.to for leg in route if leg.to not in described)
        customers += [Customer("", country, about_party(facts)) for country in countries]
        facts = without_party(facts)

    legs: list[Leg] = []
    for leg in route:
        legs += _legs_for(leg, facts, customers, _everybody(route, customers), pack)

    serving = {leg.from_ for leg in route if leg.act == "api"}
    return (
        *legs,
        *(Deployment(hub, facts, pack).own_serving() for hub in _hubs(route) if hub not in serving),
    )


def _hubs(route: Sequence[Leg]) -> list[str]:
    """List where the weights go. A route on which nothing moves can be granted too, for a hub at its end."""
    ends = [leg.to for leg in route if leg.act == "weights"] or [leg.to for leg in route if leg.act == "none"]
    return list(dict.fromkeys(ends))


def _everybody(route: Sequence[Leg], customers: Sequence[Customer]) -> Sequence[Customer]:
    """Return the customers if every leg of answers has some, and else none, since then they are not known."""
    described = {customer.country for customer in customers}
    return customers if all(leg.to in described for leg in route if leg.act == "api") else ()


def _legs_for(
    leg: Leg, facts: Stated, customers: Sequence[Customer], everybody: Sequence[Customer], pack: Pack
) -> list[Leg]:
    deployment = Deployment(leg.from_ if leg.act == "api" else leg.to, facts, pack, everybody)
    match leg.act:
        case "weights":
            return [deployment.weights(leg.from_)]
        case "hardware":
            return [deployment.chips(leg.from_)]
        case "api":
            served = [deployment.answers(customer) for customer in customers if customer.country == leg.to]
            return served or [deployment.answers_to_strangers(leg.to)]
        case _:
            return [replace(leg, facts=_without_route(facts))]


def customers_in(stated: Stated) -> list[Customer]:
    """List the customers that a file of facts describes.

    Raises:
        RegimeError: they are not a list of mappings.
    """
    customers: list[Customer] = []
    for entry in read(tuple[dict[str, Any], ...], stated.get(CUSTOMERS) or [], CUSTOMERS):
        facts = dict(entry)
        country = facts.pop("country", None)
        customers.append(Customer("", country, facts))
    return customers


def _check_customers(customers: Sequence[Customer], route: Sequence[Leg], pack: Pack) -> None:
    served = sorted({leg.to for leg in route if leg.act == "api"})
    for number, customer in enumerate(customers, 1):
        if customer.country not in served:
            raise InputError(
                f"the route sends no answers to the country of customer {number}",
                expected=f"country: {' or '.join(served)}" if served else "a leg of answers in the route",
                found=repr(customer.country)[:40],
                advice="Give each customer its country, and the route a leg such as JP:SG:api for each.",
            )
        Facts.parse(customer.facts, pack.vocabulary)


def determine_case(typed: Sequence[Leg], facts: Stated, on: date, pack: Pack) -> Determination:
    """Evaluate a file of facts on its route, or the facts alone if there is no route.

    Raises:
        InputError: as `route_legs`.
    """
    if route := route_of(typed, facts):
        return determine_route(route_legs(route, facts, pack), {}, on, pack)
    return determine(facts, on, pack)
