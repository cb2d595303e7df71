"""The library's own HTTP server on a model, with the sizes that an engine of the hub would have.

    python library_server.py MODEL SLOTS THREADS CONTEXT BATCH

It prints its port and ends when its input does.
"""

from __future__ import annotations

import json
import os
import sys

from mythos.engines.llama import set_environment


def main(model: str, slots: int, threads: int, context: int, batch: int) -> None:
    set_environment()
    import xllamacpp

    params = xllamacpp.CommonParams()
    params.model.path = model
    params.model_alias = {"m"}
    params.hostnames = ["127.0.0.1"]
    params.ui = False
    params.verbosity = 0
    params.cpuparams.n_threads = threads
    params.n_ctx, params.n_parallel = context * slots, slots
    params.n_batch = params.n_ubatch = batch
    params.cache_ram_mib = 0
    params.fit_params = params.warmup = False
    server = xllamacpp.Server(params)
    print(json.dumps({"port": int(server.listening_address.rpartition(":")[2])}), flush=True)
    sys.stdin.read()
    os._exit(0)


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
