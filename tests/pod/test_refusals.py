"""Refusals in `custody.pod` that no other quick test needs. bench/refusals.py finds them."""

import socket
import threading
from dataclasses import replace
from types import SimpleNamespace

import pytest
from tests.custody.makers import IMAGE, Amd, Guest
from tests.custody.test_platforms import listing
from tests.custody.world import KEYS, NOW, refused
from tests.deployment import memory_deployment
from tests.estate import ZERO
from tests.pod.pods import VERITY

from mythos._base import extras
from mythos.custody.hardware import Examiner
from mythos.custody.keys import HpkePrivateKey
from mythos.custody.messages import with_evidence
from mythos.custody.pod import attester, initdata, state_key
from mythos.errors import MythosError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.predicates import Pod
from mythos.evidence.statement import Envelope
from mythos.units import Digest

DATA = b'algorithm = "sha256"\n'
REGISTERS = dict.fromkeys(("mrtd", "rtmr0", "rtmr1", "rtmr2"), "ab" * 48)
TDX = initdata.Guest("tdx", VERITY, registers=REGISTERS)


def test_a_guest_is_measured_only_if_it_is_closed_and_fully_described():
    assert initdata.registers(TDX, DATA).keys() == {*REGISTERS, "mrConfigId"}
    for code, changes in (
        ("open_guest", {"cmdline": f"{TDX.cmdline} agent.debug_console"}),
        ("open_guest", {"cmdline": "root=/dev/sda"}),
        ("input", {"registers": {"mrtd": "ab" * 48}}),
        ("input", {"registers": REGISTERS | {"mrtd": "ab"}}),
    ):
        with refused(code):
            initdata.registers(replace(TDX, **changes), DATA)


@pytest.mark.extra("attestation")
def test_a_guest_of_amds_needs_its_files_and_the_library(tmp_path, monkeypatch):
    guest = initdata.Guest(
        "sev-snp-genoa", TDX.cmdline, firmware=tmp_path / "a", kernel=tmp_path / "b", vcpus=1
    )
    for message, changes in (
        ("needs firmware", {"vcpus": 0}),
        ("takes no registers", {"registers": REGISTERS}),
        ("cpu is unknown", {"cpu": "Z80"}),
        ("cannot be measured", {}),
    ):
        with pytest.raises(MythosError, match=message):
            initdata.registers(replace(guest, **changes), DATA)
    monkeypatch.setattr(extras, "is_installed", lambda _: False)
    with refused("machine"):
        initdata.registers(guest, DATA)


def test_the_attester_vouches_only_for_a_key_that_a_cell_has_announced(tmp_path_factory):
    path, machine = (
        tmp_path_factory.mktemp("a") / "attester",
        SimpleNamespace(prove=lambda *_, **__: b"evidence"),
    )
    with refused("machine"):
        attester.Attester(path).prove({}, [], gpus=False, now=NOW)
    cell, line = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with socket.socket(socket.AF_UNIX) as listener, cell, line:
        listener.bind(str(path))
        listener.listen()

        def serve():
            with pytest.raises(OSError, match="Invalid argument"):  # the listener is shut down
                attester.serve(listener, line, machine)

        (thread := threading.Thread(target=serve)).start()
        try:
            attester.announce(cell, "own")
            assert attester.Attester(path).prove({"engineKey": "own"}, [], gpus=False, now=NOW) == b"evidence"
            with refused("foreign_key"):
                attester.Attester(path).prove({"engineKey": "other"}, [], gpus=False, now=NOW)
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()


def test_one_hubs_pod_gets_no_secret_of_another_hub_on_the_same_platform(tmp_path):
    pods = tuple(Pod(Digest.of(hub.encode()), hub, "JP", (), ZERO) for hub in ("tokyo", "osaka"))
    guest = Guest(Amd(), says={"host_data": pods[0].init_data.value})
    images = (IMAGE | {"hostData": pods[0].init_data.hex},)
    built = memory_deployment(
        tmp_path, platform=listing(guest, images=images, pods=pods, allowed=("guest-policy-unchecked",))
    )
    approver = replace(built.approvers["approver-a"], examiner=Examiner(makers=guest.makers))
    key = HpkePrivateKey.generate()

    def ask(hub):
        request = state_key.StateRequest(hub, "JP", str(key.public)).to_dict()
        return state_key.answer(
            approver, with_evidence(canonical(request), guest.prove(request, [approver.nonce()]))
        )

    with refused("other_measurement"):
        ask("osaka")
    twice = Envelope.parse(ask("tokyo")).add_signature(KEYS["host"]).to_bytes()
    with refused("not_trusted"):
        state_key.pair_keys(
            [twice], state_key.StateRequest("tokyo", "JP", str(key.public)), key, built.world.record()
        )
