package dlqstore_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

const day = 24 * time.Hour

// closed stores a letter that was closed the given number of days ago. For an
// open or replaying letter, that is the time of its last failure.
func (b *testBundle) closed(t *testing.T, n byte, state dlq.State, days int) int64 {
	t.Helper()
	id := b.inState(t, n, state)
	b.exec(t, `UPDATE semel.dead_letters
		SET last_failed_at = CASE WHEN resolved_at IS NULL THEN clock_timestamp() - make_interval(days => $2) ELSE clock_timestamp() - interval '1000 days' END,
			resolved_at = CASE WHEN resolved_at IS NOT NULL THEN clock_timestamp() - make_interval(days => $2) END
		WHERE id = $1`, id, days)
	return id
}

// purgeStates returns "whole", "redacted" or "gone" for each letter.
func (b *testBundle) purgeStates(t *testing.T, ids ...int64) (purgeStates []string) {
	t.Helper()
	for _, id := range ids {
		l, err := b.store.Load(t.Context(), b.pool, id)
		switch {
		case err != nil:
			require.ErrorIs(t, err, dlq.ErrNotFound)
			purgeStates = append(purgeStates, "gone")
		case l.RedactedAt.IsZero():
			require.Equal(t, "4111 1111 1111 1111", string(l.Message.Payload))
			require.Equal(t, handler.Headers{{Name: "card", Value: []byte("4111")}}, l.Message.Headers)
			purgeStates = append(purgeStates, "whole")
		default:
			require.Nil(t, l.Message.Payload)
			require.Equal(t, handler.Headers{{Name: "card"}}, l.Message.Headers)
			purgeStates = append(purgeStates, "redacted")
		}
	}
	return purgeStates
}

// A closed letter is first redacted and later deleted.
func TestStore_Purge(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	all := []dlq.State{dlq.Open, dlq.Replaying, dlq.Resolved, dlq.Discarded}
	tests := []struct {
		name  string
		cfg   dlqstore.PurgeConfig
		young []string // of each state, 20 days ago
		old   []string // 40 days
		older []string // 100 days
		want  dlqstore.Purged
	}{
		{
			name: "Both", cfg: dlqstore.PurgeConfig{MaxAge: 90 * day, RedactAfter: 30 * day},
			young: []string{"whole", "whole", "whole", "whole"}, old: []string{"whole", "whole", "redacted", "redacted"}, older: []string{"whole", "whole", "gone", "gone"},
			want: dlqstore.Purged{Deleted: 2, Redacted: 2},
		},
		{
			name: "OnlyDelete", cfg: dlqstore.PurgeConfig{MaxAge: 30 * day},
			young: []string{"whole", "whole", "whole", "whole"}, old: []string{"whole", "whole", "gone", "gone"}, older: []string{"whole", "whole", "gone", "gone"},
			want: dlqstore.Purged{Deleted: 4},
		},
		{
			name: "OnlyRedact", cfg: dlqstore.PurgeConfig{RedactAfter: 90 * day},
			young: []string{"whole", "whole", "whole", "whole"}, old: []string{"whole", "whole", "whole", "whole"}, older: []string{"whole", "whole", "redacted", "redacted"},
			want: dlqstore.Purged{Redacted: 2},
		},
		{
			name: "Open", cfg: dlqstore.PurgeConfig{MaxAge: 90 * day, RedactAfter: 30 * day, Open: true},
			young: []string{"whole", "whole", "whole", "whole"}, old: []string{"redacted", "whole", "redacted", "redacted"}, older: []string{"gone", "whole", "gone", "gone"},
			want: dlqstore.Purged{Deleted: 3, Redacted: 3},
		},
		{
			name: "OneByOne", cfg: dlqstore.PurgeConfig{MaxAge: 90 * day, RedactAfter: 30 * day, Batch: 1},
			young: []string{"whole", "whole", "whole", "whole"}, old: []string{"whole", "whole", "redacted", "redacted"}, older: []string{"whole", "whole", "gone", "gone"},
			want: dlqstore.Purged{Deleted: 2, Redacted: 2},
		},
		{
			name: "NothingThatOld", cfg: dlqstore.PurgeConfig{MaxAge: 200 * day, RedactAfter: 101 * day},
			young: []string{"whole", "whole", "whole", "whole"}, old: []string{"whole", "whole", "whole", "whole"}, older: []string{"whole", "whole", "whole", "whole"},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var young, old, older []int64
			for i, state := range all {
				young = append(young, b.closed(t, byte(i), state, 20))
				old = append(old, b.closed(t, byte(10+i), state, 40))
				older = append(older, b.closed(t, byte(20+i), state, 100))
			}

			got, err := b.store.Purge(t.Context(), b.pool, tt.cfg)

			require.NoError(t, err)
			require.Equal(t, tt.want, got)
			require.Equal(t, tt.young, b.purgeStates(t, young...))
			require.Equal(t, tt.old, b.purgeStates(t, old...))
			require.Equal(t, tt.older, b.purgeStates(t, older...))

			again, err := b.store.Purge(t.Context(), b.pool, tt.cfg)
			require.NoError(t, err)
			require.Equal(t, dlqstore.Purged{}, again, "a second purge changes nothing")
		})
	}
}

// A redacted letter keeps its metadata and has no payload or header values.
func TestStore_Purge_Redacts(t *testing.T) {
	t.Parallel()

	b := setup(t)
	id := b.closed(t, 1, dlq.Discarded, 40)
	before := b.load(t, id)

	_, err := b.store.Purge(t.Context(), b.pool, dlqstore.PurgeConfig{RedactAfter: 30 * day})
	require.NoError(t, err)

	got := b.load(t, id)
	require.WithinDuration(t, time.Now(), got.RedactedAt, time.Hour)
	var leaks int
	require.NoError(t, b.pool.QueryRow(t.Context(), `SELECT count(*) FROM dead_letters AS d WHERE d::text LIKE '%34313131%' OR d::text LIKE '%4111%'`).Scan(&leaks))
	require.Zero(t, leaks, "the row still contains the secret as bytes or text")
	want := *before
	want.RedactedAt = got.RedactedAt
	want.Message.Payload, want.Message.Headers = nil, handler.Headers{{Name: "card"}}
	require.Equal(t, &want, got)
}

// A letter that the inbox refers to is the only copy of its message.
func TestStore_Purge_KeepsReferencedLetters(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var ids []int64
	for i, state := range []dlq.State{dlq.Open, dlq.Resolved, dlq.Discarded} {
		old, older := b.closed(t, byte(i), state, 40), b.closed(t, byte(10+i), state, 100)
		ids = append(ids, old, older)
		b.exec(t, `INSERT INTO semel.inbox_messages (consumer_id, message_id, dead_letter_id, parked_at)
			SELECT 1, gen_random_uuid(), id, clock_timestamp() FROM unnest($1::bigint[]) AS id`, []int64{old, older})
	}
	cfg := dlqstore.PurgeConfig{MaxAge: 90 * day, RedactAfter: 30 * day, Open: true}

	got, err := b.store.Purge(t.Context(), b.pool, cfg)
	require.NoError(t, err)
	require.Equal(t, dlqstore.Purged{}, got)
	require.Equal(t, []string{"whole", "whole", "whole", "whole", "whole", "whole"}, b.purgeStates(t, ids...))

	b.exec(t, `DELETE FROM semel.inbox_messages`)
	got, err = b.store.Purge(t.Context(), b.pool, cfg)
	require.NoError(t, err)
	require.Equal(t, dlqstore.Purged{Deleted: 3, Redacted: 3}, got)
}

// The index on resolved_at cannot find open letters, so the purge must scan the
// table.
func TestStore_Purge_OnlyOpenOnes(t *testing.T) {
	t.Parallel()

	b := setup(t)
	young, old := b.closed(t, 1, dlq.Open, 20), b.closed(t, 2, dlq.Open, 40)

	got, err := b.store.Purge(t.Context(), b.pool, dlqstore.PurgeConfig{MaxAge: 30 * day, Open: true})
	require.NoError(t, err)
	require.Equal(t, dlqstore.Purged{Deleted: 1}, got)
	require.Equal(t, []string{"whole", "gone"}, b.purgeStates(t, young, old))
}

func TestStore_Purge_OneConsumer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `INSERT INTO semel.consumers (id, name) VALUES (1, 'shipping'), (2, 'billing')`)
	mine, others := b.closed(t, 1, dlq.Resolved, 40), b.closed(t, 2, dlq.Resolved, 40)
	b.exec(t, `UPDATE semel.dead_letters SET consumer_id = 2 WHERE id = $1`, others)

	for _, consumer := range []string{"unknown", "shipping"} {
		_, err := b.store.Purge(t.Context(), b.pool, dlqstore.PurgeConfig{Consumer: consumer, MaxAge: day})
		require.NoError(t, err)
		if consumer == "unknown" {
			require.Equal(t, []string{"whole", "whole"}, b.purgeStates(t, mine, others))
		}
	}
	require.Equal(t, []string{"gone", "whole"}, b.purgeStates(t, mine, others))
}

// A purge does not change processed_messages, so copies remain duplicates.
func TestStore_Purge_LeavesTheRecord(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.closed(t, 1, dlq.Discarded, 100)
	b.exec(t, `INSERT INTO semel.processed_messages (consumer_id, message_id, outcome, processed_at)
		SELECT consumer_id, message_id, 5, clock_timestamp() - interval '100 days' FROM semel.dead_letters`)

	got, err := b.store.Purge(t.Context(), b.pool, dlqstore.PurgeConfig{MaxAge: day})
	require.NoError(t, err)
	require.Equal(t, dlqstore.Purged{Deleted: 1}, got)
	var outcomes []int16
	require.NoError(t, b.pool.QueryRow(t.Context(), `SELECT array_agg(outcome) FROM processed_messages`).Scan(&outcomes))
	require.Equal(t, []int16{5}, outcomes)
}

// Letters that are reopened during a purge stay intact.
func TestStore_Purge_ConcurrentReopen(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name  string
		state dlq.State // before
		sql   string    // the concurrent change
		open  bool
	}{
		{name: "Reopened", state: dlq.Resolved, sql: `state = 'open', resolved_at = NULL, last_failed_at = clock_timestamp()`},
		{name: "ReopenedWhilePurgingOpen", state: dlq.Resolved, sql: `state = 'open', resolved_at = NULL, last_failed_at = clock_timestamp()`, open: true},
		{name: "IsReplayed", state: dlq.Open, sql: `state = 'replaying'`, open: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			old, older := b.closed(t, 1, tt.state, 40), b.closed(t, 2, tt.state, 100)
			tx, err := b.pool.Begin(t.Context())
			require.NoError(t, err)
			defer func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) }()
			_, err = tx.Exec(t.Context(), `UPDATE dead_letters SET `+tt.sql)
			require.NoError(t, err)

			var purging sync.WaitGroup
			var got dlqstore.Purged
			var purgeErr error
			purging.Go(func() {
				got, purgeErr = b.store.Purge(t.Context(), b.pool, dlqstore.PurgeConfig{MaxAge: 90 * day, RedactAfter: 30 * day, Open: tt.open})
			})
			b.awaitLockWait(t)
			require.NoError(t, tx.Commit(t.Context()))
			purging.Wait()

			require.NoError(t, purgeErr)
			require.Equal(t, dlqstore.Purged{}, got)
			require.Equal(t, []string{"whole", "whole"}, b.purgeStates(t, old, older))
		})
	}
}

// awaitLockWait waits until a connection to the schema waits for a lock.
func (b *testBundle) awaitLockWait(t *testing.T) {
	t.Helper()
	testkit.Await(t, "a session that waits for a lock", func() bool {
		var waiting int
		err := b.pool.QueryRow(t.Context(), `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND wait_event_type = 'Lock'`, b.schema).Scan(&waiting)
		return err == nil && waiting > 0
	})
}

// A large purge uses short transactions and reports progress to the end.
func TestStore_Purge_InBatches(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	const each = 2000
	b.exec(t, `INSERT INTO semel.dead_letters (consumer_id, message_id, reason, state, resolved_at, payload)
		SELECT 1, gen_random_uuid(), 'permanent', s, CASE WHEN s <> 'open' THEN clock_timestamp() - make_interval(days => days) END, '4111'
		FROM generate_series(1, $1::int) AS n, unnest('{open,resolved,discarded}'::text[]) AS s, unnest('{20,40,100}'::int[]) AS days`, each)
	steps, last, part := int64(0), int64(0), 0.0

	got, err := b.store.Purge(t.Context(), b.pool, dlqstore.PurgeConfig{MaxAge: 90 * day, RedactAfter: 30 * day, Batch: 500, Progress: func(changed int64, p float64) {
		steps++
		require.LessOrEqual(t, changed-last, int64(500), "more than a batch in one transaction")
		last, part = changed, p
	}})

	require.NoError(t, err)
	require.Equal(t, dlqstore.Purged{Deleted: 2 * each, Redacted: 2 * each}, got)
	require.Equal(t, int64(4*each), last)
	require.InDelta(t, 1, part, 1e-9)
	require.GreaterOrEqual(t, steps, int64(4*each/500))
	var counts string
	require.NoError(t, b.pool.QueryRow(t.Context(), `SELECT string_agg(n, ' ' ORDER BY n) FROM (
		SELECT state || CASE WHEN redacted_at IS NULL THEN '' ELSE '-redacted' END || (CASE WHEN payload IS NULL THEN '-empty' ELSE '' END) || '=' || count(*) AS n
		FROM dead_letters GROUP BY state, redacted_at IS NULL, payload IS NULL, redacted_at IS NULL) AS counts`).Scan(&counts))
	require.Equal(t, fmt.Sprintf("discarded-redacted-empty=%[1]d discarded=%[1]d open=%d resolved-redacted-empty=%[1]d resolved=%[1]d", each, 3*each), counts)
}

func TestStore_Purge_Refused(t *testing.T) {
	t.Parallel()

	b := setup(t)
	id := b.closed(t, 1, dlq.Resolved, 100)
	tests := []struct {
		name string
		cfg  dlqstore.PurgeConfig
		want string
	}{
		{name: "Nothing", want: "a maximum age or a redaction age is required"},
		{name: "NegativeAge", cfg: dlqstore.PurgeConfig{MaxAge: -1}, want: "must not be negative"},
		{name: "NegativeRedaction", cfg: dlqstore.PurgeConfig{RedactAfter: -1}, want: "must not be negative"},
		{name: "NegativeBatch", cfg: dlqstore.PurgeConfig{MaxAge: day, Batch: -1}, want: "must not be negative"},
		{name: "DeletedBefore", cfg: dlqstore.PurgeConfig{MaxAge: day, RedactAfter: day}, want: "must be less than the maximum age"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := b.store.Purge(t.Context(), b.pool, tt.cfg)

			require.ErrorContains(t, err, tt.want)
			require.Equal(t, dlqstore.Purged{}, got)
			require.Equal(t, []string{"whole"}, b.purgeStates(t, id))
		})
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := b.store.Purge(ctx, b.pool, dlqstore.PurgeConfig{MaxAge: day})
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorContains(t, err, "0 deleted, 0 redacted")
}
