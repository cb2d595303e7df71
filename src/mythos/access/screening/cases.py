"""Screening cases: the hits for one name, on which an officer decides. The log gets a salted commitment."""

from __future__ import annotations

import secrets
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from mythos.errors import AccessError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.statement import commit
from mythos.units import Digest, Instant

if TYPE_CHECKING:  # signing a case does not need the extra `screening`
    from mythos.access.screening.match import Hit, Screen

DISPOSITIONS: Final = ("true-match", "false-match", "needs-more")


@dataclass(frozen=True, slots=True)
class Case:
    """A name, the list it was screened against, and the hits for an officer to review.

    The salt and the document stay with the operator; only `commitment` is logged.
    """

    name: str
    list_digest: Digest
    hits: tuple[Hit, ...]
    opened_at: Instant
    salt: bytes

    @classmethod
    def open(cls, name: str, screen: Screen, hits: tuple[Hit, ...], now: Instant) -> Case:
        """A case with a fresh salt."""
        return cls(name, screen.watchlist.digest, hits, now, secrets.token_bytes(32))

    def document(self) -> dict[str, Any]:
        """The case as JSON, for the officer and for the operator's own file."""
        return {
            "name": self.name,
            "list": str(self.list_digest),
            "openedAt": str(self.opened_at),
            "hits": [
                {
                    "source": hit.entry.source,
                    "id": hit.entry.id,
                    "version": str(hit.entry.version),
                    "score": hit.score,
                    "listed": hit.listed,
                    "compared": list(hit.compared),
                    "by": hit.by,
                    "names": list(hit.entry.names),
                    "countries": list(hit.entry.countries),
                    "born": list(hit.entry.born),
                }
                for hit in self.hits
            ],
        }

    @property
    def commitment(self) -> Digest:
        """The salted digest that identifies this case in the log."""
        return Digest(commit(self.salt, "screening-case", canonical(self.document())))


def check_disposition(text: str) -> str:
    """Return `text` if it is a valid disposition.

    Raises:
        AccessError: it is not one of `DISPOSITIONS`.
    """
    if text not in DISPOSITIONS:
        raise AccessError("not a disposition", expected=" | ".join(DISPOSITIONS), found=text[:40])
    return text
