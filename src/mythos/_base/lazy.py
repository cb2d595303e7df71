"""Import a package's public names on first use, so that a process loads only the modules that it needs.

A package lists its imports under `if TYPE_CHECKING:`, where type checkers and readers find them:

    if TYPE_CHECKING:
        from mythos.custody.lease import Lease
    else:
        __getattr__, __dir__ = lazy_imports(__name__)

The package then behaves as if it had run those imports: `dir()` and `help()` list the names, and its modules
are attributes of it, as in `mythos.custody.seal`.
"""

from __future__ import annotations

import ast
import functools
import importlib
import sys
from collections.abc import Callable
from importlib.util import find_spec
from typing import Any

from mythos.proof_errors import InputError


class _MissingExtraError(InputError, ModuleNotFoundError):
    """A public name needs an extra that is not installed. Callers catch either base class."""


def lazy_imports(package: str, *, extra: str = "") -> tuple[Callable[[str], object], Callable[[], list[str]]]:
    """Return the `__getattr__` and the `__dir__` of a package.

    Args:
        package: the package's `__name__`.
        extra: the extra that its lazy names need. Without it `dir()` leaves them out, so that `help()` works.
    """

    def load(name: str) -> object:
        """Import a public name of the package, or else its public submodule of that name."""
        module_name = _modules_by_name(package).get(name)
        if module_name:
            module = _import(module_name, extra, purpose=f"{package}.{name}")
            return getattr(module, name)

        is_public_name = name.isidentifier() and not name.startswith("_")
        if is_public_name and find_spec(f"{package}.{name}"):
            return importlib.import_module(f"{package}.{name}")

        raise AttributeError(f"module {package!r} has no attribute {name!r}")

    def names() -> list[str]:
        """List the package's names. `help()` loads each, so those that need a missing extra are left out."""
        from mythos._base.extras import is_installed

        loaded = vars(sys.modules[package])
        if extra and not is_installed(extra):
            return sorted(loaded)

        return sorted({*loaded, *_modules_by_name(package)})

    return load, names


@functools.cache
def _modules_by_name(package: str) -> dict[str, str]:
    """Read from a package's source which module defines each name that it imports only for type checkers."""
    # The loader also has the source when the package lies in a zip file.
    loader: Any = sys.modules[package].__loader__
    source = ast.parse(loader.get_source(package))

    # Every `if` at the top level is taken for `if TYPE_CHECKING:`.
    if_blocks = [statement for statement in source.body if isinstance(statement, ast.If)]
    modules: dict[str, str] = {}
    for block in if_blocks:
        for statement in block.body:
            if isinstance(statement, ast.ImportFrom) and statement.module:
                modules |= {alias.name: statement.module for alias in statement.names}

    return modules


def _import(module: str, extra: str, *, purpose: str) -> object:
    """Import a module. If a library of the extra is missing, say how to install it."""
    try:
        return importlib.import_module(module)
    except ModuleNotFoundError as error:
        from mythos._base.extras import extra_for, install_command

        needed_extra = extra_for(error, prefer=extra) if extra else None
        if not needed_extra:
            raise

        library = str(error.name).partition(".")[0]
        missing = _MissingExtraError(
            f"{purpose} needs {library}", advice=f"Run: {install_command(needed_extra)}"
        )
        missing.name = error.name  # Whoever catches a `ModuleNotFoundError` reads the module from here.
        raise missing from error
