"""Collect the state of a data directory (home) for `mythos status`, whether or not its services run.

A warning appears when, and only when, somebody must act, and at the home of the one who must. If that party's
machine is down, it cannot warn, so the parties that depend on it are warned too.

    causes          what on this machine fails: a disk, the clock, a setting, a release that is not installed
    services        this home's stopped services, and the peers that it depends on
    own_services    whether its running services are reached
    identity        whether the trust root lists its keys and its TLS issuer
    duties          what the owner and the approvers must do about grants, shares and the trust root
    drafts          the changes of the trust root that wait for this home
    audits          the incidents that stand, and the latest audits
    hub             the hub, its grant, its lease and its directives; loaded only where a hub has run
    front           a front, and each model behind it
"""

from __future__ import annotations

import contextlib
import shutil
from pathlib import Path
from typing import Any

from mythos._base import strict_json
from mythos.custody import Follower, Record
from mythos.errors import EvidenceError, HomeError, MythosError, NotTrustedError, QuorumError
from mythos.evidence.clock import span
from mythos.evidence.mirror import Mirror, Mirrored
from mythos.home.expiry import expiring_files
from mythos.home.last_backup import LAST_BACKUP, OVERDUE_SECONDS, last_backup
from mythos.home.layout import Home
from mythos.home.party import Party, follower
from mythos.home.peers import Peers, find_peers
from mythos.home.self_check import disk_cause
from mythos.home.services import ServiceStart, last_starts
from mythos.home.settings import HomeSettings, read_settings
from mythos.operations.status import audits, causes, duties, identity, own_rules, services
from mythos.operations.status.report import ANSWER_SECONDS, Status
from mythos.operations.status.survey import Survey, last_read
from mythos.operations.trust.history import RootHistory, read_history
from mythos.units import Instant


def status(home: Home, party: str = "host", hub: str | None = None) -> Status:
    """Examine a home and one of its hubs."""
    if not (is_home(home) or read_settings(home).models):  # its operator makes a front's home by hand
        raise HomeError(
            f"there is no Mythos home at {home.path}",
            advice="Check --home, and mount its disk if it has one of its own. "
            "`mythos up` and `mythos keys card --new` each make a home.",
        )

    folder = home.path / party / "hubs" / hub if hub else home.path / party
    try:
        return _examine(home, folder, party, hub)
    except Exception as error:
        if disk_cause(home, error) is None:
            raise

    report = Status(str(home.path), services.running(home, last_starts(home), folder), _disk(home))
    causes.examine_home_disk(report, home)
    report.warn("the log and the grants cannot be examined until that disk is mended", code="log_unreadable")
    return report


def _examine(home: Home, folder: Path, party: str, hub: str | None) -> Status:
    home.use_tls()
    settings = read_settings(home)
    peers = find_peers(home)
    starts = last_starts(home)
    hub_start = _hub_start(home, folder)
    log = _log_address(peers, starts, hub_start)

    report = Status(str(home.path), services.running(home, starts, folder), _disk(home))
    report.typed_log = None if log == peers.address("log") else log
    _check_names(report, home, folder, party, hub)

    if settings.models:  # a front depends on no log, and has no grant
        from mythos.operations.status.front import examine_front

        survey = Survey(home, peers, starts, folder, hub_start, log, None, Instant.now())
        causes.examine(report, survey)
        examine_front(report, survey, settings, party)
        _examine_files(report, survey, settings)
        _examine_backup(report, survey)
        return report

    log_status = services.ask_log(log)
    is_log_reachable = not isinstance(log_status, MythosError)
    mirrors = [Mirror(mirror) for mirror in (str(home.path / "log"), *settings.mirrors)]

    with Mirrored(log, mirrors, timeout=ANSWER_SECONDS) as client:
        view = follower(home, client) if home.policy.exists() else None
        # A new log has nothing to read until it is witnessed, and another warning says what it waits for.
        is_new = _awaits_witnesses(home, log_status) and not last_read(home, peers.parties, log)
        record = None if is_new else _read_log(report, view, is_reachable=is_log_reachable)

        known = record or (last_read(home, peers.parties, log) if view else None)
        peers = find_peers(home)  # reading the log may have brought new addresses
        newest = _newest_roots(home, log) if view and _is_stuck(log_status, record, peers) else None
        survey = Survey(home, peers, starts, folder, hub_start, log, known, Instant.now(), newest)

        if hub_start or settings.grant or "hub" in report.running:
            from mythos.operations.status.hub import examine_hub

            examine_hub(report, survey, settings, view if record else None, party, hub)

    causes.examine(report, survey)
    identity.examine_policy(report, survey, is_distrusted=is_log_reachable and not (record or is_new))
    services.examine(report, survey, log_status)

    # Otherwise the services fail for a reason that has a warning of its own.
    if record and is_log_reachable:
        causes.examine_settings(report, survey)

    duties.examine(report, survey, is_log_reachable=is_log_reachable)
    own_rules.examine(report, survey, is_log_reachable=is_log_reachable)
    audits.examine(report, survey, view)
    _examine_files(report, survey, settings)
    _examine_backup(report, survey)

    identity.put_off_what_needs_a_key(report)
    return report


def is_home(home: Home) -> bool:
    """Whether Mythos has made this folder."""
    return any((home.path / name).exists() for name in ("format", "trust.policy", "life.json"))


def _check_names(report: Status, home: Home, folder: Path, party: str, hub: str | None) -> None:
    """Warn of a mistyped `--as` or `--hub`, with which a monitor would watch nothing and see no warning."""
    if folder.exists() or (party == "host" and hub is None):
        return

    missing = f"party {party!r}" if hub is None else f"hub {hub!r} of the party {party!r}"
    report.warn(
        f"{home.path} has no {missing}, so no hub was examined. Check --as and --hub.", code="no_party"
    )


def _awaits_witnesses(home: Home, log_status: dict[str, Any] | MythosError) -> bool:
    """Whether no entry is witnessed, as the log says or, if it is stopped, as its files here do."""
    if not isinstance(log_status, MythosError):
        return not log_status["witnessed"]

    files = home.path / "log"
    return (files / "checkpoint").exists() and not (files / "witnessed").exists()


def _hub_start(home: Home, folder: Path) -> dict[str, Any]:
    if not folder.exists():
        return {}

    from mythos.home.hubs import last_start  # an approver's installation has no hub

    return last_start(folder) or _last_up(home, folder)


def _last_up(home: Home, folder: Path) -> dict[str, Any]:
    """Read the hub's grant and URL from life.json, for an earlier release that wrote no started.json."""
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        if folder == home.path / "host":
            notes = strict_json.loads((home.path / "life.json").read_bytes())
            grant = notes[f"grant {notes['serving']['weights']}"]["grant"]
            return {"grant": grant, "url": f"http://127.0.0.1:{notes['address']['port']}"}
    return {}


def _log_address(peers: Peers, starts: dict[str, ServiceStart], hub_start: dict[str, Any]) -> str:
    """Return the log that this home's services were started with, since a typed address wins."""
    typed = [hub_start.get("log"), *(start.log for start in starts.values())]
    if "log" in starts and not peers.listed("log"):
        typed.append(starts["log"].address.replace("//0.0.0.0:", "//127.0.0.1:"))

    return next(filter(None, typed), peers.address("log"))


def _read_log(report: Status, view: Follower | None, *, is_reachable: bool) -> Record | None:
    """Read the log, or its files. A log that does not answer has a warning of its own."""
    try:
        return view.update() if view else None
    except (NotTrustedError, QuorumError):
        return None  # `identity.examine_policy` finds out who must act
    except MythosError as error:
        if is_reachable or isinstance(error, EvidenceError):
            report.warn(
                f"the state of the grant and the directives is unknown: {error}", code="log_unreadable"
            )
        return None


def _is_stuck(log_status: dict[str, Any] | MythosError, record: Record | None, peers: Peers) -> bool:
    """Whether the log answers, but this home will not learn its newest entries by waiting."""
    if isinstance(log_status, MythosError):
        return False
    if record is None:
        return True

    asked = log_status["witnesses"]
    is_failing = any(witness["problem"] for witness in asked.values())
    is_passed_over = any(service.kind == "witness" and service.address not in asked for service in peers.own)
    return log_status["witnessed"] < log_status["acknowledged"] and (is_failing or is_passed_over)


def _newest_roots(home: Home, log: str) -> RootHistory | None:
    """Read the log's trust roots, witnessed or not. Each is verified by the one before it."""
    with contextlib.suppress(MythosError), Party(home, "owner", log) as reader:  # it signs nothing
        history = read_history(reader)
        return history if history.trust else None

    return None


def _examine_backup(report: Status, survey: Survey) -> None:
    backup = last_backup(survey.home)
    if backup is None:
        return

    age = backup.age(survey.now)
    if backup.failure:
        report.warn(
            f"the last backup failed {span(age)} ago: {backup.failure.removesuffix('.')}. "
            f"Mend the cause, and repeat it: {backup.command}",
            code="backup_failed",
        )
    elif age > OVERDUE_SECONDS:
        report.warn(
            f"the last backup is {span(age)} old. If you make none regularly, remove "
            f"{survey.home.path / LAST_BACKUP}. Otherwise check its timer, and make one: {backup.command}",
            code="backup_overdue",
        )


def _disk(home: Home) -> dict[str, int]:
    usage = shutil.disk_usage(home.path)
    return {"freeBytes": usage.free, "totalBytes": usage.total}


def _examine_files(report: Status, survey: Survey, settings: HomeSettings) -> None:
    """Warn of files that are near their end."""
    home = survey.home
    hub_certificate = survey.hub_start.get("certificate") or settings.tls_cert
    for expiry in expiring_files(home, *([Path(hub_certificate)] if hub_certificate else [])):
        left = round(expiry.until.since(survey.now))
        report.expiries.append({"name": expiry.name, "until": str(expiry.until), "leftSeconds": left})

        if expiry.is_due(survey.now):
            when = f"expires in {span(left)}" if left > 0 else f"expired {span(left)} ago"
            report.warn(f"{expiry.title} {when}, at {expiry.until}. {expiry.remedy}", code="file_expiring")
