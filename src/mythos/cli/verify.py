"""`mythos verify`: check a dossier, a receipt or a log directory offline."""

from __future__ import annotations

import base64
import json
import sys
import time
from pathlib import Path

import click

from mythos.cli._options import home_option, json_option
from mythos.cli._output import emit, say
from mythos.errors import InputError
from mythos.home.layout import Home


@click.command()
@click.argument("path", type=click.Path(path_type=Path, exists=True), required=False)
@click.option(
    "--policy",
    type=click.Path(path_type=Path, exists=True, dir_okay=False),
    help="A trust policy obtained separately from the evidence. Default: HOME/trust.policy.",
)
@home_option
@click.option(
    "--answer",
    type=click.Path(path_type=Path, exists=True, dir_okay=False),
    help="The answer to check against the receipt.",
)
@click.option(
    "--request",
    type=click.Path(path_type=Path, exists=True, dir_okay=False),
    help="The exact body that was sent, to check against the receipt.",
)
@click.option(
    "--archive",
    type=click.Path(path_type=Path, dir_okay=False),
    help="Write mythos-verify.pyz, the verifier as one reproducible file, and print its digest.",
)
@json_option
def command(
    path: Path | None,
    policy: Path | None,
    home: Home,
    answer: Path | None,
    request: Path | None,
    archive: Path | None,
    as_json: bool,
) -> None:
    r"""Verify PATH: a dossier.json, a receipt or a log directory. Exits with status 1 on failure.

    \b
    mythos verify dossier.json --policy trust.policy
    mythos verify receipt.json --request request.json --answer answer.txt
    mythos verify --archive mythos-verify.pyz
    """
    if (path is None) is (archive is None):
        raise click.UsageError("give either a PATH to verify or --archive FILE")
    if archive is not None:
        _write_archive(archive, as_json=as_json)
    if path is None:
        return
    from mythos.evidence.verify import check_path

    _refuse_page(path)
    policy_path = policy or (home.policy if home.policy.exists() else None)
    if policy is None and policy_path is not None:
        say(f"using trust policy {policy_path}")  # exposes a policy that came with the evidence
    report = check_path(path, policy_path, answer, now=int(time.time()), request=request)
    lines = [f"{p.where}: {p.message} [{p.code}]" for p in report.told]
    if report.verified:
        cosigners = f"cosigned by {', '.join(report.witnesses) or 'nobody'}"
        lines = [f"verified: {report.kind}, {report.acts} acts in a log of {report.size}, {cosigners}"]
    if report.verified and report.kind == "receipt" and None in (request, answer):
        unchecked = [name for name, file in (("--request", request), ("--answer", answer)) if file is None]
        say(f"not checked: {' and '.join(unchecked)}")
    document = report.to_dict()
    if report.verified and report.kind == "receipt" and _is_unsealed(path):
        lines.append("no sealed weights were used for this answer")
        document["sealed"] = False
    emit(document, as_json=as_json, line="\n".join(lines))
    if not report.verified:
        sys.exit(1)


def _refuse_page(path: Path) -> None:
    """Point from a dossier's page to the file that can be verified."""
    if path.is_file() and path.suffix.lower() in {".html", ".htm"}:
        evidence = path.with_suffix(".json")
        raise InputError(
            f"{path} is a page for reading, and proves nothing by itself",
            advice=f"Verify the evidence beside it: mythos verify {evidence}"
            if evidence.is_file()
            else "Ask for the dossier.json that was exported with it, and verify that.",
        )


def _is_unsealed(receipt: Path) -> bool:
    """Whether a verified receipt says that a public model or a remote server answered."""
    try:
        lease = json.loads(receipt.read_bytes())["openings"]["lease"]["data"]
        return json.loads(base64.b64decode(lease))["sealed"] is False
    except (ValueError, LookupError, TypeError):
        return False


def _write_archive(path: Path, *, as_json: bool) -> None:
    from mythos._base.files import write_atomic
    from mythos.evidence import verifier
    from mythos.units import Digest

    data = verifier.build()
    write_atomic(path, data, mode=0o755)
    digest = str(Digest.of(data))
    emit({"archive": str(path), "digest": digest}, as_json=as_json, line=f"{path}  {digest}")
