"""Type commands in a data directory of their own, with stand-ins for other machines and processes."""

import inspect
import json
import pkgutil
import shlex
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.estate import KEYS, LOG, POLICY_TEXT, WITNESSES, MemoryLog

from mythos._base.files import private_folder, write_private
from mythos.cli import cli
from mythos.evidence.client import LogClient
from mythos.home.layout import Home


@pytest.fixture
def mythos(tmp_path, monkeypatch, capsys):
    """Run a line in a folder with the empty files `a` and `b`. Errors are raised, and not printed."""

    def run(line, *, terminal=""):
        monkeypatch.setattr(sys, "stdin", SimpleNamespace(isatty=bool))
        for name in ("stdin", "stdout", "stderr"):
            monkeypatch.setattr(getattr(sys, name), "isatty", lambda name=name: name == terminal)

        status = 0
        try:
            cli.main(shlex.split(line), standalone_mode=False)
        except SystemExit as end:
            status = end.code

        out, err = capsys.readouterr()
        return SimpleNamespace(
            status=status, out=out, err=err, json=json.loads(out) if "--json" in line else None
        )

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(Home, "runtime", private_folder(tmp_path / "run"))
    monkeypatch.setattr(Home, "use_tls", lambda _: None)
    for name in "ab":
        Path(name).touch()

    run.home = Home(private_folder(Path(".mythos")))
    return run


@pytest.fixture
def memory_log(mythos, monkeypatch):
    """Give the data directory the estate's keys and policy, and let a log in memory answer at every address."""
    keys = {(name, name): KEYS[name] for name in ("owner", "approver-b", "host")}
    for (party, name), key in (keys | {("owner", "log"): LOG, ("host", "second"): WITNESSES[1]}).items():
        write_private(mythos.home.key(party, name), key.to_text().encode())
    write_private(mythos.home.policy, POLICY_TEXT.encode())

    log = MemoryLog()
    for name in ("append", "checkpoint", "consistency", "entries", "inbox", "send", "status", "wait"):
        monkeypatch.setattr(LogClient, name, getattr(log, name))
    return log


@pytest.fixture
def stand_in(monkeypatch):
    """Replace a function that serves, or needs another machine or a model. Return its last arguments by name."""

    def replace(name, result=None, *, does=None):
        def call(*arguments, **options):
            bound = signature.bind(*arguments, **options)
            bound.apply_defaults()
            vars(given).update(bound.arguments)
            return does(given) if does else result

        given = SimpleNamespace()
        real = pkgutil.resolve_name(f"mythos.{name}")
        signature = inspect.signature(real)
        real_functions[id(call)] = call, real
        monkeypatch.setattr(f"mythos.{name}", call)
        return given

    real_functions = {}
    loaded_before = set(sys.modules)
    yield replace

    # Commands import their modules late, and a module that was imported meanwhile has taken the stand-in.
    for module in sys.modules.keys() - loaded_before:
        for attribute, value in list(vars(sys.modules[module]).items()):
            if id(value) in real_functions:
                _, real = real_functions[id(value)]
                setattr(sys.modules[module], attribute, real)
