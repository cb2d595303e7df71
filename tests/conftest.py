"""Fixtures and rules for the whole suite.

A skip is loud: its reason is printed in the summary. Under `make test-all` only a missing shared folder or outside vectors,
missing hardware and a missing browser, database server or other program are allowed; any other skip fails the run.
"""

import atexit
import fcntl
import gc
import json
import os
import shutil
import ssl
import sys
import tempfile
from collections.abc import Generator
from pathlib import Path
from typing import Any
from unittest.mock import patch

import httpx
import pytest
from click.testing import CliRunner, Result
from hypothesis import HealthCheck, settings
from tests.tiers import TierGuard, tier_of

from mythos._base.extras import extra_for, is_installed

ROOT = Path(__file__).parents[1]
SHARED = ROOT.parent / "shared"
STATE = tempfile.mkdtemp(prefix="mythos-tests-")  # instead of the person's own
os.environ["XDG_STATE_HOME"] = STATE
atexit.register(shutil.rmtree, STATE, ignore_errors=True)
os.environ["no_proxy"] = ",".join(
    ["127.0.0.1", "localhost", os.environ.get("no_proxy", os.environ.get("NO_PROXY", ""))]
)
os.environ["OMP_NUM_THREADS"] = "1"  # tests run side by side, each on one core
TIER = pytest.StashKey[str]()  # of the running test
ALLOWED_SKIPS = tuple(
    f"{what} missing:"
    for what in ("shared folder", "outside vectors", "hardware", "browser", "database", "program")
)


TEST_ONLY = {
    "scim2_client": "scim",
    "scim2_tester": "scim",
    "omne_attest": "attestation",
    "openpyxl": "synthesis",
}
"""Modules that only the tests of an extra need; the others are in `mythos._base.extras.EXTRAS`."""

ALL = os.environ.get("MYTHOS_TEST_ALL") == "1"
"""Whether this is `make test-all`."""

steady = settings(
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.function_scoped_fixture],
    print_blob=True,
    derandomize=True,
)
settings.register_profile("quick", steady, max_examples=20)
settings.register_profile("soak", steady, max_examples=100)
settings.register_profile("explore", steady, max_examples=1000, derandomize=False)
settings.load_profile("quick")
"""A busy machine is no defect: slow inputs are not judged, only wrong ones. A property that needs more examples
than others, or whose examples are dear, asks for a multiple or a part of `settings.default.max_examples`."""


@pytest.fixture(scope="session")
def root() -> Path:
    """The checkout."""
    return ROOT


@pytest.fixture(scope="session")
def shared() -> Path:
    """Cases and stored homes beside the checkout; skips when a clone has none."""
    if not SHARED.is_dir():
        pytest.skip(f"shared folder missing: {SHARED.name}")
    return SHARED


@pytest.fixture(scope="session")
def vectors() -> Path:
    """The vectors that others publish (`tests/vectors/outside.toml`); skips until they are downloaded."""
    for folder in (ROOT / ".vectors", SHARED / "vectors"):
        if folder.is_dir():
            return folder

    pytest.skip("outside vectors missing: run `make vectors` to download them")


@pytest.fixture(scope="session")
def everything() -> bool:
    """Whether this is `make test-all`, which spares nothing."""
    return ALL


@pytest.fixture(scope="session")
def world(tmp_path_factory):
    """A served log with two witnesses, shared by everybody (`tests.estate`)."""
    from tests.estate import served

    with served(tmp_path_factory.mktemp("world")) as log:
        yield log


@pytest.fixture(scope="session")
def smollm2(root: Path) -> Path:
    """The real model, fetched once; skips loudly without a network and without the cache."""
    from mythos.errors import NetworkError
    from mythos.weights.fetch import resolve

    cache = Path(os.environ.get("MYTHOS_TEST_CACHE", root / ".pytest_cache" / "models"))
    cache.mkdir(parents=True, exist_ok=True)
    cache.chmod(0o700)
    with (cache / "lock").open("w") as one_at_a_time:
        fcntl.flock(one_at_a_time, fcntl.LOCK_EX)
        try:
            return resolve("smollm2", cache)
        except NetworkError as error:
            pytest.skip(f"hardware missing: a network to fetch the model ({error})")


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(TierGuard(), "tiers")

    # Each worker gets a session, as each service of `mythos up` does: engines yield to all else in theirs.
    if hasattr(config, "workerinput"):
        os.setsid()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--record-documents", metavar="FILE", help="note the keys of every --json document")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    for mark in item.iter_markers("extra"):
        if not is_installed(mark.args[0]):
            pytest.skip(f"extra missing: pip install 'mythos-hub[{mark.args[0]}]'")
    item.config.stash[TIER] = tier_of(item)


@pytest.fixture(scope="session", autouse=True)
def released_documents(pytestconfig: pytest.Config) -> Generator[None]:
    """Fail the test in which a command prints a document that lacks a released key."""
    from tests.released import documents

    invoke = CliRunner.invoke

    def checked(self: CliRunner, cli: Any, args: Any = None, *more: Any, **options: Any) -> Result:
        result = invoke(self, cli, args, *more, **options)
        arguments = [str(argument) for argument in args or ()]
        found = "--json" in arguments and documents.printed(cli, arguments, result.stdout)
        if found and (record := pytestconfig.getoption("--record-documents")):
            with open(record, "a", encoding="utf-8") as file:
                file.write(json.dumps(found) + "\n")
        elif found:
            lost = documents.lost(*found) if pytestconfig.stash[TIER] == "quick" else []
            assert not lost, f"`{found[0]} --json` lost {lost}"
        return result

    with patch.object(CliRunner, "invoke", checked):
        yield


@pytest.fixture(scope="session", autouse=True)
def one_tls_context() -> Generator[None]:
    """Let the tests' own HTTP clients share the public root certificates, which each would load again."""
    usual_context = httpx.create_ssl_context()

    def create(verify: Any, cert: Any, trust_env: bool) -> ssl.SSLContext:
        if verify is True and cert is None:
            return usual_context
        return httpx.create_ssl_context(verify, cert, trust_env)

    with patch("httpx._transports.default.create_ssl_context", create):
        yield


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Files with a long or a slow test come first, so that no worker is left alone at the end."""
    long_files = {item.path for item in items if tier_of(item) == "long"}
    slow_files = {item.path for item in items if tier_of(item) != "quick"}

    # These slow files take ten minutes each.
    long_files |= {ROOT / "tests/released/test_home.py", ROOT / "tests/hub/test_sandbox.py"}

    items.sort(key=lambda item: (item.path not in long_files, item.path not in slow_files))


def pytest_collection() -> None:
    """Importing the tests makes millions of objects that stay, and searching them for garbage takes seconds."""
    gc.disable()


def pytest_collection_finish() -> None:
    """Keep the collected tests and their modules out of every later garbage collection, and make those rarer."""
    gc.collect()
    gc.freeze()
    gc.set_threshold(20_000)
    gc.enable()


def _missing(error: BaseException | None) -> str | None:
    """The reason to skip what ended with this error; None where it is another one."""
    while error is not None and not isinstance(error, ModuleNotFoundError):
        error = error.__cause__
    name = (error.name or "").partition(".")[0] if error else ""
    extra = extra_for(error) or TEST_ONLY.get(name)
    return extra and f"Skipped: extra missing: pip install 'mythos-hub[{extra}]'"


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Generator[None, Any, Any]:
    report = yield
    if report.failed and (reason := _missing(report.call.excinfo.value)):
        report.outcome, report.longrepr = "skipped", (str(collector.path), 0, reason)
    return report


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, Any]:
    report = yield
    if report.failed and call.excinfo and (reason := _missing(call.excinfo.value)):
        report.outcome, report.longrepr = "skipped", (str(item.path), item.location[1], reason)
    return report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    if not ALL:
        return
    skipped = [report.longrepr[2] for report in terminalreporter.getreports("skipped") if report.longrepr]
    forbidden = [reason for reason in skipped if not _allowed(reason)]
    if forbidden:
        terminalreporter.section("skips that make test-all does not allow")
        for reason in forbidden:
            terminalreporter.line(reason)


def pytest_sessionfinish(session: pytest.Session) -> None:
    if not ALL:
        return
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    reports = reporter.getreports("skipped") if reporter else []
    if any(not _allowed(report.longrepr[2]) for report in reports if report.longrepr):
        session.exitstatus = pytest.ExitCode.TESTS_FAILED


def _allowed(reason: str) -> bool:
    return reason.removeprefix("Skipped: ").startswith(ALLOWED_SKIPS)


@pytest.fixture
def local_ray(monkeypatch: pytest.MonkeyPatch) -> Generator[dict[str, str]]:
    """An environment in which Ray stays on the loopback and joins no other test's cluster.

    Even with usage statistics off, a head node queries the clouds' metadata services unless the home folder
    has a cluster configuration.
    """
    with tempfile.TemporaryDirectory(prefix="r", dir="/tmp", ignore_cleanup_errors=True) as folder:
        Path(folder, "ray_bootstrap_config.yaml").write_text("provider: {type: local}\n")
        # Without this module Ray leaves out its dashboard, which takes fixed ports and starts so slowly that
        # a busy machine misses Ray's built-in limit of 15 seconds.
        (hidden := Path(folder, "hidden")).mkdir()
        (hidden / "aiohttp_cors.py").write_text("raise ModuleNotFoundError('no dashboard in tests')\n")
        monkeypatch.setitem(sys.modules, "aiohttp_cors", None)
        if "ray" in sys.modules:  # an earlier test imported it
            monkeypatch.delitem(sys.modules, "ray.dashboard.optional_deps", raising=False)
            monkeypatch.setattr("ray._private.ray_constants.ENABLE_RAY_CLUSTER", False)
        environment = {
            "PYTHONPATH": str(hidden),
            "HOME": folder,
            "RAY_TMPDIR": folder,
            "RAY_USAGE_STATS_ENABLED": "0",
            "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",  # on Linux too: 127.0.0.1 is the node's address
        }
        for name, value in environment.items():
            monkeypatch.setenv(name, value)
        yield environment
