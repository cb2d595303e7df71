"""Decide a whole file of persons: JSON lines in, JSON lines out, in the same order.

One invalid line fails the whole file, so decisions are spooled to a temporary file until the last person has
been read. A large file is split at line ends into chunks, which forked workers take in turn. A worker blocks
when its pipe is full, which bounds memory.
"""

from __future__ import annotations

import gc
import json
import multiprocessing
import os
import shutil
import stat
import tempfile
from collections.abc import Iterator
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import IO, Final

from mythos._base.resources import cores
from mythos.access.decide import Decision, Plan
from mythos.access.people import json_object, person, text_lines
from mythos.errors import AccessError, MachineError
from mythos.units import Instant

CHUNK_SIZE: Final = 1 << 20
"""Bytes a worker takes at a time."""
LINE_LIMIT: Final = 1 << 20
"""Maximum length of a line, in bytes."""
SERIAL_LIMIT: Final = 4 << 20
"""Files up to this many bytes are answered without workers."""

_FAILED: Final = b"\xff" * 8
_json_string: Final = json.JSONEncoder(ensure_ascii=False).encode


def decide_file(persons: Path, plan: Plan, hi: Instant, out: IO[bytes], *, workers: int | None = None) -> int:
    """Write a decision for every person in a JSONL file.

    Args:
        persons: the file; a pipe is read in one process.
        plan: the directives in force for the model, act and time.
        hi: the time of the decision; facts not verified beyond it are unknown.
        out: receives the decisions once all have been made.
        workers: number of processes; one per core by default.

    Returns:
        The number of persons.

    Raises:
        AccessError: a line is invalid; nothing was written.
    """
    workers = workers or cores()

    with persons.open("rb") as file, tempfile.TemporaryFile() as spool:
        status = os.fstat(file.fileno())
        is_large_file = stat.S_ISREG(status.st_mode) and status.st_size > SERIAL_LIMIT
        if is_large_file and workers > 1:
            answers = _decide_in_parallel(persons, status.st_size, plan, hi, workers)
        else:
            answers = _decide_serially(file, plan, hi, str(persons))

        total = 0
        for count, data in answers:
            total += count
            spool.write(data)

        spool.seek(0)
        shutil.copyfileobj(spool, out, CHUNK_SIZE)

    out.flush()
    return total


def answer_lines(data: bytes, plan: Plan, hi: Instant, *, where: str, first: int = 1) -> tuple[int, bytes]:
    """Decide complete lines, numbered from `first`. Return the number of persons and the output lines.

    A person who is not verified beyond `hi`, the time of the decision, is decided as one without facts.
    """
    # These are looked up once, because the loop runs for millions of lines.
    decide_facts = plan.decide_facts
    hi_micros = hi.micros

    tails: dict[int, str] = {}  # each decision's JSON without the person's id, by the id() of the decision
    decisions: list[Decision] = []  # keeps them alive, so that no id() is reused
    output: list[str] = []

    for number, line in enumerate(text_lines(data, where=where), first):
        if not line or line.isspace():
            continue

        at = f"{where} line {number}"
        identity, facts, verified_until = person(json_object(line, where=at), where=at)
        is_verified = verified_until is not None and verified_until.micros > hi_micros
        decision = decide_facts(facts) if is_verified else plan.unverified

        tail = tails.get(id(decision))
        if tail is None:
            tail = _tail(decision)
            tails[id(decision)] = tail
            decisions.append(decision)
        output.append(f'{{"id": {_json_string(identity)}{tail}')

    return len(output), "".join(output).encode()


def _tail(decision: Decision) -> str:
    """The output line after the id, which can be reused for everyone with the same decision."""
    document = decision.to_dict("")
    del document["id"]
    return ", " + json.dumps(document, ensure_ascii=False)[1:] + "\n"


def _decide_serially(file: IO[bytes], plan: Plan, hi: Instant, where: str) -> Iterator[tuple[int, bytes]]:
    """Yield each chunk's number of persons and output lines, without workers. Chunks end at line ends."""
    line_number = 1
    while data := file.read(CHUNK_SIZE):
        if not data.endswith(b"\n"):
            data += _rest_of_line(file)

        yield answer_lines(data, plan, hi, where=where, first=line_number)
        line_number += data.count(b"\n")


def _decide_in_parallel(
    persons: Path, size: int, plan: Plan, hi: Instant, workers: int
) -> Iterator[tuple[int, bytes]]:
    """Yield each chunk's number of persons and output lines, in the file's order, from forked workers."""
    chunks = [(start, min(start + CHUNK_SIZE, size)) for start in range(0, size, CHUNK_SIZE)]
    context = multiprocessing.get_context("fork")
    processes: list[BaseProcess] = []
    receivers: list[Connection] = []

    try:
        for worker in range(workers):
            receiver, sender = context.Pipe(duplex=False)
            arguments = (persons, chunks[worker::workers], plan, hi, sender)
            process = context.Process(target=_work, args=arguments, daemon=True)
            process.start()
            sender.close()
            processes.append(process)
            receivers.append(receiver)

        for number, (start, stop) in enumerate(chunks):
            answer = _receive(receivers[number % workers])
            if answer == _FAILED:
                yield _retry_with_line_numbers(persons, start, stop, plan, hi)
            else:
                yield int.from_bytes(answer[:8]), answer[8:]
    finally:
        for process in processes:
            process.terminate()
            process.join()


def _receive(receiver: Connection) -> bytes:
    try:
        return receiver.recv_bytes()
    except EOFError as error:
        raise MachineError(
            "a worker ended early", found="no answer", advice="Is the machine out of memory?"
        ) from error


def _work(persons: Path, chunks: list[tuple[int, int]], plan: Plan, hi: Instant, sender: Connection) -> None:
    """Send each chunk's number of persons, in 8 bytes, and its output; stop with `_FAILED` at a bad line."""
    gc.disable()  # nothing here creates reference cycles
    with persons.open("rb") as file:
        for start, stop in chunks:
            try:
                count, data = answer_lines(_read_chunk(file, start, stop), plan, hi, where="")
            except AccessError:
                sender.send_bytes(_FAILED)
                return
            sender.send_bytes(count.to_bytes(8) + data)


def _retry_with_line_numbers(
    persons: Path, start: int, stop: int, plan: Plan, hi: Instant
) -> tuple[int, bytes]:
    """Repeat a failed chunk to raise its error with the right line number, which workers do not know."""
    with persons.open("rb") as file:
        lines_before = 0
        while file.tell() < start:
            lines_before += file.read(min(CHUNK_SIZE, start - file.tell())).count(b"\n")

        # A line that began before `start` belongs to the previous chunk.
        data = _read_chunk(file, start, stop)
        if file.tell() - len(data) > start:
            lines_before += 1

        return answer_lines(data, plan, hi, where=str(persons), first=lines_before + 1)


def _read_chunk(file: IO[bytes], start: int, stop: int) -> bytes:
    """The lines that begin in [start, stop)."""
    file.seek(max(0, start - 1))
    if start:
        _rest_of_line(file)

    data = file.read(max(0, stop - file.tell()))
    if data and not data.endswith(b"\n"):
        data += _rest_of_line(file)
    return data


def _rest_of_line(file: IO[bytes]) -> bytes:
    line = file.readline(LINE_LIMIT + 1)
    if len(line) > LINE_LIMIT:
        raise AccessError("a line is too long", expected=f"at most {LINE_LIMIT} bytes")
    return line
