"""What a pod's init-data allows, and which registers are expected of a TDX guest under it."""

import hashlib
import json
import tomllib

import pytest

from mythos.custody.pod.initdata import Container, Guest, init_data, registers
from mythos.errors import InputError

DATA = b'algorithm = "sha256"\n'
MEASURED = {"mrtd": "aa" * 48, "rtmr0": "bb" * 48, "rtmr1": "cc" * 48, "rtmr2": "dd" * 48}
VERITY = 'root=/dev/dm-0 dm-mod.create="dm-verity,,,ro,0 8 verity 1 /dev/vda1 /dev/vda2 1 1 1 0 sha256 a b"'


def test_the_guest_pulls_and_runs_only_the_pods_containers_whatever_their_arguments_hold():
    containers = [Container("front", ["a'''b"], []), Container("custodian", [], [], user=7)]

    files = tomllib.loads(init_data(containers).decode())["data"]

    images = json.loads(tomllib.loads(files["cdh.toml"])["image"]["image_security_policy"])
    assert images["default"] == [{"type": "reject"}]
    assert list(images["transports"]["docker"]) == ["front", "custodian"]

    pod = json.loads(files["policy.rego"].rpartition("\npod := ")[2])
    assert [(entry["type"], entry["arguments"], entry["user"]) for entry in pod["containers"]] == [
        ("sandbox", ["/pause"], 0),
        ("container", ["a'''b"], 0),
        ("container", [], 7),
    ]


@pytest.mark.parametrize(("rtmr3", "expected"), [("00", {}), ("EE", {"rtmr3": "ee" * 48})])
def test_the_given_registers_are_copied_beside_the_padded_digest(rtmr3, expected):
    guest = Guest("tdx", VERITY, registers=MEASURED | {"rtmr3": rtmr3 * 48})
    padded = hashlib.sha256(DATA).hexdigest() + "00" * 16

    assert registers(guest, DATA) == MEASURED | expected | {"mrConfigId": padded}


@pytest.mark.parametrize(
    ("guest", "reason"),
    [
        (Guest("sgx", VERITY, registers=MEASURED), "kind"),
        (Guest("tdx", "quiet", registers=MEASURED), "root file system"),
        (Guest("tdx", VERITY, registers={"mrtd": "aa" * 48}), "registers is wrong"),
        (Guest("tdx", VERITY, registers=MEASURED | {"mrOwner": "aa" * 48}), "registers is wrong"),
        (Guest("tdx", VERITY, registers=MEASURED | {"rtmr0": "aa" * 49}), "registers is wrong"),
        (Guest("tdx", VERITY, registers=MEASURED | dict.fromkeys(["rtmr1", "rtmr2"], "00" * 48)), "kernel"),
    ],
)
def test_a_guest_that_is_not_fully_measured_is_refused(guest, reason):
    with pytest.raises(InputError, match=reason):
        registers(guest, DATA)
