"""A compliance officer's operations: sign the decision on a screening case, and apply an ownership rule."""

from __future__ import annotations

import base64
import logging
from collections.abc import Iterable, Iterator
from datetime import datetime
from pathlib import Path
from typing import Final

from mythos._base import strict_json
from mythos.access.people import json_lines
from mythos.access.screening.cases import check_disposition
from mythos.access.screening.ownership import OwnershipResult, reach, rules, stake
from mythos.errors import AccessError, InputError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.client import Appended
from mythos.evidence.predicates import ScreeningDisposition
from mythos.evidence.statement import Statement, Subject, commit
from mythos.home.party import Party, acts_of
from mythos.units import Digest, Instant

_LOG: Final = logging.getLogger(__name__)


def dispose(officer: Party, case: Path, disposition: str) -> Appended:
    """Sign an officer's disposition of a case and append it to the log."""
    word = check_disposition(disposition)
    digest, listed = case_digests(case)

    def statement() -> Statement:
        act = ScreeningDisposition(
            case=digest,
            disposition=word,
            officer=str(officer.key.verify_key),
            list_digest=listed,
            decided_at=Instant.now(),
        )
        return act.statement(Subject("screening-case", digest))

    # After a different decision, an earlier one is a new action and not a repetition.
    action = f"screening:{digest}:{word}"
    differing = sum(earlier != word for earlier in _dispositions(officer, digest))
    return officer.act(f"{action}:{differing}" if differing else action, statement)


def _dispositions(officer: Party, case: Digest) -> Iterator[object]:
    """Yield the dispositions of a case that the log holds."""
    for envelope in acts_of(officer.home, officer.log):
        statement = envelope.statement()
        if statement.act == ScreeningDisposition.NAME and statement.predicate.get("case") == str(case):
            yield statement.predicate.get("disposition")


def case_digests(path: Path) -> tuple[Digest, Digest]:
    """Return a case file's commitment and the digest of the list it was screened against."""
    try:
        document = strict_json.loads(path.read_bytes())
        salt = base64.b64decode(document["salt"], validate=True)
        case = document["case"]
        return Digest(commit(salt, "screening-case", canonical(case))), Digest.parse(case["list"])
    except (ValueError, KeyError, TypeError) as error:
        raise InputError(
            f"{path} is not a case file", advice="Give a file that `mythos access screen --cases` wrote."
        ) from error


def ownership(entity: str, stakes: Path, listed: Iterable[str], *, rule: str, day: str) -> OwnershipResult:
    """Find whether an entity is restricted on a day because sanctioned (listed) parties own enough of it."""
    if rule not in rules():
        raise AccessError("unknown ownership rule", expected=", ".join(rules()), found=rule[:60])
    try:
        on = datetime.strptime(day, "%Y-%m-%d").date()  # noqa: DTZ007 (a day, not an instant)
    except ValueError as error:
        raise InputError("not a date", expected="2025-10-15", found=day[:40]) from error
    holdings = [
        stake(document, where=at) for document, at in json_lines(stakes.read_bytes(), where=stakes.name)
    ]
    ids = frozenset(name.strip() for name in listed if name.strip())
    if not ids:
        raise InputError("--listed is empty", expected="ids, separated by commas")
    if unused := sorted(ids - {holding.owner for holding in holdings} - {entity}):
        _LOG.warning("listed ids that own nothing in --stakes: %s", ", ".join(unused)[:300])
    return reach(entity, holdings, ids, rules()[rule], on)
