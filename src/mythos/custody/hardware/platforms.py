"""Check verified reports against a platform of the trust root.

A platform without `machines` dates from a release that did not list individual chips. It keeps that release's
rules, which check only the image, the firmware and the number of GPUs.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Final

from mythos.custody.hardware import nvidia
from mythos.custody.hardware.nvidia import GpuReport
from mythos.custody.hardware.quote import ANONYMOUS, Quote
from mythos.errors import AttestationError, InputError
from mythos.evidence.approved_platforms import gpu_version, image_of, pod_of
from mythos.evidence.hardware_kinds import KINDS
from mythos.evidence.predicates import InspectedMachine, Platform, TrustRoot

UP_TO_DATE: Final = "UpToDate"
WEAKNESSES: Final = {
    "anonymous-chip": "a cloud provider's key signs, not the chip's own, so nothing proves which machine it "
    "is or where it stands",
    "broken-generation": "a published attack lets the host forge reports of this generation of processors",
    "gpu-measurements-not-evaluated": "nobody compares the GPUs' firmware and driver with NVIDIA's reference "
    "values, or notices when NVIDIA withdraws those",
    "gpu-revocation-not-asked": "a GPU passes even if NVIDIA has revoked its certificate or put it on hold",
    "guest-policy-unchecked": "nothing shows that the pod's guest denies everything when the host "
    "withholds its init-data. Kata's default build allows everything, and its host can then read the "
    "weights",
}
"""The known weaknesses of an attestation, by the name that a platform's `allowed` list uses."""


def match(
    quote: Quote, devices: Sequence[GpuReport], platforms: Mapping[str, Platform], countries: Collection[str]
) -> str:
    """Return the name of the first platform that the reports satisfy, in one of `countries`.

    Raises:
        AttestationError: no platform matches. The reason is for one that lists this chip, or else the last.
    """
    problem = AttestationError(
        "no platform of this kind may open these weights",
        expected=" or ".join(sorted({platform.kind for platform in platforms.values()}))
        or "a platform in the trust root",
        found=quote.kind,
        code="other_hardware",
    )
    for name in sorted(platforms, key=lambda name: listed_machine(platforms[name], quote.chip) is not None):
        platform = platforms[name]
        if platform.kind != quote.kind:
            continue
        try:
            _check_software(quote, name, platform)
            if platform.machines is not None:
                check_strength(quote, devices, name, platform)
                _check_machine(quote, devices, name, platform, countries)
            _check_gpus(devices, name, platform)
        except AttestationError as error:
            problem = error
        else:
            return name
    raise problem


def listed_machine(platform: Platform, chip: str) -> InspectedMachine | None:
    """Return the platform's entry for a chip."""
    return next((machine for machine in platform.machines or () if machine.chip == chip), None)


def with_pods(root: TrustRoot | None, hub: str) -> dict[str, Platform]:
    """Return the platforms that have a pod of this hub, by name."""
    known = (root.platforms if root else None) or {}
    return {name: platform for name, platform in known.items() if any(p.hub == hub for p in platform.pods)}


def check_strength(quote: Quote, devices: Sequence[GpuReport], name: str, platform: Platform) -> None:
    """Refuse a weakness that the platform does not allow by name, and a missing protection.

    Raises:
        AttestationError: `anonymous_chip`, `broken_generation`, `gpu_unevaluated`, `gpu_status_unknown`,
            `guest_policy_unchecked`, `protection_missing`.
    """

    def refuse(weakness: str, code: str) -> None:
        if weakness not in platform.allowed:
            raise AttestationError(
                f"the platform {name!r} does not allow {weakness}: {WEAKNESSES[weakness]}",
                code=code,
                advice=f"If the organisations accept that: mythos trust platform {name} --allow {weakness}",
            )

    if quote.chip.startswith(ANONYMOUS):
        refuse("anonymous-chip", "anonymous_chip")
    if KINDS[quote.kind].is_broken:
        refuse("broken-generation", "broken_generation")
    if devices:
        refuse("gpu-measurements-not-evaluated", "gpu_unevaluated")
    if not all(device.vouched for device in devices):
        refuse("gpu-revocation-not-asked", "gpu_status_unknown")
    pod = pod_of(platform, quote.registers)
    if pod and not pod.registers:
        refuse("guest-policy-unchecked", "guest_policy_unchecked")
    if missing := [feature for feature in platform.required if feature not in quote.features]:
        raise AttestationError(
            f"the machine lacks a protection that the trust root requires for {name!r}",
            expected=", ".join(missing),
            found=", ".join(quote.features) or "none",
            code="protection_missing",
            advice="Turn it on in the machine's firmware, or in the policy with which the guest is started.",
        )


def require_measured_kernel(kind: str, image: Mapping[str, str]) -> None:
    """Refuse an image whose registers would be the same for every guest that runs on its firmware.

    Raises:
        InputError: `kernel_not_measured`.
    """
    if unmeasured := KINDS[kind].unmeasured(image):
        raise InputError(
            "these registers do not measure the guest's kernel and its command line, so any guest on the "
            "same firmware would get the key shares",
            expected=f"a digest in {' and '.join(KINDS[kind].kernel_registers)}",
            found=f"zeros in {' and '.join(unmeasured)}",
            advice="Use a machine whose firmware measures the guest into these registers. Mythos does not "
            "read a virtual TPM.",
            code="kernel_not_measured",
        )


def gpu_versions(devices: Sequence[GpuReport]) -> dict[str, str]:
    """Return the oldest `driver`, `bios` and `switchBios` among these devices."""
    gpus = [device for device in devices if not device.is_switch]
    parts = {
        "driver": [gpu.driver for gpu in gpus],
        "bios": [gpu.bios for gpu in gpus],
        "switchBios": [device.bios for device in devices if device.is_switch],
    }
    return {part: min(versions, key=gpu_version) for part, versions in parts.items() if versions}


def _check_software(quote: Quote, name: str, platform: Platform) -> None:
    image = image_of(pod_of(platform, quote.registers), quote.registers)
    if image not in platform.images:
        raise AttestationError(
            f"the measured image is not one that the trust root allows for {name!r}",
            expected=f"one of {len(platform.images)} images",
            found=", ".join(f"{register} {value[:16]}…" for register, value in image.items()),
            code="other_measurement",
            advice="Compare: mythos custody examine",
        )
    versions = {part: quote.firmware.get(part, -1) for part in platform.least}
    if outdated := [part for part, least in platform.least.items() if versions[part] < least]:
        raise AttestationError(
            f"the firmware is older than the trust root allows for {name!r}",
            expected=", ".join(f"{part} {platform.least[part]}" for part in outdated),
            found=", ".join(f"{part} {versions[part]}" for part in outdated),
            code="old_firmware",
            advice="Update the machine's firmware, and restart the virtual machine.",
        )
    if quote.verdict not in {"", UP_TO_DATE, *platform.tolerated}:
        raise AttestationError(
            "the vendor rates this firmware as unsafe",
            expected=" or ".join((UP_TO_DATE, *platform.tolerated)),
            found=f"{quote.verdict} ({', '.join(quote.advisories) or 'no advisory'})",
            code="old_firmware",
        )


def _check_machine(
    quote: Quote, devices: Sequence[GpuReport], name: str, platform: Platform, countries: Collection[str]
) -> None:
    machine = listed_machine(platform, quote.chip)
    if machine is None:
        raise AttestationError(
            f"this processor is not among the machines that the trust root lists for {name!r}",
            found=quote.chip,
            code="chip_unlisted",
            advice=f"Have it inspected, then: mythos trust platform {name} --machines FILE",
        )
    if machine.inspection and machine.inspection.country not in countries:
        raise AttestationError(
            "this machine is listed in another country than the grant's",
            expected=" or ".join(sorted(countries)) or "a grant that names a country",
            found=f"{machine.inspection.country}, {machine.inspection.site}",
            code="other_country",
        )
    for device in devices:
        if device.serial not in (machine.switches if device.is_switch else machine.gpus):
            raise AttestationError(
                f"a {'switch' if device.is_switch else 'GPU'} is not among those listed for this machine",
                found=device.serial,
                code="gpu_unlisted",
            )


def _check_gpus(devices: Sequence[GpuReport], name: str, platform: Platform) -> None:
    gpus = list({device.processor: device for device in devices if not device.is_switch}.values())
    if len(gpus) < platform.gpus:
        raise AttestationError(
            "too few GPUs are attested", expected=f"{platform.gpus}", found=f"{len(gpus)}", code="gpu_missing"
        )
    several = platform.machines is not None and sum(gpu.hopper for gpu in gpus) > 1
    if several or any(device.protected_pcie for device in devices):
        nvidia.check_board(gpus, [device for device in devices if device.is_switch])
    for part, version in gpu_versions(devices).items():
        least = (platform.least_gpu or {}).get(part)
        if least and gpu_version(version) < gpu_version(least):
            raise AttestationError(
                f"a GPU's software is older than the trust root allows for {name!r}",
                expected=f"{part} {least}",
                found=f"{part} {version[:40]}",
                code="old_firmware",
            )
