"""The periods of a site's report, and what the report makes of its hubs' usage."""

import asyncio
import contextlib
from datetime import date

import pytest
from tests.custody.parties import stage
from tests.estate import WEIGHTS

from mythos.errors import InputError
from mythos.evidence.predicates import Served
from mythos.home.layout import Home
from mythos.home.party import acts_of
from mythos.hub.storage.store import Store
from mythos.operations.serve.site import site_monitor
from mythos.operations.site_report import Period, SiteFiles
from mythos.units import Instant

NOW = Instant.parse("2027-01-10T12:00:00Z")
DECEMBER = Period("2026-12", date(2026, 12, 1), date(2027, 1, 1))
OWNERS = """tenant,parent,headquarters,since,evidence,checked
jp,Acme,JP,,register,2026-11-02
cn,Example Group,CN,,register,2026-11-02
sister,Example Group,CN,,register,2026-11-02
Studio,Films,JP,,register,2026-11-02
late,Newco,JP,2026-12-20,register,2026-12-20
"""


@pytest.mark.parametrize(
    ("now", "due"),
    [("2027-01-01T00:59:59Z", ["2026-11"]), ("2027-01-01T01:00:00Z", ["2026-12", "2026-11"])],
)
def test_a_month_is_due_an_hour_after_its_end_with_those_since_the_rule_began(now, due):
    assert [month.name for month in Period.months_due(Instant.parse(now))] == due


@pytest.fixture
def site(tmp_path):
    """Make a site with a hub for each list of (day, tenant, seconds)."""

    def make(*hubs):
        names = [f"{number}.db" for number in range(len(hubs))]
        for name, rows in zip(names, hubs, strict=True):
            with contextlib.closing(Store(tmp_path / name)) as store:
                for day, tenant, seconds in rows:
                    hour = Instant.parse(f"{day}T00:00:00Z").micros // 3_600_000_000
                    store.use([(hour, "model", str(WEIGHTS), tenant, 1, 1, 0, seconds)])

        (tmp_path / "o.csv").write_text(OWNERS)
        devices = "devices: [{device: nvidia-h100-sxm, count: 800}]\nrefuse_from: 0.49"
        (tmp_path / "site.yaml").write_text(f"name: s\nowners: o.csv\n{devices}\nhubs: {names * 2}\n")
        return SiteFiles(Home(tmp_path / "home"), "host", tmp_path / "site.yaml")

    return make


def test_every_hub_is_counted_once_and_only_within_the_period(site):
    first = [("2026-11-30", "cn", 9), ("2026-12-01", "jp", 3)]
    second = [("2026-12-31", "cn", 1), ("2027-01-01", "cn", 9)]

    review = site(first, second).look(DECEMBER, NOW)

    assert review.document(NOW)["mainUser"] == {"country": "JP", "percent": "75.0"}
    assert review.uncontrolled == 2
    assert [review.document(DECEMBER.times[1].plus(shift))["over"] for shift in (-1, 0)] == [False, True]


def test_tenants_with_usage_or_an_open_key_are_flagged_if_their_owner_is_unknown(site, tmp_path):
    files = site([("2026-12-19", "late", 1), ("2026-12-19", "jp", 9)])
    with contextlib.closing(Store(tmp_path / "0.db")) as store:
        store.add_key("studio", "use", NOW)
        store.add_key("monitor", "metrics", NOW)

    review = files.look(DECEMBER, NOW)

    assert [flag[:2] for flag in review.flags] == [("late", "owner_gap"), ("studio", "no_owner")]
    assert (review.strangers, review.misspelt) == (("Studio", "cn", "sister"), True)
    assert review.document(NOW)["facts"]["owner_refused"]
    with pytest.raises(InputError, match="no flag"):
        files.open_case("jp", "checked", NOW, "2026-12")


@pytest.mark.parametrize(
    ("day", "tenant", "state"),
    [("2026-10-20", "cn", "compliance_pending"), ("2026-10-19", "cn", "in_force"),
     ("2026-11-19", "cn", "in_force"), ("2026-11-18", "jp", "in_force")],
)  # fmt: skip
def test_grace_is_for_a_site_that_served_a_listed_company_in_the_30_days_before(site, day, tenant, state):
    assert site([(day, tenant, 1), ("2026-11-01", "jp", 1)]).look(DECEMBER, NOW).rule.state == state


def test_a_refusal_extends_to_the_parents_other_tenants(site):
    files = site([("2026-12-05", "cn", 9), ("2026-12-05", "jp", 1)])

    assert files.look(DECEMBER, NOW).found.refused == {"cn", "sister"}


@pytest.mark.parametrize(("seconds", "is_ahead"), [(7200, False), (7201, True)])
def test_usage_more_than_two_hours_ahead_shows_a_wrong_clock(site, seconds, is_ahead):
    now = Instant.parse("2027-01-10T01:00:00Z").plus(-seconds)

    assert bool(site([("2027-01-10", "jp", 1)]).look(DECEMBER, now).ahead) == is_ahead


def test_a_hub_states_each_month_with_usage_once_and_retries_a_failure(site, caplog):
    path = site([("2026-12-05", "jp", 1)]).path
    with stage() as staged:
        estate = staged.estate()
        estate.now = NOW
        host = estate.party("host")
        monitor = site_monitor(host.home, "host", path, host.log)

        for is_away in (True, False, False, False):
            estate.network.away = is_away
            asyncio.run(monitor.once())

        logged = [act.statement() for act in acts_of(host.home, host.log)]

    assert "could not log who the site served in 2026-12" in caplog.text
    assert [Served.of(act).from_ for act in logged if act.act == Served.NAME] == [DECEMBER.times[0]]
