"""`mythos watch`: audit a hub's answers against the original weights."""

from __future__ import annotations

import contextlib
import dataclasses
import math
import signal
import time
from collections.abc import Callable, Generator, Sequence
from pathlib import Path
from typing import Any, Final

import click

from mythos.cli._actor import acting
from mythos.cli._options import FILE
from mythos.cli._output import emit, plain, say
from mythos.cli.watch import drift
from mythos.home.party import Party
from mythos.operations import audit_lines, audits, end_use
from mythos.operations.audits import Auditor, Sample
from mythos.units import Instant
from mythos.watch.audit import Report
from mythos.watch.drift.check import DriftCheck, DriftReport
from mythos.watch.incidents import checklist
from mythos.watch.leak import Assumptions

_AUDITOR: Final = "approver-a"


def _finite(_context: click.Context, _parameter: click.Parameter, value: float) -> float:
    if not math.isfinite(value):
        raise click.BadParameter("must be a finite number")
    return value


_hub = click.option(
    "--hub",
    "urls",
    multiple=True,
    metavar="URL",
    help="The hub's address. Repeat it for instances that share a key. Default: the one in the trust root.",
)
_hub_key = click.option(
    "--hub-key", default="host", show_default=True, metavar="KEYNAME", help="The name of the hub's key."
)
_original = click.option(
    "--original",
    required=True,
    metavar="MODEL",
    help="The unencrypted weights: a GGUF file, a folder, or a name such as smollm2.",
)
_hours = click.option(
    "--hours",
    type=click.IntRange(1, 744),
    default=48,
    show_default=True,
    help="The number of hours for which to give the hub seed keys in advance.",
)
_calibration = click.option(
    "--calibration",
    type=FILE,
    help="A file from `mythos watch calibrate`. Default: require an exact match, or use a fixed "
    "tolerance for an unmodified inference server.",
)
_since = click.option(
    "--since", metavar="TIME", help="Sample from all answers since this time, such as 2026-06-12T00:00:00Z."
)


def _sample_options(at_least: int) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Add the options of an `Auditor` and of a `Sample`."""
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
            help="The percentage of answers to sample.",
        ),
        click.option(
            "--at-least",
            type=click.IntRange(min=1),
            default=at_least,
            show_default=True,
            help="The minimum number of answers to sample.",
        ),
        click.option(
            "--context",
            type=click.IntRange(256, 1 << 20),
            default=4096,
            show_default=True,
            help="The value of --context that the hub runs with.",
        ),
        drift.threads_option,
        click.option(
            "--scorer",
            metavar="URL",
            help="If the hub runs an unmodified inference server: recompute the answers on this server of "
            "yours, which has the original weights.",
        ),
        click.option("--scorer-key-file", type=FILE, help="A private file with that server's API key."),
    )

    def decorate(function: Callable[..., None]) -> Callable[..., None]:
        for option in reversed(options):
            function = option(function)
        return function

    return decorate


@click.group()
def command() -> None:
    """Audit (watch) a hub: check that the licensed model answered, what it is used for, and what could leak.

    An auditor recomputes a sample of the answers with the original weights.

    The hub must run with --auditor and the name of your key.
    """


command.add_command(drift.fit)
command.add_command(drift.replay)
command.add_command(drift.tenants)


@command.command()
@_hub
@_hub_key
@_hours
@acting(_AUDITOR)
def seed(actor: Party, urls: Sequence[str], hub_key: str, hours: int) -> None:
    r"""Give a hub seed keys, which make its random sampling reproducible for the auditor.

    The hub's answers can be audited from now until the keys run out.

    \b
    mythos watch seed --hub http://127.0.0.1:8642
    """
    until = audits.seed(Auditor(actor, hub_key, urls), hours)
    emit({"until": str(until)}, f"The hub has seed keys until {until}.")


@command.command()
@click.argument("address", metavar="[LOG]", required=False)
@_sample_options(at_least=20)
@_calibration
@drift.drift_options
@_since
@acting(_AUDITOR)
def verify(
    actor: Party, address: str | None, calibration: Path | None, since: str | None, **sample: Any
) -> None:
    r"""Recompute a sample of the answers since your last audit, and log the verdict.

    The command also checks the requests against the end use, if the grant or --end-use declares one. It exits
    with status 1 unless the licensed model answered and the end-use check found nothing to review. LOG is the
    log's address, an alternative to --log.

    \b
    mythos watch verify --hub http://127.0.0.1:8642 --original smollm2
    """
    rule = audits.read_rule(calibration)
    start = Instant.parse(since) if since else None
    with (
        dataclasses.replace(actor, log=address or actor.log) as party,
        _watching(party, **sample) as check,
    ):
        began = time.process_time()
        report, new = audits.verify(check.watcher, rule, start)
        use = _check_and_show(check, report, time.process_time() - began if new else None)
    if report.verdict != "licensed-model" or (use and use.verdict not in {"no-drift", "too-few"}):
        raise SystemExit(1)


@command.command()
@_sample_options(at_least=200)
@_since
@click.option(
    "--out", required=True, type=click.Path(path_type=Path, dir_okay=False), help="The file to write."
)
@acting(_AUDITOR)
def calibrate(
    actor: Party, urls: Sequence[str], hub_key: str, since: str | None, out: Path, **sample: Any
) -> None:
    r"""Measure the rounding differences of a hub that you know to be honest.

    You need this if the hub does not compute exactly the same logits as this machine.

    \b
    mythos watch calibrate --hub http://127.0.0.1:8642 --original smollm2 --out calibration.json
    """
    auditor = Auditor(actor, hub_key, urls)
    start = Instant.parse(since) if since else None
    result = audits.calibrate(auditor, Sample(**sample), start, out, drift.progress("answers"))
    emit(result.to_dict(), f"{audit_lines.calibration(result)} Wrote {out}.")


@command.command()
@_hub_key
@_original
@click.option(
    "--compression",
    type=click.IntRange(1, 10**6),
    default=100,
    show_default=True,
    help="The factor by which a usable copy of the model can be smaller than its file.",
)
@click.option(
    "--tries",
    type=click.IntRange(min=1),
    default=1_000_000,
    show_default=True,
    help="The number of prompts that an attacker with a seed key tries for each logged answer.",
)
@click.option(
    "--years",
    type=click.IntRange(1, 10**6),
    default=10,
    show_default=True,
    help="How many years it should take to leak the whole model.",
)
@acting(_AUDITOR)
def leak(actor: Party, hub_key: str, original: str, compression: int, tries: int, years: int) -> None:
    r"""Estimate how much of a model could have leaked through a hub's answers, and suggest an egress limit.

    \b
    mythos watch leak --original smollm2
    """
    assumed = Assumptions(compression, tries, years)
    result = audits.leak(Auditor(actor, hub_key), original, assumed)
    emit(dataclasses.asdict(result), "\n".join(audit_lines.leak(result, assumed)))


@command.command()
@_sample_options(at_least=20)
@_calibration
@drift.drift_options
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
def serve(actor: Party, calibration: Path | None, hours: int, every: int, **sample: Any) -> None:
    r"""Renew a hub's seed keys and audit its new answers, repeatedly, until SIGTERM or Ctrl-C.

    \b
    mythos watch serve --hub http://127.0.0.1:8642 --original smollm2
    """
    if every >= hours * 3600:
        raise click.UsageError(
            "the seed keys would run out between two audits: raise --hours or lower --every"
        )
    rule = audits.read_rule(calibration)
    previous = signal.signal(signal.SIGTERM, signal.default_int_handler)
    click.get_current_context().call_on_close(lambda: signal.signal(signal.SIGTERM, previous))
    with contextlib.suppress(KeyboardInterrupt), _watching(actor, **sample) as check:

        def audit(now: Instant) -> None:
            began = time.process_time()
            if report := check.watcher.audit(rule, now):
                _check_and_show(check, report, time.process_time() - began)
                return
            say("renewed the seed keys; no new answers")
            use = check.run(now)
            if use and (use.drawn or use.alarms):
                emit({"drift": use.to_dict()}, "\n".join(audit_lines.drift(use, time.process_time() - began)))

        for error in check.watcher.rounds(audit, hours, Instant.now):
            if error:
                say(f"no audit this time, or only part of one: {error}")
            time.sleep(every)


@command.command()
@_hub_key
@acting(_AUDITOR)
def incidents(actor: Party, hub_key: str) -> None:
    r"""List the incidents that auditors logged about a hub, with the reporting deadlines that may apply.

    \b
    mythos watch incidents
    """
    listed = audits.incidents(Auditor(actor, hub_key))
    text = "\n".join(line for incident in listed for line in audit_lines.incident(incident))
    emit({"incidents": [incident.to_dict() for incident in listed]}, text or "No incidents.")


@command.command()
@click.argument("number", type=int)
@_hub_key
@click.option(
    "--hub",
    "urls",
    multiple=True,
    metavar="URL",
    help="Also fetch from this hub the requests that caused an end-use (drift) alarm.",
)
@acting(_AUDITOR)
def evidence(actor: Party, number: int, hub_key: str, urls: Sequence[str]) -> None:
    r"""Show incident NUMBER with its checklist. For an end-use (drift) alarm, also show the pseudonyms.

    \b
    mythos watch evidence 42 --hub http://127.0.0.1:8642
    """
    logged, behind = audits.evidence(Auditor(actor, hub_key, urls), number)
    document = logged.predicate.to_dict()
    text = [f"Incident {number}: {logged.predicate.description}"]
    if behind is not None:
        document |= dataclasses.asdict(behind)
        text += audit_lines.drift_evidence(behind)
    emit(document | {"checklist": checklist(logged)}, "\n".join([*text, *checklist(logged)]))


@command.command("report")
@click.argument("number", type=int)
@_hub_key
@click.option("--note", default="", help="What you found out and did. It goes into the file, not the log.")
@click.option(
    "--harmless",
    is_flag=True,
    help="For an end-use (drift) alarm: state that the requests are within the declared end use.",
)
@click.option(
    "--out", required=True, type=click.Path(path_type=Path, dir_okay=False), help="The file to write."
)
@acting(_AUDITOR)
def write_report(actor: Party, number: int, hub_key: str, note: str, harmless: bool, out: Path) -> None:
    r"""Write a report on incident NUMBER, with deadlines and a checklist, and sign and log its digest.

    \b
    mythos watch report 42 --note "Grant revoked." --out incident.txt
    """
    auditor = Auditor(actor, hub_key)
    digest, index = audits.report(auditor, number, note, out, harmless=harmless, escape=plain)
    emit({"digest": str(digest), "index": index}, f"Wrote {out}; entry {index} of the log signs it.")


@command.command()
@click.argument("number", type=int)
@_hub_key
@click.option(
    "--reason",
    required=True,
    help="Why the alarm was false. This goes into the log, so do not name any person.",
)
@acting(_AUDITOR)
def withdraw(actor: Party, number: int, hub_key: str, reason: str) -> None:
    r"""Withdraw incident NUMBER, which you logged, as a false alarm. Its answers then count as not audited.

    \b
    mythos watch withdraw 42 --reason "The calibration was of another machine."
    """
    index = audits.withdraw(Auditor(actor, hub_key), number, reason)
    emit({"number": number, "index": index}, f"Entry {index} of the log withdraws incident {number}.")


@contextlib.contextmanager
def _watching(actor: Party, urls: Sequence[str], hub_key: str, **options: Any) -> Generator[DriftCheck]:
    """Prepare the audit and the end-use check for the values of `_sample_options` and `drift_options`."""
    sample = Sample(*(options[field.name] for field in dataclasses.fields(Sample)))
    scoring = end_use.ScoringModels(actor.home, options["embeddings"], sample.threads, options["classifier"])
    assumed = options["end_use"]
    most = options["requests"]
    with (
        audits.load_auditor(Auditor(actor, hub_key, urls), sample, drift.progress("answers")) as watcher,
        end_use.prepare_checks(watcher, scoring, assumed, most, drift.progress("requests")) as check,
    ):
        yield check


def _check_and_show(check: DriftCheck, report: Report, seconds: float | None) -> DriftReport | None:
    """Run the end-use check, and print it with the audit. `seconds` is the audit's CPU time, if it is new."""
    document = report.to_dict() | {"new": seconds is not None, "cpuSeconds": seconds}
    text = audit_lines.audit(report, seconds)
    began = time.process_time()
    try:
        use = check.run(Instant.now())
        cost = time.process_time() - began
        document["drift"] = use.to_dict() | {"cpuSeconds": cost} if use else None
        text += audit_lines.drift(use, cost)
    finally:  # a failure here must not hide the audit's verdict
        emit(document, "\n".join(text))
    return use
