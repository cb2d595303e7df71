"""Routes and access control for the directive pages."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any
from urllib.parse import urlencode

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from mythos.access.directive import Directive
from mythos.console import directive_pages as pages
from mythos.console.orders import Orders, Snapshot, compose, sessions
from mythos.console.page import DIRECTIVES as HERE
from mythos.console.page import render
from mythos.console.responses import HEADERS, page, read_form, see_other, sign_in_for
from mythos.console.visitor import Visitor
from mythos.errors import AccessError, FormatError, InputError, NetworkError
from mythos.hub import Parts, Serving
from mythos.units import Instant


class DirectiveRoutes:
    """Operators see everything that their hub holds; a tenant sees the decisions about their own people.

    Args:
        parts: the hub.
        orders: the directives that it enforces, or None.
        visitor: identifies the visitor of a request.
    """

    def __init__(
        self, parts: Parts, orders: Orders | None, visitor: Callable[[Request], Awaitable[Visitor]]
    ) -> None:
        self._parts = parts
        self._orders = orders
        self._visitor = visitor
        self._weights = ""

    def routes(self) -> list[Route]:
        """The routes. All of them need a session."""
        return [
            Route(HERE, self._overview),
            Route(f"{HERE}/person", self._person),
            Route(f"{HERE}/reach", self._reach),
            Route(f"{HERE}/draft", self._draft, methods=["GET", "POST"]),
            Route(f"{HERE}/file", self._file, methods=["POST"]),
            Route(f"{HERE}/issue", self._issue, methods=["POST"]),
        ]

    def _snapshot(self, orders: Orders) -> Snapshot:
        serving = self._parts.keeper.state
        if isinstance(serving, Serving):
            self._weights = str(serving.weights)
        return orders.snapshot(self._weights, Instant.now())

    async def _overview(self, request: Request) -> Response:
        visitor = await self._visitor(request)
        orders = self._orders
        if not visitor.name:
            return sign_in_for(HERE)
        if orders is None:
            return page(request, visitor, render("directives/absent", visitor, opening=False))
        snapshot = self._snapshot(orders)
        if not snapshot.model:
            return page(request, visitor, render("directives/absent", visitor, opening=True))
        if not visitor.operates:
            visible = visible_to(visitor, snapshot)
            if len(visible) == 1:
                return page(
                    request,
                    visitor,
                    await run_in_threadpool(pages.person_page, visible[0], snapshot, visitor),
                )
            body = await run_in_threadpool(
                render, "directives/yours", visitor, snapshot=snapshot, visible=visible
            )
            return page(request, visitor, body)
        trouble = pages.DirectiveOutage(orders.trouble) if orders.trouble else None
        newest = snapshot.held.law.known.get(max(snapshot.held.law.known, default=-1))
        reach: dict[str, Any] | None = None
        try:
            reach = await run_in_threadpool(orders.reach, newest.id if newest else "")
        except NetworkError:
            trouble = pages.DirectiveOutage()
        body = await run_in_threadpool(pages.overview, snapshot, reach, trouble, visitor)
        return page(request, visitor, body)

    async def _person(self, request: Request) -> Response:
        visitor = await self._visitor(request)
        name = request.query_params.get("id", "").strip()
        if not visitor.name or self._orders is None or not name:
            return sign_in_for(HERE)
        snapshot = self._snapshot(self._orders)
        if not snapshot.model:
            return see_other(HERE)
        if not visitor.operates and name not in visible_to(visitor, snapshot):
            return see_other(HERE)
        return page(request, visitor, await run_in_threadpool(pages.person_page, name, snapshot, visitor))

    async def _reach(self, request: Request) -> Response:
        visitor = await self._visitor(request)
        name = request.query_params.get("id", "")
        if not visitor.operates or self._orders is None or not name:
            return sign_in_for(HERE)
        try:
            reach = await run_in_threadpool(self._orders.reach, name)
            trouble = None
        except NetworkError:
            reach = None
            trouble = pages.DirectiveOutage()
        return page(
            request, visitor, pages.reach_page(name, self._snapshot(self._orders), reach, trouble, visitor)
        )

    async def _draft(self, request: Request) -> Response:
        visitor = await self._visitor(request)
        orders = self._orders
        if not visitor.operates or orders is None:
            return sign_in_for(f"{HERE}/draft")
        snapshot = self._snapshot(orders)
        serving = self._parts.keeper.state
        if request.method == "GET":
            models = [serving.model] if isinstance(serving, Serving) else []
            return page(request, visitor, pages.draft_page(snapshot, models, visitor))
        form = await read_form(request)
        text = _text(form) or compose(form, snapshot.held, snapshot.now)
        result = None
        problem = ""
        try:
            draft = Directive.parse(text)
            result = await run_in_threadpool(snapshot.preview, draft, sessions(self._parts.admission))
        except (AccessError, FormatError, InputError) as error:
            problem = str(error)
        source = text.decode(errors="replace")
        return page(
            request,
            visitor,
            pages.preview_page(source, snapshot, result, problem, visitor, signs=orders.signs),
        )

    async def _file(self, request: Request) -> Response:
        """The exact bytes to sign, as a file."""
        visitor = await self._visitor(request)
        text = _text(await read_form(request))
        if not visitor.operates:
            return sign_in_for(f"{HERE}/draft")
        try:
            name = pages.file_name(Directive.parse(text).id)
        except (AccessError, FormatError, InputError):
            return see_other(f"{HERE}/draft")
        disposition = {"content-disposition": f'attachment; filename="{name}"'}
        return Response(text, media_type="application/yaml", headers={**HEADERS, **disposition})

    async def _issue(self, request: Request) -> Response:
        """Have the local directive service sign a draft. Available only in a rehearsal."""
        visitor = await self._visitor(request)
        orders = self._orders
        if not visitor.operates or orders is None or not orders.signs:
            return sign_in_for(f"{HERE}/draft")
        text = _text(await read_form(request))
        try:
            issued = await run_in_threadpool(orders.issue, text)
        except NetworkError as error:
            source = text.decode(errors="replace")
            return page(
                request,
                visitor,
                pages.preview_page(source, self._snapshot(orders), None, str(error), visitor, signs=True),
            )
        return see_other(f"{HERE}/reach?{urlencode({'id': issued['id']})}")


def visible_to(visitor: Visitor, snapshot: Snapshot) -> list[str]:
    """The people whom a tenant may see: everyone whose chain of principals includes the tenant."""
    own = [
        name for name, chain in snapshot.people.chains.items() if any(one == visitor.name for _, one in chain)
    ]
    return own or [visitor.name]


def _text(form: dict[str, str]) -> bytes:
    """The form's text field, with the browser's CRLF line ends converted to LF."""
    return form.get("text", "").replace("\r\n", "\n").encode()
