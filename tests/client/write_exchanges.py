"""Write tests/vectors/exchanges.json: `python -m tests.client.write_exchanges`.

The responses are those of a real hub. Each verdict is stated here, and none is recorded from a checker.
"""

import json
import tempfile
from dataclasses import replace
from pathlib import Path

from tests.client import lies
from tests.client.checkers import POLICY, VECTORS, Answered
from tests.client.relay import HI, REQUESTS, agent, request_for
from tests.estate import WITNESSES
from tests.hub.operated import USAGE, delta
from tests.hub.relayed import relayed

from mythos.units import Digest, Instant

CHAT = "/v1/chat/completions"
OTHER = str(Digest.of(b"other weights"))


def saying(finish="stop"):
    ending = [delta(finish), USAGE] if finish else []
    return lambda _: [delta(content=lies.WORDS.decode()), *ending]


class Vectors:
    def __init__(self):
        self.receipts = {}
        self.exchanges = []

    def add(self, name, answered, verdict, *, receipt=None, ending="stop", not_compared=(), **seen):
        """Add an exchange in which the client saw what the hub committed to, except for `seen`."""
        receipt = json.loads(receipt or answered.receipt())
        key = next((key for key, known in self.receipts.items() if known == receipt), name)
        self.receipts[key] = receipt

        exchange = {
            "name": name,
            "receipt": key,
            "request": answered.request,
            "response": answered.response,
            "ended": "complete",
            "sent": Instant.parse(answered.facts["clocks"]["began"]).micros // 10**6,
            "weights": [answered.weights],
            "countries": ["JP"],
        }
        exchange = {name: value for name, value in (exchange | seen).items() if value is not None}
        exchange = {
            name: value.decode() if isinstance(value, bytes) else value for name, value in exchange.items()
        }
        exchange["verdict"] = verdict
        if verdict == "verified":
            exchange |= {"ending": ending, "notCompared": list(not_compared)}
        self.exchanges.append(exchange)


def add_endings(add, ask, stream):
    for path in REQUESTS:
        for streams in (False, True):
            add(
                f"tool calls at {path}, stream {streams}",
                ask(path, request_for(path, stream=streams), agent),
                "verified",
            )
    add("a text completion", ask("/v1/completions", {"prompt": [1, 2]}, saying()), "verified")
    add("out of tokens", ask(CHAT, {"messages": HI}, saying("length")), "verified", ending="length")
    failed = ask(CHAT, {"messages": HI, "stream": True}, saying(None))
    add("the engine failed", failed, "verified", ending="upstream_failed")

    beginning = stream.response[: stream.response.index(b"\n\n", stream.response.index(lies.WORDS)) + 2]
    add("cut after the hub had finished", stream, "unproven", response=beginning, ended="broken")
    left = replace(stream, response=beginning).stating("engine", finish="client_left")
    add("the client left", left, "verified", ending="client_left", ended="cancelled")
    add("a relay left and ended properly", left, "unproven")
    add("a relay left and broke off", left, "unproven", ended="broken")
    add("nobody knows who left", left, "unproven", ended=None)
    add(
        "only the words of an answer that was left",
        left,
        "unproven",
        response=None,
        words=lies.WORDS,
        ended=None,
    )
    lost = replace(stream, response=None, answer=b"").stating("engine", finish="lost")
    add("the hub was killed", lost, "unproven", response=beginning, ended="broken")


def add_relays(add, stream):
    sent = stream.response
    changed = sent.replace(lies.WORDS, lies.OTHER)
    add(
        "comments and line ends", stream, "verified", response=(b": hello\n\n" + sent).replace(b"\n", b"\r\n")
    )
    add("another question", stream, "other_request", request=stream.request.replace(b"Kyoto", b"Oslo"))
    add("other words", stream, "other_answer", response=changed)
    add("other words, then cut", stream, "other_answer", response=changed[:-40], ended="broken")
    add("another role", stream, "other_answer", response=sent.replace(b"assistant", b"system"))
    add("rewritten by a gateway", stream, "unproven", response=sent.replace(b'":', b'": '))
    add("an empty response", stream, "unproven", response=b"")
    add(
        "replayed",
        stream,
        "unproven",
        sent=Instant.parse(stream.facts["clocks"]["began"]).micros // 10**6 + 601,
    )

    unopened = stream.receipt(opens=False)
    add("without the hub's copy", stream, "verified", receipt=unopened)
    add("other words, without the hub's copy", stream, "other_answer", receipt=unopened, response=changed)
    add(
        "cut, without the hub's copy",
        stream,
        "unproven",
        receipt=unopened,
        response=sent[:-40],
        ended="broken",
    )


def add_demands(add, stream):
    own = stream.weights
    add("another country", stream, "other_country", countries=["DE"])
    add("other weights", stream, "other_model", weights=[OTHER])
    add("two bare digests", stream, "verified", weights=[OTHER, own])
    add("a name with its weights", stream, "verified", weights=[f"m={own}", f"large={OTHER}"])
    add("a name with two versions", stream, "verified", weights=[f"m={OTHER}", f"m={own}"])
    add("the weights of another name", stream, "other_model", weights=[f"m={OTHER}", f"small={own}"])
    add("a bare digest under a bound name", stream, "other_model", weights=[f"m={OTHER}", own])
    add("a name that is not bound", stream, "other_model", weights=[f"small={own}"])

    by_digest = replace(stream, request=stream.request.replace(b'"m"', f'"{OTHER}"'.encode()))
    add("asked for by another digest", by_digest, "other_model", weights=[OTHER, own])
    add("asked for by another name", by_digest, "other_model", weights=[])

    nothing = {"weights": [], "countries": [], "sent": None, "ended": None}
    add("no demands", stream, "verified", not_compared=["time", "weights", "country"], **nothing)
    add("only the words", stream, "verified", not_compared=["response"], response=None, words=lies.WORDS)
    add("only other words", stream, "other_answer", response=None, words=lies.OTHER)
    add(
        "only the receipt",
        stream,
        "verified",
        not_compared=["request", "response", "words"],
        request=None,
        response=None,
    )


def add_hubs(add, stream):
    changed = replace(stream, response=stream.response.replace(lies.WORDS, lies.OTHER))
    twice = stream.response.replace(
        b'"content":"%b"' % lies.WORDS, b'"content":"%b","content":"%b"' % (lies.WORDS, lies.OTHER)
    )
    add("the hub commits to other words", changed, "unproven")
    add("the hub repeats a key", replace(stream, response=twice), "unproven")
    add(
        "the hub adds an error to other words",
        replace(changed, response=lies.with_error(changed.response)),
        "unproven",
    )
    add("the hub states another ending", stream.stating("engine", finish="length"), "unproven")
    hiding, sent = lies.hidden_in_keep_alive(stream)
    add("the hub calls words a keep-alive", hiding, "other_answer", response=sent)

    older = replace(stream, response=None).stating("hub", response=None)
    add("a hub before 0.5.0", older, "verified", not_compared=["response"], response=stream.response)
    add("other words from a hub before 0.5.0", older, "other_answer", response=changed.response)

    add("too few witnesses", stream, "quorum", receipt=stream.receipt(witnesses=WITNESSES[:1]))
    add(
        "signed by a key that is no hub's", stream, "not_trusted", receipt=stream.receipt(signer="approver-b")
    )
    add(
        "another leaf",
        stream,
        "not_included",
        receipt=stream.receipt().replace(stream.id.encode(), b"chatcmpl-0"),
    )


def main():
    vectors = Vectors()
    with tempfile.TemporaryDirectory() as folder, relayed(Path(folder)) as hub:

        def ask(path, body, script):
            return Answered.of(hub, hub.post(path, body, script)).stating("hub", relayed=False)

        stream = ask(CHAT, {"messages": HI, "stream": True}, saying())
        add_endings(vectors.add, ask, stream)
        for add_cases in (add_relays, add_demands, add_hubs):
            add_cases(vectors.add, stream)

    exchanges = ",\n".join(map(json.dumps, vectors.exchanges))
    receipts = ",\n".join(
        f"{json.dumps(name)}: {json.dumps(value)}" for name, value in vectors.receipts.items()
    )
    policy = json.dumps(POLICY)
    VECTORS.write_text(
        f'{{"policy": {policy},\n"exchanges": [\n{exchanges}\n],\n"receipts": {{\n{receipts}\n}}}}\n'
    )


if __name__ == "__main__":
    main()
