"""The rules on what a signed token says. They need no library for signatures."""

import pytest
from tests.estate import WHEN, ZERO

from mythos.access.identity.claims import ClaimsMapping
from mythos.access.identity.jwks import jwks_uri
from mythos.access.identity.oidc import Issuer, verified
from mythos.access.identity.tokens import (
    check_audience,
    check_nonce,
    decode64url,
    digest_of,
)
from mythos.errors import AccessError, TokenError

NOW = WHEN.micros // 10**6
MAPPING = ClaimsMapping.of(
    {"paths": {"citizenships": "nat", "verified_at": "at", "email": "email"}, "days": 1}
)
ISSUER = Issuer("issuer", "hub", MAPPING, credential_types=("passport",))
CLAIMS = {"iss": "issuer", "sub": "ann", "nat": ["JP"], "at": str(WHEN.plus(-100)), "email": "a@example.com"}


def outcome(check, *arguments, **options):
    """What a check returns, or the reason for which it rejects."""
    try:
        return check(*arguments, **options)
    except TokenError as error:
        return error.code


@pytest.mark.parametrize(
    ("claims", "reason"),
    [
        ({"aud": "hub"}, None),
        ({"aud": ["friend", "hub"], "azp": "hub"}, None),
        ({"aud": "friend"}, "audience"),
        ({"aud": ["hub", "stranger"]}, "audience"),
        ({"aud": "hub", "azp": "friend"}, "audience"),
    ],
)
def test_a_token_is_for_this_hub_and_otherwise_only_for_trusted_audiences(claims, reason):
    assert outcome(check_audience, claims, "hub", ["friend"]) == reason


def test_a_token_has_one_spelling_one_identity_and_the_sessions_nonce():
    assert [outcome(decode64url, text) for text in ("_w", "_x", "_w==", "/w")] == [
        b"\xff",
        *["not_base64url"] * 3,
    ]
    assert digest_of("a.b.signature") == digest_of("a.b.other") != digest_of("a.c.signature")
    nonces = [("n", "n"), ("m", "n"), ("", "")]
    assert [outcome(check_nonce, {"nonce": given}, sent) for given, sent in nonces] == [
        None,
        "unbound",
        "unbound",
    ]


@pytest.mark.parametrize(("end", "remembered"), [({"exp": NOW + 300}, 360), ({}, 86_360)])
def test_facts_last_from_their_verification_and_a_token_is_remembered_while_it_counts(end, remembered):
    identity = verified(CLAIMS | end, ISSUER, WHEN, ZERO, ())

    assert identity.person == ("issuer|ann", (("JP",), None, None, None, None), WHEN.plus(86_300))
    assert (identity.expires, identity.email, identity.source) == (
        WHEN.plus(remembered),
        "a@example.com",
        "issuer",
    )


@pytest.mark.parametrize(
    ("change", "used", "reason"),
    [
        ({"iss": "other"}, (), "issuer"),
        ({}, (ZERO,), "replayed"),
        *(({"sub": subject}, (), "subject") for subject in ("", "a" * 256, "a\n", 7)),
        ({"nat": None, "sub": "a" * 255}, (), "no_facts"),
        ({"at": str(WHEN.plus(61))}, (), "not_yet"),
    ],
)
def test_claims_that_prove_nobody_are_rejected(change, used, reason):
    assert outcome(verified, CLAIMS | change, ISSUER, WHEN, ZERO, used) == reason


def test_keys_are_fetched_only_where_nobody_can_replace_them():
    for uri in (None, "https://id.example/keys", "http://127.0.0.1/keys"):
        assert jwks_uri({"jwks_uri": uri}, "file") == uri
    with pytest.raises(AccessError, match="https"):
        jwks_uri({"jwks_uri": "http://id.example/keys"}, "file")
