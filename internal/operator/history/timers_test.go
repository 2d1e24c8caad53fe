package history_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

const tooManyTimers = "The messages have set more timers: at most 100 are shown, dead-lettered ones first."

// sets returns a handler that sets timers for the consumer billing.
func (b *testBundle) sets(timers ...inbox.Timer) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		for _, timer := range timers {
			if err := inbox.NewTimers(b.Schema, "billing").Set(ctx, tx, timer); err != nil {
				return err
			}
		}
		return nil
	}
}

func messageOf(t *testing.T, s *history.History, id string) history.Message {
	t.Helper()
	i := slices.IndexFunc(s.Messages, func(m history.Message) bool { return m.ID == id })
	require.NotEqual(t, -1, i, "the history lacks %s", id)
	return s.Messages[i]
}

// A message with a correlation id of its own had no timers in its history. It looked done although one was dead.
func TestFind_TimersInEachState(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	billing := b.inbox(t, "billing", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		switch {
		case msg.ID == "remind":
			return handler.RetryAfter(time.Hour, errCarrier)
		case handler.CauseFrom(ctx).Replay:
			return b.sets(inbox.Timer{ID: "charge-again"})(ctx, tx, msg)
		}
		return handler.Permanent(errCarrier)
	}, inbox.Config{})
	orders := b.inbox(t, "orders", b.sets(inbox.Timer{ID: "expire", After: time.Hour}, inbox.Timer{ID: "remind"}, inbox.Timer{ID: "charge"}), inbox.Config{})
	process(t, orders, paid("evt_1"), handler.Processed)
	process(t, billing, &handler.Message{ID: "no-timer", CausationID: "evt_1"}, handler.Dead)
	start(t, billing.Work)
	await := func(state string) {
		testkit.Await(t, state, func() bool { return slices.Contains(states(b.find(t, "req-8f2c")), state) })
	}
	await("billing remind delayed")
	await("billing charge dead")

	s := b.find(t, "evt_1")

	require.ElementsMatch(t, []string{"orders evt_1 processed", "billing expire scheduled", "billing remind delayed", "billing charge dead"}, states(s))
	require.Equal(t, []string{"charge"}, messageOf(t, s, "evt_1").DeadTimers)
	for _, id := range []string{"expire", "remind", "charge"} {
		require.Equal(t, "evt_1", messageOf(t, s, id).SetBy)
	}
	require.Empty(t, messageOf(t, b.find(t, "no-timer"), "no-timer").SetBy)

	require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, messageOf(t, s, "charge").Letters[0].ID, "ann"))
	await("billing charge-again dead")
	s = b.find(t, "evt_1")
	require.Equal(t, "processed", messageOf(t, s, "charge").State)
	require.Equal(t, []string{"charge-again"}, messageOf(t, s, "evt_1").DeadTimers)

	require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, messageOf(t, s, "charge-again").Letters[0].ID, "ann"))
	require.Empty(t, messageOf(t, b.find(t, "evt_1"), "evt_1").DeadTimers)

	b.exec(t, `DELETE FROM processed_messages WHERE message_text = 'evt_1'`)
	require.Contains(t, states(b.find(t, "evt_1")), "billing expire scheduled", "a timer outlasts the record of its cause")
}

// A subscription renews twice, and its third renewal dies. The handled renewals have left no link.
// So the first message and the first renewal looked done, if that message had a correlation id of its own.
func TestFind_Renewals(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	renew := b.sets(inbox.Timer{Name: "renew:cus_1", Key: []byte("cus_1")})
	renewals := 0
	billing := b.inbox(t, "billing", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		renewals++
		if renewals == 3 {
			return handler.Permanent(errCarrier)
		}
		return renew(ctx, tx, msg)
	}, inbox.Config{})
	requireTimer := func(state string) (id string) {
		for _, query := range []string{"renew:cus_1", "cus_1"} {
			s := b.find(t, query)
			require.Len(t, s.Messages, 1, query)
			require.Equal(t, []string{state, "cus_1"}, []string{s.Messages[0].State, s.Messages[0].Key}, query)
			id = s.Messages[0].ID
		}
		return id
	}

	process(t, b.inbox(t, "orders", renew, inbox.Config{}), paid("evt_1"), handler.Processed)
	first := requireTimer("ready")
	start(t, billing.Work)
	testkit.Await(t, "a dead letter", func() bool { return billing.Stats().Dead == 1 })
	third := requireTimer("dead")

	require.NotEqual(t, first, third)
	require.Empty(t, b.find(t, "renew:cus_10").Messages)
	for consumer, id := range map[string]string{"orders": "evt_1", "billing": first} {
		t.Run(consumer, func(t *testing.T) {
			t.Parallel()

			s := b.find(t, id)
			require.Equal(t, []string{consumer + " " + id + " processed", "billing " + third + " dead"}, states(s))
			require.Equal(t, []string{third}, s.Messages[0].DeadTimers)
			require.Empty(t, s.Messages[1].DeadTimers)
		})
	}
}

// A renewal sets a timer of another name, which dies. That timer's cause is the renewal.
// Only the correlation id leads to it from the first message.
func TestFind_TimerOfAHandledTimer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	billing := b.inbox(t, "billing", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Type == "charge" {
			return handler.Permanent(errCarrier)
		}
		return b.sets(inbox.Timer{Name: "charge", Type: "charge"})(ctx, tx, msg)
	}, inbox.Config{})
	process(t, b.inbox(t, "orders", b.sets(inbox.Timer{Name: "renew"}), inbox.Config{}), &handler.Message{ID: "evt_1"}, handler.Processed)
	start(t, billing.Work)
	testkit.Await(t, "a dead letter", func() bool { return billing.Stats().Dead == 1 })

	s := b.find(t, "evt_1")

	require.Len(t, s.Messages, 2)
	require.Equal(t, []string{s.Messages[1].ID}, s.Messages[0].DeadTimers)
	require.Contains(t, s.Messages[1].SetBy, "renew#")
}

// A key fills the history with messages, and they have set too many timers. Each still names a dead one.
func TestFind_ManyTimersHideNoDeadOne(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `
		INSERT INTO consumers (id, name) VALUES (1, 'billing');
		INSERT INTO activity_messages (at, consumer_id, message_id, message_text, outcome, key)
		SELECT now(), 1, message_id('evt_' || n), 'evt_' || n, 'processed', 'hot' FROM generate_series(1, 100) AS n;
		INSERT INTO timers (consumer_id, message_id, message_text, due_at, causation_id)
		SELECT 1, message_id('later-' || n), 'later-' || n, now(), 'evt_1' FROM generate_series(1, 150) AS n;
		INSERT INTO processed_messages (consumer_id, message_id, outcome) SELECT 1, message_id, 4 FROM timers;
		INSERT INTO dead_letters (consumer_id, message_id, message_text, reason, origin_transport, causation_id, state, resolved_at)
		SELECT 1, message_id('t-' || n), 't-' || n, 'permanent', 'timer', 'evt_' || CASE WHEN n <= 300 THEN 1 WHEN n <= 500 THEN 2 ELSE n - 500 END,
			CASE WHEN n = 150 OR n > 300 THEN 'open' ELSE 'discarded' END, CASE WHEN n <> 150 AND n <= 300 THEN now() END
		FROM generate_series(1, 600) AS n
		WHERE n <> 501`)

	s := b.find(t, "hot")

	require.Len(t, s.Messages, 200)
	require.Equal(t, []string{tooManyTimers}, cuts(s))
	for _, m := range s.Messages {
		if m.SetBy == "" {
			require.Len(t, m.DeadTimers, 1, m.ID)
		}
	}
	require.Equal(t, []string{"t-150"}, messageOf(t, b.find(t, "evt_1"), "evt_1").DeadTimers)
}

// Each timer of a chain has left a dead letter. Ids can be used again after a purge, so a chain can even be a circle.
func TestFind_ChainOfTimersEnds(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `
		INSERT INTO consumers (id, name) VALUES (1, 'billing');
		INSERT INTO dead_letters (consumer_id, message_id, message_text, reason, origin_transport, causation_id)
		SELECT 1, message_id(chain || n), chain || n, 'permanent', 'timer', chain || (n + 1) % size
		FROM (VALUES ('short-', 3), ('long-', 150)) AS chains (chain, size), generate_series(0, size - 1) AS n`)

	short, long := b.find(t, "short-0"), b.find(t, "long-0")

	require.Len(t, short.Messages, 3)
	require.Empty(t, cuts(short))
	require.Len(t, long.Messages, 101)
	require.Equal(t, []string{tooManyTimers}, cuts(long))
}
