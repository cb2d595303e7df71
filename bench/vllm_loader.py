"""Check the `sealed` load format against vLLM's default loader, tensor by tensor.

    python bench/vllm_loader.py FOLDER

FOLDER is a plain Hugging Face model. Needs the extra `vllm` and no GPU: only the loaders run, and no model
is built.
"""

import os
import shutil
import sys
import tempfile
from pathlib import Path

from mythos.custody import SealedCheckpoint
from mythos.custody.seal import seal
from mythos.engines import vllm_loader
from mythos.units import Instant
from mythos.weights import identify


def tensors(folder: Path, load_format: str) -> dict:
    import torch
    from vllm.config import LoadConfig, ModelConfig
    from vllm.model_executor.model_loader import get_model_loader

    config = ModelConfig(str(folder), skip_tokenizer_init=True)
    loader = get_model_loader(LoadConfig(load_format=load_format))
    loader.download_model(config)
    return dict(loader.get_all_weights(config, torch.nn.Module()))


def main() -> None:
    os.environ.update(
        VLLM_TARGET_DEVICE="cpu",
        VLLM_NO_USAGE_STATS="1",
        VLLM_HOST_IP="127.0.0.1",
        HF_HUB_OFFLINE="1",
    )
    plain = Path(sys.argv[1])
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        shutil.copy(plain / "config.json", folder)
        sealed = seal(
            plain,
            folder / "sealed",
            identity=identify(plain),
            release=1,
            keep=lambda _: None,
            now=Instant.now(),
        )
        with SealedCheckpoint(folder / "sealed", sealed.manifest, sealed.deks) as checkpoint:
            print(f"{len(checkpoint.tensors)} tensors are sealed", flush=True)
            vllm_loader.register(checkpoint)
            ours = tensors(folder, vllm_loader.LOAD_FORMAT)
        theirs = tensors(plain, "safetensors")
    equal = sum(ours[name].equal(tensor) for name, tensor in theirs.items())
    print(f"{equal} of {len(theirs)} tensors are equal")
    sys.exit(equal != len(theirs))


if __name__ == "__main__":
    main()
