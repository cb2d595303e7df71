"""The chart's pod under its own policy, in a real Rego engine, with requests from containerd and from Kata."""

import copy
import json
import os
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.pod.agent import COPIED, RECORDED, Agent, creation_request, init_data, storage
from tests.pod.pods import RECIPE, RECORDED_WITH, TDX, helm, rendered, written

from mythos.operations.pod.front import IDENTITY

pytestmark = pytest.mark.slow
OTHER = f"registry.example/mythos@sha256:{'3' * 64}"


@pytest.fixture(scope="module")
def pod(tmp_path_factory):
    folder, recorded = tmp_path_factory.mktemp("pod"), json.loads(RECORDED.read_text())
    written(folder, **recorded["measured"])
    template = rendered(folder, *RECORDED_WITH)
    assert template["spec"] == recorded["pod"], (
        "the chart has changed: record again with tests/cluster/test_pod.py"
    )
    requests = {name: creation_request(spec, template) for name, spec in recorded["specs"].items()}
    agent = Agent(template)
    verdicts = {name: agent.allows("CreateContainerRequest", asked) for name, asked in requests.items()}
    assert verdicts == dict.fromkeys(("pause", "custodian", "front"), True)
    return SimpleNamespace(**locals())


@pytest.fixture
def recorded_by_kata():
    """Read the requests of genpolicy's tests, each with the verdict of Kata's own policy."""
    if not (checkout := os.environ.get("MYTHOS_TEST_KATA")):
        pytest.skip("program missing: set MYTHOS_TEST_KATA to a checkout of kata-containers 4.1.0")
    folder = Path(checkout, "src/tools/genpolicy/tests/policy/testdata")
    return lambda name: json.loads((folder / name / "testcases.json").read_text())


def test_the_charts_pod_is_allowed_and_is_what_the_trust_root_expects(pod):
    assert init_data(pod.template) == (pod.folder / "pod/initdata.toml").read_bytes()
    assert pod.template["spec"]["runtimeClassName"] == "kata-qemu-tdx-runtime-rs"
    assert helm(pod.folder, "--strict", verb=("lint",)).returncode == 0
    assert "mythos pod write" in helm(pod.folder, "--set", f"measured.front.image={OTHER}").stderr


def test_the_host_may_copy_the_operators_certificate_into_the_front_alone(pod):
    spec = rendered(pod.folder, "--set", "operatorSecret=operator")["spec"]
    [volume] = [volume for volume in spec["volumes"] if "secret" in volume]
    [mount] = [mount for mount in spec["containers"][0]["volumeMounts"] if mount["name"] == volume["name"]]
    assert Path(mount["mountPath"], volume["secret"]["items"][0]["path"]) == "/" / IDENTITY

    for name, allowed in (("front", True), ("custodian", False)):
        asked = copy.deepcopy(pod.requests[name])
        asked["OCI"]["Mounts"].append(bind(mount["mountPath"], COPIED + "operator"))
        assert pod.agent.allows("CreateContainerRequest", asked) == allowed

    path = COPIED + "operator/identity.pem"
    assert pod.agent.allows("CopyFileRequest", {"file_type": "Regular", "path": path})
    for target, allowed in (("..data/identity.pem", True), ("../a", False), ("/var/lib/mythos/a", False)):
        link = {"file_type": "Symlink", "path": path, "symlink_target": target}
        assert pod.agent.allows("CopyFileRequest", link) == allowed


def test_the_image_store_may_be_left_out(pod):
    asked = copy.deepcopy(pod.requests["custodian"])
    assert [node["Path"] for node in asked["OCI"]["Linux"].pop("Devices")] == ["/dev/trusted_store"]
    assert pod.agent.allows("CreateContainerRequest", asked | {"devices": []})


@pytest.mark.parametrize(
    "name", ["createsandbox", "updateinterface", "updateroutes", "addarpneighbors", "copyfile"]
)
def test_katas_recorded_requests_get_the_verdict_of_its_own_policy(pod, recorded_by_kata, name):
    """Kata's test pod has a volume `foo`, where this one has `hardware`."""
    for case in recorded_by_kata(name):
        asked = json.loads(
            json.dumps(case["request"]).replace("-foo../", "-hardware/a../").replace("-foo", "-hardware")
        )
        assert pod.agent.allows(case["kind"], asked) == case["allowed"], case["description"]


def test_gpus_are_admitted_as_kata_passes_them_if_the_pod_has_any(pod, recorded_by_kata, tmp_path):
    recipe = replace(RECIPE, devices=("nvidia.com/gpu=all",))
    written(tmp_path, recipe, TDX | {"gpus": 2}, **pod.recorded["measured"])
    template = rendered(tmp_path)
    assert template["spec"]["runtimeClassName"] == "kata-qemu-nvidia-gpu-tdx-runtime-rs"
    agent = Agent(template)
    for kata in (
        case["request"] for case in recorded_by_kata("createcontainer/gpu_vfio_cdi") if case["allowed"]
    ):
        asked = copy.deepcopy(pod.requests["custodian"])
        asked["devices"] += kata["devices"]
        asked["OCI"]["Annotations"] |= {
            key: value for key, value in kata["OCI"]["Annotations"].items() if "cdi" in key
        }
        assert not pod.agent.allows("CreateContainerRequest", asked)
        asked["OCI"]["Process"]["Args"] = template["spec"]["initContainers"][0]["command"]
        assert agent.allows("CreateContainerRequest", asked)


def bind(place, source):
    return {"destination": place, "type_": "bind", "source": source, "options": ["rbind"]}


CHANGES = [
    ("front", "storages 0 source", OTHER),
    ("front", "OCI Annotations io.kubernetes.cri.image-name", OTHER),
    ("front", "OCI Annotations io.kubernetes.cri.other", ""),
    ("front", "OCI Annotations io.kubernetes.container.hash", ""),
    ("pause", "OCI Annotations io.katacontainers.config.agent.policy", ""),
    ("front", "OCI Linux Devices 0 Path", "/dev/trusted_store"),
    ("custodian", "devices", []),
    ("custodian", "devices 0 container_path", "/dev/mythos-state"),
    ("front", "storages 0", storage("blk", "01", "ext4", "/run/kata-containers/x/rootfs")),
    (
        "front",
        "storages +",
        storage("virtio-fs", "kataShared", "virtiofs", "/run/kata-containers/sandbox/ephemeral/sockets"),
    ),
    ("front", "storages scsi driver_options", ["create_filesystem"]),
    ("pause", "storages 0 driver_options 0", 'image_guest_pull={"metadata": {}}'),
    ("pause", "OCI Process Args 0", "/bin/sh"),
    ("front", "OCI Process Args 3", "e30="),
    ("front", "OCI Process Args 4", "--help"),
    ("front", "OCI Process Args 4", "--grant=a\n--debug"),
    ("front", "OCI Process Args +", "--debug"),
    ("custodian", "OCI Process Args 3", f"sha256:{'5' * 64}"),
    ("front", "OCI Process Env +", "LD_PRELOAD=/etc/hosts"),
    ("front", "OCI Process Env 0", "PATH=/etc"),
    ("front", "OCI Process Env", ["HOSTNAME=a"]),
    ("front", "OCI Process User UID", 0),
    ("front", "OCI Process User UID", 10003),
    ("front", "OCI Process Capabilities Ambient", ["CAP_SYS_ADMIN"]),
    ("custodian", "OCI Process Capabilities", None),
    ("front", "OCI Process Terminal", True),
    ("front", "OCI Root Readonly", False),
    ("front", "OCI Hooks", {"Prestart": [{"Path": "/bin/sh"}]}),
    ("front", "sandbox_pidns", True),
    ("front", "OCI Linux Namespaces +", {"Type": "network", "Path": "/proc/77/ns/net"}),
    ("front", "OCI Linux MaskedPaths +", "/proc/self/root/opt/mythos/lib/a.py"),
    ("front", "OCI Linux Sysctl", {"kernel.core_pattern": "|/etc/hosts"}),
    ("front", "OCI Mounts +", bind("/opt/mythos/lib", COPIED + "hosts")),
    ("front", "OCI Mounts /etc/mythos/sealed source", COPIED + "hosts"),
    ("front", "OCI Mounts /var/lib/mythos source", "/run/kata-containers/sandbox/storage/MDow"),
    (
        "front",
        "OCI Mounts /var/lib/mythos",
        {"destination": "/proc", "type_": "proc", "source": "proc", "options": []},
    ),
    # Only the custodian can attest.
    ("front", "OCI Mounts +", bind("/dev/sev-guest", "/dev/sev-guest")),
    (
        "front",
        "OCI Mounts +",
        {"destination": "/sys/kernel/config", "type_": "configfs", "source": "none", "options": []},
    ),
    ("front", "OCI Linux Devices +", {"Path": "/dev/sev-guest", "Type": "c", "Major": 10, "Minor": 257}),
    ("front", "OCI Linux Devices 0 Type", "c"),
    ("front", "devices", []),
    ("front", "OCI Annotations cdi.k8s.io/vfio0", "nvidia.com/gpu=0"),
]


def index(place, step):
    """A member's name, a list's index, or the index of the first entry that has `step` among its values."""
    if isinstance(place, dict):
        return step
    return int(step) if step.isdigit() else next(n for n, entry in enumerate(place) if step in entry.values())


@pytest.mark.attack(
    "host", "starts a pod's container with another image, argument, mount or variable", "denied by the agent"
)
@pytest.mark.parametrize(("name", "path", "value"), CHANGES, ids=[path for _, path, _ in CHANGES])
def test_a_container_that_differs_from_the_measured_policy_is_denied(pod, name, path, value):
    asked = place = copy.deepcopy(pod.requests[name])
    *steps, last = path.split()
    for step in steps:
        place = place[index(place, step)]
    if last == "+":
        place.append(value)
    else:
        place[index(place, last)] = value
    assert not pod.agent.allows("CreateContainerRequest", asked)


SHM = storage(
    "ephemeral", "shm", "tmpfs", "/run/kata-containers/sandbox/shm", options=["mode=1777", "size=67108864"]
)
DENIED = (
    "ExecProcess ReadStream WriteStream SetPolicy SetGuestDateTime AddSwap UpdateContainer GetDiagnosticData"
)


@pytest.mark.parametrize(
    ("kind", "asked", "allowed"),
    [
        *((kind, {}, False) for kind in DENIED.split()),
        ("StartContainer", {}, True),
        ("SignalProcess", {"signal": 15}, True),
        ("SignalProcess", {"signal": 19}, False),
        ("CreateSandbox", {"storages": [SHM], "kernel_modules": []}, True),
        ("CreateSandbox", {"storages": [SHM | {"mount_point": "/run/kata-containers"}]}, False),
        (
            "CopyFile",
            {"file_type": "Regular", "path": "/run/kata-containers/sandbox/ephemeral/front-home/a"},
            False,
        ),
    ],
)
def test_other_requests(pod, kind, asked, allowed):
    assert pod.agent.allows(f"{kind}Request", asked) == allowed
