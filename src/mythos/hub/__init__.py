"""The front: an OpenAI-compatible API whose every answer leaves a receipt, and which never sees a weight.

A hub is two processes. This one parses HTTP and holds keys of callers, admission and receipts; the engine
(see `mythos.engines`) holds the lease and the plain weights. The front starts it, relays its release, and
when it dies states so and starts another.

    sock = listen("127.0.0.1", 8642)                      # a taken port costs no release
    await serve(Settings(folder, log, key), sock, make_opener, ready, stop)

A request goes through `http.app` (`http.auth`: who calls) and `protocol` (what is asked) into
`serving.answer`, which is its whole life: `serving.admission` decides by `policy`, makes it wait and can cut
it at any moment; `storage.receipts` promises before the first token and commits at the end; one of the
`backends` answers. `backends.lifecycle` keeps an engine open, `backends.sealed` is how it gets opened,
`storage.store` is hub.db, `server` puts it all together. A question to data has the same life, with
`asking.pool` in the engine's place.

Three rules. A receipt's journal line is durable before the first token, so a kill leaves a signed `lost` and
never an answer that was not given. Whatever ends an answer early goes through `Admission.cut`. Nothing that a
person wrote or read stands in a log, a metric or, unencrypted, in a file; only the rows of the tenant's own
tables, which `asking` keeps for a person's next question, are as plain as those tables.

Names are loaded on first use: making an API key needs no HTTP server.
"""

from __future__ import annotations

import importlib
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from mythos.hub.backends.lifecycle import Keeper, Opener, Serving
    from mythos.hub.server import Settings, listen, serve
    from mythos.hub.serving.admission import Admission, Asking, Decider, Decision, allow
    from mythos.hub.serving.answer import Limits, Parts
    from mythos.hub.storage.receipts import Receipts
    from mythos.hub.storage.store import Store, open_store

_HOME: Final = {
    "Admission": "serving.admission",
    "Asking": "serving.admission",
    "Decider": "serving.admission",
    "Decision": "serving.admission",
    "Keeper": "backends.lifecycle",
    "Limits": "serving.answer",
    "Opener": "backends.lifecycle",
    "Parts": "serving.answer",
    "Receipts": "storage.receipts",
    "Serving": "backends.lifecycle",
    "Settings": "server",
    "Store": "storage.store",
    "allow": "serving.admission",
    "listen": "server",
    "open_store": "storage.store",
    "serve": "server",
}

__all__ = [
    "Admission",
    "Asking",
    "Decider",
    "Decision",
    "Keeper",
    "Limits",
    "Opener",
    "Parts",
    "Receipts",
    "Serving",
    "Settings",
    "Store",
    "allow",
    "listen",
    "open_store",
    "serve",
]


def __getattr__(name: str) -> Any:
    if name in _HOME:
        return getattr(importlib.import_module(f"{__name__}.{_HOME[name]}"), name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
