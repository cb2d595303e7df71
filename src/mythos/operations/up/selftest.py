"""Steps 8 to 10 of `mythos up`: ask the hub, and verify its receipt and the dossier."""

from __future__ import annotations

from typing import Any

from mythos._base.files import private_folder, read_private, write_atomic, write_private
from mythos.operations.up.client import ask
from mythos.operations.up.client import receipt as fetch_receipt
from mythos.operations.up.journal import Life


def api_key(life: Life, file: str, name: str, scope: str) -> str:
    """Return the local user's API key, creating it on first use."""
    path = private_folder(life.home.path / "tenant") / file
    if path.exists():
        return read_private(path).decode()
    key: str = life.command("serve-key", "new", "--name", name, "--scope", scope)["key"]
    write_private(path, key.encode())
    return key


def ask_and_verify(life: Life, port: int, key: str, prompt: str, max_tokens: int) -> dict[str, Any]:
    """Steps 8 to 10: one question over HTTP, its receipt checked, the dossier exported and verified."""
    with life.step(8, "Serve") as fact:
        answer = ask(port, key, prompt, max_tokens=max_tokens)
        fact(
            f"{answer.tokens} tokens, the first after {answer.first_token_s:.2f} s: "
            f"{answer.text.strip()[:60]!r}"
        )
    with life.step(9, "Receipt") as fact:
        folder = private_folder(life.home.path / "receipts")
        receipt, text = folder / f"{answer.receipt}.json", folder / f"{answer.receipt}.answer"
        write_atomic(receipt, fetch_receipt(port, key, answer.receipt))
        write_atomic(text, answer.text.encode())
        checked = life.command("verify", str(receipt), "--answer", str(text))
        fact(f"the answer is the one committed, cosigned by {', '.join(checked['witnesses'])}")
    with life.step(10, "Dossier") as fact:
        weights: str = life.facts["serving"]["weights"]
        out = life.home.path / "dossier"
        exported = life.command("dossier", "export", "--weights", weights, "--out", str(out))
        verified = life.command("verify", exported["dossier"])
        fact(f"{verified['acts']} acts, verified offline with {life.home.policy}")
    return {
        "answer": answer.text,
        "weights": weights,
        "receipt": str(receipt),
        "dossier": exported["dossier"],
        "verified": bool(checked["verified"] and verified["verified"]),
        "first_token_s": round(answer.first_token_s, 3),
        "tokens": answer.tokens,
    }
