"""Steps 5 and 6 of `mythos up`: seal the weights, and have their release approved."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

from mythos._base.files import private_folder
from mythos.errors import GrantError
from mythos.operations.up.journal import APPROVERS, GRANT_DAYS, Life, sealed_folder
from mythos.units import Bytes, Instant

SOON: Final = 3600.0
"""A grant that ends within this many seconds is replaced instead of being started on."""


def seal_and_grant(life: Life, weights: str, *, new: bool = False) -> None:
    """Steps 5 and 6: seal the weights for this hub, and have two organisations approve the release.

    A grant that a former start got is used again while it lasts, unless a `new` one is asked for.
    """
    serving, folder = life.facts["serving"], sealed_folder(life.home, weights)
    name, path = serving["name"], serving["path"]
    with life.step(5, "Seal") as fact:
        before = f"seal {weights}" in life.facts
        seal = life.once(
            f"seal {weights}", "seal", path, "--out", str(folder), "--weights", weights, "--name", name
        )
        when = ", sealed before" if before else f" in {seal['seconds']:.1f} s"
        fact(f"{Bytes(seal['bytes']).human} of ciphertext{when}; its keys stay with the owner")
    with life.step(6, "Approve and grant") as fact:
        grant, unless = life.facts.get(f"grant {weights}"), ", unless it was revoked since"
        if grant is None or new or needs_new_grant(grant):
            grant, unless = new_grant(life, weights, name, folder, new=grant is not None), ""
        fact(f"{' and '.join(grant['organisations'])} approved; granted until {grant['notAfter']}{unless}")


def needs_new_grant(grant: dict[str, Any]) -> bool:
    """Whether a grant ends soon, or is not valid yet because it was issued under a fast clock."""
    left = Instant.parse(grant["notAfter"]).since(Instant.now())
    return not SOON < left <= GRANT_DAYS * 86_400 + SOON


def new_grant(life: Life, weights: str, name: str, folder: Path, *, new: bool) -> dict[str, Any]:
    """Request a grant, approve it for both organisations, and issue it."""
    request = private_folder(life.home.party("owner") / "requests") / f"{weights[7:23]}.json"
    life.command(
        *("grant", "request", "--weights", weights, "--name", name, "--sealed", str(folder), "--hub", "host"),
        *("--determination", str(life.facts["determination"]["index"]), "--days", str(GRANT_DAYS)),
        *("--out", str(request), *(["--new"] if new else [])),
    )
    for approver in APPROVERS:
        life.command("grant", "approve", str(request), "--as", approver, "--yes")
    return life.keep(f"grant {weights}", life.command("grant", "issue", str(request)))


def refuse_revoked(life: Life, grant: str) -> None:
    """Raise `GrantError` with advice if the grant was revoked."""
    status = life.command("grant", "show", grant)
    if status.get("state") == "revoked":
        raise GrantError(
            f"the grant of this home was {status['reason']}",
            found=grant,
            advice=f"If it may serve again, ask for a new one: mythos up --home {life.home.path} --new-grant",
            code="revoked",
        )
