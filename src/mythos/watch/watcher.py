"""Runs the audits of one model at one hub, from reading the log to logging the verdict."""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Final

from mythos.custody.follower import Follower
from mythos.errors import HubError, InputError, LogError, MachineError, MythosError, NetworkError
from mythos.evidence.client import LogClient
from mythos.evidence.note import VerifyKey
from mythos.evidence.predicates import Incident
from mythos.evidence.statement import Envelope, Statement, Subject
from mythos.units import Digest, Instant
from mythos.watch.acceptance import Calibration, Exact, Rule, Tolerance
from mythos.watch.answers import Checker
from mythos.watch.audit import Report, Result, Scope, conclude, draw, recheck, scope_of, statements
from mythos.watch.claims import ClaimChecker
from mythos.watch.folder import AuditFolder, seed_key
from mythos.watch.history import History
from mythos.watch.hub_client import HubClient
from mythos.watch.incidents import UNREACHABLE
from mythos.watch.margins import pooled
from mythos.watch.reference import Reference
from mythos.watch.scorers import Scorer

_FAILED_ROUNDS: Final = 3


@dataclass(frozen=True, slots=True)
class Watcher:
    """Audits a sample of `percent` of the answers, but no fewer than `at_least`.

    `progress` is called after each answer with how many are done and how many were drawn. The
    `reference` of a stock engine is a scorer.
    """

    log: LogClient
    follower: Follower
    history: History
    hub: HubClient
    folder: AuditFolder
    reference: Reference | Scorer
    weights: Digest
    percent: float
    at_least: int
    progress: Callable[[int, int], None]

    def last_report(self) -> Report | None:
        """Read the log to its end and return this auditor's latest report."""
        self.history.update(self.log, self.follower.update())
        return next(reversed(self.folder.reports(self.history, self.weights)), None)

    def audit(self, rule: Rule, now: Instant, since: Instant | None = None) -> Report | None:
        """Audit the answers since the last audit, or since a time, and log the result. None without any."""
        rule = self._checked_rule(rule)
        last = self.last_report()
        start = since or (last.next_entry if last else self.folder.first_key)
        scope = scope_of(self.history, self.weights, start, now)
        if not scope.batches and not scope.findings:
            return None
        results = self._recheck(scope, from_time=isinstance(start, Instant))
        report = conclude(scope, results, rule, self.weights, now)
        self.folder.save(report)
        self._append(statements(report, results, *self.names()))
        return report

    def rounds(
        self, work: Callable[[Instant], None], hours: int, clock: Callable[[], Instant]
    ) -> Iterator[MythosError | None]:
        """Renew the seed keys and call `work`, each time the caller asks for the next result.

        A hub or log that is down is yielded as an error. A hub that stays down is logged as one incident.
        """
        failures = list[Instant]()
        logged = False
        while True:
            now = clock()
            try:
                self.folder.deliver(self.hub, hours, now)
                work(now)
                outcome = None
                failures = []
                logged = False
            except (NetworkError, LogError, MachineError) as error:
                outcome = error
            except HubError as error:
                outcome = error
                failures.append(now)
            if len(failures) >= _FAILED_ROUNDS and not logged:
                hub, subject = self.names()
                reason = f"the hub refused or did not answer the auditor {len(failures)} times in a row"
                with contextlib.suppress(NetworkError, LogError):
                    self._append(
                        [
                            Incident(UNREACHABLE, "warning", hub, reason, (), failures[0], now).statement(
                                subject
                            )
                        ]
                    )
                    logged = True
            yield outcome

    def calibrate(self, now: Instant, since: Instant | None = None) -> Calibration | Tolerance:
        """Measure how the answers of a hub that is known to be honest differ. Nothing is logged."""
        self.history.update(self.log, self.follower.update())
        scope = scope_of(self.history, self.weights, since or self.folder.first_key, now)
        checked = [result.checked for result in self._recheck(scope, from_time=True)]
        for one in checked:
            if one.problem and one.problem[0] != "incomplete":
                raise InputError("these answers cannot serve as a calibration", found=one.problem[1])
        kind = Tolerance if isinstance(self.reference, Scorer) else Calibration
        return kind.measure(self.weights, pooled([one.scores for one in checked]))

    def names(self) -> tuple[str, Subject]:
        """The hub and the model, as statements name them."""
        grant = self.history.grant(self.weights)
        return VerifyKey.parse(grant.hub.key).id, Subject(grant.model, self.weights)

    def _append(self, acts: list[Statement]) -> None:
        places = self.log.append([Envelope.sign(act, self.hub.signer).to_bytes() for act in acts])
        self.log.wait(places[-1].index + 1)

    def _checked_rule(self, rule: Rule) -> Rule:
        """Check that a rule suits this hub. A stock engine without a calibration gets the default rule."""
        if not isinstance(rule, Exact) and rule.weights != self.weights:
            raise InputError(
                "the calibration is for other weights", expected=str(self.weights), found=str(rule.weights)
            )
        stock = isinstance(self.reference, Scorer)
        if not isinstance(rule, Exact) and isinstance(rule, Tolerance) != stock:
            raise InputError("the calibration is for another kind of engine", advice="Calibrate again.")
        if isinstance(self.reference, Scorer):
            return rule if isinstance(rule, Tolerance) else Tolerance(1, self.weights, 0, 0)
        if isinstance(rule, Exact) and not self.reference.exact:
            raise InputError(
                "these weights cannot be checked exactly: an honest hub may round them differently",
                advice="Run `mythos watch calibrate`, then pass its file as --calibration.",
            )
        return rule

    def _recheck(self, scope: Scope, *, from_time: bool) -> list[Result]:
        secret = self.folder.secret
        results = list[Result]()
        drawn = draw(scope.batches, secret, self.percent, self.at_least)
        if isinstance(self.reference, Scorer):
            checker = ClaimChecker(self.reference, self.weights)
        else:
            checker = Checker(self.reference, self.weights, functools.partial(seed_key, secret))
        # Only an audit from a given time excuses unseeded answers, or a hub could backdate its batches.
        for result in recheck(drawn, self.hub.open, checker, self.folder.first_key if from_time else None):
            results.append(result)
            self.progress(len(results), len(drawn))
        return results
