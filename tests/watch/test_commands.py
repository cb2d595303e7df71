"""From a running hub to the verdict."""

import itertools
import json
from concurrent.futures import ThreadPoolExecutor

import pytest
from tests.estate import KEYS
from tests.watch.audited import audited
from tests.watch.models import write_model

from mythos.errors import FormatError, HubError, InputError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.note import decode64, encode64
from mythos.evidence.predicates import Audit, Incident, Unopened
from mythos.hub.http.audit import DOMAIN, PATH, SIGNATURE, AuditRequest
from mythos.hub.protocol.dialects import Dialect
from mythos.units import Instant


@pytest.fixture(autouse=True)
def repeatable(monkeypatch):
    """The same seed keys and receipt ids in every run."""
    numbers = itertools.count()
    monkeypatch.setattr(Dialect, "new_id", lambda dialect: f"{dialect.prefix}{next(numbers)}")
    for module in ("audit_folder", "watcher"):
        monkeypatch.setattr(f"mythos.watch.{module}.seed_key", lambda *_: bytes(32))


def engine_facts(hub, response):
    hub.settle()
    receipt = hub.client.get(f"/v1/receipts/{response.headers['x-mythos-receipt']}").json()
    return json.loads(decode64(receipt["openings"]["engine"]["data"]))


@pytest.mark.slow
def test_an_honest_hub_passes_whatever_is_asked(tiny):
    chats = [
        {},
        {"stream": True},
        {"n": 3},
        {"temperature": 0},
        {"max_tokens": 1},
        {"stop": ["e", "x", "ab"]},
        {"content": "<|end|> 日本語"},
        {"content": "x" * 225, "max_tokens": None},
        {"temperature": 2, "top_k": 0, "top_p": 1, "min_p": 0},
        {"top_p": 0},
        {"min_p": 1, "presence_penalty": 0},
        {"messages": [{"role": "user", "content": "Hi"}, {"role": "assistant", "content": "Well"}]},
        {"seed": 1, "n": 2},
        {"logprobs": True, "top_logprobs": 2, "logit_bias": {"0": -100}},  # an end at once has no scores
        {
            "presence_penalty": 1.5,
            "frequency_penalty": 0.3,
            "repetition_penalty": 1.2,
            "logit_bias": {"9": 3},
        },
        {"response_format": {"type": "json_object"}},
    ]
    others = [
        ("completions", {"prompt": ["a", "b"], "echo": True, "max_tokens": 9}),
        ("completions", {"prompt": [5, 6], "max_tokens": 9}),
        (
            "messages",
            {"messages": [{"role": "user", "content": "Hi"}], "system": "Be brief", "max_tokens": 9},
        ),
        ("responses", {"input": "Hi", "max_output_tokens": 16}),
    ]
    with audited(tiny, fewest_tokens=64) as hub, ThreadPoolExecutor(4) as pool:
        hub.run("seed")
        responses = list(pool.map(lambda more: hub.chat(**more), chats))
        responses += [
            hub.client.post(f"/v1/{path}", json=body | {"model": "smollm2"}) for path, body in others
        ]
        assert [one.status_code for one in responses] == [200] * 20
        assert hub.chat("x" * 300).status_code == 400
        again = hub.chat(seed=1, n=2)
        assert again.json()["choices"] == responses[12].json()["choices"]

        report = hub.verify()
        assert report["findings"] == []
        assert (report["answers"], report["rechecked"], report["largestMargin"]) == (22, 21, "0.0000")
        assert report["skipped"] == {"empty answer": 1}
        assert int(report["bits"]["logprobs-and-errors"]) > 0
        assert (
            len(engine_facts(hub, responses[0])["tokenIds"][0])
            == responses[0].json()["usage"]["completion_tokens"]
        )

        assert "No new answers" in hub.run("verify").stdout
        hub.chat(max_tokens=1)
        assert "only 1 tokens" in hub.verify()["findings"][0]["reason"]
        assert [(one.verdict, one.answers, one.rechecked, one.tokens) for one in hub.logged(Audit)] == [
            ("licensed-model", 22, 21, report["tokens"]),
            ("incomplete", 1, 1, 1),
        ]
        assert not hub.logged(Incident)
        leak = hub.run("leak").stdout
        assert leak.startswith("Audits cover")
        assert all(words in leak for words in ("in 22 answers", "too thin", "No practical egress limit"))


@pytest.mark.slow
def test_repeated_requests_differ_and_the_prompt_cache_stays_with_its_tenant(tiny):
    with audited(tiny) as hub:
        hub.run("seed")
        answers = [hub.chat().json() for _ in range(8)]
        assert len({one["choices"][0]["message"]["content"] for one in answers}) > 1
        assert answers[-1]["usage"]["prompt_tokens_details"]["cached_tokens"] > 0
        hub.client.headers["Authorization"] = f"Bearer {hub.store.add_key('other', 'use', Instant.now())}"
        assert "prompt_tokens_details" not in hub.chat().json()["usage"]
        assert hub.verify()["findings"] == []


@pytest.mark.slow
def test_a_client_that_leaves_and_embeddings_raise_no_alarm(tiny, tmp_path):
    from tests.hub.encoders import write_encoder
    from tests.waiting import wait_until

    from mythos.model.encoder import export_encoder

    export_encoder(write_encoder(tmp_path / "e"), tmp_path / "e.gguf", name="e", licence="apache-2.0")
    with audited(tiny, embeddings=tmp_path / "e.gguf") as hub:
        hub.run("seed")
        with hub.client.stream(
            "POST", "/v1/completions", json={"prompt": "a", "n": 16, "stream": True}
        ) as stream:
            next(stream.iter_lines())
        wait_until(lambda: hub.client.post("/v1/embeddings", json={"input": "a"}).status_code == 200)
        report = hub.verify()
        assert (report["findings"], report["skipped"]) == ([], {"embeddings": 1})
        assert int(report["bits"]["embeddings"]) > 0


@pytest.mark.slow
def test_an_answer_that_was_not_all_delivered_raises_no_alarm(tiny):
    from mythos.hub.protocol.errors import ApiError, Problem
    from mythos.hub.serving.accumulator import Accumulator

    add = Accumulator.add

    def add_and_fail(written, frame):
        events = add(written, frame)
        if len(written.choices) > 2:
            raise ApiError(Problem(429, "No more may leave.", "egress_limit"))
        return events

    with audited(tiny) as hub:
        hub.run("seed")
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Accumulator, "add", add_and_fail)
            for stream in (False, True):
                assert "egress_limit" in hub.chat(n=16, stream=stream).text
        assert hub.verify()["findings"] == []


@pytest.mark.slow
@pytest.mark.attack("host", "serves a cheaper model under the licensed name", "an audit finds it")
def test_an_audit_logs_an_incident_if_the_hub_serves_a_requantised_model(tiny, tmp_path):
    with audited(tiny, serves=write_model(tmp_path / "cheap.gguf", precision="q4_0")) as hub:
        hub.run("seed")
        hub.chat(n=16, max_tokens=100)
        result = hub.run("verify")
        assert (result.exit_code, result.stdout.splitlines()[0]) == (
            1,
            "The model or its settings were changed.",
        )
        assert [(one.kind, one.severity) for one in hub.logged(Incident)] == [("changed-model", "critical")]
        assert hub.run("verify").exit_code == 1, "asking again does not clear it"

        [number] = [one["number"] for one in json.loads(hub.run("incidents", "--json").stdout)["incidents"]]
        for message, more in {"needs a reason": [" "], "only the auditor": ["No", "--as", "host"]}.items():
            with pytest.raises(InputError, match=message):
                hub.run("withdraw", number, "--reason", *more)
        hub.run("withdraw", number, "--reason", "We gave it\nthis file.")
        assert (
            hub.logged(Incident)[-1].description == f"incident {number} is withdrawn: We gave it this file."
        )
        assert "US-CA" not in (listed := hub.run("incidents").stdout)
        assert "(withdrawn)" in listed
        assert hub.verify()["verdict"] == "incomplete", "it no longer accuses, and does not clear"
        with pytest.raises(InputError, match="already withdrawn"):
            hub.run("withdraw", number, "--reason", "Again")


@pytest.mark.slow
@pytest.mark.attack("host", "erases a transcript before the audit", "logged as an incident")
def test_an_audit_logs_an_incident_if_a_transcript_is_missing(tiny):
    with audited(tiny) as hub:
        hub.run("seed")
        hub.chat()
        hub.store.erase(Instant.now())
        assert hub.verify()["verdict"] == "missing-transcript"
        assert [(one.batch, one.receipt) for one in hub.logged(Unopened)] == [(1, "place 0")]
        assert [one.kind for one in hub.logged(Incident)] == ["missing-transcript"]


@pytest.mark.slow
def test_without_a_key_or_the_contract_a_hub_answers_but_does_not_pass(tiny):
    with audited(tiny, seeded=False) as hub:
        assert "no seed key" in engine_facts(hub, hub.chat(temperature=0))["sampler"]["note"]
        with pytest.raises(InputError, match="watch seed"):
            hub.verify()
        hub.run("seed")
        with pytest.raises(InputError, match="no answers"):
            hub.verify()
        assert "engine does not support" in engine_facts(hub, hub.chat(temperature=0))["sampler"]["note"]
        report = hub.verify("--since", "2000-01-01T00:00:00Z")
        assert (report["verdict"], report["skipped"]) == ("incomplete", {"before the first seed key": 1})


@pytest.mark.slow
def test_weights_that_round_by_batch_need_a_calibration(tmp_path):
    file = tmp_path / "calibration.json"
    with audited(write_model(tmp_path / "half.gguf", precision="f16")) as hub:
        hub.run("seed")
        tokens = hub.chat().json()["usage"]["completion_tokens"]
        with pytest.raises(InputError, match="cannot be checked exactly"):
            hub.verify()
        with pytest.raises(InputError, match="too few tokens"):
            hub.run("calibrate", "--out", file)
        while tokens < 1000:
            tokens += hub.chat(n=16).json()["usage"]["completion_tokens"]
        hub.run("calibrate", "--out", file)
        report = hub.verify("--calibration", file)
        assert (report["verdict"], report["mode"]) == ("licensed-model", "statistical")

        file.write_text(json.dumps(json.loads(file.read_text()) | {"weights": "sha256:" + "0" * 64}))
        with pytest.raises(InputError, match="other weights"):
            hub.verify("--calibration", file)
        with pytest.raises(FormatError, match="not a calibration"):
            hub.verify("--calibration", hub.original)
        with pytest.raises(InputError, match="no grant of these weights"):
            hub.verify("--original", write_model(tmp_path / "other.gguf", seed=1))


@pytest.mark.slow
def test_only_the_named_auditor_reads_transcripts(tiny):
    def post(signer="approver-a", name="host", age=0):
        body = canonical(AuditRequest(name, Instant.now().plus(-age), batch=1).to_dict())
        return hub.client.post(
            PATH, content=body, headers={SIGNATURE: encode64(KEYS[signer].sign(DOMAIN + body))}
        )

    with audited(tiny) as hub:
        hub.chat()
        hub.settle()
        assert post().status_code == 200
        assert b"request" not in post().content
        refused = [post("approver-b"), post(name="other"), post(age=3600), hub.client.post(PATH, json={})]
        assert [one.status_code for one in refused] == [403] * 4
    with audited(tiny, auditor=None, seeded=False) as hub:
        assert engine_facts(hub, hub.chat())["sampler"] is None
        with pytest.raises(HubError, match="--auditor"):
            hub.run("seed")
