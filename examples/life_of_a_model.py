"""A model is sealed, requested, approved by two organisations, granted and revoked, all from Python.

    python examples/life_of_a_model.py my-model.gguf    # without a file: SmolLM2-135M-Instruct, fetched once

Here the parties share a temporary home, and their services run in threads. No engine is started.
"""

import sys
import tempfile
import threading
from importlib.resources import files
from pathlib import Path

from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.operations import grants, keys, log_service, regimes, revocation, sealing, trust, witness_service
from mythos.regimes import shipped
from mythos.services import serve
from mythos.units import Instant
from mythos.weights import resolve

home = Home(Path(tempfile.mkdtemp(prefix="life-")))
owner, host, witness = (Party(home, name) for name in ("owner", "host", "witness"))
approvers = [Party(home, "approver-a"), Party(home, "approver-b")]
for party in (owner, host, witness, *approvers):
    keys.new(party, hpke=party in approvers, recovery=party != owner)
keys.new(owner, "root")
keys.new(owner, "log")
trust.init(home, organisations={"approver-a": "Developer", "approver-b": "Ministry"})

log = log_service.log_service(owner, log_service.open_log(owner), [home.address("witness")])
for name, app in {"witness": witness_service.witness(home, witness.name), "log": log}.items():
    threading.Thread(target=serve, args=(app, home.address(name)), daemon=True).start()
trust.publish(owner)  # waits until the log listens

model, folder = resolve(sys.argv[1] if len(sys.argv) > 1 else "smollm2", home.cache), home.path / "sealed"
sealed = sealing.seal(owner, model, folder, name="my-model")
question = regimes.read_question(Path(str(files("mythos.cli") / "presets" / "smollm2.yaml")))
finding = regimes.answer(question, Instant.now().datetime.date(), shipped())
law = regimes.append(owner, question, finding, sealed.subject)

request = home.path / "request.json"
terms = grants.Terms(weights="my-model", name="my-model", sealed=folder, hub="host", determination=law.index)
grants.request(owner, terms, request)
for approver in approvers:
    review = grants.review(approver, request)
    print(f"{approver.name} reads: {dict(review.shown)['law'].splitlines()[0]}")
    grants.approve(approver, review)
grant = grants.issue(owner, request, shares=home.path / "shares").grant
print(grants.list_grants(owner)[0].to_dict()["state"], "until", grant.not_after)

revocation.revoke(approvers[1], "my-model", "licence withdrawn")
print(grants.list_grants(owner)[0].to_dict()["reason"])
