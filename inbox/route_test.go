package inbox_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// routedEvents returns the events of dead letters, oldest first.
func (b *testBundle) routedEvents(t *testing.T) []outboxstore.Record {
	t.Helper()
	store := outboxstore.New(b.Schema)
	rows, err := b.Pool.Query(t.Context(), `SELECT id::text FROM outbox WHERE aggregatetype = $1 ORDER BY seq`, route)
	require.NoError(t, err)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	var events []outboxstore.Record
	for _, id := range ids {
		event, err := store.Load(t.Context(), b.Pool, id)
		require.NoError(t, err)
		events = append(events, *event)
	}
	return events
}

// headerOf returns the value of a header, or "-" if it is missing.
func headerOf(e outboxstore.Record, header string) string {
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
	services.Slow(t)

	b := setup(t)
	in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{DeadLetterRoute: route})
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

	letter := b.Letters(t)[0]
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
	b.Exec(t, `ALTER TABLE outbox RENAME TO elsewhere`)
	outcome, err := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{}).Process(t.Context(), message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
}

// Every dead letter has one event, whatever its reason. Further copies of the
// message add none.
func TestRoute_EachReason(t *testing.T) {
	t.Parallel()
	services.Slow(t)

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
		{name: "Permanent", h: inboxkit.FailPermanently, msgs: []*handler.Message{message("evt_1")}, reason: dlq.Permanent, text: "no such warehouse"},
		{
			name: "Exhausted", h: func(context.Context, pgx.Tx, *handler.Message) error { return errors.New("no stock") },
			msgs: []*handler.Message{message("evt_1")}, reason: dlq.Exhausted, text: "no stock",
		},
		{name: "BadID", h: effect, msgs: []*handler.Message{message("")}, reason: dlq.BadID, text: "cannot determine the message id: unusable message id: it is empty"},
		{name: "TooLarge", h: effect, cfg: inbox.Config{MaxPayload: 3}, msgs: []*handler.Message{message("evt_1")}, reason: dlq.TooLarge, text: "limit 3"},
		{name: "UnknownType", h: handler.Mux(map[string]handler.Func{}, nil), msgs: []*handler.Message{message("evt_1")}, reason: dlq.UnknownType, text: "order.paid"},
		{name: "TooOld", h: effect, msgs: []*handler.Message{inboxkit.Old("evt_1", 20*day)}, reason: dlq.TooOld, text: inbox.ErrTooOld.Error()},
		{name: "Mismatch", h: effect, msgs: []*handler.Message{message("evt_1"), other}, reason: dlq.Mismatch, text: "another payload"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			tt.cfg.DeadLetterRoute = route
			in := b.Inbox(t, tt.h, tt.cfg)
			b.purged(t, "14 days")
			dead := asRedelivery(tt.msgs[len(tt.msgs)-1])
			for _, msg := range append(tt.msgs, dead, dead) { // two more copies
				_, err := in.Process(t.Context(), msg)
				require.NoError(t, err)
			}

			require.Len(t, b.Letters(t), 1)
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
	services.Slow(t)

	b := setup(t)
	var r inboxkit.Refusing
	in := b.Inbox(t, r.Handle, inbox.Config{DeadLetterRoute: route})
	other := message("evt_0")
	other.Payload = []byte("another")
	r.Fixed.Store(true)
	for _, msg := range []*handler.Message{message("evt_0"), other} {
		_, err := in.Process(t.Context(), msg)
		require.NoError(t, err)
	}
	r.Fixed.Store(false)
	_, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	letters := b.Letters(t)
	require.Equal(t, []dlq.Reason{dlq.Mismatch, dlq.Permanent}, []dlq.Reason{letters[0].Reason, letters[1].Reason})

	for _, letter := range letters {
		outcome, err := in.Replay(t.Context(), letter.ID)
		require.NoError(t, err)
		require.Equal(t, handler.Dead, outcome)
	}
	r.Fixed.Store(true)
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
	services.Slow(t)

	b := setup(t)
	logged := &testkit.Log{}
	in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{DeadLetterRoute: route, Logger: slog.New(slog.NewTextHandler(logged, nil))})
	src := newScripted()
	r := start(t, in, src)
	b.Exec(t, `ALTER TABLE outbox RENAME TO elsewhere`)
	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message("evt_1"), nil)))
	require.Eventually(t, func() bool {
		return logged.Has("one of Semel's own statements failed", "outbox", "42P01")
	}, deadline, tick)
	require.Empty(t, src.Answer("evt_1"))
	require.Empty(t, b.Letters(t))
	b.Exec(t, `ALTER TABLE elsewhere RENAME TO outbox`)

	require.Eventually(t, func() bool { return src.Answer("evt_1") == "settled" }, deadline, tick)
	require.Len(t, b.Letters(t), 1)
	require.Len(t, b.routedEvents(t), 1)
	require.EqualValues(t, 1, in.Stats().FailedAttempts)
	r.Stop()
	require.NoError(t, r.Wait(t))
}

// The events of one key are in commit order across processes: the second writer
// waits for the first.
func TestRoute_OneKeyInTwoProcesses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{DeadLetterRoute: route})
	tx, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer tx.Rollback(context.WithoutCancel(t.Context())) //nolint:errcheck // it is committed below
	require.NoError(t, outbox.Lock(t.Context(), tx, route, b.Schema))
	died := make(chan error, 1)
	go func() {
		msg := message("evt_1")
		msg.Key = []byte(b.Schema)
		_, err := in.Process(context.WithoutCancel(t.Context()), msg)
		died <- err
	}()
	b.awaitKeyLockWaiter(t)
	require.Empty(t, b.routedEvents(t))
	require.NoError(t, tx.Commit(t.Context()))

	require.NoError(t, <-died)
	require.Len(t, b.routedEvents(t), 1)
}

// An invalid route, a missing privilege and a missing table are reported at
// start.
func TestRoute_StartChecks(t *testing.T) {
	t.Parallel()
	services.Slow(t)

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
	pool := b.AsApplication(t)
	role := pool.Config().ConnConfig.User
	for _, tt := range tests {
		b.Exec(t, tt.before+role)
		in := b.InboxOn(t, pool, tt.name, inboxkit.FailPermanently, inbox.Config{DeadLetterRoute: route})
		_, err := in.Process(t.Context(), message("evt_1"))
		require.ErrorIs(t, err, schema.ErrForbidden, tt.name)
		require.ErrorContains(t, err, "semel migrate grants")
		without := b.InboxOn(t, pool, tt.name, inboxkit.FailPermanently, inbox.Config{})
		_, err = without.Process(t.Context(), message("evt_0"))
		require.NoError(t, err, "without a route the privilege is not needed")

		b.Exec(t, tt.after+role)
		outcome, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err, "fixed")
		require.Equal(t, handler.Dead, outcome)
	}

	b.Exec(t, `ALTER TABLE outbox RENAME TO elsewhere`)
	in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{DeadLetterRoute: route})
	_, err := in.Process(t.Context(), message("evt_2"))
	require.ErrorContains(t, err, "semel migrate up")
	b.Exec(t, `ALTER TABLE elsewhere RENAME TO outbox`)
	require.Len(t, b.routedEvents(t), len(tests), "the check leaves no event")
}

// No message content prevents a dead letter. A value that is invalid in an
// event moves to a header, or is omitted with a note.
func TestRoute_InvalidEventFields(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	long := strings.Repeat("x", 300)
	tests := []struct {
		name    string
		change  func(*handler.Message)
		id      string            // aggregate id; empty means any UUID
		headers map[string]string // expected subset
	}{
		{name: "Key", change: func(m *handler.Message) { m.Key = []byte("k") }, id: "k", headers: map[string]string{dlq.HeaderOriginalKey: "-"}},
		{name: "NoKey", change: func(*handler.Message) {}, id: "evt_1", headers: map[string]string{dlq.HeaderOriginalKey: ""}},
		{
			name: "NoKeyAndLongestID", change: func(m *handler.Message) { m.ID = long[:255] }, id: long[:255],
			headers: map[string]string{dlq.HeaderOriginalID: long[:255]},
		},
		{
			name: "NoKeyAndUnusableID", change: func(m *handler.Message) { m.ID = "\xff\x00" },
			headers: map[string]string{dlq.HeaderOriginalID: "\xff\x00", dlq.HeaderOriginalKey: ""},
		},
		{name: "NoKeyAndNoID", change: func(m *handler.Message) { m.ID = "" }, headers: map[string]string{dlq.HeaderOriginalID: "-"}},
		{name: "BinaryKey", change: func(m *handler.Message) { m.Key = []byte("\xff\x00\x01") }, headers: map[string]string{dlq.HeaderOriginalKey: "\xff\x00\x01"}},
		{name: "BlankKey", change: func(m *handler.Message) { m.Key = []byte("  ") }, headers: map[string]string{dlq.HeaderOriginalKey: "  "}},
		{name: "LongKey", change: func(m *handler.Message) { m.Key = []byte(long) }, headers: map[string]string{dlq.HeaderOriginalKey: long}},
		{name: "NoType", change: func(m *handler.Message) { m.Type = "" }, id: "evt_1", headers: map[string]string{dlq.HeaderOriginalType: ""}},
		{name: "LongType", change: func(m *handler.Message) { m.Type = long }, id: "evt_1", headers: map[string]string{dlq.HeaderOriginalType: long}},
		{
			name: "UnusableFields", change: func(m *handler.Message) {
				m.CorrelationID, m.CausationID, m.Source, m.ContentType, m.OccurredAt = "\xff", long, "\x00", long, time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)
			}, id: "evt_1", headers: map[string]string{dlq.HeaderAltered: "-"},
		},
		{
			name: "HeaderNames", change: func(m *handler.Message) {
				m.Headers = handler.Headers{{Name: ""}, {Name: long}, {Name: "\xff"}, {Name: "a\x00"}, {Name: "good", Value: []byte("\xff\x00")}}
			}, id: "evt_1", headers: map[string]string{"good": "\xff\x00", dlq.HeaderAltered: "4 headers left out: their names are empty, not text, or over 255 bytes"},
		},
		{
			name: "Payload", change: func(m *handler.Message) { m.Payload = make([]byte, outbox.MaxPayload+1) }, id: "evt_1",
			headers: map[string]string{dlq.HeaderAltered: "payload of 16777217 bytes left out: an event holds at most 16777216 with its headers"},
		},
		{
			name: "PayloadWithoutRoomForHeaders", change: func(m *handler.Message) { m.Payload = make([]byte, outbox.MaxPayload) }, id: "evt_1",
			headers: map[string]string{dlq.HeaderAltered: "payload of 16777216 bytes left out: an event holds at most 16777216 with its headers"},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{DeadLetterRoute: route})
			msg := message("evt_1")
			tt.change(msg)

			outcome, err := in.Process(t.Context(), msg)

			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
			letter := b.Letters(t)[0]
			letter.Message.OccurredAt = msg.OccurredAt // may also be out of the database's range
			require.Equal(t, msg, letter.Message, "the letter is complete")
			events := b.routedEvents(t)
			require.Len(t, events, 1)
			if tt.id == "" {
				require.NoError(t, uuid.Validate(events[0].AggregateID))
			} else {
				require.Equal(t, tt.id, events[0].AggregateID)
			}
			for header, want := range tt.headers {
				require.Equal(t, want, headerOf(events[0], header), header)
			}
			if len(msg.Payload) >= outbox.MaxPayload {
				require.Equal(t, []byte{}, events[0].Payload, "no tombstone")
			} else {
				require.Equal(t, msg.Payload, events[0].Payload)
			}
		})
	}
}

// Messages with the same binary key share an aggregate, so they keep their
// order.
func TestRoute_BinaryKeyIsOneAggregate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{DeadLetterRoute: route})
	for id, key := range map[string]string{"evt_1": "\xff", "evt_2": "\xff", "evt_3": "\xfe"} {
		msg := message(id)
		msg.Key = []byte(key)
		_, err := in.Process(t.Context(), msg)
		require.NoError(t, err)
	}

	aggregates := map[string]string{}
	for _, e := range b.routedEvents(t) {
		aggregates[headerOf(e, dlq.HeaderOriginalID)] = e.AggregateID
	}
	require.Equal(t, aggregates["evt_1"], aggregates["evt_2"])
	require.NotEqual(t, aggregates["evt_1"], aggregates["evt_3"])
}

// If the database rejects only the event, the letter stays complete and the
// event is reduced.
func TestRoute_RefusedInPart(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF 'odd' = ANY (NEW.header_names) THEN RAISE 'odd' USING ERRCODE = 'data_exception'; END IF; RETURN NEW; END $$`)
	b.Exec(t, `CREATE TRIGGER refuse BEFORE INSERT ON outbox FOR EACH ROW EXECUTE FUNCTION refuse()`)
	in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{DeadLetterRoute: route})
	msg := message("evt_1")
	msg.Headers = handler.Headers{{Name: "odd", Value: []byte("x")}}

	outcome, err := in.Process(t.Context(), msg)
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	_, err = in.Replay(t.Context(), b.Letters(t)[0].ID)
	require.NoError(t, err)

	letters := b.Letters(t)
	require.Len(t, letters, 1)
	require.Equal(t, msg, letters[0].Message, "the letter is complete")
	require.NotContains(t, strings.Join(letters[0].Errors, ""), "odd")
	events := b.routedEvents(t)
	require.Len(t, events, 2)
	for _, e := range events {
		require.Empty(t, e.Payload)
		require.Equal(t, "-", headerOf(e, "odd"))
		require.Equal(t, "evt_1", headerOf(e, dlq.HeaderOriginalID))
		require.Contains(t, headerOf(e, dlq.HeaderAltered), "payload of 8 bytes and 1 headers left out, because the database refused them")
	}
	require.Len(t, b.Events.Kinds(inbox.DeadLettered), 2)
}

// If the database rejects part of the letter, the event is built from the
// reduced letter.
func TestRoute_LetterRefusedInPart(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF 'odd' = ANY (NEW.header_names) THEN RAISE 'odd' USING ERRCODE = 'data_exception'; END IF; RETURN NEW; END $$`)
	b.Exec(t, `CREATE TRIGGER refuse BEFORE INSERT ON dead_letters FOR EACH ROW EXECUTE FUNCTION refuse()`)
	in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{DeadLetterRoute: route})
	msg := message("evt_1")
	msg.Headers = handler.Headers{{Name: "odd", Value: []byte("x")}}

	_, err := in.Process(t.Context(), msg)
	require.NoError(t, err)

	require.Contains(t, b.Letters(t)[0].Errors[0], "stored without its 1 headers")
	events := b.routedEvents(t)
	require.Len(t, events, 1)
	require.Equal(t, msg.Payload, events[0].Payload)
	require.Contains(t, headerOf(events[0], dlq.HeaderError), "stored without its 1 headers")
	require.Contains(t, headerOf(events[0], dlq.HeaderError), "\nno such warehouse")
}

// Process may be called inside another handler. The outer message must not
// become the cause of the event.
func TestRoute_CalledInAHandler(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{DeadLetterRoute: route})
	outer := &handler.Message{ID: "outer", Headers: handler.Headers{{Name: handler.HeaderTraceparent, Value: []byte("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")}}}
	ctx := handler.WithCause(t.Context(), &handler.Cause{Consumer: "outer", Message: outer})

	_, err := in.Process(ctx, message("evt_1"))
	require.NoError(t, err)

	e := b.routedEvents(t)[0]
	require.Equal(t, []string{"evt_1", "", "", "-"}, []string{e.CorrelationID, e.CausationID, e.Source, headerOf(e, handler.HeaderTraceparent)})
}

// A dead message has a huge tracestate and more headers than AMQP can
// carry. Its event omits them and says so, and the dead letter keeps them.
func TestRoute_OversizedHeaders(t *testing.T) {
	t.Parallel()

	const parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	b := setup(t)
	in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{DeadLetterRoute: route})
	filler := bytes.Repeat([]byte("x"), 100_000)
	msg := message("evt_1")
	msg.Headers = handler.Headers{
		{Name: "traceparent", Value: []byte(parent)},
		{Name: "tracestate", Value: append([]byte("a=1,b="), filler...)},
		{Name: "baggage", Value: filler},
		{Name: "token", Value: filler[:50_000]},
		{Name: "tenant", Value: []byte("north")},
	}

	_, err := in.Process(t.Context(), msg)

	require.NoError(t, err)
	event := b.routedEvents(t)[0]
	require.Regexp(t, "trace context left out; 1 headers left out", headerOf(event, dlq.HeaderAltered))
	for name, want := range map[string]string{"traceparent": parent, "tracestate": "a=1", "baggage": "-", "tenant": "north"} {
		require.Equal(t, want, headerOf(event, name), name)
	}
	require.Len(t, headerOf(event, "token"), 50_000)
	require.Equal(t, msg.Headers, b.Letters(t)[0].Message.Headers)
}

// The event of a dead letter reaches a consumer and dies there too. It is kept as
// a dead letter, but neither that nor a failed replay gives another event.
func TestRoute_RoutedLetterDies(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name    string
		header  string
		refused bool // whether the database refuses the letter's headers
	}{
		{name: "AsPublished", header: dlq.HeaderReason},
		{name: "ThroughHTTP", header: "Semel-Reason"},
		{name: "StoredWithoutHeaders", header: dlq.HeaderReason, refused: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{DeadLetterRoute: route})
			msg := message("evt_1")
			msg.Headers = handler.Headers{{Name: tt.header, Value: []byte(dlq.Exhausted)}}
			if tt.refused {
				b.Exec(t, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF 'semel-reason' = ANY (NEW.header_names) THEN RAISE 'odd' USING ERRCODE = 'data_exception'; END IF; RETURN NEW; END $$`)
				b.Exec(t, `CREATE TRIGGER refuse BEFORE INSERT ON dead_letters FOR EACH ROW EXECUTE FUNCTION refuse()`)
			}

			outcome, err := in.Process(t.Context(), msg)
			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
			if !tt.refused {
				letter := b.Letters(t)[0]
				require.Equal(t, msg.Headers, letter.Message.Headers)
				outcome, err = in.Replay(t.Context(), letter.ID)
				require.NoError(t, err)
				require.Equal(t, handler.Dead, outcome)
			}

			require.Empty(t, b.routedEvents(t))
		})
	}
}
