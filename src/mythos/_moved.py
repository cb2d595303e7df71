"""Keeps released modules that moved importable under their old names."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Final

MOVED: Final = {
    "mythos.cli.drill_directives": "mythos.drills.directives",
    "mythos.cli.drills": "mythos.drills",
    "mythos.hub.admission": "mythos.hub.serving.admission",
    "mythos.hub.answer": "mythos.hub.serving.answer",
    "mythos.hub.app": "mythos.hub.http.app",
    "mythos.hub.chat_replies": "mythos.hub.protocol.openai_replies",
    "mythos.hub.chat_requests": "mythos.hub.protocol.openai_requests",
    "mythos.hub.desk": "mythos.hub.asking.pool",
    "mythos.hub.desk_process": "mythos.hub.asking.process",
    "mythos.hub.directives": "mythos.hub.policy.directives",
    "mythos.hub.enforcement": "mythos.hub.policy.directives",
    "mythos.hub.enforcement_people": "mythos.hub.policy.people",
    "mythos.hub.enforcement_state": "mythos.access.hub_state",
    "mythos.hub.enforcement_wire": "mythos.access.sync",
    "mythos.hub.keeper": "mythos.hub.backends.lifecycle",
    "mythos.hub.metrics": "mythos.hub.monitoring.metrics",
    "mythos.hub.people": "mythos.hub.policy.people",
    "mythos.hub.questions": "mythos.hub.asking.requests",
    "mythos.hub.receipts": "mythos.hub.storage.receipts",
    "mythos.hub.release": "mythos.hub.backends.sealed",
    "mythos.hub.sandbox": "mythos.hub.adaptation",
    "mythos.hub.shapes": "mythos.hub.protocol.openai_requests",
    "mythos.hub.signals": "mythos.hub.policy.signals",
    "mythos.hub.store": "mythos.hub.storage.store",
    "mythos.hub.upstream_protocol": "mythos.engines.openai_wire",
    "mythos.hub.walls": "mythos.engines.landlock",
    "mythos.hub.written": "mythos.hub.protocol.openai_replies",
    "mythos.strict_yaml": "mythos._base.strict_yaml",
}


class _Moved(MetaPathFinder, Loader):
    """An import finder that resolves an old module name to the new module."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Claim the import of an old name, and leave any other to the remaining finders."""
        del path, target
        return ModuleSpec(fullname, self) if fullname in MOVED else None

    def exec_module(self, module: ModuleType) -> None:
        """Put the new module in the place of the empty one that Python made for the old name."""
        sys.modules[module.__name__] = import_module(MOVED[module.__name__])


def install() -> None:
    """Install the finder once, so that code written for an earlier release can import the old names."""
    if not any(isinstance(finder, _Moved) for finder in sys.meta_path):
        sys.meta_path.append(_Moved())
