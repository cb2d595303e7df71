"""The options of `mythos serve` for TLS, logs and traces."""

from __future__ import annotations

import logging
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

import click

from mythos._base.extras import require
from mythos.cli._output import say
from mythos.cli.serve.options import FILE, option_group

if TYPE_CHECKING:
    import ssl

    from mythos.hub.monitoring.observation import Observer


@dataclass(frozen=True, slots=True)
class OperationOptions:
    """The values of `operation_options`."""

    tls_cert: Path | None
    tls_key: Path | None
    log_format: str
    otlp: str | None

    def tls(self) -> ssl.SSLContext | None:
        """The context for HTTPS, if a certificate was given."""
        from mythos.hub.http.tls import reloading_context

        if self.tls_cert and self.tls_key:
            return reloading_context(self.tls_cert, self.tls_key)
        if self.tls_cert or self.tls_key:
            raise click.UsageError("--tls-cert and --tls-key must be given together")
        return None

    def start_observers(self) -> list[Observer]:
        """Start the request log and the exporter; they stop when the command ends."""
        from mythos.hub.monitoring.json_log import json_logging

        context = click.get_current_context()
        observers: list[Observer] = []
        if self.log_format == "json":
            observers.append(context.with_resource(json_logging(sys.stderr)))
        if self.otlp:
            require("otel", "--otlp")
            from mythos.hub.monitoring.telemetry import exporting

            observers.append(context.with_resource(exporting(self.otlp)))
        return observers

    def say(self, message: str) -> None:
        """Report progress in the chosen log format."""
        if self.log_format == "json":
            logging.getLogger("mythos.hub").info(message)
        else:
            say(message)


operation_options = option_group(
    "operation",
    OperationOptions,
    click.option("--tls-cert", type=FILE, help="Serve HTTPS with this PEM chain; reloaded when it changes."),
    click.option("--tls-key", type=FILE, help="The certificate's private key."),
    click.option(
        "--log-format",
        type=click.Choice(["text", "json"]),
        default="text",
        show_default=True,
        help="Format of standard error. json adds a line for each request, without its content.",
    ),
    click.option("--otlp", metavar="URL", help="Send traces and metrics to this OTLP/HTTP collector."),
)
