"""Set up the API server of a hub or a front from its settings: its URLs, limits, observers and signals."""

from __future__ import annotations

import asyncio
import signal
import socket
import sys
from contextlib import ExitStack

from mythos._base.extras import require
from mythos.home.settings import HomeSettings
from mythos.hub import Limits
from mythos.hub.monitoring.json_log import json_logging
from mythos.hub.monitoring.observation import Observer


def stop_on_signal() -> asyncio.Event:
    """Return an event that SIGINT and SIGTERM set."""
    stop = asyncio.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    return stop


def own_url(settings: HomeSettings, sock: socket.socket) -> str:
    """Return the address that `mythos status` shows. A certificate is for the hub's public name."""
    if settings.tls_cert and settings.names:
        return f"https://{settings.names[0]}:{sock.getsockname()[1]}"
    return local_url(settings, sock)


def local_url(settings: HomeSettings, sock: socket.socket) -> str:
    """Return where this very process listens. Its public name may lead to another replica."""
    host = {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(settings.host, settings.host)  # noqa: S104 (not bound)
    host = f"[{host}]" if ":" in host else host
    scheme = "https" if settings.tls_cert or settings.attested_tls else "http"
    return f"{scheme}://{host}:{sock.getsockname()[1]}"


def request_limits(settings: HomeSettings) -> Limits:
    """Return the limits on one request."""
    return Limits(
        body=settings.max_body,
        body_seconds=settings.body_seconds,
        answer_seconds=settings.answer_seconds,
        silence_seconds=settings.silence,
        queue=settings.queue,
        queue_seconds=settings.wait,
        messages=settings.max_messages,
        tools=settings.max_tools,
        image_pixels=settings.max_image_pixels,
        tenant_share=settings.tenant_share,
    )


def start_observers(settings: HomeSettings, stack: ExitStack) -> list[Observer]:
    """Start the request log and the exporter; they stop with `stack`."""
    observers: list[Observer] = []
    if settings.log_format == "json":
        observers.append(stack.enter_context(json_logging(sys.stderr)))
    if settings.otlp:
        require("otel", "--otlp")
        from mythos.hub.monitoring.telemetry import exporting

        observers.append(stack.enter_context(exporting(settings.otlp)))
    return observers
