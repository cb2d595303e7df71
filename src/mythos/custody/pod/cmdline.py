"""Check a guest's kernel command line, which the host's operator writes, against what is known to be safe.

Many parameters would defeat the pod's policy: they open a console, mount an unverified disk, or skip the
comparison of the init-data with the processor's report. So the only parameters (words) allowed are those that
Kata 4.1 emits for its confidential QEMU configurations on x86-64, with either of its two runtimes.
"""

from __future__ import annotations

import re
from typing import Final

from mythos.errors import InputError

_ROOT: Final = "root=/dev/dm-0"
_VERITY_TABLE: Final = (
    r'dm-mod\.create="dm-verity,,,ro,0 [0-9]+ verity 1 /dev/vda1 /dev/vda2 [0-9]+ [0-9]+ [0-9]+ 0 '
    r'sha256 [0-9a-f]+ [0-9a-f]+"'
)
_VERITY_PARAMETERS: Final = (
    "root_hash=[0-9a-f]{64},salt=[0-9a-f]+,data_blocks=[0-9]+,data_block_size=[0-9]+,hash_block_size=[0-9]+"
)
_FIXED_WORDS: Final = f"""
    {_ROOT} rootflags=data=ordered,errors=remount-ro ro reboot=k panic=1 quiet console=hvc0 console=hvc1
    systemd.unit=kata-containers.target systemd.mask=systemd-networkd.service
    systemd.mask=systemd-networkd.socket systemd.show_status=false systemd.unified_cgroup_hierarchy=1
    cgroup_no_v1=all tsc=reliable no_timer_check rcupdate.rcu_expedited=1 i8042.direct=1 i8042.dumbkbd=1
    i8042.nopnp=1 i8042.noaux=1 noreplace-smp cryptomgr.notests net.ifnames=0 scsi_mod.scan=none
    pci=lastbus=0 pci=realloc pci=nocrs pci=assign-busses intel_iommu=on iommu=pt nvrc.smi.srs=1
    agent.cdh_api_timeout=50 agent.guest_components_rest_api=resource rootflags=ro
"""
_KNOWN: Final = (
    *map(re.escape, _FIXED_WORDS.split()),
    _VERITY_TABLE,
    "rootfstype=(ext4|erofs)",
    "selinux=[01]",
    r"agent\.launch_process_timeout=(6|15)",
    rf"kata\.extension\.coco\.verity_params={_VERITY_PARAMETERS}",
    rf"kata\.extension\.gpu\.verity_params={_VERITY_PARAMETERS}",
)
"""A pattern for each word. Each may match once, so that no later word overrides the one that was read."""

_WORD: Final = re.compile(r'(?:"[^"]*"|[^ \n])+')


def check_cmdline(cmdline: str, *, has_initrd: bool) -> None:
    """Refuse a command line under which the host could get around the pod's policy.

    Raises:
        InputError: a word is unknown or repeated, or the root file system is not measured.
    """
    words: list[str] = _WORD.findall(cmdline)
    has_verity_root = _ROOT in words and any(word.startswith("dm-mod.create=") for word in words)
    if not has_initrd and not has_verity_root:
        raise InputError(
            "the guest's root file system is not measured",
            expected=f"guest.initrd, or {_ROOT} and dm-mod.create with a verity table in guest.cmdline",
            code="open_guest",
        )
    seen: set[str] = set()
    for word in words:
        pattern = next((pattern for pattern in _KNOWN if re.fullmatch(pattern, word)), None)
        if pattern is None or pattern in seen:
            problem = "sets something twice" if pattern else "has a word that is not known to be safe"
            raise InputError(
                f"the guest's command line {problem}",
                expected="only what Kata 4.1 emits for a confidential guest, each word once",
                found=repr(word[:200]),
                advice="Remove it from Kata's configuration and from guest.cmdline: it could open the guest.",
                code="open_guest",
            )
        seen.add(pattern)
