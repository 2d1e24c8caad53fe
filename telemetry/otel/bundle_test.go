package otel_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/outbox"
	semelotel "github.com/semel-go/semel/telemetry/otel"
)

const (
	deadline = time.Minute
	tick     = 10 * time.Millisecond
)

type testBundle struct {
	*pgtest.DB
	tel     *semelotel.Telemetry
	tracer  trace.Tracer // of the application
	spans   *tracetest.SpanRecorder
	metrics *sdkmetric.ManualReader
}

func setup(t *testing.T, cfg semelotel.Config) *testBundle {
	t.Helper()
	b := &testBundle{DB: pgtest.New(t), spans: tracetest.NewSpanRecorder(), metrics: sdkmetric.NewManualReader()}
	cfg.TracerProvider = sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(b.spans))
	cfg.MeterProvider = sdkmetric.NewMeterProvider(sdkmetric.WithReader(b.metrics))
	cfg.Backlog, cfg.Schema, cfg.Timeout = b.Pool, b.Schema, deadline
	var err error
	b.tel, err = semelotel.New(cfg)
	require.NoError(t, err)
	b.tracer = cfg.TracerProvider.Tracer("test")
	return b
}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

func succeed(context.Context, pgx.Tx, *handler.Message) error { return nil }

func start(t *testing.T, run func(context.Context) error) {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-done) })
}

func (b *testBundle) inbox(t *testing.T, consumer string, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	cfg.Schema, cfg.Tracer, cfg.Observer, cfg.Logger, cfg.QuickDelay = b.Schema, b.tel, b.tel, quiet(), time.Millisecond
	in, err := inbox.New(b.Pool, consumer, h, cfg)
	require.NoError(t, err)
	b.tel.AddConsumer(in)
	return in
}

func (b *testBundle) relay(t *testing.T, publisher handler.Publisher) {
	t.Helper()
	relay, err := outbox.NewRelay(b.NewPool(t, 4), b.tel.Publisher(publisher), outbox.RelayConfig{Schema: b.Schema, Poll: tick, Logger: quiet()})
	require.NoError(t, err)
	b.tel.AddRelay(relay)
	start(t, relay.Run)
}

// produced returns a message whose producer has a span called "producer".
func (b *testBundle) produced(t *testing.T, id string) *handler.Message {
	t.Helper()
	_, span := b.tracer.Start(t.Context(), "producer")
	span.End()
	c := span.SpanContext()
	return &handler.Message{
		ID: id, Key: []byte(id), Origin: handler.Origin{Transport: "kafka", Topic: "orders"},
		Headers: handler.Headers{{Name: "traceparent", Value: []byte("00-" + c.TraceID().String() + "-" + c.SpanID().String() + "-01")}},
	}
}

func (b *testBundle) named(name string) []sdktrace.ReadOnlySpan {
	return slices.DeleteFunc(b.spans.Ended(), func(s sdktrace.ReadOnlySpan) bool { return s.Name() != name })
}

// requireTraces waits until the ended spans form the given trees.
func (b *testBundle) requireTraces(t *testing.T, want string) {
	t.Helper()
	want = strings.TrimPrefix(want, "\n")
	timeout := time.After(deadline)
	for got := trees(b.spans.Ended()); got != want; got = trees(b.spans.Ended()) {
		select {
		case <-timeout:
			require.Equal(t, want, got)
		case <-time.After(tick):
		}
	}
	require.Len(t, b.spans.Started(), len(b.spans.Ended()), "every span ends")
}

// trees draws one span a line, with its result and its links, below its parent. Roots and
// siblings are in the order of their starts.
func trees(spans []sdktrace.ReadOnlySpan) string {
	slices.SortStableFunc(spans, func(a, b sdktrace.ReadOnlySpan) int { return a.StartTime().Compare(b.StartTime()) })
	names := make(map[trace.SpanID]string)
	for _, s := range spans {
		names[s.SpanContext().SpanID()] = s.Name()
	}
	var out strings.Builder
	var draw func(parent trace.SpanID, indent string)
	draw = func(parent trace.SpanID, indent string) {
		for _, s := range spans {
			if s.Parent().SpanID() != parent {
				continue
			}
			out.WriteString(indent + s.Name())
			attrs := attribute.NewSet(s.Attributes()...)
			for _, key := range []attribute.Key{"semel.attempt", "semel.outcome", "error.type"} {
				if value, ok := attrs.Value(key); ok {
					out.WriteString(", " + value.String())
				}
			}
			for _, link := range s.Links() {
				out.WriteString(" -> " + names[link.SpanContext.SpanID()])
			}
			out.WriteString("\n")
			draw(s.SpanContext().SpanID(), indent+"  ")
		}
	}
	draw(trace.SpanID{}, "")
	return out.String()
}

// await replaces testkit.Await, whose package would add goleak to this module's requirements.
func await(t *testing.T, what string, reached func() bool) {
	t.Helper()
	for began := time.Now(); !reached(); time.Sleep(tick) {
		require.Less(t, time.Since(began), deadline, "not reached: %s", what)
	}
}
