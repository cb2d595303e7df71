"""The signing key of a hub that runs while its key is rotated."""

from __future__ import annotations

import time
from contextlib import suppress
from typing import Any, Final

from mythos.custody.follower import Follower
from mythos.errors import HomeError, InputError
from mythos.evidence.note import SigningKey
from mythos.home.party import Party

_LOOK_SECONDS: Final = 1.0
"""The time between two looks for the file of a key that the trust root already lists."""


class FollowingKey(SigningKey):
    """A signing key for a long-running process. After a rotation it switches to the newly listed key."""

    def __init__(self, party: Party, view: Follower) -> None:
        # A `SigningKey` is frozen, so this is written past its `__setattr__`.
        self.__dict__["_listed_key"] = _ListedKey(party, view)

    def __getattr__(self, name: str) -> Any:
        # No field of a `SigningKey` is set on this object, so every one of them is looked up here.
        listed_key: _ListedKey = self.__dict__["_listed_key"]
        return getattr(listed_key.current(), name)


class _ListedKey:
    """Keeps track of which of a party's keys the trust root lists."""

    def __init__(self, party: Party, view: Follower) -> None:
        self._party = party
        self._view = view
        self._key = party.key
        self._next_look = 0.0

    def current(self) -> SigningKey:
        """Return the key that the trust root lists, or the last one for as long as the party lacks that."""
        trust = self._view.trust
        if trust is None or self._key.id in trust.keys or time.monotonic() < self._next_look:
            return self._key

        # The new key's file may arrive after the trust root that lists it, so keep looking for it.
        with suppress(InputError, HomeError):
            self._key = self._party.key_in(self._view.remembered())

        if self._key.id not in trust.keys:
            self._next_look = time.monotonic() + _LOOK_SECONDS
        return self._key
