"""A hub whose key lacks a role is refused before it opens anything."""

import pytest
from tests.custody.homes import LOG, homes

from mythos.errors import GrantError
from mythos.evidence.client import LogClient


@pytest.mark.slow
def test_serve_names_the_command_that_adds_the_missing_role():
    signers = ("developer", "owner"), ("ministry", "approver-b")
    serve = f"serve --as second --grant sha256:{'0' * 64} --sealed . --port 8642 {LOG}"
    with homes() as estate:
        estate.found()
        estate.type("hub", "keys new --as second")
        estate.type("hub", "keys card --as second --organisation Second --out second.json")
        estate.type("developer", f"trust add second --card second.json --role host --out next.json {LOG}")
        publish(estate, signers)
        with pytest.raises(GrantError, match="lacks the role hub in") as refused:
            estate.type("hub", serve)
        command = "trust add second --role hub --out next.json"
        assert command in refused.value.advice
        estate.type("developer", f"{command} {LOG}")
        publish(estate, [*signers, ("hub", "second")])
        with pytest.raises(GrantError, match="no such grant"):  # it now gets as far as the grant
            estate.type("hub", serve)


def publish(estate, signers):
    estate.publish("next.json", *signers)
    with LogClient(estate.address()) as log:
        log.wait(log.status()["acknowledged"])
