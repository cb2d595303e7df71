"""Complete the route of a grant. A grant always moves weights, even if the typed route names only answers."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from mythos.regimes.determine import Leg
from mythos.regimes.pack import Pack, restricted_countries, stated_flag


def with_arrivals(route: Sequence[Leg], facts: Mapping[str, object], pack: Pack) -> tuple[Leg, ...]:
    """Return the route, preceded by any leg that is missing to bring the weights to a possible hub's country.

    A grant is refused if the trust root puts its hub in another country, so the real one is among them.
    Unless weights arrive there from abroad already, a new leg starts at the first foreign origin: a sender on
    the route, or else the US for a US developer. Without such an origin, a country that gets no weights gets
    a leg within itself, or one with an empty (unknown) origin if that country is restricted.
    """
    transfers = [leg for leg in route if leg.act == "weights"]
    origins = [leg.from_ for leg in transfers]
    if stated_flag(facts, "us_developer", pack):
        origins.append("US")

    arrivals: list[Leg] = []
    for country in _possible_hub_countries(route):
        senders = {leg.from_ for leg in transfers if leg.to == country}
        if senders - {country}:
            continue

        foreign_origins = [origin for origin in origins if origin != country]
        if foreign_origins:
            arrivals.append(Leg(foreign_origins[0], country, "weights"))
        elif not senders:
            # The weights are taken to be at home, but in a restricted country the owner has to say so.
            origin = "" if country in restricted_countries(pack) else country
            arrivals.append(Leg(origin, country, "weights"))

    return (*arrivals, *route)


def _possible_hub_countries(route: Sequence[Leg]) -> list[str]:
    """List where a route delivers something; if it has only answers, where those come from."""
    countries = [leg.to for leg in route if leg.act != "api"]
    if not countries:
        countries = [leg.from_ for leg in route]

    return list(dict.fromkeys(countries))
