"""`mythos cell`: write, test and run recipes, which pin an inference server and its sandbox (cell)."""

from __future__ import annotations

import sys
from pathlib import Path

import click

from mythos._base.disk import sole_writer
from mythos.cli._options import FILE, json_option
from mythos.cli._output import emit, say
from mythos.cli._progress import progress
from mythos.custody.recipe import WALLS, recipe_digest
from mythos.engines.cell.drafts import RecipeTemplate
from mythos.operations import cell, grants
from mythos.wording.hardware import recipe_terms
from mythos.wording.terms import rows

_MODEL = click.Path(exists=True, path_type=Path)


@click.group()
def command() -> None:
    """Run an unmodified inference server, such as vLLM, on encrypted weights.

    The sandbox that it runs in is called a cell.
    """


@command.command()
@click.argument("engine")
@click.argument("server_options", nargs=-1, type=click.UNPROCESSED, metavar="[-- SERVER_OPTIONS...]")
@click.option(
    "--model",
    type=_MODEL,
    required=True,
    help="The model's file or folder, unencrypted or sealed (encrypted).",
)
@click.option("--slots", type=click.IntRange(min=1), help="How many requests the server answers at once.")
@click.option(
    "--context",
    type=click.IntRange(min=1),
    help="The maximum number of tokens in a prompt and its answer together.",
)
@click.option(
    "--adapter",
    is_flag=True,
    help="Apply an encrypted adapter. The adapter also needs a grant with this recipe.",
)
@click.option(
    "--walls",
    type=click.Choice(list(WALLS)),
    help="The weakest isolation level to allow. Default: the level that this user gets on this machine.",
)
@click.option("--cache", metavar="FOLDER", help="Pin a compiled cache from `mythos cell try --save-cache`.")
@click.option(
    "--out", type=click.Path(dir_okay=False, path_type=Path), required=True, help="The file to write."
)
@json_option
def recipe(
    engine: str,
    server_options: tuple[str, ...],
    model: Path,
    slots: int | None,
    context: int | None,
    adapter: bool,
    walls: str | None,
    cache: str | None,
    out: Path,
) -> None:
    r"""Write a recipe: the command of an inference server, and a digest of its files as installed here.

    ENGINE is vllm, llama-server, transformers, or a YAML file with a draft recipe. After `--`, give the
    server options that the model card recommends. Pass the recipe to `mythos grant request --recipe`.

    \b
    mythos cell recipe vllm --model my-model --out recipe.json
    mythos cell recipe vllm --model my-model --out recipe.json -- --tool-call-parser hermes
    """
    if server_options and not server_options[0].startswith("-"):
        raise click.UsageError(f"Expected an option of the server after --, found {server_options[0]!r}.")
    with progress("hashing the engine") as hashed:
        given = RecipeTemplate(slots=slots, context=context, walls=walls, cache=cache)
        made, lacking = cell.write_recipe(
            engine, model, out, given, adapter=adapter, arguments=server_options, progress=hashed
        )
    lines = [f"{name:8} {text}" for name, text in rows(recipe_terms(made))]
    document = {"recipe": str(recipe_digest(made)), "walls": made.walls, "lacking": lacking}
    emit(document, "\n".join([*lines, *([f"because  {lacking}"] if lacking else [])]))


@command.command("try")
@click.argument("file", type=FILE)
@click.option(
    "--model",
    type=_MODEL,
    required=True,
    help="An unencrypted model that every user may read, or a sealed (encrypted) one.",
)
@click.option(
    "--save-cache",
    type=click.Path(file_okay=False, path_type=Path),
    help="Save what the server has compiled into this new folder, for `mythos cell recipe --cache`.",
)
def try_(file: Path, model: Path, save_cache: Path | None) -> None:
    r"""Run the recipe in FILE, show the server's output, and check its text, reasoning and tool calls.

    With a sealed model, only check that this machine has the recipe's files, isolation level and devices.

    \b
    mythos cell try recipe.json --model my-model
    """

    def echo(data: bytes) -> None:
        sys.stderr.write(data.decode(errors="replace"))

    if save_cache is not None:
        click.get_current_context().with_resource(sole_writer(save_cache))

    for line in cell.try_recipe(grants.read_recipe(file), model, echo, save_cache=save_cache):
        say(line)


@command.command()
@click.argument("socket", type=click.Path(dir_okay=False, path_type=Path))
def serve(socket: Path) -> None:
    r"""Run sandboxes (cells) as this user, on behalf of hubs that run as another user.

    A hub uses this service when its mythos.toml sets `cell` to SOCKET. The hub's user must be in this user's
    group, and this user must be able to read the sealed folder.

    \b
    mythos cell serve /run/mythos-cell/socket
    """
    cell.serve_cells(socket)
