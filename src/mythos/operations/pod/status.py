"""Serve a confidential pod's status over HTTP, since nobody can read its output.

Anybody who reaches the port can read the status. It holds errors about the pod's surroundings, and what the
hub's `/readyz` tells anybody too.
"""

from __future__ import annotations

import asyncio
import re
import socket
import threading
import time
from collections.abc import Callable, Mapping
from typing import Final, Self, TypeVar

from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from mythos._base.http_server import HttpServer
from mythos.errors import MachineError, MythosError
from mythos.evidence.canonical_json import Json, canonical
from mythos.hub import Serving
from mythos.hub.backends.lifecycle import APPROVERS_AWAY
from mythos.hub.serving.answer import EngineState

_Result = TypeVar("_Result")

FINAL_CODES: Final = frozenset({"database_failed", "state_damaged", "state_rolled_back"})
"""Errors that waiting cannot cure, because the pod must start again, perhaps from another disk."""

_FIRST_PAUSE: Final = 1.0
_LONGEST_PAUSE: Final = 15.0
_LONGEST_TEXT: Final = 1000  # other parties choose parts of an error's text
_REVOKED: Final[Json] = {
    "stage": "revoked",
    "code": "revoked",
    "message": "the grant was revoked, and the weights are closed",
    "advice": "The log has the reason. Only a new grant opens the weights again.",
}
_HUB_STAGES: Final = {"starting": "loading", APPROVERS_AWAY: "approvers"}


class StatusServer:
    """A plain HTTP server for non-secret status. As a context manager it runs in its own thread.

    Attributes:
        pages: further handlers, by a regular expression for the path. Each receives the match's one group.
        unsaved: why the state cannot be saved now.
        warnings: what the operator should mend although the pod goes on, by subject. Empty means nothing.
    """

    def __init__(self, port: int) -> None:
        self._socket = socket.create_server(("", port))
        self._server = HttpServer(self._answer)
        self._stage: Json | EngineState = {"stage": "opening"}
        self.pages: dict[str, Callable[[str], Json]] = {}
        self.unsaved = ""
        self.warnings: dict[str, str] = {}

    @property
    def document(self) -> Json:
        """The current stage, with the reason why the pod is still in it."""
        stage = self._stage
        return stage if isinstance(stage, Mapping) else _describe_hub(stage)

    def say(self, stage: str, error: MythosError | OSError | None = None) -> None:
        """Set what `GET /` answers."""
        if isinstance(error, MythosError) and error.code == "revoked":
            self._stage = _REVOKED  # the revoker's reason is not for everybody
        else:
            self._stage = {"stage": stage} | (_describe_error(error) if error else {})

    def follow(self, keeper: EngineState) -> None:
        """Answer with the state of a running hub from now on."""
        self._stage = keeper

    def count(self, done: int, total: int) -> None:
        """Show the bytes done and the total in the current stage."""
        self._stage = {"stage": self.document["stage"], "done": done, "total": total}

    def wait(self, stage: str, step: Callable[[], _Result]) -> _Result:
        """Repeat a step until it succeeds, and show its latest error meanwhile. There is no deadline.

        Raises:
            MythosError: with one of the `FINAL_CODES`.
        """
        self.say(stage)
        pause = _FIRST_PAUSE
        while True:
            try:
                return step()
            except (MythosError, OSError) as error:
                if isinstance(error, MythosError) and error.code in FINAL_CODES:
                    raise
                self.say(stage, error)

            time.sleep(pause)
            pause = min(2 * pause, _LONGEST_PAUSE)

    def __enter__(self) -> Self:
        threading.Thread(target=self._server.run, args=([self._socket],), name="status", daemon=True).start()
        return self

    def __exit__(self, *_error: object) -> None:
        self._server.should_exit = True

    async def _answer(self, scope: Scope, receive: Receive, send: Send) -> None:
        query = scope["query_string"].decode("latin-1")
        document = await asyncio.to_thread(self._page, scope["path"] + (query and f"?{query}"))
        await Response(canonical(document), media_type="application/json")(scope, receive, send)

    def _page(self, target: str) -> Json:
        warnings = [_shortened(text) for text in [*self.warnings.values()] if text]
        notes = {"unsaved": self.unsaved or None, "warnings": warnings or None}

        for pattern, page in [*self.pages.items()]:
            if asked := re.fullmatch(pattern, target):
                try:
                    return page(asked[1] or "")
                except MythosError as error:
                    return {"stage": self.document["stage"]} | _describe_error(error) | notes
        return self.document | notes


def _describe_error(error: MythosError | OSError) -> Json:
    if isinstance(error, OSError):
        error = MachineError(str(error))

    texts = {name: getattr(error, name) for name in ("code", "message", "expected", "found", "advice")}
    return {name: _shortened(text) for name, text in texts.items() if text}


def _describe_hub(keeper: EngineState) -> Json:
    state = keeper.state
    if isinstance(state, Serving):
        return {"stage": "serving"}
    if state.code == "revoked":
        return _REVOKED

    stage = _HUB_STAGES.get(state.code, "closed")
    return {"stage": stage, "code": state.code, "message": _shortened(state.message)}


def _shortened(text: str) -> str:
    return text[:_LONGEST_TEXT].encode(errors="replace").decode()
