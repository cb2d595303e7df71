"""Complete the route of a grant. A grant always moves weights, even if the typed route names only answers."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from mythos.regimes.determine import Leg
from mythos.regimes.pack import Pack


def with_arrivals(route: Sequence[Leg], facts: Mapping[str, object], pack: Pack) -> tuple[Leg, ...]:
    """Add a leg of weights to each country in which the route allows a hub, unless one leads there already.

    A grant is refused if the trust root puts its hub anywhere else, so the hub's country is among them.
    """
    places = [leg.to for leg in route if leg.act != "api"] or [leg.from_ for leg in route]
    moved = [leg for leg in route if leg.act == "weights"]

    origins = [leg.from_ for leg in moved]
    if pack.vocabulary["us_developer"].parse(facts.get("us_developer"), "us_developer"):
        origins.append("US")

    arrivals: list[Leg] = []
    for place in dict.fromkeys(places):
        senders = {leg.from_ for leg in moved if leg.to == place}
        abroad = [origin for origin in origins if origin != place]
        if senders - {place}:
            continue

        if abroad:
            arrivals.append(Leg(abroad[0], place, "weights"))
        elif not senders:
            # The weights are taken to be at home, but in a restricted country the owner has to say so.
            is_restricted = place in pack.places["us-ear-d5-macau"].codes
            arrivals.append(Leg("" if is_restricted else place, place, "weights"))

    return (*arrivals, *route)
