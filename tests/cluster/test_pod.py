"""The confidential pod's chart under a real kubelet and containerd, with runc in the place of Kata.

With MYTHOS_TEST_RECORD=1 it writes containerd's specs to tests/pod/containerd.json, for the policy's tests.
"""

import json
import os

import pytest
from tests.pod.agent import INIT_DATA, RECORDED, Agent, creation_request
from tests.pod.pods import CHART, MEASURED, RECORDED_WITH, rendered, written

pytestmark = pytest.mark.long


def pin(node, image, tags):
    """Name an image by its digest alone, as a pull by digest does, and return the chart's value for it."""
    listed = node.run(f"ctr --namespace k8s.io images list name=={image}").splitlines()[1]
    name = f"{image.rpartition(':')[0]}@{listed.split()[2]}"
    node.run(
        f"ctr --namespace k8s.io images tag {image} {name} && ctr --namespace k8s.io images remove {' '.join(tags)}"
    )
    return name


def provide_disks(node):
    (node.folder / "disks").mkdir()
    for name, claim in (("state", "state-hub-0"), ("images", "hub-0-images")):
        device = node.run(f"truncate --size 16M disks/{name} && losetup --find --show disks/{name}").strip()
        node.add_volume(name, device, f"confidential/{claim}", mode="Block")


def test_the_pod_starts_and_its_policy_admits_what_containerd_makes_of_it(node, builder, tmp_path):
    name = builder.names[1]
    environment = json.loads(builder.run(f"buildah inspect --type image {name}"))["OCIv1"]["config"]["Env"]
    image = {"image": pin(node, name, builder.names), "env": environment}
    images = {"front": image, "custodian": image}
    written(tmp_path, **images)
    template = rendered(tmp_path, *RECORDED_WITH)
    runtime = {"name": template["spec"]["runtimeClassName"]}
    node.apply(
        {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": runtime, "handler": "kata"}
    )
    provide_disks(node)
    node.run(f"""
        kubectl create namespace confidential
        kubectl config set-context --current --namespace confidential
        kubectl create configmap makers
        helm install hub {CHART} -f {tmp_path}/values.yaml -f {tmp_path}/pod/values.json {" ".join(RECORDED_WITH)}
    """)
    node.wait_for("kubectl wait --for=jsonpath='{.status.containerStatuses[0].started}'=true pod/hub-0")
    tasks = "/run/containerd/io.containerd.runtime.v2.task/k8s.io"
    bundles = node.run(f'for file in {tasks}/*/config.json; do echo "$(<$file)"; done')
    specs = {
        spec["annotations"].get("io.kubernetes.cri.container-name", "pause"): spec
        for spec in map(json.loads, bundles.splitlines())
        if spec["annotations"]["io.kubernetes.cri.sandbox-namespace"] == "confidential"
    }
    if os.environ.get("MYTHOS_TEST_RECORD"):
        for spec in specs.values():
            spec["annotations"][INIT_DATA] = "left out: Kata removes it"
        made_by = node.get("node/node")["status"]["nodeInfo"]
        record = {key: made_by[key] for key in ("kubeletVersion", "containerRuntimeVersion")}
        record |= {"measured": MEASURED | images, "pod": template["spec"], "specs": specs}
        RECORDED.write_text(json.dumps(record, indent=1) + "\n")
    agent = Agent(template)
    verdicts = {
        name: agent.allows("CreateContainerRequest", creation_request(spec, template))
        for name, spec in specs.items()
    }
    assert verdicts == dict.fromkeys(("pause", "custodian", "front"), True)

    # The front reaches its custodian, which finds no confidential processor here.
    address = node.get("pod/hub-0")["status"]["podIP"]
    said = node.wait_for(f"busybox wget -qO- http://{address}:8641/ | grep no_hardware")
    assert json.loads(said)["stage"] == "custodian"
