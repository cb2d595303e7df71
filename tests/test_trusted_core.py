"""Each trusted process loads only what the reviewer's guide in SECURITY.md lists, and the core loads no companion."""

import ast
import contextlib
import re
import signal
import subprocess
import sys
from dataclasses import replace
from importlib import metadata
from pathlib import Path

import httpx
import pytest
from tests.deployment import EarlyRenewal, run, served_deployment
from tests.estate import LOG, settled
from tests.waiting import until, wait_until

from mythos.evidence import Checkpoint, verifier
from mythos.evidence.merkle import EMPTY_ROOT
from mythos.evidence.predicates import Revocation
from mythos.home.supervisor import answers
from mythos.units import Instant

ROOT = Path(__file__).parents[1]
GUIDE = (
    (ROOT / "SECURITY.md")
    .read_text(encoding="utf-8")
    .partition("## A guide for reviewers")[2]
    .partition("\n## ")[0]
)
SECTIONS = dict(re.findall(r"^### (.+)\n((?:(?!#).*\n)+)", GUIDE, re.MULTILINE))
LISTING = (sys.executable, "-I", str(ROOT / "tests" / "engines" / "listing_engine.py"))
COMMAND = """
import os, signal, sys
signal.signal(signal.SIGUSR1, lambda *_: print("\\nmodules:", *sys.modules, flush=True))
from mythos.cli import main
main()
"""


def listed(*titles):
    rows = [line for title in titles for line in SECTIONS[title].splitlines() if line.startswith("|")]
    return {f"mythos.{name}" for name in re.findall(r"`([\w.]+)`", " ".join(rows))}


def file_of(module):
    path = ROOT / "src" / module.replace(".", "/")
    return path / "__init__.py" if path.is_dir() else path.with_suffix(".py")


def statements_in(module):
    """Count a module's Python statements. Comments, docstrings and line breaks add nothing."""
    nodes = ast.walk(ast.parse(file_of(module).read_bytes()))
    statements = [node for node in nodes if isinstance(node, ast.stmt)]
    docstrings = [
        node for node in statements if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
    ]
    return len(statements) - len(docstrings)


def hold_to_the_guide(modules, title, *inherited):
    """Assert that these loaded modules are those of one section of the guide, and print their size."""
    own = {name for name in modules if name.partition(".")[0] == "mythos"}
    allowed = listed("Common to all", title, *inherited)
    packages = {name.rsplit(".", depth)[0] for name in allowed for depth in (1, 2, 3)}
    assert own - allowed - packages == set(), "SECURITY.md does not list these modules"
    assert listed(title) - own == set(), "SECURITY.md lists these modules, and they are not loaded"

    print(f"\n{title}: {sum(map(statements_in, own)):,} statements in {len(own)} modules")

    # Only what every installation has: libraries also try to import optional ones, which developers may have.
    locked = set(re.findall(r"^([\w-]+)==", (ROOT / "lock" / "core.txt").read_text(), re.MULTILINE))
    installed = {
        module
        for module, names in metadata.packages_distributions().items()
        if not module.startswith("_") and {name.lower().replace("_", "-") for name in names} & locked
    }
    assert installed & set(modules) <= {"cryptography", *re.findall(r"`(\w+)`", SECTIONS[title])}


def imported_by(*modules):
    program = f"import sys, {', '.join(modules)}; print(*sys.modules)"
    return subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=True
    ).stdout.split()


@contextlib.contextmanager
def service(home, socket, *arguments):
    """Run a command that serves on a socket. Yields a function that asks for the modules that it has loaded."""

    def modules():
        process.send_signal(signal.SIGUSR1)
        return next(line for line in process.stdout if line.startswith("modules:")).split()[1:]

    address = f"unix:{socket}"
    line = [sys.executable, "-c", COMMAND, *arguments, f"--home={home.path}", f"--address={address}"]
    with subprocess.Popen(line, stdout=subprocess.PIPE, text=True) as process:
        try:
            wait_until(lambda: answers(address) or process.poll() is not None)
            yield modules
        finally:
            process.kill()


def test_the_guide_lists_the_files_of_the_offline_verifier():
    modules = {f"mythos.{name.removesuffix('.py').replace('/', '.')}" for name in verifier.MODULES}
    hold_to_the_guide(modules, "The offline verifier")


@pytest.mark.slow
def test_a_witness_that_has_cosigned_has_loaded_only_what_is_listed(tmp_path_factory):
    socket = tmp_path_factory.mktemp("w") / "witness"
    with settled() as world, service(world.home, socket, "witness", "serve") as modules:
        with httpx.Client(transport=httpx.HTTPTransport(uds=str(socket)), timeout=None) as client:
            body = f"old 0\n\n{Checkpoint(LOG.name, 0, EMPTY_ROOT).sign(LOG)}"
            assert client.post("http://witness/add-checkpoint", content=body).status_code == 200
        hold_to_the_guide(modules(), "A witness")


@pytest.mark.slow
def test_an_engine_and_a_release_service_load_only_what_is_listed_in_a_grants_whole_life(
    smollm2, tmp_path_factory
):
    folder, hub_folder, engine = tmp_path_factory.mktemp("e"), tmp_path_factory.mktemp("h"), []
    with (
        settled() as world,
        served_deployment(world, smollm2, folder) as estate,
        service(world.home, folder / "real", "release", "serve", "--as=approver-b") as modules,
    ):
        estate = replace(estate, approvers=estate.approvers | {"approver-b": f"unix:{folder / 'real'}"})
        grant = estate.grant()

        async def act(hub):
            await until(lambda: hub.parts.keeper.state.lease["renewal"])
            assert "Tokyo" in (await hub.ask()).text
            engine.extend((await hub.parts.keeper.state.engine.renew({"renewals": []}))["modules"])

        run(estate, grant, hub_folder, act, engine=LISTING, release=EarlyRenewal)
        estate.append(Revocation(grant, "ended", Instant.now()), "owner")
        wait_until(lambda: estate.acts(grant).count("refused") == 2)
        hold_to_the_guide(modules(), "An approver's release service")
    hold_to_the_guide(engine, "The engine")


@pytest.mark.slow
def test_the_custodian_of_a_cell_imports_only_what_is_listed():
    hold_to_the_guide(
        imported_by("mythos.engines.cell.custodian"), "The custodian of a sandboxed server", "The engine"
    )


@pytest.mark.slow
def test_a_hub_its_console_its_client_and_its_auditor_start_without_any_companion():
    commands = (f"mythos.cli.{name}" for name in ("serve", "connect", "mark", "dossier", "approve"))
    modules = imported_by(
        *commands, "mythos.operations.serve.run", "mythos.console.routes", "mythos.watch.drift.check"
    )
    assert [name for name in modules if re.match(r"mythos\.(synthesis|data|model|train|place)\b", name)] == []
