"""Say what a platform demands of a machine, what weakens its proof, and what a recipe runs."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Iterator
from typing import Final

from mythos.evidence.approved_platforms import UNCOMPARED, admitted_pins, listed_devices, pod_of
from mythos.evidence.canonical_json import canonical
from mythos.evidence.hardware_kinds import KINDS, HardwareKind
from mythos.evidence.predicates import InspectedMachine, Platform, Recipe
from mythos.texts import TEXTS, Phrase
from mythos.units import Bytes, Digest
from mythos.wording.terms import CountryCode, DigestText, Term, duration, say

_UNKNOWN_KIND: Final = HardwareKind(technology="", firmware_parts=(), kernel_registers=(), kata_name="")
"""A draft is shown before it is checked, and may name any kind."""

_BEYOND_SOFTWARE: Final = frozenset(
    {"unlisted", "uninspected", "anonymous-chip", "guest-rebuild", "gpu-comparison", "pod-state"}
)
"""These concern a machine's place, or the signers' own checks. Any other weakness, also a later release's,
counts as one that software can use."""


def summary(platform: Platform) -> Phrase:
    """Say what a platform demands of a machine."""
    least = {**platform.least, **(platform.least_gpu or {})}
    versions = ", ".join(f"{part} {version}" for part, version in least.items())
    parts = [say("platform", kind=platform.kind, images=len(platform.images), versions=versions)]
    parts += [say("platform-gpus", n=platform.gpus)] if platform.gpus else []
    parts += [say("platform-requires", names=", ".join(platform.required))] if platform.required else []
    return say("text", text=tuple(parts))


def location(machine: InspectedMachine) -> Phrase:
    """Say where a machine is, and who states that."""
    if (seen := machine.inspection) is None:
        return say("not-inspected")
    return say(
        "inspected", site=seen.site, country=CountryCode(seen.country), by=seen.inspector, day=seen.date
    )


def weaknesses(platform: Platform) -> list[Phrase]:
    """List everything that makes a platform's proof weaker than it could be."""
    return [
        *(known(f"weak-{name}", name) for name in _weakness_names(platform)),
        *(say("weak-verdict", verdict=verdict) for verdict in platform.tolerated),
        say("weak-physical"),
    ]


def software_weaknesses(platform: Platform) -> list[str]:
    """Name the weaknesses through which a host could read the weights without touching the machine."""
    names = [name for name in _weakness_names(platform) if name not in _BEYOND_SOFTWARE]
    return [*names, "verdict"] if platform.tolerated else names


def _weakness_names(platform: Platform) -> list[str]:
    kind = KINDS.get(platform.kind, _UNKNOWN_KIND)
    unlisted = platform.machines is None  # such a platform has no list of weaknesses, and allows them all
    pods = [pod_of(platform, image) for image in platform.images]
    computed = [kind.computes_pods or bool(pod.registers) for pod in pods if pod is not None]
    guests = [pod.registers for pod in platform.pods if pod.registers]
    knows_firmware = all("mrtd" in registers for registers in guests)

    admitted = [admitted_pins(platform, serial) for serial in listed_devices(platform)]
    pins = [pin for own in admitted for pin in own or ()]

    applies = {
        "unlisted": unlisted,
        "uninspected": any(machine.inspection is None for machine in platform.machines or ()),
        "copied-image": None in pods or not all(computed),
        "guest-rebuild": bool(guests),
        "copied-firmware": not knows_firmware,
        "copied-tables": bool(guests) and knows_firmware,
        "unmeasured-kernel": any(map(kind.unmeasured, platform.images)),
        "anonymous-chip": unlisted and kind.signs_anonymously,
        "broken-generation": unlisted and kind.is_broken,
        UNCOMPARED: unlisted and platform.gpus > 0,
        "gpu-unpinned": platform.gpus > 0 if unlisted else None in admitted,
        "gpu-comparison": any(pin.compared for pin in pins),
        "gpu-revocation-not-asked": unlisted and platform.gpus > 0,
        **dict.fromkeys(platform.allowed, True),
        **{name: name not in platform.required for name in kind.expected_protections},
        "pod-state": bool(platform.pods),
    }
    return [name for name, holds in applies.items() if holds]


def platform_terms(name: str, platform: Platform) -> Iterator[Term]:
    """Say which machines may decrypt the weights as this platform."""
    yield Term("host", "hardware", say("attests", platform=name, summary=summary(platform)))
    places = Counter(machine.inspection for machine in platform.machines or ())
    for place, count in places.items():
        yield Term(
            "machines",
            "hardware",
            say("machines", n=count, where=location(InspectedMachine("", inspection=place))),
        )
    for weakness in weaknesses(platform):
        yield Term("weaknesses", "hardware", say("weakness", text=weakness), warns=True)


def isolation(level: str) -> Phrase:
    """Say who can read the weights in a sandbox of this isolation level."""
    return known(f"walls-{level}", level)


def recipe_terms(recipe: Recipe) -> Iterator[Term]:
    """Describe a recipe. Nothing that decides what runs is left out."""
    variables = (f"{name}={shlex.quote(value)}" for name, value in sorted(recipe.environment.items()))
    digest = DigestText(Digest.of(canonical(recipe.to_dict())))
    files = shlex.join(recipe.files)
    summary = say(
        "recipe-vision" if recipe.vision else "recipe",
        digest=digest,
        server=recipe.server,
        slots=recipe.slots,
        scratch=Bytes(recipe.scratch_bytes).human,
        patience=duration(recipe.patience_seconds),
    )
    devices = say("devices", names=", ".join(recipe.devices)) if recipe.devices else say("no-devices")
    sentences = {
        "recipe": summary,
        "command": say("text", text=" ".join([*variables, shlex.join(recipe.command)])),
        "engine": say("image" if recipe.image else "files", digest=DigestText(recipe.digest), files=files),
        "devices": devices,
    }
    yield from (Term(label, "hardware", sentence) for label, sentence in sentences.items())
    walls = say("walls", level=recipe.walls, meaning=isolation(recipe.walls))
    yield Term("walls", "hardware", walls, warns=recipe.walls != "full")


def known(key: str, name: str, **values: str) -> Phrase:
    """Return the sentence for `key`. If there is none, as for a later release's term, show the raw values."""
    return (
        say(key, **values)
        if key in TEXTS["request"]
        else say("text", text=" ".join([name, *values.values()]))
    )
