"""How many entries a day of traffic adds to the log: the hub's own code, on a day that passes in a minute or two.

    python bench/day.py [--answers 10] [--decisions 1] [--hours 24] [--begin 2026-06-12T00:00:00Z] [--json]

Each second has so many answers, with a receipt each, and so many decisions about people. Receipts, decisions and usage are gathered, timed and
signed by the code of a running hub; no engine answers, and time is an argument. The lease's renewals are added as
a hub with a lease of a day makes them.
"""

import argparse
import asyncio
import json
import tempfile
from collections import Counter
from pathlib import Path
from typing import Any

from mythos.access.decide import Decision
from mythos.access.follow import DirectiveSet
from mythos.access.people import UNKNOWN, Entities, Person
from mythos.access.record import Record
from mythos.evidence.note import SigningKey
from mythos.evidence.statement import Envelope, Statement
from mythos.hub.policy.people import DecisionLog
from mythos.hub.storage.receipts import Receipts, Vault
from mythos.hub.storage.store import BatchRow, open_store
from mythos.hub.storage.usage import UsageRecord
from mythos.units import Digest, Instant

RENEWALS = 2
"""Of a lease of a day, which is renewed at half of what is left."""
WEIGHTS = str(Digest.of(b"weights"))


class Counted(Receipts):
    """Receipts whose log counts what it is given, and proves nothing."""

    def __init__(self, *what: Any, **more: Any) -> None:
        super().__init__(*what, **more)
        self.entries = Counter[str]()

    async def post(self, statements: list[Statement], **facts: bytes) -> None:
        self.entries.update(str(statement.act) for statement in statements)
        await self._store.run(self._store.post, [], facts)

    def _prove(self, pending: BatchRow) -> bytes:
        self.entries[str(Envelope.parse(pending.entry).statement().act)] += 1
        return b"{}"


async def day(folder: Path, begin: Instant, seconds: int, answers: int, decisions: int) -> Counter[str]:
    """Live through so many seconds from `begin`; the entries by their kind."""
    now = begin
    (folder / "keys").mkdir()
    with open_store(folder, exclusive=True) as store:
        signer, clock = SigningKey.generate("hub"), lambda: now.micros / 1e6
        receipts = Counted(store, Vault(bytes(32)), signer, "unix:/nowhere", clock=clock)
        usage = UsageRecord(store, lambda: ("model", WEIGHTS, None), lambda: now)
        minutes, due, held = DecisionLog(folder), 0.0, (DirectiveSet(), Entities({}, {}))
        store._db.execute("PRAGMA synchronous=OFF")  # pyright: ignore[reportPrivateUsage] (no power is cut here)
        for second in range(seconds):
            now = begin.plus(second)
            rows = [(f"{second}.{n}", "t", "model", WEIGHTS, now.micros, b"leaf") for n in range(answers)]
            store._db.executemany(  # pyright: ignore[reportPrivateUsage] (one commit for a second)
                "INSERT INTO receipts(id,tenant,model,weights,opened,leaf) VALUES(?,?,?,?,?,?)", rows
            )
            usage.add("t", sent=500 * answers, completion=100 * answers)
            for name, *_ in rows[:decisions]:
                minutes.add(Record.of(
                    *held, Person(name, UNKNOWN), Decision("no_directive"), hub="hub", request=name, model="model",
                    act="access", lo=now, hi=now, log_size=1,
                ))  # fmt: skip
            if clock() >= due:
                due = clock() + await receipts.publish_due()
            if second % 60 == 59:
                minutes.write()
                await minutes.close(receipts, now)
                await usage.write()
                await usage.state(receipts.post, "hub")
                for path in (folder / "decisions").glob("*.records"):
                    if now.since(Instant(int(path.stem))) > 3600:
                        path.unlink()
        return receipts.entries


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--answers", type=int, default=10, help="in a second")
    parser.add_argument("--decisions", type=int, default=1, help="about people, in a second")
    parser.add_argument("--hours", type=float, default=24.0)
    parser.add_argument("--begin", type=Instant.parse, default=Instant.parse("2026-06-12T00:00:00Z"))
    parser.add_argument("--json", action="store_true")
    asked = parser.parse_args()
    seconds = round(asked.hours * 3600)
    with tempfile.TemporaryDirectory(prefix="day-") as folder:
        found = asyncio.run(day(Path(folder), asked.begin, seconds, asked.answers, asked.decisions))
    found["lease"] = round(RENEWALS * seconds / 86_400)
    document = {"answers": seconds * asked.answers, "entries": found.total(), **found}
    print(json.dumps(document) if asked.json else "\n".join(f"{k}: {v:,}" for k, v in document.items()))


if __name__ == "__main__":
    main()
