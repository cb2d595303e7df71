"""Make the options that users copy from a model's card take effect in a cell, or refuse them by name.

A card assumes a server that clients reach directly, with a network and the user's own files. In a cell, the
hub is the only client, and it lets no more requests through than the recipe has slots.
"""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Final

from mythos._base import strict_json
from mythos.custody.recipe import MAX_SLOTS
from mythos.engines.cell.arguments import option_name, option_number, option_value
from mythos.errors import InputError

_LOG: Final = logging.getLogger(__name__)
_SLOTS_OPTION: Final = {
    "vllm": "--max-num-seqs",
    "sglang": "--max-running-requests",
    "llamacpp": "--parallel",
}
_SET_BY_DRAFT: Final = frozenset({"--host", "--port", "--served-model-name", "--lora-modules"})
"""A draft that also names the `model` may need these. From a card they are always wrong."""


@dataclass(frozen=True, slots=True)
class _Refusal:
    """Why some options, which are separated by spaces, cannot take effect."""

    reason: str
    advice: str
    options: str


_ONLY_THE_HUB: Final = _Refusal(
    "only the hub talks to it",
    "Leave it out. Tenants use the hub's own address, model name and API keys.",
    "--uds --api-key --api-key-file --ssl-keyfile --ssl-certfile --ssl-key-file --ssl-cert-file --root-path "
    "--api-prefix --allowed-origins --grpc",
)
_REFUSALS: Final = (
    _ONLY_THE_HUB,
    _Refusal(
        "the hub passes no such input to it",
        "Leave it out. Tenants send text, and images inside the request.",
        "--allowed-local-media-path --allowed-media-domains --enable-prompt-embeds --enable-mm-embeds "
        "--trust-request-chat-template",
    ),
    _Refusal(
        "a cell has no network",
        "Leave it out.",
        "--hf-repo --model-url --kv-events-config --otlp-traces-endpoint --tool-server",
    ),
    _Refusal("approvers would not see the options in that file", "Pass the options themselves.", "--config"),
)
_WITHOUT_EFFECT: Final = {option: refusal for refusal in _REFUSALS for option in refusal.options.split()}

_FILE_OPTIONS: Final = (
    "--chat-template-file",
    "--tool-parser-plugin",
    "--reasoning-parser-plugin",
    "--tokenizer",
    "--spec-model",
    "--speculative-config.model",
    "--speculative-draft-model-path",
    "--model-draft",
)
_BUILT_IN_DRAFTERS: Final = frozenset({"ngram", "[ngram]", "suffix", "mtp"})


def refuse_without_effect(server: str, command: Sequence[str], card: Sequence[str] = ()) -> None:
    """Refuse an option that no tenant would notice, or that would cut the hub off from the server.

    Args:
        server: the recipe's kind of server. Nothing is known of the options of `other`.
        command: the whole command line.
        card: its part that the user gave after `--`.
    """
    refused = {name: _ONLY_THE_HUB for name in map(option_name, card) if name in _SET_BY_DRAFT}
    for word in card if server == "other" else command:
        name = option_name(word).partition(".")[0]  # vLLM takes a key of a JSON option after a dot
        if name in _WITHOUT_EFFECT:
            refused[name] = _WITHOUT_EFFECT[name]

    if refused:
        name = min(refused)
        message = f"{name} cannot be passed to the server, because {refused[name].reason}"
        raise InputError(message, advice=refused[name].advice)


def slots_for(server: str, command: Sequence[str], chosen: int | None) -> int | None:
    """Return the slots with which a command's own sizes take effect; None if it says nothing about them.

    Args:
        server: the recipe's kind of server.
        command: the command line, in which the draft's placeholders are still open.
        chosen: the slots that the user asked for, if any.

    Raises:
        InputError: the command contradicts `chosen`, or asks for more slots than a recipe may have.
    """
    option = _SLOTS_OPTION.get(server)
    wanted = option_number(command, option) if option else None
    if not wanted:
        if server == "llamacpp" and chosen is None and option_number(command, "--ctx-size"):
            _LOG.warning("--ctx-size is divided among the slots, so there is one; for more, use --context")
            return 1
        return chosen

    if server == "vllm":  # its limit is for each data-parallel rank
        wanted *= option_number(command, "--data-parallel-size") or 1
    if wanted > MAX_SLOTS:
        raise InputError(
            f"{option} asks for {wanted} requests at once, and a recipe has at most {MAX_SLOTS} slots",
            advice="Lower it, or leave it out and give --slots.",
        )

    # vLLM and SGLang queue what exceeds their limit. llama-server is told the slot of each request.
    must_be_equal = server == "llamacpp"
    if chosen is not None and (chosen != wanted if must_be_equal else chosen < wanted):
        raise InputError(
            f"{option} asks for {wanted} requests at once, and the hub would let {chosen} through",
            advice=f"Give only one of {option} and --slots (`slots` in a draft).",
        )
    return chosen or wanted


def require_visible_files(server: str, command: Sequence[str], shown: Sequence[str]) -> None:
    """Refuse an option that names a file outside the cell, or a model that would have to be downloaded.

    Args:
        server: the recipe's kind of server.
        command: the whole command line.
        shown: the files and folders that the cell has beside the model.
    """
    folders = ["{model}", "{adapter}", *shown]
    for option, name in _named_files(server, command):
        if not any(PurePosixPath(name).is_relative_to(folder) for folder in folders):
            raise InputError(
                f"{option} names something that the server will not find in its cell",
                found=name[:200],
                advice="A cell has no network and only pinned files. Put it into the model's folder and "
                "write {model}/NAME, or below `lib` in the server's environment and give its full path.",
            )


def _named_files(server: str, command: Sequence[str]) -> Iterator[tuple[str, str]]:
    names = {option: option_value(command, option) for option in _FILE_OPTIONS if server != "other"}

    # vLLM also takes the text of a template here, and the other servers the name of a built-in one.
    template = option_value(command, "--chat-template") or ""
    is_text = "{{" in template or "{%" in template
    if server == "vllm" and "/" in template and not is_text:
        names["--chat-template"] = template

    with contextlib.suppress(ValueError, AttributeError):  # the server reports what it cannot parse
        speculative = strict_json.loads(option_value(command, "--speculative-config") or "{}")
        names["--speculative-config"] = speculative.get("model")

    for option, name in names.items():
        if isinstance(name, str) and name not in _BUILT_IN_DRAFTERS:
            yield option, name
