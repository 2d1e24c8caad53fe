package inbox_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The dead letter used the handler's expired context, so it was never
// written (watermill#636).
func TestFailure_DeadLetterOutlivesTheTimeout(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := b.Inbox(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		<-ctx.Done()
		return ctx.Err()
	}, inbox.Config{HandlerTimeout: 20 * time.Millisecond})

	outcome, err := in.Process(t.Context(), message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	letters := b.Letters(t)
	require.Len(t, letters, 1)
	require.Equal(t, dlq.Exhausted, letters[0].Reason)
	require.Contains(t, strings.Join(letters[0].Errors, "\n"), "handler timeout after 20ms")
}

// All attempts shared one deadline, so retries had no time left
// (watermill#467).
func TestFailure_EachAttemptHasAFreshContext(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var fresh atomic.Int32
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		until, _ := ctx.Deadline()
		if ctx.Err() == nil && time.Until(until) > 0 {
			fresh.Add(1)
		}
		if fresh.Load() < 3 {
			<-ctx.Done()
			return ctx.Err()
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{HandlerTimeout: testkit.ShortTimeout})

	outcome, err := in.Process(t.Context(), message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.EqualValues(t, 3, fresh.Load())
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

func TestFailure_Permanent(t *testing.T) {
	t.Parallel()

	b := setup(t)
	attempts := 0
	taxNumber := errors.New("tax number is invalid")
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		attempts++
		if err := effect(ctx, tx, msg); err != nil {
			return err
		}
		return fmt.Errorf("send invoice: %w", handler.Permanent(taxNumber))
	}, inbox.Config{})
	msg := &handler.Message{
		ID: "evt_1", Type: "invoice", Key: []byte("customer-7"), Version: 3, CorrelationID: "corr-1", CausationID: "cause-1",
		Source: "erp", ContentType: "application/json", OccurredAt: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC),
		Payload: []byte("\x00\xffraw"), Headers: handler.Headers{{Name: "h", Value: nil}, {Name: "h", Value: []byte{0, 255}}},
		Origin: handler.Origin{Transport: "kafka", Topic: "orders", Partition: 3, Offset: 42, Position: "t/3/42"},
	}

	outcome, err := in.Process(t.Context(), msg)

	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	require.Equal(t, 1, attempts, "a permanent error is not retried")
	require.Zero(t, b.Effects(t, "evt_1"))
	letters := b.Letters(t)
	require.Len(t, letters, 1)
	letter := letters[0]
	require.Equal(t, "shipping", letter.Consumer)
	require.Equal(t, dlq.Permanent, letter.Reason)
	require.Equal(t, dlq.Open, letter.State)
	require.Equal(t, 1, letter.Attempts)
	require.Contains(t, strings.Join(letter.Errors, "\n"), "tax number is invalid")
	require.WithinDuration(t, time.Now(), letter.LastFailedAt, time.Minute)
	require.Equal(t, msg, letter.Message, "the message is unchanged")

	deadEvents := b.Events.Kinds(inbox.DeadLettered)
	require.Len(t, deadEvents, 1)
	require.ErrorIs(t, deadEvents[0].Err, taxNumber)
	require.Equal(t, "permanent", deadEvents[0].Reason)

	outcome, err = in.Process(t.Context(), msg)
	require.NoError(t, err)
	require.Equal(t, handler.Duplicate, outcome, "a dead message is settled: it may be acknowledged")
	require.Len(t, b.Letters(t), 1)
}

// A delay above QuickMaxDelay stores the message instead of blocking its key.
func TestFailure_RetryAfterIsStored(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.RetryAfter(time.Hour, errors.New("rate limited"))
	}, inbox.Config{QuickDelay: time.Millisecond, QuickMaxDelay: 30 * time.Millisecond})

	outcome, err := in.Process(t.Context(), message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE attempts = 1 AND ready_at BETWEEN now() + interval '59 minutes' AND now() + interval '61 minutes'`))
}

// No payload size makes the engine lose a message or retry it forever.
func TestFailure_PayloadSizes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	unit := services.Size(64<<10, 1<<20)
	limit := inbox.Config{MaxPayload: services.Size(25*unit, 0)} // 0 is the default, 25 MB
	tests := []struct {
		name    string
		payload []byte
		cfg     inbox.Config
		want    handler.Outcome
		reason  dlq.Reason
	}{
		{name: "Nil", payload: nil, want: handler.Processed},
		{name: "Empty", payload: []byte{}, want: handler.Processed},
		{name: "Large", payload: bytes.Repeat([]byte("x"), 10*unit), want: handler.Processed},
		{name: "AtTheLimit", payload: bytes.Repeat([]byte("x"), 25*unit), cfg: limit, want: handler.Processed},
		{name: "OverTheLimit", payload: bytes.Repeat([]byte("x"), 25*unit+1), cfg: limit, want: handler.Dead, reason: dlq.TooLarge},
		{name: "OverCustomLimit", payload: []byte("12345"), cfg: inbox.Config{MaxPayload: 4}, want: handler.Dead, reason: dlq.TooLarge},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, effect, tt.cfg)
			msg := message("evt_1")
			msg.Payload = tt.payload

			outcome, err := in.Process(t.Context(), msg)

			require.NoError(t, err)
			require.Equal(t, tt.want, outcome)
			if tt.reason != "" {
				letters := b.Letters(t)
				require.Len(t, letters, 1)
				require.Equal(t, tt.reason, letters[0].Reason)
				require.True(t, bytes.Equal(tt.payload, letters[0].Message.Payload), "the bytes are intact")
			}
		})
	}
}

func TestFailure_UndecodableAndUnknownType(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, handler.Mux(map[string]handler.Func{
		"order.paid": handler.JSON(func(ctx context.Context, tx pgx.Tx, _ struct{ ID int }, msg *handler.Message) error {
			return effect(ctx, tx, msg)
		}),
	}, nil), inbox.Config{})

	for _, msg := range []*handler.Message{
		{ID: "evt_1", Type: "order.paid", Payload: []byte(`{"id":`)},
		{ID: "evt_2", Type: "order.lost", Payload: []byte(`{"id":1}`)},
		{ID: "evt_3", Type: "order.paid"},
	} {
		outcome, err := in.Process(t.Context(), msg)
		require.NoError(t, err)
		require.Equal(t, handler.Dead, outcome)
	}

	letters := b.Letters(t)
	require.Len(t, letters, 3)
	require.Equal(t, dlq.Undecodable, letters[0].Reason)
	require.Equal(t, `{"id":`, string(letters[0].Message.Payload))
	require.Equal(t, dlq.UnknownType, letters[1].Reason)
	require.Equal(t, dlq.Undecodable, letters[2].Reason)
}

func TestProcess_NilMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	_, err := b.Inbox(t, effect, inbox.Config{}).Process(t.Context(), nil)

	require.ErrorContains(t, err, "message is nil")
}

// A trigger or domain rejected even the reduced form of a dead letter. The
// engine retried in a busy loop that ignored cancellation and drains.
func TestFailure_DeadLetterAlwaysRefused(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Exec(t, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'not here' USING ERRCODE = 'data_exception'; END $$`)
	b.Exec(t, `CREATE TRIGGER refuse BEFORE INSERT ON dead_letters FOR EACH ROW EXECUTE FUNCTION refuse()`)
	in := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.Permanent(errors.New("no"))
	}, inbox.Config{})

	_, err := in.Process(t.Context(), message("evt_1"))
	require.ErrorIs(t, err, inbox.ErrOutage)

	src := newScripted()
	r := start(t, in, src)
	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message("evt_2"), nil)))
	require.Eventually(t, func() bool { return in.Stats().FailedAttempts == 2 }, deadline, tick)
	r.Stop()
	require.NoError(t, r.Wait(t))
	require.Equal(t, inbox.ErrDraining.Error(), src.Answer("evt_2"))

	b.Exec(t, `DROP TRIGGER refuse ON dead_letters`)
	outcome, err := in.Process(t.Context(), message("evt_2"))
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	require.Len(t, b.Letters(t), 1)
}

// If the database rejects part of a message, the dead letter keeps the rest and
// names the missing part.
func TestFailure_DeadLetterRefusedInPart(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF NEW.header_names IS NOT NULL THEN RAISE 'no headers' USING ERRCODE = 'data_exception'; END IF; RETURN NEW; END $$`)
	b.Exec(t, `CREATE TRIGGER refuse BEFORE INSERT ON dead_letters FOR EACH ROW EXECUTE FUNCTION refuse()`)
	in := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.Permanent(errors.New("no"))
	}, inbox.Config{})
	msg := message("evt_1")
	msg.Headers = handler.Headers{{Name: "source", Value: []byte("tests")}}

	outcome, err := in.Process(t.Context(), msg)

	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	letters := b.Letters(t)
	require.Len(t, letters, 1)
	require.Equal(t, msg.Payload, letters[0].Message.Payload)
	require.Contains(t, letters[0].Errors[0], "stored without its 1 headers")
}

// Near transaction id wraparound, the server rejects all writes with the same
// SQLSTATE as an oversized message. This is an outage, and the messages are
// healthy.
func TestFailure_WraparoundIsAnOutage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Exec(t, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'database is not accepting commands' USING ERRCODE = 'program_limit_exceeded'; END $$`)
	in := b.Inbox(t, effect, inbox.Config{})
	src := newScripted()
	r := start(t, in, src)
	b.Exec(t, `CREATE TRIGGER refuse BEFORE INSERT ON processed_messages FOR EACH ROW EXECUTE FUNCTION refuse()`)

	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message("evt_1"), nil)))
	require.Eventually(t, func() bool { return in.Stats().Paused }, deadline, tick)
	b.Exec(t, `DROP TRIGGER refuse ON processed_messages`)

	require.Eventually(t, func() bool { return src.Answer("evt_1") == "settled" }, deadline, tick)
	require.Equal(t, 1, b.Effects(t, "evt_1"))
	require.Empty(t, b.Letters(t))
	require.Zero(t, in.Stats().FailedAttempts)
	r.Stop()
	require.NoError(t, r.Wait(t))
}
