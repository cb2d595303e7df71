"""A guest's command line. The good ones are put together from Kata 4.1's source and configurations."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.pod.pods import VERITY

from mythos.custody.pod.cmdline import check_cmdline
from mythos.errors import InputError

HASH = "5e" * 32
TABLE = f'dm-mod.create="dm-verity,,,ro,0 736328 verity 1 /dev/vda1 /dev/vda2 4096 4096 92041 0 sha256 {HASH} {HASH}"'
EXTENSION = (
    f"verity_params=root_hash={HASH},salt={HASH},data_blocks=9,data_block_size=4096,hash_block_size=4096"
)
SYSTEMD = "systemd.unit=kata-containers.target systemd.mask=systemd-networkd.service systemd.mask=systemd-networkd.socket"
RUNTIME_RS = (
    f"reboot=k panic=1 {SYSTEMD} {TABLE} root=/dev/dm-0 rootflags=data=ordered,errors=remount-ro ro rootfstype=ext4 "
    "agent.cdh_api_timeout=50 agent.launch_process_timeout=6 cgroup_no_v1=all systemd.unified_cgroup_hierarchy=1 "
    f"selinux=0 kata.extension.coco.{EXTENSION} console=hvc0"
)
RUNTIME_RS_WITH_GPUS = (
    f"reboot=k panic=1 {SYSTEMD} {TABLE} root=/dev/dm-0 rootflags=ro rootfstype=erofs agent.launch_process_timeout=15 "
    "cgroup_no_v1=all pci=realloc pci=nocrs pci=assign-busses nvrc.smi.srs=1 selinux=0 "
    f"kata.extension.gpu.{EXTENSION} kata.extension.coco.{EXTENSION} console=hvc0"
)
GO_RUNTIME = (
    "tsc=reliable no_timer_check rcupdate.rcu_expedited=1 i8042.direct=1 i8042.dumbkbd=1 i8042.nopnp=1 i8042.noaux=1 "
    f"noreplace-smp reboot=k cryptomgr.notests net.ifnames=0 pci=lastbus=0 {TABLE} root=/dev/dm-0 "
    "rootflags=data=ordered,errors=remount-ro ro rootfstype=ext4 console=hvc0 console=hvc1 quiet "
    f"systemd.show_status=false panic=1 selinux=0 {SYSTEMD} scsi_mod.scan=none agent.launch_process_timeout=6 "
    "cgroup_no_v1=all systemd.unified_cgroup_hierarchy=1"
)


@pytest.mark.parametrize(
    "cmdline", [RUNTIME_RS, RUNTIME_RS_WITH_GPUS, GO_RUNTIME], ids=["rs", "rs-gpus", "go"]
)
def test_what_kata_emits_passes_but_not_twice(cmdline):
    check_cmdline(f"{cmdline}\n", has_initrd=False)
    with pytest.raises(InputError, match="twice"):
        check_cmdline(f"{cmdline} {TABLE.replace('5e', '6f')}", has_initrd=False)


@pytest.mark.attack("host", "describes a guest that would skip the check of its init-data", "open_guest")
@pytest.mark.parametrize(
    "word",
    [
        "agent.launch_process_timeout=0",
        "agent.guest_components_procs=none",
        "agent.guest_components_rest_api=all",
        "agent.secure_storage_integrity=false",
        "kata.extension.coco.verity_params",
        "kata.extension.coco.verity_params=",
        f"kata.extension.devkit.{EXTENSION}",
        "root=/dev/vda1",
        "init=/bin/sh",
        "quiet\tagent.debug_console",
        '"quiet agent.debug_console"',
        '"',
        "--",
        TABLE.replace(f'{HASH}"', f'{HASH} 1 ignore_corruption"'),
    ],
)
def test_an_unknown_kernel_parameter_is_refused_and_named(word):
    with pytest.raises(InputError, match="not known to be safe") as caught:
        check_cmdline(f"{VERITY} {word}", has_initrd=False)
    assert caught.value.code == "open_guest"
    assert repr(word[:200]) in str(caught.value)


@given(st.integers(0, len(RUNTIME_RS)), st.text('g-z=."\t\r\x0b\xa0\0;,', min_size=1, max_size=3))
def test_nothing_can_be_inserted_anywhere(place, text):
    with pytest.raises(InputError):
        check_cmdline(RUNTIME_RS[:place] + text + RUNTIME_RS[place:], has_initrd=False)


def test_a_verity_table_counts_only_if_it_is_the_root():
    with pytest.raises(InputError, match="not measured"):
        check_cmdline(TABLE, has_initrd=False)
    check_cmdline("panic=1", has_initrd=True)
