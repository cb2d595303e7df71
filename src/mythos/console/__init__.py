"""The hub's web console: server-rendered pages, with no build step and no framework.

    /                      what this hub serves; with `mythos up --case`, the example export case
    /console/life          what the log says about the served model
    /console/audits        verdicts and alarms of auditors
    /console/directives    who may not use it, and why; a draft before anybody signs
    /console/chat          talk to the model; each answer's receipt is checked in the browser
    /console/ask           questions to data, each number with its source
    /console/served        who the site serves, by the country of each tenant's parent
    /console/operation     what this hub does right now

A visitor signs in with an API key, or with the link that `mythos up` prints, and gets a session cookie for
that key (`mythos.hub.http.sessions`). Answers come through the hub's API under the key, with the usual access
decisions and receipts. Pages load files only from this hub, call only this hub, and never turn a string into
HTML.

    settings = Settings(..., console=console(policy))

`page` has the shared layout and translations, `responses` the security headers, and `routes` and
`directive_routes` the handlers. Each page has its own module. A "rehearsal" is the local demo, in which one
person holds every key. This package is layered above `services` and below `cli`, so pages can import every
other package and only commands depend on them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from mythos._base.lazy import lazy_imports

if TYPE_CHECKING:
    from mythos.console.routes import console, pages
else:
    __getattr__, __dir__ = lazy_imports(__name__)

__all__ = ["console", "pages"]
