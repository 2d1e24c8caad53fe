package inbox_test

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// An operator edited rows manually. Usable rows are handled. The others are
// postponed with a reason: they are kept, block no other row, and cause no busy
// loop.
func TestWork_DamagedRows(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const handled, left, never = "handled", "postponed", "never due"
	tests := []struct {
		name   string
		damage string // SET clause
		want   string
		says   string // Damage in List, also after the run if the row remains
	}{
		{name: "attempts", damage: `attempts = -5`, want: handled, says: "attempts is -5"},
		{name: "payload", damage: `payload = NULL`, want: handled}, // a tombstone
		{name: "values", damage: `header_names = ARRAY['a', 'b'], header_values = ARRAY['v'::bytea]`, want: handled, says: "it has 2 names and 1 values of headers"},
		{name: "no-values", damage: `header_names = ARRAY['a'], header_values = NULL`, want: handled, says: "it has 1 names and 0 values of headers"},
		{name: "nameless", damage: `header_names = ARRAY['a', NULL], header_values = ARRAY['v'::bytea, 'w']`, want: handled, says: "a header has no name"},
		{name: "no-list", damage: `header_names = ARRAY[['a'], ['b']], header_values = ARRAY['v'::bytea, 'w']`, want: handled, says: "its headers are no lists"},
		{name: "no-letter", damage: `dead_letter_id = 999`, want: left, says: "there is no dead letter 999"},
		{name: "no-type", damage: `message_type = NULL`, want: handled},
		{name: "errors", damage: `errors = ARRAY['x', NULL]`, want: handled},
		{name: "letterless", damage: `parked_at = clock_timestamp(), ready_at = NULL`, want: never, says: "it is parked without a dead letter"},
	}
	b := setup(t)
	log := &testkit.Log{}
	process := func() *inbox.Inbox {
		return b.InboxOn(t, b.NewPool(t, 5), "shipping", effect, inbox.Config{Ordering: inbox.Strict, Logger: slog.New(slog.NewTextHandler(log, nil))})
	}
	in := process()
	put := func(id string) {
		outcome, err := in.Store(t.Context(), &handler.Message{ID: id, Type: "order.paid", Key: []byte(id), Payload: []byte("1")})
		require.NoError(t, err)
		require.Equal(t, handler.Stored, outcome)
	}
	for _, tt := range tests {
		put("before-" + tt.name)
		put(tt.name)
		b.Exec(t, `UPDATE inbox_messages SET `+tt.damage+` WHERE message_id = message_id($1)`, tt.name)
	}
	put("last")
	store := inboxstore.New(b.Schema)
	damageOf := func(id string) string {
		w, err := store.Load(t.Context(), b.Pool, "shipping", id)
		require.NoError(t, err)
		records, err := store.List(t.Context(), b.Pool, inboxstore.Filter{Key: []byte(id)})
		require.NoError(t, err)
		require.Len(t, records, 1)
		require.Subset(t, w.Damage, records[0].Damage)
		return strings.Join(records[0].Damage, "; ")
	}
	stays := 0
	for _, tt := range tests {
		require.Equal(t, tt.says, damageOf(tt.name), tt.name)
		if tt.want != handled {
			stays++
		}
	}
	_, err := store.Status(t.Context(), b.Pool)
	require.NoError(t, err)

	works(t, in)
	works(t, process())
	testkit.AwaitWithin(t, "progress past the damaged rows", deadline, func() bool { return b.InboxRows(t) == stays })
	require.Equal(t, 1, b.Effects(t, "last"))
	for _, tt := range tests {
		require.Equal(t, 1, b.Effects(t, "before-"+tt.name), tt.name)
		if tt.want == handled {
			require.Equal(t, 1, b.Effects(t, tt.name), tt.name)
			continue
		}
		require.Zero(t, b.Effects(t, tt.name), tt.name)
		require.Equal(t, tt.says, damageOf(tt.name), tt.name)
		if tt.want == left {
			testkit.AwaitWithin(t, "the postponed row "+tt.name, deadline, func() bool {
				return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE message_id = message_id($1)
					AND ready_at > clock_timestamp() + interval '5 minutes' AND lease_owner IS NULL AND cardinality(errors) > 0`, tt.name) == 1
			})
		}
	}
	require.Equal(t, len(tests)+1+len(tests)-stays, b.Count(t, `SELECT count(*) FROM effects`))
	require.Empty(t, log.Lines("inbox poll failed"))

	// Repaired rows are handled. They get a time at once, or a poller could find them stuck and run them first.
	b.Exec(t, `
		UPDATE inbox_messages SET header_names = ARRAY['a', 'b'], header_values = ARRAY['v'::bytea, 'w'],
			dead_letter_id = NULL, parked_at = NULL, ready_at = coalesce(ready_at, '9999-01-01Z')`)
	for _, tt := range tests {
		if tt.want != handled {
			results, err := store.RunNow(t.Context(), b.Pool, "shipping", tt.name)
			require.NoError(t, err)
			require.True(t, results[0].Changed, "%s is %s", tt.name, results[0].State)
		}
	}
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
	require.Equal(t, 2*len(tests)+1, b.Count(t, `SELECT count(*) FROM effects`))
	require.Empty(t, b.Letters(t))
}

// failUntil returns a handler that fails permanently until fixed is set.
func failUntil(fixed *atomic.Bool) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if !fixed.Load() {
			return handler.Permanent(errors.New("unknown account"))
		}
		return effect(ctx, tx, msg)
	}
}

// An operator set the attempt count to the maximum or to a negative number.
// Failures are still recorded, so the message is not retried forever.
func TestWork_EditedAttempts(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, tt := range map[string]struct {
		damage string
		want   int // minimum attempts in the dead letter
	}{
		"Max":      {`attempts = 2147483647, first_failed_at = now()`, 1 << 30},
		"Negative": {`attempts = -5`, 3},
		"Min":      {`attempts = -2147483648, first_failed_at = now()`, 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return errors.New("no") },
				inbox.Config{Ordering: inbox.Strict, Retry: inbox.Retry{Attempts: 3}})
			_, err := in.Store(t.Context(), keyed("evt_1", "k"))
			require.NoError(t, err)
			b.Exec(t, `UPDATE inbox_messages SET `+tt.damage)

			works(t, in)

			testkit.AwaitWithin(t, "the dead letter", deadline, func() bool { return len(b.Letters(t)) == 1 })
			letter := b.Letters(t)[0]
			require.Equal(t, dlq.Exhausted, letter.Reason)
			require.GreaterOrEqual(t, letter.Attempts, tt.want)
			require.Less(t, letter.Attempts, tt.want+10)
		})
	}
}

// A message with the maximum attempt count can be postponed and retried.
func TestWork_RetryWithEditedAttempts(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var fixed atomic.Bool
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if !fixed.Load() {
			return errors.New("no")
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{Retry: inbox.Retry{Attempts: math.MaxInt, Delay: time.Millisecond, MaxDelay: 20 * time.Millisecond}})
	_, err := in.Store(t.Context(), message("evt_1"))
	require.NoError(t, err)
	b.Exec(t, `UPDATE inbox_messages SET attempts = 2147483647, first_failed_at = now()`)

	works(t, in)

	testkit.AwaitWithin(t, "a recorded failure", deadline, func() bool {
		return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE cardinality(errors) > 0`) == 1
	})
	fixed.Store(true)
	testkit.AwaitWithin(t, "the effect of evt_1", deadline, func() bool { return b.Effects(t, "evt_1") == 1 })
}

// An operator set the attempts of a dead letter to their maximum. A failed
// replay still reopens the letter.
func TestReplay_EditedCounters(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, failUntil(new(atomic.Bool)), inbox.Config{Ordering: inbox.Strict})
	_, err := in.Process(t.Context(), keyed("evt_1", "k"))
	require.NoError(t, err)
	b.Exec(t, `UPDATE dead_letters SET attempts = 2147483647`)

	outcome, err := in.Replay(t.Context(), b.Letters(t)[0].ID)
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	require.Equal(t, dlq.Open, b.Letters(t)[0].State)
}

// An operator set the place of a message to an extreme value. Later messages of
// its key are stored and replayed in order, and the key does not count as full.
func TestStore_EditedPlace(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, tt := range map[string]struct{ first, second string }{
		"Max":       {`1`, `9223372036854775807`},
		"FirstMax":  {`9223372036854775807`, `2`},
		"Min":       {`1`, `-9223372036854775808`},
		"FirstMin":  {`-9223372036854775808`, `2`},
		"BothApart": {`-9223372036854775808`, `9223372036854775807`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var fixed atomic.Bool
			_, err := b.Inbox(t, failUntil(&fixed), inbox.Config{}).Process(t.Context(), keyed("replayed", "k"))
			require.NoError(t, err)
			fixed.Store(true)
			h := b.sequence(t, func(*handler.Message) error { return nil })
			in := b.Inbox(t, h.handle, inbox.Config{Ordering: inbox.Strict, MaxStoredPerKey: 20})
			for _, id := range []string{"first", "second"} {
				_, err := in.Store(t.Context(), keyed(id, "k"))
				require.NoError(t, err)
			}
			b.Exec(t, `UPDATE inbox_messages SET place = `+tt.first+` WHERE message_text = 'first'`)
			b.Exec(t, `UPDATE inbox_messages SET place = `+tt.second+` WHERE message_text = 'second'`)

			outcomes, err := in.StoreAll(t.Context(), []*handler.Message{keyed("third", "k"), keyed("fourth", "k")})
			require.NoError(t, err)
			require.Equal(t, []handler.Outcome{handler.Stored, handler.Stored}, outcomes)
			b.Exec(t, `UPDATE inbox_messages SET place = `+tt.second+` WHERE message_text = 'fourth'`)
			outcome, err := in.Process(t.Context(), keyed("fifth", "k"))
			require.NoError(t, err)
			require.Equal(t, handler.Stored, outcome)
			b.Exec(t, `UPDATE inbox_messages SET place = `+tt.second+` WHERE message_text = 'fifth'`)
			require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))

			works(t, in)
			testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
			require.Equal(t, []string{"first", "second", "third", "fourth", "fifth", "replayed"}, h.seen(t))
			require.Len(t, b.Letters(t), 1)
		})
	}
}

// An operator moved stored_at and first_failed_at back by 400 years. The age
// must not overflow: a failing message and a message without a handler become
// dead letters.
func TestWork_EditedAges(t *testing.T) {
	t.Parallel()

	b := setup(t)
	unknown := b.Inbox(t, handler.Mux(map[string]handler.Func{}, nil), inbox.Config{})
	failing := b.InboxOn(t, b.Pool, "billing", func(context.Context, pgx.Tx, *handler.Message) error { return errors.New("no") },
		inbox.Config{Retry: inbox.Retry{Attempts: 1000}})
	for _, in := range []*inbox.Inbox{unknown, failing} {
		_, err := in.Store(t.Context(), message("evt_1"))
		require.NoError(t, err)
	}
	b.Exec(t, `UPDATE inbox_messages SET stored_at = '1600-01-01', first_failed_at = '1600-01-01', attempts = 1`)

	works(t, unknown)
	works(t, failing)

	testkit.AwaitWithin(t, "two dead letters", deadline, func() bool { return len(b.Letters(t)) == 2 })
	for _, l := range b.Letters(t) {
		require.Equal(t, map[string]dlq.Reason{"shipping": dlq.UnknownType, "billing": dlq.Exhausted}[l.Consumer], l.Reason)
	}
	require.Zero(t, b.InboxRows(t))
}

// An operator set ready_at and stored_at to an extreme time. Status
// must not report the oldest message as new.
func TestStatus_EditedAges(t *testing.T) {
	t.Parallel()

	const day, oldest = 24 * time.Hour, 9e9 * time.Second
	b := setup(t)
	b.Exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, ready_at, stored_at)
		SELECT 7, message_id(id), now() - interval '24 hours', now() - interval '24 hours' FROM unnest('{odd,other}'::text[]) AS id`)
	for _, tt := range []struct {
		ready, stored         string
		wantReady, wantStored time.Duration
	}{
		{`now()`, `now()`, day, day},
		{`'0001-01-01'`, `'0001-01-01'`, oldest, oldest},
		{`'4713-01-01 BC'`, `'4713-01-01 BC'`, oldest, oldest},
		{`'1600-01-01'`, `'1600-01-01'`, oldest, oldest},
		{`'20000-01-01'`, `'20000-01-01'`, day, day},
	} {
		b.Exec(t, `UPDATE inbox_messages SET ready_at = `+tt.ready+`, stored_at = `+tt.stored+` WHERE message_id = message_id('odd')`)
		st, err := inboxstore.New(b.Schema).Status(t.Context(), b.Pool)
		require.NoError(t, err)
		require.InDelta(t, tt.wantReady, st.Consumers[0].OldestReady, float64(time.Minute), tt.ready)
		require.InDelta(t, tt.wantStored, st.Consumers[0].Oldest, float64(time.Minute), tt.stored)
	}

	b.Exec(t, `UPDATE inbox_messages SET ready_at = '9999-01-01Z', stored_at = '9999-01-01Z'`)
	st, err := inboxstore.New(b.Schema).Status(t.Context(), b.Pool)
	require.NoError(t, err)
	require.Zero(t, st.Consumers[0].OldestReady)
	require.Zero(t, st.Consumers[0].Oldest)
}

// An operator cleared ready_at to stop messages, and inserted a row without it.
// List reports the damage and RunNow readies the rows. A message behind another
// of its key keeps waiting.
func TestRunNow_ClearedReadyAt(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{Ordering: inbox.Strict})
	for _, msg := range []*handler.Message{message("stopped"), keyed("head", "k"), keyed("behind", "k")} {
		_, err := in.Store(t.Context(), msg)
		require.NoError(t, err)
	}
	b.Exec(t, `UPDATE inbox_messages SET ready_at = NULL, lease_owner = CASE message_text WHEN 'stopped' THEN gen_random_uuid() END`) // the lease of a dead poller
	b.Exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, message_text) SELECT consumer_id, message_id('inserted'), 'inserted' FROM inbox_messages LIMIT 1`)
	store := inboxstore.New(b.Schema)

	records, err := store.List(t.Context(), b.Pool, inboxstore.Filter{State: inboxstore.StateBehind})
	require.NoError(t, err)
	damage := map[string]string{}
	for _, r := range records {
		damage[r.Message.ID] = strings.Join(r.Damage, "; ")
	}
	const says = "it waits for no time, and behind no other"
	require.Equal(t, map[string]string{"stopped": says, "inserted": says, "head": "", "behind": ""}, damage)

	results, err := store.RunNow(t.Context(), b.Pool, "shipping", "behind", "stopped", "inserted", "head")
	require.NoError(t, err)
	require.False(t, results[0].Changed)
	require.Equal(t, "head", results[0].First.Message.ID)
	for _, r := range results[1:] {
		require.True(t, r.Changed, r.ID)
		require.Equal(t, inboxstore.StateReady, r.State)
	}
	works(t, in)
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
	for _, id := range []string{"stopped", "inserted", "head", "behind"} {
		require.Equal(t, 1, b.Effects(t, id), id)
	}
}

// During a replay, an operator deleted the letter's payload and set redacted_at.
// The incomplete message is not handled.
func TestWork_ManuallyRedacted(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var fixed atomic.Bool
	in := b.Inbox(t, failUntil(&fixed), inbox.Config{Ordering: inbox.Strict})
	_, err := in.Process(t.Context(), keyed("evt_1", "k"))
	require.NoError(t, err)
	fixed.Store(true)
	store, letter := inboxstore.New(b.Schema), b.Letters(t)[0].ID
	require.NoError(t, store.Replay(t.Context(), b.Pool, letter, "ann"))
	b.Exec(t, `UPDATE dead_letters SET payload = NULL, redacted_at = now()`)

	works(t, in)
	testkit.AwaitWithin(t, "a recorded failure", deadline, func() bool {
		return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NULL AND cardinality(errors) > 0`) == 1
	})
	require.Zero(t, b.Effects(t, "evt_1"))
	b.Exec(t, `DELETE FROM inbox_messages`)
	require.ErrorIs(t, store.Replay(t.Context(), b.Pool, letter, "ann"), inbox.ErrRedacted)
}
