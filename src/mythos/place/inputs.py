"""Read a placement plan (YAML) and its tables of sites, demand, prices and latencies into a `Problem`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from difflib import get_close_matches
from pathlib import Path
from typing import Any, Final, Literal

from mythos._base import strict_yaml
from mythos._base.records import Reader, exactly, misread
from mythos.access.site import accelerators
from mythos.errors import InputError
from mythos.place.countries import country_code
from mythos.place.law import ROUTE_FACTS
from mythos.place.problem import Licence, Position, Problem, Region, Server, Site, least_round_trip_ms
from mythos.place.tables import Row, Table, hour_of, read_table
from mythos.regimes import Pack
from mythos.regimes.coverage import SUBJECTS
from mythos.regimes.facts import Facts, plain
from mythos.regimes.scalar import number

HOURS: Final = 24
MAX_ROUTES: Final = 5_000
"""The limit on the number of sites times the number of regions."""
_LARGEST: Final = 10**12
_COLUMN_ALIASES: Final = {
    "site": "sitename datacenter datacentre 拠点 拠点名",
    "country": "countrycode 国",
    "latitude": "lat 緯度",
    "longitude": "lon lng long 経度",
    "power_mw": "mw capacitymw 電力mw",
    "carbon_g_per_kwh": "carbongkwh gco2kwh gco2ekwh carbongco2kwh carbongco2ekwh",
    "region": "regionname market 地域",
    "tokens_per_second": "tokenss tokenssec",
    "hour": "hourutc time 時刻",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class _ServerType:
    chips: int
    kw: float
    tokens_per_second: float
    cost_per_day: float
    device: str | None = None
    idle_kw: float | None = None
    available: int | None = None
    ships_from: str = "US"
    facts: dict[str, Any] = field(default_factory=dict[str, Any])


@dataclass(frozen=True, slots=True, kw_only=True)
class _Plan:
    sites: str
    demand: str
    servers: dict[str, _ServerType]
    weights_from: str
    unserved_cost_per_million_tokens: float
    facts: dict[str, Any]
    latency: str | None = None
    prices: str | None = None
    currency: str = "USD"
    decimal: Literal[".", ","] | None = None
    licences: tuple[Licence, ...] = ()
    carbon_price_per_tonne: float = 0
    max_carbon_tonnes_per_day: float | None = None
    max_sites: int | None = None


def _amount(value: Any) -> float:
    try:
        amount = number(value, "the value")
    except InputError as error:
        raise misread("a number from 0, such as 10.2", value) from error
    if amount > _LARGEST:
        raise misread(f"at most {_LARGEST:g}", value)
    return float(amount)


def _count(value: Any) -> int:
    if not _amount(value).is_integer():
        raise misread("a whole number", value)
    return int(_amount(value))


_read: Final = Reader({str: exactly(str, "text"), float: _amount, int: _count}, InputError).read


def read_problem(path: Path, pack: Pack) -> Problem:
    """Read a plan and its tables.

    Raises:
        InputError: names the file and the field, or the row and the column.
        DataError: a table is neither CSV nor a workbook.
    """
    plan: _Plan = _read(_Plan, strict_yaml.loads(path.read_bytes(), where=path.name), path.name)
    return _PlanReader(plan, path.parent, pack).problem()


class _PlanReader:
    """Builds a `Problem` from a plan, keeping track of the tables read and the assumptions made."""

    def __init__(self, plan: _Plan, folder: Path, pack: Pack) -> None:
        self._plan = plan
        self._folder = folder
        self._pack = pack
        self._tables: list[Table] = []
        self._notes: list[str] = []
        self._servers = self._servers_by_name()
        self._aliases = {title: name for name, titles in _COLUMN_ALIASES.items() for title in titles.split()}
        for unit in ("kwh", "mwh"):
            for title in ("price", f"price {plan.currency}", f"price {plan.currency} per", plan.currency):
                self._aliases[plain(title + unit)] = f"price_per_{unit}"

    def problem(self) -> Problem:
        plan = self._plan
        site_rows = self._rows(plan.sites, "site")
        region_rows = self._rows(plan.demand, "region")
        if len(site_rows) * len(region_rows) > MAX_ROUTES:
            raise InputError(
                "the plan has too many routes",
                expected=f"at most {MAX_ROUTES:,} sites × regions",
                found=f"{len(site_rows)} × {len(region_rows)}",
                advice="Merge regions, or plan each continent on its own.",
            )
        prices = self._rows_by_site(plan.prices, site_rows)
        sites = {key: self._site(_single_row(rows), prices.get(key)) for key, rows in site_rows.items()}
        regions = {key: self._region(rows) for key, rows in region_rows.items()}
        latency = {
            (sites[key].name, region): ms
            for key, rows in self._rows_by_site(plan.latency, site_rows).items()
            for region, ms in _latencies(rows, sites[key], regions).items()
        }
        self._check_spelling()
        ignored = [
            f"{one.name}: ignored columns: {', '.join(one.unread)}." for one in self._tables if one.unread
        ]
        return Problem(
            sites=tuple(sites.values()),
            regions=tuple(regions.values()),
            weights_from=_country(plan.weights_from, "weights_from"),
            unserved_cost_per_million_tokens=plan.unserved_cost_per_million_tokens,
            facts=self._checked(plan.facts, "facts"),
            currency=plan.currency,
            licences=tuple(self._licence(licence, sites) for licence in plan.licences),
            supply={
                name: kind.available for name, kind in plan.servers.items() if kind.available is not None
            },
            latency_ms=latency,
            carbon_price_per_tonne=plan.carbon_price_per_tonne,
            max_carbon_tonnes_per_day=plan.max_carbon_tonnes_per_day,
            max_sites=plan.max_sites,
            notes=(*ignored, *dict.fromkeys(self._notes)),
        )

    def _check_spelling(self) -> None:
        """Refuse a misspelt column that restricts routes: ignoring it could give an unlawful plan."""
        names = {plain(name): name for name in (*self._pack.vocabulary, "in_country_only", "other_tpp")}
        for table in self._tables:
            for title in table.unread:
                for match in get_close_matches(plain(title), names, n=1, cutoff=0.9):
                    if match not in map(plain, table.header):
                        raise InputError(f"{table.name}: unknown column {title!r}", expected=names[match])

    def _rows(self, reference: str, key: str) -> dict[str, list[Row]]:
        table = read_table(self._folder, reference, key, self._aliases, self._plan.decimal)
        self._tables.append(table)
        groups: dict[str, list[Row]] = {}
        for row in table.rows:
            groups.setdefault(plain(row.text(key)), []).append(row)
        return groups

    def _rows_by_site(self, reference: str | None, sites: Mapping[str, object]) -> dict[str, list[Row]]:
        """The rows of an optional table. It may cover more sites than are candidates in this plan."""
        groups = self._rows(reference, "site") if reference else {}
        if others := [rows[0].text("site") for key, rows in groups.items() if key not in sites]:
            self._notes.append(f"{reference}: ignored sites that are not candidates: {', '.join(others)}.")
        return {key: rows for key, rows in groups.items() if key in sites}

    def _servers_by_name(self) -> dict[str, Server]:
        servers: dict[str, Server] = {}
        for name, kind in self._plan.servers.items():
            if other := servers.get(plain(name)):
                raise InputError(
                    f"servers: {other.name!r} and {name!r} cannot be told apart",
                    advice="Names are compared by their letters and digits alone, so rename one of them.",
                )
            servers[plain(name)] = self._server(name, kind)
        return servers

    def _server(self, name: str, kind: _ServerType) -> Server:
        where = f"servers.{name}"
        facts: dict[str, object] = {"item": "accelerator", "datacenter": True, "subject_to_ear": True}
        if device := accelerators().get(kind.device or ""):
            facts |= {"tops": device.tops, "bits": device.bits}
        facts |= self._checked(kind.facts, f"{where}.facts")
        if not (facts.get("tops") and facts.get("bits")):
            raise InputError(
                f"{where}: unknown device",
                expected=f"one of {', '.join(accelerators())}",
                advice="For another chip, give facts: {tops: …, bits: …}.",
            )
        tpp = kind.chips * number(facts["tops"], "tops") * number(facts["bits"], "bits")
        idle_kw = kind.kw if kind.idle_kw is None else kind.idle_kw
        if min(tpp, kind.kw, kind.tokens_per_second) < 0.001:
            raise InputError(f"{where}: chips, tops, bits, kw and tokens_per_second must be above zero")
        if idle_kw > kind.kw:
            raise InputError(f"{where}: idle_kw is more than kw")
        return Server(
            name=name,
            tpp=tpp,
            kw=kind.kw,
            idle_kw=idle_kw,
            tokens_per_second=kind.tokens_per_second,
            cost_per_day=kind.cost_per_day,
            origin=_country(kind.ships_from, f"{where}.ships_from"),
            facts=facts,
        )

    def _site(self, row: Row, hourly_prices: Sequence[Row] | None) -> Site:
        plan = self._plan
        table = row.table
        default = next(iter(self._servers)) if len(self._servers) == 1 else ""
        server = self._servers.get(plain(row.text("server")) or default)
        if server is None:
            raise row.error("server", f"one of the plan's servers ({', '.join(plan.servers)})")
        carbon = row.optional_number("carbon_g_per_kwh", 0, 2000)
        if carbon is None and (plan.carbon_price_per_tonne or plan.max_carbon_tonnes_per_day is not None):
            raise row.error("carbon_g_per_kwh", "a number, because the plan prices or limits carbon")
        if not table.has("other_tpp"):
            self._notes.append("No column other_tpp: assumed no other chips at any site or linked to it.")
        elif not row.text("other_tpp"):
            self._notes.append(f"{row.text('site')}: other_tpp is empty; assumed no other or linked chips.")
        in_kw = not table.has("power_mw") and table.has("power_kw")
        power = row.number("power_kw", 0, 1e7, "kW") / 1000 if in_kw else row.number("power_mw", 0, 1e4, "MW")
        # Hour columns cannot name a unit, so they have the unit of the sites table.
        priced = hourly_prices[0].table if hourly_prices and hourly_prices[0].table.has("hour") else table
        per_mwh = not priced.has("price_per_kwh") and priced.has("price_per_mwh")
        column = "price_per_mwh" if per_mwh else "price_per_kwh"
        prices = _series(hourly_prices or [row], column, -_LARGEST, plan.currency)
        return Site(
            name=row.text("site"),
            country=row.country("country"),
            operator_hq=_headquarters(row, "operator_hq"),
            server=server,
            power_mw=power,
            price_per_kwh=tuple(price / 1000 if per_mwh else price for price in prices),
            pue=row.number("pue", 1, 5) if table.has("pue") else 1,
            carbon_g_per_kwh=carbon,
            fixed_cost_per_day=row.optional_number("fixed_cost_per_day", 0, _LARGEST, plan.currency) or 0,
            max_servers=row.optional_integer("max_servers", 0, _LARGEST),
            other_tpp=row.optional_integer("other_tpp", 0, _LARGEST) or 0,
            not_linked=_reason(row, "not_linked"),
            position=_position(row),
            facts=self._fact_columns(row),
        )

    def _region(self, rows: Sequence[Row]) -> Region:
        first = rows[0]
        facts = [name for name in self._pack.vocabulary if first.table.has(name)]
        settings = ("country", "customer_hq", "max_latency_ms", "in_country_only", "latitude", "longitude")
        demand = _series(rows, "tokens_per_second", 0)
        _check_constant(rows, (*settings, *facts))
        return Region(
            name=first.text("region"),
            country=first.country("country"),
            customer_hq=_headquarters(first, "customer_hq"),
            tokens_per_second=demand,
            max_latency_ms=first.optional_number("max_latency_ms", 0, 1e6, "ms"),
            in_country_only=first.flag("in_country_only"),
            position=_position(first),
            facts=self._fact_columns(first),
        )

    def _fact_columns(self, row: Row) -> dict[str, object]:
        facts: dict[str, object] = {}
        for name, fact in self._pack.vocabulary.items():
            if name == "operator_hq":  # read into Site.operator_hq, from which each route derives the fact
                continue
            if not row.text(name):
                if row.table.has(name) and name in self._plan.facts:
                    self._notes.append(f"{row.table.name}: empty cells of {name} take the plan's value.")
                continue
            if fact.type in {"number", "share"}:
                facts[name] = repr(row.number(name, 0, float(fact.max)))
            else:
                facts[name] = row.flag(name) if fact.type == "boolean" else row.text(name)
        return self._checked(facts, f"{row.table.name}, row {row.line}")

    def _checked(self, facts: dict[str, Any], where: str) -> dict[str, object]:
        if derived := sorted(facts.keys() & ROUTE_FACTS):
            raise InputError(f"{where}: remove {', '.join(derived)}, which placement derives for each route")
        try:
            unknown = Facts.parse(facts, self._pack.vocabulary).strangers
        except InputError as error:
            raise InputError(
                f"{where}: {error.message}", expected=error.expected, found=error.found
            ) from error
        if unknown:
            raise InputError(
                f"{where}: unknown fact {unknown[0]}",
                expected=" or ".join(get_close_matches(unknown[0], self._pack.vocabulary)),
                advice="`mythos regimes facts` lists them all.",
            )
        return {name: value for name, value in facts.items() if name in self._pack.vocabulary}

    def _licence(self, licence: Licence, sites: Mapping[str, Site]) -> Licence:
        if plain(licence.site) not in sites:
            raise InputError(f"licences: {self._plan.sites} has no site {licence.site!r}")
        country, _, subject = licence.instrument.partition(":")
        # COUNTRY:SUBJECT names law that Mythos has no rules for, and that the user's counsel has examined.
        unexamined = country_code(country) == country and subject in SUBJECTS
        instrument = licence.instrument if unexamined else self._pack[licence.instrument].id
        return Licence(sites[plain(licence.site)].name, instrument, licence.reference)


def _reason(row: Row, column: str) -> str:
    """Read a cell that has to give a reason. A bare yes or no is refused."""
    if plain(row.text(column)) in {"yes", "no", "true", "false", "y", "n", "x", "0", "1", "はい", "いいえ"}:
        raise row.error(column, "a reason and who confirmed it, or an empty cell")
    return row.text(column) if plain(row.text(column)) else ""


def _country(text: str, where: str) -> str:
    code = country_code(text)
    if code is None:
        raise InputError(f"{where} is not a country", expected="such as JP or Japan", found=text[:40])
    return code


def _headquarters(row: Row, column: str) -> str | None:
    """The column is required; an empty cell means that the country is unknown."""
    return None if row.table.has(column) and not row.text(column) else row.country(column)


def _position(row: Row) -> Position | None:
    if not any([row.text("latitude"), row.text("longitude")]):
        return None
    return row.number("latitude", -90, 90), row.number("longitude", -180, 180)


def _single_row(rows: Sequence[Row]) -> Row:
    if len(rows) > 1:
        raise InputError(f"{rows[0].table.name}: rows {rows[0].line} and {rows[1].line} have the same name")
    return rows[0]


def _check_constant(rows: Sequence[Row], columns: Sequence[str]) -> None:
    for row in rows[1:]:
        for column in columns:
            if row.text(column) not in {"", rows[0].text(column)}:
                raise row.error(column, f"the same as in row {rows[0].line}")


def _series(rows: Sequence[Row], column: str, low: float, unit: str | None = None) -> tuple[float, ...]:
    """Read 24 hourly values from 00:00 UTC, given as a row per hour, a column per hour, or a single value."""
    first = rows[0]
    table = rows[0].table
    if table.has("hour"):
        cells = [(hour_of(row.text("hour")), row, column) for row in rows]
    else:
        cells = [
            (hour_of(title), _single_row(rows), title) for title in table.header if hour_of(title) is not None
        ]
    if not cells:
        return (_single_row(rows).number(column, low, _LARGEST, unit),) * HOURS
    values = {hour: row.number(title, low, _LARGEST, unit) for hour, row, title in cells}
    start = 1 if HOURS in values else 0  # power markets number the hours 1 to 24, by their end
    missing = [str(hour) for hour in range(start, start + HOURS) if hour not in values]
    if missing or len(cells) != HOURS:
        raise InputError(
            f"{table.name}, row {first.line}: the hours do not make one day",
            expected="each of 0 to 23 once",
            found=f"no hour {', '.join(missing)}" if missing else f"{len(cells)} values",
        )
    _check_constant(rows, ["utc_offset"])
    offset = first.optional_integer("utc_offset", -12, 14) or 0
    return tuple(values[start + (hour + offset) % HOURS] for hour in range(HOURS))


def _latencies(rows: Sequence[Row], site: Site, regions: Mapping[str, Region]) -> dict[str, float]:
    """A site's round trips by region: from one row per region, or one column per region."""
    if not rows[0].table.has("region"):
        row = _single_row(rows)
        measured = [region for region in regions.values() if row.text(region.name)]
        return {region.name: _round_trip(row, region.name, site, region) for region in measured}

    latencies: dict[str, float] = {}
    for row in rows:
        region = regions.get(plain(row.text("region")))
        if region is None or region.name in latencies:
            raise row.error("region", "a region of the demand table, once for each site")
        latencies[region.name] = _round_trip(row, "latency_ms", site, region)
    return latencies


def _round_trip(row: Row, column: str, site: Site, region: Region) -> float:
    """Read a round trip, and refuse one that cannot be true. Published tables write 0 for "not measured"."""
    ms = row.number(column, 0, 1e6, "ms")
    least = least_round_trip_ms(site.position, region.position)
    route = f"from {site.name} to {region.name}"
    advice = "Correct it, or leave it out to have it estimated from the coordinates."
    if ms < least:
        raise row.error(column, f"at least {least:.1f} ms, which light needs {route} and back", advice)
    if ms == 0 and site.country != region.country:
        raise row.error(column, f"more than 0 ms {route}, which is in another country", advice)
    return ms
