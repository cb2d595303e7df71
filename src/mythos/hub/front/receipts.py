"""Finds the hub that has a receipt, without spending any other hub's egress."""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from collections.abc import Sequence
from typing import Final

from mythos.errors import NetworkError
from mythos.hub.front.model_hub import ModelHub
from mythos.hub.http.app import NO_RECEIPT
from mythos.hub.protocol.errors import ApiError, Problem

_REMEMBERED: Final = 50_000
_LONGEST_NAME: Final = 100
_MAYBE_ELSEWHERE: Final = Problem(
    503,
    "A hub that may keep this receipt does not answer now.",
    "replica_unreachable",
    kind="service_unavailable",
    retry=5,
)


class ReceiptFinder:
    """Remembers where the newest receipts were made, and asks all hubs about any other."""

    def __init__(self, hubs: Sequence[ModelHub]) -> None:
        self._replicas = [(hub, number) for hub in hubs for number in hub.replicas.others]
        self._makers: OrderedDict[str, ModelHub] = OrderedDict()

    def remember(self, receipt: str, hub: ModelHub) -> None:
        """Note the hub that made a receipt."""
        self._makers.setdefault(receipt[:_LONGEST_NAME], hub)
        if len(self._makers) > _REMEMBERED:
            self._makers.popitem(last=False)

    async def find(self, receipt: str, tenant: str) -> ModelHub:
        """Return the first hub that knows the receipt. Raise 404 only if every replica has denied it."""
        if receipt in self._makers:
            return self._makers[receipt]

        async def ask(hub: ModelHub, number: int) -> ModelHub | Problem:
            try:
                return hub if await hub.ask(number, "knows-receipt", [receipt, tenant], bool) else NO_RECEIPT
            except NetworkError:
                return _MAYBE_ELSEWHERE

        questions = [asyncio.create_task(ask(hub, number)) for hub, number in self._replicas]
        try:
            for question in asyncio.as_completed(questions):
                if isinstance(reply := await question, ModelHub):
                    return reply
        finally:
            for question in questions:
                question.cancel()

        is_denied = all(question.result() is NO_RECEIPT for question in questions)
        raise ApiError(NO_RECEIPT if is_denied else _MAYBE_ELSEWHERE)
