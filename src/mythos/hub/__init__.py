"""The hub's API server (the front): OpenAI-compatible, with a receipt for every answer, and no weights.

A hub is two processes. The front parses HTTP and handles API keys, admission and receipts. The engine (see
`mythos.engines`) holds the lease and the decrypted weights. The front starts the engine and relays the
approvers' key shares to it. If the engine dies, the front logs that and starts another.

    sock = listen("127.0.0.1", 8642)                      # a busy port fails before any key release
    await serve(Settings(folder, log, key), sock, make_opener, ready, stop)

A request passes `http.app` (routing), `http.auth` (authentication) and `protocol` (parsing), and is then run
by `serving.answer`. `serving.admission` applies `policy`, queues the request and can end ("cut") it at any
moment. `storage.receipts` journals it before the first token and completes its receipt at the end. One of the
`backends` generates the answer. `backends.lifecycle` keeps an engine running, `backends.sealed` obtains its
keys, `storage.store` is the database hub.db, and `server` wires the parts together. A question about data
takes the same path, with `asking.pool` in the engine's place. The package `front` is another server, which
stands before several hubs.

Three rules hold. A receipt's journal line is durable before the first token, so a crash leaves a signed
receipt marked `lost`, and never one for an answer that was not given. Whatever ends an answer early goes
through `Admission.cut`. Prompts and answers never appear in a log, a metric or an unencrypted file. The
exception is the rows of a tenant's own tables, which `asking` caches unencrypted for a person's next
question.

Names are loaded on first use: making an API key needs no HTTP server.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from mythos._base.lazy import lazy_imports

if TYPE_CHECKING:
    from mythos.hub.backends.lifecycle import Keeper, Opener, Serving
    from mythos.hub.server import Settings, listen, serve
    from mythos.hub.serving.admission import Admission, Asking, Decider, Decision, allow
    from mythos.hub.serving.answer import Limits, Parts
    from mythos.hub.storage.receipts import Receipts
    from mythos.hub.storage.store import Store, open_store
else:
    __getattr__, __dir__ = lazy_imports(__name__)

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
