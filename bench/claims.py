"""Measure audits of an agent's traffic, on a home that is up with `--auditor` and was seeded.

    python bench/claims.py HOME URL --send 10000 --out answers.json     # the traffic, and its transcripts
    python bench/claims.py HOME --read answers.json --original MODEL [--scorer URL] [--grammars]

The second checks the transcripts with any weights of the same tokenizer, as if those had been granted. It needs no
hub, so `faketime` can move it to another day. `--grammars` takes JSON and tool calls alone, and stops at an alarm.
"""

from __future__ import annotations

import argparse
import contextlib
import functools
import itertools
import json
import re
import time
from collections import Counter
from collections.abc import Generator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path

import httpx
import numpy as np

from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.operations.audits import Auditor
from mythos.units import Digest
from mythos.watch.acceptance import Exact, Rule, Tolerance
from mythos.watch.audit import judge
from mythos.watch.audit_folder import seed_key
from mythos.watch.claims import ClaimChecker
from mythos.watch.hub_client import Transcript
from mythos.watch.margins import Scores, pooled
from mythos.watch.reference import open_reference
from mythos.watch.replay import CheckedAnswer, Checker
from mythos.watch.scorers import open_scorer

TOPICS = "rivers,Tokyo,bread,volcanoes,chess,trains,bees,jazz,glaciers,tea,bridges,Mars,東京の天気".split(",")
TEXT = {"type": "string"}
NOTE = {"type": "object", "properties": {"title": TEXT, "text": TEXT}, "required": ["title", "text"]}
TOOLS = [{"type": "function", "function": {"name": "save_note", "parameters": NOTE}}]
STREAM = {"stream": True, "stream_options": {"include_usage": True}}
KINDS = (
    {"response_format": {"type": "json_schema", "json_schema": {"name": "note", "schema": NOTE}}},
    {"tools": TOOLS, "tool_choice": "required"},
    {"response_format": {"type": "json_object"}, "seed": 7},
    {"tools": TOOLS, "frequency_penalty": 0.5, "presence_penalty": 0.3} | STREAM,
    {"logprobs": True, "top_logprobs": 1, "stop": ["\n\n3."], "temperature": 0},
)
ASKED = ("Write a long note about {}.", "Explain {} to a child, at length.", "List five facts about {}.")


def send(home: Path, url: str, tokens: int, at_once: int) -> list[Transcript]:
    """Send requests until so many tokens are answered, and open their transcripts as the auditor."""
    key, names = (home / "tenant/api.key").read_text().strip(), list[str]()
    auditor = Auditor(Party(Home(home), "approver-a"), "host", [url])
    with httpx.Client(base_url=url, headers={"authorization": f"Bearer {key}"}, timeout=3600) as client:

        def ask(number: int) -> int:
            text = ASKED[number % len(ASKED)].format(TOPICS[number % len(TOPICS)])
            body = {"messages": [{"role": "user", "content": text}], "max_tokens": 160, "temperature": 0.8}
            reply = client.post("/v1/chat/completions", json=body | KINDS[number % len(KINDS)])
            names.append(reply.raise_for_status().headers["x-mythos-receipt"])
            return int(re.findall(r'"completion_tokens": ?(\d+)', reply.text)[-1])

        def work(_worker: int) -> None:
            while sum(answered) < tokens:
                answered.append(ask(next(numbers)))

        answered, numbers = list[int](), itertools.count()
        with ThreadPoolExecutor(at_once) as pool:
            list(pool.map(work, range(at_once)))
        while any(client.get(f"/v1/receipts/{name}").status_code == 202 for name in names):
            time.sleep(2)
    with auditor.client() as hub:
        batches = [logged.predicate for logged in auditor.history().batches]
        opened = [hub.open(batch, place) for batch in batches for place in range(batch.count)]
    return [
        transcript for transcript in opened if isinstance(transcript, Transcript) and transcript.id in names
    ]


@contextlib.contextmanager
def checking(first: Transcript, given: argparse.Namespace) -> Generator[tuple[Checker | ClaimChecker, Rule]]:
    """Load the weights for the kind of engine that answered, and name the default rule for it."""
    weights = Digest.parse(first.weights.decode())
    if b'"claims"' in first.closed:
        with open_scorer(given.original, server=given.scorer, threads=1) as scorer:
            yield ClaimChecker(scorer, weights), Tolerance(1, weights, 0, 0)
    else:
        secret = Auditor(Party(Home(given.home), "approver-a"), "host").folder.secret
        with open_reference(given.original, threads=1) as reference:
            yield Checker(reference, weights, functools.partial(seed_key, secret)), Exact()


def has_grammar(transcript: Transcript) -> bool:
    """Tell whether a request demands JSON or a call."""
    return bool(json.loads(transcript.request).keys() & {"response_format", "tool_choice"})


def measure(transcripts: list[Transcript], given: argparse.Namespace) -> None:
    """Print how far the answers deviate, and the verdicts on them all and on windows of 1,000 tokens."""
    began, checked, answers, written, covered = (
        time.process_time(),
        list[CheckedAnswer](),
        list[Scores](),
        0,
        0,
    )
    with checking(transcripts[0], given) as (checker, rule):
        for transcript in filter(has_grammar, transcripts) if given.grammars else transcripts:
            checked.append(result := checker.check(transcript, range(2**31)))
            answers.append(result.scores)
            written += (tokens := json.loads(transcript.engine)["completionTokens"])
            covered += 0 if result.problem or result.skipped else tokens
            if given.grammars and not rule.accepts(answers):
                break
    total = pooled(answers)
    print(f"{written:,} tokens in {len(answers)} answers, {covered:,} of them in re-checked ones")
    print("not re-checked:", Counter(filter(None, (result.problem or result.skipped for result in checked))))
    print(
        f"{len(total.margins):,} compared in {time.process_time() - began:.0f} CPU s: {judge(answers, rule)}"
    )
    if isinstance(rule, Tolerance):
        mean = rule.deviation(total)
        capped = [np.minimum(answer.margins, 4 * rule.limit) - mean for answer in answers]
        print(f"mean deviation {mean:.3f}; in one answer at most {max(map(rule.deviation, answers)):.3f}")
        alike = sum(c.sum() ** 2 for c in capped) / sum((c**2).sum() for c in capped)
        print(f"tokens that count as one: {alike:.1f}")
    else:
        print(f"{len(total.mismatches)} differ, at most by {total.margins.max():.4f}")
    windows = np.cumsum([len(answer.margins) for answer in answers]) // 1000
    groups = [
        [a for a, w in zip(answers, windows, strict=True) if w == window] for window in range(windows[-1])
    ]
    print(f"alarms in {len(groups)} windows: {sum(not rule.accepts(group) for group in groups)}")
    if given.out:
        given.out.write_text(json.dumps([answer.margins.round(3).tolist() for answer in answers]))


def main() -> None:
    """Send or measure."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("home", type=Path)
    parser.add_argument("url", nargs="?")
    parser.add_argument("--send", type=int)
    parser.add_argument("--at-once", type=int, default=4)
    parser.add_argument("--scorer")
    parser.add_argument("--grammars", action="store_true")
    for name in ("--out", "--read", "--original"):
        parser.add_argument(name, type=Path)
    given = parser.parse_args()
    if given.send:
        transcripts = send(given.home, given.url, given.send, given.at_once)
        given.out.write_text(json.dumps([asdict(t) for t in transcripts], default=bytes.decode))
        return
    rows = json.loads(given.read.read_text())
    parts = ("request", "answer", "weights", "engine", "closed")
    transcripts = [Transcript(row["id"], **{name: row[name].encode() for name in parts}) for row in rows]
    measure(transcripts, given)


if __name__ == "__main__":
    main()
