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
from mythos.regimes.pack import Pack, restricted_countries, stated_flag
from mythos.regimes.parsing import read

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
        facts: dict[str, object] = {**self._site_facts, "foreign_third_party": False}
        if not origin:
            facts["origin"] = None

        return Leg(origin, self.country, "weights", facts)

    def chips(self, origin: str) -> Leg:
        """The leg that brings the chips to the operator. No customer's data travels on it."""
        return Leg(origin, self.country, "hardware", {**self._site_facts, "foreign_third_party": False})

    def answers(self, customer: Customer) -> Leg:
        """The leg on which a customer sends prompts and gets answers, with its facts, not the operator's."""
        facts = {**without_party(self._site_facts), **_without_route(customer.facts)}
        # A customer that names its headquarters has not refused to say who owns it.
        if _names_headquarters(facts):
            facts.setdefault("owner_refused", False)

        return self._leg_of_answers(customer.country or self.country, facts, customer.unknown)

    def own_serving(self) -> Leg:
        """The leg of a hub whose customers are not known: it serves its operator, in its own country.

        While the site's size (`site_tpp`) is not given, the operator's facts answer two questions about
        customers: naming its headquarters means that nobody hides an owner (`owner_refused`), and having no
        tie to a restricted country means that no restricted party is served (`serves_d5`). With a size,
        neither is presumed.
        """
        facts = dict(self._site_facts)
        if "site_tpp" not in facts:
            if _names_headquarters(facts):
                facts.setdefault("owner_refused", False)
            if is_restricted(facts, self.pack) is False:
                facts.setdefault("serves_d5", False)

        return self._leg_of_answers(self.country, facts)

    def answers_to_strangers(self, country: str) -> Leg:
        """A leg to customers whom nobody described. The operator's facts can stop it, but never clear it."""
        facts = dict(self._site_facts)
        # The leg stays open until the customers are described, so it need not ask too whether they have
        # refused to name their owners.
        if _names_headquarters(facts):
            facts.setdefault("owner_refused", False)

        return self._leg_of_answers(country, facts, unknown=(CUSTOMERS,))

    @cached_property
    def derived(self) -> Stated:
        """Infer `serves_d5` (the site serves a restricted party), unless it is stated or cannot be known.

        A restricted operator makes it true. It is false only if there are customers, and they and the
        operator are all known to be unrestricted.
        """
        if "serves_d5" in self.facts:
            return {}

        is_operator_restricted = is_restricted(self.facts, self.pack)
        if is_operator_restricted:
            return {"serves_d5": True}

        customer_results = {is_restricted(customer.facts, self.pack) for customer in self.customers}
        if is_operator_restricted is False and customer_results == {False}:
            return {"serves_d5": False}
        return {}

    @cached_property
    def _site_facts(self) -> Stated:
        return {**self.derived, **_without_route(self.facts)}

    def _leg_of_answers(self, country: str, stated: Stated, unknown: tuple[str, ...] = ()) -> Leg:
        """Build a leg of answers from this site to a country, with the facts that follow from serving it.

        `unknown` names what is open about the customer. Each name counts as a missing fact on the leg.
        """
        facts = {**stated, "operator_hq": self._operator_hq()}

        # Serving a customer puts the model on that customer's market, whatever was true before.
        # The stated value is cleared, so that `presume` sets it to true and reports no contradiction.
        for name, trigger in self.pack.reach.items():
            if trigger.served and country in (trigger.asked_in or ()):
                facts[name] = None

        # For Japan's privacy act, a hub in another country is a third party abroad.
        touches_japan = "JP" in {self.country, country} or stated_flag(facts, "data_jp_personal", self.pack)
        if touches_japan and facts.get("foreign_third_party") is None:
            facts["foreign_third_party"] = self.country != "JP"

        return Leg(self.country, country, "api", facts, unknown=unknown)

    def _operator_hq(self) -> object:
        """The country that the operator belongs to; of several, a restricted one."""
        for name in ("operator_hq", "recipient_hq", "controlled_from"):
            country = self.facts.get(name)
            if country in restricted_countries(self.pack):
                return country

        return self.facts.get("operator_hq") or self.facts.get("recipient_hq")


def without_party(facts: Stated) -> dict[str, object]:
    """Keep the facts that describe no single party."""
    return {name: value for name, value in facts.items() if name not in PARTY_FACTS}


def about_party(facts: Stated) -> dict[str, object]:
    """Keep the facts that describe one party."""
    return {name: value for name, value in facts.items() if name in PARTY_FACTS}


def _names_headquarters(party: Stated) -> bool:
    return any(party.get(name) is not None for name in HEADQUARTERS)


def _without_route(facts: Stated) -> dict[str, object]:
    return {name: value for name, value in facts.items() if name not in ROUTE_FACTS}


def with_defaults(party: Stated, common: Stated) -> dict[str, object]:
    """Complete one party's facts with those that were stated for everybody.

    Headquarters and control can each be given as a country or as yes or no. A party's own answer in either
    form replaces the common answer in both.
    """
    replaced: set[str] = set()
    for both_forms in (HEADQUARTERS, CONTROL):
        if not both_forms.isdisjoint(party):
            replaced |= both_forms

    defaults = {name: value for name, value in common.items() if name not in replaced}
    return {**defaults, **party}


def is_restricted(party: Stated, pack: Pack) -> bool | None:
    """Whether a party is based in or controlled from Macau or Country Group D:5; None if unknown."""
    is_based_there = _has_restricted_tie(party, "recipient_hq", "recipient_hq_d5", pack)
    is_controlled_from_there = _has_restricted_tie(party, "controlled_from", "recipient_controlled_d5", pack)

    if is_based_there or is_controlled_from_there:
        return True
    if is_based_there is None or is_controlled_from_there is None:
        return None
    return False


def _has_restricted_tie(party: Stated, country_fact: str, flag_fact: str, pack: Pack) -> bool | None:
    """Read a tie to a restricted country, which is stated as a country or as yes or no; None if neither."""
    country = party.get(country_fact)
    if country in restricted_countries(pack) or stated_flag(party, flag_fact, pack):
        return True

    if country is None and party.get(flag_fact) is None:
        return None
    return False


def route_of(typed: Sequence[Leg], facts: Stated) -> tuple[Leg, ...]:
    """Return the legs that were typed; without any, the one leg that the facts describe, if they do."""
    if typed:
        return tuple(typed)

    if not all(facts.get(name) for name in ROUTE_FACTS):
        return ()
    return (Leg(str(facts["origin"]), str(facts["dest"]), str(facts["transfer"])),)


def route_legs(route: Sequence[Leg], stated: Stated, pack: Pack) -> tuple[Leg, ...]:
    """Give each leg of a route the facts of its recipient, with one leg of answers for each customer.

    The facts about a recipient describe the operator, and `customers` describes those who get answers. On a
    route that has nothing but answers, the recipient is the customer wherever `customers` describes none.
    A hub from which the route sends no answers gets a further leg, on which it serves its own operator.

    Raises:
        InputError: a fact is wrong, or a customer is in a country to which the route sends no answers.
    """
    facts = {name: value for name, value in stated.items() if name != CUSTOMERS}
    Facts.parse(facts, pack.vocabulary)  # refuses a wrong fact
    customers = customers_in(stated)
    _check_customers(customers, route, pack)

    if all(leg.act == "api" for leg in route):
        for country in _countries_without_customers(route, customers):
            customers.append(Customer("", country, about_party(facts)))
        facts = without_party(facts)

    # Nothing follows for the site from a list of customers that is incomplete.
    all_customers = () if _countries_without_customers(route, customers) else customers

    legs: list[Leg] = []
    for leg in route:
        site_country = leg.from_ if leg.act == "api" else leg.to
        legs += _legs_with_facts(leg, Deployment(site_country, facts, pack, all_customers), customers)

    for country in _hubs_without_answers(route):
        legs.append(Deployment(country, facts, pack).own_serving())

    return tuple(legs)


def _hubs_without_answers(route: Sequence[Leg]) -> list[str]:
    """List the countries in which a route puts a hub, but from which it has no leg of answers."""
    hubs = [leg.to for leg in route if leg.act == "weights"]
    if not hubs:  # a route on which nothing moves can be granted too, for a hub at its end
        hubs = [leg.to for leg in route if leg.act == "none"]

    serving = {leg.from_ for leg in route if leg.act == "api"}
    return [country for country in dict.fromkeys(hubs) if country not in serving]


def _countries_without_customers(route: Sequence[Leg], customers: Sequence[Customer]) -> list[str]:
    """List the countries to which a route sends answers, but in which no customer is described."""
    served = dict.fromkeys(leg.to for leg in route if leg.act == "api")
    described = {customer.country for customer in customers}
    return [country for country in served if country not in described]


def _legs_with_facts(leg: Leg, deployment: Deployment, customers: Sequence[Customer]) -> list[Leg]:
    """Attach the facts to a typed leg. A leg of answers becomes one leg for each customer at its end."""
    match leg.act:
        case "weights":
            return [deployment.weights(leg.from_)]
        case "hardware":
            return [deployment.chips(leg.from_)]
        case "api":
            served = [deployment.answers(customer) for customer in customers if customer.country == leg.to]
            return served or [deployment.answers_to_strangers(leg.to)]
        case _:
            return [replace(leg, facts=_without_route(deployment.facts))]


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
    """Refuse a customer whom the route does not serve, or about whom a fact is wrong."""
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
    route = route_of(typed, facts)
    if not route:
        return determine(facts, on, pack)

    legs = route_legs(route, facts, pack)
    return determine_route(legs, {}, on, pack)
