"""`mythos connect` binds a model's name to its weights, also when the list of models lies."""

import json
from dataclasses import replace

import pytest
from click.testing import CliRunner
from tests.client.relay import OTHER, post, relay
from tests.hub.relayed import hello
from tests.waiting import wait_until

from mythos.cli import cli
from mythos.client.weights import AllowedWeights
from mythos.errors import InputError


@pytest.fixture
def small(hub, monkeypatch):
    """The digest of the hub's model `m`. The hub is changed so that it also answers for `large`."""
    hub.server.script = hello
    monkeypatch.setattr(hub.parts.keeper, "state", replace(hub.parts.keeper.state, former_names=("large",)))
    return str(hub.parts.keeper.state.weights)


def listing(**weights):
    models = [
        {"id": name, "mythos": {"weights": str(digest), "country": "JP"}} for name, digest in weights.items()
    ]
    return lambda _: json.dumps({"data": models}).encode()


@pytest.mark.attack("host", "lets one of its models answer for another", "other_model")
@pytest.mark.parametrize("is_pinned", [False, True])
@pytest.mark.parametrize("asked", ["large", None])
def test_an_answer_of_another_model_is_not_verified(hub, proxied, small, is_pinned, asked):
    weights = () if is_pinned else (f"large={OTHER}", f"m={small}")
    with (
        relay(hub, models=listing(large=OTHER, m=small), obeys=False) as between,
        proxied(between.url, weights=weights) as proxy,
    ):
        assert post(proxy, hub).status_code == 200
        wait_until(lambda: proxy.verified)

        between.models = listing(m=small, large=OTHER)
        post(proxy, hub, model=asked)
    assert (proxy.error.code, len(proxy.verified)) == ("other_model", 1)


@pytest.mark.parametrize("is_pinned", [False, True])
def test_no_prompt_is_sent_under_a_name_whose_weights_have_changed_or_are_unknown(
    hub, proxied, small, is_pinned
):
    weights = () if is_pinned else (f"large={OTHER}", f"m={small}")
    with (
        relay(hub, models=listing(large=OTHER, m=small)) as between,
        proxied(between.url, weights=weights) as proxy,
    ):
        assert post(proxy, hub).status_code == 200

        for models in (listing(large=small, m=small), listing(m=small)):
            between.models = models
            assert post(proxy, hub, model="large").json()["error"]["code"] == "other_model"
        assert "NAME=DIGEST" in post(proxy, hub, model="third").json()["error"]["message"]
        assert post(proxy, hub, model=small).status_code == 200
    assert (proxy.error, between.prompts) == (None, 2)


def test_one_bound_model_is_used_whatever_else_the_hub_lists(hub, proxied, small, caplog):
    with (
        relay(hub, models=listing(large=OTHER, m=small)) as between,
        proxied(between.url, weights=(f"m={small}",)) as proxy,
    ):
        post(proxy, hub)
    assert (len(proxy.verified), "WEAKER" in caplog.text) == (1, False)


@pytest.mark.parametrize("is_pinned", [False, True])
def test_a_known_model_is_asked_about_alone(hub, proxied, small, is_pinned):
    with relay(hub) as between, proxied(between.url, weights=() if is_pinned else (f"m={small}",)) as proxy:
        for _ in range(2):
            post(proxy, hub)

    assert [path for path in between.paths if "models" in path] == ["/v1/models", "/v1/models?model=m"]


def test_a_model_in_another_country_does_not_stop_the_one_that_is_asked(hub, proxied, small):
    models = listing(large=OTHER, m=small)(b"").replace(b"JP", b"SG", 1)
    with relay(hub, models=lambda _: models) as between, proxied(between.url, countries=("JP",)) as proxy:
        assert post(proxy, hub).status_code == 200
        assert post(proxy, hub, model="large").json()["error"]["code"] == "other_country"


def test_bare_digests_may_answer_under_any_name_with_one_warning(hub, proxied, small, caplog):
    with (
        relay(hub, models=listing(large=OTHER, m=small)) as between,
        proxied(between.url, weights=(OTHER, small)) as proxy,
    ):
        for name in ("m", "large"):
            post(proxy, hub, model=name)
    assert (len(proxy.verified), caplog.text.count("--weights NAME=DIGEST")) == (2, 1)


@pytest.mark.parametrize("is_pinned", [False, True])
def test_a_hub_with_one_model_still_answers_to_its_former_name(hub, proxied, small, caplog, is_pinned):
    with proxied(hub.url, weights=() if is_pinned else (OTHER, small)) as proxy:
        post(proxy, hub, model="large")
    assert (len(proxy.verified), "WEAKER" in caplog.text) == (1, is_pinned)


def test_a_model_that_was_listed_once_never_becomes_a_former_name(hub, proxied, small):
    with relay(hub, models=listing(m=small)) as between, proxied(between.url) as proxy:
        assert post(proxy, hub).status_code == 200

        for models in (listing(m=small, large=OTHER), listing(m=small)):
            between.models = models
            assert post(proxy, hub, model="large").json()["error"]["code"] == "other_model"
    assert between.prompts == 1


def test_a_model_that_is_down_at_the_first_contact_is_pinned_when_its_weights_are_stated(hub, proxied, small):
    during_outage = listing(m=small)(b"").replace(b"]", b', {"id": "large"}]')
    with relay(hub, models=lambda _: during_outage) as between, proxied(between.url) as proxy:
        assert post(proxy, hub).status_code == 200
        assert post(proxy, hub, model="large").json()["error"]["code"] == "other_model"
        assert between.prompts == 1

        # The second list contradicts the first, so only one more prompt is sent.
        for weights in (OTHER, small):
            between.models = listing(m=small, large=weights)
            post(proxy, hub, model="large")
    assert (between.prompts, len(proxy.verified)) == (2, 1)


def test_a_gateway_that_hides_the_weights_gets_the_advice_on_where_to_put_the_proxy(hub, proxied):
    with relay(hub, models=lambda _: b'{"data": [{"id": "m"}]}') as between, proxied(between.url) as proxy:
        assert "between that gateway and the hub" in post(proxy, hub).text


@pytest.mark.parametrize(
    ("text", "message"), [(f"={OTHER}", "lacks the model's name"), ("m=abc", "whole digest")]
)
def test_a_binding_that_lacks_a_part_is_refused(text, message, tmp_path):
    result = CliRunner().invoke(
        cli, ["connect", f"unix:{tmp_path}/hub", "--weights", text, "--home", str(tmp_path)]
    )
    assert isinstance(result.exception, InputError)
    assert message in str(result.exception)


def test_a_digest_that_is_bound_to_an_empty_name_is_refused():
    with pytest.raises(InputError, match="name is missing"):
        AllowedWeights.parse([f"={OTHER}"])
