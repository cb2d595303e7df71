"""Where the status list of a credential is read from."""

import contextlib
from unittest.mock import Mock

import pytest

from mythos._base.http import Reply
from mythos.errors import NetworkError
from mythos.operations import tokens

ORIGIN = "https://issuer.example"


@pytest.fixture
def issuer(monkeypatch):
    server = Mock()
    monkeypatch.setattr(tokens, "Peer", lambda *_, **__: contextlib.nullcontext(server))
    return server.request


@pytest.mark.parametrize("path", ["/list", "/list?page=2"])
def test_a_list_is_fetched_from_its_exact_path(issuer, path):
    issuer.return_value = Reply(200, "", b"list\n")

    assert tokens._status_list(None, (ORIGIN,), ORIGIN + path) == "list"
    assert issuer.call_args.args == ("GET", path)


@pytest.mark.parametrize("answer", [Reply(404, "", b"gone"), NetworkError("down")])
def test_a_failed_fetch_gives_no_list(issuer, answer):
    issuer.side_effect = [answer]

    assert tokens._status_list(None, (ORIGIN,), f"{ORIGIN}/list") is None


def test_a_file_takes_the_place_of_the_issuer(issuer, tmp_path):
    (file := tmp_path / "list").write_text("saved\n")

    assert tokens._status_list(file, (ORIGIN,), f"{ORIGIN}/list") == "saved"
    issuer.assert_not_called()


@pytest.mark.parametrize("origin", [f"{ORIGIN}.test", ORIGIN[:-1], f"{ORIGIN}:8443"])
def test_an_origin_that_only_resembles_the_issuers_is_not_asked(issuer, origin):
    assert tokens._status_list(None, (ORIGIN,), f"{origin}/list") is None
    issuer.assert_not_called()
