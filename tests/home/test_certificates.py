"""The TLS certificate that a data directory makes, and the one that an organisation brings."""

from datetime import UTC, datetime, timedelta
from unittest.mock import Mock

import pytest
from cryptography import x509

from mythos.errors import HomeError, InputError
from mythos.home import certificates
from mythos.home.expiry import Expiry, expiring_files
from mythos.home.layout import Home
from mythos.units import Instant

NOW = datetime(2026, 6, 1, tzinfo=UTC)
END = datetime(2027, 6, 1, tzinfo=UTC)


def read(path):
    return x509.load_pem_x509_certificate(path.read_bytes())


def test_a_certificate_lasts_a_year_serves_both_ends_and_signs_no_other(tmp_path):
    issuer = x509.load_der_x509_certificate(certificates.identity_for(tmp_path / "tls", "192.0.2.7", NOW))
    own = read(tmp_path / "tls/tls.crt")
    extensions = {type(extension.value): extension.value for extension in own.extensions}

    own.verify_directly_issued_by(issuer)
    assert own.public_key() != issuer.public_key()
    assert (own.not_valid_before_utc, own.not_valid_after_utc) == (NOW - timedelta(days=1), END)
    assert not extensions[x509.BasicConstraints].ca
    assert not extensions[x509.KeyUsage].key_cert_sign
    assert set(extensions[x509.ExtendedKeyUsage]) == {x509.OID_SERVER_AUTH, x509.OID_CLIENT_AUTH}
    assert list(map(type, extensions[x509.SubjectAlternativeName])) == [x509.IPAddress]
    assert issuer.extensions.get_extension_for_class(x509.BasicConstraints).value.path_length == 0


def test_a_new_name_and_a_renewal_keep_the_issuer_the_key_and_the_earlier_name(tmp_path):
    folder = tmp_path / "tls"
    issuer = certificates.identity_for(folder, "old.example", NOW)
    key = read(folder / "tls.crt").public_key()

    assert certificates.identity_for(folder, "new.example", NOW) == issuer
    certificates.renew(folder, END - timedelta(days=120))

    assert certificates.own_issuers(folder) == {"new.example": issuer, "old.example": issuer}
    assert read(folder / "tls.crt").public_key() == key
    assert read(folder / "tls.crt").not_valid_after_utc == END + timedelta(days=245)


def test_a_key_from_before_the_key_store_still_renews_the_certificate(tmp_path, monkeypatch):
    folder = tmp_path / "tls"
    certificates.identity_for(folder, "hub.example", NOW)
    monkeypatch.setattr(certificates.tls_key, "password", lambda _folder: b"the key store's password")

    certificates.renew(folder, END)

    assert read(folder / "tls.crt").not_valid_after_utc == END + timedelta(days=365)


def test_a_lost_issuers_key_is_not_made_anew(tmp_path):
    certificates.identity_for(tmp_path / "tls", "hub.example", NOW)
    (tmp_path / "tls/issuer.key").unlink()

    with pytest.raises(HomeError, match="missing"):
        certificates.renew(tmp_path / "tls", END)


def test_an_organisations_own_certificate_must_be_valid_for_the_host_and_is_left_alone(tmp_path):
    authority, folder = tmp_path / "authority", tmp_path / "tls"
    issuer = certificates.identity_for(authority, "*.ministry.example", NOW)
    certificates.identity_for(folder, "earlier.example", NOW)
    chain = (authority / "tls.crt").read_text() + (authority / "issuer.crt").read_text()
    (folder / "tls.crt").write_text(chain)

    assert certificates.identity_for(folder, "hub.ministry.example", END - timedelta(seconds=1)) == issuer
    for host, now in (
        ("hub.ministry.example", END),
        ("a.b.ministry.example", NOW),
        ("ministry.example", NOW),
    ):
        with pytest.raises(InputError):
            certificates.identity_for(folder, host, now)

    certificates.renew(folder, END)
    assert (folder / "tls.crt").read_text() == chain
    assert certificates.own_issuers(folder) == {}


def test_a_cards_issuer_must_be_a_certificate_that_has_not_ended(tmp_path):
    issuer = certificates.identity_for(tmp_path / "tls", "hub.example", NOW)
    end = datetime(9999, 12, 31, 23, 59, 59, tzinfo=UTC)

    certificates.check_issuer(issuer, "hub.example", end - timedelta(seconds=1))
    for data, now in ((issuer, end), (b"text", NOW)):
        with pytest.raises(InputError):
            certificates.check_issuer(data, "hub.example", now)


def test_each_chain_is_listed_once_by_its_first_end_and_the_soonest_comes_first(tmp_path):
    home, hub = Home(tmp_path), tmp_path / "hub/tls.crt"
    certificates.identity_for(home.tls, "own.example", NOW)
    certificates.identity_for(hub.parent, "hub.example", NOW - timedelta(days=1))
    hub.write_text(hub.read_text() + hub.with_name("issuer.crt").read_text())
    (home.tls / "ca.crt").write_text((home.tls / "tls.crt").read_text())

    ends = [
        (expiry.name, expiry.until.datetime) for expiry in expiring_files(home, hub, home.tls / "tls.crt")
    ]
    assert ends == [(str(hub), END - timedelta(days=1)), (str(home.tls / "tls.crt"), END)]


@pytest.mark.parametrize(
    ("kind", "hours"), [("certificate", 720), ("makers-file", 168), ("ocsp-response", 6)]
)
def test_each_kind_of_file_has_its_own_notice(kind, hours):
    expiry = Expiry("file", kind, Instant.of(END), "")

    assert not expiry.is_due(expiry.until.plus(-hours * 3600))
    assert expiry.is_due(expiry.until.plus(1 - hours * 3600))


@pytest.mark.parametrize("name", ["tls.crt", "issuer.key"])
def test_a_damaged_certificate_or_key_is_named(tmp_path, name):
    certificates.identity_for(tmp_path / "tls", "hub.example", NOW)
    (tmp_path / "tls" / name).write_text("damaged")

    with pytest.raises(HomeError, match=name):
        certificates.identity_for(tmp_path / "tls", "new.example", NOW)


def test_an_own_certificate_without_its_issuer_names_itself_with_a_warning(tmp_path, monkeypatch):
    folder = tmp_path / "tls"
    certificates.identity_for(folder, "hub.example", NOW)
    for name in ("issuer.crt", "issuer.key"):
        (folder / name).unlink()
    monkeypatch.setattr(certificates, "_LOG", log := Mock())

    issuer = certificates.identity_for(folder, "hub.example", NOW)

    assert x509.load_der_x509_certificate(issuer) == read(folder / "tls.crt")
    assert "holds no issuer" in log.warning.call_args.args[0]
    with pytest.raises(InputError, match=r"another name.*hub\.example"):
        certificates.identity_for(folder, "other.example", NOW)
