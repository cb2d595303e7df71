"""A plan and its tables, with countries given by their codes, become a problem or name their mistake."""

import json
from dataclasses import replace

import pytest

from mythos.errors import InputError
from mythos.place import Licence, Region, Site, read_problem
from mythos.regimes import shipped

SERVER = {"chips": 4, "kw": 10, "tokens_per_second": 900, "cost_per_day": 7, "facts": {"tops": 50, "bits": 8}}
SITE = {"site": "Osaka", "country": "jp", "operator_hq": "US", "power_mw": 2, "price_per_kwh": 0.25}
REGION = {"region": "Korea", "country": "KR", "customer_hq": "SG", "tokens_per_second": 300}
HOURS = {str(hour): hour for hour in range(24)}


@pytest.fixture
def read(tmp_path):
    """Read a plan of one site and one region. A cell of None leaves its column out; a list is a table."""

    def with_changes(site=(), region=(), server=(), **changes):
        plan = {"weights_from": "GB", "unserved_cost_per_million_tokens": 3, "facts": {"weights": "open"}}
        plan |= {"servers": {"rack": SERVER | dict(server)}}
        plan |= {"sites": [SITE | dict(site)], "demand": [REGION | dict(region)]} | changes

        for name in plan.keys() & {"sites", "demand", "prices", "latency"}:
            header = [column for column, cell in plan[name][0].items() if cell is not None]
            rows = [header, *([str(row[column]) for column in header] for row in plan[name])]
            (tmp_path / f"{name}.csv").write_text("\n".join(map(",".join, rows)), encoding="utf-8")
            plan[name] = f"{name}.csv"

        (tmp_path / "plan.yaml").write_text(json.dumps(plan))
        return read_problem(tmp_path / "plan.yaml", shipped())

    return with_changes


def test_what_is_left_out_gets_the_default_of_the_manual(read):
    problem = read()
    [site] = problem.sites
    server = site.server

    plain = Site(name="Osaka", country="JP", operator_hq="US", server=server, power_mw=2, price_per_kwh=())
    assert site == replace(plain, price_per_kwh=(0.25,) * 24)
    assert problem.regions == (
        Region(name="Korea", country="KR", customer_hq="SG", tokens_per_second=(300,) * 24),
    )
    assert (server.tpp, server.kw, server.idle_kw, server.origin) == (1600, 10, 10, "US")
    assert (server.tokens_per_second, server.cost_per_day, server.facts["subject_to_ear"]) == (900, 7, True)
    assert (problem.weights_from, problem.facts, problem.supply) == ("GB", {"weights": "open"}, {})
    assert [note.partition(":")[0] for note in problem.notes] == ["No column other_tpp"]


def test_every_optional_column_and_field_reaches_the_problem(read):
    columns = {"pue": 1.5, "carbon_g_per_kwh": 400, "fixed_cost_per_day": 9, "max_servers": 0, "other_tpp": 6}
    columns |= {"not_linked": "opinion of May"}
    limits = {"carbon_price_per_tonne": 5, "max_carbon_tonnes_per_day": 8, "max_sites": 2, "currency": "EUR"}
    problem = read(
        site=columns | {"lat": -34, "lon": 135, "operator_hq": "", "recipient_listed": "no"},
        region={
            "max_latency_ms": 80,
            "in_country_only": "yes",
            "end_use": "civil",
            "listed_owner_share": 0.5,
        },
        server={"idle_kw": 0, "available": 0, "ships_from": "TW"},
        licences=[{"site": "OSAKA", "instrument": "KR:export_models", "reference": "opinion"}],
        **limits,
    )
    [site], [region] = problem.sites, problem.regions

    assert {name: getattr(site, name) for name in columns} == columns
    assert {name: getattr(problem, name) for name in limits} == limits
    assert (site.position, site.operator_hq, site.facts) == ((-34, 135), None, {"recipient_listed": False})
    assert (region.max_latency_ms, region.in_country_only) == (80, True)
    assert region.facts == {"end_use": "civil", "listed_owner_share": "0.5"}
    assert (site.server.idle_kw, site.server.origin, problem.supply) == (0, "TW", {"rack": 0})
    assert problem.licences == (Licence("Osaka", "KR:export_models", "opinion"),)
    assert problem.notes == ()


def test_a_servers_own_facts_replace_those_of_its_device(read):
    server = read(server={"device": "nvidia-h100-sxm", "facts": {"tops": 10, "bits": 4}}).sites[0].server
    assert server.tpp == 4 * 10 * 4


def test_kilowatts_and_prices_per_megawatt_hour_are_converted(read):
    [site] = read(site={"power_mw": None, "power_kw": 1500, "price_per_kwh": None, "USD/MWh": -20}).sites
    assert (site.power_mw, site.price_per_kwh[0]) == (1.5, -0.02)


def test_local_hours_are_moved_to_utc(read):
    [region] = read(region={"tokens_per_second": None, "utc_offset": 9} | HOURS).regions
    assert region.tokens_per_second == (*range(9, 24), *range(9))


def test_a_power_market_numbers_its_hours_from_one_and_may_list_other_sites(read):
    prices = [{"site": "osaka", "hour": hour, "USD/MWh": 1000 * hour} for hour in range(1, 25)]
    problem = read(prices=[*prices, prices[0] | {"site": "Paris"}])

    assert problem.sites[0].price_per_kwh == tuple(range(1, 25))
    assert any("Paris" in note for note in problem.notes)


@pytest.mark.parametrize("cells", [{"Korea": 25}, {"region": "korea", "latency_ms": 25}])
def test_round_trips_are_given_by_column_or_by_row(read, cells):
    assert read(latency=[{"site": "osaka"} | cells]).latency_ms == {("Osaka", "Korea"): 25}


def test_ignored_columns_and_empty_cells_are_noted(read):
    notes = read(site={"rent": 1, "other_tpp": "", "weights": "", "end_use": ""}).notes
    assert len(notes) == 3
    assert all(word in note for word, note in zip(("rent", "other_tpp", "weights"), notes, strict=True))


ROUTE = {"site": "Osaka", "region": "Korea", "latency_ms": 60}
FAR_APART = {"site": {"lat": 0, "lon": 0}, "region": {"lat": 0, "lon": 90}}


@pytest.mark.parametrize(
    ("changes", "mistake"),
    [
        ({"server": {"chips": 0}}, "above zero"),
        ({"site": {"pue": 0.9}}, "column pue"),
        ({"site": {"not_linked": "Yes"}}, "a reason"),
        ({"site": {"site_tpp": 1}}, "derives for each route"),
        ({"sites": [SITE, SITE | {"site": "OSAKA"}]}, "rows 2 and 3"),
        ({"max_carbon_tonnes_per_day": 0}, "carbon_g_per_kwh"),
        ({"facts": {"meti_infrom": True}}, "meti_inform"),
        ({"region": {"in_contry_only": "yes"}}, "expected in_country_only"),
        ({"region": {"tokens_per_second": -1}}, "column tokens_per_second"),
        ({"demand": [REGION | {"hour": h, "customer_hq": "CN" if h else "SG"} for h in range(24)]}, "as in row 2"),
        ({"latency": [ROUTE | {"latency_ms": 0}]}, "more than 0 ms"),
        ({"latency": [ROUTE]} | FAR_APART, "at least 66.1 ms"),
        ({"sites": [SITE | {"site": n} for n in range(71)], "demand": [REGION | {"region": n} for n in range(71)]}, "71 × 71"),
    ],
)  # fmt: skip
def test_a_mistake_in_a_plan_is_refused_with_its_place(read, changes, mistake):
    with pytest.raises(InputError, match=mistake):
        read(**changes)


@pytest.mark.parametrize(
    ("changes", "mistake"),
    [
        ({"site": {"not_linked": "No"}}, "a reason"),
        (
            {"servers": {"rack+": SERVER | {"chips": 8}, "rack": SERVER}, "site": {"server": "rack+"}},
            "told apart",
        ),
        ({"site": {"recipent_listed": "yes"}}, "expected recipient_listed"),
        ({"region": {"in_country_onyl": "yes"}}, "expected in_country_only"),
        ({"facts": {"dest": "US"}}, "derives for each route"),
        ({"facts": {"recipent_listed": True}}, "unknown fact"),
        ({"max_carbon_tonnes_per_day": 0}, "limits carbon|no column carbon"),
        ({"sites": [SITE, SITE | {"country": "CN"}]}, "same name"),
        ({"demand": [REGION | {"hour": h, "recipient_listed": h == 23} for h in range(24)]}, "as in row 2"),
        ({"latency": [{"site": "Osaka", "Korea": 0}]}, "more than 0 ms"),
        ({"latency": [ROUTE | {"latency_ms": 66}]} | FAR_APART, "light needs"),
    ],
)
def test_a_mistake_that_would_lift_a_restriction_is_refused(read, changes, mistake):
    with pytest.raises(InputError, match=mistake):
        read(**changes)


@pytest.mark.parametrize(
    ("changes", "mistake"),
    [
        ({"server": {"tokens_per_second": 0}}, "above zero"),
        ({"server": {"chips": 1.5}}, "whole number"),
        ({"server": {"kw": 10**12 + 1}}, "at most"),
        ({"server": {"cost_per_day": -1}}, "a number from 0"),
        ({"server": {"idle_kw": 10.5}}, "more than kw"),
        ({"server": {"facts": {"tops": 5}}}, "unknown device"),
        ({"server": {"ships_from": "Atlantis"}}, "ships_from is not a country"),
        ({"servers": {"a": SERVER, "b": SERVER}}, "no column server"),
        ({"site": {"server": "other"}}, "column server"),
        ({"site": {"operator_hq": None}}, "no column operator_hq"),
        ({"site": {"lat": 35}}, "longitude"),
        ({"carbon_price_per_tonne": 1}, "carbon_g_per_kwh"),
        ({"facts": {"weights": "ajar"}}, "facts: the fact weights"),
        ({"licences": [{"site": "Paris", "instrument": "KR:export_models", "reference": "x"}]}, "no site"),
        ({"region": HOURS | {"23": None}}, "no hour 23"),
        ({"region": HOURS | {"h5": 1}}, "25 values"),
        ({"latency": [ROUTE, ROUTE]}, "once for each site"),
        ({"latency": [ROUTE | {"region": "Mars"}]}, "column region"),
    ],
)
def test_a_value_that_is_missing_or_impossible_gets_no_default(read, changes, mistake):
    with pytest.raises(InputError, match=mistake):
        read(**changes)


def test_a_column_that_resembles_a_fact_is_ignored_if_the_fact_has_its_own(read):
    problem = read(site={"recipient_listed": "yes", "recipient_listed2": "no"})

    assert problem.sites[0].facts == {"recipient_listed": True}
    assert "recipient_listed2" in problem.notes[0]
