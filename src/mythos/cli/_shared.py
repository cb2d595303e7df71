"""Shared by all commands: the home folder, common options, and output."""

from __future__ import annotations

import hashlib
import json
import os
import sys
from collections.abc import Callable
from dataclasses import dataclass
from difflib import get_close_matches
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click

from mythos._base.files import private_folder, write_atomic
from mythos.errors import InputError

if TYPE_CHECKING:
    from mythos.evidence.client import Appended

_F = TypeVar("_F", bound=Callable[..., Any])

FORMAT = 1
"""The version of a home's file layout. A home without a `format` file is version 1."""

PARTIES = ("owner", "approver-a", "approver-b", "host", "witness")

END_USES = ("civil", "security", "life-sciences", "defence", "moderation")
"""What a grant can declare; `mythos.watch.drift.topics` has what each covers."""


@dataclass(frozen=True, slots=True)
class Home:
    """The folder a command works in: one sub-folder for each party, the log, the policy, the cache."""

    path: Path

    def party(self, name: str) -> Path:
        """The private folder of a party (made on first use, mode 0700)."""
        private_folder(self.path)
        if not (self.path / "format").exists():
            write_atomic(self.path / "format", f"{FORMAT}\n".encode())
        return private_folder(self.path / name)

    def key(self, party: str, name: str | None = None) -> Path:
        """The file of a party's signing key."""
        return private_folder(self.party(party) / "keys") / f"{name or party}.key"

    @property
    def runtime(self) -> Path:
        """A short private folder for sockets: a Unix path has at most 107 bytes."""
        tag = hashlib.sha256(str(self.path.resolve()).encode()).hexdigest()[:10]
        base = os.environ.get("XDG_RUNTIME_DIR", "")
        folder = Path(base) / f"mythos-{tag}" if base and len(base) < 40 and Path(base).is_dir() else None
        return private_folder(folder or Path(f"/tmp/mythos-{os.getuid()}-{tag}"))  # noqa: S108 (0700, owner checked)

    def address(self, service: str) -> str:
        """The default address of a local service."""
        return f"unix:{self.runtime / service}.sock"

    @property
    def policy(self) -> Path:
        """The trust policy file: the keys that this home trusts."""
        return self.path / "trust.policy"

    @property
    def log(self) -> Path:
        """The log's folder."""
        return private_folder(private_folder(self.path) / "log")

    @property
    def cache(self) -> Path:
        """The owner's cache of downloaded models, by digest. The host never uses it."""
        return private_folder(private_folder(self.path) / "cache")


def _to_home(_context: click.Context, _parameter: click.Parameter, value: Path) -> Home:
    """Convert `--home` to a `Home`, refusing one that a newer release has written."""
    path = value / "format"
    if path.exists() and (version := path.read_text(encoding="utf-8").strip()) != str(FORMAT):
        from mythos._base.databases import newer

        raise newer(path, FORMAT, version)
    return Home(value)


def home_option(function: _F) -> _F:
    """Add `--home DIR`; the function receives `home: Home`."""
    return click.option(
        "--home",
        type=click.Path(path_type=Path, file_okay=False),
        default=Path(".mythos"),
        show_default=True,
        callback=_to_home,
        help="The folder with keys, log and policy.",
    )(function)


def check_party(home: Home, party: str) -> None:
    """Reject an unknown party whose name looks like a typo for a known one.

    `approver-c` and `host2` are accepted as new parties next to `approver-a` and `host`; `ownr` is not.

    Raises:
        InputError: the name is probably a typo. The error suggests the party that was meant.
    """
    if party in PARTIES or (home.path / party).exists():
        return
    known = {*PARTIES, *(path.parent.name for path in home.path.glob("*/keys"))}
    stems = {_stem(name) for name in known}
    if _stem(party) not in stems and (matches := get_close_matches(_stem(party), stems, cutoff=0.75)):
        suggestions = sorted(name for name in known if _stem(name) == matches[0])
        raise InputError(
            f"this home has no party {party!r}",
            expected=" or ".join(suggestions),
            found=party,
            advice=f"If the name is correct, create the party: mkdir -m 700 -p {home.path / party}",
            code="no_party",
        )


def _stem(name: str) -> str:
    """Strip the suffix from a party name: `approver-a` gives `approver`, `host2` gives `host`."""
    return name.partition("-")[0].rstrip("0123456789")


def as_option(default: str) -> Callable[[_F], _F]:
    """Add `--as PARTY`; the function receives `party: str`."""
    return click.option(
        "--as", "party", default=default, show_default=True, metavar="PARTY", help="Whose keys to act with."
    )


def log_option(function: _F) -> _F:
    """Add `--log ADDRESS`; the function receives `log: str | None` (None: the home's own log service)."""
    return click.option(
        "--log",
        "log",
        default=None,
        metavar="ADDRESS",
        help="The log service, unix:PATH or http://HOST:PORT. Default: the one of this home.",
    )(function)


def mirror_option(function: _F) -> _F:
    """Add `--mirror ADDRESS`; the function receives `mirrors: Sequence[str]`."""
    return click.option(
        "--mirror",
        "mirrors",
        multiple=True,
        metavar="ADDRESS",
        help="A folder or URL with a copy of the log's static files, used while the log is down. Repeatable.",
    )(function)


def json_option(function: _F) -> _F:
    """Add `--json`; the function receives `as_json: bool`."""
    return click.option("--json", "as_json", is_flag=True, help="One JSON document on standard output.")(
        function
    )


def replica_option(function: _F) -> _F:
    """Add `--replica FOLDER`; the function receives `replica: Path | None`."""
    help_ = (
        "A folder outside the home for what a restored backup would lack: newer log entries and revoked keys."
    )
    folder = click.Path(path_type=Path, file_okay=False)
    return click.option("--replica", type=folder, metavar="FOLDER", help=help_)(function)


def hub_option(function: _F) -> _F:
    """Add `--hub NAME`; the function receives `hub: str | None`, for `hub_folder`."""
    help_ = "The hub to use, if this home has several. Each has its own database and keys."
    return click.option("--hub", metavar="NAME", help=help_)(function)


def state_folder(home: Home) -> Path:
    """The default folder for a home's replicas: in the user's state folder, named after the log's key."""
    base = Path(os.environ.get("XDG_STATE_HOME") or Path.home() / ".local" / "state")
    key = home.key("owner", "log").with_suffix(".pub").read_bytes()
    return base / "mythos" / hashlib.sha256(key.strip()).hexdigest()[:16]


def hub_folder(home: Home, party: str, hub: str | None) -> Path:
    """Return a hub's private folder: the party's folder, or a subfolder of it for a named hub.

    Raises:
        InputError: the hub name is invalid.
    """
    if hub is None:
        return home.party(party)
    if not hub.isidentifier():
        raise InputError("invalid hub name", expected="letters, digits and _", found=hub[:40])
    folder = private_folder(private_folder(home.party(party) / "hubs") / hub)
    private_folder(folder / "keys")
    return folder


def hardware_folder(home: Home, party: str) -> Path:
    """The folder for a party's hardware vendor data: certificates, revocation lists and collateral."""
    return home.party(party) / "hardware"


def act_once(home: Home, party: str, log: str | None, key: str, make: Callable[[], bytes]) -> Appended:
    """Append a statement exactly once, even if the command is killed and run again.

    The signed bytes are saved in the party's outbox before they are sent. A retry with the same key sends the
    same bytes, and the log returns their existing index.

    Args:
        home: the home.
        party: the party whose outbox is used.
        log: the log's address, or None for the home's own.
        key: the idempotency key, such as `seal:sha256:…`. It must not contain a time.
        make: builds and signs the envelope; called only when the outbox has none.
    """
    from mythos._base.files import write_private
    from mythos.evidence.client import LogClient

    outbox = private_folder(home.party(party) / "outbox")
    envelope_path = outbox / f"{hashlib.sha256(key.encode()).hexdigest()}.dsse"
    if not envelope_path.exists():
        write_private(envelope_path, make())
    with LogClient(log or home.address("log")) as client:
        return client.append([envelope_path.read_bytes()], f"{party}:{key}")[0]


def plain(text: str) -> str:
    """Escape control and bidirectional characters, since the text may contain untrusted names."""
    return "".join(c if c.isprintable() or c in "\n\t\u3000" else f"⟨U+{ord(c):04X}⟩" for c in text)


def emit(document: Any, *, as_json: bool, line: str = "") -> None:
    """Print the result: `document` as JSON, or the human-readable `line`."""
    if as_json:
        encoding = sys.stdout.encoding or "utf-8"  # None when a test or a drill captures the output
        utf8 = encoding.lower() in {"utf-8", "utf8"}
        sys.stdout.write(json.dumps(document, ensure_ascii=not utf8) + "\n")
    elif line:
        sys.stdout.write(plain(line) + "\n")
    sys.stdout.flush()


def say(text: str) -> None:
    """Print a message on standard error."""
    click.echo(plain(text), err=True)
