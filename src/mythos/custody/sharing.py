"""Split a key among organisations with SLIP-39, and rebuild it from enough shares.

Each organisation is one SLIP-39 group. The quorum is enforced by arithmetic: fewer organisations than the
threshold learn nothing about the key. Only the owner and the engine run this code. To an approver, a share is
an opaque text.

If the grant requires certain organisations, each gets a random *mask* that only its own members can rebuild,
and what is split among all is the key XOR these masks. A share then has three lines, as "What the engine
does" in section 10 of docs/reference/protocol.md specifies:

    MNEMONIC            a share of the masked key
    COUNT               the number of masks
    NUMBER MNEMONIC     a share of the organisation's own mask; empty if the organisation is not required
"""

from __future__ import annotations

import contextlib
import os
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import shamir_mnemonic
from shamir_mnemonic.shamir import ShareGroup

from mythos.errors import QuorumSplitError

_MIN_THRESHOLD: Final = 2
_LINES_WITH_MASKS: Final = 3


@dataclass(frozen=True, slots=True)
class Organisation:
    """An organisation's share holders: `threshold` of `members` (key ids), 1 of 1 or at least 2 of n."""

    name: str
    threshold: int
    members: tuple[str, ...]


def split(
    kek: bytes | bytearray,
    organisations: Sequence[Organisation],
    needed: int,
    required: Collection[str] = (),
    random: Callable[[int], bytes] = os.urandom,
) -> dict[str, str]:
    """Split a KEK so that `needed` organisations can rebuild it, and return each member's share.

    For each organisation in `required`, the key is first XORed with a mask that only that organisation's
    members can rebuild. No number of other organisations can therefore recover the key without it.

    Raises:
        QuorumSplitError: `needed` is out of range, an organisation or member appears twice, one of several
            members would suffice, or a required organisation is absent.
    """
    _check_organisations(organisations, needed, required)
    _check_members(organisations)

    masked_key = bytearray(kek)
    mask_lines: dict[str, str] = {}
    required_organisations = [organisation for organisation in organisations if organisation.name in required]
    for number, organisation in enumerate(required_organisations):
        mask = random(len(kek))
        masked_key = _xor(masked_key, mask)
        for member, mnemonic in _split_secret(mask, [organisation], needed=1).items():
            mask_lines[member] = f"{number} {mnemonic}"

    mnemonics = _split_secret(masked_key, organisations, needed)
    if not required:
        return mnemonics

    shares: dict[str, str] = {}
    for member, mnemonic in mnemonics.items():
        lines = [
            # Protocol 10, Lines of a share, step 1: the mnemonic of the masked key.
            mnemonic,
            # Protocol 10, Lines of a share, step 2: the number of required organisations.
            str(len(required_organisations)),
            # Protocol 10, Lines of a share, step 3: the member's share of a mask, if it has one.
            mask_lines.get(member, ""),
        ]
        shares[member] = "\n".join(lines)

    return shares


def _check_organisations(
    organisations: Sequence[Organisation], needed: int, required: Collection[str]
) -> None:
    """Require a quorum that these organisations can form, with each named once and the required present."""
    names = {organisation.name for organisation in organisations}

    is_reachable = _MIN_THRESHOLD <= needed <= len(organisations)
    are_distinct = len(names) == len(organisations)
    if not (is_reachable and are_distinct and names.issuperset(required)):
        raise QuorumSplitError(
            "the key cannot be split",
            expected=f"2 to {len(names)} organisations needed, each named once",
            found=f"{needed} of {len(organisations)}",
        )


def _check_members(organisations: Sequence[Organisation]) -> None:
    """Require that each organisation is 1 of 1 or at least 2 of n, and that no member appears twice.

    SLIP-39 does not allow 1 of several, and `split` returns only one share for each member.
    """
    all_members: list[str] = []
    for organisation in organisations:
        size = len(organisation.members)
        is_one_of_one = organisation.threshold == 1 and size == 1
        if not is_one_of_one and not _MIN_THRESHOLD <= organisation.threshold <= size:
            raise QuorumSplitError(
                f"{organisation.name} cannot hold its share",
                expected="1 of 1, or at least 2 of n",
                found=f"{organisation.threshold} of {size}",
            )

        all_members.extend(organisation.members)

    if len(set(all_members)) != len(all_members):
        raise QuorumSplitError("a member holds two shares", expected="each key once")


def _split_secret(
    secret: bytes | bytearray, organisations: Sequence[Organisation], needed: int
) -> dict[str, str]:
    """Split a secret with SLIP-39, one group for each organisation, and return each member's mnemonic."""
    group_shapes = [(organisation.threshold, len(organisation.members)) for organisation in organisations]

    # The exponent sets the cost of stretching a passphrase. There is none, so the lowest is enough.
    groups = shamir_mnemonic.generate_mnemonics(needed, group_shapes, bytes(secret), iteration_exponent=0)

    mnemonics: dict[str, str] = {}
    for organisation, group in zip(organisations, groups, strict=True):
        mnemonics.update(zip(organisation.members, group, strict=True))

    return mnemonics


class _TooFewSharesError(Exception):
    """The shares are sound, but too few. The message counts them, and quotes none."""


def combine(shares: Iterable[str]) -> bytearray:
    """Rebuild a KEK from enough shares; shares beyond the threshold are left out.

    Raises:
        QuorumSplitError: too few organisations or members, a share twice, shares of different splits, or one
            of the organisations that are required is missing.
    """
    share_lines = [share.split("\n") for share in shares]

    try:
        return _rebuild_key(share_lines)
    except _TooFewSharesError as error:
        reason = str(error)
    except (shamir_mnemonic.MnemonicError, ValueError, StopIteration):
        reason = "shares that are damaged or do not belong together"

    # This is raised outside the handlers, so that it is not chained: the library's messages quote the shares.
    raise QuorumSplitError(
        "the key cannot be rebuilt from these shares",
        expected="enough organisations, one split",
        found=reason,
    )


def _rebuild_key(share_lines: Sequence[Sequence[str]]) -> bytearray:
    """Recover the masked key and every mask from the lines of the shares, and take the masks off."""
    mask_count = _mask_count(share_lines)
    masks = _recover_masks(lines[2] for lines in share_lines) if mask_count else []

    groups = shamir_mnemonic.decode_mnemonics([lines[0] for lines in share_lines])
    if len(masks) < mask_count:
        raise _TooFewSharesError(f"{len(masks)} of {mask_count} required organisations")

    key = _recover_secret(groups)
    for mask in masks:
        key = _xor(key, mask)

    return key


def _mask_count(share_lines: Sequence[Sequence[str]]) -> int:
    """Return the number of masks, which all shares must state alike. A share of one line has no masks.

    Without this number, a missing mask would go unnoticed and yield a wrong key.
    """
    stated_counts: set[str] = set()
    for lines in share_lines:
        has_masks = len(lines) == _LINES_WITH_MASKS
        stated_counts.add(lines[1] if has_masks else "0")

    if len(stated_counts) != 1:
        raise ValueError("the shares state different numbers of masks")

    return int(stated_counts.pop())


def _recover_masks(mask_lines: Iterable[str]) -> list[bytearray]:
    """Recover the masks of those required organisations that have enough shares."""
    mnemonics_by_mask: dict[str, list[str]] = {}
    for line in mask_lines:
        if line:
            number, _, mnemonic = line.partition(" ")
            mnemonics_by_mask.setdefault(number, []).append(mnemonic)

    masks: list[bytearray] = []
    for mnemonics in mnemonics_by_mask.values():
        groups = shamir_mnemonic.decode_mnemonics(mnemonics)
        with contextlib.suppress(_TooFewSharesError):  # the caller reports how many masks are missing
            masks.append(_recover_secret(groups))

    return masks


def _recover_secret(groups: Mapping[int, ShareGroup]) -> bytearray:
    """Recover the secret of one SLIP-39 split from its shares, given by the index of their group."""
    any_group = next(iter(groups.values()))  # every share states the same threshold of groups
    needed = any_group.common_parameters().group_threshold

    complete = sorted(index for index, group in groups.items() if group.is_complete())
    if len(complete) < needed:
        raise _TooFewSharesError(f"shares of {len(complete)} of {needed} organisations")

    # The library takes exactly as many groups, and members of each, as the thresholds ask for.
    chosen = {index: groups[index].get_minimal_group() for index in complete[:needed]}
    encrypted_secret = shamir_mnemonic.recover_ems(chosen)
    return bytearray(encrypted_secret.decrypt(passphrase=b""))


def _xor(left: bytes | bytearray, right: bytes | bytearray) -> bytearray:
    """Return the XOR of two byte strings of the same length."""
    return bytearray(a ^ b for a, b in zip(left, right, strict=True))
