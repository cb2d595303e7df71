"""The approvers' secrets that open a pod's state."""

from dataclasses import replace
from types import SimpleNamespace

import pytest
from tests.custody.makers import IMAGE, Guest
from tests.custody.test_hardware import made
from tests.custody.test_platforms import code, listing
from tests.custody.world import KEYS
from tests.deployment import memory_deployment

from mythos.custody.hardware import Examiner
from mythos.custody.keys import HpkePrivateKey
from mythos.custody.messages import with_evidence
from mythos.custody.pod import state_key
from mythos.custody.pod.state_key import StateRequest, pair_keys
from mythos.evidence.canonical_json import canonical
from mythos.evidence.note import SigningKey
from mythos.evidence.predicates import Pod
from mythos.evidence.statement import Envelope
from mythos.units import Digest


@pytest.mark.attack("host", "asks for the key to a pod's state from another program", "other_measurement")
def test_only_a_listed_pod_gets_state_secrets_and_two_organisations_are_needed(tmp_path):
    pod = Pod(Digest.of(b"init-data"), "tokyo", "JP", ("image",), Digest.of(b"recipe"))
    guest = Guest(made("genoa"), says={"host_data": pod.init_data.value})
    images = (IMAGE, IMAGE | {"hostData": pod.init_data.hex})
    built = memory_deployment(
        tmp_path, platform=listing(guest, images=images, pods=(pod,), allowed=("guest-policy-unchecked",))
    )
    key, record = HpkePrivateKey.generate(), built.world.record()
    request = StateRequest("tokyo", "JP", str(key.public))

    def ask(name, asked=request, proven=None, **changes):
        approver = replace(built.approvers[name], examiner=Examiner(makers=guest.makers), **changes)
        evidence = guest.prove((proven or asked).to_dict(), [approver.nonce()])
        return state_key.answer(approver, with_evidence(canonical(asked.to_dict()), evidence))

    first, second = ask("approver-a"), ask("approver-b")
    [pair] = pair_keys([first, second], request, key, record).items()
    rotated = ask("approver-b", every=lambda: [SimpleNamespace(key=SigningKey.generate("former"))])
    assert pair in pair_keys([ask("approver-a"), rotated], request, key, record).items()
    assert pair_keys([rotated, second], request, key, record) == {}
    forged = Envelope(Envelope.parse(second).payload, ()).add_signature(KEYS["host"]).to_bytes()
    assert code(lambda: pair_keys([first, forged], request, key, record)) == "not_trusted"
    for bad in (forged, b"<html>Access denied</html>", second[:-9]):
        assert pair_keys([bad, first, second], request, key, record) == dict([pair])
    theirs = replace(request, key=str(HpkePrivateKey.generate().public))
    assert code(lambda: ask("approver-a", theirs, proven=request)) == "report_data"
    assert code(lambda: ask("approver-a", replace(request, hub="osaka"))) == "other_hardware"
    assert code(lambda: ask("approver-a", replace(request, country="DE"))) == "other_country"
    guest.says = {}
    assert code(lambda: ask("approver-a")) == "other_measurement"
