"""A provider's answer counts only if it holds keys."""

import json
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from mythos.access.identity.jwks import fetch_jwks
from mythos.errors import AccessError


@pytest.fixture
def pages(monkeypatch):
    """What the provider serves, by path."""
    documents = {}

    def request(_method, target, **_):
        return SimpleNamespace(status=200, body=json.dumps(documents[target]).encode())

    provider = nullcontext(SimpleNamespace(request=request))
    monkeypatch.setattr("mythos.access.identity.jwks.Peer", lambda *_, **__: provider)
    return documents


def test_an_address_without_a_path_is_asked_at_its_root_with_its_query(pages):
    pages["/?tenant=a"] = {"keys": [{"kid": "a"}]}

    assert fetch_jwks("https://id.example?tenant=a") == {"keys": [{"kid": "a"}]}


@pytest.mark.parametrize("document", [{}, {"keys": []}, {"keys": "a"}])
def test_an_answer_without_keys_is_refused(pages, document):
    pages["/keys"] = document

    with pytest.raises(AccessError, match="no keys at"):
        fetch_jwks("https://id.example/keys")
