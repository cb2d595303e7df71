"""Decide whether a document may be used for a purpose in a country. Unknown means refused.

    record = Record(source="https://…", licence="Apache-2.0", origin="US", residency=("*",), subject="none")
    decide(record, "train", Place("JP", "JP"), pack, on).words
    # "permitted under pack JP-DATA-2026-11 clause DATA-LICENCE-PERMISSIVE, adopted by Counsel on 2026-11-25"

A prohibition denies the use if it applies, or if a missing fact prevents ruling it out; the decision then
names that fact. Ambiguous legal text gives `needs_review`. Nothing is allowed unless a clause permits it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from datetime import date
from typing import Any, Final, Literal, get_args

from mythos.data.pack import Pack
from mythos.errors import DataError, InputError, RegimeError
from mythos.evidence.canonical_json import canonical
from mythos.regimes.evaluation import Finding, evaluate
from mythos.regimes.facts import Facts
from mythos.regimes.parsing import read
from mythos.units import Digest

Purpose = Literal["train", "retrieve", "quote", "export"]
Outcome = Literal["allow", "needs_review", "deny"]
Reserved = Literal["none", "reserved"]
PURPOSES: Final[tuple[Purpose, ...]] = get_args(Purpose)
ANYWHERE: Final = "*"
_TO_TYPE: Final = {
    "analysis_licence_offered": "`analysis_licence_offered: true` or `false`",
    "appi28_gateway": "`gateway: consent_with_information`, `equivalent_system` or `equivalent_country`",
    "consent_covers": "`consent: [train]`, or the other uses that were agreed",
    "data_jp_personal": "`subject: none` or `personal`",
    "foreign_third_party": "the option `--third-party` or `--same-party`",
    "leaves_residency": '`residency: [JP]` with its countries, or `["*"]` for anywhere',
    "licence": "`licence: CC-BY-4.0` or another SPDX identifier",
    "opt_out_c2pa": "`opt_out: {c2pa: none}` or `reserved`",
    "opt_out_robots": "`opt_out: {robots: none}` or `reserved`",
    "opt_out_tdmrep": "`opt_out: {tdmrep: none}` or `reserved`",
    "personal_subject": "`subject: none` or `personal`",
}
"""For each fact that `_facts` derives, what a user writes to state it."""


@dataclass(frozen=True, slots=True)
class OptOut:
    """Machine-readable opt-outs from training on the day of the download. A field is None if unknown."""

    robots: Reserved | None = None
    tdmrep: Reserved | None = None
    c2pa: Reserved | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Record:
    """A document's origin and terms. Every field but `source` may be unknown (None).

    Attributes:
        source: the URL or package that the document was copied from.
        licence: SPDX identifiers joined by AND or OR; an expression with brackets counts as unknown.
        terms: digest of the terms as they stood when copied (`sha256:…`).
        copied_on: the day of the copy.
        opt_out: the opt-outs from training that were published on that day.
        subject: whether the document contains personal data.
        origin: country it comes from.
        residency: countries where it may be kept and processed; `*` is anywhere.
        consent: purposes that the rights holder, and every person concerned, agreed to.
        analysis_licence_offered: a licence for data analysis of this work is on the market.
        gateway: the ground for sending personal data abroad under article 28 of Japan's privacy act (APPI).
        evidence: digests of consents, contracts and saved files such as robots.txt.
    """

    source: str
    licence: str | None = None
    terms: str | None = None
    copied_on: date | None = None
    opt_out: OptOut = field(default_factory=OptOut)
    subject: Literal["none", "personal"] | None = None
    origin: str | None = None
    residency: tuple[str, ...] | None = None
    consent: tuple[Purpose, ...] | None = None
    analysis_licence_offered: bool | None = None
    gateway: Literal["consent_with_information", "equivalent_system", "equivalent_country"] | None = None
    evidence: tuple[str, ...] = ()

    @classmethod
    def parse(cls, document: Any, where: str) -> Record:
        """Read a mapping strictly.

        Raises:
            DataError: a field is unknown or has the wrong type. The message names the field.
        """
        try:
            record: Record = read(cls, document, where)
            for digest in (*record.evidence, *([record.terms] if record.terms else [])):
                Digest.parse(digest)
        except (RegimeError, InputError) as error:
            raise DataError(
                error.message if isinstance(error, RegimeError) else f"{where}: {error.message}",
                expected=error.expected,
                found=error.found,
                advice="Leave a field out when it is not known.",
            ) from error
        return record

    def document(self) -> dict[str, Any]:
        """The record as JSON, without what is unknown."""
        body = {name: value for name, value in asdict(self).items() if value is not None and value != ()}
        body["opt_out"] = {name: value for name, value in body["opt_out"].items() if value}
        if self.copied_on:
            body["copied_on"] = str(self.copied_on)
        return body if body["opt_out"] else {k: v for k, v in body.items() if k != "opt_out"}

    @property
    def digest(self) -> Digest:
        """The digest that identifies this record."""
        return Digest.of(canonical(self.document()))


@dataclass(frozen=True, slots=True)
class Place:
    """The source and destination countries, which are equal if the data does not move.

    `third_party`: whether the recipient is a third party; None if unknown.
    """

    from_: str
    to: str
    third_party: bool | None = None


@dataclass(frozen=True, slots=True)
class Decision:
    """A decision with its clause and pack; `needs` and `review` say what would change it."""

    outcome: Outcome
    purpose: Purpose
    place: Place
    clause: str
    cite: str
    needs: tuple[str, ...]
    review: tuple[str, ...]
    notes: tuple[str, ...]
    obligations: tuple[str, ...]
    record: Digest
    pack: str
    pack_digest: Digest
    adopted_by: str | None
    adopted_on: date | None
    on: date

    @property
    def allowed(self) -> bool:
        """Whether the use is permitted."""
        return self.outcome == "allow"

    @property
    def words(self) -> str:
        """One line for people. It never says that something is legal."""
        under = f"under pack {self.pack} clause {self.clause}"
        if self.allowed:
            return f"permitted {under}, adopted by {self.adopted_by} on {self.adopted_on}"
        if self.outcome == "needs_review":
            return f"needs a review {under}: {'; '.join(self.review)}"
        to_type = dict.fromkeys(_TO_TYPE.get(fact, fact) for fact in self.needs)
        missing = f". State what you know of: {'; '.join(to_type)}" if to_type else ""
        if not self.clause:
            under = f"under pack {self.pack}: no clause permits it"
        return f"not permitted {under}{missing}"

    def document(self) -> dict[str, Any]:
        """The decision as JSON."""
        return {
            "outcome": self.outcome,
            "purpose": self.purpose,
            "from": self.place.from_,
            "to": self.place.to,
            "third_party": self.place.third_party,
            "clause": self.clause,
            "cite": self.cite,
            "needs": list(self.needs),
            "review": list(self.review),
            "notes": list(self.notes),
            "obligations": list(self.obligations),
            "record": str(self.record),
            "pack": self.pack,
            "pack_digest": str(self.pack_digest),
            "adopted_by": self.adopted_by,
            "adopted_on": str(self.adopted_on) if self.adopted_on else None,
            "on": str(self.on),
            "words": self.words,
        }

    @property
    def digest(self) -> Digest:
        """The digest by which statements and ledgers refer to this decision."""
        return Digest.of(canonical(self.document()))


def decide(record: Record, purpose: Purpose, where: Place, pack: Pack, on: date) -> Decision:
    """Decide whether `record` may be used for `purpose` at `where` on a date. The default is to deny.

    Raises:
        DataError: an unknown purpose, or a fact of the wrong type such as an invalid country code.
    """
    if purpose not in PURPOSES:
        raise DataError("not a purpose", expected=", ".join(PURPOSES), found=repr(purpose)[:60])
    if where.from_ != where.to and purpose != "export":
        raise DataError(
            "only an export moves data between countries",
            expected="one place",
            found=f"{where.from_} to {where.to}",
        )

    def strictness(decision: Decision) -> int:
        return get_args(Outcome).index(decision.outcome)

    choices: list[Decision] = []
    for group in _alternatives(record.licence):
        decisions = [_decide_licence(record, name, purpose, where, pack, on) for name in group]
        choices.append(max(decisions, key=strictness))
    return min(choices, key=strictness)


def _alternatives(licence: str | None) -> list[list[str | None]]:
    """`A AND B OR C`: any one group suffices, and in it every licence must allow (SPDX precedence)."""
    # Splitting `X AND (A OR MIT OR B)` at OR would wrongly offer MIT alone, so it stays one unknown name.
    if licence is None or "(" in licence or ")" in licence:
        return [[licence]]
    return [[name.strip() for name in group.split(" AND ")] for group in licence.split(" OR ")]


def _facts(
    record: Record, licence: str | None, purpose: Purpose, where: Place, on: date
) -> dict[str, object]:
    residency = record.residency
    # Opt-outs that were checked after the date of the decision count as unknown.
    opt_out = OptOut() if record.copied_on and record.copied_on > on else record.opt_out
    is_personal = None if record.subject is None else record.subject == "personal"
    leaves_residency = None if residency is None else not {ANYWHERE, where.to} & set(residency)
    known: Mapping[str, object] = {
        "purpose": purpose,
        "licence": licence,
        "origin": where.from_,
        "dest": where.to,
        "act_in_japan": where.from_ == "JP",
        "analysis_licence_offered": record.analysis_licence_offered,
        "opt_out_robots": opt_out.robots,
        "opt_out_tdmrep": opt_out.tdmrep,
        "opt_out_c2pa": opt_out.c2pa,
        "consent_covers": None if record.consent is None else purpose in record.consent,
        "leaves_residency": leaves_residency,
        "personal_subject": is_personal,
        "data_jp_personal": is_personal,
        "foreign_third_party": False if where.to in {"JP", where.from_} else where.third_party,
        "appi28_gateway": record.gateway,
    }
    return {name: value for name, value in known.items() if value is not None}


def _decide_licence(
    record: Record, licence: str | None, purpose: Purpose, where: Place, pack: Pack, on: date
) -> Decision:
    try:
        facts = Facts.parse(_facts(record, licence, purpose, where, on), pack.law.vocabulary)
    except InputError as error:
        raise DataError(
            f"{record.source}: {error.message}", expected=error.expected, found=error.found
        ) from error
    findings = [evaluate(instrument, facts, on) for instrument in pack.instruments]
    outcome, grounds = _weigh(findings)
    adoption = pack.adoption if pack.adoption and pack.adoption.on <= on else None
    first = grounds[0] if grounds else None
    review = _collect(grounds, "review") if outcome == "needs_review" else ()
    if outcome == "allow" and adoption is None:
        outcome = "needs_review"
        review = (f"nobody has adopted the pack {pack.head.id} by {on}",)

    instrument = ""
    if first and (outcome != "deny" or first.instrument.effect == "bars"):
        instrument = first.instrument.id
    cite = first.cite if first else ""
    notes = first.notes if first else ()
    needs = tuple(sorted(_collect(grounds, "needs"))) if outcome == "deny" else ()
    duties = (
        tuple(duty.en for finding in grounds for duty in finding.obligations) if outcome == "allow" else ()
    )
    return Decision(
        outcome,
        purpose,
        where,
        instrument,
        cite,
        needs,
        review,
        notes,
        duties,
        record.digest,
        pack.head.id,
        pack.digest,
        adoption.by if adoption else None,
        adoption.on if adoption else None,
        on,
    )


def _weigh(findings: Iterable[Finding]) -> tuple[Outcome, list[Finding]]:
    """The outcome and its findings. Prohibitions outrank permissions, and certain findings uncertain ones."""
    grouped: dict[tuple[bool, str], list[Finding]] = {}
    for f in findings:
        bars = f.instrument.effect == "bars"
        outcome = "applies" if bars and f.outcome in f.instrument.bars_when else f.outcome
        if bars or f.instrument.effect == "permission":
            grouped.setdefault((bars, outcome), []).append(f)
    steps: tuple[tuple[bool, str, Outcome], ...] = (
        (True, "applies", "deny"),
        (True, "needs_fact", "deny"),
        (True, "needs_review", "needs_review"),
        (False, "applies", "allow"),
        (False, "needs_review", "needs_review"),
        (False, "needs_fact", "deny"),
    )
    permits = {outcome for bars, outcome in grouped if not bars}
    for bars, finding_outcome, outcome in steps:
        if (bars, finding_outcome) in grouped:
            if bars and outcome == "needs_review" and not permits & {"applies", "needs_review"}:
                continue
            return outcome, grouped[bars, finding_outcome]
    return "deny", []


def _collect(findings: Iterable[Finding], name: Literal["needs", "review"]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(item for finding in findings for item in getattr(finding, name)))
