"""The `mythos` command. Each file parses arguments, calls one operation and prints the result.

Exit status of every command: 0 for success, whatever the verdict; 1 if a verification, a test case or a key
release failed; 2 if the arguments or the input are wrong; 3 for any other failure.
"""

from __future__ import annotations

import importlib
import io
import logging
import os
import sys
from difflib import get_close_matches
from typing import Final

import click

from mythos import __version__
from mythos.cli._late import keep_examples, prepare
from mythos.cli._output import say
from mythos.errors import MythosError

__all__ = ["cli", "main"]

SECTIONS: Final = {
    "Start": {
        "up": "Encrypt, approve, serve and verify a model on this machine.",
        "status": "Show the services, the grant's expiry, the log and the disk.",
        "down": "Stop `mythos up` and the hubs of a data directory.",
        "doctor": "Check this machine and the data directory.",
    },
    "Model owner": {
        "model": "Fetch, identify, inspect and export a model's files.",
        "compute": "Estimate, declare or count training compute.",
        "seal": "Encrypt a model's weights.",
        "grant": "Manage a hub's permission to decrypt a model's weights.",
        "directive": "Preview, issue and track orders on who may use a model.",
        "mark": "Watermark weights, and trace a leak to its hub.",
        "place": "Choose sites by cost, power, latency and law.",
        "trust": "Define which keys may sign which statements.",
        "log": "Serve and inspect the transparency log.",
    },
    "Approver": {
        "approve": "Approve, decline and revoke grants in a browser.",
        "keys": "Create, list and rotate a party's keys.",
        "release": "Hold a key share and release it to granted hubs.",
        "witness": "Cosign the checkpoints of a transparency log.",
    },
    "Operator": {
        "serve": "Run a hub: serve a model over the OpenAI and Anthropic APIs.",
        "serve-key": "Create, list and revoke API keys.",
        "serve-usage": "Show and sign usage by tenant.",
        "cell": "Run an inference server, such as vLLM, in a sandbox.",
        "pod": "Run a hub as a confidential Kubernetes pod.",
        "custody": "Check and copy encrypted weights, and attest hardware.",
        "units": "Write systemd units.",
        "backup": "Back up the data directory, even while its services run.",
        "restore": "Restore a data directory from a backup.",
        "clock": "Check the clock, and recover after it was wrong.",
    },
    "Tenant": {
        "connect": "Use a hub through a proxy that verifies every answer.",
        "ask": "Answer a question from tables and documents.",
        "report": "Write a report with tables, charts and quotes.",
        "mcp": "Offer tables and documents to an agent, over MCP.",
    },
    "Compliance and audit": {
        "verify": "Verify a dossier, a receipt or a log, offline.",
        "dossier": "Show or export what the log proves about a model.",
        "regimes": "Find which legal rules apply on a route and a date.",
        "access": "Screen names, and decide and report who may use a model.",
        "watch": "Audit a hub's answers, and monitor their end use.",
    },
    "Training": {
        "data": "Prepare training data, check its rights, take documents down.",
        "train": "Train a model, counting its compute.",
        "adapt": "Adapt an open-weight model to your text.",
        "sandbox": "Fine-tune an encrypted model in a sandbox at a hub.",
        "evaluate": "Score a model on held-out text and tasks.",
    },
}
"""Every command with its summary, so that `mythos --help` imports none of them."""

COMMANDS: Final = {name: name.replace("-", "_") for section in SECTIONS.values() for name in section}
"""The module of each command, below `mythos.cli`."""

_EXTRA_OF: Final = {
    "adapt": "training",
    "ask": "synthesis",
    "data": "data",
    "evaluate": "training",
    "report": "synthesis",
    "sandbox": "training",
    "train": "torch",
}
"""The extra that each command usually needs. It is suggested if several extras provide a missing module."""

_PEER_REQUEST_LOG: Final = logging.getLogger("mythos.peer")


class LazyGroup(click.Group):
    """Imports a command's file only when that command is called, so that `mythos --help` stays quick."""

    def list_commands(self, ctx: click.Context) -> list[str]:  # noqa: ARG002 (click's signature)
        """The commands in the order of the help."""
        return list(COMMANDS)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:  # noqa: ARG002
        """List the commands by role."""
        width = max(len(name) for name in COMMANDS)

        for title, section in SECTIONS.items():
            rows = [(name.ljust(width), summary) for name, summary in section.items()]
            with formatter.section(title):
                formatter.write_dl(rows)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:  # noqa: ARG002
        """Load `mythos.cli.FILE:command`."""
        file = COMMANDS.get(cmd_name)
        if file is None:
            return None
        command: click.Command = importlib.import_module(f"mythos.cli.{file}").command
        prepare(command)
        return command

    def invoke(self, ctx: click.Context) -> object:
        """Run a command; a module that is missing is reported as the extra that brings it."""
        try:
            return super().invoke(ctx)
        except ImportError as error:
            from mythos._base import extras

            usual_extra = _EXTRA_OF.get(ctx.invoked_subcommand or "", "")
            explained = extras.explain(error, prefer=usual_extra)
            if explained is None:
                raise
            raise explained from error

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Suggest a command for one that was mistyped."""
        name = args[0]
        if name in COMMANDS or name.startswith("-"):
            return super().resolve_command(ctx, args)

        message = f"No such command {name!r}."
        similar_names = [repr(similar) for similar in get_close_matches(name, COMMANDS)]
        if similar_names:
            message += f" Did you mean {' or '.join(similar_names)}?"

        raise click.UsageError(message, ctx)


@click.group(
    cls=LazyGroup, invoke_without_command=True,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
)  # fmt: skip
@click.version_option(__version__, prog_name="mythos")
@click.option(
    "--debug", is_flag=True, help="Show requests to other parties, and the traceback of an internal error."
)
@click.pass_context
def cli(context: click.Context, debug: bool = False) -> None:
    r"""Key custody and a transparency log for serving your model on somebody else's hardware.

    The owner encrypts (seals) the weights. A hub, the server that runs the model, can decrypt them only under
    a grant that several organisations approve. Each party keeps its keys in a data directory, called its
    home.

    \b
    mythos up                        encrypt, approve and serve a small model on this machine
    mythos doctor                    check this machine before anything is downloaded
    mythos verify dossier.json       check a proof offline, with the policy you hold
    """
    if debug:
        handler = logging.StreamHandler()
        handler.setFormatter(logging.Formatter("%(asctime)s %(message)s"))
        _PEER_REQUEST_LOG.addHandler(handler)
        _PEER_REQUEST_LOG.setLevel(logging.DEBUG)

    if context.invoked_subcommand is None:
        from mythos.operations.next_steps import next_steps

        click.echo(next_steps())


keep_examples(cli)


def main() -> None:
    """Run the command line; turn every error into one clear line and its exit status."""
    _escape_what_the_terminal_cannot_encode()
    _share_certificate_bundle()

    try:
        status: object = cli.main(standalone_mode=False)
        sys.exit(status if isinstance(status, int) else 0)
    except MythosError as error:
        say(f"mythos: {error}")
        sys.exit(error.exit_status)
    except click.exceptions.Abort:
        click.echo("mythos: stopped", err=True)
        sys.exit(130)
    except click.ClickException as error:
        error.show()
        sys.exit(2)
    except KeyboardInterrupt:
        sys.exit(130)
    except OSError as error:
        say(f"mythos: {error.strerror or error}: {error.filename or ''}")
        sys.exit(3)
    except Exception as error:  # noqa: BLE001 (a defect ends with one line too)
        _report_defect(error)
        sys.exit(3)


def _escape_what_the_terminal_cannot_encode() -> None:
    """Have both output streams write such a character as an escape, instead of raising an error."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")


def _share_certificate_bundle() -> None:
    """Set both variables that name a bundle of CA certificates, since HTTP clients read one or the other."""
    bundle = os.environ.get("SSL_CERT_FILE") or os.environ.get("REQUESTS_CA_BUNDLE")
    if bundle:
        os.environ.setdefault("SSL_CERT_FILE", bundle)
        os.environ.setdefault("REQUESTS_CA_BUNDLE", bundle)


def _report_defect(error: Exception) -> None:
    """Print the type of an unexpected error and where it was raised. Its message could contain a secret."""
    innermost = error.__traceback__
    while innermost and innermost.tb_next:
        innermost = innermost.tb_next

    place = f"{innermost.tb_frame.f_code.co_filename}:{innermost.tb_lineno}" if innermost else "?"
    click.echo(f"mythos: a defect of mythos: {type(error).__name__} at {place}. Please report it.", err=True)

    if sys.flags.dev_mode or _PEER_REQUEST_LOG.isEnabledFor(logging.DEBUG):
        import traceback

        traceback.print_tb(error.__traceback__)
