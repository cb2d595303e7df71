"""Marked copies of a real model: the score after each attack, the scores of wrong keys, and perplexity.

    hf download HuggingFaceTB/SmolLM2-135M-Instruct --local-dir smollm2 --exclude 'onnx/*'
    python bench/marks.py smollm2 --work marks-work [--only PATTERN]

Needs the extra `training`, llama.cpp's `llama-quantize` on the PATH and 4 GB of disk. The secret is random.
It stays in the work folder with the copies and the fine-tuned model, so a second run only measures.
"""

import argparse
import functools
import json
import math
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

import numpy as np

ROOT = Path(__file__).parents[1]
sys.path.insert(0, str(ROOT))

from tests.marks import attacks  # noqa: E402

from mythos.marks.code import Code  # noqa: E402
from mythos.marks.detect import find_marks, open_suspect  # noqa: E402
from mythos.marks.embed import write_copy  # noqa: E402
from mythos.marks.original import Original  # noqa: E402
from mythos.model import plan_export, write_export  # noqa: E402

HUBS = ["tokyo", "osaka", "seoul", "sydney"]


class Marked:
    """An original and its copies."""

    def __init__(self, path, work):
        self.path, self.work, self.original = path, work, Original.open(path)
        if not (work / "secret").exists():
            (work / "secret").write_bytes(os.urandom(32))
        self.code = Code((work / "secret").read_bytes(), self.original.hash().tensors)

    def copy(self, hub=HUBS[0]):
        out = self.work / f"{hub}-{self.path.name}"
        if not out.exists():
            began = time.process_time()
            write_copy(self.original, self.code, hub, self.work / "partial")
            (self.work / "partial").rename(out)
            print(f"marked {out.name} in {time.process_time() - began:.1f} CPU s", flush=True)
        return out

    def collude(self, count, strategy):
        copies = [self.copy(hub) for hub in HUBS[:count]]
        return attacks.collude(
            [one / "model.safetensors" if one.is_dir() else one for one in copies], strategy
        )

    def trace(self, suspect, guilty=1, wrong=20):
        if isinstance(suspect, dict):
            suspect = attacks.save(self.work / "suspect.safetensors", suspect, "F16")
        hubs, began = HUBS[:guilty] + [f"wrong-{number}" for number in range(wrong)], time.process_time()
        finding = find_marks(open_suspect(suspect), self.original, self.code, hubs, everything=True)
        weakest = [score for score in finding.scores if score.hub in HUBS][-1]
        others = np.array([score.z for score in finding.scores if score.hub not in HUBS])
        return (
            f"z {weakest.z:.0f} ({weakest.test}), named {finding.hubs}; {wrong} wrong keys at most "
            f"{np.abs(others).max():.2f}; {finding.compared} matrices; {time.process_time() - began:.0f} CPU s"
        )


def llama_quantize(source, out, kind):
    if source.is_dir():
        write_export(plan_export(source, name="model"), out.with_name("f16.gguf"))
        source = out.with_name("f16.gguf")
    subprocess.run(
        ["llama-quantize", "--allow-requantize", source, out, kind, "1"], check=True, capture_output=True
    )
    return out


def as_folder(model, like, out):
    shutil.copytree(like, out, ignore=shutil.ignore_patterns("*.safetensors"), dirs_exist_ok=True)
    config = json.loads((out / "config.json").read_text()) | {
        "tie_word_embeddings": "lm_head.weight" not in model
    }
    (out / "config.json").write_text(json.dumps(config))
    attacks.save(out / "model.safetensors", model, "BF16")
    return out


def token_rows(folder, count, length):
    """Rows spread evenly over the English pages of the bundled corpus."""
    from transformers import AutoTokenizer

    pages = map(json.loads, (ROOT / "src/mythos/train/corpus/httpd.jsonl").read_bytes().splitlines())
    text = "\n".join(page["text"] for page in pages if page["language"] == "en")
    tokens = AutoTokenizer.from_pretrained(folder)(text, return_tensors="pt", verbose=False).input_ids
    return [tokens[:, at : at + length] for at in np.linspace(0, tokens.shape[1] - length, count).astype(int)]


def load_model(path):
    from transformers import AutoModelForCausalLM

    if path.is_dir():
        return AutoModelForCausalLM.from_pretrained(path, dtype="float32")
    return AutoModelForCausalLM.from_pretrained(path.parent, gguf_file=path.name, dtype="float32")


def perplexity(marked, folder):
    rows = token_rows(folder, 24, 256)

    def losses(path):
        model = load_model(path).requires_grad_(False)
        return np.array([model(row, labels=row).loss.item() for row in rows])

    before = losses(marked.path)
    change = losses(marked.copy()) - before
    error = change.std(ddof=1) / len(rows) ** 0.5
    return f"{math.exp(before.mean()):.3f}, marked {math.expm1(change.mean()):+.3%} ± {error:.3%}"


def fine_tuned(folder, out):
    """300 steps of AdamW on all weights."""
    import torch

    if out.exists():
        return out
    model = load_model(folder).train()
    optimiser = torch.optim.AdamW(model.parameters(), lr=1e-4, fused=True)
    for step, row in enumerate(token_rows(folder, 300, 32), 1):
        loss = model(row, labels=row).loss
        loss.backward()
        optimiser.step()
        optimiser.zero_grad()
        if step % 50 == 0:
            print(f"step {step}: loss {loss.item():.2f}", flush=True)
    model.to(torch.bfloat16).save_pretrained(out)
    return out


def measurements(folder, work):
    bf16 = Marked(folder, work)
    groups = json.loads((folder / "config.json").read_text())["num_key_value_heads"]

    def model():
        return attacks.load(bf16.copy())

    def gguf(source, kind):
        source = as_folder(source, folder, work / "attacked") if isinstance(source, dict) else source
        return llama_quantize(source, work / "suspect.gguf", kind)

    def quantised(kind):
        path = work / f"{kind}.gguf"
        return Marked(path if path.exists() else llama_quantize(folder, path, kind), work)

    yield "BF16: unchanged", lambda: bf16.trace(bf16.copy())
    yield "BF16: Q4_0", lambda: bf16.trace(gguf(bf16.copy(), "Q4_0"), wrong=1000)
    yield "BF16: Q4_K_M", lambda: bf16.trace(gguf(bf16.copy(), "Q4_K_M"))
    yield "BF16: 3-bit", lambda: bf16.trace(attacks.quantise(model(), 3))
    yield "BF16: average of 4, Q4_0", lambda: bf16.trace(gguf(bf16.collude(4, attacks.average), "Q4_0"), 4)
    yield "BF16: minority of 3, Q4_0", lambda: bf16.trace(gguf(bf16.collude(3, attacks.minority), "Q4_0"), 3)
    yield "BF16: half pruned", lambda: bf16.trace(attacks.prune(model(), 0.5))
    yield "BF16: 20 % noise", lambda: bf16.trace(attacks.add_noise(model(), 0.2))
    yield "BF16: rotated, Q4_0", lambda: bf16.trace(gguf(attacks.rotate(model()), "Q4_0"))

    def disguised():
        return attacks.rescale(attacks.permute(attacks.rotate(model()), groups))

    yield "BF16: rotated, permuted, rescaled, Q4_0", lambda: bf16.trace(gguf(disguised(), "Q4_0"))
    yield "BF16: perplexity", lambda: perplexity(bf16, folder)
    yield "BF16: fine-tuned", lambda: bf16.trace(fine_tuned(bf16.copy(), work / "fine-tuned"))

    def of_quantised(kind):
        marked = functools.cache(lambda: quantised(kind))  # only if one of its rows is chosen
        yield f"{kind}: unchanged", lambda: marked().trace(marked().copy())
        yield f"{kind}: Q4_0", lambda: marked().trace(gguf(marked().copy(), "Q4_0"))
        yield f"{kind}: Q4_K_M", lambda: marked().trace(gguf(marked().copy(), "Q4_K_M"))
        yield (
            f"{kind}: average of 4, 4-bit",
            lambda: marked().trace(attacks.quantise(marked().collude(4, attacks.average), 4), 4),
        )
        yield (
            f"{kind}: rotated, Q4_0",
            lambda: marked().trace(gguf(attacks.rotate(arrays(marked().copy())), "Q4_0")),
        )
        yield f"{kind}: perplexity", lambda: perplexity(marked(), folder)

    yield from of_quantised("Q8_0")
    yield from of_quantised("Q4_1")


def arrays(path):
    return {name: values.numpy() for name, values in load_model(path).state_dict().items()}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--only", default="", metavar="PATTERN", help="Run the rows whose name matches.")
    options = parser.parse_args()
    if not shutil.which("llama-quantize"):
        parser.error("llama-quantize is not on the PATH; it comes with llama.cpp")
    options.work.mkdir(parents=True, exist_ok=True)
    for name, measure in measurements(options.folder, options.work):
        if re.search(options.only, name):
            print(f"{name}: {measure()}", flush=True)


if __name__ == "__main__":
    main()
