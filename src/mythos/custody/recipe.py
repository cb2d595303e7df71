"""Check a grant's recipe: which inference server gets the decrypted weights, and in what sandbox."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Collection, Sequence
from typing import Final

from mythos.evidence.canonical_json import canonical
from mythos.evidence.predicates import Recipe
from mythos.units import Digest

FULL: Final = "full"
SHARED_USER: Final = "shared-user"
NO_NAMESPACES: Final = "no-namespaces"
WALLS: Final = (FULL, SHARED_USER, NO_NAMESPACES)
"""The isolation levels of a sandbox, strongest first."""

SERVERS: Final = ("vllm", "sglang", "llamacpp", "transformers", "other")
_VARIABLE: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_DEVICE: Final = re.compile(r"[a-z0-9.-]+/[\w.-]+=[\w.:-]+", re.ASCII)
MAX_SLOTS: Final = 4096

_MODEL_PATH: Final = re.compile(r"""\{model\}/((?:(?!\{model\})[^"'])*)""")
_DRAFT_OPTION: Final = re.compile(r"-md|-sc|--spec.*|--model-draft.*")
_WEIGHT_SUFFIXES: Final = (".safetensors", ".gguf", ".bin", ".pt", ".pth")


def recipe_digest(recipe: Recipe) -> Digest:
    """Return the digest by which shares, statements and receipts name a recipe."""
    return Digest.of(canonical(recipe.to_dict()))


def isolation_suffices(walls: str, allowed: str) -> bool:
    """Tell whether the isolation level `walls` is at least as strong as the weakest one `allowed`."""
    return WALLS.index(walls) <= WALLS.index(allowed)


def recipe_problem(recipe: Recipe) -> str | None:
    """Say why a recipe cannot run, or could mislead whoever reads it. Return None if it is sound.

    Section 7.1 of the protocol defines a sound recipe.
    """
    if recipe.walls not in WALLS:
        return f"needs walls of {', '.join(WALLS)}"
    if recipe.server not in SERVERS:
        return f"needs a server of {', '.join(SERVERS)}"

    # Approvers read these texts before they sign, and a control character could hide a part of one.
    shown_texts = (*recipe.command, *recipe.environment.values(), *recipe.files, recipe.model)
    if not all(text.isprintable() for text in shown_texts):
        return "holds a character that cannot be shown"

    return _problem_with_files(recipe) or _problem_with_resources(recipe)


def missing_model_file(words: Sequence[str], files: Collection[str]) -> str | None:
    """Return a path below `{model}` that a recipe names and the model lacks, or None if all are there.

    Args:
        words: the recipe's command, and the values of its environment.
        files: the names of the model's files.
    """
    for option, word in zip(["", *words], words, strict=False):
        # The folder of a draft model is of no use without its weights.
        is_draft = any(_DRAFT_OPTION.fullmatch(text) for text in (option, word))
        usable = [name for name in files if name.endswith(_WEIGHT_SUFFIXES)] if is_draft else files

        for path in _MODEL_PATH.findall(word):
            if not _is_among(path, usable):
                return path

    return None


def _is_among(text: str, files: Collection[str]) -> bool:
    """Tell whether a text begins with the path of one of these files, or of a folder above one.

    An option can go on after the path, as in `a.gguf:0.5`.
    """
    ends = [separator.start() for separator in re.finditer("[,:; ]|$", text)]
    paths = {posixpath.normpath(text[:end]) for end in ends}
    folders = tuple(f"{path}/" for path in paths)
    return "." in paths or any(f"{name}/".startswith(folders) for name in files)


def _problem_with_files(recipe: Recipe) -> str | None:
    """Say why the recipe's files do not pin down the program that runs, if they do not."""
    program = recipe.command[0] if recipe.command else ""
    if not all(_is_plain_absolute_path(path) for path in (program, *recipe.files)):
        return "needs absolute paths for its program and files"

    # `recipe.digest` covers only `recipe.files`, so the program must be one of them or lie below one.
    is_pinned = recipe.image or any(f"{program}/".startswith(f"{path}/") for path in recipe.files)

    # The server is started through `env`, which would take a path with `=` for a variable and run the next
    # word of the command instead.
    if not is_pinned or "=" in program:
        return "needs a program among its files"

    if recipe.image and len(recipe.files) != 1:
        return "names more than one image, or none"
    if recipe.image and recipe.walls == NO_NAMESPACES:
        return "needs namespaces for its image"

    return None


def _problem_with_resources(recipe: Recipe) -> str | None:
    """Say what is wrong with the recipe's environment, devices or limits, if anything is."""
    if not all(_VARIABLE.fullmatch(name) for name in recipe.environment):
        return "has an invalid environment variable name"
    if not all(_DEVICE.fullmatch(device) for device in recipe.devices):
        return "needs devices by CDI name, like nvidia.com/gpu=all"

    if not 1 <= recipe.slots <= MAX_SLOTS:
        return f"needs 1 to {MAX_SLOTS} slots"
    if recipe.scratch_bytes <= 0 or recipe.patience_seconds <= 0:
        return "needs scratch space and a timeout above zero"

    return None


def _is_plain_absolute_path(path: str) -> bool:
    """Tell whether a path lies below `/`, and has no final slash and no empty, `.` or `..` component."""
    # `normpath` leaves `/` and a leading `//` as they are, so this pattern refuses them.
    is_below_root = re.match("/[^/]", path) is not None
    return is_below_root and posixpath.normpath(path) == path
