"""One key is not both audited and used to relay."""

import pytest
from tests.estate import KEYS, WHEN, MemoryLog

from mythos.errors import InputError
from mythos.evidence import Envelope, Subject
from mythos.evidence.monitor import Monitor
from mythos.evidence.predicates import Audit
from mythos.hub.storage.key_use import KeyUse
from mythos.units import Digest


@pytest.mark.parametrize("audited", [True, False])
def test_the_first_use_in_a_home_excludes_the_other(tmp_path, audited):
    log = MemoryLog(silent=True)
    first, other = (KeyUse(tmp_path, "host", one, not one) for one in (audited, not audited))
    other.check(log, Monitor(log, None))
    first.record()
    first.check(log, Monitor(log, None))
    with pytest.raises(InputError, match="--as relay"):
        other.check(log, Monitor(log, None))


def test_an_audit_in_the_log_keeps_only_that_key_from_relaying(tmp_path):
    log, digest = MemoryLog(), Digest.of(b"w")
    audit = Audit(KEYS["host"].verify_key.id, "suite", (1,), 1, 1, "licensed-model", digest, WHEN)
    log.append([Envelope.sign(audit.statement(Subject("m", digest)), KEYS["approver-a"]).to_bytes()])
    KeyUse(tmp_path, "relay", audited=False, relays=True).check(log, Monitor(log, None))
    with pytest.raises(InputError, match="is audited"):
        KeyUse(tmp_path, KEYS["host"].name, audited=False, relays=True).check(log, Monitor(log, None))


def test_a_plain_use_excludes_nothing_and_a_use_may_be_repeated(tmp_path):
    log = MemoryLog()
    KeyUse(tmp_path, "host", audited=False, relays=False).record()
    KeyUse(tmp_path, "host", audited=False, relays=True).check(log, Monitor(log, None))

    for _ in range(2):
        KeyUse(tmp_path, "host", audited=True, relays=False).record()

    assert [marker.name for marker in tmp_path.iterdir()] == ["audited"]
