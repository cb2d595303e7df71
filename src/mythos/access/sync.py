"""The signed messages with which a hub gets directives from the owner.

The hub signs each request, and the owner signs each response together with the request's nonce. Nobody in
between can add, drop or replay anything, even without TLS. (The lease has its own signed form: see
`mythos.access.lease`.)

    POST /v1/follow       {after, links, wait}: long poll for newer entries and links
    POST /v1/lease        a challenge; the signed lease, or 403 with the reason
    POST /v1/acknowledge  the hub's signed acknowledgement, exactly as it goes into the log
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from mythos._base.http_async import AsyncPeer as Line
from mythos.errors import EvidenceError, MalformedError
from mythos.evidence.canonical_json import canonical, fields, parse_canonical, text
from mythos.evidence.note import SigningKey, VerifyKey, decode64, encode64
from mythos.evidence.statement import pae
from mythos.units import Digest

__all__ = ["Line", "News", "question", "read_question", "read_told", "tell"]

_REQUEST_TYPE: Final = "application/vnd.mythos.directive-question+json"
_RESPONSE_TYPE: Final = "application/vnd.mythos.directive-news+json"
_RESPONSE_LIMIT: Final = 256 << 20
_REQUEST_LIMIT: Final = 1 << 16


@dataclass(frozen=True, slots=True)
class News:
    """An update from the owner: log size, new chain links, and trust roots, identities and derivations."""

    size: int
    links: list[Any]
    entries: list[tuple[int, bytes]]

    def to_bytes(self) -> bytes:
        """The body that the owner signs."""
        entries = [[index, encode64(data)] for index, data in self.entries]
        return canonical({"size": self.size, "links": self.links, "entries": entries})


def question(hub: str, about: dict[str, Any], key: SigningKey) -> bytes:
    """Sign a hub's request. `about` includes the path, so that it cannot be replayed on another route."""
    payload = canonical({"hub": hub, "about": about})
    signature = key.sign(pae(_REQUEST_TYPE, payload))
    return canonical({"payload": encode64(payload), "sig": encode64(signature)})


def read_question(data: bytes, path: str, key_of: Callable[[str], VerifyKey | None]) -> tuple[str, Any]:
    """Verify a signed request, and return the hub's name and the request's content.

    Raises:
        EvidenceError: not a request for this path, or not signed by the hub that it names.
    """
    envelope = fields(parse_canonical(data, _REQUEST_LIMIT), "payload", "sig", what="a request")
    payload = _decoded(envelope, "payload")
    request = fields(parse_canonical(payload, _REQUEST_LIMIT), "hub", "about", what="a request")
    hub = text(request["hub"], what="hub")

    key = key_of(hub)
    is_signed = key is not None and key.verify(_decoded(envelope, "sig"), pae(_REQUEST_TYPE, payload))

    match request["about"]:
        case {"path": str(signed_path)} if is_signed and signed_path == path:
            return hub, request["about"]
        case _:
            raise EvidenceError(
                "the request is not signed for this route by a hub that a grant names", found=hub[:80]
            )


def tell(hub: str, nonce: str, body: bytes, key: SigningKey) -> bytes:
    """Sign the owner's response, binding `body` to the hub and the request's nonce."""
    signature = key.sign(pae(_RESPONSE_TYPE, _signed_payload(hub, nonce, body)))
    return canonical({"body": encode64(body), "sig": encode64(signature)})


def read_told(data: bytes, hub: str, nonce: str, keys: Callable[[News], Iterable[VerifyKey]]) -> News:
    """Verify the owner's response and return the update in it.

    Args:
        data: the response body.
        hub: the hub that sent the request.
        nonce: the request's nonce.
        keys: returns the owner's keys after verifying and applying any trust roots in the update.

    Raises:
        EvidenceError: not a response to this request, or not signed by the owner.
    """
    envelope = fields(parse_canonical(data, _RESPONSE_LIMIT), "body", "sig", what="a response")
    body = _decoded(envelope, "body")
    signature = _decoded(envelope, "sig")

    # The update is read before its signature is checked, because it may bring the owner's new key.
    news = _read_news(body)
    message = pae(_RESPONSE_TYPE, _signed_payload(hub, nonce, body))
    if not any(key.verify(signature, message) for key in keys(news)):
        raise EvidenceError("the update is not signed by the owner for this request")
    return news


def _read_news(body: bytes) -> News:
    document = fields(parse_canonical(body, _RESPONSE_LIMIT), "size", "links", "entries", what="an update")
    try:
        entries = [(int(index), decode64(entry)) for index, entry in document["entries"]]
        return News(int(document["size"]), list(document["links"]), entries)
    except (TypeError, ValueError) as error:
        raise MalformedError("the owner's update is malformed", found=str(error)[:120]) from error


def _decoded(envelope: Mapping[str, Any], name: str) -> bytes:
    return decode64(text(envelope[name], what=name))


def _signed_payload(hub: str, nonce: str, body: bytes) -> bytes:
    return canonical({"hub": hub, "nonce": nonce, "digest": str(Digest.of(body))})
