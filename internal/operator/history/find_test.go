package history_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

var errCarrier = errors.New("no carrier")

func succeed(context.Context, pgx.Tx, *handler.Message) error { return nil }

func refuse(context.Context, pgx.Tx, *handler.Message) error { return handler.Permanent(errCarrier) }

const bookedID = "0193c000-0000-7000-8000-000000000001"

func (b *testBundle) book(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
	return outbox.NewWriter(b.Schema).Write(ctx, tx, outbox.Event{ID: bookedID, AggregateType: "account", AggregateID: "account-9", Type: "PaymentBooked"})
}

// One order reaches three consumers. Each of its names must tell the whole history.
func TestFind_Order(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema})
	require.NoError(t, err)
	mail := b.inbox(t, "mail", succeed, inbox.Config{Prepare: func(ctx context.Context, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "send-receipt", func(context.Context, string) ([]byte, error) { return []byte("secret response"), nil }, calls.Options{KeyTTL: time.Hour})
		return err
	}})
	failures := 0
	shipping := b.inbox(t, "shipping", func(context.Context, pgx.Tx, *handler.Message) error {
		failures++
		return fmt.Errorf("failure %d", failures)
	}, inbox.Config{Ordering: inbox.Strict, Retry: inbox.Retry{Attempts: 2}})

	process(t, mail, paid("evt_1"), handler.Processed)
	process(t, b.inbox(t, "ledger", b.book, inbox.Config{}), paid("evt_1"), handler.Processed)
	b.exec(t, `UPDATE outbox SET published_at = clock_timestamp()`)
	process(t, shipping, paid("evt_1"), handler.Dead)
	process(t, shipping, paid("evt_2"), handler.Stored)
	require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, 1, "ann"))
	stop := start(t, shipping.Work)
	testkit.Await(t, "two dead letters", func() bool { return shipping.Stats().Dead == 2 })
	stop()
	b.exec(t, `INSERT INTO decisions (action, decided_by, event_id) VALUES ('look', 'ben', $1)`, bookedID)
	process(t, mail, &handler.Message{ID: "evt_other", Key: []byte("order-1")}, handler.Processed)

	s := b.find(t, "order-4711")

	require.Equal(t, []string{"mail evt_1 processed", "ledger evt_1 processed", "shipping evt_1 dead", "shipping evt_2 behind"}, states(s))
	require.Equal(t, []string{
		"mail evt_1 call send-receipt: done",
		"mail evt_1 handled processed",
		"ledger evt_1 handled processed",
		"ledger evt_1 event_written PaymentBooked",
		"ledger evt_1 event_published PaymentBooked",
		"shipping evt_1 attempt_failed failure 1 #1",
		"shipping evt_1 attempt_failed failure 2 #2",
		"shipping evt_1 dead exhausted",
		"shipping evt_2 stored",
		"shipping evt_1 decision replay ann",
		"shipping evt_1 attempt_failed failure 3 #1",
		"shipping evt_1 attempt_failed failure 4 #2",
		"shipping evt_1 dead exhausted failure 4",
		"ledger evt_1 decision look ben",
	}, timeline(s))
	require.Equal(t, "evt_1", s.Messages[3].Behind)
	dead := s.Messages[2]
	require.Equal(t, []string{"order.paid", "order-4711", "req-8f2c"}, []string{dead.Type, dead.Key, dead.CorrelationID})
	require.Equal(t, "published", s.Events[0].State)
	require.Empty(t, cuts(s))
	require.NotContains(t, fmt.Sprint(s), "secret")

	require.Equal(t, s, b.find(t, "req-8f2c"))
	for _, id := range []string{"evt_1", dedup.MessageID("evt_1").String(), bookedID, strings.ToUpper(bookedID), "account-9"} {
		same := b.find(t, id)
		same.Limits, same.AggregateTypes = nil, nil // these depend on the search text
		require.Equal(t, &history.History{Messages: s.Messages[:3], Events: s.Events}, same, id)
	}
	require.Equal(t, &history.History{}, b.find(t, "order-47"))
}

func TestFind_EachTableKnowsKeyAndCorrelationID(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	later := func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.RetryAfter(time.Hour, errCarrier)
	}
	tests := []struct {
		name    string
		h       handler.Func
		level   inbox.ActivityLevel
		outcome handler.Outcome
		want    []string
	}{
		{name: "DeadLetters", h: refuse, level: inbox.ActivityOff, outcome: handler.Dead, want: []string{"shipping evt_1 dead"}},
		{name: "Inbox", h: later, level: inbox.ActivityOff, outcome: handler.Stored, want: []string{"shipping evt_1 delayed"}},
		{name: "Activity", h: succeed, level: inbox.ActivityAll, outcome: handler.Processed, want: []string{"shipping evt_1 processed"}},
		{name: "NoneByDefault", h: succeed, outcome: handler.Processed},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in, prefix := b.inbox(t, "shipping", tt.h, inbox.Config{Activity: tt.level}), strings.Repeat("p", 300)
			for _, n := range []string{"1", "2"} { // only the ends of their names differ
				process(t, in, &handler.Message{ID: "evt_" + n, Key: []byte(prefix + "\x00\xff" + n), CorrelationID: prefix + n}, tt.outcome)
			}

			require.Equal(t, tt.want, states(b.find(t, prefix+"\x00\xff1")))
			require.Equal(t, tt.want, states(b.find(t, prefix+"1")))
		})
	}
}

func TestFind_TimerOfAMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, "shipping", func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		return inbox.NewTimers(b.Schema, "expiry").Set(ctx, tx, inbox.Timer{ID: "expire", After: time.Hour})
	}, inbox.Config{})
	process(t, in, &handler.Message{ID: "evt_1"}, handler.Processed)

	require.ElementsMatch(t, []string{"shipping evt_1 processed", "expiry expire scheduled"}, states(b.find(t, "evt_1")))
}

func TestFind_Copies(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, "ledger", succeed, inbox.Config{Activity: inbox.ActivityAll})
	changed := paid("evt_1")
	changed.Payload = nil
	process(t, in, paid("evt_1"), handler.Processed)
	process(t, in, paid("evt_1"), handler.Duplicate)
	process(t, in, changed, handler.Mismatch)

	s := b.find(t, "evt_1")

	require.Equal(t, []string{"ledger evt_1 processed", "ledger evt_1 dead"}, states(s))
	require.True(t, s.Messages[1].Mismatch)
	lines := timeline(s)
	require.Len(t, lines, 4)
	require.Equal(t, []string{"ledger evt_1 handled processed", "ledger evt_1 duplicate duplicate"}, lines[:2])
	require.Contains(t, lines[2], "ledger evt_1 dead mismatch")
	require.Equal(t, "ledger evt_1 duplicate mismatch", lines[3])
}

func TestFind_Discarded(t *testing.T) {
	t.Parallel()

	b := setup(t)
	process(t, b.inbox(t, "shipping", refuse, inbox.Config{}), paid("evt_1"), handler.Dead)
	require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, 1, "ann"))

	s := b.find(t, "evt_1")

	require.Equal(t, []string{"shipping evt_1 discarded"}, states(s))
	require.Equal(t, []string{"shipping evt_1 attempt_failed no carrier #1", "shipping evt_1 dead permanent no carrier", "shipping evt_1 decision discard ann"}, timeline(s))
	require.Equal(t, "ann", s.Messages[0].Letters[0].DecidedBy)
}

// A process of an older version records no attempts. The letter still tells of its second death.
func TestFind_DiedAgainWithoutActivity(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, "shipping", refuse, inbox.Config{Activity: inbox.ActivityOff})
	process(t, in, paid("evt_1"), handler.Dead)
	require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, 1, "ann"))
	require.Equal(t, []string{"shipping evt_1 ready"}, states(b.find(t, "evt_1")))
	start(t, in.Work)
	testkit.Await(t, "two dead letters", func() bool { return in.Stats().Dead == 2 })

	require.Equal(t, []string{
		"shipping evt_1 dead permanent", "shipping evt_1 decision replay ann", "shipping evt_1 dead permanent no carrier",
	}, timeline(b.find(t, "evt_1")))
}

// A program that uses only package dedup need not register its consumer.
func TestFind_UnregisteredConsumers(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `INSERT INTO processed_messages (consumer_id, message_id, outcome) SELECT c, $1, 1 FROM unnest('{-5,9}'::int[]) AS c`, bookedID)

	require.Equal(t, []string{"consumer -5 " + bookedID + " processed", "consumer 9 " + bookedID + " processed"}, states(b.find(t, bookedID)))
}

func TestFind_SaysWhenItCuts(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `
		INSERT INTO consumers (id, name) VALUES (1, 'shipping');
		INSERT INTO dead_letters (consumer_id, message_id, message_text, reason, key, correlation_id)
		SELECT 1, message_id('evt_' || n), 'evt_' || n, 'permanent', 'hot', CASE WHEN n <= 100 THEN 'hundred' END FROM generate_series(1, 150) AS n;
		INSERT INTO activity_messages (at, consumer_id, message_id, outcome, attempt)
		SELECT clock_timestamp(), 1, message_id('evt_retried'), 'failed', n FROM generate_series(1, 250) AS n;
		INSERT INTO outbox (id, aggregatetype, aggregateid, type, causation_id)
		SELECT gen_random_uuid(), 'order', 'busy', 'Changed', 'evt_cause' FROM generate_series(1, 101)`)

	hot := b.find(t, "hot")
	require.Len(t, hot.Messages, 100)
	require.Equal(t, "evt_150", hot.Messages[99].ID)
	require.Equal(t, []string{"More messages match: at most 100 are shown."}, cuts(hot))
	require.Empty(t, cuts(b.find(t, "hundred")))

	retried := b.find(t, "evt_retried")
	require.Equal(t, "failing", retried.Messages[0].State)
	require.Len(t, retried.Messages[0].Steps, 200)
	require.Equal(t, 250, retried.Messages[0].Steps[199].Attempt)
	require.Equal(t, []string{"A message has more than 200 attempts and duplicates: the rest are not shown."}, cuts(retried))

	for _, id := range []string{"busy", "evt_cause"} {
		s := b.find(t, id)
		require.Len(t, s.Events, 100)
		require.Equal(t, []string{"More events match: at most 100 are shown, and any that have failed."}, cuts(s))
	}
}

// The application's role may write events, but not read them.
func TestFind_WithoutAccessToTheOutbox(t *testing.T) {
	t.Parallel()

	b := setup(t)
	process(t, b.inbox(t, "ledger", b.book, inbox.Config{}), paid("evt_1"), handler.Processed)
	tx, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
	_, err = tx.Exec(t.Context(), strings.ReplaceAll(`
		CREATE ROLE NAME; GRANT USAGE ON SCHEMA NAME TO NAME; GRANT SELECT ON ALL TABLES IN SCHEMA NAME TO NAME;
		REVOKE SELECT ON outbox FROM NAME; REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA NAME FROM PUBLIC; SET LOCAL ROLE NAME;
		SET LOCAL DateStyle = German; SET LOCAL bytea_output = escape`, "NAME", b.Schema))
	require.NoError(t, err)

	s, err := b.store.Find(t.Context(), tx, "evt_1")

	require.NoError(t, err)
	require.Equal(t, []string{"ledger evt_1 processed"}, states(s))
	require.Equal(t, []string{"Events are missing: the database role lacks permission to read the outbox."}, cuts(s))
}

func TestFind_BadQuery(t *testing.T) {
	t.Parallel()

	for _, id := range []string{"", strings.Repeat("x", 1025)} {
		_, err := history.Store{}.Find(t.Context(), nil, id)
		require.ErrorIs(t, err, history.ErrBadQuery)
	}
}
