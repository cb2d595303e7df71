"""Write and test recipes (pinned commands of inference servers), and run them in sandboxes (cells)."""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import os
import socket
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final, NoReturn

from mythos._base import strict_json
from mythos._base.files import write_atomic
from mythos._base.resources import memory_kills
from mythos.custody import read_manifest
from mythos.custody.recipe import FULL
from mythos.custody.sealed import MANIFEST
from mythos.engines.cell import custodian, probe, warden
from mythos.engines.cell.caches import copy_cache
from mythos.engines.cell.diagnosis import diagnose
from mythos.engines.cell.drafts import RecipeTemplate, make_recipe
from mythos.engines.cell.folder import PlaintextFolder
from mythos.engines.cell.loading import Loading
from mythos.engines.cell.model_files import ModelFiles
from mythos.engines.cell.relay import Relay
from mythos.engines.cell.server import SandboxedServer
from mythos.engines.cell.stage import temporary_stage
from mythos.engines.templates import ChatTemplate, ControlTokens
from mythos.errors import InputError, MachineError, WeightsError
from mythos.evidence.predicates import Recipe
from mythos.weights import format_of
from mythos.weights.manifest import model_files

_LOG: Final = logging.getLogger(__name__)


def write_recipe(
    engine: str,
    model: Path | ModelFiles,
    out: Path,
    given: RecipeTemplate,
    *,
    adapter: bool = False,
    arguments: Sequence[str] = (),
    progress: Callable[[int, int], None] = lambda _done, _total: None,
) -> tuple[Recipe, str]:
    """Write an engine's recipe for a model. Also return why it lacks full isolation, if it does."""
    described = describe_model(model, adapter=adapter) if isinstance(model, Path) else model
    recipe, lacking = make_recipe(engine, described, given, arguments=arguments, progress=progress)
    write_atomic(out, json.dumps(recipe.to_dict(), indent=1, ensure_ascii=False).encode() + b"\n")
    return recipe, "" if recipe.walls == FULL else lacking


def describe_model(model: Path, *, adapter: bool = False) -> ModelFiles:
    """Read what a recipe depends on from a model's files, which may be sealed."""
    if (model / MANIFEST).is_file():
        formats = read_manifest(model).formats
        if "config.json" in formats:
            _LOG.warning("config.json is sealed: if the model reads images, set `vision` in a draft")
        ggufs = [name for name, form in formats.items() if form == "gguf"]
        return ModelFiles(ggufs, adapter=adapter, sealed=True, names=list(formats))
    files = dict(model_files(model))
    source = _json_object(files, "tokenizer_config.json").get("chat_template")
    if "chat_template.jinja" in files:
        source = files["chat_template.jinja"].read_text(encoding="utf-8", errors="replace")
    template = None
    with contextlib.suppress(WeightsError):  # the server's Jinja may accept a template that ours rejects
        template = ChatTemplate(source, (), {}) if isinstance(source, str) else None
    gguf_files = [name for name, file in files.items() if format_of(file) == "gguf"]
    return ModelFiles(
        gguf_files,
        _json_object(files, "config.json"),
        adapter,
        names=list(files),
        takes_tools="tools" in str(source),
        reasons=bool(template and template.reasons),
        always_reasons=bool(template and template.always_reasons),
    )


def _json_object(files: dict[str, Path], name: str) -> dict[str, Any]:
    try:
        return dict(strict_json.loads(files[name].read_bytes(), duplicates=True)) if name in files else {}
    except (ValueError, TypeError) as error:
        raise InputError(f"the model's {name} is not a JSON object", found=str(error)) from error


def try_recipe(
    recipe: Recipe, model: Path, echo: Callable[[bytes], object], *, save_cache: Path | None = None
) -> list[str]:
    """Check a recipe on this machine and, if the model is unencrypted, run it and send test requests.

    This process enters the cell's namespaces and cannot leave them.

    Args:
        recipe: the recipe to test.
        model: the model's file or folder.
        echo: receives the server's output.
        save_cache: a new folder for what the server has compiled.

    Returns:
        The report, line by line.

    Raises:
        MythosError: the recipe does not run here, or tenants would get wrong answers from it.
    """
    sealed = (model / MANIFEST).is_file()
    names = read_manifest(model).formats if sealed else dict(model_files(model))
    ModelFiles(names=list(names)).require_named([*recipe.command, *recipe.environment.values()])

    if save_cache is not None:
        _prepare_cache_folder(save_cache, sealed=sealed)
    report = [_start_up_checks(recipe)]
    with temporary_stage() as stage:
        prepared = custodian.prepare(recipe, -1, stage, lambda _done, _total: None)
        if sealed:
            return [*report, "this machine can run the recipe; the model is sealed, so no server was started"]
        folder = PlaintextFolder.of_plain(stage / "weights", dict(model_files(model)))
        server = SandboxedServer(recipe, prepared.walls, prepared.devices, stage, folder, echo)
        answers = asyncio.run(_ask(recipe, server, folder))
        if save_cache is not None:
            copy_cache(server.scratch, save_cache)
            report.append(f"cache: saved; to pin it, make the recipe again with --cache {save_cache}")
        return report + answers


def _prepare_cache_folder(folder: Path, *, sealed: bool) -> None:
    """Create the folder now, so that a mistake does not show only after a long start."""
    if sealed:
        raise InputError(
            "a cache can be saved only from an unencrypted model, because the server has to start"
        )
    folder.mkdir(parents=True, exist_ok=True)
    if any(folder.iterdir()):
        raise InputError(f"{folder} is not empty", advice="Name a new folder for the cache.")


def _start_up_checks(recipe: Recipe) -> str:
    """Run the probe. Most of its findings are warnings, because only the server knows what it needs."""
    results = probe.run_probe(recipe)
    for check, problem in results.items():
        if problem and recipe.devices and check in probe.ESSENTIAL:
            raise MachineError("the server could not use its devices", found=f"{check}: {problem}")
        if problem:
            _LOG.warning("start-up check, %s: %s", check, problem)
    passed = f"{list(results.values()).count('')} of {len(results)} pass"
    return f"start-up checks: {'not run' if probe.NOT_RUN in results else passed}"


async def _ask(recipe: Recipe, server: SandboxedServer, folder: PlaintextFolder) -> list[str]:
    # Imported late: it loads the hub, which the cell service must not load.
    from mythos.operations.cell_trial import ask_as_tenant

    relay = Relay(recipe, server.port, server.model, ControlTokens(()))
    kills = memory_kills()
    ready = asyncio.create_task(Loading(server, folder, recipe.patience_seconds).until_ready(relay))
    exited = asyncio.create_task(asyncio.to_thread(server.wait))
    try:
        await asyncio.wait([ready, exited], return_when=asyncio.FIRST_COMPLETED)
        if exited.done():
            kills = memory_kills() - kills
            raise diagnose(exited.result(), server.tail, served=False, memory_kills=kills, recipe=recipe)
        return await ask_as_tenant(relay, ready.result())
    finally:
        server.kill()
        await exited


def serve_cells(path: Path) -> NoReturn:
    """Listen at `path`, for this user and its group, until the process is ended."""
    if os.geteuid() == 0:
        raise InputError(
            "the cell service must not run as root", advice="Run this as a user that nothing else uses."
        )
    with socket.socket(socket.AF_UNIX) as listener:
        if path.is_socket() and listener.connect_ex(str(path)):
            path.unlink()  # nobody listens there any more
    with socket.socket(socket.AF_UNIX) as listener:
        os.umask(0o117)
        try:
            listener.bind(str(path))
        except OSError as error:
            raise InputError(f"cannot listen at {path}", found=error.strerror or str(error)) from error
        os.umask(0o077)
        listener.listen()
        _LOG.info("cells are served at %s", path)
        warden.serve(listener)
