"""Options of `mythos serve` that choose what answers: a local engine, a Ray cluster or a remote server."""

from __future__ import annotations

import contextlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click
from click.core import ParameterSource

from mythos._base.extras import require
from mythos._base.files import read_private
from mythos.cli.serve.options import FILE, option_group
from mythos.home.layout import Home, hardware_folder, hub_folder

if TYPE_CHECKING:
    from mythos.custody import Follower
    from mythos.engines import LoadOptions
    from mythos.evidence.note import SigningKey
    from mythos.hub import Opener
    from mythos.hub.backends.sealed import Release, Site
    from mythos.units import Digest

_NEEDS: Final = {"--upstream-model": "--upstream", "--upstream-key-file": "--upstream", "--engines": "--ray"}
_EXCLUDES: Final = {
    # With --data, questions and the catalogue would leave the hub, past the checks of --region.
    "--upstream": {"--grant", "--sealed", "--adapter", "--ray", "--context", "--threads", "--data"},
    "--auditor": {"--adapter", "--ray", "--upstream"},
    "--ray": {"--no-renew"},
}


@dataclass(frozen=True, slots=True)
class SealedModel:
    """A granted model and how to open it. It holds paths and no secrets, so it can be sent to Ray's nodes.

    Attributes:
        base: the grant and the sealed folder; `adapter` likewise.
        boot: the front's boot ID. Ray's nodes report it too: they are one hub, with one egress count.
    """

    home: Home
    party: str
    hub: str | None
    base: tuple[Digest, Path]
    adapter: tuple[Digest, Path] | None
    approvers: Mapping[str, str]
    load: LoadOptions
    log: str
    mirrors: Sequence[str]
    boot: str

    def site(self) -> Site:
        """What to open on this machine."""
        from mythos.custody import read_manifest
        from mythos.custody.hardware.machine import Machine
        from mythos.engines.libraries import library_for
        from mythos.hub.backends.sealed import Site

        machine = Machine(hardware_folder(self.home, self.party))
        site = Site(
            *self.base,
            self.approvers,
            self.home.runtime,
            self.load,
            instance=self.hub or "",
            machine=machine,
            boot=self.boot,
            library=library_for(read_manifest(self.base[1]).formats, adapter=self.adapter is not None),
        )
        if self.adapter is None:
            return site
        grant, folder = self.adapter
        return replace(site, adapter=replace(site, grant=grant, folder=folder))

    def on_node(self) -> tuple[Path, Site, SigningKey, Follower]:
        """Read the host's key and policy from this machine's home (a `cluster_node.Node`)."""
        from mythos.cli._session import log_client
        from mythos.home.party import follower, signing_key

        signer = signing_key(self.home, self.party)
        view = follower(self.home, log_client(self.home, self.log), self.party, self.mirrors)
        return hub_folder(self.home, self.party, self.hub), self.site(), signer, view


@dataclass(frozen=True, slots=True)
class BackendOptions:
    """The values of `backend_options`."""

    upstream: str | None
    upstream_model: str | None
    upstream_key_file: Path | None
    ray: str | None
    engines: int

    def check(self) -> None:
        """Refuse a command line whose options contradict each other or would be ignored."""
        context = click.get_current_context()
        given = {
            parameter.opts[0]
            for parameter in context.command.params
            if context.get_parameter_source(parameter.name or "") is ParameterSource.COMMANDLINE
        }
        for option, needed in _NEEDS.items():
            if option in given and needed not in given:
                raise click.UsageError(f"{option} needs {needed}")
        for option, excluded in _EXCLUDES.items():
            if option in given and given & excluded:
                raise click.UsageError(f"{option} cannot be used with {', '.join(sorted(given & excluded))}")
        if self.ray == "local":  # Ray would start a cluster of its own, with its defaults
            raise click.UsageError("--ray joins a running cluster: give auto or HOST:PORT")
        if not self.upstream and not {"--grant", "--sealed"} <= given:
            raise click.UsageError("give --grant and --sealed, or --upstream")

    def remote(self) -> Opener:
        """The remote server of `--upstream`."""
        from mythos.hub.backends.upstream import Upstream

        key = read_private(self.upstream_key_file) if self.upstream_key_file else b""
        return Upstream(self.upstream or "", self.upstream_model, key.decode("utf-8-sig", "replace").strip())

    def connected(self) -> contextlib.AbstractContextManager[None]:
        """The connection to Ray, if `--ray` was given."""
        if not self.ray:
            return contextlib.nullcontext()
        require("cluster", "--ray")
        from mythos.hub.backends.cluster import connected

        return connected(self.ray)

    def cluster(self, model: SealedModel, release: Release) -> Opener:
        """The engines on Ray, under a name that is unique to this home and hub."""
        from mythos.hub.backends.cluster import Cluster

        name = "-".join(filter(None, (model.home.runtime.name, model.party, model.hub)))
        return Cluster(
            name,
            model.on_node,
            engines=self.engines,
            slots=model.load.slots,
            check_grant=release.check_grants,
        )


backend_options = option_group(
    "backend",
    BackendOptions,
    click.option(
        "--upstream", metavar="URL", help="Answer from this OpenAI-compatible server, without sealed weights."
    ),
    click.option("--upstream-model", metavar="NAME", help="Its model, if it has several."),
    click.option("--upstream-key-file", type=FILE, help="A file (mode 0600) with its API key."),
    click.option("--ray", metavar="ADDRESS", help="Run the engines on this Ray cluster: auto or HOST:PORT."),
    click.option(
        "--engines",
        type=click.IntRange(min=1),
        default=1,
        show_default=True,
        help="Number of engines on Ray.",
    ),
)
