"""One request with its response, and the outcomes of judging it that are neither a proof nor a lie."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, Literal

ENDED_EARLY: Final = "it ended early; the part that arrived matches its receipt"

Ended = Literal["complete", "broken", "cancelled"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Observation:
    """What a checker knows of one request and its response. None stands for what it does not know.

    Attributes:
        id: of the receipt that the hub promised.
        ended: `complete` if the whole HTTP response arrived, `broken` if the hub's connection failed first,
            `cancelled` if the client left first.
        words: the answer as a receipt commits to it, for a checker that does not have the response.
        weights: those that may answer, as `DIGEST` or `NAME=DIGEST`. If there are none, the receipt has to
            name the model that the request asks for. With None, any model may answer.
        countries: where the hub may be.
        sent: when the request was sent, in POSIX seconds.
    """

    id: str | None = None
    ended: Ended | None = None
    request: bytes | None = None
    response: bytes | None = None
    words: bytes | None = None
    weights: tuple[str, ...] | None = ()
    countries: tuple[str, ...] = ()
    sent: int | None = None

    @property
    def is_cut(self) -> bool:
        """Whether the HTTP response is known to have ended early."""
        return self.ended in {"broken", "cancelled"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Exchange(Observation):
    """One request and the response that the client was given, as `mythos connect` saw them.

    Attributes:
        caller: a digest of the API key. The key itself is never stored.
    """

    id: str = field()
    caller: str
    ended: Ended = field()
    request: bytes = field()
    response: bytes = field()


@dataclass(frozen=True, slots=True)
class Unproven:
    """An answer that shows no lie, but can never be fully proven.

    Attributes:
        unchecked: whether the client may have used words that were never compared with a receipt, for a
            reason that the hub could have chosen.
    """

    reason: str
    unchecked: bool = False


class NotKnownYet(Exception):  # noqa: N818 (a state, not a failure)
    """The receipt that came decides nothing. With `needs_answer`, one that reveals the response will."""

    def __init__(self, reason: str, *, needs_answer: bool = False) -> None:
        super().__init__(reason)
        self.needs_answer = needs_answer
