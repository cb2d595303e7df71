"""Make a recipe for this machine and a model from a *draft*, a YAML template such as those in `recipes/`.

A draft leaves open what depends on the machine and the model: where the server is installed, the GPUs, the
names of the model's files. The recipe fixes all of that, and is what approvers read. Nothing is guessed: what
cannot be derived from the model's folder has to be given.
"""

from __future__ import annotations

import fnmatch
import logging
import os
import re
import shutil
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any, Final

from mythos._base import strict_yaml
from mythos._base.records import Reader, exactly, misread
from mythos.custody.recipe import recipe_problem
from mythos.engines.cell import card_options, devices, installation, walls
from mythos.engines.cell.arguments import option_name, option_value
from mythos.engines.cell.caches import CACHE_VARIABLE, check_cache
from mythos.engines.cell.claims import require_claims
from mythos.engines.cell.model_files import ModelFiles
from mythos.engines.cell.nodes import require_one_node
from mythos.errors import FormatError, InputError, MachineError
from mythos.evidence.predicates import Recipe

SHIPPED: Final = Path(__file__).with_name("recipes")
_PARTS: Final = ("bin", "lib", "lib64", "include", "pyvenv.cfg")
"""The parts of an installation prefix that are pinned. The whole prefix may be a home folder with keys."""
_PLACEHOLDER: Final = re.compile(r"\{(slots|gpus|ranks|context|tokens|gguf|projector)\}")
_PASSED: Final = ("model", "scratch_bytes", "patience_seconds")
_TEXT_ONLY: Final = frozenset({"--language-model-only", "--no-mmproj"})
_TENSOR_PARALLEL: Final = "--tensor-parallel-size"
_LOG: Final = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class RecipeTemplate:
    """A draft as it is written. Each key of `when` is a pattern of a trait; see `ModelFiles.traits`."""

    from_: str | None = None
    server: str | None = None
    program: str | None = None
    command: tuple[str, ...] | None = None
    options: dict[str, Any] | None = None
    environment: dict[str, str] | None = None
    files: tuple[str, ...] | None = None
    image: str | None = None
    cache: str | None = None
    devices: tuple[str, ...] | None = None
    walls: str | None = None
    slots: int | None = None
    context: int | None = None
    model: str | None = None
    vision: bool | None = None
    scratch_bytes: int | None = None
    patience_seconds: int | None = None
    when: dict[str, RecipeTemplate] | None = None


def _positive_integer(value: Any) -> int:
    if not isinstance(value, str) or not re.fullmatch("[1-9][0-9]{0,14}", value):
        raise misread("a whole number from 1", value)
    return int(value)


_READER: Final = Reader(
    {str: exactly(str, "text"), int: _positive_integer, bool: exactly(bool, "true or false")}, FormatError
)


def shipped() -> list[str]:
    """List the drafts that come with Mythos."""
    return sorted(path.stem for path in SHIPPED.glob("*.yaml"))


def read_drafts(name: str) -> list[RecipeTemplate]:
    """Read a built-in draft or a file. The list starts with the draft that it inherits `from`."""
    path = SHIPPED / f"{name}.yaml" if name in shipped() else Path(name)
    if not path.is_file():
        raise InputError(f"there is no engine {name!r}", expected=f"{', '.join(shipped())} or a YAML file")
    draft: RecipeTemplate = _READER.read(
        RecipeTemplate, strict_yaml.loads(path.read_bytes(), where=path.name), path.name
    )
    if draft.from_ is not None and draft.from_ not in shipped():
        raise FormatError(f"{path.name}.from is wrong", expected=", ".join(shipped()), found=draft.from_[:60])
    for layer in (draft, *(draft.when or {}).values()):
        for option, value in (layer.options or {}).items():
            if not isinstance(value, str | bool):
                raise FormatError(
                    f"{path.name}: the option {option} is wrong", expected="a text, true or false"
                )
    for trait in draft.when or ():
        if not re.fullmatch("cpu|gpu|adapter|tool-parser|type=.+", trait):
            raise FormatError(
                f"{path.name}.when is wrong",
                expected="cpu, gpu, adapter, tool-parser or type=…",
                found=trait[:60],
            )
    return [*(read_drafts(draft.from_) if draft.from_ else ()), draft]


def check_draft(name: str, *, audited: bool = False) -> None:
    """Refuse a draft that is wrong, lacks its program or needs several nodes, without hashing anything."""
    drafts = read_drafts(name)
    gpus = devices.resolve(_device_names(drafts)).gpus
    draft = _merged(drafts, ModelFiles().traits(gpus))
    _program(name, draft)
    _check_options(draft, (), gpus)
    if audited:
        require_claims(draft.get("server", "other"), [*draft["command"], *draft.get("options", ())])


def _device_names(drafts: list[RecipeTemplate]) -> tuple[str, ...]:
    names = _merged(drafts, set()).get("devices")
    return devices.default_names() if names is None else names


def _check_options(draft: Mapping[str, Any], arguments: Sequence[str], gpus: int) -> None:
    server = draft.get("server", "other")
    words = [*_words(draft), *arguments]
    require_one_node(server, words, gpus)
    card_options.refuse_without_effect(server, words, arguments)


def _program(name: str, draft: Mapping[str, Any]) -> str:
    if not draft.get("command"):
        raise FormatError(
            f"{name} names no command", advice="Give `command`, or start `from` a shipped engine."
        )
    return _find(draft.get("program", draft["command"][0]), draft.get("image"))


def make_recipe(
    name: str,
    model: ModelFiles,
    given: RecipeTemplate | None = None,
    *,
    arguments: Sequence[str] = (),
    progress: Callable[[int, int], None] = lambda _done, _total: None,
) -> tuple[Recipe, str]:
    """Make a recipe. Return it, and the reason why its isolation level is not `full` ("" if it is).

    Args:
        name: a shipped draft, or a file.
        model: what is to be served.
        given: overrides the draft.
        arguments: are appended to the server's command, and replace the draft's options of the same names.
        progress: called with the number of bytes of the server's files hashed so far, and the total.

    Raises:
        InputError, FormatError, MachineError: the draft is wrong, or does not fit the model or the machine.
    """
    drafts = [*read_drafts(name), given or RecipeTemplate()]
    names = _device_names(drafts)
    gpus = devices.resolve(names).gpus
    traits = model.traits(gpus)
    if option_value([*_words(_merged(drafts, traits)), *arguments], "--tool-call-parser"):
        traits.add("tool-parser")
    draft = _merged(drafts, traits)
    server = draft.get("server", "other")
    program = _program(name, draft)
    image = draft.get("image")
    _check_options(draft, arguments, gpus)

    own_drafts = drafts[-1:] if name in shipped() else drafts[-2:]
    chosen_slots = _merged(own_drafts, traits).get("slots")
    if slots := card_options.slots_for(server, [*_words(draft), *arguments], chosen_slots):
        draft["slots"] = slots

    command = (program, *_command_line(draft, arguments, model, gpus))
    if server in {"vllm", "sglang"}:
        _check_parsers(command, model, declined=draft.get("options", {}).get("--reasoning-parser") is False)
    files = (image,) if image else draft.get("files") or tuple(sorted(set(_installed(Path(program)))))
    environment = draft.get("environment", {})
    if cache := draft.get("cache"):
        cache = cache if image else os.path.realpath(_absolute(cache))
        check_cache(cache, image or "")
        files = files if image else (*files, cache)
        environment = environment | {CACHE_VARIABLE: cache}
    card_options.require_visible_files(server, command, ["/"] if image else ["/usr", *files])
    model.require_named([*command, *environment.values()])

    installed = installation.examine(files, image=bool(image), progress=progress)
    level, lacking = walls.probe().level(os.geteuid(), installed.changeable)
    sees = model.projector is not None if server == "llamacpp" else "vision_config" in model.config
    sees = sees and _TEXT_ONLY.isdisjoint(map(option_name, command))
    recipe = Recipe(
        server=server,
        command=command,
        environment=environment,
        files=files,
        digest=installed.digest,
        walls=draft.get("walls", level),
        slots=draft.get("slots", 1),
        image=bool(image),
        devices=names,
        vision=draft.get("vision", sees),
        **{key: draft[key] for key in _PASSED if key in draft},
    )
    if fault := recipe_problem(recipe):
        raise FormatError(f"the recipe of {name} {fault}")
    return recipe, lacking


def _command_line(
    draft: Mapping[str, Any], arguments: Sequence[str], model: ModelFiles, gpus: int
) -> list[str]:
    """Return the server's arguments: those of the draft, filled in, and then the given ones."""
    replaced = {option_name(word) for word in arguments if word.startswith("-")}
    options = {
        name: value for name, value in draft.get("options", {}).items() if option_name(name) not in replaced
    }
    draft = {**draft, "options": options}
    slots = draft.get("slots", 1)
    context = draft.get("context")
    words = [*_words(draft), *arguments]
    values = {"slots": slots, "gpus": gpus, "context": context, "tokens": context and context * slots}
    ranks = _ranks(words, model, gpus) if any("{ranks}" in word for word in words) else None
    values |= {"ranks": ranks, "gguf": model.without_companions(words).gguf, "projector": model.projector}
    line = [*_arguments(draft, values, model), *arguments]
    if draft.get("server") == "vllm" and not model.heads_allow(size := _size(line, _TENSOR_PARALLEL)):
        raise InputError(
            f"vLLM cannot split this model's attention heads among {size} ranks",
            expected=f"{_TENSOR_PARALLEL} {model.most_ranks(size)}",
        )
    return line


def _words(draft: Mapping[str, Any]) -> list[str]:
    """Return a draft's command and its options, with their placeholders still in them."""
    words = list(draft.get("command", ()))
    for name, value in draft.get("options", {}).items():
        if value is not False:
            words += [name] if value is True else [name, value]
    return words


def _size(words: Sequence[str], option: str) -> int:
    value = option_value(words, option) or "1"
    if not re.fullmatch("[1-9][0-9]{0,5}", value):
        raise InputError(f"{option} is wrong", expected="a whole number from 1", found=value[:60])
    return int(value)


def _ranks(words: Sequence[str], model: ModelFiles, gpus: int) -> int:
    """Choose how many GPUs share each layer, among those that the other kinds of parallelism leave."""
    available = max(
        1, gpus // _size(words, "--pipeline-parallel-size") // _size(words, "--data-parallel-size")
    )
    if available > 1 and model.heads is None:
        raise InputError(
            "the number of the model's attention heads is not known, so the model cannot be split among GPUs",
            found="a sealed folder" if model.sealed else "no num_attention_heads in config.json",
            advice=f"Ask its owner for the number of ranks, and pass it: -- {_TENSOR_PARALLEL} {available}. "
            "For `mythos up`, write it under `options` in a draft, and pass that file as --engine.",
        )
    if (ranks := model.most_ranks(available)) < available:
        _LOG.warning(
            "this model can be split among only %d of %d GPUs; the others stay idle", ranks, available
        )
    return ranks


def _check_parsers(command: Sequence[str], model: ModelFiles, *, declined: bool) -> None:
    """Warn about missing parsers, and refuse a model whose reasoning would be sent as its answer."""
    how = (
        "the model's card names it; pass it after -- to `mythos cell recipe`, or write it under `options` in "
        "a draft, which `mythos up` takes as --engine"
    )
    if not declined and option_value(command, "--reasoning-parser") is None:
        if model.always_reasons:
            raise InputError(
                "this model reasons before every answer, and without a parser tenants would get that as text",
                advice=f"Add --reasoning-parser NAME: {how}.",
            )
        if model.reasons or model.sealed:
            _LOG.warning("without --reasoning-parser the server may not separate reasoning: %s", how)
    if (model.takes_tools or model.sealed) and option_value(command, "--tool-call-parser") is None:
        _LOG.warning("without --tool-call-parser, tools are described in a form of the hub's own: %s", how)


def _merged(drafts: list[RecipeTemplate], traits: set[str]) -> dict[str, Any]:
    """Merge drafts in order, each followed by its `when` sections that match. Mappings are combined."""
    merged: dict[str, Any] = {}
    for draft in drafts:
        applying = [part for pattern, part in (draft.when or {}).items() if fnmatch.filter(traits, pattern)]
        for layer in (draft, *applying):
            for key in fields(layer):
                if (value := getattr(layer, key.name)) is not None:
                    joined = key.name in {"options", "environment"}
                    merged[key.name] = merged.get(key.name, {}) | value if joined else value
    if "image" in merged:
        merged["image"] = _absolute(merged["image"])
    return merged | ({"files": tuple(map(_absolute, merged["files"]))} if "files" in merged else {})


def _absolute(path: str) -> str:
    return os.path.normpath(Path(path).expanduser().absolute())


def _arguments(draft: Mapping[str, Any], values: Mapping[str, object], model: ModelFiles) -> Iterator[str]:
    """Fill in the command and the options. An option whose placeholder has no value is left out."""

    def filled(text: str) -> str | None:
        known = all(values[name] is not None for name in _PLACEHOLDER.findall(text))
        return _PLACEHOLDER.sub(lambda match: str(values[match[1]]), text) if known else None

    for word in draft["command"][1:]:
        if (argument := filled(word)) is None:
            found = ", ".join(sorted(model.ggufs))[:300] or "no GGUF file"
            needs = "exactly one GGUF model, whole or split" if "{gguf}" in word else f"a value for {word}"
            raise InputError("this engine cannot serve this model", expected=needs, found=found)
        yield argument
    for option, value in draft.get("options", {}).items():
        if value is True:
            yield option
        elif value is not False and (argument := filled(value)) is not None:
            yield from (option, argument)


def _find(program: str, image: str | None) -> str:
    if image:
        paths = (
            [program]
            if "/" in program
            else [f"{folder}/{program}" for folder in ("/usr/local/bin", "/usr/bin")]
        )
        found = next((path for path in paths if os.path.lexists(image + path)), None)
    else:
        found = shutil.which(program) or shutil.which(program, path=Path(sys.executable).parent)
        if found:  # a virtual environment's Python works only if it is started through its link
            in_environment = (Path(found).parent / "../pyvenv.cfg").exists()
            found = _absolute(found) if in_environment else os.path.realpath(found)
    if not found:
        raise MachineError(
            f"there is no program {program} " + (f"in {image}" if image else "on PATH"),
            advice="Install it in an environment of its own, and put that on PATH.",
        )
    return found


def _installed(program: Path) -> Iterator[str]:
    """Yield the paths that a program needs beside /usr: its prefix, and those of its Python."""
    if program.parent.name != "bin":
        yield from map(str, (program, *program.parent.glob("*.so*")))
        return
    with program.open("rb") as file:
        shebang = re.match(rb"#!\s*(/\S+)", file.read(4096))
    pythons = [Path(os.fsdecode(shebang[1]))] if shebang else []
    pythons += [program.with_name("python")] if (program.parents[1] / "pyvenv.cfg").exists() else []
    while pythons and pythons[-1].is_symlink() and len(pythons) < 40:  # the kernel's limit of links
        pythons.append(Path(os.path.normpath(pythons[-1].parent / pythons[-1].readlink())))
    prefixes = {path.parents[1] for path in pythons if path.parts[1] not in {"usr", "bin"}}
    for prefix in {program.parents[1], *prefixes}:
        yield from (str(prefix / part) for part in _PARTS if os.path.lexists(prefix / part))
        yield from (
            str(path.resolve()) for path in prefix.glob("lib/python3*/site-packages") if path.is_symlink()
        )
