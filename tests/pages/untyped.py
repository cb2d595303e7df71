"""The commands of the manual that no test types, and why."""

_INSTALLS = "It installs packages from the network."
_GPUS = "It needs vLLM and a GPU. The pilot and its sequel type the same commands for llama-server."
_CONFIDENTIAL = "It needs a confidential processor."
_CLUSTER = "It needs a cluster of several machines."

EVERY_COMMAND = ""

UNTYPED = {
    "../README.md": {"make ": _INSTALLS},
    "index.md": {"make up": _INSTALLS},
    "compliance/audit-a-stock-engine.md": {EVERY_COMMAND: _GPUS},
    "operator/confidential-pod.md": {EVERY_COMMAND: _CONFIDENTIAL},
    "operator/kubernetes.md": {"kubectl scale": "It needs a cluster, whose test keeps three replicas."},
    "operator/operate-a-hub.md": {"docker build": "It needs Docker. The cluster's test builds with Buildah."},
    "operator/remote-attestation.md": {EVERY_COMMAND: _CONFIDENTIAL},
    "operator/serve-a-large-model.md": {EVERY_COMMAND: _GPUS},
    "operator/several-models.md": {
        "helm install": "It needs a cluster. `test_two_owners` renders its values."
    },
    "operator/use-other-engines.md": {"ray ": _CLUSTER},
    "owner/serve-a-hugging-face-folder.md": {"pip install": _INSTALLS},
    "start/install.md": {
        "pip install": _INSTALLS,
        "dist": "It needs a built release, which the pilot installs.",
    },
    "tenant/ask-your-data.md": {
        "--hub ": "It needs a model of several billion parameters.",
        "--postgresql": "It needs the reader's database server.",
    },
    "tenant/call-the-api.md": {"claude": "It needs Claude Code."},
    "tenant/files.md": {"--hub ": "It needs a model of several billion parameters."},
    "tenant/verify-every-answer.md": {"--attest": _CONFIDENTIAL},
    "training/prepare-a-corpus.md": {"data recipe": "It downloads Debian's manuals from the network."},
    "training/train-your-own.md": {"torchrun": _CLUSTER},
}
"""For each page, some words of a command and the reason.

Tests on several machines also leave out what installs programs; see `machines_for` in `tests/e2e/test_pilot.py`.
"""


def is_excused(page, command):
    return any(words in command.text for words in UNTYPED.get(page, {}))
