"""Serve a folder's tables and documents to an agent over MCP (stdio). Needs the extra `mcp`."""

from __future__ import annotations

import asyncio
import json
import logging
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from typing import Any, Final

from mythos.errors import MythosError
from mythos.operations.asking import DataQuery
from mythos.synthesis.agents.server import serve_standard_input
from mythos.synthesis.agents.sheets import Declarations
from mythos.synthesis.agents.tools import Tools, open_to_models
from mythos.synthesis.tables.on_demand import GrowingCapture
from mythos.synthesis.tables.view import permitted

_LOG: Final = logging.getLogger(__name__)


def serve(inquiry: DataQuery, *, cells_to_model: bool) -> None:
    """Serve until the client disconnects. `cells_to_model` shows it all rows of an uncatalogued folder."""
    with AgentSession(inquiry, cells_to_model=cells_to_model) as folder:
        asyncio.run(serve_standard_input(folder.call))


class AgentSession(ExitStack):
    """Runs an agent's tool calls one at a time, rereading the files and the rights for each call.

    No file of data is read before the first call, because a client waits only briefly for the handshake.

    Raises:
        MythosError: the folder or its catalogue cannot be read, or not by this person.
    """

    def __init__(self, inquiry: DataQuery, *, cells_to_model: bool = False) -> None:
        super().__init__()
        self._inquiry = inquiry
        self._cells_to_model = cells_to_model
        inquiry.check_access(cells_to_model=cells_to_model)
        inquiry.rights()
        self._tools: Tools | None = None
        self._open = self.enter_context(ExitStack())
        self._thread = self.enter_context(ThreadPoolExecutor(1))

    async def call(self, name: str, arguments: dict[str, Any]) -> tuple[str, None]:
        """Run a tool. Return its result as JSON, and None because only a hub issues receipts."""
        try:
            result = await asyncio.wrap_future(self._thread.submit(self._run, name, arguments))
        except MythosError as error:
            _LOG.error("%s", error)  # not sent to the agent, since it may quote a file
            message = "The data cannot be read; `mythos ask` tells its owner why."
            result = {"error": {"code": error.code, "message": message}}
        return json.dumps(result, ensure_ascii=False), None

    def _run(self, name: str, arguments: dict[str, Any]) -> dict[str, Any]:
        decide = self._inquiry.rights()
        declarations = Declarations(self._inquiry.declarations)
        view = self._inquiry.view_for_model(cells_to_model=self._cells_to_model)
        view = declarations.applied(permitted(view, decide), decide)
        rows = GrowingCapture(open_to_models(view), self._inquiry.cache)
        if rows.capture.pending:  # each call sees a database as it is now, and leaves no transaction open
            with Tools(view, rows, declarations, decide) as tools:
                return tools.call(name, arguments)

        if self._tools is None or (self._tools.view, self._tools.capture) != (view, rows.capture):
            self._open.close()
            self._tools = self._open.enter_context(Tools(view, rows, declarations))
        self._tools.decide = decide
        self._tools.declarations = declarations
        return self._tools.call(name, arguments)
