"""Refusals in `custody.pod` that no other quick test needs. bench/refusals.py finds them."""

import errno
import os
import socket
import threading
from contextlib import closing
from dataclasses import replace
from types import SimpleNamespace

import pytest
from tests.custody.makers import IMAGE, Amd, Guest
from tests.custody.test_platforms import listing
from tests.custody.world import KEYS, NOW, POLICY, World, refused
from tests.deployment import memory_deployment
from tests.estate import ZERO
from tests.pod.pods import VERITY
from tests.pod.volumes import PAIRS, blank

from mythos._base import extras
from mythos.custody import Follower
from mythos.custody.hardware import Examiner
from mythos.custody.keys import HpkePrivateKey
from mythos.custody.messages import with_evidence
from mythos.custody.pod import attester, initdata, state_key
from mythos.custody.pod.blocks import BLOCK, RESERVED, Blocks, Layout
from mythos.custody.pod.disk import Disk
from mythos.custody.pod.state import SealedState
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


def test_a_pod_gets_no_secret_for_another_country_than_the_one_it_is_listed_for(tmp_path):
    pod = Pod(Digest.of(b"init-data"), "tokyo", "DE", (), ZERO)
    guest = Guest(Amd(), says={"host_data": pod.init_data.value})
    images = (IMAGE | {"hostData": pod.init_data.hex},)
    in_japan = listing(guest, images=images, pods=(pod,), allowed=("guest-policy-unchecked",))
    built = memory_deployment(tmp_path, platform=in_japan)
    approver = replace(built.approvers["approver-a"], examiner=Examiner(makers=guest.makers))

    request = state_key.StateRequest("tokyo", "JP", str(HpkePrivateKey.generate().public)).to_dict()
    evidence = guest.prove(request, [approver.nonce()])

    with pytest.raises(MythosError, match="no pod of that hub"):
        state_key.answer(approver, with_evidence(canonical(request), evidence))


@pytest.fixture
def disk(tmp_path):
    with closing(Disk(blank(tmp_path / "disk", 1 << 20))) as opened:
        yield opened


def failing(*_):
    raise OSError(errno.EIO, "Input/output error")


def test_an_error_of_the_disk_is_reported_by_the_call_that_met_it(disk, monkeypatch):
    monkeypatch.setattr(os, "fdatasync", failing)

    with refused("database_failed"):
        disk.sync()


def test_a_disk_that_failed_once_is_not_used_again(disk, monkeypatch):
    with monkeypatch.context() as for_a_moment, refused("database_failed"):
        for_a_moment.setattr(os, "fdatasync", failing)
        disk.sync()

    with refused("database_failed"):
        disk.sync()


def test_a_write_that_the_disk_takes_only_in_part_means_that_it_is_full(disk, monkeypatch):
    monkeypatch.setattr(os, "pwrite", lambda _descriptor, data, _offset: len(data) - 1)

    with refused("disk_full"):
        disk.write(0, bytes(BLOCK))


def test_no_block_is_written_beyond_the_capacity(disk):
    blocks = Blocks(disk, Layout(disk.size // 2))
    blocks.write(blocks.capacity - 1, bytes(BLOCK))

    with refused("disk_full"):
        blocks.write(blocks.capacity, bytes(BLOCK))


def test_a_block_that_was_replaced_by_an_older_one_is_refused(disk):
    blocks = Blocks(disk, Layout(disk.size // 2))
    blocks.write(0, b"o" * BLOCK)
    older_disk = disk.read(0, disk.size)
    blocks.write(0, b"n" * BLOCK)
    assert blocks.read(0) == b"n" * BLOCK

    disk.write(0, older_disk)

    with refused("state_damaged"):
        blocks.read(0)


def test_no_state_is_begun_on_a_disk_without_room_for_a_block(tmp_path):
    path = blank(tmp_path / "disk", 2 * RESERVED)
    log = World()
    state = SealedState(path, log, Follower(log, POLICY))

    with refused("disk_full"):
        state.open(PAIRS, fill=lambda _blocks, _snapshot: None)

    assert not any(path.read_bytes())
