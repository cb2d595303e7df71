"""The periods of a site's report, and what the report makes of its hubs' usage."""

import contextlib
from datetime import date
from types import SimpleNamespace

import pytest

from mythos.access.served import Use
from mythos.errors import ClockError, InputError, NotTrustedError
from mythos.home.layout import Home
from mythos.operations import site_report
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


def test_the_default_period_is_thirty_days_with_today():
    assert Period.of(None, NOW) == Period("the last 30 days", date(2026, 12, 12), date(2027, 1, 11))


@pytest.mark.parametrize(
    ("now", "due"),
    [("2027-01-01T00:59:59Z", ["2026-11"]), ("2027-01-01T01:00:00Z", ["2026-12", "2026-11"])],
)
def test_a_month_is_due_an_hour_after_its_end_with_those_since_the_rule_began(now, due):
    assert [month.name for month in Period.months_due(Instant.parse(now))] == due


def test_a_statement_needs_the_witnesses_time_and_the_role():
    end = DECEMBER.times[1]
    trust = SimpleNamespace(may=lambda keys, act: (keys, act) == (["host"], "served"))
    site_report._check_may_state(SimpleNamespace(fresh=end, trust=trust), "host", DECEMBER, end)

    with pytest.raises(ClockError):
        site_report._check_may_state(SimpleNamespace(fresh=end.plus(-1), trust=trust), "host", DECEMBER, end)
    with pytest.raises(NotTrustedError):
        site_report._check_may_state(SimpleNamespace(fresh=end, trust=trust), "other", DECEMBER, end)


@pytest.fixture
def site(tmp_path, monkeypatch):
    """Make a site with a hub for each list of (day, tenant, seconds)."""

    def make(*hubs, keys=(), last=NOW):
        def database(path):
            rows = [(Instant.parse(f"{day}T00:00:00Z"), *rest) for day, *rest in hubs[int(path.stem)]]

            def uses(since, until):
                within = [row for row in rows if since <= row[0] < until]
                return [
                    Use(at.micros // 86_400_000_000, tenant, 1, seconds) for at, tenant, seconds in within
                ]

            hub = SimpleNamespace(
                uses=uses, tenants=lambda: dict(keys), missing=lambda *_: [], last=lambda: last
            )
            return contextlib.nullcontext(hub)

        monkeypatch.setattr(site_report, "UsageDatabase", database)
        names = [f"{number}.db" for number in range(len(hubs))]
        for name in names:
            (tmp_path / name).touch()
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


def test_tenants_with_usage_or_an_open_key_are_flagged_if_their_owner_is_unknown(site):
    files = site([("2026-12-19", "late", 1), ("2026-12-19", "jp", 9)], keys={"studio": True, "gone": False})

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
    assert bool(site([], last=NOW.plus(seconds)).look(DECEMBER, NOW).ahead) == is_ahead


@pytest.mark.parametrize(("countries", "logged"), [(["JP"], ["2026-12", "2026-12", "2026-11"]), ([], [])])
def test_a_hub_states_each_month_with_usage_once_and_retries_a_failure(
    tmp_path, monkeypatch, countries, logged
):
    attempts = []

    def state(_files, month, _now):
        attempts.append(month.name)
        if len(attempts) == 1:
            raise ClockError("late")

    judgement = SimpleNamespace(notices=[], refused={"cn"})
    usage = SimpleNamespace(found=judgement, tally=SimpleNamespace(countries=countries))
    monkeypatch.setattr(Instant, "now", lambda: NOW)
    monkeypatch.setattr(SiteFiles, "read", lambda *_: (SimpleNamespace(refuse_from=None), None))
    monkeypatch.setattr(SiteFiles, "look", lambda *_, **__: usage)
    monkeypatch.setattr(SiteFiles, "state", state)
    monitor = site_monitor(Home(tmp_path), "host", tmp_path / "site.yaml", None)

    (warnings, refused), *later = (monitor._look() for _ in range(4))

    assert attempts == logged
    assert ("statement" in warnings, refused) == (bool(countries), {"cn"})
    assert later == [({}, {"cn"})] * 3
