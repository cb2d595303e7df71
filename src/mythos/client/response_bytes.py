"""Compares a response with the one that its receipt commits to, without knowing any API.

`docs/reference/evidence-formats.md` specifies the committed bytes, and `console/static/verify.mjs` is a
second implementation.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import dataclass
from enum import IntEnum
from typing import Any, Final, cast

from mythos._base import strict_json

_COMMENT: Final = re.compile(rb":[ -Z\\-z|-~]*")
"""Printable ASCII without `[` and `{`. No other comment is skipped, because some clients end a line at other
bytes, and some look for `[DONE]` or a JSON object anywhere in a line."""

_NOT_JSON: Final = object()


class Difference(IntEnum):
    """How a response differs from the one that was sent, from the least to the worst."""

    FORMAT = 0
    """It has the same JSON values, written in another way."""
    MEMBERS = 1
    """Its objects have gained or lost members, or its events were merged or split."""
    VALUES = 2
    """A value is another one, or events were moved."""


@dataclass(frozen=True, slots=True)
class Stream:
    """The events of a stream, each ending in an empty line, and the beginning of an unfinished one."""

    events: list[bytes]
    rest: bytes

    def __bytes__(self) -> bytes:
        """Return the bytes to which a receipt commits."""
        return b"".join(self.events) + self.rest


def read_stream(body: bytes, keep_alives: Collection[bytes] = ()) -> Stream:
    """Split server-sent events, and leave out comments, spare empty lines and the events in `keep_alives`."""
    *lines, last_line = body.replace(b"\r\n", b"\n").split(b"\n")
    events: list[bytes] = []
    fields: list[bytes] = []

    for line in lines:
        if line and not _COMMENT.fullmatch(line):
            fields.append(line + b"\n")
        elif not line and fields:
            events.append(b"".join(fields) + b"\n")
            fields = []

    last_line = last_line.removesuffix(b"\r")
    if not _COMMENT.fullmatch(last_line):
        fields.append(last_line)

    rest = b"".join(fields)
    if any(keep_alive.startswith(rest) for keep_alive in keep_alives):
        rest = b""
    return Stream([event for event in events if event not in keep_alives], rest)


def compare_bodies(received: bytes, sent: bytes) -> Difference:
    """Tell how two documents differ whose bytes are not the same."""
    return _compare(_parse_json(received), _parse_json(sent))


def compare_streams(
    received: Stream, sent: Stream, keep_alives: Collection[bytes] = (), *, is_whole: bool = False
) -> Difference:
    """Tell how a stream, which may have been cut, differs from the beginning of the one that was sent.

    With `is_whole` it was not cut, so it is compared with all of that one.
    """
    pings = _documents_of(Stream(list(keep_alives), b""))
    documents = _documents_of(received)
    arrived = [document for document in documents if not _is_keep_alive(document, pings)]
    written = _documents_of(sent)

    # Gateways merge, split, add and drop events. Only the words can then show a change.
    if is_whole and len(arrived) != len(written):
        return Difference.MEMBERS

    difference = _compare(arrived, written[: len(arrived)])

    # Clients that read line by line use an event that never ended.
    is_all_compared = not received.rest and len(arrived) == len(documents)
    return difference if is_all_compared else max(difference, Difference.MEMBERS)


def _is_keep_alive(document: Any, pings: list[Any]) -> bool:
    """Tell whether an event's data is one of `pings`, perhaps with members that a gateway has added."""
    if not isinstance(document, dict):
        return False

    members = cast("dict[str, Any]", document).items()
    return any(ping.items() <= members for ping in pings)


def _documents_of(stream: Stream) -> list[Any]:
    """Parse the data of each event. Gateways add and drop end marks, which are not JSON."""
    documents = (_parse_json(_data_of(event)) for event in stream.events)
    return [document for document in documents if document is not _NOT_JSON]


def _data_of(event: bytes) -> bytes:
    data_lines = [line for line in event.split(b"\n") if line.startswith(b"data:")]
    return b"\n".join(line.removeprefix(b"data:") for line in data_lines)


def _parse_json(data: bytes) -> Any:
    try:
        return strict_json.loads(data)
    except ValueError:
        return _NOT_JSON


def _compare(received: Any, sent: Any) -> Difference:
    if isinstance(received, dict) and isinstance(sent, dict):
        return _compare_objects(cast("dict[str, Any]", received), cast("dict[str, Any]", sent))

    if isinstance(received, list) and isinstance(sent, list):
        return _compare_lists(cast("list[Any]", received), cast("list[Any]", sent))

    is_same = received == sent and isinstance(received, bool) == isinstance(sent, bool)
    return Difference.FORMAT if is_same else Difference.VALUES


def _compare_objects(received: dict[str, Any], sent: dict[str, Any]) -> Difference:
    worst = Difference.FORMAT if received.keys() == sent.keys() else Difference.MEMBERS
    for name in received.keys() & sent.keys():
        worst = max(worst, _compare(received[name], sent[name]))
    return worst


def _compare_lists(received: list[Any], sent: list[Any]) -> Difference:
    if len(received) != len(sent):
        return Difference.VALUES
    return max(map(_compare, received, sent), default=Difference.FORMAT)
