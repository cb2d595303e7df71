"""Whom a party's TLS context trusts, and when it reads its folder again."""

import asyncio
import ssl
from unittest.mock import Mock

import pytest
from cryptography.hazmat.primitives import serialization
from starlette.responses import Response
from tests.hub.operated import certificate

from mythos._base import tls
from mythos._base.http_server import HttpServer
from mythos.errors import HomeError, MachineError

PEM = {serial: certificate(serial) for serial in (1, 2, 3)}
DER = {serial: ssl.PEM_cert_to_DER_cert(pem.decode()) for serial, (pem, _) in PEM.items()}
ISSUERS = {"damaged.example": DER[3] + b"\0", "a.example": DER[1], "b.example": DER[2]}


@pytest.fixture
def parties(tmp_path, monkeypatch):
    """The client context of the party with certificate 1, on a system without authorities."""
    (tmp_path / "tls.crt").write_bytes(PEM[1][0])
    (tmp_path / "tls.key").write_bytes(PEM[1][1])
    context = tls.FolderContext(ssl.PROTOCOL_TLS_CLIENT)
    context.folder = tmp_path
    context.issuers = lambda _: ISSUERS

    monkeypatch.setattr(tls, "PARTIES", context)
    monkeypatch.setattr(ssl, "create_default_context", lambda: ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
    return context


@pytest.mark.parametrize(
    ("host", "trusted"), [("a.example", 1), ("damaged.example", 0), ("c.example", 0), (None, 0)]
)
def test_a_client_trusts_an_issuer_only_for_its_own_host(parties, host, trusted):
    connection = parties.wrap_bio(ssl.MemoryBIO(), ssl.MemoryBIO(), server_hostname=host)

    assert connection.context.cert_store_stats()["x509"] == trusted
    assert parties.current("b.example") is not connection.context
    assert parties.current(host) is connection.context


def test_a_server_demands_a_certificate_of_any_readable_issuer_over_tls_1_3(parties):
    parties.renew = Mock()

    context = tls.listening().current()

    assert context.cert_store_stats()["x509"] == 2
    assert (context.verify_mode, context.minimum_version) == (ssl.CERT_REQUIRED, ssl.TLSVersion.TLSv1_3)
    assert context.verify_flags & ssl.VERIFY_X509_PARTIAL_CHAIN
    parties.renew.assert_called_with(parties.folder)


def test_a_context_is_kept_until_a_file_or_an_issuer_changes_to_something_usable(parties):
    server = tls.listening()
    first = server.current()
    assert server.current() is first

    (parties.folder / "ca.crt").write_bytes(b"half a file")
    assert server.current() is first

    (parties.folder / "ca.crt").write_bytes(PEM[3][0])
    assert server.current().cert_store_stats()["x509"] == 3

    server.issuers = lambda _: {}
    assert server.current().cert_store_stats()["x509"] == 1


@pytest.mark.parametrize("name", ["ca.crt", "tls.crt"])
def test_a_broken_link_is_not_taken_for_an_absent_file(parties, name):
    (parties.folder / name).unlink(missing_ok=True)
    (parties.folder / name).symlink_to("gone")

    with pytest.raises(HomeError, check=lambda error: error.code == "tls_files"):
        parties.current()


def test_a_new_key_is_loaded_as_soon_as_the_token_with_its_password_returns(parties):
    first = parties.current()
    key = serialization.load_pem_private_key(PEM[1][1], None)
    encryption = serialization.BestAvailableEncryption(b"secret")
    locked = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, encryption)
    (parties.folder / "tls.key").write_bytes(locked)
    parties.password = Mock(side_effect=[MachineError("no token"), b"secret"])

    assert parties.current() is first
    assert parties.current() is not first
    parties.password.assert_called_with(parties.folder)


@pytest.mark.parametrize("missing", ["folder", "issuers"])
def test_a_client_without_a_trust_root_adds_no_issuer_and_still_verifies(parties, missing):
    setattr(parties, missing, None)
    context = parties.current("a.example")

    assert (context.cert_store_stats()["x509"], context.verify_mode) == (0, ssl.CERT_REQUIRED)


def test_a_server_ends_the_connections_that_earlier_issuers_admitted(parties):
    def connection(context, *, is_closing=False):
        details = {"ssl_object": context and Mock(context=context)}
        return Mock(transport=Mock(is_closing=lambda: is_closing, get_extra_info=details.get))

    listening = tls.listening()
    earlier = listening.current()
    listening.issuers = lambda _: {"a.example": DER[1]}
    outdated = connection(earlier)
    others = [connection(listening.current()), connection(None), connection(earlier, is_closing=True)]
    server = HttpServer(Response(), listening)
    server.server_state.connections.update([outdated, *others])

    assert asyncio.run(server.on_tick(30)) is False
    assert outdated.shutdown.called
    assert not any(other.shutdown.called for other in others)
