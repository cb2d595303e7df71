"""Build a model's dossier (all that the log says about it, with proofs) and export it."""

from __future__ import annotations

import json
import logging
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final

from mythos._base.disk import sole_writer
from mythos._base.files import write_atomic
from mythos.dossier import standards
from mythos.dossier.build import Capture, Dossier, build, find
from mythos.dossier.collect import collect_with_warning
from mythos.dossier.compute import about_ancestors
from mythos.dossier.passport import Passport
from mythos.errors import NoTrustError
from mythos.evidence.monitor import Monitor
from mythos.evidence.policy import Policy
from mythos.evidence.verify import read_evidence
from mythos.home import names
from mythos.home.layout import Home
from mythos.home.party import WITNESSED_LOG_CACHE, Party, read_log, release_services
from mythos.operations.models import manifest_from_log
from mythos.units import Digest, Instant

_LOG: Final = logging.getLogger(__name__)
_WAIT: Final = 10.0  # seconds for the witnesses to cosign the newest entries


def collect(
    party: Party,
    *,
    weights: str | None = None,
    model: str | None = None,
    policy: Path | None = None,
    file: Path | None = None,
    whole: bool = False,
    releases: Mapping[str, str] | None = None,
    documents: bool = True,
) -> Dossier:
    """Build and verify the dossier of one model.

    Args:
        party: who reads the log.
        weights: the model's digest, or the start of it.
        model: its name instead. A file needs neither.
        policy: whom to trust. Default: the home's policy.
        file: a dossier.json to read instead of the log.
        whole: include the whole log, instead of an excerpt that the approvers sign as complete.
        releases: the addresses of further approvers' release services, by key name.
        documents: attach the full determinations.
    """
    home = party.home
    path = policy or party.home.policy
    if not path.exists():
        raise NoTrustError(
            f"no policy at {path}",
            expected="a trust policy obtained separately from the evidence",
            advice="Pass it with --policy FILE, or create one for a new deployment with `mythos trust init`.",
        )
    trusted = Policy.parse(path.read_bytes())
    if file:
        capture = Capture.of_file(read_evidence(file))
        digest = _choose(_own_entries(capture), weights or (None if model else str(capture.weights)), model)
    elif whole:
        digest = _choose(_logged(party), weights, model)
        capture = Capture.of_log(party.client(60), _documents(home), _WAIT)
    else:
        digest = _choose(_logged(party), weights, model)
        client = party.client(60)
        approvers = sorted({**release_services(home), **(releases or {})}.values())
        monitor = Monitor(client, trusted, home.path / WITNESSED_LOG_CACHE if home.path.exists() else None)
        capture, warning = collect_with_warning(
            client, monitor, trusted, approvers, digest, _documents(home), _WAIT
        )
        if warning:
            _LOG.warning("%s", warning)
    return build(
        trusted, capture if documents else replace(capture, documents=(), openings=()), digest, Instant.now()
    )


def _own_entries(capture: Capture) -> Iterable[bytes]:
    """Leave out what a selection says about its model's ancestors, which may bear the same name."""
    if capture.chosen is None or capture.weights is None:
        return capture.entries

    entries = dict(enumerate(capture.entries))
    of_ancestors = about_ancestors(entries, capture.weights)
    return [entry for position, entry in entries.items() if position not in of_ancestors]


def _choose(entries: Iterable[bytes], weights: str | None, model: str | None) -> Digest:
    return find([*entries], model) if model else names.weights_among(entries, weights or "")


def _logged(party: Party) -> Iterator[bytes]:
    """Yield the log's statements. The log is not read until the first one is requested."""
    yield from (entry for _, entry in read_log(party.home, party.log).acts)


def _documents(home: Home) -> list[bytes]:
    return [path.read_bytes() for path in sorted(home.path.glob("owner/documents/*")) if path.is_file()]


def write(dossier: Dossier, out: Path, audience: str) -> dict[str, Any]:
    """Write dossier.json and dossier.html into a folder, and summarise them."""
    from mythos.dossier.page import render  # only an export needs the templates

    page = render(dossier, audience=audience)
    passport = dossier.passport
    with sole_writer(out):
        write_atomic(out / "dossier.json", dossier.evidence)
        write_atomic(out / "dossier.html", page.encode())
    return {
        "dossier": str(out / "dossier.json"),
        "html": str(out / "dossier.html"),
        "digest": str(Digest.of(dossier.evidence)),
        "weights": str(passport.weights),
        "size": passport.size,
        "acts": len(passport.trusted),
        "witnessed": str(passport.witnessed.at) if passport.witnessed else None,
    }


def write_standard(passport: Passport, out: Path, kind: str, home: Home) -> dict[str, Any]:
    """Write the same facts as `oms`, `cyclonedx` or `croissant`, and list the files."""
    views: dict[str, Any] = {}
    if kind == "cyclonedx":
        views["bom.cdx.json"] = standards.cyclonedx(passport)
    elif kind == "croissant":
        for act in passport.of("dataset-admitted"):
            views[f"croissant-{act.subjects[0].digest.hex[:16]}.json"] = standards.croissant(act)
    else:
        key = standards.oms_key(home.party("owner") / "keys" / "oms.pem")
        views["model.sig"] = standards.oms(passport, key, partial(manifest_from_log, home))
        write_atomic(out / "model.sig.pub.pem", standards.public_pem(key))
    for name, view in views.items():
        write_atomic(out / name, json.dumps(view, indent=1, ensure_ascii=False).encode())
    return {"files": [str(out / name) for name in views], "weights": str(passport.weights)}
