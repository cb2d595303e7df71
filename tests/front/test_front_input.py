"""What a front makes of its settings and of a request's bytes."""

import json

import pytest
from click.testing import CliRunner
from hypothesis import example, given
from hypothesis import strategies as st
from tests.estate import KEYS
from tests.front.servers import Server

from mythos.cli import cli
from mythos.errors import InputError
from mythos.home.settings import read_settings
from mythos.hub.front.addresses import HubAddress, hub_addresses
from mythos.hub.front.faults import faults_of
from mythos.hub.front.model_hub import ModelHub
from mythos.hub.front.routes import model_named_in
from mythos.hub.protocol.errors import ApiError
from mythos.hub.protocol.fields import parse_json
from mythos.hub.replicas.reports import StateReport
from mythos.operations.serve.replicas import peers_of

SETTINGS = {
    "models": ["large=http://gpu-1.invalid", "small=http://gpu-2.invalid"],
    "peers": ["large=gpu-1.invalid:8643", "small=gpu-2.invalid:8643"],
}


def error_of_serve(front):
    result = CliRunner().invoke(cli, ["serve", "--home", str(front.home.path)])
    assert result.exit_code
    return f"{result.output} {result.exception}"


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({"models": ["large=gpu-1.invalid:8642"]}, "NAME=URL"),
        ({"models": ["http://gpu-1.invalid"]}, "NAME=URL"),
        ({"models": ["large=http://gpu-1.invalid:86420"]}, "86420"),
        ({"models": ["large=http://gpu-1..invalid"]}, "gpu-1..invalid"),
        ({"models": [*SETTINGS["models"], "small=http://gpu-3.invalid"]}, "small more than once"),
        ({"peers": ["large=gpu-1.invalid:8643"]}, "lacks the hub of small"),
        ({"peers": ["gpu-1.invalid:8643"]}, "where NAME is large or small"),
        ({"peers": ["large=http://gpu-1.invalid:8643"]}, "NAME=HOST:PORT"),
        ({"peers": ["large=gpu-1.invalid:1", "small=gpu-1.invalid:1"]}, "gpu-1.invalid:1 more than once"),
        ({"directives": "unix:nowhere"}, "cannot be used with directives"),
        ({"attested_tls": True}, "cannot be used with attested_tls"),
        ({"grant": "large"}, "cannot be used with grant"),
    ],
)
def test_wrong_settings_are_named_before_the_start(tmp_path, change, cause):
    with Server(tmp_path / "front", **SETTINGS | change) as front:
        assert cause in error_of_serve(front)


def test_a_front_without_its_secret_says_so_and_still_revokes_a_key(tmp_path):
    with Server(tmp_path / "front", **SETTINGS) as front:
        front.home.key("host").with_name("issuer.secret").unlink()
        assert "a front needs the file" in error_of_serve(front)
        assert front.run("serve-key", "revoke", front.new_key("acme").split("-")[1])["revoked"]


def test_names_with_one_url_are_one_hub_and_keep_their_spelling(tmp_path):
    models = ["Qwen/Qwen3 = https://gpu.invalid/llm/v1/", "ask:社内=https://gpu.invalid/llm"]
    with Server(tmp_path / "front", models=models, peers=["Qwen/Qwen3 = GPU.invalid:1"]) as front:
        settings = read_settings(front.home)

    address = HubAddress(("Qwen/Qwen3", "ask:社内"), "https://gpu.invalid/llm", ("gpu.invalid:1",))
    assert hub_addresses(settings.models, settings.peers) == [address]
    with pytest.raises(InputError, match="At a hub, write HOST:PORT alone"):
        peers_of(settings, KEYS["host"])


def test_two_hubs_with_one_key_are_told_what_to_do():
    hubs = [ModelHub(address, KEYS["host"]) for address in hub_addresses(**SETTINGS)]
    for hub in hubs:
        hub.reports[0] = StateReport(hub.name, str(KEYS["host"].verify_key), 1, {}, None)

    [fault] = [fault for hub in hubs for fault in faults_of(hub, hubs)]
    assert "Give each its own data directory, hub key and grant" in fault.message


NAMES = st.sampled_from(['"model"', r'"mod\u0065l"', '"Model"', '"input"'])
VALUES = st.text().map(json.dumps) | st.sampled_from(["null", '{"model": "inner"}', "1e999", "[", "NaN"])


@given(st.lists(st.tuples(NAMES, VALUES), max_size=3))
@example([('"input"', r'"half of an emoji \ud83d"'), ('"model"', '"small"')])
@example([('"input"', "[" * 100_000)])
def test_the_front_reads_the_model_of_every_body_that_a_hub_accepts_as_the_hub_does(fields):
    body = ("{" + ",".join(map(":".join, fields)) + "}").encode()

    def outcome(read):
        try:
            return read(body)
        except ApiError as error:
            return error.problem

    at_front = outcome(model_named_in)
    at_hub = outcome(lambda raw: parse_json(raw).get("model"))
    if isinstance(at_hub, str | None):
        assert at_front == at_hub
