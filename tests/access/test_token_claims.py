"""The rules on what a signed token says. They need no library for signatures."""

import hashlib
import json
import zlib

import pytest
from tests.estate import WHEN, ZERO

from mythos.access.identity import sdjwt, signals, status
from mythos.access.identity.claims import ClaimsMapping
from mythos.access.identity.jwks import jwks_uri
from mythos.access.identity.oidc import Issuer, verified
from mythos.access.identity.tokens import (
    check_audience,
    check_nonce,
    check_times,
    decode64url,
    digest_of,
    encode64url,
)
from mythos.errors import AccessError, TokenError

NOW = WHEN.micros // 10**6
MAPPING = ClaimsMapping.of(
    {"paths": {"citizenships": "nat", "verified_at": "at", "email": "email"}, "days": 1}
)
ISSUER = Issuer("issuer", "hub", MAPPING, credential_types=("passport",))
CLAIMS = {"iss": "issuer", "sub": "ann", "nat": ["JP"], "at": str(WHEN.plus(-100)), "email": "a@example.com"}
TRANSMITTER = signals.Transmitter("issuer", "hub")
CAEP = "https://schemas.openid.net/secevent/caep/event-type/"


def outcome(check, *arguments, **options):
    """What a check returns, or the reason for which it rejects."""
    try:
        return check(*arguments, **options)
    except TokenError as error:
        return error.code


@pytest.mark.parametrize(
    ("claims", "reason"),
    [
        ({"exp": NOW - 59, "nbf": NOW + 60, "iat": NOW + 60}, None),
        ({"exp": NOW - 60}, "expired"),
        ({"exp": 0}, "expired"),
        ({}, "no_expiry"),
        ({"exp": NOW, "nbf": NOW + 61}, "not_yet"),
        ({"exp": NOW, "iat": NOW + 61}, "not_yet"),
        *(({"exp": value}, "claim_type") for value in (True, "1", -1, 253_402_300_800)),
    ],
)
def test_a_tokens_times_hold_with_a_minute_of_leeway(claims, reason):
    assert outcome(check_times, claims, WHEN, needs_end=True) == reason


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


@pytest.mark.parametrize(
    ("bits", "packed", "statuses"),
    [(1, "b9a3", "1001110111000101"), (2, "c944f9", "120301011233")],
)
def test_a_status_list_is_read_as_in_the_examples_of_its_specification(bits, packed, statuses):
    listed = {"bits": bits, "lst": encode64url(zlib.compress(bytes.fromhex(packed)))}

    read = [outcome(status._status_at, listed, index) for index in range(len(statuses) + 1)]

    assert read == [*map(int, statuses), "status_list"]


@pytest.mark.parametrize(
    ("claims", "reason"),
    [
        ({"iat": NOW - 86_400, "ttl": 1}, None),
        ({"iat": NOW - 86_401}, "expired"),
        ({"iat": NOW - 86_401, "ttl": 86_401}, None),
        ({"iat": 1, "exp": NOW}, None),
        ({"iat": NOW, "exp": 1}, "expired"),
        ({"exp": NOW}, "expired"),
    ],
)
def test_a_status_list_without_an_end_is_believed_for_a_day_or_its_own_lifetime(claims, reason):
    assert outcome(status._check_fresh, claims, WHEN) == reason


def disclosure(*parts):
    text = encode64url(json.dumps(["salt", *parts]).encode())
    return text, encode64url(hashlib.sha256(text.encode()).digest())


CLAIM, CLAIM_DIGEST = disclosure("name", "Ann")
ITEM, ITEM_DIGEST = disclosure("JP")


@pytest.mark.parametrize(
    ("payload", "shown", "revealed"),
    [
        ({"a": {"_sd": ["decoy", CLAIM_DIGEST]}}, [CLAIM], {"a": {"name": "Ann"}}),
        ({"a": [{"...": ITEM_DIGEST}, {"...": "withheld"}, "US"]}, [ITEM], {"a": ["JP", None, "US"]}),
        ({"_sd": [CLAIM_DIGEST]}, [CLAIM, CLAIM], "disclosure_twice"),
        ({"_sd": ["decoy", "decoy"]}, [], "digest_twice"),
        ({"_sd": [CLAIM_DIGEST], "name": "Bo"}, [CLAIM], "claim_twice"),
        ({"_sd": [ITEM_DIGEST]}, [ITEM], "disclosure_kind"),
        ({"_sd": [CLAIM_DIGEST]}, [CLAIM, ITEM], "disclosure_unused"),
        ({"a": [{"...": ITEM_DIGEST, "b": 1}]}, [ITEM], "reserved_name"),
        ({"a": {"_sd_alg": "sha-256"}}, [], "reserved_name"),
    ],
)
def test_each_disclosure_fills_exactly_one_place_of_its_kind(payload, shown, revealed):
    def reveal():
        disclosures = sdjwt._Disclosures("sha-256", shown, gaps=True)
        claims = disclosures.reveal(payload, 0)
        disclosures.check_all_used()
        return claims

    assert outcome(reveal) == revealed


@pytest.mark.parametrize(
    ("kind", "disclosed", "reason"),
    [
        ("passport", {"nat": []}, None),
        ("passport", {"status": {}}, "reserved_name"),
        ("ticket", {}, "credential_type"),
    ],
)
def test_a_credential_has_an_accepted_type_and_a_status_that_cannot_be_withheld(kind, disclosed, reason):
    assert outcome(sdjwt._check_credential, {"vct": kind} | disclosed, {"vct": kind}, ISSUER) == reason


@pytest.mark.parametrize(
    ("subject", "names"),
    [
        ({"user": {"iss": "issuer", "sub": "ann"}}, ("issuer|ann",)),
        ({"subject_type": "email", "email": " Ann@Example.com"}, ("mailto:ann@example.com",)),
        (
            {"format": "aliases", "identifiers": [{"iss": name, "sub": "a"} for name in ("x", "issuer")]},
            ("issuer|a",),
        ),
        ({"iss": "issuer2", "sub": "ann"}, "issuer"),
        ({"format": "email", "email": "ann"}, "subject"),
    ],
)
def test_a_signal_names_only_subjects_of_its_own_issuer(subject, names):
    assert outcome(signals._subjects, {"iss": "issuer", "sub_id": subject}, {}) == names
    assert outcome(signals._subjects, {"iss": "issuer"}, {"subject": subject}) == names


@pytest.mark.parametrize(
    ("events", "withdraws"),
    [
        ({CAEP + "session-revoked": {}}, True),
        ({CAEP + "session-established": {}}, False),
        ({CAEP + "risk-level-change": {"current_level": "LOW"}}, False),
        ({CAEP + "risk-level-change": {}}, True),
        ({signals.STREAM_UPDATED: {"status": "paused"}}, False),
        ({signals.STREAM_UPDATED: {}}, "event"),
        ({CAEP + "unheard-of": {}}, "event"),
        ({CAEP + "session-revoked": {}, CAEP + "session-established": {}}, "events"),
    ],
)
def test_a_signal_has_one_known_event_and_only_bad_news_withdraws_facts(events, withdraws):
    assert outcome(lambda: signals._withdraws(*signals._event({"events": events}))) == withdraws


@pytest.mark.parametrize(
    ("change", "issued"),
    [
        ({"exp": NOW - 59}, WHEN.plus(-5)),
        ({"exp": NOW - 60}, "expired"),
        ({"iss": "other"}, "issuer"),
        ({"aud": "hub2"}, "audience"),
        ({"jti": ""}, "no_identity"),
        ({"iat": None}, "no_identity"),
    ],
)
def test_a_signal_comes_from_its_transmitter_with_an_id_and_a_time(change, issued):
    claims = {"iss": "issuer", "aud": ["other", "hub"], "jti": "1", "iat": NOW - 5} | change

    def read():
        signals._check_parties(claims, TRANSMITTER)
        return signals._identify(claims, TRANSMITTER, WHEN)[0]

    assert outcome(read) == issued
