"""Two tasks that run while an engine is open: watching the log for a revocation, and announcing presence.

A revocation in the log ends the engine at once, even before a witness has cosigned it. To announce its
presence, the hub keeps a long-poll request open at each approver. While that request is open, the approver
refuses a second hub with the same key (a copy of this disk). The request ends with this process, so a
restarted hub is accepted at once. If a copy takes the place during a restart, the surviving engine is ended.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncGenerator, Callable, Collection, Mapping, Sequence

from mythos.custody import Follower
from mythos.engines import Ended
from mythos.errors import MythosError, NetworkError
from mythos.hub.backends.approver_answers import error_in
from mythos.hub.backends.approvers import MAX_ANSWER
from mythos.hub.backends.following_peer import FollowingPeer
from mythos.units import Digest

_LONG_POLL_SECONDS = 50.0
_SHORTEST_POLL_SECONDS = 0.02
_REPLY_SECONDS = 60.0
_BACKOFF = (0.2, 1.0, 2.0, 5.0)
_ACCEPTED = 204
_REFUSED = 403
_MAX_REFUSALS = 4  # in a row: an approver counts a request as open for two seconds after it ends


async def until_revoked(follower: Follower, grants: Sequence[Digest]) -> Ended:
    """Wait until the log says that one of these grants is revoked, and return the reason.

    Where the log does not answer, its mirrors are read, if there are any, and it is asked again.
    """
    peer = FollowingPeer(follower.address)
    failures = 0
    try:
        while True:
            try:
                record = await asyncio.to_thread(follower.latest)
                for grant in grants:
                    if revocation := record.revocation(grant):
                        return Ended("revoked", revocation[1].reason)
                # An entry that is not witnessed yet may replace this hub's key, so check again soon.
                seconds = 1 if record.size < follower.heard else _LONG_POLL_SECONDS
                path = f"/wait?size={follower.heard + 1}&state=acknowledged&timeout={seconds:.0f}"
                await peer.request("GET", path, b"", seconds=_REPLY_SECONDS, limit=MAX_ANSWER)
                failures = 0
                await asyncio.sleep(_SHORTEST_POLL_SECONDS)  # A faulty log may answer at once.
            except MythosError:
                await asyncio.sleep(_BACKOFF[min(failures, len(_BACKOFF) - 1)])
                failures += 1
    finally:
        await peer.close()


async def announce_presence(
    approvers: Mapping[str, str], sign: Callable[[], bytes], suffice: Callable[[Collection[str]], bool]
) -> Ended:
    """Keep a request open at every approver, until those that still accept this hub are no quorum.

    A refusal is not signed, and one approver that the lease does not need must not be able to end it.

    Args:
        approvers: the addresses of their release services, by name.
        sign: makes the signed message, anew for every request.
        suffice: tells whether the approvers of these names are a quorum.
    """
    refusing: set[str] = set()

    async def hold(name: str) -> Ended:
        async with contextlib.aclosing(_refusals(approvers[name], sign)) as refusals:
            while True:
                refusal = await anext(refusals)
                if refusal is None:
                    refusing.discard(name)
                    continue

                refusing.add(name)
                if not suffice(approvers.keys() - refusing):
                    return refusal

    holding = [asyncio.create_task(hold(name)) for name in approvers]
    try:
        for first in asyncio.as_completed(holding):
            return await first
        return await asyncio.get_running_loop().create_future()
    finally:
        for task in holding:
            task.cancel()
        await asyncio.gather(*holding, return_exceptions=True)


async def _refusals(address: str, sign: Callable[[], bytes]) -> AsyncGenerator[Ended | None]:
    """Long-poll one approver. Yield why it refuses this hub, or None whenever it accepts it."""
    peer = FollowingPeer(address)
    failures = 0
    second_hosts = 0

    try:
        while True:
            status, error = await _announce(peer, sign())
            second_hosts = second_hosts + 1 if error.code == "second_host" else 0

            if status == _ACCEPTED:
                yield None
            elif error.code == "revoked":  # The approver may know before the log does.
                yield Ended("revoked", error.message.removeprefix("revoked: "))
            elif second_hosts >= _MAX_REFUSALS:
                yield Ended("second_host", f"another host is present at {address}")

            # Even an acceptance is followed by a pause, since a faulty service may give it at once.
            failures = 0 if status == _ACCEPTED else failures + 1
            await asyncio.sleep(_BACKOFF[min(failures, len(_BACKOFF) - 1)])
    finally:
        await peer.close()


async def _announce(peer: FollowingPeer, message: bytes) -> tuple[int, MythosError]:
    """Send one presence message. Return the status, which is 0 without an answer, and the refusal in it."""
    try:
        status, body = await peer.request(
            "POST", "/v1/present", message, seconds=_REPLY_SECONDS, limit=MAX_ANSWER
        )
    except NetworkError as error:
        return 0, error

    return status, error_in(status, body if status == _REFUSED else b"", peer.address)
