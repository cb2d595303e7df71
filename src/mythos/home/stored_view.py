"""What a data directory has verified of the log, without asking the log.

Each service and each party's commands keep a cache of their own. Whatever must not depend on the log's
goodwill, such as a revocation or the signing of a trust root, starts from the newest of them.
"""

from __future__ import annotations

from mythos.custody.follower import Follower
from mythos.custody.record import Record
from mythos.home.party import REVOCATIONS, WITNESSED_LOG_CACHE, Party, policy_of


def stored_view(party: Party) -> Follower:
    """Return a reader of the home's longest witnessed view, for `remembered` and `keep`.

    Its record is empty if the home has never read the log.
    """
    home = party.home
    policy = policy_of(home)
    client = party.client()

    caches = [home.path / WITNESSED_LOG_CACHE, *sorted(home.path.glob(f"*/{WITNESSED_LOG_CACHE}"))]
    followers = [Follower(client, policy, cache, revocations=home.path / REVOCATIONS) for cache in caches]
    return max(followers, key=_progress)


def stored_record(party: Party) -> Record:
    """Return the home's longest witnessed view, with the revocations that are pending here."""
    return stored_view(party).remembered()


def _progress(follower: Follower) -> tuple[int, int]:
    """Return the size of a stored view and the time of its latest cosignature, by which views are ranked."""
    reading = follower.monitor.remembered()
    if reading is None:
        return 0, 0

    return reading.frontier.size, max(line.time for line in reading.note.signatures)
