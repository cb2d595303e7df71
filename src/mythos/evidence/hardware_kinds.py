"""The kinds of confidential hardware that a trust root can name, and how they differ."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

SEV_SNP: Final = "sev-snp"
TDX: Final = "tdx"


@dataclass(frozen=True, slots=True, kw_only=True)
class HardwareKind:
    """One generation of processors.

    Attributes:
        technology: the format of its reports, `SEV_SNP` or `TDX`.
        firmware_parts: the parts of its firmware whose versions a report states.
        kernel_registers: the registers that measure the guest's kernel and its command line.
        expected_protections: the protections that a platform is weaker without.
        signs_anonymously: whether a cloud provider's key can sign in the place of the chip's own.
        is_broken: whether a published attack lets the host forge its reports.
        computes_pods: whether `mythos pod write` computes a pod's measurement from the guest's files.
        kata_name: the word for it in the names of Kata's runtime classes.
    """

    technology: str
    firmware_parts: tuple[str, ...]
    kernel_registers: tuple[str, ...]
    expected_protections: tuple[str, ...] = ()
    signs_anonymously: bool = False
    is_broken: bool = False
    computes_pods: bool = False
    kata_name: str

    def unmeasured(self, image: Mapping[str, str]) -> list[str]:
        """Name the kernel's registers that are zero in an image. An omitted register is zero.

        An image maps registers to values in hex. If these are zero, any guest on that firmware matches it.
        """
        return [name for name in self.kernel_registers if not image.get(name, "").strip("0")]


def _amd(*, more_parts: tuple[str, ...] = (), is_broken: bool = False) -> HardwareKind:
    """Describe a generation of AMD's SEV-SNP. `more_parts` names the firmware that only it has."""
    return HardwareKind(
        technology=SEV_SNP,
        firmware_parts=(*more_parts, "bootloader", "tee", "snp", "microcode"),
        kernel_registers=("measurement",),
        expected_protections=("ciphertext-hiding", "alias-check"),
        signs_anonymously=True,
        is_broken=is_broken,
        computes_pods=True,
        kata_name="snp",
    )


KINDS: Final[Mapping[str, HardwareKind]] = {
    # Software alone extracts the seed of Milan's signing keys (arXiv:2605.12990).
    "sev-snp-milan": _amd(is_broken=True),
    "sev-snp-genoa": _amd(),
    "sev-snp-turin": _amd(more_parts=("fmc",)),
    "tdx": HardwareKind(
        technology=TDX,
        firmware_parts=("module", "moduleMajor", "microcode", "evaluation"),
        kernel_registers=("rtmr1", "rtmr2"),
        kata_name="tdx",
    ),
}
