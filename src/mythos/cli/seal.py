"""`mythos seal`: encrypt a model's files under keys that only the owner has."""

from __future__ import annotations

import time
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import click

from mythos.cli._session import Session, acting
from mythos.cli.model import progress
from mythos.errors import InputError
from mythos.units import Bytes, Digest, Instant

if TYPE_CHECKING:
    from mythos.custody.sealed import SealManifest


class _Target(NamedTuple):
    out: Path
    release: int
    hub: str


@click.command()
@click.argument("model", type=click.Path(path_type=Path, exists=True))
@click.option("--out", type=click.Path(path_type=Path), required=True, help="The folder to create.")
@click.option("--name", help="What people call the model. Default: its file or folder name.")
@click.option(
    "--weights", metavar="DIGEST", help="The digest from `mythos model identify`. Other weights are refused."
)
@click.option("--release", default=1, show_default=True, help="The owner's number of this release.")
@click.option("--hub", default="*", show_default=True, help="The one hub that may open it, or *.")
@click.option(
    "--mark", is_flag=True, help="Seal a copy with the mark of --hub, so that a leak can be traced."
)
@acting("owner")
def command(
    session: Session,
    model: Path,
    out: Path,
    name: str | None,
    weights: str | None,
    release: int,
    hub: str,
    mark: bool,
) -> None:
    r"""Seal MODEL (a file or folder) into --out and log it; safe to call again after a kill.

    The sealed folder holds ciphertext and seal.json, and cannot be opened without a grant. The keys stay in
    the owner's home; protect them like the weights. With --weights the model is read once. Without it, the
    model is read a second time, because its digest is needed before encryption can start.

    With --mark the hub gets weights of its own, with their own digest; see `mythos mark`.

    \b
    mythos seal ./my-model.gguf --out sealed/my-model
    mythos seal ./my-model.gguf --out sealed/tokyo --hub tokyo --mark
    mythos custody check sealed/my-model
    """
    from mythos.evidence import Subject

    _ = session.party.key  # without a key nothing is sealed
    began, name = time.monotonic(), name or model.resolve().name
    target, original = _Target(out, release, hub), None
    if mark:
        manifest, original = _seal_marked(session, model, name, weights, target)
    else:
        manifest = _seal(session, model, _digest(model, weights, out), target)
    root = manifest.weights.root
    place = session.party.act(f"seal:{manifest.digest}", manifest.predicate().statement(Subject(name, root)))
    document = {
        "manifest": str(out / "seal.json"),
        "manifestDigest": str(manifest.digest),
        "weights": str(root),
        "bytes": int(manifest.sealed_bytes),
        "files": len(manifest.files),
        "seconds": round(time.monotonic() - began, 3),
        "index": place.index,
        "seal": f"sha256:{place.leaf_hash.hex()}",
    }
    line = f"sealed {len(manifest.files)} files, {Bytes(document['bytes']).human}, into {out}"
    line += f"; manifest {manifest.digest}"
    if original:
        document["original"] = str(original)
        line += f"\nmarked for {hub}: determine the law and request the grant with --weights {root}"
    session.emit(document, line)


def _digest(model: Path, stated: str | None, out: Path) -> Digest:
    from mythos.custody.sealed import MANIFEST
    from mythos.weights import identify, read_contents

    read_contents(model)  # half a model is not sealed
    if stated is not None and not (out / MANIFEST).exists():
        return Digest.parse(stated)  # sealing verifies it
    with progress("hashing") as report:
        root = identify(model, progress=report).root
    _check_digest(model, stated, root)
    return root


def _check_digest(model: Path, stated: str | None, root: Digest) -> None:
    if stated not in (None, str(root)):
        raise InputError(f"{model} holds other weights", expected=str(stated), found=str(root))


def _seal_marked(
    session: Session, model: Path, name: str, stated: str | None, target: _Target
) -> tuple[SealManifest, Digest]:
    """Seal the hub's copy and log its derivation. Return the seal and the original's digest."""
    from mythos.cli.mark import make_copy, open_original, refuse_inside
    from mythos.custody.sealed import ANY_HUB
    from mythos.home.party import acts_of
    from mythos.marks.registry import Copy, Registry, key_id
    from mythos.marks.statements import statements_about

    if target.hub in {ANY_HUB, ""}:
        raise InputError("a marked copy is for one hub", advice="Add --hub with the name of the hub's key.")
    refuse_inside(target.out, model)
    log = [envelope.statement() for envelope in acts_of(session.home, session.party.log)]
    original, registry = open_original(model), Registry(session.home.party(session.party.name))
    _check_digest(model, stated, original.root)
    for other in registry.copies():
        if other.weights == original.root:
            raise InputError(
                f"{model} is already marked for the hub {other.hub!r}, which a leak would then implicate",
                expected=f"the original, {other.original}",
            )
    with registry.workspace() as folder:
        code = registry.code(original.tensors)
        path, files = make_copy(original, code, target.hub, folder)
        manifest = _seal(session, path, files.root, target)
    copy = Copy(target.hub, name, files.root, original.root, original.tensors, key_id(code))
    registry.add(copy)  # before the log has the seal, without which there is no grant
    for statement in statements_about(copy, files, log, Instant.now()):
        session.party.act(f"{statement.act}:{copy.weights}", statement)
    return manifest, original.root


def _seal(session: Session, model: Path, root: Digest, target: _Target) -> SealManifest:
    from mythos.custody import owner
    from mythos.custody.seal import finished, seal
    from mythos.custody.sealed import ANY_HUB

    out, release, hub = target
    folder = session.home.party(session.party.name)
    manifest = finished(out, root, release)
    if manifest is None:
        with progress("sealing") as report:
            manifest = seal(
                model,
                out,
                identity=root,
                release=release,
                hub=hub,
                now=Instant.now(),
                progress=report,
                keep=lambda sealed: owner.keep(folder, sealed),
            ).manifest
    if manifest.hub != hub and hub != ANY_HUB:
        raise InputError(
            f"{out} is already sealed for another hub",
            expected=hub,
            found=manifest.hub,
            advice="Seal into a new folder with --out.",
        )
    if not owner.has_keys(folder, manifest.digest):
        raise InputError(
            f"{out} was sealed by somebody else: its keys are not here",
            advice="Seal into a new folder with --out.",
        )
    return manifest
