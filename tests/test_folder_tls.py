"""Whom a party's TLS context trusts, and when it reads its folder again."""

import ssl
from unittest.mock import Mock

import pytest
from tests.hub.operated import certificate

from mythos._base import tls
from mythos.errors import HomeError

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
