"""The memo, `access served` and placement read 15 CFR 744.23 and 744.24 alike."""

import json
import random
from datetime import date

import pytest
from click.testing import CliRunner

from mythos.access.owners import read_owners
from mythos.access.served import Use, count, judge, rule_on
from mythos.access.site import read_site
from mythos.cli import cli

from .test_deployment import DAY, MODEL, Deal, by_memo, by_placement, screened

OWNERS = read_owners(
    b"tenant,parent,headquarters,since,evidence,checked\n"
    b"clinic,Clinic,JP,,register,2026-11-02\n"
    b"games,Games,CN,,register,2026-11-02\n"
    b"shop,Shop,CN,,register,2026-11-02\n",
    today=DAY,
)


def test_what_a_site_measures_gives_the_memo_and_the_plan_its_verdict(tmp_path):
    rng = random.Random(744)
    day = (DAY - date(1970, 1, 1)).days
    seen = set()

    for _ in range(24):
        devices = [{"device": "nvidia-h100-sxm", "count": rng.choice([64, 758, 759, 2500])}]
        settings = {"name": "s", "owners": "o", "devices": devices}
        if rng.random() < 0.2:
            settings["api"] = {"counts": False, "source": "counsel"}
        site = read_site(json.dumps(settings).encode())
        uses = [Use(day, tenant, 1, rng.choice([1, 40, 100])) for tenant in ("clinic", "games", "shop")]
        needs_licence = judge(site, rule_on(DAY), count(uses, OWNERS), []).serves

        deal = Deal(customer=screened("JP") | {"recipient_hq": "CN"}, tpp=site.own_tpp, serves=needs_licence)
        expected = "needs_review" if needs_licence else "clear"
        assert (by_memo(deal, tmp_path), by_placement(deal, tmp_path)) == (expected, expected), (site, uses)
        seen.add((site.own_tpp > rule_on(DAY).line, needs_licence))

    assert len(seen) == 4


def plan(folder, games, **stated):
    """Place one site that serves clinics and a Chinese-owned customer, and return the report."""
    party = {"end_use": "civil", "recipient_listed": False, "listed_owner_share": 0}
    server = {"device": "nvidia-h100-sxm", "chips": 8, "kw": 10, "tokens_per_second": 1000, "cost_per_day": 1}
    document = {
        "sites": "sites.csv",
        "demand": "demand.csv",
        "weights_from": "US",
        "servers": {"h100": server},
    }
    document["unserved_cost_per_million_tokens"] = 100
    document["facts"] = MODEL | party | {"recipient_controlled_d5": False} | stated

    (folder / "plan.yaml").write_text(json.dumps(document))
    (folder / "sites.csv").write_text("site,country,operator_hq,power_mw,price_per_kwh\nOsaka,JP,JP,3,0.1\n")
    (folder / "demand.csv").write_text(
        f"region,country,customer_hq,tokens_per_second\nClinics,JP,JP,4000\nGames,JP,CN,{games}\n"
    )

    argv = ["place", str(folder / "plan.yaml"), "--on", str(DAY), "--no-what-if", "--json"]
    result = json.loads(CliRunner().invoke(cli, argv, catch_exceptions=False).stdout)
    return result["served_share"], " ".join(result["notes"])


def test_a_plan_follows_the_stated_fact_and_says_what_it_assumed_or_cannot_keep(tmp_path):
    served, notes = plan(tmp_path, 1000)
    assert served == pytest.approx(0.8)
    assert "Assumed that customers in Games may get more" in notes

    served, notes = plan(tmp_path, 1000, serves_d5=False)
    assert served == pytest.approx(1)
    assert "serves_d5" not in notes

    _, notes = plan(tmp_path, 5000, serves_d5=False)
    assert "more of Osaka than serves_d5: false allows" in notes
