"""`mythos dossier`: what the log knows about one model, for people and for verifiers."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from mythos.cli._options import home_option, json_option, log_option
from mythos.cli._output import emit, say
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.dossier.build import Capture, Dossier
    from mythos.dossier.passport import Passport
    from mythos.evidence.policy import Policy
    from mythos.units import Digest

_F = TypeVar("_F", bound=Callable[..., Any])

WAIT: Final = 10.0
"""Seconds to wait for the witnesses to cosign the newest entries."""


@click.group()
def command() -> None:
    """The passport of a model and the dossier that proves it."""


def _selection_options(function: _F) -> _F:
    """Add the options that select the model and the source of the log."""
    for option in (
        log_option,
        home_option,
        click.option(
            "--policy",
            type=click.Path(path_type=Path, exists=True, dir_okay=False),
            help="Default: trust.policy of the home.",
        ),
        click.option(
            "--from",
            "file",
            type=click.Path(path_type=Path, exists=True, dir_okay=False),
            help="Read a dossier.json instead of the log.",
        ),
        click.option(
            "--release",
            "releases",
            multiple=True,
            metavar="KEYNAME=ADDRESS",
            help="An approver's release service, which signs that the dossier is complete. Default: the "
            "home's own.",
        ),
        click.option(
            "--whole",
            is_flag=True,
            help="Include the whole log, with all receipt batches, instead of asking approvers.",
        ),
        click.option("--model", metavar="NAME", help="The model's name, or its name and version."),
        click.option("--weights", metavar="DIGEST", help="The model's root digest, or the start of it."),
    ):
        function = option(function)
    return function


@command.command()
@_selection_options
@click.option(
    "--out", required=True, type=click.Path(path_type=Path, file_okay=False), help="The folder to write into."
)
@click.option(
    "--audience",
    type=click.Choice(["ai-office", "authority", "downstream", "all"]),
    default="all",
    show_default=True,
    help="Show the fields meant for this audience.",
)
@click.option(
    "--format",
    "kind",
    type=click.Choice(["dossier", "oms", "cyclonedx", "croissant"]),
    default="dossier",
    show_default=True,
    help="The dossier itself, or a standard document made from it.",
)
@json_option
def export(out: Path, audience: str, kind: str, as_json: bool, **selection: Any) -> None:
    r"""Write dossier.json and dossier.html, or the same facts in another standard's format.

    \b
    mythos dossier export --model SmolLM2-135M-Instruct --out dossier
    mythos dossier export --weights sha256:… --out for-authority --audience authority
    mythos dossier export --weights sha256:… --out bom --format cyclonedx
    mythos dossier export --from dossier.json --policy trust.policy --out mine
    """
    out.mkdir(parents=True, exist_ok=True)
    dossier = _build(audience, **selection)
    if kind == "dossier":
        written = _write_dossier(dossier, out, audience)
    else:
        written = _write_view(dossier.passport, out, kind, selection["home"])
    for problem in dossier.problems:
        say(f"warning: {problem.where}: {problem.message} [{problem.code}]")
    paths = written.get("files") or [written["dossier"], written["html"]]
    emit(written, as_json=as_json, line="\n".join(paths))


@command.command()
@_selection_options
@json_option
def show(as_json: bool, **selection: Any) -> None:
    r"""Print the passport: the verdicts, the logged statements, and what is missing.

    \b
    mythos dossier show --model SmolLM2-135M-Instruct
    mythos dossier show --from dossier.json --policy trust.policy --json
    """
    from mythos.dossier.terminal import document, picture

    dossier = _build("all", **selection)
    if as_json:
        emit(document(dossier), as_json=True)
        return
    from rich.console import Console

    Console(soft_wrap=False, highlight=False).print(picture(dossier))


def _build(
    audience: str,
    *,
    home: Home,
    policy: Path | None,
    file: Path | None,
    model: str | None,
    weights: str | None,
    **log_options: Any,
) -> Dossier:
    from mythos.dossier.build import Capture, build, find
    from mythos.errors import NoTrustError
    from mythos.evidence.policy import Policy
    from mythos.evidence.verify import read_evidence
    from mythos.home import names
    from mythos.units import Instant

    policy_path = policy or home.policy
    if not policy_path.exists():
        raise NoTrustError(
            f"no policy at {policy_path}",
            expected="a trust policy obtained separately from the evidence",
            advice="Pass it with --policy FILE, or create one for a new deployment with `mythos trust init`.",
        )
    if weights and model:
        raise click.UsageError("give only one of --weights DIGEST and --model NAME")
    trusted = Policy.parse(policy_path.read_bytes())
    if file:
        capture = Capture.of_file(read_evidence(file))
        digest = names.weights_among(capture.entries, weights) if weights else None
        digest = digest or (find(capture.entries, model) if model else capture.weights)
    else:
        entries = _logged(home, log_options["log"])
        digest = names.weights_among(entries, weights) if weights else None
        capture = _capture_log(home, trusted, digest, model, **log_options)
    if (digest := digest or capture.weights) is None:
        raise click.UsageError("which model? --weights DIGEST or --model NAME")
    if audience == "downstream":
        capture = replace(capture, documents=(), openings=())
    return build(trusted, capture, digest, Instant.now())


def _logged(home: Home, log: str | None) -> Iterator[bytes]:
    """Yield the log's acts, which are read only if somebody asks for the first."""
    from mythos.home.party import read_log

    yield from (entry for _, entry in read_log(home, log).acts)


def _capture_log(
    home: Home,
    policy: Policy,
    weights: Digest | None,
    model: str | None,
    *,
    log: str | None,
    whole: bool,
    releases: Sequence[str],
) -> Capture:
    """Capture the log's entries about a model. If completeness cannot be proven, print why."""
    from mythos.dossier.build import Capture, find
    from mythos.dossier.take import take_with_warning
    from mythos.evidence.client import LogClient
    from mythos.evidence.monitor import Monitor
    from mythos.home.party import JUDGED, release_services

    if weights is None and model:
        weights = find([*_logged(home, log)], model)
    if weights is None:
        raise click.UsageError("which model? --weights DIGEST or --model NAME")
    with LogClient(log or home.address("log"), timeout=60) as client:
        if whole:
            return replace(Capture.of_log(client, _documents(home), WAIT), weights=weights)
        overrides = {name: value for name, _, value in (item.partition("=") for item in releases)}
        approvers = sorted((release_services(home) | overrides).values())
        monitor = Monitor(client, policy, home.path / JUDGED if home.path.exists() else None)
        capture, warning = take_with_warning(
            client, monitor, policy, approvers, weights, _documents(home), WAIT
        )
    if warning:
        say(warning)
    return replace(capture, weights=weights)


def _documents(home: Home) -> list[bytes]:
    folder = home.path / "owner" / "documents"
    return (
        [path.read_bytes() for path in sorted(folder.iterdir()) if path.is_file()] if folder.is_dir() else []
    )


def _write_dossier(dossier: Dossier, out: Path, audience: str) -> dict[str, Any]:
    from mythos._base.files import write_atomic
    from mythos.dossier.page import render
    from mythos.units import Digest

    digest = Digest.of(dossier.evidence)
    page = render(dossier, audience=audience)
    write_atomic(out / "dossier.json", dossier.evidence)
    write_atomic(out / "dossier.html", page.encode())
    passport = dossier.passport
    return {
        "dossier": str(out / "dossier.json"),
        "html": str(out / "dossier.html"),
        "digest": str(digest),
        "weights": str(passport.weights),
        "size": passport.size,
        "acts": len(passport.trusted),
        "witnessed": str(passport.witnessed.at) if passport.witnessed else None,
    }


def _write_view(passport: Passport, out: Path, kind: str, home: Home) -> dict[str, Any]:
    from mythos._base.files import write_atomic
    from mythos.dossier import standards

    views: dict[str, Any] = {}
    if kind == "cyclonedx":
        views["bom.cdx.json"] = standards.cyclonedx(passport)
    elif kind == "croissant":
        for act in passport.of("dataset-admitted"):
            views[f"croissant-{act.subjects[0].digest.hex[:16]}.json"] = standards.croissant(act)
    else:
        key = standards.oms_key(home.party("owner") / "keys" / "oms.pem")
        views["model.sig"] = standards.oms(passport, key)
        write_atomic(out / "model.sig.pub.pem", standards.public_pem(key))
    for name, view in views.items():
        write_atomic(out / name, json.dumps(view, indent=1, ensure_ascii=False).encode())
    return {"files": [str(out / name) for name in views], "weights": str(passport.weights)}
