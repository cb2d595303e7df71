"""`mythos sandbox`: fine-tune a sealed model inside a hub. The resulting adapter is sealed too."""

from __future__ import annotations

import asyncio
import signal
import sys
from collections.abc import Callable, Generator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from mythos.cli._output import say
from mythos.cli._session import Session, acting
from mythos.cli.adapt import known_graph, limit_lines, limits_as_json
from mythos.cli.adapt.options import training_options
from mythos.cli.data._options import pack_option, region_option
from mythos.cli.train import limit_spinning
from mythos.home.layout import Home, hardware_folder
from mythos.operations.data_rights import pack_of, store_of

if TYPE_CHECKING:
    from mythos.custody import Follower
    from mythos.data.training import Training
    from mythos.evidence.note import SigningKey
    from mythos.hub.adaptation import Done
    from mythos.hub.backends.sealed import Site

_FOLDER = click.Path(path_type=Path, exists=True, file_okay=False)
_OUT = click.Path(path_type=Path, file_okay=False)
_MODULE = "mythos.engines.sandbox"

_grant = click.option("--grant", required=True, metavar="DIGEST", help="The grant's leaf hash in the log.")
_releases = click.option(
    "--release",
    "releases",
    multiple=True,
    metavar="KEYNAME=ADDRESS",
    help="An approver's release service. Default: the home's own sockets. Repeatable.",
)
_out = click.option("--out", type=_OUT, required=True, help="A new folder for sealed/ and keys.json.")


@click.group(short_help="Adapt a sealed model inside a hub.")
def command() -> None:
    r"""Adapt a sealed model inside a hub: nobody there sees the base, and the text stays in its country.

    \b
    mythos grant request --purpose adapt …                 both organisations approve, then: grant issue
    mythos sandbox adapt sealed/base --grant sha256:… --run sha256:… --region JP --out adapted
    mythos grant request --purpose export:hub-b …          the owner and the data holder approve
    mythos sandbox export adapted/sealed --grant sha256:… --out moved
    """
    limit_spinning()


@command.command()
@click.argument("sealed", type=_FOLDER)
@_grant
@click.option(
    "--run",
    required=True,
    metavar="DIGEST",
    help="The training data: the digest that `mythos data run` printed.",
)
@click.option(
    "--holder", default="data-holder", show_default=True, metavar="PARTY", help="Who holds the data."
)
@click.option("--name", default="regional", show_default=True, help="Name of the adapted model.")
@training_options
@click.option("--no-renew", is_flag=True, help="Do not renew the lease; stop when it expires.")
@region_option
@_out
@_releases
@pack_option
@acting("host")
def adapt(
    session: Session,
    sealed: Path,
    grant: str,
    run: str,
    holder: str,
    region: str,
    out: Path,
    releases: Sequence[str],
    folder: Path | None,
    no_renew: bool,
    **options: Any,
) -> None:
    r"""Fine-tune the model in SEALED on data of the hub's country, and write a sealed adapter.

    The base, the text and the adapter are in plaintext only inside one confined process, which ends with its
    lease. Opening the adapter later needs the approval of both the owner and the data holder.

    \b
    mythos sandbox adapt sealed/base --grant sha256:… --run sha256:… --region JP --minutes 10 --out adapted
    """
    from mythos.custody import Refused, read_manifest
    from mythos.custody.grant import check
    from mythos.custody.inside import place_of
    from mythos.data.training import decide_training
    from mythos.errors import DataError, GrantError
    from mythos.evidence.note import encode64
    from mythos.evidence.predicates import DatasetAdmitted, TrainingCompute
    from mythos.home.party import follower
    from mythos.hub.adaptation import act_about
    from mythos.train.adapt import Adaptation
    from mythos.train.config import RunConfig
    from mythos.train.modified import modification_limits
    from mythos.units import Digest, Instant

    minutes, steps, rows, threads = (options.pop(name) for name in ("minutes", "steps", "rows", "threads"))
    settings = Adaptation(
        run=RunConfig(steps=steps, rows=rows, seconds=minutes * 60, threads=threads), **options
    )
    view = follower(
        session.home, click.get_current_context().with_resource(session.party.client()), session.party.name
    )
    record, base = view.update(), read_manifest(sealed).weights.root
    granted = check(Digest.parse(grant), record, Instant.now())
    if isinstance(granted, Refused):
        raise GrantError(granted.reason, found=granted.cite, code=granted.code)
    store, digest, destination = store_of(session.home, holder), Digest.parse(run), place_of(granted.request)

    def decide() -> Training:
        today = Instant.now().datetime.date()
        return decide_training(
            store, region, digest, destination, pack_of(folder, session.home, holder), today
        )

    @contextmanager
    def keeping() -> Generator[None]:
        with store.held(region):  # no takedown between this decision and the statement that names the run
            if refused := decide().refused:
                raise DataError(
                    "the data may no longer be used for training",
                    found=refused,
                    code="train_refused",
                    advice="The adapter was discarded; the compute ledger is kept.",
                )
            yield

    decided = decide()
    for name, one in decided.decisions.items():
        say(f"{name}: {one.words}")
    if decided.refused:
        session.emit({"refused": decided.refused}, f"training refused: {decided.refused}")
        sys.exit(1)
    known = known_graph(session.home, session.party.log, str(base))
    for name, entries in modification_limits(settings.digest, base, None, known).items():
        for one in entries:
            say(f"before: {name}: {one.words}: limit {one.limit} operations ({one.cite})")
    schedule = asdict(settings.run)
    message = {
        "run": run,
        "dataset": str(decided.dataset.digest),
        "schedule": schedule,
        "data": str((store.region(region) / "runs" / digest.hex).resolve()),
        "how": {name: value for name, value in asdict(settings).items() if name != "run"},
        "trustRoot": record.root.to_dict() if record.root else {},
        "grant": encode64((record.acts or {})[granted.leaf].data),
        "admitted": encode64(act_about(record, DatasetAdmitted, decided.dataset.digest)),
    }
    site = _site(session.home, session.party.name, grant, sealed, releases, "adapt", message)
    done = _work(
        session.home,
        session.party.name,
        session.party.log,
        site,
        session.party.key,
        view,
        out,
        renew=not no_renew,
        keeping=keeping,
    )
    cost = next(TrainingCompute.of(s) for s in done.statements if s.act == TrainingCompute.NAME)
    limits = modification_limits(done.manifest.weights.root, base, cost, known)
    document = _document(done, out) | {
        "base": str(base),
        "run": run,
        "flop": str(cost.model_flop),
        "executed": str(cost.executed_flop),
        "method": cost.method,
        "bits_per_byte": done.facts["bits"],
        "limits": limits_as_json(limits),
    }
    session.emit(document, _lines(document))


@command.command()
@click.argument("sealed", type=_FOLDER)
@_grant
@_out
@_releases
@acting("host")
def export(session: Session, sealed: Path, grant: str, out: Path, releases: Sequence[str]) -> None:
    r"""Reseal an adapter for the hub named in a grant that its owner and data holder approved.

    \b
    mythos grant request --purpose export:hub-b --hub host --sealed adapted/sealed …
    mythos sandbox export adapted/sealed --grant sha256:… --out moved
    """
    from mythos.home.party import follower

    view = follower(
        session.home, click.get_current_context().with_resource(session.party.client()), session.party.name
    )
    root = view.update().root
    site = _site(
        session.home,
        session.party.name,
        grant,
        sealed,
        releases,
        "export",
        {"trustRoot": root.to_dict() if root else {}},
    )
    done = _work(session.home, session.party.name, session.party.log, site, session.party.key, view, out)
    document = _document(done, out)
    session.emit(document, f"{document['adapter']}: sealed for {document['hub']}")


def _site(
    home: Home,
    party: str,
    grant: str,
    sealed: Path,
    releases: Sequence[str],
    purpose: str,
    message: dict[str, Any],
) -> Site:
    from mythos.custody.hardware.machine import Machine
    from mythos.home.party import release_services
    from mythos.hub.backends.sealed import Site
    from mythos.units import Digest

    given = {name: value for name, _, value in (item.partition("=") for item in releases)}
    approvers = release_services(home) | given
    engine = (sys.executable, "-I", "-m", _MODULE, purpose)
    library = "torch" if purpose == "adapt" else "cryptography"
    return Site(
        Digest.parse(grant),
        sealed,
        approvers,
        home.runtime,
        purpose=purpose,
        engine=engine,
        library=library,
        message=message,
        machine=Machine(hardware_folder(home, party)),
    )


def _work(
    home: Home,
    party: str,
    log: str | None,
    site: Site,
    key: SigningKey,
    view: Follower,
    out: Path,
    *,
    renew: bool = True,
    keeping: Callable[[], AbstractContextManager[object]] = nullcontext,
) -> Done:
    """Run the sandbox to completion. SIGTERM stops it like Ctrl-C, and the engine's end is logged."""
    from mythos.hub.adaptation import Place, work

    def report_progress(frame: dict[str, Any]) -> None:
        if "step" in frame and frame["step"] % 50 == 0:
            say(f"step {frame['step']}, loss {frame['loss']}, {frame['flop']} FLOP")

    place = Place(home.party(party) / "sandbox", log or home.address("log"), out)

    async def run_until_sigterm() -> Done:
        task = asyncio.ensure_future(
            work(place, site, key, view, report_progress, renew=renew, keeping=keeping)
        )
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, task.cancel)
        return await task

    try:
        return asyncio.run(run_until_sigterm())
    except asyncio.CancelledError:
        raise click.Abort from None


def _document(done: Done, out: Path) -> dict[str, Any]:
    return {
        "adapter": str(out / "sealed"),
        "keys": str(out / "keys.json"),
        "weights": str(done.manifest.weights.root),
        "manifest": str(done.manifest.digest),
        "hub": done.manifest.hub,
        "organisations": list(done.kept.organisations),
    }


def _lines(document: dict[str, Any]) -> str:
    approvers = " and ".join(document["organisations"])
    lines = [
        f"{document['adapter']}  {document['weights']}",
        f"opens only at {document['hub']}, when {approvers} approve",
        f"{document['flop']} FLOP, {document['method']}",
    ]
    for part, bits in document["bits_per_byte"].items():
        lines.append(f"{part}: {bits['before']} to {bits['after']} bits per byte")
    return "\n".join([*lines, *limit_lines(document["limits"])])
