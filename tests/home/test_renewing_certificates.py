"""When a home renews its own TLS certificate."""

from datetime import UTC, datetime, timedelta

import pytest

from mythos.home import certificates

ISSUED = datetime(2026, 6, 1, tzinfo=UTC)


@pytest.mark.parametrize(
    ("days", "is_renewed"), [(-30, True), (0, False), (240, False), (250, True), (400, True)]
)
def test_a_certificate_is_renewed_near_its_end_and_whenever_it_is_not_valid(tmp_path, days, is_renewed):
    folder = tmp_path / "tls"
    certificates.identity_for(folder, "hub.example", ISSUED)
    before = (folder / "tls.crt").read_bytes()

    certificates.renew(folder, ISSUED + timedelta(days=days))
    assert ((folder / "tls.crt").read_bytes() != before) == is_renewed
