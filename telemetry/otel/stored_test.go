package otel_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/outbox"
	semelotel "github.com/semel-go/semel/telemetry/otel"
	"github.com/semel-go/semel/transports/memory"
	"github.com/semel-go/semel/transports/webhook"
)

// post sends a webhook inside a server's span. Each word of body is the id and the payload of an event.
func (b *testBundle) post(t *testing.T, in *inbox.Inbox, body, traceparent string) {
	t.Helper()
	hook, err := webhook.NewHandler(in, webhook.Custom(webhook.Provider{
		Name:   "bank",
		Verify: func(context.Context, *webhook.Request) (time.Time, error) { return time.Time{}, nil },
		Events: func(r *webhook.Request) (events []webhook.Event) {
			for id := range strings.FieldsSeq(string(r.Body)) {
				events = append(events, webhook.Event{ID: id, Payload: []byte(id)})
			}
			return events
		},
	}), webhook.Config{Timeout: deadline, Logger: quiet()})
	require.NoError(t, err)
	ctx, span := b.tracer.Start(t.Context(), "POST")
	defer span.End()
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, "/", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	if traceparent != "" {
		r.Header.Set("Traceparent", traceparent)
	}
	hook.ServeHTTP(w, r)
	require.Equal(t, http.StatusOK, w.Code)
}

// Providers send no traceparent. So the handler of a stored webhook began a trace of its own,
// and a request with several events had no spans at all.
func TestTrace_ThroughAStoredWebhook(t *testing.T) {
	t.Parallel()

	const event = `
  process bank, stored
    process bank, processed
      handle billing, 1`
	tests := []struct {
		name, body, traceparent string
		produced, newTraces     bool
		want                    string
	}{
		{name: "OneEvent", body: "a", want: "POST" + event},
		{name: "SeveralEvents", body: "a b a", want: "POST" + event + event + "\n  process bank, duplicate"},
		{name: "InvalidTraceparent", body: "a", traceparent: "00-0", want: "POST" + event},
		{name: "ReceivedTraceparent", body: "a", produced: true, want: `
producer
  process bank, processed -> producer
    handle billing, 1
POST
  process bank, stored -> producer`},
		{name: "NewTraces", body: "a", produced: true, newTraces: true, want: `
producer
POST
  process bank, stored -> producer
    process bank, processed -> producer
      handle billing, 1`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, semelotel.Config{NewTraces: tt.newTraces})
			if tt.produced {
				tt.traceparent = string(b.produced(t, "").Headers[0].Value)
			}

			b.post(t, b.inbox(t, "billing", succeed, inbox.Config{}), tt.body, tt.traceparent)
			start(t, b.inbox(t, "billing", succeed, inbox.Config{}).Work)

			b.requireTraces(t, tt.want+"\n")
		})
	}
}

// An encrypted webhook with a derived key dies, is replayed, and is sent again. Its id and
// fingerprint depend on all headers, so the stored trace must stay hidden from both.
func TestTrace_StoredTraceChangesNoID(t *testing.T) {
	t.Parallel()

	b := setup(t, semelotel.Config{})
	in := b.inbox(t, "billing", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if !handler.CauseFrom(ctx).Replay || string(msg.Payload) != "a" {
			return handler.Permanent(errors.New("refused"))
		}
		return b.tel.Writer(outbox.NewWriter(b.Schema)).Write(ctx, tx, outbox.Event{AggregateType: "bill", AggregateID: "1", Type: "Paid", Headers: msg.Headers})
	}, inbox.Config{
		Codec:       codectest.New("k1"),
		Key:         func(*handler.Message) []byte { return []byte("ann") },
		ID:          func(msg *handler.Message) (string, error) { return fmt.Sprint(msg.ID, len(msg.Headers)), nil },
		Fingerprint: func(msg *handler.Message) []byte { return fmt.Append(nil, msg.Headers) },
	})

	b.post(t, in, "a", "")
	start(t, in.Work)
	require.Eventually(t, func() bool { return len(b.named("process bank")) == 2 }, deadline, tick)
	var letter, records int64
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT id FROM dead_letters`).Scan(&letter))
	_, err := in.Replay(t.Context(), letter)
	require.NoError(t, err)
	b.post(t, in, "a", "")

	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM processed_messages`).Scan(&records))
	require.EqualValues(t, 1, records, "the replay claims no second id")
	b.requireTraces(t, `
POST
  process bank, stored
    process bank, dead, permanent
      handle billing, 1, permanent
    process bank, processed
      handle billing, 1
        create bill
POST
  process bank, duplicate
`)
}

// A broker's message without a traceparent is stored for its retry, which stays in the trace of the delivery.
func TestTrace_ThroughAStoredRetry(t *testing.T) {
	t.Parallel()

	b, queue := setup(t, semelotel.Config{}), memory.NewQueue("events")
	in := b.inbox(t, "billing", func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		if handler.CauseFrom(ctx).Attempt == 1 {
			return context.DeadlineExceeded
		}
		return nil
	}, inbox.Config{QuickAttempts: 1, Retry: inbox.Retry{Delay: time.Millisecond}})
	queue.Publish(t.Context(), []*handler.Message{{ID: "m"}})

	start(t, func(ctx context.Context) error { return in.Run(ctx, memory.NewSource(queue)) })

	b.requireTraces(t, `
process events, stored, timeout
  handle billing, 1, timeout
  process events, processed
    handle billing, 2
`)
}

// StoreAll returns early when the inbox is full. The spans of all its messages must still end.
func TestTrace_StoreAllFails(t *testing.T) {
	t.Parallel()

	b := setup(t, semelotel.Config{})
	_, err := b.inbox(t, "billing", succeed, inbox.Config{}).StoreAll(t.Context(), []*handler.Message{{ID: "a"}, {ID: "b"}})
	require.NoError(t, err)

	_, err = b.inbox(t, "billing", succeed, inbox.Config{MaxStored: 1}).StoreAll(t.Context(), []*handler.Message{{ID: "c"}, {ID: "d"}})

	require.ErrorIs(t, err, inbox.ErrFull)
	b.requireTraces(t, "process, stored\nprocess, stored\nprocess, _OTHER\nprocess, _OTHER\n")
}

// A webhook's handler sets an encrypted timer, which ran in a trace of its own. NewTraces
// concerns only producers, so it does not cut this trace.
func TestTrace_ThroughATimer(t *testing.T) {
	t.Parallel()

	b, codec := setup(t, semelotel.Config{NewTraces: true}), codectest.New("k1")
	in := b.inbox(t, "billing", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Type != "renew" {
			renewal := inbox.Timer{Name: "renew:ann", Key: msg.Key, Type: "renew", After: time.Millisecond, Payload: []byte("plan")}
			return inbox.NewTimers(b.Schema, "billing").WithCodec(codec).Set(ctx, tx, renewal)
		}
		if string(msg.Payload) != "plan" || string(msg.Key) != "customer-a" {
			return handler.Permanent(errors.New("the timer has changed"))
		}
		return nil
	}, inbox.Config{
		Codec: codec, Ordering: inbox.ViaInbox,
		Key: func(msg *handler.Message) []byte { return fmt.Appendf(nil, "customer-%s", msg.Payload) },
	})

	b.post(t, in, "a", "")
	start(t, in.Work)

	b.requireTraces(t, `
POST
  process bank, stored
    process bank, processed
      handle billing, 1
        process, processed
          handle billing, 1
`)
}

// A renewal set its own name again, month after month, and all its runs were one trace.
func TestTrace_RecurringTimer(t *testing.T) {
	t.Parallel()

	b := setup(t, semelotel.Config{})
	in := b.inbox(t, "billing", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		next, ok := map[string]inbox.Timer{
			"a":        {Name: "renew:ann", Type: "renew", Payload: []byte("january")},
			"january":  {Name: "renew:ann", Type: "renew", Payload: []byte("february")},
			"february": {ID: "charge:ann", Type: "charge"},
		}[string(msg.Payload)]
		if !ok {
			return nil
		}
		return inbox.NewTimers(b.Schema, "billing").Set(ctx, tx, next)
	}, inbox.Config{})

	b.post(t, in, "a", "")
	start(t, in.Work)

	b.requireTraces(t, `
POST
  process bank, stored
    process bank, processed
      handle billing, 1
        process, processed
          handle billing, 1
process, processed -> handle billing
  handle billing, 1
    process, processed
      handle billing, 1
`)
}
