"""Which countries and hubs the map of a dossier draws, and where."""

from xml.etree import ElementTree

from tests.dossier.unsigned import Verified

from mythos.dossier.passport import granted_requests
from mythos.dossier.route_map import draw


def legs(route):
    return [dict(zip(("from", "to", "act"), leg.split(":"), strict=True)) for leg in route.split()]


def labels(log, style):
    """The English text and the position of each label of a style."""
    passport = log.passport()
    picture = ElementTree.fromstring(draw(passport.reach, granted_requests(passport), None))
    texts = picture.iterfind(f".//{{*}}text[@class='{style}']")
    return {next(text.itertext()): (int(text.get("x")), int(text.get("y"))) for text in texts}


def test_each_country_stands_beside_its_hubs_and_a_long_name_is_cut_by_its_width():
    log = Verified()
    log.grant(legs=legs("US:SG:transfer"), place={"organisation": "会" * 17})
    log.grant(legs=legs("US:JP:transfer"), place={"organisation": "社" * 18})

    hubs = labels(log, "strong")
    assert sorted(hubs, key=hubs.get) == ["社" * 17 + "…", "会" * 17]

    japan, america, singapore = map(labels(log, "country mid").get, ("Japan", "United States", "Singapore"))
    assert america[0] < japan[0] == singapore[0]
    assert japan[1] < america[1] == (japan[1] + singapore[1]) / 2
