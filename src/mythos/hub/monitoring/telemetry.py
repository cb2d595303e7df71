"""OpenTelemetry spans and metrics for answers, named by the GenAI conventions. Needs the extra `otel`.

A span is built from the measurements after the answer has ended, so tracing costs nothing per token and has
no access to prompts or answers.
"""

from __future__ import annotations

import contextlib
from collections.abc import Generator
from typing import Any, Final

from opentelemetry.exporter.otlp.proto.http.metric_exporter import OTLPMetricExporter
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.metrics import Meter
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import PeriodicExportingMetricReader
from opentelemetry.sdk.resources import OTELResourceDetector, Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor
from opentelemetry.trace import SpanKind, StatusCode, Tracer
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

from mythos import __version__
from mythos._base.http import where
from mythos.errors import InputError
from mythos.hub.monitoring.observation import AnswerStats, Exchange, Observer

_OPERATIONS: Final = {"text": "text_completion", "embeddings": "embeddings", "ask": "ask"}
_BOUNDS: Final = tuple(0.01 * 2**n for n in range(14))
_TIMEOUT: Final = 4
"""Seconds for an export. A collector that is down delays the hub's exit by twice this."""


@contextlib.contextmanager
def exporting(endpoint: str) -> Generator[Observer]:
    """Export to an OTLP/HTTP collector in the background, and flush at the end. Yields the observer.

    Raises:
        InputError: `endpoint` is not an HTTP address.
    """
    if any(mark in endpoint for mark in "@?#"):  # errors and the exporter's warnings quote the address
        raise InputError(
            "the collector's URL must not contain credentials or a query",
            advice="Put credentials in OTEL_EXPORTER_OTLP_HEADERS.",
        )
    base = where(endpoint).geturl().rstrip("/").removesuffix("/v1/traces")
    service = {"service.name": "mythos-hub", "service.version": __version__}
    resource = Resource.create(service).merge(OTELResourceDetector().detect())
    traces = TracerProvider(resource=resource)
    traces.add_span_processor(BatchSpanProcessor(OTLPSpanExporter(f"{base}/v1/traces", timeout=_TIMEOUT)))
    reader = PeriodicExportingMetricReader(OTLPMetricExporter(f"{base}/v1/metrics", timeout=_TIMEOUT))
    metrics = MeterProvider([reader], resource)
    try:
        yield _Recorder(traces.get_tracer("mythos.hub"), metrics.get_meter("mythos.hub"))
    finally:
        traces.shutdown()
        metrics.shutdown()


class _Recorder:
    def __init__(self, tracer: Tracer, meter: Meter) -> None:
        self._tracer = tracer
        self._duration, self._first_token = (
            meter.create_histogram(name, "s", explicit_bucket_boundaries_advisory=_BOUNDS)
            for name in ("gen_ai.server.request.duration", "gen_ai.server.time_to_first_token")
        )

    def __call__(self, exchange: Exchange) -> None:
        if (answer := exchange.answer) is None:
            return
        operation = _OPERATIONS.get(answer.api, "chat")
        common = {
            "gen_ai.operation.name": operation,
            "gen_ai.provider.name": "mythos",
            "gen_ai.request.model": answer.model,
            "gen_ai.response.model": answer.model,
        }
        failed = answer.outcome != "answered"
        if failed:
            common["error.type"] = answer.outcome
        elif answer.first_token is not None:
            self._first_token.record(answer.first_token, common)
        self._duration.record(answer.duration, common)
        span = self._tracer.start_span(
            f"{operation} {answer.model}",
            TraceContextTextMapPropagator().extract({"traceparent": exchange.traceparent}),
            SpanKind.SERVER,
            common | _details(exchange, answer),
            start_time=exchange.started,
        )
        if failed:
            span.set_status(StatusCode.ERROR)
        span.end(exchange.started + round(exchange.duration * 1e9))


def _details(exchange: Exchange, answer: AnswerStats) -> dict[str, Any]:
    details: dict[str, Any] = {
        "http.request.method": exchange.method,
        "http.route": exchange.route,
        "http.response.status_code": exchange.status,
        "gen_ai.request.stream": answer.stream,
        "gen_ai.response.id": answer.id,
        "gen_ai.response.time_to_first_chunk": answer.first_token if answer.stream else None,
        "mythos.key.id": exchange.key,
        "mythos.queue.duration": answer.queue,
    }
    if answer.usage is not None:
        details |= {
            "gen_ai.response.finish_reasons": answer.finish_reasons,
            "gen_ai.usage.input_tokens": answer.usage.prompt,
            "gen_ai.usage.output_tokens": answer.usage.completion,
            "gen_ai.usage.cache_read.input_tokens": answer.usage.cached,
        }
    return {name: value for name, value in details.items() if value is not None}
