"""The layout of a data directory (a "home"): one folder for each party, the log, the policy, the cache."""

from __future__ import annotations

import hashlib
import os
from dataclasses import dataclass
from difflib import get_close_matches
from pathlib import Path
from typing import Final

from mythos._base.files import private_folder
from mythos.errors import InputError
from mythos.home.paths import FORMAT, HomePaths

PARTIES: Final = ("owner", "approver-a", "approver-b", "host", "witness")
DEFAULT_HOME: Final = Path(".mythos")

_TYPO_SIMILARITY: Final = 0.75
"""An unknown party's name that is at least so similar to a known one is taken for a typo."""


def _tls_password(folder: Path) -> bytes:
    """Return the password of the TLS key in a home's folder `tls`."""
    from mythos.evidence.stores import tls_key  # few commands need the stores

    return tls_key.password(folder)


def _tls_issuers(folder: Path) -> dict[str, bytes]:
    """Return the TLS issuers of each host that the home with this folder `tls` knows, as joined DER.

    A home also trusts its own issuer for its own names. Otherwise the log's operator could not reach its own
    log to register a new name or issuer.
    """
    from mythos.home.peers import find_peers  # it would slow down `mythos --help`

    issuers = find_peers(Home(folder.parent)).issuers
    if (folder / "issuer.crt").exists():
        from mythos.home.certificates import own_issuers  # X.509 is loaded only where Mythos is the issuer

        for host, own_issuer in own_issuers(folder).items():
            if issuers.get(host) != own_issuer:
                issuers[host] = issuers.get(host, b"") + own_issuer

    return issuers


def _renew_certificate(folder: Path) -> None:
    """Renew the certificate in a home's folder `tls` if Mythos issued it, and it is due."""
    if (folder / "issuer.crt").exists():
        from mythos.home.certificates import keep_valid  # X.509 is loaded only where Mythos is the issuer

        keep_valid(folder)


@dataclass(frozen=True, slots=True)
class Home(HomePaths):
    """A data directory, and its way to the other parties."""

    def address(self, service: str) -> str:
        """Return the address at which a service is reached if none is typed; see `mythos.home.peers`."""
        from mythos.home.peers import find_peers  # it would slow down `mythos --help`

        return find_peers(self).address(service)

    def use_tls(self) -> None:
        """Make this process's connections to other parties with this home's certificates.

        The TLS module knows nothing of homes, so it gets functions to call when it needs more than the
        folder.
        """
        from mythos._base.tls import PARTIES as CONTEXT  # ssl would slow down `mythos --help`

        CONTEXT.folder = self.tls
        CONTEXT.password = _tls_password
        CONTEXT.issuers = _tls_issuers
        CONTEXT.renew = _renew_certificate


def open_home(path: Path) -> Home:
    """Return the home at `path`, refusing one that a newer release has written."""
    format_file = path / "format"
    if not format_file.exists():
        return Home(path)

    version = format_file.read_text(encoding="utf-8").strip()
    if version != str(FORMAT):
        from mythos._base.databases import newer  # sqlite3 would slow down `mythos --help`

        raise newer(format_file, FORMAT, version)

    return Home(path)


def check_party(home: Home, party: str) -> None:
    """Reject an unknown party whose name looks like a typo for a known one.

    `approver-c` and `host2` are accepted as new parties next to `approver-a` and `host`; `ownr` is not.

    Raises:
        InputError: the name is probably a typo. The error suggests the party that was meant.
    """
    if party in PARTIES or (home.path / party).exists():
        return

    parties_with_keys = {keys_folder.parent.name for keys_folder in home.path.glob("*/keys")}
    known_parties = set(PARTIES) | parties_with_keys
    known_stems = {_stem(name) for name in known_parties}
    if _stem(party) in known_stems:
        return

    similar_stems = get_close_matches(_stem(party), known_stems, cutoff=_TYPO_SIMILARITY)
    if not similar_stems:
        return

    suggestions = sorted(name for name in known_parties if _stem(name) == similar_stems[0])
    raise InputError(
        f"this home has no party {party!r}",
        expected=" or ".join(suggestions),
        found=party,
        advice=f"If the name is correct, create the party: mkdir -m 700 -p {home.path / party}",
        code="no_party",
    )


def _stem(name: str) -> str:
    """Strip the suffix from a party name: `approver-a` gives `approver`, `host2` gives `host`.

    `check_party` compares these stems, so that a second host is not taken for a typo of the first.
    """
    return name.partition("-")[0].rstrip("0123456789")


def state_folder(home: Home) -> Path:
    """Return the default folder for a home's replicas. It is named after the log's first key.

    A replica holds the changes since the last backup, and lies outside the home. The first key gives a name
    that a restored home finds again, also after a key rotation.
    """
    user_state = Path(os.environ.get("XDG_STATE_HOME") or Path.home() / ".local" / "state")

    # The file `.first` exists once the log's key has been rotated.
    key_file = home.key("owner", "log").with_suffix(".first")
    if not key_file.exists():
        key_file = key_file.with_suffix(".pub")

    first_key = key_file.read_bytes().strip()
    folder_name = hashlib.sha256(first_key).hexdigest()[:16]
    return user_state / "mythos" / folder_name


def hub_folder(home: Home, party: str, hub: str | None) -> Path:
    """Return a hub's private folder: the party's folder, or a subfolder of it for a named hub.

    Raises:
        InputError: the hub name is invalid.
    """
    if hub is None:
        return home.party(party)
    if not hub.isidentifier():
        raise InputError("invalid hub name", expected="letters, digits and _", found=hub[:40])

    hubs = private_folder(home.party(party) / "hubs")
    folder = private_folder(hubs / hub)
    private_folder(folder / "keys")
    return folder


def hardware_folder(home: Home, party: str) -> Path:
    """Return the folder for a party's vendor data: certificates, revocation lists and collateral."""
    return home.party(party) / "hardware"
