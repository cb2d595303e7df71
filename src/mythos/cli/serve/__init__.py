"""`mythos serve`: open a granted model in a confined engine and answer over HTTP."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

import click

from mythos.cli._options import (
    as_option,
    home_option,
    hub_option,
    json_option,
    log_option,
    mirror_option,
    replica_option,
)
from mythos.cli._output import emit
from mythos.cli.serve.backend import BackendOptions, SealedModel, backend_options
from mythos.cli.serve.operation import OperationOptions, operation_options
from mythos.home.layout import Home, hub_folder

_ENGINE = "engine"
_FILE = click.Path(path_type=Path, exists=True, dir_okay=False)
_COUNT = click.IntRange(min=0)
_SECONDS = click.FloatRange(min=0)
_HOST = r"([^\s/:\[\]]+|\[[0-9a-f:.]+\])"


def _host_names(_context: click.Context, _option: click.Parameter, names: Sequence[str]) -> Sequence[str]:
    """Names as the Host header has them: an IPv6 address, such as a pod's, stands in brackets."""
    names = [f"[{name}]" if name.count(":") > 1 and "[" not in name else name for name in names]
    for name in names:
        if not re.fullmatch(_HOST, name.lower()):
            raise click.BadParameter(f"{name!r} is not a host name without scheme or port, like hub.example.")
    return names


def _origins(_context: click.Context, _option: click.Parameter, given: Sequence[str]) -> Sequence[str]:
    """Origins as a browser sends them; any other spelling would never match."""
    origins = [
        re.sub(r"^(http://.*):80$|^(https://.*):443$", r"\1\2", one.lower().rstrip("/")) for one in given
    ]
    for origin in origins:
        if origin not in {"*", "null"} and not re.fullmatch(
            rf"[a-z][a-z0-9+.-]*://{_HOST}(:[0-9]+)?", origin
        ):
            raise click.BadParameter(f"{origin!r} is not a scheme and a host, like https://app.example.")
    return origins


@click.command()
@home_option
@as_option("host")
@click.option("--grant", metavar="DIGEST", help="The grant's digest, as `mythos grant issue` printed it.")
@click.option(
    "--sealed",
    type=click.Path(path_type=Path, exists=True, file_okay=False),
    help="The sealed folder that was granted.",
)
@click.option(
    "--adapter",
    type=click.Path(path_type=Path, exists=True, file_okay=False),
    help="Apply this sealed adapter, made by `mythos sandbox adapt`, to the model.",
)
@click.option("--adapter-grant", metavar="DIGEST", help="The adapter's own grant.")
@click.option(
    "--port", type=click.IntRange(0, 65535), default=8642, show_default=True, help="The port to listen on."
)
@click.option("--host", default="127.0.0.1", show_default=True, help="The address to listen on.")
@click.option(
    "--name",
    "names",
    multiple=True,
    callback=_host_names,
    metavar="HOST",
    help="A host name that clients use. Repeatable.",
)
@click.option(
    "--origin",
    "origins",
    multiple=True,
    metavar="ORIGIN",
    callback=_origins,
    help="Web pages from here may call the API: https://app.example. Repeatable.",
)
@click.option(
    "--release",
    "releases",
    multiple=True,
    metavar="KEYNAME=ADDRESS",
    help="An approver's release service. Default: the home's own sockets. Repeatable.",
)
@click.option(
    "--context",
    type=_COUNT,
    default=4096,
    show_default=True,
    help="Tokens of one request, prompt and answer.",
)
@click.option(
    "--slots",
    type=click.IntRange(min=1),
    default=2,
    show_default=True,
    help="Concurrent requests for each engine.",
)
@click.option(
    "--queue",
    type=_COUNT,
    default=32,
    show_default=True,
    help="Requests of one tenant that may wait for a slot.",
)
@click.option(
    "--wait",
    type=_SECONDS,
    default=60.0,
    show_default=True,
    help="Seconds that a request may wait for a slot.",
)
@click.option(
    "--drain",
    type=_SECONDS,
    default=20.0,
    show_default=True,
    help="Seconds that running answers have after SIGTERM.",
)
@click.option("--threads", type=_COUNT, default=0, help="Computing threads. Default: one for each core.")
@click.option("--no-renew", is_flag=True, help="Do not renew the lease; stop serving when it expires.")
@click.option(
    "--retention", type=_COUNT, default=7, show_default=True, help="Days that transcripts are kept."
)
@click.option(
    "--directives",
    metavar="ADDRESS",
    help="Enforce this service's directives; refuse all requests if they cannot be checked.",
)
@click.option("--persons", type=_FILE, help="JSONL: the person behind each tenant name.")
@click.option("--entities", type=_FILE, help="JSONL: the organisations of these persons.")
@click.option(
    "--signals",
    "transmitter",
    type=_FILE,
    help='JSON {"issuer", "audience", "jwks"}: the sender of Shared Signals to /v1/signals.',
)
@click.option("--scim", is_flag=True, help="Accept users at /scim/v2; see `mythos access directory`.")
@click.option(
    "--data",
    "data",
    multiple=True,
    metavar="NAME=FOLDER",
    help="A folder with a catalog.yaml, asked at /v1/ask by the people it lists. Repeatable.",
)
@click.option(
    "--embeddings",
    metavar="MODEL",
    help="Answer /v1/embeddings with this GGUF file, or with `multilingual` (470 MB are downloaded once).",
)
@click.option(
    "--region", metavar="CC", help="The country where this hub is; needed where data has records.yaml."
)
@click.option(
    "--case",
    "example",
    type=click.Path(path_type=Path, exists=True, file_okay=False),
    help="Show the example that `mythos up --case` prepared in this folder. Needs --directives.",
)
@click.option(
    "--site",
    "site_file",
    type=_FILE,
    help="Site description (YAML) for monthly reports on its customers; see `mythos access served`.",
)
@backend_options
@operation_options
@click.option(
    "--auditor",
    metavar="KEYNAME",
    help="Make answers re-checkable, and let this auditor read requests and answers: see `mythos watch`.",
)
@replica_option
@hub_option
@log_option
@mirror_option
@json_option
def command(
    home: Home,
    party: str,
    grant: str | None,
    sealed: Path | None,
    adapter: Path | None,
    adapter_grant: str | None,
    backend: BackendOptions,
    operation: OperationOptions,
    port: int,
    host: str,
    names: Sequence[str],
    origins: Sequence[str],
    releases: Sequence[str],
    context: int,
    slots: int,
    queue: int,
    wait: float,
    drain: float,
    threads: int,
    no_renew: bool,
    retention: int,
    directives: str | None,
    persons: Path | None,
    entities: Path | None,
    transmitter: Path | None,
    scim: bool,
    data: Sequence[str],
    embeddings: str | None,
    region: str | None,
    example: Path | None,
    site_file: Path | None,
    auditor: str | None,
    replica: Path | None,
    hub: str | None,
    log: str | None,
    mirrors: Sequence[str],
    as_json: bool,
) -> None:
    r"""Serve a model until SIGTERM, then wipe the engine and log that it was wiped.

    Give --grant and --sealed, or --upstream. Clients need an API key: mythos serve-key new. With
    --directives, SIGHUP reloads --persons and --entities and ends the answers of anyone now refused.

    \b
    mythos serve --grant sha256:… --sealed sealed/smollm2
    mythos serve --grant sha256:… --sealed sealed/smollm2 --release approver-b=https://b.example:7002
    mythos serve --grant sha256:… --sealed sealed/smollm2 --data company=/srv/company
    mythos serve --grant sha256:… --sealed sealed/base --adapter adapted/sealed --adapter-grant sha256:…
    mythos serve --grant sha256:… --sealed /srv/sealed --ray auto --engines 4
    mythos serve --upstream http://127.0.0.1:8000/v1
    """
    import asyncio
    import signal
    import socket
    from dataclasses import replace

    from mythos.cli._session import log_client
    from mythos.cli.serve.data import served
    from mythos.cli.serve.directives import obeying
    from mythos.cli.serve.embeddings import embedding_model
    from mythos.cli.serve.site import reporting, watching
    from mythos.console import console
    from mythos.console.live import Live
    from mythos.console.orders import Orders
    from mythos.custody.presence import boot_id
    from mythos.engines import LoadOptions
    from mythos.errors import InputError
    from mythos.home.descriptors import leaving, left
    from mythos.home.party import follower, release_services, signing_key
    from mythos.hub import Limits, Opener, Parts, Receipts, Serving, Settings, listen, serve
    from mythos.hub.backends.sealed import Release
    from mythos.hub.http.audit import find_auditor
    from mythos.hub.server import new_loop
    from mythos.hub.storage.key_use import KeyUse
    from mythos.hub.storage.roles import check_roles
    from mythos.units import Digest

    backend.check()
    engine = left(_ENGINE)
    address = log or home.address("log")
    given = {name: value for name, _, value in (item.partition("=") for item in releases)}
    approvers = release_services(home) | given
    if adapter is not None and adapter_grant is None:
        raise InputError("--adapter needs its own grant", expected="--adapter-grant DIGEST")
    model = None
    if grant is not None and sealed is not None:
        model = SealedModel(
            home=Home(home.path.resolve()),
            party=party,
            hub=hub,
            base=(Digest.parse(grant), sealed.absolute()),
            adapter=(Digest.parse(adapter_grant), adapter.absolute()) if adapter and adapter_grant else None,
            approvers=approvers,
            load=LoadOptions(context, slots, threads, seeded=auditor is not None),
            log=address,
            mirrors=mirrors,
            boot=boot_id(),
        )
    signer = signing_key(home, party)
    key_use = KeyUse(home.party(party), signer.name, audited=auditor is not None, relays=model is None)
    enforce, identity_routes = obeying(
        home, party, directives, persons, entities, transmitter, scim=scim, replica=replica
    )
    orders = Orders(directives, signs=example is not None) if directives else None
    settings = Settings(
        folder=hub_folder(home, party, hub),
        log=address,
        signer=signer,
        slots=slots * backend.engines,
        tls=operation.tls(),
        observers=operation.start_observers(),
        renew=not no_renew,
        names=frozenset(name.lower() for name in (host, *names)),
        origins=origins,
        retention_days=retention,
        enforce=orders.watched(enforce) if orders and enforce else None,
        signals=identity_routes,
        data=served(data, region, home, party),
        console=console(
            home.policy.read_bytes() if home.policy.exists() else b"",
            log=address if home.policy.exists() else "",
            approvers=[*approvers.values()],
            served=reporting(home, party, site_file, log),
            orders=orders,
            live=Live.read(example, directives) if example and directives else None,
        ),
        embeddings=embedding_model(embeddings, home.cache) if embeddings else None,
        replica=replica,
        drain=drain,
        limits=Limits(queue=queue, queue_seconds=wait),
        watch=watching(home, party, site_file, log),
    )
    sock = listen(host, port)
    url = f"{'https' if settings.tls else 'http'}://{host}:{sock.getsockname()[1]}"

    def ready(parts: Parts) -> None:
        key_use.record()
        state = parts.keeper.state
        if isinstance(state, Serving):
            document = {
                "url": url,
                "model": state.model,
                "weights": str(state.weights),
                "until": str(state.until) if state.sealed else None,
            }
            terms = f"until {state.until}" if state.sealed else "from a remote server, without sealed weights"
            line = f"{state.model} is served at {url}/v1 {terms}"
            emit(document, as_json=as_json or operation.log_format == "json", line=line)

    async def run() -> None:
        stop = asyncio.Event()
        for number in (signal.SIGINT, signal.SIGTERM):
            asyncio.get_running_loop().add_signal_handler(number, stop.set)
        with log_client(home, log) as client:
            view = follower(home, client, party, mirrors)
            check_roles(view, signer.verify_key, sealed=model is not None)
            key_use.check(client, view.monitor)
            read = replace(settings, monitor=view.monitor)
            if (keyname := auditor) is not None:
                find_auditor(view.latest(), keyname)  # refuse a mistyped name before the weights are opened
                read = replace(read, auditor=lambda: find_auditor(view.latest(), keyname))
            line = None if engine is None else socket.socket(fileno=engine)

            def opener(receipts: Receipts) -> Opener:
                if model is None:
                    return backend.remote()
                release = Release(model.site(), signer, view, receipts, left=line, leave=leaving(_ENGINE))
                return backend.cluster(model, release) if backend.ray else release

            await serve(read, sock, opener, ready, stop)

    if grant and sealed:
        operation.say(f"opening {sealed.name} under grant {grant[:19]}…")
    with (
        sock,
        backend.connected(),
        asyncio.Runner(loop_factory=lambda: new_loop(upstream=model is None)) as runner,
    ):
        runner.run(run())
    operation.say("the engine is gone; stopped" if model else "stopped")
