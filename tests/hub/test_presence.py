"""When the refusals of approvers end a hub's presence. Their services are stand-ins."""

import asyncio
import itertools
import json
from types import SimpleNamespace

import pytest
from tests.waiting import without_waiting

from mythos.engines import Ended
from mythos.errors import NetworkError
from mythos.hub.backends import revocation

SECOND = "second_host"


@pytest.mark.parametrize(
    ("first", "second", "ended"),
    [
        (["revoked"], ["accepted"], None),
        (["revoked"], ["revoked"], Ended("revoked", "why")),
        (["revoked"], ["silent"] * 6, None),
        (["revoked"], ["silent"] * 6 + ["revoked"], Ended("revoked", "why")),
        (["revoked", "accepted"], ["silent", "silent", "revoked"], None),
        (["revoked"], [SECOND] * 3 + ["accepted"] + [SECOND] * 3, None),
        (["revoked"], [SECOND] * 4, Ended(SECOND, "another host is present at second")),
    ],
)
def test_presence_ends_only_when_those_who_do_not_refuse_are_no_quorum(monkeypatch, first, second, ended):
    answers = {"first": list(first), "second": list(second)}
    numbers = itertools.count()
    messages = []
    closed = set()

    def peer(address):
        async def request(_method, _path, body, **_):
            messages.append(body)
            if not answers[address]:
                await asyncio.Event().wait()

            code = answers[address].pop(0)
            if code == "silent":
                raise NetworkError("no answer")
            if code == "accepted":
                return 204, b""
            return 403, json.dumps({"message": f"{code}: why", "found": "", "code": code}).encode()

        async def close():
            closed.add(address)

        return SimpleNamespace(address=address, request=request, close=close)

    async def announce():
        presence = revocation.announce_presence(
            {"a": "first", "b": "second"}, lambda: b"%d" % next(numbers), bool
        )
        try:
            return await asyncio.wait_for(presence, 60)
        except TimeoutError:
            return None

    monkeypatch.setattr(revocation, "FollowingPeer", peer)

    assert without_waiting(announce()) == ended
    assert closed == {"first", "second"}
    assert len(set(messages)) == len(messages)
