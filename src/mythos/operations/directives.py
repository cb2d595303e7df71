"""Preview, issue and follow directives: signed orders about who may use a model."""

from __future__ import annotations

import base64
import logging
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from mythos._base import strict_json
from mythos._base.files import private_folder, write_atomic, write_private
from mythos._base.http import Peer
from mythos._base.tls import PARTIES
from mythos.access import ledger as ledgers
from mythos.access import preview as previews
from mythos.access.directive import Directive
from mythos.access.directives import file_name, read_folder
from mythos.access.lineage import read_lineage
from mythos.access.people import json_lines, read_entities, read_persons
from mythos.errors import AccessError, InputError, NetworkError
from mythos.evidence.predicates import Directive as Act
from mythos.evidence.statement import Envelope, Subject
from mythos.evidence.stores import read_key
from mythos.home.layout import Home
from mythos.home.party import Party, act_once
from mythos.home.peers import find_peers
from mythos.home.processes import is_locked
from mythos.home.services import last_starts, lock_of
from mythos.operations.access import fetch_ledger, load_entities
from mythos.units import Instant

_LOG: Final = logging.getLogger(__name__)
_MAX_INLINE_BYTES: Final = 40_000
"""The largest document that fits a log entry after two rounds of base64."""


def preview(
    home: Home,
    log: str | None,
    file: Path,
    *,
    now: Instant,
    persons: Path | None = None,
    entities: Path | None = None,
    directives: Path | None = None,
    lineage: Path | None = None,
    sessions: Path | None = None,
    models: Sequence[str] = (),
    unmatched: bool = False,
    named: int = 0,
) -> dict[str, Any]:
    """Find whom a draft would refuse or allow, together with the directives in the log or in a folder."""
    draft = Directive.parse(file.read_bytes(), where=str(file))
    known = load_entities(entities)
    if directives:
        law = read_folder(directives)[0]
        names = read_lineage(lineage.read_bytes() if lineage else b"{}")
    else:
        ledger = fetch_ledger(home, log)
        law = ledger.held.law
        names = read_lineage(lineage.read_bytes()) if lineage else ledger.lineage_at(ledger.size)
    open_sessions = Counter(
        (str(line.get("person")), str(line.get("model")))
        for line, _ in json_lines(sessions.read_bytes() if sessions else b"", where=str(sessions))
    )
    people = read_persons(persons.read_bytes() if persons else b"", where=str(persons))
    findings = (
        previews.examine(draft, law, known, names, now, unmatched=unmatched)
        if names.names
        else previews.lint(draft, law, known, now, unmatched=unmatched)
    )
    document = previews.preview(
        draft, law, people, known, names, now, models=models, sessions=open_sessions, named=named
    )
    return document | {"findings": [finding.to_dict() for finding in findings]}


def issue(
    party: Party,
    data: bytes,
    *,
    where: str,
    name: str | None = None,
    entities: bytes = b"",
    unmatched: bool = False,
) -> dict[str, Any]:
    """Sign a directive and append it to the log, where every hub picks it up.

    Args:
        party: who signs.
        data: the directive, as YAML.
        where: the directive's name in error messages.
        name: which of the party's keys. Default: the party's own.
        entities: JSONL of the entities that its lists refer to.
        unmatched: allow list IDs that are missing from `entities`.

    Raises:
        AccessError: the directive is invalid, contradicts the log or has linter errors, and was not signed;
            or it was logged but is void because another directive came first.
        InputError: the party has no such key.
    """
    home = party.home
    log = party.log
    path = home.key(party.name, name)
    if not path.exists():
        raise InputError(f"no key {path}", advice=f"Make it: mythos keys new --as {party.name}")
    draft = Directive.parse(data, where=where)
    ledger = fetch_ledger(home, log)
    now = Instant.now()
    names = ledger.lineage_at(ledger.size)
    findings = previews.examine(
        draft, ledger.held.law, read_entities(entities), names, now, unmatched=unmatched
    )
    for finding in findings:
        _LOG.warning("%s: %s", finding.level, finding.message)
    if errors := [finding.message for finding in findings if finding.level == "error"]:
        raise AccessError("the directive was not issued", found="; ".join(errors)[:500])
    ledger.held.law.plus(ledger.size, draft)
    inline = draft.text != "confidential" and len(data) <= _MAX_INLINE_BYTES
    if not inline:
        document_path = private_folder(home.party("owner") / "directives") / f"{draft.digest.hex}.yaml"
        write_private(document_path, data)
    document = base64.b64encode(data).decode() if inline else None

    signer = read_key(path)

    def make() -> bytes:
        act = Act(draft.id, draft.authority, document, now).statement(Subject(draft.id, draft.digest))
        return Envelope.sign(act, signer).to_bytes()

    appended = act_once(home, party.name, log, f"directive:{draft.digest}", make, signer=signer)
    _ask_service(home, "POST", "/v1/read")
    void = dict(fetch_ledger(home, log).held.void)
    if appended.index in void:
        raise AccessError(
            "the directive is void, because a conflicting one was logged first", found=void[appended.index]
        )
    return {
        "id": draft.id,
        "index": appended.index,
        "digest": str(draft.digest),
        "effective": str(draft.effective),
    }


def status(home: Home, log: str | None, directive: str) -> dict[str, Any]:
    """Find which hubs have acknowledged a directive: from the directive service, or else from the log."""
    document = _ask_service(home, "GET", f"/v1/status/{quote(directive, safe='')}")
    if document is None:
        document = ledgers.status(fetch_ledger(home, log), directive, Instant.now())
    if document is None:
        raise AccessError(
            f"the log has no directive {directive!r}", advice="Issue it: mythos directive issue"
        )
    return document


def pull(home: Home, log: str | None, out: Path) -> dict[str, Any]:
    """Write all directives of the log to a folder."""
    held = fetch_ledger(home, log).held
    out.mkdir(parents=True, exist_ok=True)
    for index, known in held.law.known.items():
        write_atomic(out / file_name(index, known), known.document)
    return {"directives": len(held.law), "size": held.size, "path": str(out)}


def _service_address(home: Home) -> str:
    """Return the address of the home's directive service, with the host that its certificate names."""
    start = last_starts(home).get("directives")
    if start is None or not is_locked(lock_of(home, "directives")):
        return home.address("directives")

    host = next((service.host for service in find_peers(home).own), "127.0.0.1")
    return start.address.replace("//0.0.0.0:", f"//{host}:")


def _ask_service(home: Home, method: str, path: str) -> dict[str, Any] | None:
    """Query the home's directive service. Return None if it is not running or has no answer."""
    with Peer(_service_address(home), timeout=10, tls=PARTIES) as peer:
        try:
            reply = peer.request(method, path)
        except NetworkError:
            return None
    document: dict[str, Any] | None = strict_json.loads(reply.body) if reply.status == 200 else None
    return document
