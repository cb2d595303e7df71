"""Compute which attested hardware a grant allows, so that no change widens it without an approver's consent.

A request names platforms (sets of permitted machines and images), and the trust root defines them. Two
organisations can change a definition without a third that approved the grant. A machine must therefore
satisfy the current definition, and also the last one that each approving organisation agreed to.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise, product
from typing import Final, TypeVar

from mythos.evidence.predicates import InspectedMachine, Platform, Pod, TrustRoot
from mythos.evidence.predicates.trust import DevicePin

SignedRoots = Sequence[tuple[TrustRoot, Collection[str]]]
"""Every trust root that came into force, oldest first, with the organisations that signed it."""

_Item = TypeVar("_Item")

UNCOMPARED: Final = "gpu-measurements-not-evaluated"
"""The weakness that nobody compared a device's measurements with NVIDIA's manifests."""

_CHOSEN_BY_THE_HOST: Final = ("mrConfigId", "mrOwner", "mrOwnerConfig", "rtmr3")
"""The registers of TDX that a host or its firmware may set for each instance. They measure no guest."""


def approved_platforms(
    names: Iterable[str], roots: SignedRoots, approvals: Iterable[tuple[str, int]]
) -> dict[str, Platform]:
    """Return what each named platform allows under a grant. Platforms that allow nothing are left out.

    Args:
        names: the platforms that the request names.
        roots: the log's trust roots.
        approvals: the organisation of each approval, and the version of the trust root that its approver was
            shown.
    """
    approvals = list(approvals)
    if not roots:
        return {}
    current_root, _ = roots[-1]

    # Protocol 13, step 5: a machine must match the current root's platform, and each approval's agreed one.
    allowed: dict[str, Platform] = {}
    for name in names:
        platform = _definition(current_root, name)
        for organisation, version in approvals:
            agreed = last_agreed(name, roots, organisation, version)
            platform = intersection(platform, agreed) if platform and agreed else None

        if platform:
            allowed[name] = platform

    return allowed


def last_agreed(name: str, roots: SignedRoots, organisation: str, version: int) -> Platform | None:
    """Return the definition of a platform that an organisation was shown in `version`, or signed later.

    A signature on a trust root that does not change the platform does not count as consent to the platform.
    """
    # Protocol 13, agreed platform: at first it is the one in the root that the approver was shown.
    shown_root = next((root for root, _ in roots if root.version == version), None)
    agreed = _definition(shown_root, name) if shown_root else None

    # Protocol 13, agreed platform: each later change to which the organisation consented replaces it.
    for (before, _), (after, consenting) in pairwise(roots):
        changed = _definition(after, name) != _definition(before, name)
        if changed and after.version > version and organisation in consenting:
            agreed = _definition(after, name)

    return agreed


def _definition(root: TrustRoot, name: str) -> Platform | None:
    """Return a trust root's platform of this name, or None if it has none."""
    return (root.platforms or {}).get(name)


def intersection(first: Platform, second: Platform) -> Platform | None:
    """Return the platform that admits a machine only if both do, or None if they have no image in common."""
    if first == second:
        return first

    images = _in_both(first.images, second.images)
    if first.kind != second.kind or not images:
        return None

    # A platform without a list of machines accepts any machine and any weakness, so the other one decides.
    if first.machines is None:
        machines = second.machines
        weaknesses = second.allowed
    elif second.machines is None:
        machines = first.machines
        weaknesses = first.allowed
    else:
        machines = _common_machines(first.machines, second.machines)
        weaknesses = _in_both(first.allowed, second.allowed)

    # The versions are sorted, so that of two for the same part the higher comes last, and stays in a dict.
    firmware_versions = sorted([*first.least.items(), *second.least.items()])
    gpu_versions = [*(first.least_gpu or {}).items(), *(second.least_gpu or {}).items()]
    gpu_versions.sort(key=lambda part_and_version: gpu_version(part_and_version[1]))

    return Platform(
        kind=first.kind,
        images=images,
        least=dict(firmware_versions),
        gpus=max(first.gpus, second.gpus),
        tolerated=_in_both(first.tolerated, second.tolerated),
        machines=machines,
        required=_in_either(first.required, second.required),
        least_gpu=dict(gpu_versions) or None,
        allowed=weaknesses,
        pods=_common_pods(first, second),
        pins=_common_pins(first, second) or None,
    )


def _in_both(first: Sequence[_Item], second: Sequence[_Item]) -> tuple[_Item, ...]:
    """Return the items of the first list that the second has too."""
    return tuple(item for item in first if item in second)


def _in_either(first: Sequence[_Item], second: Sequence[_Item]) -> tuple[_Item, ...]:
    """Return the items of both lists in their order, each once."""
    return tuple(dict.fromkeys((*first, *second)))


def _common_machines(
    first: Sequence[InspectedMachine], second: Sequence[InspectedMachine]
) -> tuple[InspectedMachine, ...]:
    """Return the machines that both lists have, each with only the devices that both give it."""
    common: list[InspectedMachine] = []

    for machine, other in product(first, second):
        countries = {listed.inspection.country for listed in (machine, other) if listed.inspection}
        if machine.chip != other.chip or len(countries) > 1:
            continue

        narrowed = replace(
            machine,
            gpus=_in_both(machine.gpus, other.gpus),
            switches=_in_both(machine.switches, other.switches),
            inspection=other.inspection or machine.inspection,
        )
        common.append(narrowed)

    return tuple(common)


def _common_pods(first: Platform, second: Platform) -> tuple[Pod, ...]:
    """Return the pods of both platforms. A guest admits more reports than its image, so both must list it."""
    listed_by_both = _in_both(first.pods, second.pods)
    pods = _in_either(first.pods, second.pods)
    return tuple(pod for pod in pods if not pod.registers or pod in listed_by_both)


def _common_pins(first: Platform, second: Platform) -> dict[str, tuple[DevicePin, ...]]:
    """Return the pins that both platforms admit, for each device that either of them pins."""
    common: dict[str, tuple[DevicePin, ...]] = {}

    for serial in {**(first.pins or {}), **(second.pins or {})}:
        ours = admitted_pins(first, serial)
        theirs = admitted_pins(second, serial)
        if ours is None or theirs is None:
            common[serial] = ours or theirs or ()
            continue

        common[serial] = tuple(
            DevicePin(pin.digest, pin.compared or other.compared)
            for pin, other in product(ours, theirs)
            if pin.digest == other.digest
        )

    return common


def admitted_pins(platform: Platform, serial: str) -> tuple[DevicePin, ...] | None:
    """Return what a device may measure under a platform, or None if it may measure anything."""
    pins = (platform.pins or {}).get(serial)
    if platform.machines is None or UNCOMPARED in platform.allowed:
        return pins

    return tuple(pin for pin in pins or () if pin.compared)


def listed_devices(platform: Platform) -> set[str]:
    """Return the serial numbers of the GPUs and switches of all of a platform's machines."""
    serials: set[str] = set()
    for machine in platform.machines or ():
        serials.update(machine.gpus, machine.switches)

    return serials


def pod_of(platform: Platform, registers: Mapping[str, str]) -> Pod | None:
    """Return the platform's pod that reports these registers."""
    # Guests come first, because their host can write any init-data's digest into the report.
    for pod in platform.pods:
        if pod.registers and pod.registers.items() <= registers.items():
            return pod

    init_data = registers.get("hostData") or registers.get("mrConfigId", "")
    for pod in platform.pods:
        if not pod.registers and init_data.startswith(pod.init_data.hex):
            return pod

    return None


def image_of(pod: Pod | None, registers: Mapping[str, str]) -> dict[str, str]:
    """Return those of a report's registers that identify its image.

    A guest reads nothing from the registers that its host chooses, so they do not count for it. Any other
    image may take its configuration from them.
    """
    ignored = _CHOSEN_BY_THE_HOST if pod and pod.registers else ()
    return {name: value for name, value in registers.items() if name not in ignored}


def gpu_version(text: str) -> tuple[int, ...]:
    """Parse a version for comparison. BIOS versions are hex; decimal ones read as hex sort the same."""
    try:
        return tuple(int(part, 16) for part in text.split("."))
    except ValueError:
        return ()
