"""Check that the platforms of attested hardware in a trust root are well formed (protocol 13, `Platform`).

Whether a machine matches a platform is decided in `mythos.custody.hardware`.
"""

from __future__ import annotations

import re
from typing import Any, Final

from mythos.evidence.canonical_json import Json, fields, integer, items, mapping, text
from mythos.evidence.hardware_kinds import KINDS
from mythos.evidence.note import check_name
from mythos.evidence.trust_fields import require_pattern
from mythos.proof_errors import MalformedError

_TOLERABLE_STATUSES: Final = (
    "SWHardeningNeeded",
    "ConfigurationNeeded",
    "ConfigurationAndSWHardeningNeeded",
    "OutOfDate",
    "OutOfDateConfigurationNeeded",
)
"""The Intel TCB statuses that a trust root may tolerate. Revoked is never one of them."""

_FIELDS_WITH_MACHINES: Final = ("machines", "required", "leastGpu", "allowed", "pods", "pins")
"""The fields that only a platform with a list of machines may have."""

_CHIP_PATTERN: Final = "[0-9a-f]{128}|[0-9a-f]{32}|[0-9a-f]{16}|vlek:.*"
"""The forms of a chip ID, in this order: AMD before Turin, Intel, AMD Turin, a cloud provider's key."""

_SERIAL_PATTERN: Final = "[1-9a-f][0-9a-f]*"
_REGISTER_PATTERN: Final = "([0-9a-f]{2})+"
_RTMR_PATTERN: Final = "[0-9a-f]{96}"
_RULE_PATTERN: Final = "[a-z0-9-]+"
_GPU_VERSION_PATTERN: Final = r"(driver|bios|switchBios) [0-9a-f]+(\.[0-9a-f]+)*"
_DIGEST_PATTERN: Final = "sha256:[0-9a-f]{64}"
_INSPECTION_PATTERNS: Final = {
    "site": ".{1,200}",
    "country": "[A-Z]{2}",
    "inspector": ".{1,200}",
    "date": "[0-9]{4}-[0-9]{2}-[0-9]{2}",
}


def check_platforms(value: Any) -> None:
    """Check the field `platforms` of a trust root, and raise `MalformedError` at the first fault.

    A platform describes the attested machines that may decrypt weights under a grant that names it.
    """
    chip_countries: dict[str, str] = {}

    for name, platform in mapping(value, what="platforms").items():
        what = f"the platform {check_name(name)}"
        _check_platform(what, platform)

        if "machines" in platform:
            _check_machine_rules(what, platform)
            _check_machines(what, platform["machines"], chip_countries)
            _check_pins(what, platform.get("pins", {}))
        for pod in items(platform.get("pods", []), what="pods"):
            _check_pod(f"a pod of {what}", pod)


def _check_platform(what: str, value: Any) -> None:
    """Refuse a platform that no machine could match, or that every machine would.

    Each of `images` gives the measurement registers of an allowed guest image. `least` has the minimum
    firmware versions, and `tolerated` the Intel TCB statuses that are accepted besides `UpToDate`.
    """
    optional_fields = ["gpus", "tolerated"]
    if "machines" in mapping(value, what=what):
        optional_fields += _FIELDS_WITH_MACHINES
    present_fields = [name for name in optional_fields if name in value]
    platform = fields(value, "images", "kind", "least", *present_fields, what=what)

    images = [
        mapping(image, what=f"an image of {what}") for image in items(platform["images"], what="images")
    ]
    registers: list[str] = []
    for image in images:
        registers += [text(register, what="a register") for register in image.values()]

    least_versions = mapping(platform["least"], what="least")
    for version in least_versions.values():
        integer(version, what="a version")

    integer(platform.get("gpus", 0), what="gpus")
    stated_statuses = items(platform.get("tolerated", []), what=what)
    tolerated = {text(status, what="tolerated") for status in stated_statuses}
    kind = text(platform["kind"], what="kind")

    if (
        kind not in KINDS
        or not images
        or not all(images)
        or not all(re.fullmatch(_REGISTER_PATTERN, register) for register in registers)
        or not least_versions
        or not tolerated.issubset(_TOLERABLE_STATUSES)
    ):
        raise MalformedError(
            f"{what} is not defined precisely enough",
            expected=f"a kind ({', '.join(KINDS)}), registers in hex, least versions of the firmware",
            found=repr(platform)[:200],
        )


def _check_machine_rules(what: str, platform: Json) -> None:
    """Check the spelling of a platform's required protections, allowed weaknesses and GPU versions."""
    protections = items(platform.get("required", []), what=what)
    weaknesses = items(platform.get("allowed", []), what=what)
    for rule in (*protections, *weaknesses):
        require_pattern(rule, _RULE_PATTERN, f"a rule of {what}")

    # One pattern checks both the part's name and its dotted version, as in `driver 550.90`.
    least_gpu_versions = mapping(platform.get("leastGpu", {}), what=what)
    for part, version in least_gpu_versions.items():
        require_pattern(f"{part} {version}", _GPU_VERSION_PATTERN, f"a version of {what}")


def _check_machines(what: str, value: Any, chip_countries: dict[str, str]) -> None:
    """Refuse a list of machines that is empty, malformed or ambiguous.

    `chip_countries` says where the chips of earlier platforms were inspected. This platform's are added.
    Several platforms may list one chip, but not in different countries, since a grant depends on where the
    machine is.
    """
    listed_chips: set[str] = set()

    for item in items(value, what="machines"):
        optional_fields = ("gpus", "switches", "inspection")
        present_fields = [name for name in optional_fields if name in mapping(item, what=what)]
        machine = fields(item, "chip", *present_fields, what=f"a machine of {what}")
        chips = _chips_of(what, machine)
        country = _inspected_country(what, machine)

        for chip in chips:
            if chip in listed_chips:
                raise MalformedError(f"{what} lists a chip twice", found=chip, code="chip_twice")
            if country and chip_countries.setdefault(chip, country) != country:
                raise MalformedError("a chip is listed in two countries", found=chip, code="chip_twice")
            listed_chips.add(chip)

    if not listed_chips:
        raise MalformedError(f"{what} lists no machine")


def _chips_of(what: str, machine: Json) -> list[str]:
    """Return the ID of a machine's processor, and the serial numbers of its GPUs and switches."""
    gpus = items(machine.get("gpus", []), what=what)
    switches = items(machine.get("switches", []), what=what)

    chips = [require_pattern(machine["chip"], _CHIP_PATTERN, f"a chip of {what}")]
    for serial in (*gpus, *switches):
        chips.append(require_pattern(serial, _SERIAL_PATTERN, f"a serial number of {what}"))
    return chips


def _inspected_country(what: str, machine: Json) -> str | None:
    """Check a machine's inspection and return its country, or return None if it has none.

    An inspection records who found the machine at which site, and when. Attestation proves no location.
    """
    if "inspection" not in machine:
        return None

    inspection = fields(machine["inspection"], *_INSPECTION_PATTERNS, what=f"an inspection of {what}")
    for name, pattern in _INSPECTION_PATTERNS.items():
        require_pattern(inspection[name], pattern, f"the {name} of an inspection of {what}")
    return inspection["country"]


def _check_pins(what: str, value: Any) -> None:
    """Check the measurements that a platform pins: for a device's serial number, a list of digests."""
    for serial, pins in mapping(value, what=f"the pins of {what}").items():
        require_pattern(serial, _SERIAL_PATTERN, f"a serial number of {what}")

        for item in items(pins, what=f"the pins of {what}"):
            pin = {"compared": False, **mapping(item, what=f"a pin of {what}")}
            fields(pin, "compared", "digest", what=f"a pin of {what}")
            require_pattern(pin["digest"], _DIGEST_PATTERN, f"a pin of {what}")
            if not isinstance(pin["compared"], bool):
                raise MalformedError(f"a pin of {what} does not say whether it was compared")


def _check_pod(what: str, value: Any) -> None:
    """Check that a pod has exactly its fields, with text and digests where they belong.

    A pod is a confidential guest that may decrypt a hub's state (protocol 13, `Pod`). Its optional
    `registers` are the two Intel TDX registers, of one SHA-384 hash each, that measure its disk, and
    perhaps the one that measures its firmware.
    """
    # This is a copy, because `registers` is taken out before the required fields are checked.
    pod = dict(mapping(value, what=what))

    if "registers" in pod:
        stated = mapping(pod.pop("registers"), what=what)
        optional_names = ["mrtd"] if "mrtd" in stated else []
        registers = fields(stated, *optional_names, "rtmr1", "rtmr2", what=what)
        for register in registers.values():
            if not re.fullmatch(_RTMR_PATTERN, text(register, what=what)):
                raise MalformedError(f"{what} has a register that is not 48 bytes in hex")

    fields(pod, "containers", "country", "hub", "initData", "recipe", what=what)
    containers = items(pod["containers"], what=what)
    for item in (*containers, pod["country"], pod["hub"]):
        text(item, what=what)

    for name in ("initData", "recipe"):
        if not re.fullmatch(_DIGEST_PATTERN, str(pod[name])):
            raise MalformedError(f"{what} lacks a digest")
