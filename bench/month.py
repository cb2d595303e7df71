"""A month of one home in minutes: real processes on thirty days to come, and what goes wrong in a month.

    python bench/month.py --home HOME [--days 30 | --short] [--json]

HOME is a home that `mythos up --model tiny` made, also one of an earlier release, or a .tgz of one; it is copied.
Every day `mythos up` starts with its clock on that day, answers, and is backed up at night. In between: the home
is restored from before its upgrade, each process is killed, the disk is full, the clock is two days ahead and then
three behind, directives refuse people, keys and grants are revoked, a grant is changed under traffic, and the home
is lost. To reach a grant's last day, the calendar leaps there. No refused person may be served, and at the end
every entry that the log acknowledged, every receipt that a client was promised and every revocation must be there.
Exit status 1 otherwise.
"""

import argparse
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tarfile
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from mythos.console.case import entity_lines, person_lines
from mythos.drills.disk import fill, small_disk
from mythos.errors import LogError, MachineError, NetworkError
from mythos.evidence.client import LogClient
from mythos.evidence.note import SigningKey
from mythos.evidence.policy import Policy
from mythos.evidence.predicates import Usage
from mythos.evidence.statement import Envelope, Subject
from mythos.evidence.verify import verify
from mythos.home.layout import Home
from mythos.units import Digest, Instant

DAY = 86_400
DISK = 1 << 30
PLAN = {
    1: ["lose home"], 2: ["kill witness"], 3: ["directive"], 4: ["kill log"], 6: ["kill release"],
    7: ["change grant"], 8: ["kill hub"], 9: ["kill directives"], 10: ["full disk"], 12: ["kill engine"],
    14: ["clock ahead"], 16: ["revoke key"], 18: ["revoke grant"], 20: ["kill all"], 22: ["clock behind"],
    25: ["directive", "lose home"], 27: ["kill witness", "kill log", "kill hub"], 29: ["revoke in last day"],
}  # fmt: skip
"""What goes wrong on which day of the month. The first day's backup is from before the upgrade."""

ORDERS = (("US", "researcher"), ("JP", "us-analyst"))
"""Each directive refuses the foreign persons of a country, among them this one of the console's example."""

SHORT = {1: ["kill log", "kill hub"], 2: ["clock ahead"], 3: ["revoke grant", "lose home"]}
"""The three days that the tests live through."""

PROCESSES = {
    "witness": r"witness serve --as witness", "log": r" log serve ", "release": r"release serve --as approver-a",
    "hub": r" serve --as host --grant", "engine": r"mythos\.engines\.process", "directives": r" directive serve ",
}  # fmt: skip


class Month:
    """One home on its way through the days."""

    def __init__(self, folder: Path, told: Callable[[str], None]) -> None:
        self.home, self.folder, self.told = Home(folder / "disk" / "home"), folder, told
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            self.port = probe.getsockname()[1]
        self.day, self.up = 1, None
        self.leap = self.start_seconds = 0.0
        self.refused: list[str] = []
        """The keys of the people whom directives refuse."""
        self.refusals = self.during_change = 0
        self.entries: list[tuple[int, bytes]] = []
        self.receipts: dict[str, bytes | None] = {}
        self.promised: dict[str, tuple[int, str]] = {}
        """By receipt: the day, and the key of whom it was promised to."""
        self.ended: dict[str, str] = {}
        self.failures: list[str] = []

    # --- one day

    def command(self, *argv: str, shift: float = 0) -> subprocess.CompletedProcess[str]:
        """Run `mythos ARGV` on this day."""
        return subprocess.run(self.argv(*argv, shift=shift), capture_output=True, text=True, env=self.env)

    @property
    def ahead(self) -> float:
        """Seconds by which this day is ahead of the machine's clock."""
        return self.day * DAY + self.leap

    def argv(self, *argv: str, shift: float = 0) -> list[str]:
        ahead = str(self.ahead + shift)
        return [sys.executable, "-m", "mythos.drills.later", ahead, *argv, "--home", str(self.home.path)]

    @property
    def env(self) -> dict[str, str]:
        return {**os.environ, "XDG_STATE_HOME": str(self.folder / "state"), "OMP_NUM_THREADS": "1"}

    def start(self, *more: str, shift: float = 0) -> str:
        """Start `mythos up`; empty once it serves, else why it does not."""
        output, began = self.folder / "up.log", time.monotonic()
        if not (self.home.path / "mythos.toml").exists():  # from then on the home remembers
            more = ("--model", "tiny", *more)
        with output.open("w") as file:
            argv = self.argv("up", "--port", str(self.port), *more, shift=shift)
            self.up = subprocess.Popen(argv, stderr=file, stdout=file, env=self.env, start_new_session=True)
        while "Serving" not in (text := output.read_text()):
            if self.up.poll() is not None:
                return next((x for x in reversed(text.splitlines()) if x.startswith("mythos: ")), text[-500:])
            time.sleep(0.1)
        for line in re.findall(r"restored: .*|This home was last.*", text):
            self.told(f"  {line}")
        self.start_seconds = time.monotonic() - began
        if "self-test failed" in text or "mk-" in text:
            self.check(False, "the self-test passes, and no key is printed")
        self.try_refused()
        return ""

    def try_refused(self) -> None:
        """Ask as everybody whom a directive refuses."""
        for key in self.refused:
            self.refusals += 1
            if (status := self.ask(key)) not in {0, 451, 503}:
                self.check(False, f"a refused person is not served (found {status})")

    def stop(self, number: signal.Signals = signal.SIGINT) -> None:
        assert self.up is not None
        self.up.send_signal(number)
        self.up.wait()
        if number == signal.SIGKILL:
            time.sleep(1)  # its children end when they notice

    def request(self, path: str, body: object = None, key: str = "") -> tuple[int, dict[str, str], bytes]:
        """Ask the hub, patiently as a client would: while it does not answer, again."""
        key = key or (self.home.path / "tenant" / "api.key").read_text().strip()
        data = None if body is None else json.dumps(body).encode()
        asked = urllib.request.Request(
            f"http://127.0.0.1:{self.port}{path}", data, {"Authorization": f"Bearer {key}"}
        )
        try:
            with urllib.request.urlopen(asked, timeout=60) as answer:
                return answer.status, dict(answer.headers), answer.read()
        except urllib.error.HTTPError as error:
            return error.code, dict(error.headers), error.read()
        except OSError:
            return 0, {}, b""

    def ask(self, key: str = "") -> int:
        """One question; its receipt is remembered as promised."""
        body = {
            "max_tokens": 4,
            "messages": [{"role": "user", "content": f"day {self.day}"}],
        }
        status, headers, _ = self.request("/v1/chat/completions", body, key)
        if name := headers.get("x-mythos-receipt"):
            self.receipts[name], self.promised[name] = None, (self.day, key)
        return status

    def answers(self, seconds: float = 60) -> bool:
        """Whether it answers, within so many seconds."""
        deadline = time.monotonic() + seconds
        while self.try_refused() or self.ask() != 200:
            if time.monotonic() > deadline:
                return False
            time.sleep(0.5)
        return True

    def traffic(self) -> None:
        """Answers, and entries of a party's own; what is acknowledged is remembered."""
        for _ in range(3):
            self.ask()
        self.try_refused()
        key = SigningKey.parse(self.home.key("host").read_text())
        now = Instant.now().plus(self.ahead)
        act = Usage("host", now, now, self.day, len(self.entries), None).statement(
            Subject("m", Digest(bytes(32)))
        )
        data = Envelope.sign(act, key).to_bytes()
        deadline = time.monotonic() + 60
        while True:
            try:
                with LogClient(self.home.address("log")) as log:
                    self.entries.append((log.append([data])[0].index, data))
                return
            except (NetworkError, LogError):
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.5)

    def fetch(self, *, but: int = 1) -> None:
        """Fetch the receipts that were promised and not fetched yet, but the last for another day."""
        waiting = [name for name, data in self.receipts.items() if data is None]
        for name in waiting[: len(waiting) - but]:
            deadline = time.monotonic() + 90
            status, data = 202, b""
            while status in {0, 202, 503} and time.monotonic() < deadline:
                status, _, data = self.request(f"/v1/receipts/{name}", key=self.promised[name][1])
                time.sleep(0 if status == 200 else 0.5)
            if status == 200:
                self.receipts[name] = data

    def check(self, kept: bool, promise: str) -> None:
        self.told(f"  {'kept' if kept else 'BROKEN'}: {promise}")
        if not kept:
            self.failures.append(f"day {self.day}: {promise}")

    # --- what goes wrong

    def kill(self, what: str) -> None:
        """SIGKILL one process of the home, or `all` of them."""
        assert self.up is not None
        if what == "all":
            self.stop(signal.SIGKILL)
            self.check(not self.start(), "after kill -9 of everything the next start serves")
            return
        for path in Path("/proc").glob("[0-9]*"):
            line = _command(path)
            ours = (
                str(self.home.path) in line
                or _command(Path("/proc") / _parent(path)).find(str(self.home.path)) > 0
            )
            if ours and re.search(PROCESSES[what], line):
                os.kill(int(path.name), signal.SIGKILL)
                break
        else:
            self.check(False, f"there is a process {what}")
        self.check(self.answers() and self.up.poll() is None, f"it answers again after kill -9 of {what}")

    def full(self) -> None:
        """Fill the disk under a hub at work."""
        filler = fill(self.home.path.parent)
        status, _, body = self.request(
            "/v1/chat/completions", {"messages": [{"role": "user", "content": "hi"}]}
        )
        self.check(status == 503 and b"disk_full" in body, f"a full disk is 503 disk_full (found {status})")
        status, _, body = self.request("/readyz")
        self.check(status == 503 and b"disk_full" in body, f"/readyz says so too (found {status})")
        filler.unlink()
        self.check(self.answers(), "it answers again once there is space")

    def clock(self, ahead: float) -> None:
        """A start with a wrong clock, and the way back."""
        self.stop()
        if ahead > 0:
            self.check(not self.start(shift=ahead), "with the clock two days ahead it serves")
            self.traffic()
            self.stop()
            said = self.start()
            self.check(
                "2 days 0 hours behind" in said or "1 day 23 hours behind" in said,
                f"the right clock: {said[:90]}",
            )
            self.check(self.command("clock", "--mend").returncode == 0, "the home is mended")
        else:
            said = self.start(shift=ahead)
            self.check("days" in said and "behind" in said, f"a clock that is behind is refused: {said[:90]}")
        self.check(not self.start(), "with the right clock it serves")

    def revoke_key(self) -> None:
        key = self.command("serve-key", "new", "--name", "first").stdout.strip()
        self.check(self.ask(key) == 200, "a new key is served")
        self.fetch(but=0)
        self.command("serve-key", "revoke", key.split("-")[1])
        self.ended[key] = "key"

    def grant(self) -> dict:
        return json.loads(self.command("status", "--json").stdout)["grant"]

    def directive(self) -> None:
        """Issue the next directive; before the first, name the hub's people in mythos.toml."""
        if not self.refused:
            (self.folder / "persons").write_bytes(person_lines(Instant.now().plus(999 * DAY), ["first"]))
            (self.folder / "entities").write_bytes(entity_lines())
            with (self.home.path / "mythos.toml").open("a") as settings:
                settings.writelines(f'{name} = "{self.folder / name}"\n' for name in ("persons", "entities"))
            self.stop()
            self.check(not (said := self.start()), f"it starts with its people {said}".strip())
        country, person = ORDERS[len(self.refused)]
        key = self.command("serve-key", "new", "--name", person).stdout.strip()
        if self.ask(key) == 451 and not self.refused:
            self.told(f"  the home came with a directive that refuses {person}")
        else:
            self.check(self.ask(key) == 200, f"{person} is served before the directive")
        (order := self.folder / "order.yaml").write_text(
            f"id: order-{self.day}\nauthority: a drill\nkind: order\neffective: 2026-01-01T00:00:00Z\n"
            f"models: [Mythos-Tiny]\nacts: [access]\nwho: {{foreign_person_of: {country}}}\neffect: refuse\n"
        )
        done = self.command("directive", "issue", str(order))
        time.sleep(2)
        self.check(
            self.ask(key) == 451, f"and refused after it {done.stderr if done.returncode else ''}".strip()
        )
        self.refused.append(key)

    def leap_to_last_hour(self) -> float:
        """Start again shortly before the grant's last hour. Return when that begins, by `time.monotonic`."""
        self.fetch(but=0)  # their openings are erased after a week
        end, margin = Instant.parse(self.grant()["until"]), 2 * self.start_seconds + 15
        self.stop()
        self.leap += end.since(Instant.now().plus(self.ahead)) - 3600 - margin
        last_hour = time.monotonic() + margin
        self.check(not self.start(), "it starts in the grant's last day")
        warnings = json.loads(self.command("status", "--json").stdout)["warnings"]
        self.check(any("the grant ends" in text for text in warnings), "the grant's end is announced")
        metrics = self.request("/metrics", key=(self.home.path / "tenant" / "operator.key").read_text())[2]
        self.check(bool(re.search(rb"\nmythos_grant_left_seconds \d{4}\n", metrics)), "and it is a metric")
        return last_hour

    def change_grant(self) -> None:
        """Two clients ask all through the change to the next grant."""
        self.stop()  # `up` approves nothing by itself in a home that came with a revocation
        self.check(not self.start("--new-grant"), "a person asks for a new grant")
        before, output = self.grant()["digest"], self.folder / "up.log"
        deadline = self.leap_to_last_hour() + 300

        def client() -> list[int]:
            statuses, after = [], 0
            while after < 10 and time.monotonic() < deadline:
                statuses.append(self.ask())
                after += "serves on under the grant" in output.read_text()
                time.sleep(0.25)
            return statuses

        with ThreadPoolExecutor() as pool:
            statuses = [
                status for done in [pool.submit(client) for _ in range(2)] for status in done.result()
            ]
        changed = "serves on under the grant" in output.read_text() and self.grant()["digest"] != before
        self.during_change += len(statuses)
        failed = [status for status in statuses if status != 200]
        self.check(
            changed and not failed, f"the grant changes under {len(statuses)} requests, failed: {failed}"
        )

    def revoke_grant(self, *, in_last_day: bool = False) -> None:
        grant = self.grant()["digest"]
        last_hour = self.leap_to_last_hour() if in_last_day else 0
        self.command("grant", "revoke", grant, "--reason", "a drill")
        self.ended[grant] = "grant"
        if in_last_day:
            time.sleep(max(0, last_hour - time.monotonic()) + 45)  # `up` looks at the grant twice a minute
            self.check(self.ask() == 503, "a revoked grant does not come back in its last hour")
            self.leap += 7200
        self.stop()
        said = self.start()
        self.check("--new-grant" in said, f"a revoked grant is named with the next command: {said[:90]}")
        self.check(not self.start("--new-grant"), "with a new grant it serves")

    def lose(self) -> None:
        """The home is gone in the middle of a day; last night's backup and the folder outside it are there."""
        self.revoke_key()
        time.sleep(2.5)
        self.stop(signal.SIGKILL)
        for path in self.home.path.iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        done = self.command("restore", str(self.folder / "backups"))
        self.check(done.returncode == 0, f"restored: {(done.stdout + done.stderr).strip()[-150:]}")
        said = self.start()
        asked: list[str] = []
        for option in ("--readmit", "--new-grant"):  # what came after the backup: a directive, a revocation
            if option in said:
                asked.append(option)
                said = self.start(*asked)
        self.check(not said, f"the restored home serves {' '.join(asked)} {said}".strip())

    def happen(self, what: str) -> None:
        self.told(f"  {what}")
        acts = {
            "full disk": self.full, "clock ahead": lambda: self.clock(2 * DAY), "revoke key": self.revoke_key,
            "clock behind": lambda: self.clock(-3 * DAY), "revoke grant": self.revoke_grant, "lose home": self.lose,
            "directive": self.directive, "change grant": self.change_grant,
            "revoke in last day": lambda: self.revoke_grant(in_last_day=True),
        }  # fmt: skip
        acts.get(what, lambda: self.kill(what.removeprefix("kill ")))()

    def run(self, days: dict[int, list[str]], last: int) -> None:
        """The days one after the other, and the reckoning."""
        self.command("backup", str(self.folder / "backups"), "--keep", "7")
        for self.day in range(1, last + 1):
            began = time.monotonic()
            self.told(f"day {self.day}")
            self.check(not (said := self.start()), f"it starts {said}".strip())
            self.traffic()
            for what in days.get(self.day, []):
                self.happen(what)
            self.traffic()
            self.fetch()
            self.check(self.answers(), "it serves at the end of the day")
            done = self.command("backup", str(self.folder / "backups"), "--keep", "7")
            self.check(done.returncode == 0, f"backed up {done.stderr}".strip())
            if self.day < last:
                self.stop()
            self.told(f"  {time.monotonic() - began:.0f} s")
        self.reckon()
        self.stop()

    def reckon(self) -> None:
        """Whether anything that was acknowledged is gone."""
        self.fetch(but=0)
        with LogClient(self.home.address("log")) as log:
            lost = [index for index, data in self.entries if log.entries(index, index + 1) != [data]]
        self.check(not lost, f"{len(self.entries)} acknowledged entries are in the log, lost: {lost}")
        names = [*self.receipts]
        policy = Policy.parse(self.home.policy.read_bytes())
        now = int(time.time() + self.ahead) + 5
        reports = {name: verify(data, policy, now=now) for name, data in self.receipts.items() if data}
        missing = [f"{name} of day {self.promised[name][0]}" for name in names if name not in reports]
        missing += [f"{name}: {report}" for name, report in reports.items() if not report.verified]
        self.check(not missing, f"{len(names)} promised receipts are there and verified, lost: {missing}")
        alive = [what for what, kind in self.ended.items() if not self.is_ended(what, kind)]
        self.check(not alive, f"{len(self.ended)} revocations hold, lost: {alive}")

    def is_ended(self, what: str, kind: str) -> bool:
        if kind == "key":
            return self.request("/v1/models", key=what)[0] == 401
        return "revoked" in self.command("grant", "show", what).stdout


def _command(process: Path) -> str:
    try:
        return (process / "cmdline").read_bytes().replace(b"\0", b" ").decode(errors="replace")
    except OSError:
        return ""


def _parent(process: Path) -> str:
    try:
        return (process / "stat").read_text(errors="replace").rpartition(")")[2].split()[1]
    except OSError:
        return "0"


def month(home: Path, plan: dict[int, list[str]], days: int, told: Callable[[str], None]) -> Month:
    """Copy a home and live through the days; what was not kept stands in `failures`."""
    with ExitStack() as stack:
        folder = Path(
            stack.enter_context(tempfile.TemporaryDirectory(prefix="month-", ignore_cleanup_errors=True))
        )
        (folder / "disk").mkdir()
        try:
            stack.enter_context(small_disk(folder / "disk", DISK))
        except MachineError as error:
            told(f"no disk is filled here: {error}")
            plan = {day: [what for what in acts if what != "full disk"] for day, acts in plan.items()}
        if home.is_dir():
            shutil.copytree(home, folder / "disk" / "home")
        else:
            with tarfile.open(home) as archive:
                archive.extractall(folder / "disk", filter="data")
        lived = Month(folder, told)
        lived.command("doctor", "--fix")  # an archive that was unpacked is open to others
        try:
            lived.run(plan, days)
        finally:
            if lived.up is not None and lived.up.poll() is None:
                lived.up.kill()
                lived.up.wait()
        return lived


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--home", type=Path, required=True)
    parser.add_argument("--days", type=int, default=30)
    parser.add_argument("--plan", type=json.loads, help='what goes wrong on which day: {"1": ["kill hub"]}')
    parser.add_argument("--short", action="store_true", help="three days alone, with the worst of the month")
    parser.add_argument("--json", action="store_true")
    asked = parser.parse_args()
    began = time.monotonic()
    plan, days = (SHORT, len(SHORT)) if asked.short else (PLAN, asked.days)
    if asked.plan:
        plan = {int(day): acts for day, acts in asked.plan.items()}
    lived = month(asked.home, plan, days, lambda line: print(line, file=sys.stderr, flush=True))
    found = {
        "days": days, "seconds": round(time.monotonic() - began), "entries": len(lived.entries),
        "receipts": len(lived.receipts), "revocations": len(lived.ended), "refusals": lived.refusals,
        "requests during a change of grant": lived.during_change, "broken": lived.failures,
    }  # fmt: skip
    print(json.dumps(found) if asked.json else "\n".join(f"{name}: {value}" for name, value in found.items()))
    sys.exit(bool(lived.failures))


if __name__ == "__main__":
    main()
