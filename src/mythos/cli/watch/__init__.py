"""`mythos watch`: audit a hub's answers against the original weights."""

from __future__ import annotations

import contextlib
import dataclasses
import math
import re
import signal
import time
from collections.abc import Callable, Generator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from mythos.cli._output import plain, say
from mythos.cli._session import Session, acting
from mythos.cli.watch import drift as watch_drift
from mythos.errors import FormatError, InputError, MalformedError
from mythos.home.party import hpke_key
from mythos.units import Bytes, Digest, Instant

if TYPE_CHECKING:
    from mythos.evidence.predicates import Incident
    from mythos.watch.acceptance import Rule
    from mythos.watch.audit import Report
    from mythos.watch.drift.check import DriftCheck, DriftReport
    from mythos.watch.folder import AuditFolder
    from mythos.watch.history import History, Logged
    from mythos.watch.hub_client import HubClient
    from mythos.watch.leak import Assumptions, Leak
    from mythos.watch.watcher import Watcher
    from mythos.weights import Manifest

_AUDITOR: Final = "approver-a"
_SHOWN: Final = 10


def _finite(_context: click.Context, _parameter: click.Parameter, value: float) -> float:
    if not math.isfinite(value):
        raise click.BadParameter("must be a finite number")
    return value


_hub = click.option(
    "--hub",
    "urls",
    required=True,
    multiple=True,
    metavar="URL",
    help="The hub's address. Repeat it for instances that share a key.",
)
_hub_key = click.option(
    "--hub-key", default="host", show_default=True, metavar="KEYNAME", help="The name of the hub's key."
)
_original = click.option(
    "--original",
    required=True,
    metavar="MODEL",
    help="The plain weights: a GGUF file, its folder, or a name such as smollm2.",
)
_hours = click.option(
    "--hours",
    type=click.IntRange(1, 744),
    default=48,
    show_default=True,
    help="Hours of seed keys to give ahead.",
)
_calibration = click.option(
    "--calibration",
    type=click.Path(path_type=Path, exists=True, dir_okay=False),
    help="Check statistically, with this file from `mythos watch calibrate`. Default: check exactly.",
)
_since = click.option(
    "--since", metavar="TIME", help="Draw from all answers since then: 2026-06-12T00:00:00Z."
)


def _sample_options(at_least: int) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """The options that `_watcher` takes."""
    options = (
        _hub,
        _hub_key,
        _original,
        click.option(
            "--percent",
            type=click.FloatRange(0, 100),
            callback=_finite,
            default=1.0,
            show_default=True,
            help="The share of answers to draw.",
        ),
        click.option(
            "--at-least",
            type=click.IntRange(min=1),
            default=at_least,
            show_default=True,
            help="The fewest answers to draw.",
        ),
        click.option(
            "--context",
            type=click.IntRange(256, 1 << 20),
            default=4096,
            show_default=True,
            help="The hub's --context.",
        ),
        watch_drift.threads_option,
    )

    def decorate(function: Callable[..., None]) -> Callable[..., None]:
        for option in reversed(options):
            function = option(function)
        return function

    return decorate


@click.group()
def command() -> None:
    """Audit a hub: check that the licensed model answered, what it is used for, and what could leak.

    The hub must run with --auditor and the name of your key.
    """


command.add_command(watch_drift.fit)
command.add_command(watch_drift.replay)
command.add_command(watch_drift.tenants)


@command.command()
@_hub
@_hub_key
@_hours
@acting(_AUDITOR)
def seed(session: Session, urls: Sequence[str], hub_key: str, hours: int) -> None:
    r"""Give a hub seed keys. Its answers can be re-checked from now until the keys run out.

    \b
    mythos watch seed --hub http://127.0.0.1:8642
    """
    until = _folder(session, hub_key).deliver(_client(session, urls, hub_key), hours, Instant.now())
    session.emit({"until": str(until)}, f"The hub has seed keys until {until}.")


@command.command()
@click.argument("address", metavar="[LOG]", required=False)
@_sample_options(at_least=20)
@_calibration
@watch_drift.drift_options
@_since
@acting(_AUDITOR)
def verify(
    session: Session, address: str | None, calibration: Path | None, since: str | None, **sample: Any
) -> None:
    r"""Re-check a sample of the answers since your last audit, and log the verdict.

    Also checks the requests against the end use, if the grant or --end-use declares one. Exits with status 1
    unless the licensed model answered and the end-use check found nothing to review. LOG is the log's
    address, in place of --log.

    \b
    mythos watch verify --hub http://127.0.0.1:8642 --original smollm2
    """
    party = dataclasses.replace(session.party, log=address or session.party.log)
    session = Session(click.get_current_context().with_resource(party), session.as_json)
    rule, start = _rule(calibration), Instant.parse(since) if since else None
    with _watcher(session, **sample) as watcher:
        check = watch_drift.drift_check(session.home, watcher, sample)
        began = time.process_time()
        new = watcher.audit(rule, Instant.now(), start)
        report = new or (None if start else watcher.last_report())
        if report is None:
            raise InputError(
                "the log has no answers of this hub to audit",
                advice="Answers count from the first seed key on, and reach the log within a minute.",
            )
        drift = _check_and_show(session, check, report, time.process_time() - began if new else None)
    if report.verdict != "licensed-model" or (drift and drift.verdict not in {"no-drift", "too-few"}):
        raise SystemExit(1)


@command.command()
@_sample_options(at_least=200)
@_since
@click.option(
    "--out", required=True, type=click.Path(path_type=Path, dir_okay=False), help="The file to write."
)
@acting(_AUDITOR)
def calibrate(session: Session, since: str | None, out: Path, **sample: Any) -> None:
    r"""Measure the rounding differences of a hub that you know to be honest.

    Needed when the hub does not compute exactly the same logits as this machine.

    \b
    mythos watch calibrate --hub http://127.0.0.1:8642 --original smollm2 --out calibration.json
    """
    from mythos._base.files import write_atomic
    from mythos.evidence.statement import canonical

    start = Instant.parse(since) if since else None
    if not out.parent.is_dir():
        raise InputError(f"there is no folder {out.parent}")
    with _watcher(session, **sample) as watcher:
        result = watcher.calibrate(Instant.now(), start)
    write_atomic(out, canonical(result.to_dict()) + b"\n")
    session.emit(
        result.to_dict(), f"{result.mismatches:,} of {result.tokens:,} honest tokens differ. Wrote {out}."
    )


@command.command()
@_hub_key
@_original
@click.option(
    "--compression",
    type=click.IntRange(1, 10**6),
    default=100,
    show_default=True,
    help="How many times smaller than the file a useful copy is.",
)
@click.option(
    "--tries",
    type=click.IntRange(min=1),
    default=1_000_000,
    show_default=True,
    help="Prompts that a thief with a seed key tries for each logged answer.",
)
@click.option(
    "--years",
    type=click.IntRange(1, 10**6),
    default=10,
    show_default=True,
    help="How long copying the model should take.",
)
@acting(_AUDITOR)
def leak(session: Session, hub_key: str, original: str, compression: int, tries: int, years: int) -> None:
    r"""Estimate how much of a model could have left inside a hub's answers, and suggest an egress limit.

    \b
    mythos watch leak --original smollm2
    """
    from mythos.watch.leak import Assumptions, estimate

    _, manifest = _identify(session, original)
    history, assumed = _history(session, hub_key), Assumptions(compression, tries, years)
    reports = _folder(session, hub_key).reports(history, manifest.root)
    result = estimate(history, reports, manifest.root, manifest.size or 0, assumed, Instant.now())
    _emit(session, dataclasses.asdict(result), _leak_lines(result, assumed))


@command.command()
@_sample_options(at_least=20)
@_calibration
@watch_drift.drift_options
@_hours
@click.option(
    "--every",
    type=click.IntRange(min=1),
    default=3600,
    show_default=True,
    metavar="SECONDS",
    help="The pause between two audits.",
)
@acting(_AUDITOR)
def serve(session: Session, calibration: Path | None, hours: int, every: int, **sample: Any) -> None:
    r"""Renew a hub's seed keys and audit its new answers, repeatedly, until SIGTERM or Ctrl-C.

    \b
    mythos watch serve --hub http://127.0.0.1:8642 --original smollm2
    """
    if every >= hours * 3600:
        raise click.UsageError(
            "the seed keys would run out between two audits: raise --hours or lower --every"
        )
    rule, previous = _rule(calibration), signal.signal(signal.SIGTERM, signal.default_int_handler)
    click.get_current_context().call_on_close(lambda: signal.signal(signal.SIGTERM, previous))
    with contextlib.suppress(KeyboardInterrupt), _watcher(session, **sample) as watcher:
        check = watch_drift.drift_check(session.home, watcher, sample)

        def audit(now: Instant) -> None:
            began = time.process_time()
            if report := watcher.audit(rule, now):
                _check_and_show(session, check, report, time.process_time() - began)
                return
            say("renewed the seed keys; no new answers")
            if (drift := check.run(now)) and (drift.drawn or drift.alarms):
                lines = watch_drift.drift_lines(drift, time.process_time() - began)
                _emit(session, {"drift": drift.to_dict()}, lines)

        for error in watcher.rounds(audit, hours, Instant.now):
            if error:
                say(f"no audit this time, or only part of one: {error}")
            time.sleep(every)


@command.command()
@_hub_key
@acting(_AUDITOR)
def incidents(session: Session, hub_key: str) -> None:
    r"""List the incidents that auditors logged about a hub, with the reporting deadlines that may apply.

    \b
    mythos watch incidents
    """
    from mythos.regimes import shipped
    from mythos.watch.incidents import REPORT, deadlines, minute, reviews

    history, pack = _history(session, hub_key), shipped()
    if not history.grants:
        raise InputError(f"this log has no grant to a hub {hub_key!r}", advice="Check --log and --hub-key.")
    signed = reviews(history)
    documents, lines = list[dict[str, Any]](), list[str]()
    for one in history.incidents:
        if (incident := one.predicate).kind == REPORT:
            continue
        clocks = deadlines(incident.reported_at, history.determinations.get(one.subject.digest), pack)
        more = {
            "number": one.index,
            "reportSigned": one.leaf in signed,
            "harmless": signed.get(one.leaf, False),
            "deadlines": [clock.to_dict() for clock in clocks],
        }
        documents.append(incident.to_dict() | more)
        state = {None: "no report yet", False: "report signed", True: "found harmless"}[signed.get(one.leaf)]
        lines.append(
            f"{one.index}  {minute(incident.reported_at)}  {incident.kind}: {incident.description} ({state})"
        )
        lines += [f"    {clock}" for clock in clocks if not signed.get(one.leaf)]
    _emit(session, {"incidents": documents}, lines or ["No incidents."])


@command.command()
@click.argument("number", type=int)
@_hub_key
@click.option(
    "--hub", "urls", multiple=True, metavar="URL", help="Also read a drift alarm's requests from this hub."
)
@acting(_AUDITOR)
def evidence(session: Session, number: int, hub_key: str, urls: Sequence[str]) -> None:
    r"""Show incident NUMBER with its checklist; for a drift alarm, also the pseudonyms behind it.

    \b
    mythos watch evidence 42 --hub http://127.0.0.1:8642
    """
    from mythos.watch.drift.check import State, open_request
    from mythos.watch.drift.encoder import excerpt
    from mythos.watch.incidents import DRIFT, checklist

    history = _history(session, hub_key)
    logged = _incident(history, number)
    document, lines = logged.predicate.to_dict(), [f"Incident {number}: {logged.predicate.description}"]
    if logged.predicate.kind == DRIFT:
        alarm = State.load(_folder(session, hub_key), logged.subject.digest).alarms.get(str(logged.leaf))
        if alarm is None:
            raise InputError(
                "only the auditor who raised this alarm has its evidence", advice="Check --as and --home."
            )
        tenants, requests = sorted({one.tenant for one in alarm.suspects}), list[dict[str, str | None]]()
        against = "the earlier requests" if alarm.test == "change" else "ordinary requests"
        lines += [f"  compared with  {against}", f"  tenants        {', '.join(tenants)}"]
        hub, batches = _client(session, urls, hub_key), {one.index: one for one in history.batches}
        for one in sorted(alarm.suspects, key=lambda one: (one.topic, -one.score)) if urls else ():
            opened = open_request(hub, batches[one.entry], one.place)
            requests.append({"topic": one.topic, "tenant": one.tenant, "text": opened[1] if opened else None})
            lines.append(f"  {one.topic:14} {excerpt(opened[1]) if opened else '(the hub did not open it)'}")
        document |= {"test": alarm.test, "clusters": alarm.clusters, "tenants": tenants, "requests": requests}
    _emit(session, document | {"checklist": checklist(logged)}, [*lines, *checklist(logged)])


@command.command("report")
@click.argument("number", type=int)
@_hub_key
@click.option("--note", default="", help="What you found out and did. It goes into the file, not the log.")
@click.option("--harmless", is_flag=True, help="For a drift alarm: the requests are within the end use.")
@click.option(
    "--out", required=True, type=click.Path(path_type=Path, dir_okay=False), help="The file to write."
)
@acting(_AUDITOR)
def write_report(session: Session, number: int, hub_key: str, note: str, harmless: bool, out: Path) -> None:
    r"""Write a report on incident NUMBER, with deadlines and a checklist, and sign its digest into the log.

    \b
    mythos watch report 42 --note "Grant revoked." --out incident.txt
    """
    import secrets

    from mythos._base.files import write_atomic
    from mythos.regimes import shipped
    from mythos.watch.incidents import DRIFT, HARMLESS, REPORT, deadlines, report_lines

    if out.exists() or not out.parent.is_dir():
        raise InputError(f"cannot write {out}", expected="a new file in an existing folder")
    history = _history(session, hub_key)
    logged = _incident(history, number)
    if harmless and logged.predicate.kind != DRIFT:
        raise InputError("--harmless is only for drift alarms", found=logged.predicate.kind)
    note = f"Found harmless.\n{note}" if harmless else note
    clocks = deadlines(
        logged.predicate.reported_at, history.determinations.get(logged.subject.digest), shipped()
    )
    # The random id keeps anyone from guessing the note by the logged digest.
    lines = [
        *report_lines(logged, clocks, note),
        "",
        f"Report {secrets.token_hex(16)} by {session.party.key.id}",
    ]
    data = "".join(f"{plain(line)}\n" for line in lines).encode(errors="replace")
    write_atomic(out, data)
    digest = Digest.of(data)
    act = dataclasses.replace(
        logged.predicate,
        kind=REPORT,
        severity="info",
        description=f"report on incident {number}: {digest}{HARMLESS if harmless else ''}",
        acts=(logged.leaf,),
        reported_at=Instant.now(),
    )
    place = session.party.act(f"{REPORT}:{digest}", act.statement(logged.subject))
    session.party.client().wait(place.index + 1)
    session.emit(
        {"digest": str(digest), "index": place.index},
        f"Wrote {out}; entry {place.index} of the log signs it.",
    )


def _incident(history: History, number: int) -> Logged[Incident]:
    from mythos.watch.incidents import REPORT

    for one in history.incidents:
        if one.index == number and one.predicate.kind != REPORT:
            return one
    raise InputError(f"there is no incident {number}", advice="List them: mythos watch incidents")


def _folder(session: Session, hub_key: str) -> AuditFolder:
    from urllib.parse import quote

    from mythos.watch.folder import AuditFolder

    return AuditFolder(session.home.party(session.party.name) / f"watch-{quote(hub_key, safe='')}")


def _client(session: Session, urls: Sequence[str], hub_key: str) -> HubClient:
    from mythos._base.http import Peer
    from mythos.watch.hub_client import HubClient

    keep = click.get_current_context().with_resource
    peers = [keep(Peer(re.sub(r"/v1/?$", "", url))) for url in urls]  # `serve` prints the address with /v1
    return HubClient(hub_key, peers, session.party.key, hpke_key(session.home, session.party.name))


def _history(session: Session, hub_key: str) -> History:
    from mythos.watch.history import History

    history, log = History(hub_key), session.party.client()
    history.update(log, session.party.follower(log).update())
    return history


def _identify(session: Session, original: str) -> tuple[Path, Manifest]:
    from mythos.weights import identify, resolve

    path = resolve(original, session.home.cache)
    return path, identify(path)


@contextlib.contextmanager
def _watcher(
    session: Session,
    urls: Sequence[str],
    hub_key: str,
    original: str,
    percent: float,
    at_least: int,
    context: int,
    threads: int,
    **_drift_options: Any,
) -> Generator[Watcher]:
    from mythos.watch.reference import gguf_of, open_reference
    from mythos.watch.watcher import Watcher

    hub, log, history = _client(session, urls, hub_key), session.party.client(), _history(session, hub_key)
    path, manifest = _identify(session, original)
    history.grant(manifest.root)  # refuse the wrong file before it is loaded
    with open_reference(gguf_of(path), context=context, threads=threads) as reference:
        yield Watcher(
            log,
            session.party.follower(log),
            history,
            hub,
            _folder(session, hub_key),
            reference,
            manifest.root,
            percent,
            at_least,
            watch_drift.progress("answers"),
        )


def _rule(calibration: Path | None) -> Rule:
    import json

    from mythos.watch.acceptance import Calibration, Exact

    if calibration is None:
        return Exact()
    try:
        with calibration.open("rb") as file:
            return Calibration.from_dict(json.loads(file.read(4096)))
    except (ValueError, RecursionError, MalformedError) as error:
        raise FormatError(
            f"{calibration} is not a calibration", advice="Make one: mythos watch calibrate"
        ) from error


def _emit(session: Session, document: Any, lines: Sequence[str]) -> None:
    for line in lines[:1] if session.as_json else lines:
        session.emit(document, line)


def _check_and_show(
    session: Session, check: DriftCheck, report: Report, seconds: float | None
) -> DriftReport | None:
    """Check the end use, and print that with an audit. `seconds` is its CPU time; None for an earlier one."""
    document = report.to_dict() | {"new": seconds is not None, "cpuSeconds": seconds}
    lines, began = _audit_lines(report, seconds), time.process_time()
    try:
        drift = check.run(Instant.now())
        cost = time.process_time() - began
        document["drift"] = drift.to_dict() | {"cpuSeconds": cost} if drift else None
        lines += watch_drift.drift_lines(drift, cost)
    finally:  # a failure here must not hide the audit's verdict
        _emit(session, document, lines)
    return drift


def _audit_lines(report: Report, seconds: float | None) -> list[str]:
    from mythos.watch.audit import VERDICTS

    lines = [f"No new answers since the audit of {report.audited_at}:"] if seconds is None else []
    lines.append(VERDICTS[report.verdict])
    for finding in report.findings[:_SHOWN]:
        place = "" if finding.place is None else f", place {finding.place}"
        lines.append(
            f"  - {finding.reason}"
            + ("" if finding.batch is None else f" (see batch {finding.batch}{place})")
        )
    if len(report.findings) > _SHOWN:
        lines.append(f"  - and {len(report.findings) - _SHOWN:,} more findings, which --json lists")
    lines += [
        f"  answers  {report.answers:,} logged, {report.sampled:,} drawn, {report.rechecked:,} re-checked",
        *(f"           {count:,} not re-checkable: {why}" for why, count in report.skipped.items()),
        f"  tokens   {report.tokens:,} checked ({report.mode}), {report.mismatches:,} differ, "
        f"largest margin {report.largest_margin}",
    ]
    if seconds is not None:
        lines.append(f"  cost     {seconds:.1f} CPU seconds")
    return lines


def _leak_lines(leak: Leak, assumed: Assumptions) -> list[str]:
    from mythos.watch.leak import CHANNELS

    def size(bits: int) -> str:
        return Bytes(math.ceil(bits / 8)).human

    def share(bits: int) -> str:
        return f"{size(bits)}, {bits / leak.copy_bits:.2%} of a copy"

    lines = [
        f"A copy compressed {assumed.compression:g} times has {size(leak.copy_bits)}.",
        f"Could have leaked in {leak.answers:,} answers, given the audits: {share(leak.estimate_bits)}",
        *(f"  {size(bits):>10}  {CHANNELS[name]}" for name, bits in leak.channels.items() if bits),
    ]
    if leak.uncounted:
        lines.append(
            f"  Answers left out, with neither a passed audit nor a usage statement: {leak.uncounted:,}"
        )
    lines.append(f"If every byte carried weights: {share(leak.ceiling_bits)}")
    if leak.pending:
        lines.append(f"  Answers left out, because their hour has no usage statement yet: {leak.pending:,}")
    if leak.years is not None:
        lines.append(f"At the rate so far, a copy takes {_duration(leak.years)}.")
    if leak.granted_years is not None:
        lines.append(f"At the grant's limit and without audits, it takes {_duration(leak.granted_years)}.")
    lines.append(
        f"For {assumed.years:g} years without audits, grant {leak.safe_limit:,} bytes a day (--egress)."
    )
    if leak.audited_limit is not None:
        lines.append(f"With traffic and audits as so far, {leak.audited_limit:,} bytes a day do the same.")
    return lines


def _duration(years: float) -> str:
    days = years * 365.25
    return f"{years:,.1f} years" if years >= 1 else f"{days:.1f} days" if days >= 1 else "less than a day"
