"""Quantities that must not be mistaken for one another: `Digest`, `Instant`, `Flop`, `Bytes`.

Numbers that can pass 2**53 travel through JSON as decimal strings; `Flop.parse` reads them exactly and
refuses a binary float, because `10**26 >= 1e26` is `False` in Python.
"""

from __future__ import annotations

import hashlib
import re
import time
from dataclasses import dataclass
from datetime import UTC, datetime
from decimal import Decimal, InvalidOperation
from typing import Self

from mythos.proof_errors import InputError

_DIGEST = re.compile(r"sha256:([0-9a-f]{64})\Z")
_RFC3339 = re.compile(
    r"(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)(?:\.(\d{1,6}))?(Z|[+-]\d\d:[0-5]\d)\Z", re.ASCII
)

_DIGEST_BYTES = 32
_SECONDS_PER_DAY = 86_400
_MICROS_PER_SECOND = 1_000_000

_MAX_EXPONENT = 60
"""The largest power of ten that a number may have. Far larger ones would take long to convert."""

_FIRST_MICROS = -62_135_596_800_000_000
_LAST_MICROS = 253_402_300_799_999_999
"""The microseconds of the first and the last instant that RFC 3339 can write."""


@dataclass(frozen=True, slots=True, order=True)
class Digest:
    """A SHA-256 digest, 32 bytes; written `sha256:` and 64 lower-case hex digits."""

    value: bytes

    def __post_init__(self) -> None:
        if len(self.value) != _DIGEST_BYTES:
            raise InputError("not a SHA-256 digest", expected="32 bytes", found=f"{len(self.value)} bytes")

    @classmethod
    def of(cls, data: bytes | bytearray | memoryview) -> Self:
        """Hash `data`."""
        return cls(hashlib.sha256(data).digest())

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read `sha256:HEX`."""
        match = _DIGEST.match(text)
        if match is None:
            raise InputError("not a digest", expected="sha256: and 64 hex digits", found=repr(text[:80]))
        return cls(bytes.fromhex(match[1]))

    @property
    def hex(self) -> str:
        """The 64 hex digits alone."""
        return self.value.hex()

    def __str__(self) -> str:
        return f"sha256:{self.value.hex()}"


@dataclass(frozen=True, slots=True, order=True)
class Instant:
    """A point in time, in microseconds since 1970-01-01T00:00:00Z; written in RFC 3339 with `Z`."""

    micros: int

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read RFC 3339 with a zone. `60` as seconds, a lower-case `z` and a missing zone are refused."""
        match = _RFC3339.match(text)
        if match is None:
            raise InputError(
                "not a time",
                expected="RFC 3339 with a zone, such as 2026-06-12T17:21:00-04:00",
                found=repr(text[:80]),
            )

        try:
            # The conversion to UTC fails outside the years 1 to 9999.
            return cls.of(datetime.fromisoformat(text).astimezone(UTC))
        except (ValueError, OverflowError) as error:
            raise InputError("not a time", expected="a date and time that exist", found=repr(text)) from error

    @classmethod
    def of(cls, moment: datetime) -> Self:
        """Convert an aware `datetime`."""
        if moment.tzinfo is None:
            raise InputError("a time without a zone", expected="an aware datetime", found=str(moment))

        since_epoch = moment - datetime(1970, 1, 1, tzinfo=UTC)
        whole_seconds = since_epoch.days * _SECONDS_PER_DAY + since_epoch.seconds
        return cls(whole_seconds * _MICROS_PER_SECOND + since_epoch.microseconds)

    @classmethod
    def now(cls) -> Self:
        """Read the wall clock. Decision functions do not call this; they take an `Instant` as an argument."""
        return cls(time.time_ns() // 1000)

    def plus(self, seconds: float) -> Instant:
        """Return the instant `seconds` later, or earlier if negative, but within the years 1 to 9999."""
        micros = self.micros + round(seconds * _MICROS_PER_SECOND)
        return Instant(min(max(micros, _FIRST_MICROS), _LAST_MICROS))

    def since(self, earlier: Instant) -> float:
        """Return the seconds from `earlier` to this instant."""
        return (self.micros - earlier.micros) / _MICROS_PER_SECOND

    @property
    def datetime(self) -> datetime:
        """The same instant as an aware `datetime` in UTC."""
        seconds, micros = divmod(self.micros, _MICROS_PER_SECOND)
        return datetime.fromtimestamp(seconds, UTC).replace(microsecond=micros)

    def __str__(self) -> str:
        moment = self.datetime
        text = moment.replace(tzinfo=None, microsecond=0).isoformat()

        # Protocol 2: a fraction of a second has no trailing zeros.
        if moment.microsecond:
            text += f".{moment.microsecond:06d}".rstrip("0")
        return text + "Z"


def exact(value: str | int | Decimal, *, what: str = "number") -> Decimal:
    """Read an exact decimal from its text; a binary float is refused with the reason."""
    if isinstance(value, float | bool):
        raise InputError(
            f"{what} is a binary {type(value).__name__}",
            expected="decimal text or an integer",
            found=repr(value),
            advice="Write it as text: binary floats lose digits, and 10**26 >= 1e26 is False.",
        )

    try:
        number = Decimal(value)
    except (InvalidOperation, TypeError, ValueError) as error:
        raise InputError(f"{what} is not a number", expected="decimal text", found=repr(value)) from error

    if not number.is_finite():
        raise InputError(f"{what} is not finite", expected="a finite decimal", found=repr(value))
    # `adjusted` gives the power of ten of the first digit. Far larger numbers would take long to convert.
    if number.adjusted() > _MAX_EXPONENT:
        raise InputError(f"{what} is absurd", expected="less than 10^61", found=str(value)[:40])
    return number


class Flop(int):
    """Arithmetic operations of training (a count, not a rate). Exact; JSON carries it as decimal text."""

    __slots__ = ()

    @classmethod
    def parse(cls, value: str | int | Decimal) -> Self:
        """Read a whole, non-negative number of operations from exact text such as `2.2e24`."""
        number = exact(value, what="FLOP")
        if number < 0 or number != number.to_integral_value():
            raise InputError("not a FLOP count", expected="a whole number from 0", found=str(value))
        return cls(int(number))

    def __str__(self) -> str:
        return int.__repr__(self)


class Bytes(int):
    """A size in bytes."""

    __slots__ = ()

    @property
    def human(self) -> str:
        """The size as text for people, in the decimal multiples in which disks are sold."""
        size = float(self)
        if abs(size) < 1000:
            return f"{size:.0f} B"

        for unit in ("kB", "MB", "GB"):
            size /= 1000
            if abs(size) < 1000:
                return f"{size:.1f} {unit}"
        return f"{size / 1000:.1f} TB"
