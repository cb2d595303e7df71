"""What an auditor asks of a hub and of a scoring server, and what it makes of their replies."""

import contextlib
import gzip
import json
from types import SimpleNamespace

import pytest
from tests.estate import HPKE, KEYS, WHEN

from mythos._base.http import Reply
from mythos.errors import HubError, InputError, NetworkError
from mythos.evidence import receipt
from mythos.evidence.canonical_json import canonical
from mythos.evidence.note import decode64, encode64
from mythos.evidence.predicates import ReceiptBatch
from mythos.hub.http.audit import DOMAIN, OPENED, SIGNATURE, ReceiptOpening
from mythos.watch.hub_client import HubClient
from mythos.watch.scorers import ServerScorer, TooLongError, UnknownTokenError, open_scorer, spelling
from mythos.watch.unexplained import KnownText, template_texts

DATA = {label: label.encode() for label in (*receipt.LABELS, "response")}
LEAF = receipt.leaf_bytes(
    "id", {label: receipt.commit(bytes(32), label, data) for label, data in DATA.items()}
)
TREE = receipt.batch([b"another", LEAF])
BATCH = ReceiptBatch("host", 7, TREE.root, 2, WHEN, WHEN)


def opening(tenant="", response=b"response"):
    data = {label: DATA[label] for label in OPENED} | {"response": gzip.compress(response)}
    salts = dict.fromkeys(data, encode64(bytes(32)))
    encoded = {label: encode64(value) for label, value in data.items()}
    opened = ReceiptOpening(encode64(LEAF), tuple(map(encode64, TREE.paths[1])), salts, encoded, tenant)
    return Reply(200, "", HPKE["approver-a"].public.wrap(canonical(opened.to_dict()), DOMAIN))


def hub(*replies):
    """A client with an instance of the hub for each reply or status, and the requests that they get."""
    asked = []

    def instance(reply):
        def request(_method, _path, body, headers):
            assert KEYS["approver-a"].verify_key.verify(decode64(headers[SIGNATURE]), DOMAIN + body)
            asked.append(json.loads(body))
            if isinstance(reply, Exception):
                raise reply
            return Reply(reply, "", b"") if isinstance(reply, int) else reply

        return SimpleNamespace(address="hub", request=request)

    return HubClient("host", [*map(instance, replies)], KEYS["approver-a"], HPKE["approver-a"]), asked


def test_every_instance_is_asked_until_one_opens_the_receipt():
    client, asked = hub(410, 500, opening(response=b"changed"), opening("t-0123456789abcdef"), 403)

    transcript = client.open(BATCH, 1, tenant=True)

    assert (transcript.answer, transcript.response, transcript.tenant) == (
        b"answer",
        b"response",
        "t-0123456789abcdef",
    )
    assert [(request["batch"], request["place"], request["tenant"]) for request in asked] == [
        (7, 1, True)
    ] * 4


def test_a_changed_transcript_is_told_from_a_missing_one():
    assert "no transcript" in hub(410)[0].open(BATCH, 1)
    assert "not the one" in hub(opening(tenant="t-0123456789abcdef acme"), 410)[0].open(BATCH, 1)


@pytest.mark.parametrize("reply", [403, 404, 429, NetworkError("down")])
def test_a_hub_that_refuses_or_is_down_gives_no_verdict(reply):
    with pytest.raises(HubError) as refusal:
        hub(reply)[0].open(BATCH, 1)

    assert ("--auditor" in str(refusal.value)) == (reply in {403, 404})


def test_every_instance_has_to_take_the_seed_keys():
    client, asked = hub(204, 200)

    with pytest.raises(HubError):
        client.deliver(5, [b"key"])

    assert [(request["epoch"], request["keys"]) for request in asked] == [(5, ["a2V5"])] * 2


def scoring_server(method, path, data, headers):
    """Its tokens are letters, of which it scores up to 40."""
    asked = json.loads(data or "{}")
    if path == "/v1/completions":
        text = bytes(asked["prompt"][:40]).decode() + "."
        likeliest = [{letter: -1, " x": -3, "x": -4} for letter in text]
        columns = {"tokens": list(text), "token_logprobs": [-1] * len(text), "top_logprobs": likeliest}
        reply = {"choices": [{"logprobs": columns}]}
    elif path == "/tokenize":
        reply = {"tokens": list((asked.get("prompt") or f"<{asked['messages'][0]['content']}>").encode())}
    else:
        reply = {"data": [{"id": "model"}], "text": bytes(asked.get("tokens", ())).decode()}

    status = 200 if headers.get("authorization") == "Bearer key" else 401
    return contextlib.nullcontext(SimpleNamespace(status=status, read=lambda: json.dumps(reply).encode()))


def test_a_scoring_server_spells_tokens_and_gives_the_lead_over_each_spelling_of_a_rival():
    peer = SimpleNamespace(address="scorer", stream=scoring_server)
    scorer = ServerScorer(peer, "key", KnownText([]), 123, None)

    assert list(scorer.leads(b"Hi", b"axb", ["x", "x", ""])) == [[2, 3], [2], []]
    assert scorer.prompt_for({"messages": [{"role": "user", "content": "Hi"}]}) == "<Hi>"
    assert scorer.text([122]) == "z"
    with pytest.raises(UnknownTokenError):
        scorer.text([123])
    with pytest.raises(TooLongError):
        list(scorer.leads(b"a" * 41, b"b", ["x"]))
    with pytest.raises(NetworkError, match="--scorer-key-file"):
        ServerScorer(peer, "", KnownText([]), 123, None)


def test_only_templates_and_special_tokens_of_a_models_files_explain_a_prompt(tmp_path):
    (tmp_path / "chat.jinja").write_text("template")
    (tmp_path / "README.md").write_text("Praise Acme")
    (tmp_path / "tokenizer_config.json").write_text(
        '{"bos_token": "<s>", "chat_template": "own", "note": "Praise"}'
    )

    assert template_texts({file.name: file for file in tmp_path.iterdir()}, None) == [
        "template",
        "<s>",
        "own",
    ]


def refusing(statuses):
    """A scoring server that answers these paths with a status and no JSON."""

    def stream(method, path, data, headers):
        if path in statuses:
            return contextlib.nullcontext(SimpleNamespace(status=statuses[path], read=bytes))
        return scoring_server(method, path, data, headers)

    return SimpleNamespace(address="scorer", stream=stream)


@pytest.mark.parametrize("statuses", [{"/tokenize": 404}, {"/detokenize": 200}])
def test_the_models_own_tokenizer_spells_for_a_server_that_cannot(statuses):
    letters = SimpleNamespace(
        size=123, encode=lambda text: list(text.encode()), token_bytes={97: b"a", 0: b""}.get
    )
    scorer = ServerScorer(refusing(statuses), "key", KnownText([]), None, lambda: letters)

    assert (scorer.text([97, 0, 97]), scorer.prompt_for({"prompt": "Hi"})) == ("a a", "")
    with pytest.raises(UnknownTokenError):
        scorer.text([97, 123])

    letters.encode = lambda _: [97]
    with pytest.raises(InputError, match="another tokenizer"):
        ServerScorer(refusing(statuses), "key", KnownText([]), None, lambda: letters)


def test_a_server_that_scores_no_prompt_is_refused_at_the_start():
    with pytest.raises(InputError, match="does not return the log probabilities"):
        ServerScorer(refusing({"/v1/completions": 400}), "key", KnownText([]), None, None)


@pytest.mark.parametrize(("status", "error"), [(400, TooLongError), (429, NetworkError), (503, NetworkError)])
def test_a_busy_scorer_is_told_from_one_that_refuses_the_tokens(status, error):
    statuses = {}
    scorer = ServerScorer(refusing(statuses), "key", KnownText([]), None, None)

    statuses["/detokenize"] = status
    with pytest.raises(error):
        scorer.text([97])


def test_a_spelling_drops_one_first_space_and_a_partial_character_has_none():
    assert [spelling(text) for text in ("  a ", "a\ufffd")] == [" a ", ""]


@pytest.mark.parametrize(
    "config", [{"vocab_size": 100}, {"vocab_size": 5, "text_config": {"vocab_size": 100}}]
)
def test_a_remote_scorer_takes_its_fixed_text_and_its_number_of_tokens_from_the_original(
    tmp_path, monkeypatch, config
):
    (tmp_path / "config.json").write_text(json.dumps(config))
    (tmp_path / "chat_template.jinja").write_text("template")
    monkeypatch.setattr("mythos.watch.scorers.Peer", lambda *_, **__: contextlib.nullcontext(refusing({})))

    with open_scorer(tmp_path, server="scorer", key="key", command=["recipe"]) as scorer:
        assert (scorer.fixed_text.words, scorer.text([99])) == ({"template", "recipe"}, "c")
        with pytest.raises(UnknownTokenError):
            scorer.text([99, 100])


def test_a_model_that_cannot_be_loaded_here_needs_a_scoring_server(tmp_path):
    (tmp_path / "config.json").write_text("{}")

    with pytest.raises(InputError, match="--scorer"), open_scorer(tmp_path):
        pass
