"""The four ways to check an exchange, and receipts of a hub that signs whatever a test wants."""

import base64
import json
import subprocess
from dataclasses import asdict, dataclass, replace
from pathlib import Path

from click.testing import CliRunner
from tests.estate import KEYS, WHEN, WITNESSES, first_entry, signed, trust_root
from tests.evidence import samples
from tests.hub.operated import program

from mythos.cli import cli
from mythos.client import verify_answer
from mythos.client.exchange import Observation
from mythos.client.verdicts import prove
from mythos.errors import EvidenceError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.estate import policy_text
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.policy import Policy
from mythos.evidence.predicates import ReceiptBatch
from mythos.evidence.prover import Tree
from mythos.evidence.receipt import Logged, Opening, assemble, batch, leaf_bytes
from mythos.evidence.statement import Subject, commit
from mythos.units import Digest

VECTORS = Path(__file__).parents[1] / "vectors/exchanges.json"


def _root_in_japan():
    root = trust_root(hpke=False)
    host = KEYS["host"].id
    keys = root.keys | {host: replace(root.keys[host], country="JP")}
    witnessing = {witness.id: witness.name for witness in WITNESSES}
    return replace(root, keys=keys, notice_seconds=86_400, witness_organisations=witnessing)


ROOT = _root_in_japan()
FIRST = first_entry(ROOT)
POLICY = policy_text(ROOT)


@dataclass(frozen=True)
class Answered:
    """All that a hub commits to for one answer. `facts` are the other parts of its receipt, by label."""

    id: str
    request: bytes
    response: bytes | None
    answer: bytes
    facts: dict
    model: str = "m"
    weights: str = str(Digest.of(b"weights"))

    @classmethod
    def of(cls, hub, reply):
        """Read a reply's transcript from a hub of `tests.hub.relayed`."""
        name = reply.headers["x-mythos-receipt"]
        transcript = hub.parts.receipts._vault.unlock(name, hub.store.receipt(name).transcript)
        answer = base64.b64decode(transcript["answer"])
        model = transcript["model"], transcript["weights"]
        return cls(name, reply.request.content, reply.content, answer, transcript["facts"], *model)

    def stating(self, label, **changes):
        return replace(self, facts=self.facts | {label: self.facts[label] | changes})

    def receipt(self, *, opens=True, roots=(FIRST,), witnesses=WITNESSES, signer="host"):
        """Log the answer after the trust `roots`. With `opens`, the receipt is as from `?answer=true`."""
        data = {label: canonical(fact) for label, fact in self.facts.items()}
        data |= {"request": self.request, "answer": self.answer, "weights": self.weights.encode()}
        if self.response is not None:
            data["response"] = self.response
        hidden = {"request"} if opens else {"request", "answer", "response"}

        salts = {label: samples.salt(label) for label in data}
        leaf = leaf_bytes(self.id, {label: commit(salts[label], label, data[label]) for label in data})
        leaves = batch([b"another answer", leaf, b"a third answer"])
        statement = ReceiptBatch("hub", 0, leaves.root, 3, WHEN, WHEN)
        entries = [*roots, signed(statement, Subject(self.model, Digest.parse(self.weights)), by=[signer])]

        tree = Tree(map(leaf_hash, entries))
        logged = [
            Logged(entry, index, tree.inclusion(index, tree.size)) for index, entry in enumerate(entries)
        ]
        return assemble(
            leaf,
            leaves.paths[1],
            place=1,
            count=3,
            batch_entry=logged[-1],
            trust=logged[:-1],
            checkpoint=str(samples.head(entries, seconds=WHEN.micros // 10**6, witnesses=witnesses)),
            openings={
                label: Opening(salts[label], None if label in hidden else data[label]) for label in data
            },
        )


@dataclass(frozen=True)
class Case:
    """What a client has seen, with the receipt and its policy."""

    observed: Observation
    receipt: bytes
    policy: str = POLICY


def _verdict(check):
    try:
        proof = check()
    except EvidenceError as error:
        return {"verdict": error.code}

    facts = {"ending": proof.ending, "answer": proof.answer.decode(), "country": proof.country}
    return {"verdict": "verified", "notCompared": list(proof.not_compared), **facts}


def by_connect(case):
    """The verdict of the code that `mythos connect` runs, which is given all that the case knows."""
    return _verdict(lambda: prove(case.observed, case.receipt, Policy.parse(case.policy)))


def by_verify_answer(case):
    names = ("request", "response", "weights", "countries", "sent")
    arguments = {name: getattr(case.observed, name) for name in names}
    return _verdict(lambda: verify_answer(case.receipt, case.policy.encode(), **arguments))


def by_command(case, words, folder):
    """The verdict of `mythos verify --request --answer`."""
    files = {"receipt": case.receipt, "--request": case.observed.request, "--answer": words}
    arguments = []
    for name, data in (files | {"--policy": case.policy.encode()}).items():
        file = folder / name.lstrip("-")
        file.write_bytes(data)
        arguments += [name, str(file)] if name.startswith("-") else [str(file)]

    report = json.loads(CliRunner().invoke(cli, ["verify", *arguments, "--json"]).stdout)
    if not report["verified"]:
        return {"verdict": report["problems"][0]["code"]}
    return {"verdict": "verified", "ending": report["ending"], "notCompared": report["notCompared"]}


def by_javascript(cases, *, reasons=False):
    """The verdicts of the JavaScript checker, in one run of Node."""
    numbers = {}
    exchanges = []
    for case in cases:
        observed = {name: value for name, value in asdict(case.observed).items() if value is not None}
        observed |= {name: observed[name].decode() for name in observed.keys() & {"request", "words"}}
        if "response" in observed:
            observed["response"] = base64.b64encode(observed["response"]).decode()
        number = numbers.setdefault(case.receipt, len(numbers))
        exchanges.append(observed | {"receipt": number, "policy": case.policy})

    given = json.dumps({"receipts": [receipt.decode() for receipt in numbers], "exchanges": exchanges})
    command = [program("node"), Path(__file__).with_name("verify_all.mjs")]
    verdicts = json.loads(
        subprocess.run(command, input=given.encode(), stdout=subprocess.PIPE, check=True).stdout
    )
    for verdict in verdicts if not reasons else ():
        verdict.pop("reason", None)
    return verdicts
