"""Hosts with names and addresses of their own, each with one open shell.

Every host is a network namespace with its own /etc/hosts and its own $HOME. They are joined by a bridge in a
further namespace, so they reach each other and nothing else, and the machine's own network is not touched.
"""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pytest

_PATIENCE = 900.0  # seconds for one command, on a busy machine
_SCP = """#!/bin/bash
# Stands in for scp, since the hosts run no SSH server: copies into the home folder of HOST in HOST:PATH.
target=${!#}
exec cp "${@:1:$#-1}" "$HOME/../${target%%.*}/${target#*:}"
"""


class Shell:
    """A shell whose commands read from a terminal, at which every question is answered with yes.

    Args:
        name: the prompt, for reports.
        command: starts the shell.
        folder: where its output is kept, and where a report looks for the output of services.
    """

    def __init__(self, name, command, folder, environment):
        self.name = name
        self._folder = folder
        self._output = Path(tempfile.mkdtemp(dir=folder)) / "output"
        self._keyboard, self._terminal = os.openpty()
        with self._output.open("wb") as output:
            self._shell = subprocess.Popen(
                command,
                env={"LANG": "C.UTF-8", "OMP_NUM_THREADS": "1", "PIP_NO_INDEX": "1", **environment},
                cwd=folder,
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=output,
                pass_fds=[self._terminal],
                start_new_session=True,
            )
        self.pid = self._shell.pid

    def attempt(self, command):
        """Type a command, and return its exit status and what it printed."""
        start, answered = self._output.stat().st_size, 0
        self._shell.stdin.write(f'{{ {command}\n}} <&{self._terminal}; echo "<$?>"\n'.encode())
        self._shell.stdin.flush()
        deadline = time.monotonic() + _PATIENCE
        while True:
            printed = self._output.read_bytes()[start:].decode(errors="replace")
            if ended := re.search(r"<(\d+)>\n\Z", printed):
                return int(ended[1]), printed[: ended.start()]
            if printed.count("[y/N]") > answered:
                answered += os.write(self._keyboard, b"y\n") > 0
            assert self._shell.poll() is None, self._report(command, printed)
            assert time.monotonic() < deadline, self._report(command, printed)
            time.sleep(0.05)

    def type(self, command):
        """Type a command that must succeed. After starting a service, wait until it listens, as a person would."""
        status, printed = self.attempt(command)
        assert status == 0, self._report(command, printed)
        if command.endswith("&"):
            self.type(
                'until ss -Htlnp | grep -q "pid=$!,"; do kill -0 $! || break; sleep 0.3; done; kill -0 $!'
            )
        return printed

    def _report(self, command, printed):
        services = [f"{path.name}: {path.read_text()}" for path in self._folder.glob("**/pilot/*.out")]
        return "\n".join([f"{self.name}$ {command}", printed, *services])

    def close(self):
        """End the shell and everything that it started."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.pid, signal.SIGKILL)
        self._shell.communicate()
        os.close(self._keyboard)
        os.close(self._terminal)


class Host(Shell):
    """A shell in a network namespace of its own, whose home folder is `folder / name`."""

    def __init__(self, folder, name):
        self.home = folder / name
        self.home.mkdir()
        path = os.pathsep.join([str(folder / "bin"), str(Path(sys.executable).parent), os.environ["PATH"]])
        command = ["unshare", "--net", "--mount", "bash", "--norc"]
        super().__init__(name, command, folder, {"HOME": str(self.home), "PATH": path})
        self._shell.stdin.write(b"cd\n")


@contextlib.contextmanager
def network(folder, *names):
    """Yield hosts by name. The host NAME is NAME.example, at 192.0.2.1 and upwards."""
    if missing := [tool for tool in ("unshare", "ip", "ss") if not shutil.which(tool)]:
        pytest.skip(f"program missing: {', '.join(missing)}")
    probe = "ip link add bridge0 type bridge && ip link add v0 type veth peer v1 && mount --bind /dev/null /etc/hosts"
    tried = subprocess.run(["unshare", "--net", "--mount", "sh", "-c", probe], capture_output=True, text=True)
    if tried.returncode:
        pytest.skip(
            f"hardware missing: network namespaces with a bridge, which need root ({tried.stderr.strip()})"
        )
    (folder / "bin").mkdir()
    (folder / "bin" / "scp").write_text(_SCP)
    (folder / "bin" / "scp").chmod(0o755)
    addresses = {name: f"192.0.2.{number}" for number, name in enumerate(names, 1)}
    lines = ["127.0.0.1 localhost", *(f"{address} {name}.example" for name, address in addresses.items())]
    (folder / "hosts").write_text("\n".join(lines) + "\n")
    with contextlib.ExitStack() as stack:
        switch, *hosts = (
            stack.enter_context(contextlib.closing(Host(folder, name))) for name in ("switch", *names)
        )
        switch.type("ip link add bridge0 up type bridge")
        for host in hosts:
            host.type(f"mount --bind {folder / 'hosts'} /etc/hosts && ip link set lo up")
            switch.type(
                f"ip link add name {host.name} up master bridge0 type veth peer eth0 netns {host.pid}"
            )
            host.type(f"ip address add {addresses[host.name]}/24 dev eth0 && ip link set eth0 up")
        yield dict(zip(names, hosts, strict=True))
