"""The context of a running command: its party, home, log and output format.

@command.command()
@click.argument("grant")
@acting("owner")                                   # adds --home, --as, --log and --json
def revoke(session: Session, grant: str) -> None:
    place = session.act(f"revocation:{leaf}", act.statement(subject))
    session.emit({"index": place.index}, "revoked")
"""

from __future__ import annotations

import functools
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from mythos.cli._shared import Home, act_once, as_option, emit, home_option, json_option, log_option

if TYPE_CHECKING:
    from mythos.custody.approver import Follower
    from mythos.evidence.client import Appended, LogClient
    from mythos.evidence.note import SigningKey
    from mythos.evidence.statement import Statement


@dataclass(frozen=True, slots=True)
class Session:
    """The context of a command that writes to the log. `log` is None for the home's own log."""

    home: Home
    party: str
    log: str | None
    as_json: bool

    @property
    def key(self) -> SigningKey:
        """The party's signing key."""
        from mythos.cli._parties import signing_key

        return signing_key(self.home, self.party)

    def client(self) -> LogClient:
        """The log service; the connection is closed when the command ends."""
        from mythos.cli._parties import log_client

        return log_client(self.home, self.log)

    def follower(self, client: LogClient | None = None, *, own: bool = True) -> Follower:
        """Follow the log under this home's policy, saving progress per party if `own`, else per home."""
        from mythos.cli._parties import follower

        return follower(self.home, client or self.client(), self.party if own else None)

    def act(self, name: str, statement: Statement | Callable[[], Statement]) -> Appended:
        """Sign a statement and append it exactly once, even if the command is killed and run again.

        Args:
            name: the idempotency key, such as `seal:sha256:…`. It must not contain a time.
            statement: the statement, or a function that builds it. The function is not called on a retry.
        """
        from mythos.evidence.statement import Envelope

        key = self.key

        def make() -> bytes:
            unsigned = statement() if callable(statement) else statement
            return Envelope.sign(unsigned, key).to_bytes()

        return act_once(self.home, self.party, self.log, name, make)

    def emit(self, document: Any, line: str = "") -> None:
        """Print the result: `document` as JSON, or the human-readable `line`."""
        emit(document, as_json=self.as_json, line=line)


def acting(party: str = "owner") -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Add `--home`, `--as`, `--log` and `--json` to a command that takes a `Session` first."""

    def decorate(function: Callable[..., None]) -> Callable[..., None]:
        @functools.wraps(function)
        def wrapper(*, home: Home, party: str, log: str | None, as_json: bool, **options: Any) -> None:
            function(Session(home, party, log, as_json), **options)

        return home_option(as_option(party)(log_option(json_option(wrapper))))

    return decorate
