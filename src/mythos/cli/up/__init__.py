"""`mythos up`: five parties on one machine take a real model through its whole life, and then serve it."""

from __future__ import annotations

import contextlib
import json
import os
import shlex
import shutil
import signal
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType
from typing import Any, Final

import click
from click.core import ParameterSource
from rich.console import Console

from mythos._base import extras, strict_yaml
from mythos._base.files import lock, private_folder, read_private, write_atomic, write_private
from mythos.cli._options import home_option, json_option
from mythos.cli._output import emit
from mythos.cli.clock import check_clock
from mythos.cli.up.choose import choose_model
from mythos.cli.up.client import ask
from mythos.cli.up.client import receipt as fetch_receipt
from mythos.cli.up.journal import APPROVERS, GRANT_DAYS, Life, sealed_folder
from mythos.engines.libraries import TRANSFORMERS, library_for, refuse_quantised
from mythos.errors import GrantError, HomeError, InputError, LogError, MachineError, MythosError, ProcessError
from mythos.evidence.client import LogClient
from mythos.home.layout import Home, state_folder
from mythos.home.supervisor import PATIENCE, refusal, refuse_shadowed_package
from mythos.units import Bytes, Digest, Instant
from mythos.weights import REPOSITORIES, format_of, own_checkpoint
from mythos.weights.manifest import model_files

PRESETS: Final = Path(__file__).parents[1] / "presets"
TINY: Final = "tiny"
GREETING: Final = "Say hello."
TOKENS: Final = 32
SOON: Final = 3600.0
"""A grant that ends within this many seconds is replaced instead of being started on."""
_CHECK_SECONDS: Final = 30.0  # seconds between two looks at the witnesses and the grant

ORGANISATIONS: Final = (
    ("owner", "Developer"),
    ("root", "Developer"),
    ("approver-a", "Developer"),
    ("approver-b", "Regulator"),
    ("host", "Regional operator"),
    ("witness", "Regulator"),
)
PARTY_KEYS: Final = (
    ("owner", "owner", False),
    ("owner", "log", False),
    ("owner", "root", False),
    ("approver-a", "approver-a", True),
    ("approver-b", "approver-b", True),
    ("host", "host", False),
    ("host", "host-witness", False),
    ("witness", "witness", False),
)


def _explicit_value(context: click.Context, parameter: click.Parameter, value: str) -> str | None:
    """Return the option's value, or None if the user did not give it."""
    named = context.get_parameter_source(parameter.name or "") is not ParameterSource.DEFAULT
    return value if named else None


@click.command()
@home_option
@click.option(
    "--port",
    type=click.IntRange(1, 65535),
    default=8642,
    show_default=True,
    help="The port to listen on, at 127.0.0.1.",
)
@click.option(
    "--model",
    default="smollm2",
    callback=_explicit_value,
    metavar="qwen3|smollm2|tiny|mythos|hf:…|PATH",
    show_default="qwen3, or smollm2 if the home already has it or qwen3 is unavailable",
    help="The model to serve. PATH is a GGUF file or a Hugging Face folder of safetensors.",
)
@click.option(
    "--facts",
    type=click.Path(path_type=Path, exists=True, dir_okay=False),
    help="A YAML file with the facts that regulations ask about the model at PATH.",
)
@click.option(
    "--data",
    "data",
    multiple=True,
    metavar="NAME=FOLDER",
    help="A folder to ask at /v1/ask; its catalog.yaml lists the person `first`. Repeatable.",
)
@click.option("--region", metavar="CC", help="The hub's country; needed where data has records.yaml.")
@click.option(
    "--embeddings",
    metavar="MODEL",
    help="Answer /v1/embeddings with this GGUF file, or with `multilingual` (470 MB are downloaded once).",
)
@click.option(
    "--auditor",
    metavar="KEYNAME",
    help="Make answers re-checkable, and let this auditor read requests and answers: see `mythos watch`.",
)
@click.option("--slots", type=click.IntRange(1, 64), help="Requests answered at once. Default: 2.")
@click.option("--context", type=click.IntRange(min=256), help="Context length in tokens. Default: 4096.")
@click.option(
    "--case",
    "example",
    type=click.Choice(["tokyo"]),
    help="Run the example: which rules apply on which day, and an order about people that the hub obeys.",
)
@click.option(
    "--once",
    "prompt",
    metavar="PROMPT",
    help="Ask one question, verify its receipt and the dossier, then exit.",
)
@click.option(
    "--replica",
    type=click.Path(path_type=Path, file_okay=False),
    metavar="FOLDER",
    help="A folder for changes since the last backup, ideally on another disk. Default: in your "
    "state folder.",
)
@click.option("--scim", is_flag=True, help="Accept users at /scim/v2; see `mythos access directory`.")
@click.option("--new-grant", is_flag=True, help="Ask for a new grant, as after a revocation.")
@click.option(
    "--patience",
    type=click.FloatRange(min=1),
    default=PATIENCE,
    show_default=True,
    metavar="SECONDS",
    help="How long to wait for a starting service that shows no progress.",
)
@json_option
def command(
    home: Home,
    port: int,
    model: str | None,
    facts: Path | None,
    data: Sequence[str],
    region: str | None,
    embeddings: str | None,
    slots: int | None,
    context: int | None,
    auditor: str | None,
    example: str | None,
    prompt: str | None,
    replica: Path | None,
    new_grant: bool,
    patience: float,
    scim: bool,
    as_json: bool,
) -> None:
    r"""Take a model through its whole life on this machine, then serve it.

    \b
    mythos up
    mythos up --once "What is a witness?" --json
    mythos up --home /srv/mythos --port 9000 --model ./my-model.gguf --facts facts.yaml
    mythos up --data company=./company
    mythos up --case tokyo
    """
    refuse_shadowed_package()
    if model == "mythos":
        own_checkpoint()  # says so when there is none, before anything is made
    life = Life.of(home, Console(stderr=True), patience=patience)
    _check_prerequisites(life, port, model, data)
    if scim:
        extras.require("scim", "--scim")
    started = time.monotonic()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, _interrupt)
    home_lock = _lock_home(home)
    try:
        if gap := check_clock(home):
            life.say(gap)
        embedding = _embeddings(home, embeddings)
        replica_folder = _prepare(life, replica)
        model = model or choose_model(life)
        weights = _register_model(life, model, facts)
        _seal_and_grant(life, weights, new=new_grant)
        new_key = not (home.path / "tenant" / "api.key").exists()
        key = _api_key(life, "api.key", "first", "use")
        serve_options = [part for item in data for part in ("--data", item)]
        serve_options += ["--region", region] if region else []
        serve_options += ["--drain", "2"] + (cases().prepare_case(life) if example else [])
        serve_options += embedding
        serve_options += ["--auditor", auditor] if auditor else []
        serve_options += _scim_options(life, has_directives=bool(example)) if scim else []
        serve_options += ["--slots", str(slots)] if slots else []
        serve_options += ["--context", str(context)] if context else []
        serve_options += ["--replica", str(replica_folder / "hub")] if replica_folder else []
        _serve(life, weights, port, serve_options)
        ready = round(time.monotonic() - started, 3)
        question = prompt if prompt is not None else GREETING
        document = _ask_and_verify(life, port, key, question, TOKENS if prompt is not None else 8)
        document["ready_s"] = ready
        if example:
            cases().show_case(life, port)
        if prompt is not None:
            emit(document, as_json=as_json, line=document["answer"])
            if document["tokens"] == TOKENS:
                life.say(f"(cut after {TOKENS} tokens)")
        else:
            _greet(life, port, key if new_key else None)

            def renew() -> None:
                _register_model(life, model, facts)
                _seal_and_grant(life, weights)
                life.supervisor.end("hub")
                _serve(life, weights, port, serve_options)

            keeper = _Monitor(life, weights, renew, f"http://127.0.0.1:{port}/readyz")
            while True:
                keeper.look()
                time.sleep(0.5)
    except _StoppedError as stopped:
        life.console.print("\nStopping: the engine is wiped first, the log closes last.", style="dim")
        sys.exit(128 + stopped.number)
    finally:
        life.supervisor.stop()
        shutil.rmtree(home.runtime, ignore_errors=True)
        os.close(home_lock)


def cases() -> ModuleType:
    """Import the module for `--case` lazily, because other starts do not need it."""
    from mythos.cli.up import case

    return case


class _StoppedError(KeyboardInterrupt):
    """A signal asked to stop. The exit status follows the shell's convention: 130 after Ctrl-C."""

    def __init__(self, number: int) -> None:
        super().__init__()
        self.number = number


def _interrupt(number: int, _frame: object) -> None:
    raise _StoppedError(number)


@dataclass(slots=True)
class _Monitor:
    """Monitors a serving home's processes, witnesses and grant."""

    life: Life
    weights: str
    renew: Callable[[], None]
    hub: str
    refusal: str = ""
    problems: str = ""
    checked_at: float = 0.0

    def look(self) -> None:
        """Restart dead services, report problems, and replace a grant in its last hour."""
        self.life.supervisor.watch(self.life.say)
        if time.monotonic() - self.checked_at > _CHECK_SECONDS:
            self.checked_at = time.monotonic()
            self._witnesses()
            self._hub()
            if _needs_new_grant(self.life.facts[f"grant {self.weights}"]):
                try:
                    self.renew()
                except ProcessError as error:
                    self.life.say(f"no new grant yet: {error}")

    def _hub(self) -> None:
        """Report a change in the hub's readiness, with advice."""
        previous, self.refusal = self.refusal, refusal(self.hub)
        if previous == self.refusal:
            return
        if not self.refusal:
            self.life.say("the hub is serving again")
            return
        self.life.say(f"the hub is refusing all requests: {self.refusal}")
        try:
            _refuse_revoked(self.life, self.life.facts[f"grant {self.weights}"]["grant"])
        except GrantError as error:
            self.life.say(f"{error.advice}")
        except ProcessError as error:
            self.life.say(f"could not check the grant: {error}")

    def _witnesses(self) -> None:
        """Report a new witness problem: entries are not trusted until they are cosigned."""
        with contextlib.suppress(MythosError), LogClient(self.life.home.address("log"), timeout=5) as client:
            problems = _witness_problems(client)
            if problems and problems != self.problems:
                self.life.say(f"the log is currently not witnessed: {problems}")
            self.problems = problems


def _witness_problems(log: LogClient) -> str:
    """Describe why witnesses do not cosign."""
    problems = {name: one["problem"] for name, one in log.status()["witnesses"].items()}
    return "; ".join(f"{name}: {problem}" for name, problem in problems.items() if problem)


def _lock_home(home: Home) -> int:
    """Lock the home, so that a second `mythos up` cannot take its sockets. Return the lock."""
    try:
        return lock(private_folder(home.path) / "up.lock")
    except BlockingIOError as error:
        raise InputError(
            f"another `mythos up` is running on {home.path}", advice="Stop it, or choose another --home."
        ) from error


def _check_prerequisites(life: Life, port: int, model: str | None, data: Sequence[str]) -> None:
    """Check prerequisites before anything is created or started.

    Raises:
        MythosError: the home, the machine, a file or an extra.
    """
    from mythos.cli.doctor import examine_home
    from mythos.engines.machine import examine
    from mythos.weights.repository import Source

    home = life.home
    for finding in examine_home(home):
        if finding.verdict == "lacking":
            raise HomeError(finding.found, advice=finding.advice)
    if home.path.exists():
        os.close(_lock_home(home))  # its port is taken as well, and that would be said first
    for finding in examine(home.path, port):
        if finding.verdict == "lacking":
            raise MachineError(
                f"this machine lacks: {finding.name}", found=finding.found, advice=finding.advice
            )
    untrained = model == TINY and "model tiny" not in life.facts
    for extra, module, needed in (("torch", "torch", untrained), ("synthesis", "duckdb", bool(data))):
        if needed and find_spec(module) is None:
            raise extras.missing(extra, "--model tiny" if extra == "torch" else "--data")
    if model is None or model in {*REPOSITORIES, "smollm2", "mythos", TINY} or f"model {model}" in life.facts:
        return
    if model.startswith("hf:"):
        Source.parse(model.removeprefix("hf:"))
    elif not Path(model).exists():
        raise InputError(
            f"there is no model {model!r}", expected="qwen3, smollm2, tiny, mythos, hf:…, a file or a folder"
        )
    _check_servable(Path(model).resolve())


def _scim_options(life: Life, *, has_directives: bool) -> list[str]:
    """Return the hub's options for SCIM, after starting the directive service that it needs."""
    if has_directives:
        return ["--scim"]
    address = life.home.address("directives")
    life.service("directives", address, "directive", "serve")
    return ["--scim", "--directives", address]


def _embeddings(home: Home, model: str | None) -> list[str]:
    """Fetch the embedding model, if any, and return its options for `mythos serve`."""
    if model is None:
        return []
    from mythos.cli.serve.embeddings import embedding_model

    return ["--embeddings", str(embedding_model(model, home.cache).absolute())]


def _prepare(life: Life, replica: Path | None) -> Path | None:
    """Set up keys, trust and all services except the hub. Return the replica folder."""
    home = life.home
    life.console.print(
        "[bold]Parties[/] owner, approver-a, approver-b, host, witness: each with its own folder and keys",
        soft_wrap=True,
    )
    for party, name, hpke in PARTY_KEYS:
        life.once(f"key {name}", "keys", "new", "--as", party, "--name", name, *(["--hpke"] if hpke else []))
    organisations = [part for name, org in ORGANISATIONS for part in ("--organisation", f"{name}={org}")]
    trust = life.once("trust", "trust", "init", *organisations)
    replica_folder = _replica_folder(life, replica)
    witness, host_witness = home.address("witness"), home.address("host-witness")
    life.service("witness", witness, "witness", "serve", "--as", "witness")
    life.service("host-witness", host_witness, "witness", "serve", "--as", "host", "--name", "host-witness")
    life.service(
        "log",
        home.address("log"),
        "log",
        "serve",
        "--as",
        "owner",
        "--witness",
        witness,
        "--witness",
        host_witness,
        *(["--replica", str(replica_folder / "log")] if replica_folder else []),
    )
    life.once("trust published", "trust", "publish")
    if trust.get("format") != 2:
        life.once("trust of format 2", "trust", "upgrade", *organisations)
    _await_witnesses(life)
    for approver in APPROVERS:
        life.service(
            f"release-{approver}", home.address(f"release-{approver}"), "release", "serve", "--as", approver
        )
    return replica_folder


def _replica_folder(life: Life, replica: Path | None) -> Path | None:
    """Create the replica folder, by default in the user's state folder; None if that is unusable."""
    try:
        return private_folder(replica or state_folder(life.home))
    except HomeError as error:
        if replica is not None:
            raise
        life.say(f"No replica, so changes since a backup cannot be recovered: {error}. See --replica.")
        return None


def _await_witnesses(life: Life) -> None:
    """Wait until the witnesses have cosigned the whole log.

    Raises:
        LogError: they do not, and why.
    """
    with LogClient(life.home.address("log")) as client:
        try:
            client.wait(client.status()["acknowledged"], timeout=life.supervisor.patience)
        except LogError as error:
            raise LogError(
                "the witnesses are not cosigning the log", found=_witness_problems(client) or str(error)
            ) from error


def _register_model(life: Life, model: str, facts: Path | None) -> str:
    """Steps 1 to 4: the model, its identity, its compute, the law. Returns the weights' digest."""
    preset = _preset(model)
    with life.step(1, "Model") as fact:
        details = _train(life) if model == TINY else _fetch(life, model)
        fact(f"{Path(details['path']).name}, {Bytes(details['bytes']).human}, {details['digest'][:19]}…")
    name: str = preset.get("name", details["name"])
    with life.step(2, "Identity") as fact:
        licence = ["--licence", preset["licence"]] if "licence" in preset else []
        identify = ("model", "identify", details["path"], "--name", name, *licence)
        weights: str = life.once(f"identity {details['weights']}", *identify)["weights"]
        life.keep("serving", {"weights": weights, "name": name, "path": details["path"]})
        fact(f"the weights are named {weights[:26]}… from here on")
    with life.step(3, "Compute") as fact:
        if model == TINY:
            fact(f"{details['said']}; executed {details['executed']}")
        elif preset:
            declare = ("compute", "declare", "--weights", weights, "--name", name, "--preset", model)
            compute = life.once(f"compute {weights}", *declare)
            fact(f"{compute['flop']} FLOP, {compute['method']} by others, not measured here")
        else:
            known = life.command("compute", "lineage", weights)
            unknown = "unknown, and reported as such: see `mythos compute declare --help`"
            spent = f"{known['total']} FLOP, including the models that it was derived from"
            fact(spent if known["complete"] else unknown)
    with life.step(4, "Determination") as fact:
        today = Instant.now().datetime.date().isoformat()
        file = facts or _facts_of(life, model, details)
        subject = ("--weights", weights, "--name", name)
        determine = ("regimes", "determine", str(file), "--on", today, "--append", *subject)
        stated = Digest.of(file.read_bytes())  # a file that was corrected is another question
        law = life.once(f"determination {weights} {today} {stated}", *determine)
        life.keep("determination", {"index": law["index"]})
        binding = [item["id"] for item in law["instruments"] if item["outcome"] == "applies"]
        fact(
            f"US to JP on {today}: of {len(law['instruments'])} instruments, "
            f"applying: {', '.join(binding) or 'none'}"
        )
    return weights


def _fetch(life: Life, model: str) -> dict[str, Any]:
    fetched = life.once(f"model {model}", "model", "fetch", model, show_progress=True)
    path = Path(fetched["path"])
    _check_servable(path)
    if not path.is_dir():
        return fetched
    # Otherwise a folder that was corrected after a refusal would be served from its old seal.
    files = {name: f"{file.stat().st_size} {file.stat().st_mtime_ns}" for name, file in model_files(path)}
    if fetched.get("files", files) != files:
        fetched = life.command("model", "fetch", str(path), show_progress=True)
    return life.keep(f"model {model}", fetched | {"files": files})


def _check_servable(path: Path) -> None:
    """Refuse a folder that no engine can serve before it is sealed and granted."""
    if not path.is_dir():
        return
    files = dict(model_files(path))
    if library_for({name: format_of(file) for name, file in files.items()}) == TRANSFORMERS:
        try:
            config = dict[str, object](json.loads(files["config.json"].read_bytes()))
        except (ValueError, TypeError, RecursionError) as error:
            raise InputError("the model's config.json is not a JSON object", found=str(error)) from error
        refuse_quantised(config)


def _train(life: Life) -> dict[str, Any]:
    """Train the tiny model with metered compute, resuming an interrupted run."""
    out = life.home.party("owner") / "trained" / "tiny-2"  # `tiny` held runs of another schedule
    resume = ["--resume"] if out.exists() else []
    result = life.once("model tiny", "train", TINY, "--out", str(out), *resume, show_progress=True)
    if not result.get("finished", "over 300 steps" in result["said"]):
        life.console.print(
            f"     This model is not fully trained: {result['said']}. To train it completely, choose "
            "another --home."
        )
    return result


def _preset(model: str) -> dict[str, Any]:
    path = PRESETS / f"{model}.yaml"
    return strict_yaml.loads(path.read_bytes(), where=path.name) if path.exists() else {}


def _facts_of(life: Life, model: str, details: dict[str, Any]) -> Path:
    path = PRESETS / f"{model}.yaml"
    if not path.exists():
        raise InputError(
            "the law cannot be determined without facts about this model",
            expected="--facts FILE",
            found="none",
            advice=f"Copy {PRESETS / 'smollm2.yaml'} and change what differs. A rule that needs a missing "
            "fact blocks the grant.",
        )
    if model != TINY:
        return path
    counted = private_folder(life.home.party("owner") / "facts") / path.name
    lines = f"  ops: {details['executed']}\n  flop: {details['executed']}\n"
    write_atomic(counted, path.read_bytes() + lines.encode())
    return counted


def _seal_and_grant(life: Life, weights: str, *, new: bool = False) -> None:
    """Steps 5 and 6: seal the weights for this hub, and have two organisations approve the release.

    A grant that a former start got is used again while it lasts, unless a `new` one is asked for.
    """
    serving, folder = life.facts["serving"], sealed_folder(life.home, weights)
    name, path = serving["name"], serving["path"]
    with life.step(5, "Seal") as fact:
        before = f"seal {weights}" in life.facts
        seal = life.once(
            f"seal {weights}", "seal", path, "--out", str(folder), "--weights", weights, "--name", name
        )
        when = ", sealed before" if before else f" in {seal['seconds']:.1f} s"
        fact(f"{Bytes(seal['bytes']).human} of ciphertext{when}; its keys stay with the owner")
    with life.step(6, "Approve and grant") as fact:
        grant, unless = life.facts.get(f"grant {weights}"), ", unless it was revoked since"
        if grant is None or new or _needs_new_grant(grant):
            grant, unless = _grant(life, weights, name, folder, new=grant is not None), ""
        fact(f"{' and '.join(grant['organisations'])} approved; granted until {grant['notAfter']}{unless}")


def _needs_new_grant(grant: dict[str, Any]) -> bool:
    """Whether a grant ends soon, or is not valid yet because it was issued under a fast clock."""
    left = Instant.parse(grant["notAfter"]).since(Instant.now())
    return not SOON < left <= GRANT_DAYS * 86_400 + SOON


def _grant(life: Life, weights: str, name: str, folder: Path, *, new: bool) -> dict[str, Any]:
    request = private_folder(life.home.party("owner") / "requests") / f"{weights[7:23]}.json"
    life.command(
        *("grant", "request", "--weights", weights, "--name", name, "--sealed", str(folder), "--hub", "host"),
        *("--determination", str(life.facts["determination"]["index"]), "--days", str(GRANT_DAYS)),
        *("--out", str(request), *(["--new"] if new else [])),
    )
    for approver in APPROVERS:
        life.command("grant", "approve", str(request), "--as", approver, "--yes")
    return life.keep(f"grant {weights}", life.command("grant", "issue", str(request)))


def _serve(life: Life, weights: str, port: int, options: Sequence[str]) -> None:
    """Step 7: the engine gets its shares and a lease, and opens the weights in memory."""
    life.keep("address", {"port": port})
    with life.step(7, "Release and lease") as fact:
        grant = life.facts[f"grant {weights}"]["grant"]
        try:
            life.service(
                "hub",
                f"http://127.0.0.1:{port}/readyz",
                *("serve", "--as", "host", "--grant", grant),
                *("--sealed", str(sealed_folder(life.home, weights)), "--port", str(port), *options),
            )
        except ProcessError as error:
            if error.exit_status == 1:
                _refuse_revoked(life, grant)
            raise
        fact("both approvers released their shares; the engine decrypted the weights in memory only")


def _refuse_revoked(life: Life, grant: str) -> None:
    """Raise `GrantError` with advice if the grant was revoked."""
    status = life.command("grant", "show", grant)
    if status.get("state") == "revoked":
        raise GrantError(
            f"the grant of this home was {status['reason']}",
            found=grant,
            advice=f"If it may serve again, ask for a new one: mythos up --home {life.home.path} --new-grant",
            code="revoked",
        )


def _api_key(life: Life, file: str, name: str, scope: str) -> str:
    """Return the local user's API key, creating it on first use."""
    path = private_folder(life.home.path / "tenant") / file
    if path.exists():
        return read_private(path).decode()
    key: str = life.command("serve-key", "new", "--name", name, "--scope", scope)["key"]
    write_private(path, key.encode())
    return key


def _ask_and_verify(life: Life, port: int, key: str, prompt: str, max_tokens: int) -> dict[str, Any]:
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


def _greet(life: Life, port: int, new_key: str | None) -> None:
    say, url = life.console.print, f"http://127.0.0.1:{port}"
    operator = _api_key(life, "operator.key", "first", "operate")
    name = life.facts["serving"]["name"]
    body = json.dumps({"model": name, "messages": [{"role": "user", "content": "What is a witness?"}]})
    lines = (
        f"Open      {url}/console/sign-in#{operator}",
        f"Dossier   {life.home.path / 'dossier' / 'dossier.html'}",
        f"API       export KEY=$(cat {shlex.quote(str(life.home.path / 'tenant' / 'api.key'))})",
        f'          curl {url}/v1/chat/completions -H "Authorization: Bearer $KEY" -d {shlex.quote(body)}',
        *([f"          API key, shown this once: {new_key}"] if new_key else []),
    )
    say(f"\n[bold]Serving[/] {name} at {url}    Ctrl-C stops everything", soft_wrap=True)
    for line in lines:
        say(line, highlight=False, soft_wrap=True, markup=False)
