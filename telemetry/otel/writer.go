package otel

import (
	"cmp"
	"context"
	"database/sql"
	"slices"

	"github.com/jackc/pgx/v5"
	semconv "go.opentelemetry.io/otel/semconv/v1.45.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

// Writer writes events, and starts a span "create" for each. The event's headers carry the context of that span.
// An event with a valid traceparent of its own keeps it and gets no span. A span does not
// show whether the transaction commits.
//
// [Telemetry.Writer] makes a Writer. It is safe for concurrent use.
type Writer struct {
	t    *Telemetry
	next outbox.Writer
}

// Writer wraps w. Use it wherever a trace starts outside a handler, such as in an HTTP request.
func (t *Telemetry) Writer(w outbox.Writer) *Writer { return &Writer{t: t, next: w} }

// Write is [outbox.Writer.Write]. It does not change the caller's events.
func (w *Writer) Write(ctx context.Context, tx pgx.Tx, events ...outbox.Event) error {
	return w.traced(ctx, events, func(events []outbox.Event) error { return w.next.Write(ctx, tx, events...) })
}

// WriteSQL is [outbox.Writer.WriteSQL]. It does not change the caller's events.
func (w *Writer) WriteSQL(ctx context.Context, tx *sql.Tx, events ...outbox.Event) error {
	return w.traced(ctx, events, func(events []outbox.Event) error { return w.next.WriteSQL(ctx, tx, events...) })
}

// traced starts the spans, calls write with copies of the events that carry them, and ends the spans.
func (w *Writer) traced(ctx context.Context, events []outbox.Event, write func([]outbox.Event) error) error {
	// In a [handler.BatchFunc], the span in ctx belongs to the trace of the batch's first message. If the
	// caller writes for another message, with [handler.ContextOf], the events must join that message's trace.
	first, cause := ctx.Value(batchKey{}), handler.CauseFrom(ctx)
	forLaterMessage := first != nil && cause != nil && first != cause
	if forLaterMessage {
		ctx = trace.ContextWithSpanContext(ctx, extract(cause.Trace))
	}

	events = slices.Clone(events)
	spans := make([]trace.Span, 0, len(events))
	for i := range events {
		e := &events[i]
		if given, _ := splitTraces(e.Headers); extract(given).IsValid() {
			continue
		}
		e.ID = cmp.Or(e.ID, outbox.NewID()) // the span names the id, so it cannot be left to the outbox
		name, attrs := w.t.operation(semconv.MessagingOperationTypeCreate, w.t.system, e.AggregateType)
		created, span := w.t.tracer.Start(ctx, name, trace.WithSpanKind(trace.SpanKindProducer), trace.WithAttributes(attrs...),
			describe(&handler.Message{ID: e.ID, Type: e.Type, CorrelationID: e.CorrelationID, Payload: e.Payload}))
		e.Headers = withTrace(created, e.Headers)
		spans = append(spans, span)
	}

	err := write(events)
	for _, span := range spans {
		endSpan(span, errorType(err))
	}
	return err
}
