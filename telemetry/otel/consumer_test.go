package otel_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/outbox"
	semelotel "github.com/semel-go/semel/telemetry/otel"
	"github.com/semel-go/semel/transports/memory"
)

// An event causes a second one. Both pass the outbox, the relay and a consumer in one trace,
// although the handler writes with a plain writer.
func TestTrace_ThroughTwoConsumers(t *testing.T) {
	t.Parallel()

	b, queue := setup(t, semelotel.Config{}), memory.NewQueue("events")
	plain := outbox.NewWriter(b.Schema)
	in := b.inbox(t, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Type != "OrderPaid" {
			return nil
		}
		return plain.Write(ctx, tx, outbox.Event{AggregateType: "parcel", AggregateID: "1", Type: "ParcelSent"})
	}, inbox.Config{})
	ctx, request := b.tracer.Start(t.Context(), "POST /orders")
	require.NoError(t, pgx.BeginFunc(ctx, b.Pool, func(tx pgx.Tx) error {
		return b.tel.Writer(plain).Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: "1", Type: "OrderPaid"})
	}))
	request.End()
	_, main := b.tracer.Start(t.Context(), "main")
	main.End()

	b.relay(t, queue)
	start(t, func(ctx context.Context) error {
		return in.Run(trace.ContextWithSpan(ctx, main), memory.NewSource(queue))
	})

	b.requireTraces(t, `
POST /orders
  create order
    send order -> create order
    process events, processed -> create order -> main
      handle shipping, 1
        send parcel -> handle shipping
        process events, processed -> handle shipping -> main
          handle shipping, 1
main
`)
	for name, kind := range map[string]trace.SpanKind{
		"create order": trace.SpanKindProducer, "send order": trace.SpanKindClient,
		"process events": trace.SpanKindConsumer, "handle shipping": trace.SpanKindInternal,
	} {
		require.Equal(t, kind, b.named(name)[0].SpanKind(), name)
	}
}

// A message fails in memory and from the inbox, dies, arrives again, and is replayed.
func TestTrace_RetriesAndDeadLetter(t *testing.T) {
	t.Parallel()

	b := setup(t, semelotel.Config{})
	in := b.inbox(t, "shipping", func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		switch cause := handler.CauseFrom(ctx); {
		case cause.Replay:
			return nil
		case cause.Attempt == 1:
			panic("broken")
		}
		return context.DeadlineExceeded
	}, inbox.Config{
		QuickAttempts: 2, Retry: inbox.Retry{Attempts: 3, Delay: time.Millisecond},
		Prepare: func(context.Context, *handler.Message) error { return nil },
	})
	msg := b.produced(t, "m")

	_, err := in.Process(t.Context(), msg)
	require.NoError(t, err)
	start(t, in.Work)
	require.Eventually(t, func() bool { return len(b.named("process orders")) == 2 }, deadline, tick)
	_, err = in.Process(t.Context(), msg)
	require.NoError(t, err)
	var letter int64
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT id FROM dead_letters`).Scan(&letter))
	_, err = in.Replay(t.Context(), letter)
	require.NoError(t, err)

	b.requireTraces(t, `
producer
  process orders, stored, timeout -> producer
    prepare shipping, 1
    handle shipping, 1, panic
    prepare shipping, 2
    handle shipping, 2, timeout
  process orders, dead, exhausted -> producer
    prepare shipping, 3
    handle shipping, 3, timeout
  process orders, duplicate -> producer
  process orders, processed -> producer
    prepare shipping, 1
    handle shipping, 1
`)
	spans := b.named("process orders")
	require.Len(t, spans[0].Events(), 2)
	require.Equal(t, "dead_lettered", spans[1].Events()[0].Name)
	require.Equal(t, codes.Error, spans[1].Status().Code)
	require.Contains(t, spans[1].Attributes(), attribute.Bool("semel.message.stored", true))
	require.Equal(t, codes.Unset, spans[2].Status().Code, "a duplicate is no error")
	require.Contains(t, b.named("handle shipping")[3].Attributes(), attribute.Bool("semel.replay", true))
	require.Equal(t, 2.0, b.total(t, "messaging.client.consumed.messages"), "only deliveries count")
}

func TestTrace_Batch(t *testing.T) {
	t.Parallel()

	b := setup(t, semelotel.Config{})
	events := b.tel.Writer(outbox.NewWriter(b.Schema))
	in := b.inbox(t, "shipping", handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) (err error) {
		for _, msg := range msgs {
			err = errors.Join(err, events.Write(handler.ContextOf(ctx, msg), tx, outbox.Event{AggregateType: msg.ID, AggregateID: "1", Type: "Made"}))
		}
		return err
	}), inbox.Config{Workers: 1, MaxBatch: 10})

	_, err := in.ProcessBatch(t.Context(), []*handler.Message{b.produced(t, "a"), b.produced(t, "b")})

	require.NoError(t, err)
	b.requireTraces(t, `
producer
  process orders, processed -> producer
    handle shipping, 1
    batch shipping -> handle shipping -> handle shipping
      create a
producer
  process orders, processed -> producer
    handle shipping, 1
      create b
`)
}

func TestTrace_Parent(t *testing.T) {
	t.Parallel()

	const (
		child = "producer\n  process orders, processed -> producer\n    handle shipping, 1\n"
		alone = "producer\nprocess orders, processed\n  handle shipping, 1\n"
	)
	tests := []struct {
		name      string
		change    func(*handler.Header)
		caller    bool
		newTraces bool
		want      string
	}{
		{name: "OtherLetterCase", change: func(h *handler.Header) { h.Name = "Traceparent" }, want: child},
		{name: "CloudEvent", change: func(h *handler.Header) { h.Name = "ce_traceparent" }, want: child},
		{name: "Missing", change: func(h *handler.Header) { h.Name = "other" }, want: alone},
		{name: "Garbage", change: func(h *handler.Header) { h.Value = []byte(strings.Repeat("\xff", 100_000)) }, want: alone},
		{name: "NewTraces", newTraces: true, want: "producer\nprocess orders, processed -> producer\n  handle shipping, 1\n"},
		{name: "Caller", caller: true, want: "producer\ncaller\n  process orders, processed -> producer\n    handle shipping, 1\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, semelotel.Config{NewTraces: tt.newTraces})
			ctx, msg := t.Context(), b.produced(t, "m")
			if tt.change != nil {
				tt.change(&msg.Headers[0])
			}
			if tt.caller {
				ctx, _ = b.tracer.Start(ctx, "caller")
			}

			_, err := b.inbox(t, "shipping", succeed, inbox.Config{}).Process(ctx, msg)
			trace.SpanFromContext(ctx).End()

			require.NoError(t, err)
			b.requireTraces(t, tt.want)
		})
	}
}

// The handler's error quotes the payload. Neither it, nor the key or a header, reaches a span.
func TestTrace_Attributes(t *testing.T) {
	t.Parallel()

	b := setup(t, semelotel.Config{})
	in := b.inbox(t, "shipping", func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		return fmt.Errorf("parse %s", msg.Payload)
	}, inbox.Config{QuickAttempts: 2, Retry: inbox.Retry{Attempts: 2}})

	_, err := in.Process(t.Context(), &handler.Message{
		ID: "m", Type: "Order\xff", CorrelationID: strings.Repeat("c", 1000),
		Key: []byte("secret"), Payload: []byte("secret"), Headers: handler.Headers{{Name: "token", Value: []byte("secret")}},
		Origin: handler.Origin{Transport: "kafka", Topic: "orders", Partition: 3, Offset: 17, Position: "p"},
	})

	require.NoError(t, err)
	require.ElementsMatch(t, []attribute.KeyValue{
		attribute.String("messaging.system.name", "kafka"),
		attribute.String("messaging.operation.name", "process"),
		attribute.String("messaging.operation.type", "process"),
		attribute.String("semel.consumer.name", "shipping"),
		attribute.String("messaging.destination.name", "orders"),
		attribute.String("messaging.destination.partition.id", "3"),
		attribute.Int("kafka.offset", 17),
		attribute.String("messaging.message.id", "m"),
		attribute.String("messaging.message.conversation_id", strings.Repeat("c", 255)),
		attribute.Int("messaging.message.body.size", 6),
		attribute.String("semel.message.type", "Order?"),
		attribute.Bool("semel.message.stored", false),
		attribute.String("semel.outcome", "dead"),
		attribute.String("error.type", "exhausted"),
	}, b.named("process orders")[0].Attributes())
	for _, s := range b.spans.Ended() {
		require.NotContains(t, fmt.Sprint(s.Attributes(), s.Events(), s.Status()), "secret")
	}
}

// The group was the name of Semel's consumer, so it matched no group of the broker.
// The source here names its group as a kafka.Source does.
func TestTrace_KafkaGroup(t *testing.T) {
	t.Parallel()

	b, queue := setup(t, semelotel.Config{}), memory.NewQueue("orders")
	in := b.inbox(t, "shipping", succeed, inbox.Config{Ordering: inbox.ViaInbox})
	require.NoError(t, queue.Publish(t.Context(), []*handler.Message{{ID: "m"}})[0])

	start(t, func(ctx context.Context) error {
		return in.Run(control.WithGroup(ctx, "shop"), memory.NewSource(queue))
	})

	require.Eventually(t, func() bool { return len(b.named("process orders")) == 2 }, deadline, tick)
	for _, span := range b.named("process orders") {
		attrs := attribute.NewSet(span.Attributes()...)
		stored, _ := attrs.Value("semel.message.stored")
		require.Equal(t, !stored.AsBool(), attrs.HasValue("messaging.consumer.group.name"))
		require.Equal(t, !stored.AsBool(), slices.Contains(span.Attributes(), attribute.String("messaging.consumer.group.name", "shop")))
		require.Contains(t, span.Attributes(), attribute.String("semel.consumer.name", "shipping"))
	}
}
