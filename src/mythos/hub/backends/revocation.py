"""Two tasks that run while an engine is open: watching the log for a revocation, and announcing presence.

A revocation in the log ends the engine at once, even before a witness has cosigned it. To announce its
presence, the hub keeps a long-poll request open at each approver. While that request is open, the approver
refuses a second hub with the same key (a copy of this disk). The request ends with this process, so a
restarted hub is accepted at once. If a copy takes the place during a restart, the surviving engine is ended.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Sequence

from mythos._base import strict_json
from mythos._base.http_async import AsyncPeer
from mythos._base.tls import PARTIES
from mythos.custody import Follower
from mythos.engines import Ended
from mythos.errors import MythosError, NetworkError
from mythos.evidence.addresses import present_address
from mythos.units import Digest

_LONG_POLL_SECONDS = 50.0
_REPLY_SECONDS = 60.0
_BACKOFF = (0.2, 1.0, 2.0, 5.0)
_ACCEPTED, _REFUSED, _UNKNOWN = 204, 403, 404
_MAX_REFUSALS = 4  # in a row: an approver counts a request as open for two seconds after it ends


async def until_revoked(follower: Follower, grants: Sequence[Digest]) -> Ended:
    """Wait until the log says that one of these grants is revoked, and return the reason.

    Where the log does not answer, its mirrors are read, if there are any, and it is asked again.
    """
    peer, failures = AsyncPeer(follower.address, tls=PARTIES), 0
    try:
        while True:
            peer = await _following(peer)
            try:
                record = await asyncio.to_thread(follower.latest)
                for grant in grants:
                    if revocation := record.revocation(grant):
                        return Ended("revoked", revocation[1].reason)
                # An entry that is not witnessed yet may replace this hub's key, so check again soon.
                seconds = 1 if record.size < follower.heard else _LONG_POLL_SECONDS
                path = f"/wait?size={follower.heard + 1}&state=acknowledged&timeout={seconds:.0f}"
                await peer.request("GET", path, b"", seconds=_REPLY_SECONDS)
                failures = 0
            except MythosError:
                await asyncio.sleep(_BACKOFF[min(failures, len(_BACKOFF) - 1)])
                failures += 1
    finally:
        await peer.close()


async def _following(peer: AsyncPeer) -> AsyncPeer:
    """Return a peer as it is, or its successor if the trust root has moved that service."""
    address = present_address(peer.address)
    if address == peer.address:
        return peer

    await peer.close()
    return AsyncPeer(address, tls=PARTIES)


async def announce_presence(approvers: Iterable[str], sign: Callable[[], bytes]) -> Ended:
    """Keep a request open at every approver, until one of them reports a second host or a revocation.

    Args:
        approvers: the addresses of their release services.
        sign: makes the signed message, anew for every request.
    """
    holding = [asyncio.ensure_future(_hold(address, sign)) for address in approvers]
    try:
        for done in asyncio.as_completed(holding):
            if ended := await done:
                return ended
        return await asyncio.get_running_loop().create_future()
    finally:
        for task in holding:
            task.cancel()
        await asyncio.gather(*holding, return_exceptions=True)


async def _hold(address: str, sign: Callable[[], bytes]) -> Ended | None:
    """Long-poll one approver. Return why the engine must end, or None if the approver lacks this route."""
    peer, failures, refused = AsyncPeer(address, tls=PARTIES), 0, 0
    try:
        while True:
            peer = await _following(peer)
            try:
                status, body = await peer.request("POST", "/v1/present", sign(), seconds=_REPLY_SECONDS)
            except NetworkError:
                status, body = 0, b""
            if status == _UNKNOWN:  # the approver runs an older version of Mythos
                return None
            problem: dict[str, str] = strict_json.loads(body) if status == _REFUSED else {}
            if problem.get("code") == "revoked":  # the approver may know before the log does
                return Ended("revoked", problem.get("message", "").removeprefix("revoked: "))
            refused = refused + 1 if problem.get("code") == "second_host" else 0
            if refused == _MAX_REFUSALS:
                return Ended("second_host", f"another host is present at {peer.address}")
            failures = 0 if status == _ACCEPTED else failures + 1
            await asyncio.sleep(_BACKOFF[min(failures, len(_BACKOFF) - 1)] if failures else 0)
    finally:
        await peer.close()
