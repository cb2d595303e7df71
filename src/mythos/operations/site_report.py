"""Report whom a site (data centre) serves, by the country of each tenant's ultimate parent company."""

from __future__ import annotations

import base64
import json
import logging
import secrets
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from typing import Any, Final

from mythos._base import strict_json
from mythos._base.files import private_folder, write_private
from mythos.access.owners import PRESUMED, Owners, read_owners
from mythos.access.served import Flag, Judgement, Notice, Rule, Tally, Use, count, judge, percent, rule_on
from mythos.access.site import Site, read_site
from mythos.custody.record import Record as Read
from mythos.errors import ClockError, InputError, MythosError, NotTrustedError
from mythos.evidence import Envelope
from mythos.evidence.canonical_json import canonical
from mythos.evidence.client import Appended
from mythos.evidence.monitor import act_of
from mythos.evidence.policy import admitted
from mythos.evidence.predicates import ScreeningDisposition, Served, TrustRoot
from mythos.evidence.statement import commit
from mythos.evidence.stores import read_secret
from mythos.home.keys import signing_key
from mythos.home.law import law_of
from mythos.home.layout import Home
from mythos.home.party import Party, act_once, policy_of
from mythos.hub.storage.receipts import Vault
from mythos.hub.storage.site_usage import UsageDatabase
from mythos.regimes import Pack
from mythos.regimes.facts import plain
from mythos.units import Digest, Instant

_LOG: Final = logging.getLogger(__name__)


WINDOW: Final = 30
"""Days of usage that determine the main user during the current month."""

_DAY: Final = 86_400
_SETTLING_SECONDS: Final = 3600
"""How long after a month's end its statement waits for the last usage of every hub and replica."""
_CATCH_UP_MONTHS: Final = 12
_LABEL: Final = "screening-case"


@dataclass(frozen=True, slots=True)
class Period:
    """Days in UTC, `until` exclusive: a month `2026-11`, a year `2026`, or the days up to now."""

    name: str
    since: date
    until: date

    @classmethod
    def parse(cls, text: str) -> Period:
        """Parse a month or a year.

        Raises:
            InputError: neither.
        """
        parts = text.split("-")
        try:
            since = datetime.strptime(text, "%Y-%m" if len(parts) == 2 else "%Y").date()  # noqa: DTZ007 (days)
            months = since.year * 12 + since.month - 1 + (1 if len(parts) == 2 else 12)
            name = f"{since:%Y-%m}" if len(parts) == 2 else text  # 2026-1 and 2026-01 are one statement
            return cls(name, since, date(months // 12, months % 12 + 1, 1))
        except ValueError as error:
            raise InputError("not a month or a year", expected="2026-11 or 2026", found=text[:40]) from error

    @classmethod
    def month_before(cls, now: Instant) -> Period:
        """The last complete month."""
        last = now.datetime.date().replace(day=1) - timedelta(1)
        return cls.parse(f"{last:%Y-%m}")

    @classmethod
    def of(cls, period: str | None, now: Instant) -> Period:
        """Parse `period`, or default to the most recent days."""
        return cls.parse(period) if period else cls.lately(now)

    @classmethod
    def months_due(cls, now: Instant, pack: Pack | None = None) -> Iterator[Period]:
        """Yield the last month, then earlier ones in which the rule applied, in case a hub missed them."""
        month = cls.month_before(now.plus(-_SETTLING_SECONDS))
        for _ in range(_CATCH_UP_MONTHS):
            yield month
            if not rule_on(month.since - timedelta(1), pack).holds:
                return
            month = cls.month_before(month.times[0])

    @classmethod
    def lately(cls, now: Instant) -> Period:
        """The last `WINDOW` days, including today."""
        until = now.datetime.date() + timedelta(1)
        return cls(f"the last {WINDOW} days", until - timedelta(WINDOW), until)

    @property
    def times(self) -> tuple[Instant, Instant]:
        """The span's start and its exclusive end."""
        return _instant(self.since), _instant(self.until)


@dataclass(frozen=True, slots=True)
class SiteReview:
    """A site's usage in a period, with the findings for an officer."""

    site: Site
    span: Period
    rule: Rule
    tally: Tally
    flags: tuple[Flag, ...]
    found: Judgement
    missing: tuple[Instant, ...]
    strangers: tuple[str, ...]
    misspelt: bool
    ahead: Instant | None
    uncontrolled: int = 0

    def document(self, now: Instant) -> dict[str, Any]:
        """The report as JSON; `facts` are what `mythos regimes determine` needs to know about a site."""
        country, share = self.tally.main()
        rule = self.rule
        control = f"who controls {self.uncontrolled} of the tenants (controlled_from)"
        notices = list(self.found.notices)
        if self.missing:
            hours = ", ".join(str(hour) for hour in self.missing[:6])
            text = f"hours with receipts but no usage record ({len(self.missing)}): {hours}"
            values = {"count": str(len(self.missing)), "hours": hours}
            notices.append(Notice("missing_hours", text, act=False, values=values))
        if self.strangers:
            values = {"file": str(self.site.owners), "names": ", ".join(self.strangers)[:200]}
            text = f"{values['file']} names tenants that have no API key: {values['names']}"
            notices.append(Notice("strangers", text, act=self.misspelt, values=values))
        if self.ahead:
            text = f"usage is recorded until {self.ahead}, in the future: a hub's clock was ahead"
            notices.append(Notice("clock", text, act=True, values={"time": str(self.ahead)}))
        countries = [row.to_dict() for row in self.tally.rows()]
        flagged = [flag.tenant for flag in self.flags if flag.stands]
        is_owner_refused = any(flag.stands and flag.doubt in PRESUMED for flag in self.flags)
        api_counts = {"api_counts": self.site.api.counts} if self.site.api else {}
        unverified = [*rule.unverified, *([control] if self.uncontrolled else [])]
        return {
            "site": self.site.name,
            "period": self.span.name,
            "from": str(self.span.since),
            "until": str(self.span.until),
            "over": now >= self.span.times[1],
            "countries": countries,
            "mainUser": {"country": country, "percent": percent(share)},
            "tpp": self.site.own_tpp,
            "linkedTpp": self.site.linked_tpp,
            "notices": [notice._asdict() for notice in notices],
            "refused": sorted(self.found.refused),
            "flagged": flagged,
            "facts": {
                "site_tpp": self.site.own_tpp + self.site.linked_tpp,
                "serves_d5": self.found.serves,
                "owner_refused": is_owner_refused,
                **api_counts,
            },
            "rule": {
                "cite": rule.cite,
                "state": rule.state or "not_in_force",
                "open": dict(rule.open),
                "thresholdTpp": rule.line,
                "countries": sorted(rule.countries),
                "unverified": unverified,
                "uncontrolled": self.uncontrolled,
            },
        }


@dataclass(frozen=True, slots=True)
class SiteFiles:
    """The locations of a site's file and of its party's home and log."""

    home: Home
    party: str
    path: Path
    log: str | None = None

    def read(self, now: Instant) -> tuple[Site, Owners]:
        """The site's file, and the table of owners that it names."""
        site = read_site(self.path.read_bytes(), where=self.path.name)
        table = self.path.parent / site.owners
        if not table.is_file():
            raise InputError(
                f"{self.path.name}: there is no table of owners {table}", advice="Name it in `owners`."
            )
        return site, read_owners(table.read_bytes(), today=now.datetime.date(), where=table.name)

    def databases(self, site: Site) -> list[Path]:
        """The databases of the site's hubs: those of this home, and those that its file names."""
        folder = self.home.party(self.party)
        own = [path for path in (folder / "hub.db", *sorted(folder.glob("hubs/*/hub.db"))) if path.exists()]
        named = list(dict.fromkeys((self.path.parent / one).resolve() for one in site.hubs))
        if missing := [str(path) for path in named if not path.is_file()]:
            raise InputError("a hub's database is missing", found=", ".join(missing)[:300])
        if not own and not named:
            raise InputError(
                "no hub of this site has a database yet", advice="Start one, or name its hub.db in `hubs`."
            )
        if named:
            for path in own:
                with UsageDatabase(path) as record:
                    if _is_among(path, record, named):
                        raise InputError(
                            "a hub of this home would be counted twice",
                            found=str(path),
                            advice="Leave it and its copy out of `hubs`.",
                        )
        return [*own, *named]

    def look(self, span: Period, now: Instant, *, hours: bool = True) -> SiteReview:
        """Total the usage of the site's hubs and check it against the rule.

        Args:
            span: the days.
            now: the present.
            hours: whether to look for hours that lack a record too.
        """
        site, owners = self.read(now)
        since, until = span.times
        day = min(span.until - timedelta(1), now.datetime.date())
        paths = self.databases(site)
        tally = count(_uses(paths, since, until), owners)
        with ExitStack() as stack:
            records = [stack.enter_context(UsageDatabase(path)) for path in paths]
            keys = [item for record in records for item in record.tenants().items()]
            missing = (
                [h for record in records for h in record.missing(since, min(until, now))] if hours else []
            )
            last = max((end for record in records if (end := record.last())), default=None)
        used = {tenant for part in tally.countries.values() for tenant in part.tenants}
        flags = self._flags(owners, tally, used | {tenant for tenant, calls in keys if calls}, day, site.days)
        known = used | {tenant for tenant, _ in keys}
        strangers = owners.lines.keys() - known
        # A row for `Studio` does not match the tenant `studio`, so a change of owner could go unnoticed.
        misspelt = bool(strangers) and not set(map(plain, strangers)).isdisjoint(map(plain, known))
        rule = _without_unearned_grace(rule_on(day, law_of(self.home)), paths, owners)
        ahead = last if last is not None and last.since(now) > 2 * 3600 else None
        uncontrolled = sum(not owners.of_tenant(tenant, day).control for tenant in used)
        return SiteReview(
            site,
            span,
            rule,
            tally,
            flags,
            _with_affiliates(judge(site, rule, tally, flags), owners, day),
            tuple(sorted(set(missing))),
            tuple(sorted(strangers)),
            misspelt,
            ahead,
            uncontrolled,
        )

    def _flags(
        self, owners: Owners, tally: Tally, tenants: set[str], day: date, days: int
    ) -> tuple[Flag, ...]:
        """Flag every doubtful tenant, with the latest disposition for its current ownership rows."""
        unknown = tally.countries.get(None)
        doubts = {tenant: owners.doubt(tenant, day, days) for tenant in tenants}
        if unknown:
            for tenant in unknown.tenants:
                doubts[tenant] = doubts[tenant] if doubts[tenant] in PRESUMED else "owner_gap"
        resolutions = self._resolutions(day, days) if any(doubts.values()) else {}
        return tuple(
            Flag(tenant, doubt, resolutions.get(_case_key(owners, tenant, doubt, day), ""))
            for tenant, doubt in sorted(doubts.items())
            if doubt
        )

    def _resolutions(self, day: date, days: int) -> dict[str, str]:
        """The logged dispositions of this party's cases, by case key."""
        cases = dict[Digest, str]()
        for path in sorted(self._cases().glob("*.json")):
            salt, case = _read_case(path)
            cases[_commitment(salt, case)] = json.dumps(case["about"], sort_keys=True)
        if not cases:
            return {}
        try:
            dispositions = list(self._dispositions())
        except MythosError as error:
            _LOG.warning("the officers' decisions cannot be read, so every flag stays open: %s", error)
            return {}
        latest = dict[str, str]()
        for digest, disposition, at in dispositions:
            if digest in cases and (day - at.datetime.date()).days <= days:
                latest[cases[digest]] = disposition
        return latest

    def _dispositions(self) -> Iterator[tuple[Digest, str, Instant]]:
        """Yield the log's dispositions that have an authorised signer, in order."""
        with Party(self.home, self.party, self.log) as party:
            client = party.client()
            acts = party.follower(client).monitor.read(client.checkpoint("witnessed")).acts

        kinds = {TrustRoot.NAME, ScreeningDisposition.NAME}
        wanted = ((index, data) for index, data in acts if act_of(data) in kinds)
        for entry in admitted(policy_of(self.home), wanted):
            if entry.trusted and entry.act == ScreeningDisposition.NAME:
                decision = ScreeningDisposition.of(entry.statement)
                yield decision.case, decision.disposition, decision.decided_at

    def open_case(self, tenant: str, reason: str, now: Instant, period: str | None = None) -> Path:
        """Write a case file with the officer's reason for resolving a flag, ready to be signed."""
        site, owners = self.read(now)
        if not reason.strip():
            raise InputError("--reason is empty", advice="Say what you checked and what it showed.")
        look = self.look(Period.of(period, now), now, hours=False)
        day = min(look.span.until - timedelta(1), now.datetime.date())
        flag = next((one for one in look.flags if one.tenant == tenant), None)
        if flag is None:
            raise InputError(
                f"this tenant has no flag in {look.span.name}",
                found=tenant[:60],
                advice=f"Owners: {site.owners}",
            )
        case = {
            "about": strict_json.loads(_case_key(owners, tenant, flag.doubt, day)),
            "reason": reason,
            "list": str(look.rule.listed),
            "openedAt": str(now),
        }
        path = self._cases() / f"{secrets.token_hex(8)}.json"
        salt = base64.b64encode(secrets.token_bytes(32)).decode()
        write_private(path, json.dumps({"salt": salt, "case": case}, ensure_ascii=False, indent=1).encode())
        return path

    def state(self, span: Period, now: Instant) -> Appended:
        """Log the host's signed usage statement for a completed period, at most once.

        Raises:
            InputError: the span is not over.
            ClockError: it is over by this machine's clock, and not by the witnesses'.
            NotTrustedError: the trust root does not authorise this key to sign such statements.
        """
        key = signing_key(self.home, self.party)
        (since, until) = span.times
        if now < until:
            raise InputError(f"{span.name} is not over", expected=f"{until} or later", found=str(now))
        with Party(self.home, self.party, self.log) as party:
            read = party.follower().update()
        _check_may_state(read, key.verify_key.id, span, until)

        def make() -> bytes:
            look = self.look(span, now)
            country, share = look.tally.main()
            act = Served(
                site=look.site.name,
                from_=since,
                until=until,
                tpp=look.site.own_tpp,
                linked_tpp=look.site.linked_tpp,
                countries=look.tally.rows(),
                main_user_country=country,
                main_user_percent=percent(share),
                doubtful=sum(flag.stands for flag in look.flags),
                missing_hours=len(look.missing),
            )
            with ExitStack() as stack:
                records = [stack.enter_context(UsageDatabase(path)) for path in self.databases(look.site)]
                models = {one for record in records for one in record.models(since, until)}
            about = sorted(models, key=lambda one: (one.name, str(one.digest)))
            return Envelope.sign(act.statement(*about), key).to_bytes()

        name = self.read(now)[0].name
        return act_once(self.home, self.party, self.log, f"served:{name}:{span.name}", make, signer=key)

    def recount(self, span: Period, now: Instant) -> list[dict[str, Any]]:
        """Compare each day's tokens in the receipts that this home can decrypt with the usage record.

        Only complete days count: the oldest retained day may have lost transcripts, and today is not over.
        """
        site, _ = self.read(now)
        since, until = span.times
        receipts = Counter[int]()
        recorded = Counter[int]()
        for path in self.databases(site):
            secret = path.with_name("keys") / "transcripts.key"
            if not secret.is_file():
                continue  # a copied database: only its own hub has the key to its transcripts
            with UsageDatabase(path) as record:
                kept = Counter[int]()
                for use in record.recount(Vault(bytes.fromhex(read_secret(secret).decode())), since, until):
                    kept[use.day] += use.tokens
                whole = {day for day in kept if min(kept) < day < now.micros // 1_000_000 // _DAY}
                receipts.update({day: kept[day] for day in whole})
                for use in record.uses(since, until):
                    recorded[use.day] += use.tokens if use.day in whole else 0
        epoch = date(1970, 1, 1)
        return [
            {"day": str(epoch + timedelta(day)), "receipts": count, "recorded": recorded[day]}
            for day, count in sorted(receipts.items())
        ]

    def _cases(self) -> Path:
        return private_folder(self.home.party(self.party) / "served")


def _is_among(path: Path, database: UsageDatabase, paths: Collection[Path]) -> bool:
    """Whether a hub's database, or its copy, is one of these resolved paths."""
    if path.resolve() in paths:
        return True
    copy = database.copy()
    return copy is not None and copy.resolve() in paths


def _check_may_state(read: Read, keyid: str, span: Period, until: Instant) -> None:
    """Raise unless the witnesses agree that the period is over and the trust root authorises the key."""
    if read.fresh < until:
        raise ClockError(
            f"{span.name} is over by this machine's clock and not by the witnesses'",
            expected=f"{until} or later",
            found=str(read.fresh),
            advice="Check the clock (mythos clock), or wait for the next cosigned checkpoint.",
        )
    if read.trust is None or not read.trust.may([keyid], "served"):
        raise NotTrustedError(
            "the trust root does not allow this key to sign statements of whom a site served",
            found=keyid,
            advice="Add it: mythos trust add host --role data-centre --out next.json; then sign and publish.",
        )


def _without_unearned_grace(rule: Rule, paths: Sequence[Path], owners: Owners) -> Rule:
    """Allow the rule's grace period only to a site that served a listed company just before it began."""
    if rule.state != "compliance_pending" or rule.since is None:
        return rule
    before = count(_uses(paths, _instant(rule.since - timedelta(WINDOW)), _instant(rule.since)), owners)
    return rule if any(map(rule.reaches, before.parents.values())) else replace(rule, state="in_force")


def _with_affiliates(judgement: Judgement, owners: Owners, day: date) -> Judgement:
    """Extend a refusal to tenants of the same parent that have not used the site yet."""
    parents = {owners.of_tenant(tenant, day).group for tenant in judgement.refused} - {""}
    affiliates = {tenant for tenant in owners.lines if owners.of_tenant(tenant, day).group in parents}
    return replace(judgement, refused=judgement.refused | affiliates)


def _uses(paths: Sequence[Path], since: Instant, until: Instant) -> Iterator[Use]:
    """Usage by day and tenant, from every hub's database."""
    for path in paths:
        with UsageDatabase(path) as record:
            yield from record.uses(since, until)


def _case_key(owners: Owners, tenant: str, doubt: str, day: date) -> str:
    """Identify a tenant's case as JSON text. Changing its ownership rows gives a new case."""
    # Control is added only where it is stated, so that cases signed without that column keep their key.
    lines: list[list[object]] = []
    for line in owners.held(tenant, day):
        cells = [str(cell or "") for cell in line[:-1]]
        lines.append([*cells, *line.control])
    return json.dumps({"tenant": tenant, "doubt": doubt, "lines": lines}, sort_keys=True)


def _read_case(path: Path) -> tuple[bytes, Mapping[str, Any]]:
    try:
        document = strict_json.loads(path.read_bytes())
        return base64.b64decode(document["salt"], validate=True), document["case"]
    except (ValueError, KeyError, TypeError) as error:
        raise InputError(
            f"{path} is not a case file", advice="Restore it from a backup, or resolve the tenant again."
        ) from error


def _commitment(salt: bytes, case: Mapping[str, Any]) -> Digest:
    return Digest(commit(salt, _LABEL, canonical(dict(case))))


def _instant(day: date) -> Instant:
    return Instant.of(datetime(day.year, day.month, day.day, tzinfo=UTC))
