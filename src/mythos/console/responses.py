"""HTTP helpers of the console: security headers, redirects and form parsing."""

from __future__ import annotations

from typing import Final
from urllib.parse import parse_qs, urlencode

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from mythos._base.http_body import read_body
from mythos.console.visitor import COOKIE, Visitor
from mythos.errors import QuotaError
from mythos.hub.http.sessions import same_origin

_FORM_LIMIT: Final = 1 << 20
KINDS: Final = {
    ".html": "text/html; charset=utf-8",
    ".css": "text/css; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".mjs": "text/javascript; charset=utf-8",
}
_POLICY: Final = (
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:;"
    " base-uri 'none'; form-action {forms}; frame-ancestors 'none';"
    " require-trusted-types-for 'script'; trusted-types 'none'"
)
DOSSIER: Final = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; frame-ancestors 'none'"
OTHERS: Final = {
    "cache-control": "no-store",
    "cross-origin-opener-policy": "same-origin",
    "cross-origin-resource-policy": "same-origin",
    "permissions-policy": "camera=(), geolocation=(), microphone=()",
    "referrer-policy": "same-origin",
    "x-content-type-options": "nosniff",
}
HEADERS: Final = {"content-security-policy": _POLICY.format(forms="'none'"), **OTHERS}
FORMS: Final = {"content-security-policy": _POLICY.format(forms="'self'"), **OTHERS}
"""Headers for pages with forms that submit to this hub."""


def page(request: Request, visitor: Visitor, body: bytes, status: int = 200) -> Response:
    """An HTML response. A language chosen in the query string is saved in a cookie for a year."""
    response = Response(body, status, media_type=KINDS[".html"], headers=FORMS)
    if request.query_params.get("language") == visitor.language:
        response.set_cookie(COOKIE, visitor.language, max_age=31_536_000, samesite="strict", httponly=True)
    return response


def sign_in_for(path: str) -> Response:
    """Redirect to the sign-in page, which then leads to `path`."""
    return see_other(f"/console/sign-in?{urlencode({'next': path})}")


def see_other(path: str) -> Response:
    """Redirect to a local path. Anything that could lead to another site goes to `/` instead."""
    safe = path.startswith("/") and not path.startswith(("//", "/\\"))
    return RedirectResponse(path if safe else "/", 303, headers=HEADERS)


async def read_form(request: Request) -> dict[str, str]:
    """Parse a posted form. A cross-origin or oversized form yields no fields."""
    if not same_origin(request):
        return {}
    body = (await posted(request)).decode(errors="replace")
    try:
        fields = parse_qs(body, max_num_fields=20)
    except ValueError:  # too many fields
        return {}
    return {name: values[0] for name, values in fields.items()}


async def posted(request: Request) -> bytes:
    """Return the request's body, or nothing if it is too large."""
    try:
        return await read_body(request, _FORM_LIMIT)
    except QuotaError:
        return b""
