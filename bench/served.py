"""A year of 1,000 tenants and ten million answers: whom it served, beside a recount from the receipts.

    python bench/served.py [--answers N] [--folder DIR]

Every answer is counted as the hub counts it (`UsageRecord`) and, apart from that, from the facts that its receipt
commits to, for whoever owned its tenant on its day. A tenth of the tenants changes owners in the year, and one in
fifty never says who owns it. Then the statement is made by the command that an officer types, three times, of which
the quickest counts. The exit status is 1 if a figure differs.
"""

import argparse
import asyncio
import json
import resource
import subprocess
import sys
import tempfile
import time
from collections import Counter
from datetime import date, timedelta
from pathlib import Path

import numpy as np

from mythos.hub.storage.site_usage import use_of
from mythos.hub.storage.store import Store
from mythos.hub.storage.usage import UsageRecord
from mythos.units import Digest, Instant

TENANTS = 1_000
YEAR = 2025
START = Instant.parse(f"{YEAR}-01-01T00:00:00Z")
COUNTRIES = ("JP", "US", "SG", "DE", "CN", "MO")


def table(chance: np.random.Generator) -> tuple[str, list[list[tuple[int, str | None]]]]:
    """The owners as a file, and for the recount: the country of each tenant from each day of the year on."""
    lines, known = ["tenant,parent,headquarters,since,evidence,checked"], []
    for tenant in range(TENANTS):
        if tenant % 50 == 0:
            lines.append(f"t{tenant},,,,did not answer,")
            known.append([(0, None)])
            continue
        first, second = (COUNTRIES[n] for n in chance.integers(0, len(COUNTRIES), 2))
        lines.append(f"t{tenant},Parent {tenant % 400} {first},{first},,register,{YEAR}-01-02")
        known.append([(0, first)])
        if tenant % 10 == 1:
            day = int(chance.integers(1, 365))
            lines.append(
                f"t{tenant},New {tenant},{second},{date(YEAR, 1, 1) + timedelta(day)},notice,{YEAR}-12-01"
            )
            known[-1].append((day, second))
    return "\n".join(lines) + "\n", known


def answer(folder: Path, answers: int) -> dict[str, tuple[int, int]]:
    """Fill a hub's database; the tokens and milliseconds of each country by the receipts."""
    chance, now = np.random.default_rng(19), [START]
    text, known = table(chance)
    (folder / "owners.csv").write_text(text)
    store = Store(folder / "hub.db")
    store._db.execute("PRAGMA synchronous=OFF")
    weights = str(Digest.of(b"weights"))
    usage = UsageRecord(store, lambda: ("model", weights, None), lambda: now[0])
    tokens, eighths = Counter[str](), Counter[str]()
    made = [np.sort(chance.integers(0, 365 * 86_400, answers))]
    made += [
        chance.integers(low, high, answers) for low, high in ((0, TENANTS), (1, 2000), (1, 800), (1, 64))
    ]
    day = 0
    for at, tenant, prompt, completion, worked in zip(*(map(int, one) for one in made), strict=True):
        if at // 86_400 != day:
            asyncio.run(usage.write())
            day = at // 86_400
        now[0] = Instant(START.micros + at * 1_000_000)
        usage.add(f"t{tenant}", prompt=prompt, completion=completion, compute=worked / 8)
        clocks = {"ended": str(now[0]), "beganMonotonicMicros": 0, "endedMonotonicMicros": worked * 125_000}
        receipt = {"engine": {"promptTokens": prompt, "completionTokens": completion}, "clocks": clocks}
        use = use_of(f"t{tenant}", receipt)
        country = next(
            code
            for since, code in reversed(known[tenant])
            if since <= use.day - START.micros // 86_400_000_000
        )
        tokens[country] += use.tokens
        eighths[country] += round(use.seconds * 8)
    asyncio.run(usage.write())
    store.close()
    return {country: (count, eighths[country] * 125) for country, count in tokens.items()}


def state(words: list[str]) -> tuple[float, float, subprocess.CompletedProcess[bytes]]:
    """Type the command: seconds of CPU, seconds in all, and what it said."""
    before, began = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic()
    done = subprocess.run([sys.executable, "-m", "mythos", *words], capture_output=True)
    wall, after = time.monotonic() - began, resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, wall, done


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--answers", type=int, default=10_000_000)
    parser.add_argument("--folder", type=Path)
    given = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=given.folder) as name:
        folder = Path(name)
        receipts = answer(folder, given.answers)
        site = folder / "site.yaml"
        site.write_text(
            "name: year\nowners: owners.csv\nhubs: [hub.db]\ndevices: [{device: nvidia-h100-sxm, count: 800}]\n"
        )
        words = [
            "access",
            "served",
            "show",
            str(site),
            "--period",
            str(YEAR),
            "--home",
            str(folder / "home"),
            "--json",
        ]
        runs = [state(words) for _ in range(3)]
    cpu, wall, done = min(runs, key=lambda run: run[0])
    if done.returncode not in {0, 1}:
        sys.exit(done.stderr.decode()[-1500:])
    rows = json.loads(done.stdout)["countries"]
    stated = {row["country"]: (row["tokens"], row["computeMilliseconds"]) for row in rows}
    print(
        f"{given.answers:,} answers, {TENANTS:,} tenants: the statement takes {cpu:.1f} s of CPU, {wall:.1f} s in all"
    )
    print(f"{len(stated)} countries, {'equal to' if stated == receipts else 'DIFFERENT FROM'} the recount")
    sys.exit(stated != receipts)


if __name__ == "__main__":
    main()
