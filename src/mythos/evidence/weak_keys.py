"""Refuse keys under which anybody can sign, and keys whose names have control characters.

The former are Ed25519's eight points of small order. Readers do not check for them, because a root
that is in a log must stay readable. Signers and the log refuse a root that adds one.
"""

from __future__ import annotations

import unicodedata
from collections.abc import Iterable
from typing import Final

from mythos.errors import MalformedError
from mythos.evidence.note import COSIGNATURE_44, VerifyKey
from mythos.evidence.trust import Trust

_PRIME: Final = 2**255 - 19
_ORDER_8: Final = 0x7A03AC9277FDC74EC6CC392CFA53202A0F67100D760B3CBA4FD84D3D706A17C7
_SMALL_ORDER: Final = frozenset({0, 1, _PRIME - 1, _ORDER_8, _PRIME - _ORDER_8})
"""The y coordinates of the points whose order is 4, 1, 2 and 8."""


def refuse_weak_keys(after: Trust, before: Trust | None) -> None:
    """Refuse a trust root that adds a weak key for a party, a witness or the log (protocol 6.1)."""
    known = set(_keys_of(before)) if before else set[VerifyKey]()

    for key in _keys_of(after):
        if key in known:
            continue

        if any(unicodedata.category(character) == "Cc" for character in key.name):
            raise MalformedError("a key's name has a control character", found=ascii(key.name))
        if _has_small_order(key):
            raise MalformedError(
                "anybody can sign under this key",
                found=key.id,
                advice="Ask its organisation for a card with a new key: mythos keys card --new",
            )


def _keys_of(trust: Trust) -> Iterable[VerifyKey]:
    return (trust.log, *trust.keys.values(), *trust.witnesses)


def _has_small_order(key: VerifyKey) -> bool:
    if key.kind == COSIGNATURE_44:
        return False

    # The top bit is the sign of x. A y beyond the prime is another spelling of the same point.
    y = int.from_bytes(key.public, "little") % 2**255
    return y % _PRIME in _SMALL_ORDER
