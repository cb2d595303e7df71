"""What a question costs after one small file was added to a folder, beside the same question with no change.

    python bench/ask_changes.py [--rounds N] [--only WORD]

Each question is a process of its own, and its CPU time includes Python and its imports. The folder has no
catalogue. The small file holds the regions that the orders refer to, so keys between files are sought anew.
"""

from __future__ import annotations

import argparse
import os
import random
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from statistics import median

import openpyxl

SETTLE_SECONDS = 2.1
"""A file that is younger than two seconds is hashed for every question."""


def write_orders(folder: Path, count: int = 4) -> None:
    rows = (f"A{number},R{number % 3},{number % 900}\n" for number in range(count))
    (folder / "orders.csv").write_text("order_id,region_id,amount\n" + "".join(rows))


def write_workbook(folder: Path) -> None:
    chance = random.Random(1)
    book = openpyxl.Workbook(write_only=True)
    for depot in "ABCDEFGH":
        sheet = book.create_sheet(f"Depot {depot}")
        sheet.append([f"Stock of depot {depot}"])
        sheet.append([])
        sheet.append(["Article", *(f"Shelf {depot}{shelf}" for shelf in range(30))])
        for row in range(60):
            sheet.append([f"Article {row}", *(chance.randrange(900) for _ in range(30))])

    book.save(folder / "stock.xlsx")
    write_orders(folder)


def write_many(folder: Path) -> None:
    for first in "abcdef":
        for second in "abcdefghij":
            (folder / f"list_{first}{second}.csv").write_text(f"name,size {first}{second}\nBolt,4\nNut,9\n")
    write_orders(folder)


FOLDERS: dict[str, Callable[[Path], None]] = {
    "a workbook of 8 sheets": write_workbook,
    "a CSV file of a million rows": lambda folder: write_orders(folder, 1_000_000),
    "60 small CSV files": write_many,
}


def question_cost(working: Path) -> float:
    environment = os.environ | {"XDG_CACHE_HOME": f"{working}/cache", "XDG_STATE_HOME": f"{working}/state"}
    command = [sys.executable, "-m", "mythos", "ask", "total amount", "--data", "data"]

    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    subprocess.run(command, cwd=working, env=environment, check=True, capture_output=True)
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def measure(name: str, working: Path, rounds: int) -> None:
    folder = working / "data"
    folder.mkdir()
    FOLDERS[name](folder)
    time.sleep(SETTLE_SECONDS)
    first = question_cost(working)

    unchanged: list[float] = []
    added: list[float] = []
    for letter in "xyz"[:rounds]:
        unchanged.append(question_cost(working))
        (folder / f"regions_{letter}.csv").write_text("region_id,title\nR0,East\nR1,West\nR2,North\n")
        added.append(question_cost(working))

    print(
        f"{name}: first {first:.2f} s, unchanged {median(unchanged):.2f} s, after a small file"
        f" {median(added):.2f} s, ratio {median(added) / median(unchanged):.2f}"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--rounds", type=int, choices=(1, 2, 3), default=3)
    parser.add_argument("--only", default="", metavar="WORD", help="measure the folders whose name has it")
    options = parser.parse_args()

    for name in FOLDERS:
        if options.only in name:
            with tempfile.TemporaryDirectory() as temporary:
                measure(name, Path(temporary), options.rounds)


if __name__ == "__main__":
    main()
