"""A question to a CSV file and to a workbook, and the same question again.

    python bench/files.py [--rows 30000 300000] [--only csv]

CPU seconds and memory of `mythos ask` with everything it starts, beside the fastest reader of the same file that
is installed: DuckDB for CSV, Calamine for the workbook.
"""

import argparse
import os
import random
import subprocess
import sys
import tempfile
from datetime import date, timedelta
from pathlib import Path

PEERS = {
    "csv": "import duckdb, sys; print(duckdb.sql(f\"SELECT sum(amount) FROM '{sys.argv[1]}'\").fetchall())",
    "xlsx": "import python_calamine as c, sys; rows = c.CalamineWorkbook.from_path(sys.argv[1])"
    ".get_sheet_by_index(0).to_python(); print(sum(row[6] for row in rows[1:]))",
}
HEADER = ["order_id", "customer", "region", "order_date", "product", "quantity", "amount", "status"]


def rows(count: int):
    """Orders of a company, the same each time."""
    chosen = random.Random(1)
    for number in range(count):
        day = date(2023, 1, 1) + timedelta(chosen.randrange(900))
        yield [
            f"A{number:07}", f"C{chosen.randrange(3000)}", chosen.choice(["Kanto", "Kansai", "Tohoku"]), day,
            f"P{chosen.randrange(200)}", chosen.randrange(1, 20), chosen.randrange(100, 999_999) / 100,
            chosen.choice(["open", "shipped"]),
        ]  # fmt: skip


def write(file: Path, count: int) -> None:
    """The orders as a file of its kind."""
    if file.suffix == ".csv":
        with file.open("w", encoding="utf-8") as out:
            out.writelines(",".join(map(str, row)) + "\n" for row in [HEADER, *rows(count)])
        return
    import openpyxl

    book = openpyxl.Workbook(write_only=True)
    sheet = book.create_sheet("orders")
    for row in [HEADER, *rows(count)]:
        sheet.append(row)
    book.save(file)


def cost(*command: str) -> tuple[float, float]:
    """CPU seconds of a command and all that it waited for, and the megabytes of the largest of them."""
    process = subprocess.Popen([*command], stdout=subprocess.DEVNULL)
    _, status, used = os.wait4(process.pid, 0)
    if status:
        raise SystemExit(f"{command[0]} failed")
    return used.ru_utime + used.ru_stime, used.ru_maxrss / 1024


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--rows", type=int, nargs="+", default=[30_000, 300_000])
    parser.add_argument("--only", choices=PEERS, help="measure one kind of file")
    options = parser.parse_args()
    print(f"{'file':6}{'rows':>10}{'first':>9}{'again':>9}{'again/first':>13}{'MB':>7}{'first/peer':>12}")
    for kind, peer in PEERS.items():
        if options.only not in {None, kind}:
            continue
        for count in options.rows:
            with tempfile.TemporaryDirectory() as working:
                folder = Path(working) / "data"
                folder.mkdir()
                write(folder / f"orders.{kind}", count)
                ask = [sys.executable, "-m", "mythos", "ask", "What was the total amount of orders?"]
                ask += ["--data", str(folder), "--home", f"{working}/home"]
                first, memory = cost(*ask)
                again, _ = cost(*ask)
                alone, _ = cost(sys.executable, "-c", peer, str(folder / f"orders.{kind}"))
            ratio = again / first
            print(
                f"{kind:6}{count:10,}{first:8.1f}s{again:8.1f}s{ratio:13.2f}{memory:7.0f}{first / alone:12.1f}"
            )


if __name__ == "__main__":
    main()
