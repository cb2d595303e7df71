"""Refuse a server's command that needs more than one machine.

A cell has no network. Such a server would read its weights and then wait for peers that it can never reach.
"""

from __future__ import annotations

import math
import re
from collections.abc import Sequence
from typing import Final

from mythos._base.resources import cores
from mythos.engines.cell.arguments import option_name, option_number, option_value
from mythos.errors import InputError

_RANK_OPTIONS: Final = {
    "vllm": (
        "--tensor-parallel-size",
        "--pipeline-parallel-size",
        "--data-parallel-size",
        "--prefill-context-parallel-size",
    ),
    "sglang": ("--tensor-parallel-size", "--pipeline-parallel-size"),
}
"""The options whose product is the fewest GPUs that a server takes."""

_ONLY_WITH_PEERS: Final = frozenset(
    {
        "--headless",
        "--data-parallel-rank",
        "--data-parallel-external-lb",
        "--data-parallel-hybrid-lb",
        "--rpc",
    }
)
_SINGLE_NODE_VALUES: Final = {
    "--nnodes": "1",
    "--node-rank": "0",
    "--data-parallel-start-rank": "0",
    "--disaggregation-mode": "null",
}
"""The value of each option on a single node."""
_VLLM_SHORT: Final = {"-n": "--nnodes", "-r": "--node-rank"}  # llama-server gives these other meanings
_REMOTE_CACHE: Final = re.compile("kv_producer|kv_consumer|Nixl|Mooncake|P2pNccl|MoRIIO")
_FEWEST_CPU_RANKS: Final = 8  # processes can share a core, so a small machine is allowed a usual node's ranks
_ADVICE: Final = (
    "A model runs on one node, because a cell has no network. Take the card's command for a single node, "
    "with a smaller precision or larger GPUs if the model does not fit. For more throughput, run replicas."
)


def require_one_node(server: str, command: Sequence[str], gpus: int | None = None) -> None:
    """Refuse a command that names other nodes, or that has more ranks than this one.

    Args:
        server: the recipe's kind of server.
        command: the server's command line.
        gpus: how many the cell gets, which is 0 for a server on the CPU; None if the machine is not known.

    Raises:
        InputError: the command needs several nodes.
    """
    if server == "vllm":
        command = [_VLLM_SHORT.get(word, word) for word in command]

    if option := _option_for_peers(command):
        raise InputError("this recipe needs several nodes", found=option, advice=_ADVICE, code="bad_recipe")
    if gpus is None:
        return

    # A rank is one worker process of the server. Where there are GPUs, each rank needs its own.
    rank_options = _RANK_OPTIONS.get(server, ())
    sizes = {option: option_number(command, option) or 1 for option in rank_options}
    ranks = math.prod(sizes.values())
    max_ranks = gpus or max(cores(), _FEWEST_CPU_RANKS)
    if ranks > max_ranks:
        options = " and ".join(f"{option} {size}" for option, size in sizes.items() if size > 1)
        raise InputError(
            "this recipe needs several nodes, or a larger one",
            found=f"{ranks} ranks, from {options}, and the number of GPUs here is {gpus}",
            advice=_ADVICE,
            code="bad_recipe",
        )


def _option_for_peers(command: Sequence[str]) -> str | None:
    """Return an option that only has a meaning if there are other nodes."""
    for word in command:
        if option_name(word) in _ONLY_WITH_PEERS:
            return option_name(word)

    for option, single_node_value in _SINGLE_NODE_VALUES.items():
        value = option_value(command, option)
        if value not in {None, single_node_value}:
            return f"{option} {value}"[:100]

    # The data-parallel ranks that are not local would run on other nodes.
    local_ranks = option_number(command, "--data-parallel-size-local")
    all_ranks = option_number(command, "--data-parallel-size") or 1
    if local_ranks is not None and local_ranks < all_ranks:
        return f"--data-parallel-size-local {local_ranks}"

    has_transfer = any(option_name(word).startswith("--kv-transfer-config") for word in command)
    if has_transfer and any(map(_REMOTE_CACHE.search, command)):
        return "--kv-transfer-config, which separates prefill from decoding"
    return None
