"""Holds each test to its tier: only a marked one starts processes or needs a heavy extra, and only a long one root."""

import ctypes.util
import os
import platform
import sys
import traceback
from multiprocessing.process import BaseProcess

import pytest

TIERS = ("soak", "long", "slow", "main_job")
"""The markers that let a test start processes. If a test has several, the first of these counts."""

_ROOT_EVENT = "tests.need_root"
_PROCESS_EVENTS = {"subprocess.Popen", "os.fork", "os.forkpty", "os.posix_spawn", "os.system"}
_LOOKUPS = {ctypes.util.__file__, platform.__file__, "<frozen importlib._bootstrap>"}
"""These ask a program about the machine, once, in whichever test first imports or calls a library."""


def tier_of(item):
    return next((tier for tier in TIERS if item.get_closest_marker(tier)), "quick")


def need_root(purpose):
    """Skip the running test unless it runs as root, and fail it unless its tier allows root."""
    sys.audit(_ROOT_EVENT)
    if os.geteuid():
        pytest.skip(f"hardware missing: root, {purpose}")


class TierGuard:
    """A plugin that fails a test which needs more than its tier has."""

    def __init__(self):
        self._tier = None
        self._started = 0
        self._started_before_test = 0
        self._fixtures_with_processes = set()

        sys.addaudithook(self._audit)

        # The method `spawn` of multiprocessing raises no audit event.
        start = BaseProcess.start

        def counted_start(process):
            self._started += 1
            start(process)

        BaseProcess.start = counted_start

    def _audit(self, event, _arguments):
        if event == _ROOT_EVENT and self._tier not in {"long", "soak"}:
            pytest.fail("This test needs root, so mark it with @pytest.mark.long.")

        if event in _PROCESS_EVENTS:
            callers = {frame.f_code.co_filename for frame, _ in traceback.walk_stack(sys._getframe())}
            self._started += callers.isdisjoint(_LOOKUPS)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item):
        self._tier = tier_of(item)
        self._started_before_test = self._started

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef):
        """Remember a shared fixture that starts a process, so that not only its first test is found."""
        started_before = self._started
        value = yield

        if self._started > started_before and fixturedef.scope != "function" and not fixturedef.params:
            self._fixtures_with_processes.add(fixturedef)
        return value

    def uses_process(self, item):
        fixtures = {definitions[-1] for definitions in item._fixtureinfo.name2fixturedefs.values()}
        return self._started > self._started_before_test or bool(fixtures & self._fixtures_with_processes)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self, item):
        report = yield
        if tier_of(item) != "quick":
            return report

        if report.passed and report.when == "call" and self.uses_process(item):
            _fail(report, "This test starts a process, so mark it with @pytest.mark.slow.")
        elif _lacks_extra(report):
            _fail(
                report,
                "This test needs an extra that `make test` does not install, so mark it with @pytest.mark.slow.",
            )
        return report

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_make_collect_report(self, collector):
        report = yield

        if _lacks_extra(report) and collector.path.is_file() and not _is_marked_whole(collector.path):
            _fail(
                report,
                "This file needs an extra that `make test` does not install, so set pytestmark = pytest.mark.slow.",
            )
        return report


def _is_marked_whole(path):
    """Whether a file that cannot be imported gives all its tests a tier."""
    source = path.read_text(encoding="utf-8")
    marks = source.partition("\npytestmark = ")[2].partition("\n\n")[0]
    return any(f"mark.{tier}" in marks for tier in TIERS)


def _lacks_extra(report):
    reason = str(report.longrepr) if report.skipped else ""
    return "extra missing" in reason or "could not import" in reason


def _fail(report, reason):
    report.outcome = "failed"
    report.longrepr = reason
