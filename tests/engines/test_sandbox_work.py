"""When the engines that train or export an adapter work, for whom they seal, and how the result leaves."""

import signal
from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest
from tests.engines.fronts import Front, Inline, leased

from mythos.custody.approval import EXPORT
from mythos.engines import sandbox
from mythos.errors import EngineError, GrantError, LeaseError
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.note import decode64, encode64
from mythos.units import Digest

WORK = {"kind": "work", "id": "1"}


@pytest.fixture(autouse=True)
def system(monkeypatch):
    system = Mock()
    system.signal.SIGALRM = signal.SIGALRM
    system.threading.Thread = Inline

    for name in ("arm", "signal", "threading", "confine_after_library", "prepare_library", "trusted_root"):
        monkeypatch.setattr(sandbox, name, getattr(system, name))
    return system


def test_files_leave_in_pieces_and_an_engine_works_once(monkeypatch):
    monkeypatch.setattr(sandbox, "PIECE", 3)
    sealed = SimpleNamespace(files={"a": b"1234567", "empty": b"", "b": b"123"})
    front = Front(WORK, WORK)

    with pytest.raises(EngineError, match="works once"):
        sandbox._attend(front, leased(5.0), lambda _: (sealed, {"bits": 2}))

    pieces = [(frame["file"], decode64(frame["data"])) for frame in front.sent[:-1]]
    assert pieces == [("a", b"123"), ("a", b"456"), ("a", b"7"), ("empty", b""), ("b", b"123")]
    assert front.sent[-1] == {"kind": "done", "id": "1", "bits": 2}


@pytest.mark.parametrize(
    ("error", "code"), [(GrantError("no", code="recipe"), "recipe"), (KeyError("a text"), "engine_failure")]
)
def test_failed_work_is_reported_without_a_librarys_text(error, code):
    front = Front(WORK)

    sandbox._attend(front, leased(5.0), Mock(side_effect=error))

    [frame] = front.sent
    assert (frame["kind"], frame["id"], frame["code"]) == ("failed", "1", code)
    assert "a text" not in frame["message"]


@pytest.mark.parametrize(
    ("left", "expected"),
    [(5.0, call.arm(5.0)), (LeaseError("over"), call.signal.raise_signal(signal.SIGALRM))],
)
def test_the_lease_is_checked_before_the_work(system, left, expected):
    sandbox._attend(Front(WORK), leased(left), lambda _: (SimpleNamespace(files={}), {}))
    assert system.mock_calls == [expected]


def test_an_export_is_sealed_for_the_grants_hub_and_the_approvers_organisations(system, monkeypatch):
    organisations = {"a": "owner", "b": "holder", "c": "owner", "absent": "host"}
    root = SimpleNamespace(
        keys={key: SimpleNamespace(organisation=name) for key, name in organisations.items()}
    )
    system.trusted_root.return_value = root
    monkeypatch.setattr(sandbox, "seal_inside", seal := Mock(return_value=SimpleNamespace(files={})))

    custodian = leased(9.0, 8.0)
    custodian.approvers = ("a", "b", "c")
    custodian.granted = SimpleNamespace(purpose=f"{EXPORT}tokyo", hub="osaka", trust_root="named")
    manifest = SimpleNamespace(weights=SimpleNamespace(name="legal"), release=4)
    custodian.open_whole.return_value = manifest, {"file": b"plain"}, {}
    front = Front(WORK)

    sandbox.export(front, custodian, {"kind": "open", "trustRoot": "sent"})

    terms = {
        "name": "legal",
        "hub": "tokyo",
        "organisations": ["holder", "owner"],
        "root": root,
        "release": 4,
    }
    assert {name: seal.call_args.kwargs[name] for name in terms} == terms
    assert [frame["kind"] for frame in front.sent] == ["opened", "ready", "done"]
    assert system.mock_calls[:3] == [
        call.arm(9.0),
        call.trusted_root("sent", "named"),
        call.confine_after_library(),
    ]


def test_training_takes_no_grant_but_the_one_that_was_released_under(system):
    custodian = leased(9.0)
    custodian.grant = Digest(leaf_hash(b"released"))
    custodian.open_gguf.return_value.facts = {}
    digest = str(Digest.of(b""))
    frame = {"kind": "open", "trustRoot": {}, "run": digest, "dataset": digest, "grant": encode64(b"another")}
    front = Front()

    with pytest.raises(GrantError, match="not the grant"):
        sandbox.adapt(front, custodian, frame)
    assert (system.mock_calls[0], front.sent) == (call.arm(9.0), [{"kind": "opened"}])


@pytest.mark.parametrize("work", [sandbox.adapt, sandbox.export])
def test_nothing_is_decrypted_unless_the_first_frame_asks_to_open(work):
    custodian = leased(9.0)

    with pytest.raises(EngineError):
        work(Front(), custodian, WORK)
    assert custodian.mock_calls == []
