"""Compute which attested hardware a grant allows, so that no change widens it without an approver's consent.

A request names platforms (sets of permitted machines and images), and the trust root defines them. Two
organisations can change a definition without a third that approved the grant. A machine must therefore
satisfy the current definition, and also the last one that each approving organisation agreed to.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Final

from mythos.evidence.predicates import InspectedMachine, Platform, Pod, TrustRoot

SignedRoots = Sequence[tuple[TrustRoot, Collection[str]]]
"""Every trust root that came into force, oldest first, with the organisations that signed it."""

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
    approvals, allowed = list(approvals), dict[str, Platform]()
    for name in names:
        platform = _defined(roots[-1][0], name) if roots else None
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
    agreed = next((_defined(root, name) for root, _ in roots if root.version == version), None)
    for (before, _), (after, signers) in pairwise(roots):
        changed = _defined(after, name) != _defined(before, name)
        if changed and after.version > version and organisation in signers:
            agreed = _defined(after, name)
    return agreed


def _defined(root: TrustRoot, name: str) -> Platform | None:
    return (root.platforms or {}).get(name)


def intersection(first: Platform, second: Platform) -> Platform | None:
    """Return the platform that admits a machine only if both do, or None if they have no image in common."""
    if first == second:
        return first
    images = tuple(image for image in first.images if image in second.images)
    if first.kind != second.kind or not images:
        return None
    if first.machines is None or second.machines is None:  # without a list, any machine and weakness passes
        listed = second if first.machines is None else first
        machines, allowed = listed.machines, listed.allowed
    else:
        common = (_common(one, other) for one in first.machines for other in second.machines)
        machines = tuple(filter(None, common))
        allowed = tuple(name for name in first.allowed if name in second.allowed)
    gpu_versions = [*(first.least_gpu or {}).items(), *(second.least_gpu or {}).items()]
    return Platform(
        kind=first.kind,
        images=images,
        least=dict(sorted([*first.least.items(), *second.least.items()])),  # the higher one comes last
        gpus=max(first.gpus, second.gpus),
        tolerated=tuple(verdict for verdict in first.tolerated if verdict in second.tolerated),
        machines=machines,
        required=tuple(dict.fromkeys((*first.required, *second.required))),
        least_gpu=dict(sorted(gpu_versions, key=lambda item: gpu_version(item[1]))) or None,
        allowed=allowed,
        pods=_common_pods(first, second),
    )


def _common(first: InspectedMachine, second: InspectedMachine) -> InspectedMachine | None:
    countries = {machine.inspection.country for machine in (first, second) if machine.inspection}
    if first.chip != second.chip or len(countries) > 1:
        return None
    return replace(
        first,
        gpus=tuple(serial for serial in first.gpus if serial in second.gpus),
        switches=tuple(serial for serial in first.switches if serial in second.switches),
        inspection=second.inspection or first.inspection,
    )


def _common_pods(first: Platform, second: Platform) -> tuple[Pod, ...]:
    """Return the pods of both platforms. A guest admits more reports than its image, so both must list it."""
    pods = dict.fromkeys((*first.pods, *second.pods))
    return tuple(pod for pod in pods if not pod.registers or (pod in first.pods and pod in second.pods))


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
