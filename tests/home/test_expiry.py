"""Whatever expires warns first, and only when it is near its end."""

import base64
import ssl
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding
from tests.custody.makers import NOW, Amd, Nvidia

from mythos._base.prometheus import Gauge, exposition
from mythos.evidence.addresses import Addresses, Service
from mythos.home import certificates
from mythos.home.expiry import expiring_files
from mythos.home.layout import Home, hardware_folder
from mythos.home.services import home_gauges
from mythos.operations.status import status
from mythos.units import Instant


@pytest.fixture
def home(tmp_path):
    made = Home(tmp_path / "home")
    hardware_folder(made, "host").mkdir()
    made.tls.mkdir()
    return made


def certificate_with(days_left, folder):
    """Return a certificate in PEM, as an organisation's own authority would give it."""
    issued = datetime.now(UTC) - certificates.LIFETIME + timedelta(days=days_left, minutes=1)
    certificates.identity_for(folder, "ministry.example", issued)
    return (folder / "tls.crt").read_text()


@pytest.mark.parametrize(
    ("days", "said"), [(31, None), (29, "expires in 29 days"), (-2, "expired 1 day 23 hours ago")]
)
@pytest.mark.parametrize("name", ["tls.crt", "ca.crt"])
def test_a_certificate_near_its_end_is_named_with_the_time_left(home, tmp_path, name, days, said):
    (home.tls / name).write_text(certificate_with(days, tmp_path / "authority"))

    report = status(home)

    assert len(report.expiries) == 1
    assert [name in warning and said in warning for warning in report.warnings] == [True] * bool(said)


def test_a_renewed_certificate_beside_the_old_one_ends_the_warning(home, tmp_path):
    both = [certificate_with(days, tmp_path / "authority") for days in (300, 3)]
    (home.tls / "ca.crt").write_text("".join(both))

    assert status(home).warnings == []


def test_intels_collateral_ends_with_its_first_part(home, vectors):
    published = vectors / "attestation/dcap-qvl/sample/tdx_quote_collateral.json"
    (hardware_folder(home, "host") / "collateral.json").write_bytes(published.read_bytes())

    [expiry] = expiring_files(home)

    assert str(expiry.until).startswith("2025-07-19T10:00")
    assert not expiry.is_due(Instant.parse("2025-07-11T00:00:00Z"))
    assert expiry.is_due(Instant.parse("2025-07-13T00:00:00Z"))


def test_amds_and_nvidias_files_are_read_and_notes_are_passed_over(home):
    amd = Amd()
    folder = hardware_folder(home, "host")
    (folder / "amd.crl").write_bytes(amd.lists[0])
    (folder / "vcek.der").write_bytes(amd.signer.der)
    (folder / "gpu.ocsp").write_bytes(Nvidia().status())
    (folder / "notes.txt").write_text("0 files are fetched on Mondays")

    ends = {expiry.name.rpartition("/")[2]: expiry.until.datetime for expiry in expiring_files(home)}

    assert ends.keys() == {"amd.crl", "vcek.der", "gpu.ocsp"}
    assert NOW < ends["gpu.ocsp"] <= NOW + timedelta(days=7)


def test_a_label_stays_text_in_the_metrics():
    gauges = [Gauge("m", "Help.", 1, {"model": 'a"b\\\nm 2'}), Gauge("m", "Help.", False)]

    assert exposition(gauges) == '# HELP m Help.\n# TYPE m gauge\nm{model="a\\"b\\\\\\nm 2"} 1\nm 0\n'


def certificate_until(year, issuer="O=Ministry"):
    """Return the ministry's certificate in DER."""
    key = Ed25519PrivateKey.generate()
    names = map(x509.Name.from_rfc4514_string, (issuer, "O=Ministry"))
    builder = x509.CertificateBuilder(*names, key.public_key(), 1)
    builder = builder.not_valid_before(datetime(2020, 1, 1, tzinfo=UTC))
    return (
        builder.not_valid_after(datetime(year, 1, 1, tzinfo=UTC)).sign(key, None).public_bytes(Encoding.DER)
    )


@pytest.mark.parametrize(
    ("issuer", "files", "told"),
    [
        ("O=Ministry", ["tls.crt"], "trust this very certificate"),
        ("O=Authority", ["tls.crt"], "same authority"),
        ("O=Authority", ["tls.crt", "issuer.crt"], "Mythos renews it"),
        ("O=Authority", ["ca.crt"], "the certificate 'O=Ministry' in"),
    ],
)
def test_the_way_to_renew_a_certificate_depends_on_who_issued_it(home, issuer, files, told):
    for name in files:
        (home.tls / name).write_text(ssl.DER_cert_to_PEM_cert(certificate_until(2030, issuer)))

    [expiry] = expiring_files(home)

    assert told in f"{expiry.title} {expiry.remedy}"


def test_the_metrics_count_down_to_the_end_of_each_issuer_that_has_one(home, monkeypatch):
    services = tuple(
        Service("hub", name, f"{name}.example", 1, base64.b64encode(certificate_until(year)).decode())
        for name, year in (("tokyo", 2030), ("osaka", 9999))
    )
    home.policy.write_text("\n".join(Addresses(1, services).lines()) + "\n")
    monkeypatch.setattr(Instant, "now", lambda: Instant.parse("2029-12-31T23:00:00Z"))

    _, left = home_gauges(home)

    assert (left.name, left.value) == ("mythos_file_left_seconds", 3600)
    assert left.labels == {"file": "of the issuer for tokyo.example in the trust root", "kind": "certificate"}
