"""Machines that boot the real systemd, each on one of the hosts of `hosts`.

A machine's root is a copy-on-write view of this machine's files, so nothing that it writes outlasts the test.
Install no package on this machine meanwhile: the kernel does not allow changes below such a view.
Its systemd is process 1 of its own namespaces, sees only a control group of its own, cannot change kernel
settings, and knows no units but the journal's and those that the test installs.
"""

import contextlib
import os
import secrets
import shutil
import signal
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest
from tests.e2e.hosts import Shell, network
from tests.manual import ROOT
from tests.waiting import wait_until

_SYSTEMD = "/lib/systemd/systemd"
_PATH = "/usr/local/bin:/opt/checkout/venv/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_KEPT = ("home", "var/lib", "mnt")
"""The folders that lie outside the copy-on-write view, where `scp` and the test can reach them."""

_SCP = """#!/bin/bash
# Stands in for scp, since the machines run no SSH server: copies to PATH in the same user's home on HOST.
target=${!#}
exec cp "${@:1:$#-1}" "/network/${target%%.*}$HOME/${target#*:}"
"""

_INSTALL = """
mkdir {root} {changes} && mount -t tmpfs tmpfs {changes} && mkdir {changes}/upper {changes}/work &&
mount -t overlay overlay -o lowerdir=/,upperdir={changes}/upper,workdir={changes}/work {root} &&
for kept in {kept}; do mkdir -p {disk}/$kept && mount --bind {disk}/$kept {root}/$kept; done &&
mkdir -p {root}/network {root}/opt/llama {root}/units {root}/.kernel/proc && chmod 700 {root}/.kernel &&
mount --bind {disk}/.. {root}/network && mount --bind -o ro {llama} {root}/opt/llama &&
mount -t tmpfs -o mode=755 tmpfs {root}/etc/systemd/system && mount -t tmpfs -o mode=755 tmpfs {root}/usr/local/bin &&
cat /etc/hosts > {root}/etc/hosts && cp {scp} {root}/usr/local/bin/scp &&
cp /lib/systemd/system/systemd-journald.{{service,socket}} {root}/units &&
for target in sysinit basic sockets timers shutdown network-online time-sync; do
    echo '[Unit]' > {root}/units/$target.target; done &&
printf '[Unit]\\nWants=systemd-journald.service timers.target\\n' > {root}/units/multi-user.target &&
chroot {root} sh -c 'chmod 755 /root && useradd --create-home admin'
"""

_LEND_MYTHOS = """
mkdir -p {root}/opt/checkout/src {root}/opt/checkout/venv &&
mount --bind -o ro {source} {root}/opt/checkout/src && mount --bind -o ro {venv} {root}/opt/checkout/venv &&
for file in {venv}/bin/mythos {site}/*mythos*.pth; do
    cp $file {changes}/ && sed -i 's|{venv}|/opt/checkout/venv|; s|{source}|/opt/checkout/src|' {changes}/${{file##*/}} &&
    mount --bind {changes}/${{file##*/}} {root}/opt/checkout/venv${{file#{venv}}}; done
"""
"""A machine has its own /tmp and /home, where the checkout may lie, so it gets Mythos under another path."""

_BOOT = """
set -e
cd {root}
mount -t proc proc proc
mount -t proc proc .kernel/proc  # a sandbox may mount /proc only if one mount of it is wholly visible
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
for folder in dev run; do mount -t tmpfs -o mode=755 tmpfs $folder; done
mkdir dev/shm dev/pts
for folder in tmp dev/shm; do mount -t tmpfs tmpfs $folder; done
for device in null zero full random urandom tty; do cp -a /dev/$device dev/; done
ln -s /proc/self/fd dev/fd
mkdir run/former
pivot_root . run/former
umount --lazy /run/former
exec setpriv --bounding-set=-sys_boot,-sys_time,-sys_module,-sys_rawio,-syslog,-audit_control \
    env -i container=test SYSTEMD_UNIT_PATH=/etc/systemd/system:/units {systemd} --unit=multi-user.target
"""


class Machine:
    """A host that can be booted and switched off, with a shell for each user who logs in."""

    def __init__(self, host, folder, group):
        self.name = host.name
        self.disk = folder / "disks" / host.name
        self._host = host
        self._folder = folder
        self._root = folder / f"{host.name}.root"
        self._group = group / host.name
        self._shells = {}
        self._boot = None

        changes = folder / f"{host.name}.changes"
        install = _INSTALL.format(
            root=self._root,
            changes=changes,
            disk=self.disk,
            kept=" ".join(_KEPT),
            llama=Path(shutil.which("llama-server")).resolve().parents[1],
            scp=folder / "scp",
        )
        host.type(install.strip())

        places = {"source": ROOT / "src", "venv": sys.prefix, "site": sysconfig.get_path("purelib")}
        host.type(_LEND_MYTHOS.format(root=self._root, changes=changes, **places).strip())

    def boot(self):
        """Start systemd, and wait until it has started the enabled units."""
        self._group.mkdir()
        script = _BOOT.format(root=self._root, systemd=_SYSTEMD)
        self._boot = subprocess.Popen(
            [
                *("sh", "-c", f'echo $$ > {self._group}/cgroup.procs && exec "$@"', "sh"),
                *("nsenter", f"--target={self._host.pid}", "--net", "--mount"),
                *("setpriv", "--pdeathsig=KILL"),  # the machine goes off even if the test is killed
                *("unshare", "--pid", "--mount", "--uts", "--ipc", "--cgroup", "--kill-child"),
                *("bash", "-c", script),
            ],
            stdin=subprocess.DEVNULL,
        )
        wait_until(lambda: self._boot.poll() is not None or self._has_systemd())
        assert self._boot.poll() is None, "systemd did not start"
        self.shell("root").type("systemctl start multi-user.target")

    @property
    def network(self):
        """A process in the machine's network namespace, for `nsenter`."""
        return self._host.pid

    @property
    def _init(self):
        children = Path(f"/proc/{self._boot.pid}/task/{self._boot.pid}/children").read_text().split()
        return int(children[0]) if children else None

    def _has_systemd(self):
        return self._init and Path(f"/proc/{self._init}/root/run/systemd/private").exists()

    def shell(self, user):
        """Return the shell of a user, in that user's home folder."""
        if user not in self._shells:
            login = ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups"]
            command = ["nsenter", f"--target={self._init}", "--all", *login, "bash", "--norc"]
            self._shells[user] = Shell(self.name, command, self._folder, {"PATH": _PATH})
            self._shells[user].type(f"export HOME=~{user} && cd")
        return self._shells[user]

    def journal(self):
        """Return the last messages of the machine's services since it was booted."""
        is_on = self._boot is not None and self._boot.poll() is None
        return self.shell("root").type("journalctl --no-pager --lines 80") if is_on else ""

    def switch_off(self):
        """Cut the power: every process ends at once."""
        if self._boot is None:
            return
        if self._boot.poll() is None and self._init:
            os.kill(self._init, signal.SIGKILL)
        for shell in self._shells.values():
            shell.close()
        self._shells.clear()
        self._boot.wait()
        self._boot = None

        wait_until(lambda: "populated 0" in (self._group / "cgroup.events").read_text())
        for group, _, _ in os.walk(self._group, topdown=False):
            Path(group).rmdir()


@contextlib.contextmanager
def machines(folder, *names):
    """Yield booted machines by name. Each has the user `admin`, /opt/llama, and this `mythos` until it installs one."""
    programs = (_SYSTEMD, "nsenter", "setpriv", "useradd", "llama-server", "bwrap", "curl")
    if missing := [program for program in programs if not shutil.which(program)]:
        pytest.skip(f"program missing: {', '.join(missing)}")

    folder.chmod(0o755)
    (folder / "scp").write_text(_SCP)
    (folder / "scp").chmod(0o755)
    with contextlib.ExitStack() as stack:
        hosts = stack.enter_context(network(folder, *names))
        group = _own_group() / f"mythos-test-{secrets.token_hex(4)}"
        group.mkdir()
        stack.callback(group.rmdir)

        made = {name: Machine(host, folder, group) for name, host in hosts.items()}
        for machine in made.values():
            stack.callback(machine.switch_off)
            machine.boot()
        yield made


def _own_group():
    """Return this process's control group of version 2, below which the machines get theirs."""
    mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
    roots = [Path(mount[1]) for mount in mounts if mount[2] == "cgroup2"]
    own = Path("/proc/self/cgroup").read_text().partition("0::/")[2].strip()
    if not roots or not os.access(roots[0] / own, os.W_OK):
        pytest.skip("hardware missing: a writable control group of version 2")
    return roots[0] / own
