"""Sign and log a directive, for `mythos directive issue` and `mythos directive serve --sign`."""

from __future__ import annotations

import base64
from typing import Any, Final

from mythos.cli._output import say
from mythos.cli.access import fetch_ledger
from mythos.cli.directive.service import ask_service
from mythos.errors import AccessError, InputError
from mythos.home.layout import Home
from mythos.home.party import act_once

_MAX_INLINE_BYTES: Final = (
    40_000  # the largest document, in bytes, that fits a log entry after two rounds of base64
)


def issue_directive(
    home: Home,
    party: str,
    log: str | None,
    data: bytes,
    *,
    where: str,
    name: str | None = None,
    entities: bytes = b"",
    unmatched: bool = False,
) -> dict[str, Any]:
    """Sign a directive and append it to the log, where every hub picks it up.

    Args:
        home: the home with the signing key and the log.
        party: the signing party.
        log: the log's address, or None for the home's own.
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
    from mythos._base.files import private_folder, read_private, write_private
    from mythos.access.directive import Directive
    from mythos.access.people import read_entities
    from mythos.access.preview import examine
    from mythos.evidence.note import SigningKey
    from mythos.evidence.predicates import Directive as Act
    from mythos.evidence.statement import Envelope, Subject
    from mythos.units import Instant

    path = home.key(party, name)
    if not path.exists():
        raise InputError(f"no key {path}", advice=f"Make it: mythos keys new --as {party}")
    draft = Directive.parse(data, where=where)
    ledger, now = fetch_ledger(home, log), Instant.now()
    names = ledger.lineage_at(ledger.size)
    findings = examine(draft, ledger.held.law, read_entities(entities), names, now, unmatched=unmatched)
    for finding in findings:
        say(f"{finding.level}: {finding.message}")
    if errors := [finding.message for finding in findings if finding.level == "error"]:
        raise AccessError("the directive was not issued", found="; ".join(errors)[:500])
    ledger.held.law.plus(ledger.size, draft)
    inline = draft.text != "confidential" and len(data) <= _MAX_INLINE_BYTES
    if not inline:
        document_path = private_folder(home.party("owner") / "directives") / f"{draft.digest.hex}.yaml"
        write_private(document_path, data)
    document = base64.b64encode(data).decode() if inline else None

    def make() -> bytes:
        act = Act(draft.id, draft.authority, document, now).statement(Subject(draft.id, draft.digest))
        return Envelope.sign(act, SigningKey.parse(read_private(path).decode())).to_bytes()

    appended = act_once(home, party, log, f"directive:{draft.digest}", make)
    ask_service(home, "POST", "/v1/read")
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
