"""What a question about a small PostgreSQL table costs beside a large table, and beside one ten times as large.

    python bench/ask_database.py [--rows N] [--rounds N]

It starts a server of its own, and needs PostgreSQL's `initdb`. Each question is a process of its own, whose CPU
time and memory include Python and its imports, but not the server.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).parents[1]))

from tests.synthesis.test_postgresql import INITDB, Server

TABLES = """
CREATE TABLE customers (id int PRIMARY KEY, name text, city text);
CREATE TABLE orders (id serial PRIMARY KEY, customer int REFERENCES customers, status text, note text, amount int);
INSERT INTO customers SELECT n, 'Name ' || n, 'City ' || n % 20 FROM generate_series(1, 1000) n;
CREATE ROLE reader LOGIN; GRANT SELECT ON customers, orders TO reader;
"""
ORDERS = """
INSERT INTO orders (customer, status, note, amount)
SELECT 1 + n % 1000, 'state ' || n % 4, md5(n::text), n % 900 FROM generate_series(1, {}) n
"""
CATALOG = """
people: [{id: first}]
tables:
- {name: customers, file: "postgresql:reader/customers", format: postgresql, primary_key: [id],
   columns: [{name: id, type: code}, {name: name}, {name: city}]}
- {name: orders, file: "postgresql:reader/orders", format: postgresql, primary_key: [id],
   foreign_keys: [{column: customer, references: customers.id}],
   columns: [{name: id, type: code}, {name: customer, type: code}, {name: status}, {name: note},
             {name: amount, type: integer}]}
"""


def question_cost(working: Path) -> tuple[float, float]:
    """Ask once, and return the CPU seconds and the peak megabytes."""
    places = {"XDG_CACHE_HOME": "cache", "XDG_STATE_HOME": "state", "PGSERVICEFILE": "services.conf"}
    environment = os.environ | {name: str(working / place) for name, place in places.items()}
    question = ["ask", "How many customers are there?", "--data", "data", "--as", "first"]

    command = [sys.executable, "-m", "mythos", *question]
    with subprocess.Popen(command, cwd=working, env=environment, stdout=subprocess.PIPE) as process:
        _, _, usage = os.wait4(process.pid, 0)
        printed = process.communicate()[0]

    if b"1,000" not in printed:
        raise SystemExit(f"the answer is wrong: {printed!r}")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def measure(server: Server, working: Path, rows: int, rounds: int) -> None:
    costs: list[tuple[float, float]] = []
    with server.connect() as owner:
        owner.execute(TABLES)
        for added, total in ((rows, rows), (9 * rows, 10 * rows)):
            owner.execute(ORDERS.format(added))
            question_cost(working)
            seconds, megabytes = map(
                median, zip(*(question_cost(working) for _ in range(rounds)), strict=True)
            )
            costs.append((seconds, megabytes))
            print(f"beside {total:,} rows: {seconds:.2f} s, {megabytes:.0f} MB")

    print(
        f"ratio: {costs[1][0] / costs[0][0]:.2f} of the CPU time, {costs[1][1] / costs[0][1]:.2f} of the memory"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--rows", type=int, default=60_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if INITDB is None:
        parser.error("PostgreSQL's initdb is not installed")

    with tempfile.TemporaryDirectory() as own, tempfile.TemporaryDirectory(dir="/tmp") as of_server:
        working = Path(own)
        (working / "data").mkdir()
        (working / "data" / "catalog.yaml").write_text(CATALOG)
        (working / "services.conf").write_text(f"[reader]\nhost={of_server}\nuser=reader\ndbname=postgres\n")

        server = Server(Path(of_server), INITDB)
        try:
            measure(server, working, options.rows, options.rounds)
        finally:
            server.stop()


if __name__ == "__main__":
    main()
