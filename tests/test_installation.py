"""Which installation a failed import calls for, and what a lazy name says when its extra is missing."""

import importlib
import sys

import pytest

from mythos._base import extras
from mythos.errors import InputError, MachineError

LAZY = """
from mythos._base.lazy import lazy_imports
if False:
    from json import dumps
    from absent_library.part import Model
else:
    __getattr__, __dir__ = lazy_imports(__name__, extra="{extra}")
"""


@pytest.fixture(autouse=True)
def known_extras(tmp_path, monkeypatch):
    """Three extras, of which the last has a lock file."""
    (tmp_path / "locked.txt").touch()
    monkeypatch.setattr(extras, "_LOCKS", tmp_path)
    monkeypatch.setattr(extras, "has_pip", lambda: True)
    table = {"first": ("json", "absent_library"), "second": ("absent_library",), "locked": ("json", "csv")}
    monkeypatch.setattr(extras, "EXTRAS", table)


@pytest.mark.parametrize(
    ("module", "prefer", "is_small", "advice"),
    [
        ("absent_library.part", "", False, "-m pip install 'mythos-hub[first]'"),
        ("absent_library", "second", False, "'mythos-hub[second]'"),
        ("absent_library", "locked", False, "'mythos-hub[first]'"),
        ("absent_library", "", True, "-r mythos-hub.txt"),
        ("csv", "", True, "locked.txt"),
        ("numpy.linalg", "", False, "-m pip install mythos-hub"),
        ("numpy", "", True, "-r mythos-hub.txt"),
        ("mythos.hub", "", True, "-r mythos-hub.txt"),
        ("mythos.hub", "", False, None),
        ("unknown", "", True, None),
        (None, "", True, None),
    ],
)
def test_a_failed_import_names_the_installation_that_would_help(
    monkeypatch, module, prefer, is_small, advice
):
    monkeypatch.setattr(extras, "is_small_wheel", lambda: is_small)

    error = extras.explain(ModuleNotFoundError(name=module), prefer)

    assert advice in error.advice if advice else error is None


def test_hashes_are_required_only_if_every_extra_has_a_lock_file():
    assert "--no-deps --require-hashes -r " in extras.install_command("locked")
    assert extras.install_command("locked", "first").endswith("'mythos-hub[locked,first]'")


def test_a_librarys_own_error_is_traced_to_the_missing_module_and_a_broken_one_is_not():
    error = RuntimeError()
    error.__cause__ = ModuleNotFoundError(name="csv")

    assert extras.extra_for(error) == "locked"
    assert extras.explain(ImportError(name="numpy")) is None


def test_an_extra_is_installed_only_with_all_of_its_modules():
    extras.require("locked", "signing")

    with pytest.raises(MachineError, match=r"signing needs.*\[first\]"):
        extras.require("first", "signing")


@pytest.mark.parametrize(("extra", "is_listed"), [("", True), ("locked", True), ("second", False)])
def test_lazy_names_are_listed_unless_their_extra_is_missing(
    tmp_path, monkeypatch, request, extra, is_listed
):
    name = f"lazy_with_{extra}"
    (tmp_path / name).mkdir()
    (tmp_path / name / "__init__.py").write_text(LAZY.format(extra=extra))
    (tmp_path / name / "part.py").write_text("SIZE = 7")
    (tmp_path / name / "_private.py").touch()
    monkeypatch.syspath_prepend(tmp_path)
    request.addfinalizer(lambda: [sys.modules.pop(module, None) for module in (name, f"{name}.part")])
    package = importlib.import_module(name)

    assert ("Model" in dir(package)) is is_listed
    assert (package.dumps([]), package.part.SIZE, hasattr(package, "_private")) == ("[]", 7, False)
    assert not hasattr(package, "absent")
    assert not hasattr(package, "absent.part")

    with pytest.raises(ModuleNotFoundError) as failure:
        _ = package.Model
    assert failure.value.name == "absent_library"
    assert isinstance(failure.value, InputError) is bool(extra)
    assert ("[second]" in str(failure.value)) is (extra == "second")


def test_the_small_wheel_takes_no_extra_without_a_lock_file(monkeypatch):
    monkeypatch.setattr(extras, "is_small_wheel", lambda: True)

    assert "-r mythos-hub.txt" in extras.install_command("first")
    assert "not in mythos-party" in str(extras.explain(ModuleNotFoundError(name="absent_library")))
