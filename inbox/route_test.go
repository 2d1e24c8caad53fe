package inbox_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

const route = "shipping.dead"

// failPermanently is a handler that always returns a permanent error.
func failPermanently(context.Context, pgx.Tx, *handler.Message) error {
	return handler.Permanent(errors.New("no such warehouse"))
}

// routedEvents returns the events of dead letters, oldest first.
func (b *testBundle) routedEvents(t *testing.T) []outbox.Record {
	t.Helper()
	store := outbox.NewStore(b.Schema)
	rows, err := b.Pool.Query(t.Context(), `SELECT id::text FROM outbox WHERE aggregatetype = $1 ORDER BY seq`, route)
	require.NoError(t, err)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	var events []outbox.Record
	for _, id := range ids {
		event, err := store.Load(t.Context(), b.Pool, id)
		require.NoError(t, err)
		events = append(events, *event)
	}
	return events
}

// headerOf returns the value of a header, or "-" if it is missing.
func headerOf(e outbox.Record, header string) string {
	value, ok := e.Headers.First(header)
	if !ok {
		return "-"
	}
	return string(value)
}

// A dead letter and its event commit in one transaction. The event carries the
// original message under a new id, with the failure in its headers.
func TestRoute(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, failPermanently, inbox.Config{DeadLetterRoute: route})
	happened := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	msg := &handler.Message{
		ID: "evt_1", Type: "invoice", Key: []byte("customer-7"), Version: 3, CorrelationID: "corr-1", CausationID: "cause-1",
		Source: "erp", ContentType: "application/json", OccurredAt: happened, Payload: []byte("\x00\xffraw"),
		Headers: handler.Headers{{Name: "h", Value: nil}, {Name: "h", Value: []byte{0, 255}, Tag: 'x'}, {Name: outbox.HeaderAttempt, Value: []byte("2")}},
		Origin:  handler.Origin{Transport: "kafka", Topic: "orders", Partition: 3, Offset: 42, Position: "t/3/42"},
	}

	outcome, err := in.Process(t.Context(), msg)
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	outcome, err = in.Process(t.Context(), msg) // a redelivery
	require.NoError(t, err)
	require.Equal(t, handler.Duplicate, outcome)

	letter := b.letters(t)[0]
	events := b.routedEvents(t)
	require.Len(t, events, 1)
	e := events[0]
	first, last := letter.FirstFailedAt.UTC(), letter.LastFailedAt.UTC()
	require.Equal(t, outbox.Event{
		ID: e.ID, AggregateType: route, AggregateID: "customer-7", Type: "invoice", Version: 3, CorrelationID: "corr-1", CausationID: "cause-1",
		Source: "erp", ContentType: "application/json", OccurredAt: happened, Payload: msg.Payload, Headers: e.Headers,
	}, e.Event)
	require.Equal(t, msg.Headers[:2], e.Headers[:2])
	for header, want := range map[string]string{
		outbox.HeaderAttempt: "-", dlq.HeaderOriginalID: "evt_1", dlq.HeaderOriginalTopic: "orders",
		dlq.HeaderOriginalPartition: "3", dlq.HeaderOriginalOffset: "42", dlq.HeaderOriginalKey: "-", dlq.HeaderOriginalType: "-",
		dlq.HeaderConsumer: "shipping", dlq.HeaderReason: "permanent", dlq.HeaderAttempts: "1", dlq.HeaderError: "no such warehouse", dlq.HeaderAltered: "-",
	} {
		require.Equal(t, want, headerOf(e, header), header)
	}
	for header, want := range map[string]time.Time{dlq.HeaderFirstFailure: first, dlq.HeaderLastFailure: last} {
		at, err := time.Parse(time.RFC3339Nano, headerOf(e, header))
		require.NoError(t, err)
		require.WithinDuration(t, want, at, time.Microsecond)
	}
}

// Without a route, the outbox table is not used and need not exist.
func TestRoute_Off(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `ALTER TABLE outbox RENAME TO elsewhere`)
	outcome, err := b.inbox(t, failPermanently, inbox.Config{}).Process(t.Context(), message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
}

// Every dead letter has one event, whatever its reason. Further copies of the
// message add none.
func TestRoute_EachReason(t *testing.T) {
	t.Parallel()

	other := message("evt_1")
	other.Payload = []byte(`{"id":2}`)
	tests := []struct {
		name   string
		cfg    inbox.Config
		h      handler.Func
		msgs   []*handler.Message // the last one becomes a dead letter
		reason dlq.Reason
		text   string
	}{
		{name: "Permanent", h: failPermanently, msgs: []*handler.Message{message("evt_1")}, reason: dlq.Permanent, text: "no such warehouse"},
		{
			name: "Exhausted", h: func(context.Context, pgx.Tx, *handler.Message) error { return errors.New("no stock") },
			msgs: []*handler.Message{message("evt_1")}, reason: dlq.Exhausted, text: "no stock",
		},
		{name: "BadID", h: effect, msgs: []*handler.Message{message("")}, reason: dlq.BadID, text: "identify message: unusable message id: it is empty"},
		{name: "TooLarge", h: effect, cfg: inbox.Config{MaxPayload: 3}, msgs: []*handler.Message{message("evt_1")}, reason: dlq.TooLarge, text: "limit 3"},
		{name: "UnknownType", h: handler.Mux(map[string]handler.Func{}, nil), msgs: []*handler.Message{message("evt_1")}, reason: dlq.UnknownType, text: "order.paid"},
		{name: "TooOld", h: effect, msgs: []*handler.Message{old("evt_1", 20*day)}, reason: dlq.TooOld, text: inbox.ErrTooOld.Error()},
		{name: "Mismatch", h: effect, msgs: []*handler.Message{message("evt_1"), other}, reason: dlq.Mismatch, text: "another payload"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			tt.cfg.DeadLetterRoute = route
			in := b.inbox(t, tt.h, tt.cfg)
			b.purged(t, "14 days")
			dead := tt.msgs[len(tt.msgs)-1]
			for _, msg := range append(tt.msgs, dead, dead) { // two more copies
				_, err := in.Process(t.Context(), msg)
				require.NoError(t, err)
			}

			require.Len(t, b.letters(t), 1)
			events := b.routedEvents(t)
			require.Len(t, events, 1)
			require.Equal(t, string(tt.reason), headerOf(events[0], dlq.HeaderReason))
			require.Contains(t, headerOf(events[0], dlq.HeaderError), tt.text)
			require.Equal(t, dead.Payload, events[0].Payload)
		})
	}
}

// A failed replay writes a new event, so that subscribers of the route learn of
// it. The event has the first failure time and the total attempts.
func TestRoute_FailedReplay(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var r refusing
	in := b.inbox(t, r.handle, inbox.Config{DeadLetterRoute: route})
	other := message("evt_0")
	other.Payload = []byte("another")
	r.fixed.Store(true)
	for _, msg := range []*handler.Message{message("evt_0"), other} {
		_, err := in.Process(t.Context(), msg)
		require.NoError(t, err)
	}
	r.fixed.Store(false)
	_, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	letters := b.letters(t)
	require.Equal(t, []dlq.Reason{dlq.Mismatch, dlq.Permanent}, []dlq.Reason{letters[0].Reason, letters[1].Reason})

	for _, letter := range letters {
		outcome, err := in.Replay(t.Context(), letter.ID)
		require.NoError(t, err)
		require.Equal(t, handler.Dead, outcome)
	}
	r.fixed.Store(true)
	for _, letter := range letters {
		outcome, err := in.Replay(t.Context(), letter.ID)
		require.NoError(t, err)
		require.Equal(t, handler.Processed, outcome)
	}

	events := b.routedEvents(t)
	require.Len(t, events, 4, "two dead letters and two failed replays; a successful replay writes no event")
	for i, again := range events[2:] {
		before := events[i]
		require.NotEqual(t, before.ID, again.ID)
		require.Equal(t, before.Payload, again.Payload)
		for _, header := range []string{dlq.HeaderOriginalID, dlq.HeaderReason, dlq.HeaderFirstFailure} {
			require.Equal(t, headerOf(before, header), headerOf(again, header), header)
		}
		require.NotEqual(t, headerOf(before, dlq.HeaderLastFailure), headerOf(again, dlq.HeaderLastFailure))
		require.Equal(t, "unknown product", headerOf(again, dlq.HeaderError))
	}
	require.Equal(t, "0", headerOf(events[0], dlq.HeaderAttempts))
	require.Equal(t, "1", headerOf(events[2], dlq.HeaderAttempts))
	require.Equal(t, "2", headerOf(events[3], dlq.HeaderAttempts))
}

// While the event cannot be written, there is no dead letter either, and the
// message is not settled.
func TestRoute_BothOrNone(t *testing.T) {
	t.Parallel()

	b := setup(t)
	logged := &lines{}
	in := b.inbox(t, failPermanently, inbox.Config{DeadLetterRoute: route, Logger: slog.New(slog.NewTextHandler(logged, nil))})
	src := newScripted()
	r := start(t, in, src)
	b.exec(t, `ALTER TABLE outbox RENAME TO elsewhere`)
	require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(message("evt_1"), nil)))
	require.Eventually(t, func() bool {
		return logged.has("engine statement failed", "outbox", "42P01")
	}, deadline, tick)
	require.Empty(t, src.answer("evt_1"))
	require.Empty(t, b.letters(t))
	b.exec(t, `ALTER TABLE elsewhere RENAME TO outbox`)

	require.Eventually(t, func() bool { return src.answer("evt_1") == "settled" }, deadline, tick)
	require.Len(t, b.letters(t), 1)
	require.Len(t, b.routedEvents(t), 1)
	require.EqualValues(t, 1, in.Stats().FailedAttempts)
	r.stop()
	require.NoError(t, r.wait(t))
}

// The events of one key are in commit order across processes: the second writer
// waits for the first.
func TestRoute_OneKeyInTwoProcesses(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, failPermanently, inbox.Config{DeadLetterRoute: route})
	tx, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer tx.Rollback(context.WithoutCancel(t.Context())) //nolint:errcheck // it is committed below
	require.NoError(t, outbox.Lock(t.Context(), tx, route, "k"))
	died := make(chan error, 1)
	go func() {
		msg := message("evt_1")
		msg.Key = []byte("k")
		_, err := in.Process(context.WithoutCancel(t.Context()), msg)
		died <- err
	}()
	require.Eventually(t, func() bool {
		return b.count(t, `SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`) > 0
	}, deadline, tick)
	require.Empty(t, b.routedEvents(t))
	require.NoError(t, tx.Commit(t.Context()))

	require.NoError(t, <-died)
	require.Len(t, b.routedEvents(t), 1)
}

// An invalid route, a missing privilege and a missing table are reported at
// start.
func TestRoute_StartChecks(t *testing.T) {
	t.Parallel()

	for _, bad := range []string{" ", "a\x00b", "\xff", strings.Repeat("x", 256)} {
		pool, err := pgxpool.New(t.Context(), "postgres://127.0.0.1:1/app")
		require.NoError(t, err)
		defer pool.Close()
		_, err = inbox.New(pool, "shipping", effect, inbox.Config{DeadLetterRoute: bad})
		require.ErrorContains(t, err, "DeadLetterRoute is")
	}

	b := setup(t)
	outboxTable := pgx.Identifier{b.Schema, "outbox"}.Sanitize()
	shard := `FUNCTION ` + pgx.Identifier{b.Schema, "shard"}.Sanitize() + `(text, text)`
	tests := []struct{ name, before, after string }{
		{"NoInsert", `REVOKE INSERT ON ` + outboxTable + ` FROM `, `GRANT INSERT ON ` + outboxTable + ` TO `},
		{"NoFunction", `REVOKE EXECUTE ON ` + shard + ` FROM `, `GRANT EXECUTE ON ` + shard + ` TO `},
	}
	pool := b.asApplication(t)
	role := pool.Config().ConnConfig.User
	for _, tt := range tests {
		b.exec(t, tt.before+role)
		in := b.inboxOn(t, pool, tt.name, failPermanently, inbox.Config{DeadLetterRoute: route})
		_, err := in.Process(t.Context(), message("evt_1"))
		require.ErrorIs(t, err, schema.ErrForbidden, tt.name)
		require.ErrorContains(t, err, "semel migrate grants")
		without := b.inboxOn(t, pool, tt.name, failPermanently, inbox.Config{})
		_, err = without.Process(t.Context(), message("evt_0"))
		require.NoError(t, err, "without a route the privilege is not needed")

		b.exec(t, tt.after+role)
		outcome, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err, "fixed")
		require.Equal(t, handler.Dead, outcome)
	}

	b.exec(t, `ALTER TABLE outbox RENAME TO elsewhere`)
	in := b.inbox(t, failPermanently, inbox.Config{DeadLetterRoute: route})
	_, err := in.Process(t.Context(), message("evt_2"))
	require.ErrorContains(t, err, "semel migrate up")
	b.exec(t, `ALTER TABLE elsewhere RENAME TO outbox`)
	require.Len(t, b.routedEvents(t), len(tests), "the check leaves no event")
}
