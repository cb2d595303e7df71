"""`mythos access accept`: a token is a person's line once, for the sign-in it was asked for, or it is nothing."""

import fcntl
import json
import os
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

pytest.importorskip("joserfc", reason="the extra oidc is not installed: pip install 'mythos-hub[oidc]'")

from tests.hub.test_signals import listen

from mythos.cli import access
from mythos.errors import AccessError, MythosError
from mythos.hub.policy.people import People
from mythos.units import Digest, Instant

from .tokens import ISSUER, JWKS, KEYS, NONCE, US, token

MAPPING = {"paths": {"citizenships": "nationalities"}, "days": 30}
NAMED = {"issuer": ISSUER, "audience": US, "jwks": JWKS, "mapping": MAPPING}


def fresh(**more: Any) -> str:
    seconds = Instant.now().micros // 1_000_000
    return token(iat=seconds - 5, exp=seconds + 300, **more)


def accept(
    folder: Path, text: str, *, nonce: str = NONCE, named: Any = NAMED, out: bool = True
) -> tuple[int, Any]:
    (folder / "issuer.json").write_text(json.dumps(named))
    more = ["--out", str(folder / "persons.jsonl")] if out else []
    arguments = ["accept", "-", "--issuer", str(folder / "issuer.json"), "--nonce", nonce, "--json", *more]
    result = CliRunner().invoke(access.command, [*arguments, "--used", str(folder / "used")], input=text)
    if isinstance(result.exception, MythosError):
        raise result.exception
    assert isinstance(result.exception, SystemExit | None), result.exception
    return result.exit_code, json.loads(result.stdout)


def test_a_token_is_a_persons_line_once(tmp_path: Path) -> None:
    (tmp_path / "persons.jsonl").write_text(
        json.dumps({"id": "other"})
        + "\n"
        + json.dumps({"id": f"{ISSUER}|alice", "tenant": "acme", "entity": "old"})
    )
    text = fresh()
    status, told = accept(tmp_path, text + "\n")
    assert (status, told["verified"], told["person"]["citizenships"]) == (0, True, ["JP"])
    lines = [json.loads(line) for line in (tmp_path / "persons.jsonl").read_text().splitlines()]
    assert all(line.pop("attested_at") for line in lines)
    assert lines == [{"id": "other"}, told["person"] | {"tenant": "acme"}]
    assert told["person"]["entity"] is None
    assert accept(tmp_path, text) == (1, {"verified": False, "reason": "replayed"})
    assert accept(tmp_path, fresh(sub="bob"), out=False)[0] == 0
    assert len((tmp_path / "persons.jsonl").read_text().splitlines()) == 2


def test_what_was_used_is_forgotten_when_nobody_takes_it_any_more(tmp_path: Path) -> None:
    assert accept(tmp_path, fresh())[0] == 0
    [first] = (tmp_path / "used").iterdir()
    until = Instant(int(first.read_bytes()))
    assert 300 < until.since(Instant.now()) < 365
    first.write_bytes(b"1")
    assert accept(tmp_path, fresh(sub="bob"))[0] == 0
    assert not first.exists()
    assert len(list((tmp_path / "used").iterdir())) == 1


@pytest.mark.parametrize(
    ("text", "nonce", "reason"),
    [
        (fresh, "another", "unbound"),
        (lambda: fresh(aud="x"), NONCE, "audience"),
        (lambda: token(iat=1, exp=2), NONCE, "expired"),
        (lambda: fresh(header={"kid": "new"}), NONCE, "unknown_key"),
        (lambda: fresh() + "~", NONCE, "unbound"),
        (lambda: "x" * (10 << 20), NONCE, "too_large"),
        (lambda: "", NONCE, "not_a_jws"),
        (lambda: fresh(nationalities=["uk"]), NONCE, "no_facts"),
    ],
)
def test_what_proves_nothing_writes_nothing(tmp_path: Path, text: Any, nonce: str, reason: str) -> None:
    assert accept(tmp_path, text(), nonce=nonce) == (1, {"verified": False, "reason": reason})
    assert not (tmp_path / "persons.jsonl").exists()
    assert not list((tmp_path / "used").iterdir())


@pytest.mark.parametrize(
    "named",
    [
        {},
        [],
        NAMED | {"issuer": ""},
        NAMED | {"jwks": []},
        NAMED | {"mapping": None},
        NAMED | {"mapping": {"days": 1}},
    ],
)
def test_a_file_that_names_no_issuer(tmp_path: Path, named: Any) -> None:
    with pytest.raises(AccessError):
        accept(tmp_path, fresh(), named=named)


def test_further_audiences_must_be_trusted_and_need_no_azp(tmp_path: Path) -> None:
    named = NAMED | {"trusted_audiences": ["portal"]}
    assert accept(tmp_path, fresh(aud=[US, "portal"]), named=named)[0] == 0
    for claims in (
        {"aud": [US, "x"], "azp": US},
        {"aud": "portal"},
        {"aud": [US, "portal"], "azp": "portal"},
    ):
        assert accept(tmp_path, fresh(**claims), named=named)[1]["reason"] == "audience"


@pytest.mark.parametrize("algorithm", ["RS384", "RS512", "PS384", "PS512"])
def test_rsa_with_longer_hashes(tmp_path: Path, algorithm: str) -> None:
    assert accept(tmp_path, fresh(algorithm=algorithm, key=KEYS["RS256"]))[0] == 0


def test_the_email_address_is_stored_only_if_mapped(tmp_path: Path) -> None:
    accept(tmp_path, fresh(email="a@example.com"))
    assert "email" not in (tmp_path / "persons.jsonl").read_text()
    mapping = {"paths": {"citizenships": "nationalities", "email": "email"}, "days": 30}
    accept(tmp_path, fresh(email="b@example.com"), named=NAMED | {"mapping": mapping})
    assert json.loads((tmp_path / "persons.jsonl").read_text())["email"] == "b@example.com"


def test_a_sign_in_restores_only_its_own_withdrawn_facts(tmp_path: Path) -> None:
    path, ids = tmp_path / "persons.jsonl", [f"{ISSUER}|bob", f"{ISSUER}|alice"]
    path.write_text("\n".join(json.dumps({"id": name, "citizenships": ["US"]}) for name in ids))
    os.utime(path, (1, 1))
    signal = {
        "person": ids[0],
        "also": ids[1:],
        "heard": "2000-01-01T00:00:00Z",
        "token": str(Digest.of(b"")),
    }
    (tmp_path / "signals").write_text(json.dumps(signal) + "\n")
    for subject in ("alice", "carol"):
        accept(tmp_path, fresh(sub=subject))
    now = Instant.now()
    people = listen(tmp_path / "signals", now).known(People.read(path.read_bytes(), b""), now)
    assert [people.persons[name].facts.citizenships for name in ids] == [None, ("JP",)]


def test_the_persons_file_is_rewritten_under_a_lock(tmp_path, monkeypatch):
    rename = os.replace
    locked = set()

    def rename_and_try_the_lock(source, target):
        other = os.open(tmp_path, os.O_RDONLY)
        try:
            fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            locked.add(Path(target).name)
        os.close(other)
        rename(source, target)

    monkeypatch.setattr(os, "replace", rename_and_try_the_lock)
    accept(tmp_path, fresh())
    assert locked == {"persons.jsonl"}
