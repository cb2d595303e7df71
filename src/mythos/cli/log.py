"""`mythos log`: serve, append to and inspect the log."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from mythos.cli._late import LateGroup
from mythos.cli._options import as_option, home_option, json_option, log_option, replica_option
from mythos.cli._output import emit, say
from mythos.errors import EvidenceError, FormatError, InputError, NoTrustError
from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.evidence.log import Log
    from mythos.evidence.publish import Ask
    from mythos.evidence.replica import Replica


@click.group(cls=LateGroup, late={"drill": "mythos.drills.log_command"})
def command() -> None:
    """Serve and inspect the append-only log: one writer, witnessed checkpoints, static tiles."""


@command.command()
@home_option
@as_option("owner")
@click.option("--name", default="log", show_default=True, help="Which of PARTY's keys signs checkpoints.")
@click.option("--address", help="unix:PATH or http://HOST:PORT. Default: the home's own socket.")
@click.option(
    "--witness", "witnesses", multiple=True, metavar="ADDRESS", help="A witness to ask. Repeatable."
)
@click.option("--policy", type=click.Path(path_type=Path, dir_okay=False), help="Default: HOME/trust.policy.")
@click.option(
    "--quota",
    type=click.IntRange(min=1),
    default=600_000,
    show_default=True,
    help="Maximum entries per minute for each signing key.",
)
@replica_option
def serve(
    home: Home,
    party: str,
    name: str,
    address: str | None,
    witnesses: Sequence[str],
    policy: Path | None,
    quota: int,
    replica: Path | None,
) -> None:
    r"""Serve the log until SIGTERM. Its files are in HOME/log.

    \b
    mythos log serve --witness unix:/run/mythos/witness.sock --witness https://witness.example/
    """
    from mythos._base.files import read_private
    from mythos.evidence.log import Log, Quota
    from mythos.evidence.note import SigningKey
    from mythos.evidence.policy import Policy
    from mythos.evidence.publish import Publisher
    from mythos.evidence.tiles import Projection
    from mythos.services import serve as run
    from mythos.services.log import News, log_app

    path = policy or home.policy
    if not path.exists():
        raise NoTrustError(f"no policy at {path}", advice="Make one: mythos trust init")
    trusted = Policy.parse(path.read_bytes())
    key = SigningKey.parse(read_private(home.key(party, name)).decode())
    log = Log.open(home.log, key, policy=trusted, quota=Quota(quota))
    listen_address = address or home.address("log")
    say(f"log {key.name}: {log.size} entries, {listen_address}")
    projection, news = Projection(home.log), News()
    copy = _open_replica(log, replica, home) if replica else None

    def changed() -> None:
        news.notify()
        if copy is not None and copy.copy():
            say(f"log replica: {copy.problem or 'writable again'}")

    own = [_own_witness(home, party, log)] if witnesses else []  # a log under repair runs without witnesses
    publisher = Publisher(log, projection, trusted, [*witnesses, *own], changed)
    run(log_app(log, projection, publisher, news), listen_address)


def _own_witness(home: Home, party: str, log: Log) -> tuple[str, Ask]:
    """Run the owner's witness in this process. It counts towards the owner's organisation."""
    from mythos._base.http import Reply
    from mythos.errors import NetworkError
    from mythos.evidence.clock import SteadyClock
    from mythos.evidence.witness import Witness
    from mythos.home.party import Party
    from mythos.operations.keys import own_witness

    key = own_witness(Party(home, party))
    witness = Witness(home.party(party) / f"{key.name}.db", key, {log.key.name: [log.key.verify_key]})
    clock = SteadyClock(witness.latest)

    def ask(body: bytes) -> Reply:
        if key.verify_key not in (listed := log.trust.witnesses if log.trust else ()):
            if lost := next((other for other in listed if other.name == key.name), None):
                files = home.key(party, key.name).with_suffix(".*")
                advice = f"Copy {files} from the former home or a later backup."
                raise NetworkError(f"this home lacks the private key {lost.id}", advice=advice)
            raise NetworkError(
                "the trust root does not list this witness", advice="Run: mythos trust upgrade"
            )
        return witness.add_checkpoint(body, seconds=int(clock()))

    return key.name, ask


def _lost_keys(home: Home, log: Log) -> list[str]:
    """Return the IDs of trusted keys for which this home has only a different key of the same name."""
    from mythos._base.files import read_private
    from mythos.evidence.note import SigningKey

    paths = home.path.glob("*/keys/*.key")
    own = [SigningKey.parse(read_private(path).decode()) for path in paths if path.name != "transcripts.key"]
    names, ids = {key.name for key in own}, {key.id for key in own}
    trusted = log.trust.keys if log.trust else {}
    return sorted(key.id for key in trusted.values() if key.name in names and key.id not in ids)


def _open_replica(log: Log, folder: Path, home: Home) -> Replica:
    """Open the log's replica, then recover and report any entries that a restored home lacks."""
    from mythos.evidence.replica import Replica, acts_of
    from mythos.home.replicas import writable_replica

    copy = Replica(writable_replica(home, folder), log)
    copy.own(home.path)
    if missing := copy.bring_back():
        acts = acts_of(missing)
        summary = ", ".join(f"{count} {act}" for act, count in acts.most_common())
        say(f"restored: {len(missing)} entries that this home lacked are back from {folder}: {summary}")
        if lost := _lost_keys(home, log):
            advice = "replace each: mythos keys rotate, mythos trust rotate"
            say(f"restored: private keys made after the backup are lost: {', '.join(lost)}; {advice}")
    copy.copy()  # the first copy of a long log is slow: do it before clients are waiting
    return copy


@command.command()
@home_option
@log_option
@json_option
def status(home: Home, log: str | None, as_json: bool) -> None:
    """Show how many entries are acknowledged, published and witnessed, and the state of each witness."""
    from mythos.evidence.client import LogClient

    with LogClient(log or home.address("log"), timeout=5) as client:
        document = client.status()
    states = ", ".join(f"{document[state]} {state}" for state in ("acknowledged", "published", "witnessed"))
    lines = [f"log {document['origin']}: {states}"]
    lines += [f"  {name}: {w['size']} {w['problem']}".rstrip() for name, w in document["witnesses"].items()]
    lines += [f"  problem: {document['problem']}"] if document["problem"] else []
    emit(document, as_json=as_json, line="\n".join(lines))


@command.command()
@click.argument("files", nargs=-1, required=True, type=click.Path(path_type=Path, exists=True))
@home_option
@log_option
@click.option("--key", default="", help="Idempotency key. Default: derived from the content.")
@json_option
def append(files: Sequence[Path], home: Home, log: str | None, key: str, as_json: bool) -> None:
    """Append signed envelopes in one transaction and wait until they are witnessed."""
    from mythos.evidence.client import LogClient
    from mythos.evidence.statement import Envelope

    entries = [path.read_bytes() for path in files]
    for path, data in zip(files, entries, strict=True):
        try:
            Envelope.parse(data)
        except EvidenceError as error:
            raise FormatError(f"{path} is not a signed envelope: {error}") from error
    with LogClient(log or home.address("log")) as client:
        appended = client.append(entries, key)
        client.wait(appended[-1].index + 1)
    rows = [{"index": p.index, "leaf": f"sha256:{p.leaf_hash.hex()}"} for p in appended]
    lines = "\n".join(f"{p['index']}  {p['leaf']}" for p in rows)
    emit({"appended": rows}, as_json=as_json, line=lines)


@command.command()
@click.option(
    "--from", "start", type=click.IntRange(min=0), default=0, show_default=True, help="The first index."
)
@home_option
@log_option
@json_option
def show(start: int, home: Home, log: str | None, as_json: bool) -> None:
    """List the entries with their index, type, signers and subject."""
    from mythos.evidence.client import LogClient
    from mythos.evidence.statement import Envelope

    with LogClient(log or home.address("log")) as client:
        size = client.status()["acknowledged"]
        envelopes = [Envelope.parse(data) for data in client.entries(start, size)]
    rows: list[dict[str, Any]] = []
    for index, envelope in enumerate(envelopes, start):
        statement = envelope.statement()
        subject = statement.subjects[0]
        rows.append(
            {
                "index": index,
                "act": statement.act or statement.predicate_type,
                "signers": list(envelope.signers),
                "subject": subject.name,
                "digest": str(subject.digest),
            }
        )
    lines = [f"{f['index']:6} {f['act']:24} {f['subject']:20} {', '.join(f['signers'])}" for f in rows]
    emit({"entries": rows}, as_json=as_json, line="\n".join(lines))


@command.command()
@click.argument("index", type=click.IntRange(min=0))
@click.option("--out", type=click.Path(path_type=Path, dir_okay=False), help="Default: INDEX.tlog-proof.")
@home_option
@log_option
@json_option
def proof(index: int, out: Path | None, home: Home, log: str | None, as_json: bool) -> None:
    """Write the offline proof of one entry (C2SP tlog-proof), once it is witnessed."""
    from mythos._base.files import write_atomic
    from mythos.evidence.client import LogClient
    from mythos.evidence.proof import Proof

    with LogClient(log or home.address("log")) as client:
        if index >= (size := client.status()["acknowledged"]):
            raise InputError("no such entry", expected=f"an index below {size}", found=str(index))
        note = client.wait(index + 1)
        text = client.proof(index)
    path = out or Path(f"{index}.tlog-proof")
    write_atomic(path, text.encode())
    names = [s.id for s in Proof.parse(text).checkpoint.signatures]
    emit(
        {"index": index, "path": str(path), "size": int(note.split("\n")[1]), "signatures": names},
        as_json=as_json,
        line=f"{path}: signed by {', '.join(names)}",
    )
