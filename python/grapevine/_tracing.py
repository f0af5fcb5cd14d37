"""OpenTelemetry's current span as a W3C trace context, and back. It does nothing unless the program has imported it."""

import sys


def current() -> str | None:
    trace = sys.modules.get("opentelemetry.trace")
    span = trace.get_current_span().get_span_context() if trace else None
    if span is None or not span.is_valid:
        return None
    return f"00-{span.trace_id:032x}-{span.span_id:016x}-{int(span.trace_flags):02x}"


def adopt(traceparent: str) -> None:
    """Makes it the current span until the end of this task."""
    trace, context = sys.modules.get("opentelemetry.trace"), sys.modules.get("opentelemetry.context")
    if trace and context:
        trace_id, span_id, flags = (int(part, 16) for part in traceparent.split("-")[1:4])
        span = trace.NonRecordingSpan(trace.SpanContext(trace_id, span_id, True, trace.TraceFlags(flags)))
        context.attach(trace.set_span_in_context(span))
