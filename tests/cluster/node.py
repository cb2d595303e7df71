"""A Kubernetes cluster of one node: a real kubelet, containerd, runc, kube-proxy and CoreDNS.

The node has its own network, mount, process and cgroup namespaces, and no route to any other network. The
machine's sysctls are read-only to it. When its first process ends, the kernel ends all others and removes
its mounts, interfaces and firewall rules. That also happens when the test is killed.

It needs root and cgroup v1. Debian has containerd, runc, containernetworking-plugins, iptables, conntrack,
busybox-static, buildah and mmdebstrap. conda-forge has kubernetes-server, kubernetes-client, kubernetes-helm,
etcd, coredns and llama.cpp.
"""

import contextlib
import ctypes
import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pytest
from tests.hub.operated import program

ADDRESS = "10.244.0.1"
"""Where pods reach the node. The names in `NAMES` lead there."""

MINISTRY = "10.244.0.254"
"""A second address of the node, because both approvers listen on port 7002."""

NAMES = ("developer.example", "observatory.example")
PROGRAMS = """containerd ctr runc iptables conntrack ip openssl etcd kube-apiserver kube-controller-manager
    kube-scheduler kubelet kube-proxy coredns kubectl helm""".split()
_PLUGINS = Path("/usr/lib/cni")
_NAMESPACES = ["--net", "--mount", "--pid", "--uts", "--ipc", "--cgroup"]
_CLONE_NEWNET = 0x40000000

_ISOLATE = f"""
hostname node
mount -t sysfs -o ro sysfs /sys
mount -t tmpfs tmpfs /sys/fs/cgroup
for controller in $(cut -d: -f2 /proc/self/cgroup); do
    mkdir /sys/fs/cgroup/${{controller#name=}}
    mount -t cgroup -o ${{controller/name=/none,name=}} none /sys/fs/cgroup/${{controller#name=}}
done
# Only the sysctls of the node's own network stay writable. The kubelet insists on three others, and gets copies.
mount --bind /proc/sys/net /proc/sys/net
mount --rbind /proc/sys /proc/sys
mount -o remount,bind,ro /proc/sys
mount -t tmpfs tmpfs /run
for name in vm/overcommit_memory kernel/panic kernel/panic_on_oops; do
    cat /proc/sys/$name >/run/${{name#*/}}
    mount --bind /run/${{name#*/}} /proc/sys/$name
done
mkdir lib
mount --bind lib /var/lib
mount --bind log /var/log
mount --bind hosts /etc/hosts
mount --make-rshared /
ip link set lo up
ip link add pods type bridge
ip address add {ADDRESS}/24 dev pods
ip address add {MINISTRY}/32 dev lo
ip link set pods up
ip route add 10.96.0.0/24 dev pods
sysctl -q net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
openssl genrsa -out accounts.key
"""

# The handler `kata` is runc, and is given the annotations that Kata's installer has containerd pass on.
_CONTAINERD = f"""
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
device_ownership_from_security_context = true
cni = {{bin_dir = "{_PLUGINS}", conf_dir = "cni"}}
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.kata]
runtime_type = "io.containerd.runc.v2"
pod_annotations = ["io.katacontainers.*"]
container_annotations = ["io.kubernetes.container.terminationMessage*"]
"""
_KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "cgroupDriver": "cgroupfs",
    "failCgroupV1": False,
    "failSwapOn": False,
    "oomScoreAdj": 0,
    "clusterDNS": [ADDRESS],
    "clusterDomain": "cluster.local",
    "resolvConf": "",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
    "imageGCHighThresholdPercent": 100,
    "evictionHard": {"memory.available": "50Mi"},
    "volumePluginDir": "/var/lib/volume-plugins",
}
_BRIDGE = {
    "type": "bridge",
    "bridge": "pods",
    "isGateway": True,
    "hairpinMode": True,
    "ipam": {"type": "host-local", "subnet": "10.244.0.0/24", "routes": [{"dst": "10.96.0.0/24"}]},
}
_COREFILE = f""".:53 {{
    bind {ADDRESS}
    hosts hosts example
    kubernetes cluster.local {{
        kubeconfig kubeconfig node
    }}
}}"""
_API_SERVER = f"""kube-apiserver --etcd-servers=http://127.0.0.1:2379 --cert-dir=certificates \
    --advertise-address={ADDRESS} --service-cluster-ip-range=10.96.0.0/24 --token-auth-file=tokens \
    --authorization-mode=RBAC --service-account-key-file=accounts.key --service-account-issuer=node \
    --service-account-signing-key-file=accounts.key --kubelet-preferred-address-types=InternalIP \
    --watch-cache=false"""
_CLIENTS = (
    """kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 \
        --service-account-private-key-file=accounts.key --flex-volume-plugin-dir=/var/lib/volume-plugins""",
    "kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0",
    f"kubelet --kubeconfig=kubeconfig --config=kubelet.json --node-ip={ADDRESS}",
    "kube-proxy --kubeconfig=kubeconfig --cluster-cidr=10.244.0.0/24 --oom-score-adj=0 --conntrack-max-per-core=0",
    "coredns",
)


def require_a_machine_for_a_node():
    """Skip the test, with the reason, where a node cannot run."""
    for name in PROGRAMS:
        program(name)
    if not (_PLUGINS / "bridge").exists():
        pytest.skip(f"program missing: the CNI plugins in {_PLUGINS}")
    if os.geteuid() or subprocess.run(["unshare", *_NAMESPACES, "--fork", "true"]).returncode:
        pytest.skip("hardware missing: a Kubernetes node needs root, and the right to make namespaces")
    if "memory" not in _own_cgroups():
        pytest.skip("hardware missing: the test's Kubernetes node needs a machine with cgroup v1")


def _own_cgroups():
    """Return the folder of this process's cgroup for each hierarchy of cgroup v1."""
    rows = (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines())
    return {
        kind: Path("/sys/fs/cgroup", kind.removeprefix("name="), path[1:]) for _, kind, path in rows if kind
    }


class Node:
    """Runs shell commands on the node, where `kubectl`, `helm` and `mythos` work."""

    def __init__(self, folder, cgroups):
        self.folder, self._services, self._first = folder, [], None
        self._join = "".join(f"echo $$ >{group}/cgroup.procs; " for group in cgroups) + 'exec "$@"'
        self._environment = {
            "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}:/usr/sbin:/sbin",
            "HOME": str(folder),
            "KUBECONFIG": str(folder / "kubeconfig"),
            "XDG_RUNTIME_DIR": "/run",
        }

    @contextlib.contextmanager
    def _namespaces(self):
        """Keep the node's first process, which ends when its standard input is closed."""
        command = [
            "unshare",
            *_NAMESPACES,
            "--fork",
            "--kill-child",
            "--mount-proc",
            "bash",
            "-c",
            "echo; read",
        ]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        with subprocess.Popen(
            ["sh", "-c", self._join, "-", *command], env=self._environment, **pipes
        ) as unshare:
            unshare.stdout.readline()
            self._first = int(Path(f"/proc/{unshare.pid}/task/{unshare.pid}/children").read_text())
            try:
                yield
            finally:
                unshare.stdin.close()
                for service in self._services:
                    service.wait()

    def _command(self, script, cwd):
        enter = ["nsenter", f"--target={self._first}", *_NAMESPACES, f"--wdns={cwd or self.folder}"]
        return ["sh", "-c", self._join, "-", *enter, "bash", "-ec", script]

    def attempt(self, script, cwd=None, stdin=""):
        """Run commands, whether they succeed or not."""
        command = self._command(script, cwd)
        return subprocess.run(command, env=self._environment, input=stdin, capture_output=True, text=True)

    def run(self, script, cwd=None, stdin=""):
        """Run commands that must succeed, and return their output."""
        done = self.attempt(script, cwd, stdin)
        assert done.returncode == 0, f"{script}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
        return done.stdout

    def wait_for(self, script, cwd=None):
        """Repeat commands until they succeed, and return their output."""
        while (done := self.attempt(script, cwd)).returncode:
            ended = [service.args[-1] for service in self._services if service.poll() is not None]
            assert not ended, f"see {self.folder / 'log'}"
            time.sleep(1)
        return done.stdout

    def start(self, script, cwd=None):
        """Start a service, which runs as long as the node."""
        with (self.folder / f"log/{len(self._services)}-{script.split()[0]}.log").open("w") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            self._services.append(
                subprocess.Popen(self._command(script, cwd), env=self._environment, **streams)
            )

    def apply(self, *objects):
        """Create objects in the cluster."""
        self.run(
            "kubectl apply -f -", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
        )

    def get(self, what):
        """Return what `kubectl get` says."""
        return json.loads(self.run(f"kubectl get {what} -o json"))

    def add_volume(self, name, path, claim, mode="Filesystem", access="ReadWriteOnce"):
        """Offer a folder or a block device of the node for one claim (`NAMESPACE/NAME`), as a provisioner would."""
        namespace, _, claim = claim.partition("/")
        here = {"key": "kubernetes.io/hostname", "operator": "In", "values": ["node"]}
        spec = {
            "capacity": {"storage": "100Gi"},
            "accessModes": [access],
            "volumeMode": mode,
            "local": {"path": str(path)},
            "claimRef": {"namespace": namespace, "name": claim},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}},
        }
        self.apply({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec})

    def load(self, builder, image):
        """Give containerd an image, as a pull from a registry would."""
        builder.export(image, self.folder / "image.tar")
        self.run("ctr --namespace k8s.io images import image.tar && rm image.tar")

    def connect_this_thread(self):
        """Move the calling thread, for the rest of its life, into the node's network."""
        with open(f"/proc/{self._first}/ns/net") as namespace:
            assert ctypes.CDLL(None).setns(namespace.fileno(), _CLONE_NEWNET) == 0

    def _configure(self):
        token = secrets.token_hex(16)
        cluster = {"server": "https://127.0.0.1:6443", "insecure-skip-tls-verify": True}
        kubeconfig = {
            "clusters": [{"name": "node", "cluster": cluster}],
            "users": [{"name": "admin", "user": {"token": token}}],
            "contexts": [{"name": "node", "context": {"cluster": "node", "user": "admin"}}],
            "current-context": "node",
        }
        files = {
            "kubeconfig": json.dumps(kubeconfig),
            "tokens": f"{token},admin,admin,system:masters\n",
            "kubelet.json": json.dumps(_KUBELET),
            "containerd.toml": _CONTAINERD.replace('"cni"', f'"{self.folder}/cni"'),
            "cni/pods.conflist": json.dumps({"cniVersion": "1.0.0", "name": "pods", "plugins": [_BRIDGE]}),
            "Corefile": _COREFILE,
            "hosts": f"127.0.0.1 localhost\n{ADDRESS} node {' '.join(NAMES)}\n{MINISTRY} ministry.example\n",
        }
        for folder in ("cni", "log"):
            (self.folder / folder).mkdir()
        for name, text in files.items():
            (self.folder / name).write_text(text)

    def _boot(self, builder):
        self._configure()
        self.run(_ISOLATE)
        self.start("containerd --config containerd.toml")
        self.start("etcd --data-dir /var/lib/etcd --unsafe-no-fsync")
        self.start(_API_SERVER)
        self.wait_for("ctr version")
        self.load(builder, "localhost/pause:1")
        self.wait_for("kubectl get --raw /readyz")
        for command in _CLIENTS:
            self.start(command)
        self.wait_for("kubectl wait --for=condition=Ready node/node && kubectl get serviceaccount default")


@contextlib.contextmanager
def running_node(builder):
    """Start a node, and leave nothing of it behind."""
    with contextlib.ExitStack() as stack:
        folder = Path(tempfile.mkdtemp(prefix="mythos-node-"))
        stack.callback(shutil.rmtree, folder)
        stack.callback(_detach_loop_devices, folder)
        cgroups = [stack.enter_context(_cgroup(parent, folder.name)) for parent in _own_cgroups().values()]
        node = Node(folder, cgroups)
        stack.enter_context(node._namespaces())
        node._boot(builder)
        yield node


@contextlib.contextmanager
def _cgroup(parent, name):
    """Make a cgroup below this process's own, so that the node stays within the same limits."""
    (group := parent / name).mkdir()
    try:
        for setting in ("cpuset.cpus", "cpuset.mems"):
            if (parent / setting).exists():
                (group / setting).write_text((parent / setting).read_text())
        if (group / "cpu.shares").exists():  # by default, all its processes together would count as one
            (group / "cpu.shares").write_text("4096")
        yield group
    finally:
        while subprocess.run(
            ["find", group, "-depth", "-type", "d", "-delete"], capture_output=True
        ).returncode:
            time.sleep(0.2)  # until the kernel has removed the last process


def _detach_loop_devices(folder):
    """Loop devices belong to no namespace. Detach those of the node's disks, and the kubelet's on top of them."""
    for disk in folder.glob("disks/*"):
        for device in _loop_devices_of(disk):
            subprocess.run(["losetup", "--detach", *_loop_devices_of(device), device], check=True)


def _loop_devices_of(file):
    command = ["losetup", "--noheadings", "--output", "NAME", "--associated", file]
    return subprocess.check_output(command, text=True).split()
