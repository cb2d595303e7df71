"""Two engines with sealed weights behind one front, on a real local Ray cluster."""

import contextlib
import secrets
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from tests.estate import free_port
from tests.hub.operated import host_home, opening, operated
from tests.hub.test_release import estate  # noqa: F401 (a fixture)
from tests.waiting import wait_until

from mythos._base.extras import is_installed
from mythos.errors import MythosError
from mythos.evidence.predicates import Revocation
from mythos.units import Instant


@pytest.fixture
def cluster(root, local_ray, monkeypatch):
    """A head node with room for two engines, in a process of its own."""
    if not is_installed("cluster"):
        pytest.skip("extra missing: pip install 'mythos-hub[cluster]'")

    monkeypatch.setenv("RAY_AUTH_MODE", "token")
    monkeypatch.setenv("RAY_AUTH_TOKEN", secrets.token_hex())
    command = [sys.executable, root / "tests/hub/ray_head.py", str(free_port())]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as head:
        yield head.stdout.readline().strip(), head.pid


def engines_below(pid):
    import psutil  # Ray brings it

    found = []
    for process in psutil.Process(pid).children(recursive=True):
        with contextlib.suppress(psutil.Error):
            if "mythos.engines.process" in process.cmdline():
                found.append(process)
    return found


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore")  # Ray warns of its own deprecated settings
@pytest.mark.long
def test_engines_share_the_work_are_replaced_and_end_with_the_grant_or_the_front(cluster, estate, tmp_path):  # noqa: F811
    address, head = cluster
    assert address.startswith("127.0.0.1:")
    home, grant = host_home(tmp_path / "home"), estate.grant()

    def wiped(count):
        """The reasons of the first `count` wipes, read again only when the log has grown."""
        while True:
            size = estate.log.status()["acknowledged"]
            if len(reasons := estate.reasons(grant, ("wiped",))) >= count:
                return reasons
            with contextlib.suppress(MythosError):
                estate.log.wait(size + 1, "acknowledged", 10)

    def answering_engine(_=None):
        answer = hub.chat()
        assert "Tokyo" in answer.text
        [lease] = opening(hub.receipt(answer), "engine")["leases"]
        assert lease["grant"] == str(grant)
        return lease["releaseRequest"]

    with operated(home, *estate.options(grant), "--ray", address) as hub:
        hub.process.kill()
        assert wiped(1) == ["stopped: the hub was stopped"]
        assert not engines_below(head)

    grant = estate.grant()
    with operated(home, *estate.options(grant), "--ray", address, "--engines", "2") as hub:
        with ThreadPoolExecutor(4) as pool:
            seen = set()
            while len(seen) < 2:
                seen.update(pool.map(answering_engine, range(4)))
        first, _ = engines_below(head)
        first.kill()
        wiped(1)
        answering_engine()
        wait_until(lambda: answering_engine() not in seen)

        estate.append(Revocation(grant, "seized", Instant.now()), "owner")
        assert [reason.partition(":")[0] for reason in wiped(3)] == [
            "killed",
            "revoked",
            "revoked",
        ]
        assert hub.chat().status_code == 503
    assert hub.process.returncode == 0
    assert not engines_below(head)
