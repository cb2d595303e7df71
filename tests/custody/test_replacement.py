"""A grant that replaces another changes only the terms that its request names."""

from dataclasses import fields, replace

import pytest
from click.testing import CliRunner

from mythos.cli import cli
from mythos.custody import read_request
from mythos.evidence.predicates import Recipe
from mythos.operations import grants
from mythos.units import Digest

from .parties import APPROVERS, stage

RECIPE = Recipe("vllm", ("/bin/server", "{model}", "{port}"), {}, ("/bin",), Digest(bytes(32)), "full", 4)
TENANT, OTHER_TENANT = (f"t-{digit * 16}" for digit in "12")
UNUSUAL = {
    "end_use": "security",
    "tenant_uses": {TENANT: "moderation"},
    "days": 2,
    "lease": 777,
    "opens": 9,
    "egress": 50_000_000_000,
    "retention": 1,
    "required": ("Ministry",),
    "revoked_by": "owner",
    "head_age": 4000,
    "recipe": RECIPE,
    "replicas": 3,
    "withhold": ("reasoning",),
    "parent_tokens": 5000,
}


@pytest.fixture(scope="module")
def granted():
    """A deployment, the request of its grant on unusual terms, and the digest of that grant."""
    with stage() as staged:
        estate = staged.estate()
        file = estate.request(**UNUSUAL)
        for name in APPROVERS[:2]:
            estate.approve(name, file)
        yield estate, read_request(file.read_bytes()), estate.issue(file)


def test_every_term_is_passed_on_or_is_known_to_belong_to_one_request(granted):
    of_one_request = {
        "weights",
        "name",
        "sealed",
        "hub",
        "determination",
        "older_release",
        "override",
        "replaces",
    }
    assert {field.name for field in fields(grants.Terms)} - grants.terms_of(
        granted[1]
    ).keys() == of_one_request


@pytest.mark.parametrize(
    ("options", "changes"),
    [
        ("", {}),
        ("--parent-tokens 1000", {"parent_tokens_per_day": 1000}),
        ("--egress 1073741824", {"egress_bytes_per_day": 1 << 30}),  # the default counts when it is typed
        ("--withhold logprobs", {"withheld": ("logprobs", "reasoning")}),
        ("--reset withhold --withhold logprobs", {"withheld": ("logprobs",)}),
        ("--required Developer", {"required_organisations": ("Developer", "Ministry")}),
        (
            f"--tenant-use {OTHER_TENANT}=civil",
            {"tenant_uses": {TENANT: "moderation", OTHER_TENANT: "civil"}},
        ),
        ("--reset recipe --reset parent-tokens", {"recipe": None, "parent_tokens_per_day": None}),
    ],
)
def test_a_replacement_changes_only_what_is_named(granted, tmp_path, options, changes):
    estate, old, leaf = granted
    argv = f"grant request --weights model --name model --hub host --determination {estate.law} --log log"
    paths = {"--home": estate.folder / "owner", "--sealed": estate.folder / "sealed", "--out": tmp_path / "r"}
    argv = [*argv.split(), "--replaces", "model", *options.split(), *(f"{k}={v}" for k, v in paths.items())]
    assert CliRunner().invoke(cli, argv, catch_exceptions=False).exit_code == 0
    new = read_request((tmp_path / "r").read_bytes())
    assert new.not_after.since(new.not_before) == 2 * 86_400
    dated = replace(old, not_before=new.not_before, not_after=new.not_after, nonce=new.nonce)
    assert new == replace(dated, replaces=leaf, **changes)
