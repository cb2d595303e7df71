"""`mythos model`: fetch, identify, inspect and export a model."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from mythos import weights
from mythos.cli._actor import acting
from mythos.cli._options import FILE, home_option, json_option
from mythos.cli._output import emit, say
from mythos.cli._progress import progress
from mythos.evidence import Subject
from mythos.evidence.predicates import Derivation, Parent
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.operations import models
from mythos.units import Bytes, Instant
from mythos.weights.manifest import real_path
from mythos.weights.signature import Signer

_PATH = click.Path(path_type=Path, exists=True)


@click.group()
def command() -> None:
    """Fetch a model's files, identify them by their digest, read their headers, and export them."""


@command.command()
@click.argument("model", metavar="smollm2|PATH|hf:ORGANISATION/NAME")
@home_option
@json_option
def fetch(model: str, home: Home) -> None:
    r"""Fetch MODEL into the owner's cache. A second call does not use the network.

    \b
    mythos model fetch smollm2
    mythos model fetch ./my-model.gguf
    """
    local = Path(model).exists()
    with progress(f"fetching {model}") as on_progress:
        path = real_path(weights.resolve(model, Path() if local else home.cache, progress=on_progress))
    with progress("hashing") as on_progress:
        manifest = weights.identify(path, progress=on_progress)
    digest = manifest.resources[0].digest if path.is_file() else manifest.root
    document = {
        "path": str(path),
        "bytes": int(manifest.size or 0),
        "digest": str(digest),
        "weights": str(manifest.root),
        "name": path.stem if path.is_file() else manifest.name,
    }
    emit(document, f"{path}  {Bytes(manifest.size or 0).human}  {digest}")


@command.command()
@click.argument("path", type=_PATH)
@click.option("--name", required=True, help="The model's name.")
@click.option("--version", default="1", show_default=True, help="The version of the model.")
@click.option("--licence", help="SPDX identifier, such as Apache-2.0. Default: what the file says.")
@click.option(
    "--signed-by",
    metavar="PEM|IDENTITY",
    help="Refuse a model without a Sigstore model signature by this key, authority or identity.",
)
@click.option("--issuer", metavar="URL", help="The OpenID provider of the identity in --signed-by.")
@click.option("--signature", type=FILE, help="The signature file. Default: model.sig in the model's folder.")
@acting("owner")
def identify(
    actor: Party,
    path: Path,
    signed_by: str | None,
    issuer: str | None,
    signature: Path | None,
    **options: Any,
) -> None:
    r"""Hash PATH into an OpenSSF Model Signing (OMS) manifest and log the model's identity. Safe to repeat.

    An incomplete model is refused: one with a missing or truncated part, or with a Git LFS pointer or a web
    page in place of a file.

    \b
    mythos model identify ./my-model.gguf --name my-model --licence Apache-2.0
    mythos model identify ./my-model --name my-model --signed-by trainer.pub
    """
    if signed_by is None and (issuer or signature):
        raise click.UsageError("--issuer and --signature need --signed-by")
    signer = None if signed_by is None else Signer(signed_by, issuer, signature)
    with progress("hashing") as report:
        found = models.identify(actor, path, signer=signer, progress=report, **options)
    manifest = found.manifest
    act = found.act
    name = found.act.name
    document = {
        "weights": str(manifest.root),
        "name": name,
        "files": len(manifest.resources),
        "bytes": int(manifest.size or 0),
        "format": act.format,
        "parameters": str(act.parameters) if act.parameters is not None else None,
        "index": found.index,
        "signedBy": signed_by,
    }
    line = f"{manifest.root}  {name}, {len(manifest.resources)} files"
    emit(document, f"{line}, signed by {signed_by}" if signer else line)


@command.command()
@click.argument("folder", type=click.Path(path_type=Path, exists=True, file_okay=False))
@click.option(
    "--out", type=click.Path(path_type=Path, dir_okay=False), required=True, help="The GGUF file to write."
)
@click.option(
    "--precision",
    type=click.Choice(["f32", "f16", "q8_0", "q4_0"]),
    default="f16",
    show_default=True,
    help="The number type of the weight matrices.",
)
@click.option("--name", help="The model's name. Default: the folder's name.")
@click.option("--licence", help="SPDX identifier, such as Apache-2.0.")
@click.option("--no-log", is_flag=True, help="Do not append to the log.")
@acting("owner")
def export(
    actor: Party,
    folder: Path,
    out: Path,
    precision: Any,
    name: str | None,
    licence: str | None,
    no_log: bool,
) -> None:
    r"""Convert a Hugging Face FOLDER to one GGUF file, which is faster to serve on a CPU.

    LlamaForCausalLM, Qwen2ForCausalLM and Qwen3ForCausalLM with a byte-level BPE tokenizer are supported. Any
    other model is refused, and the error names it. The same folder always gives the same bytes. Two
    statements are logged: a derivation, which names the folder as the file's parent, and a training-compute
    statement, which says that nothing was trained.

    \b
    mythos model export runs/regional/regional --out regional.gguf
    """
    from mythos.compute.declare import untrained
    from mythos.model import plan_export, write_export  # needs an extra
    from mythos.operations.run_log import RunLog

    log = None if no_log else RunLog(actor)
    name = name or folder.resolve().name
    began = Instant.now()
    plan = plan_export(folder, name=name, licence=licence)
    write_export(plan, out, precision=precision)
    root = weights.identify(out).root
    statements = list[int]()
    if log:
        parents = (Parent(plan.weights, "base"),)
        described = f"GGUF {precision} of a Hugging Face folder"
        acts = Derivation("quantise", parents, described, ended := Instant.now()), untrained(began, ended)
        statements = log.finish(root, [act.statement(Subject(name, root)) for act in acts])
    for note in plan.notes:
        say(f"note: {note}")
    document = {"path": str(out), "weights": str(root), "parent": str(plan.weights)}
    document |= {"precision": precision, "notes": list(plan.notes), "statements": statements}
    emit(document, f"{out}  {root}")


@command.command()
@click.argument("path", type=_PATH)
@json_option
def show(path: Path) -> None:
    """Show the digest, format, parameter count and metadata of PATH. Nothing is signed.

    If a folder holds its weights in several layouts, only the one that a loader would read is counted.
    """
    contents = weights.read_contents(path)
    with progress("hashing") as report:
        manifest = weights.identify(path, progress=report)
    document: dict[str, Any] = {
        "weights": str(manifest.root),
        "files": [{"name": r.name, "digest": str(r.digest), "bytes": r.size} for r in manifest.resources],
        "formats": contents.formats,
        "parameters": str(contents.parameters),
        "tensors": contents.tensors,
        "metadata": contents.metadata,
    }
    lines = [f"{manifest.root}  {document['parameters']} parameters in {document['tensors']} tensors"]
    lines += [f"  {item['name']}  {item['bytes']} bytes  {item['digest']}" for item in document["files"]]
    lines += [f"  {k}: {str(v)[:80]}" for k, v in document["metadata"].items()]
    emit(document, "\n".join(lines))
