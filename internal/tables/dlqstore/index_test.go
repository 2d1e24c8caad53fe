package dlqstore_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

func (b *testBundle) number(t *testing.T, sql string) (n int64) {
	t.Helper()
	require.NoError(t, b.pool.QueryRow(t.Context(), schema.Qualify(sql, b.schema)).Scan(&n))
	return n
}

// requireExact compares the answers of the index with the table.
func (b *testBundle) requireExact(t *testing.T) {
	t.Helper()
	for condition, f := range map[string]dlq.Filter{
		`true`:                             {},
		`state = 'resolved'`:               {State: dlq.Resolved},
		`state = 'open' AND owner = 'ann'`: {State: dlq.Open, Owner: "ann"},
		`owner IS NULL`:                    {Unowned: true},
	} {
		count, err := b.store.Count(t.Context(), b.pool, f)
		require.NoError(t, err)
		require.Equal(t, b.number(t, `SELECT count(*) FROM semel.dead_letters WHERE `+condition), count, condition)
		var want []int64
		sql := schema.Qualify(`SELECT ARRAY(SELECT id FROM semel.dead_letters WHERE `+condition+` ORDER BY id DESC LIMIT 100)`, b.schema)
		require.NoError(t, b.pool.QueryRow(t.Context(), sql).Scan(&want))
		ids, err := b.store.IDs(t.Context(), b.pool, f)
		require.NoError(t, err)
		require.Equal(t, want, ids, condition)
	}
	if groups := b.groups(t, dlq.Filter{}); !groups.Incomplete {
		require.Equal(t, b.number(t, `SELECT count(*) FROM semel.dead_letters WHERE state = 'open'`), groups.Letters)
		require.Equal(t, b.number(t, `SELECT count(DISTINCT semel.error_pattern(errors[1])) FROM semel.dead_letters WHERE state = 'open'`), groups.Total)
	}
}

// Writers at every isolation level change and roll back letters at once, with plain SQL as an older program does.
func TestIndex_StaysExactUnderConcurrentWriters(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.die(t, 300, "order %s", "1 hour")
	changes := []string{
		`INSERT INTO semel.dead_letters (consumer_id, message_id, reason, message_type, errors)
			SELECT semel.consumer_id('shipping'), gen_random_uuid(), 'exhausted', 'order.paid', ARRAY['order ' || $1::int] FROM generate_series(1, 9)`,
		`UPDATE semel.dead_letters SET state = 'resolved', resolved_at = now() WHERE id = $1`,
		`UPDATE semel.dead_letters SET state = 'open', errors = ARRAY['failed ' || chr(97 + id::int % 5)], last_failed_at = now() WHERE id = $1`,
		`UPDATE semel.dead_letters SET owner = 'ann' WHERE id = $1`,
		`DELETE FROM semel.dead_letters WHERE id = $1`,
	}
	var writers errgroup.Group
	for _, level := range []pgx.TxIsoLevel{pgx.ReadCommitted, pgx.ReadCommitted, pgx.RepeatableRead, pgx.Serializable} {
		writers.Go(func() error {
			for range services.Size(150, 3000) {
				err := pgx.BeginTxFunc(t.Context(), b.pool, pgx.TxOptions{IsoLevel: level}, func(tx pgx.Tx) error {
					_, err := tx.Exec(t.Context(), schema.Qualify(changes[rand.IntN(len(changes))], b.schema), rand.IntN(400))
					if err == nil && rand.IntN(10) == 0 {
						return context.Canceled
					}
					return err
				})
				if err != nil && !errors.Is(err, context.Canceled) && (level == pgx.ReadCommitted || !sqlstate.Is(err, sqlstate.Serialization)) {
					return err
				}
			}
			return nil
		})
	}
	require.NoError(t, writers.Wait())
	b.requireExact(t)

	b.exec(t, `SELECT semel.index_dead_letters(1000000, 0)`)
	b.requireExact(t)
	b.exec(t, `DELETE FROM semel.dead_letters`)
	require.Zero(t, b.number(t, `SELECT count(*) FROM (SELECT FROM semel.dead_letter_kinds UNION ALL SELECT FROM semel.dead_letter_groups
		UNION ALL SELECT FROM semel.dead_letter_minutes UNION ALL SELECT FROM semel.dead_letter_entries) AS rest`))
}

// An open transaction has written the counters of a group. A second writer of that group does not wait for it.
func TestIndex_WritersDoNotWait(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const insert = `INSERT INTO semel.dead_letters (consumer_id, message_id, reason, errors) SELECT 1, gen_random_uuid(), 'permanent', '{x}' FROM generate_series(1, 200)`
	b := setup(t)
	b.exec(t, insert)
	b.inTx(t, func(first pgx.Tx) {
		_, err := first.Exec(t.Context(), schema.Qualify(insert, b.schema))
		require.NoError(t, err)

		b.exec(t, `SET LOCAL lock_timeout = '1ms'; `+insert)

		b.requireExact(t)
	})
	b.requireExact(t)
	require.EqualValues(t, 200, b.number(t, `SELECT count(*) FROM semel.dead_letter_changes`))
	b.exec(t, insert)
	require.Zero(t, b.number(t, `SELECT count(*) FROM semel.dead_letter_changes`))
}

// A writer's snapshot lacks an entry that another transaction has indexed since. It must leave its change to a later writer.
func TestIndex_OldSnapshot(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.die(t, 100, "order %s", "1 hour")
	require.NoError(t, pgx.BeginTxFunc(t.Context(), b.pool, pgx.TxOptions{IsoLevel: pgx.RepeatableRead}, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `SELECT`)
		require.NoError(t, err)
		b.exec(t, `SELECT semel.index_dead_letters(1000, 0)`)
		_, err = tx.Exec(t.Context(), schema.Qualify(`DELETE FROM semel.dead_letters`, b.schema))
		return err
	}))
	b.requireExact(t)
}

func TestIndex_FailureDoesNotStopAWriter(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.exec(t, `ALTER TABLE semel.dead_letter_minutes ADD CHECK (false)`)

	b.die(t, 200, "order %s", "1 hour")

	require.EqualValues(t, 200, b.number(t, `SELECT count(*) FROM semel.dead_letter_changes`))
	b.requireExact(t)
}

func TestIndex_LettersOlderThanTheMigration(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := schema.Down(t.Context(), b.pool, b.schema, 11)
	require.NoError(t, err)
	b.die(t, 4100, "order %s", "1 hour")
	_, err = schema.Up(t.Context(), b.pool, b.schema, 0)
	require.NoError(t, err)
	b.exec(t, `UPDATE semel.dead_letters SET owner = 'ann' WHERE id < 150`)
	b.exec(t, `DELETE FROM semel.dead_letters WHERE id IN (1, 200, 4000)`)

	require.True(t, b.groups(t, dlq.Filter{}).Incomplete)
	b.requireExact(t)

	var left []int64
	require.NoError(t, b.store.CatchUp(t.Context(), b.pool, func(n int64) { left = append(left, n) }))

	require.Equal(t, []int64{2099, 98}, left)
	require.False(t, b.groups(t, dlq.Filter{}).Incomplete)
	b.requireExact(t)
}

func TestIndex_TruncateAndExtremeValues(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.die(t, 200, "order %s", "1 hour")
	b.exec(t, `UPDATE semel.dead_letters SET last_failed_at = CASE id % 2 WHEN 0 THEN 'infinity' ELSE timestamptz '-infinity' END,
		errors = ARRAY[repeat('a', 8000)], message_type = (SELECT string_agg(md5(n::text), '') FROM generate_series(1, 300) AS n)`)
	b.requireExact(t)

	b.exec(t, `TRUNCATE semel.dead_letters, semel.dead_letter_entries`)
	b.requireExact(t)
}

// With millions of dead letters, the lists and counts of a console took seconds (river#746).
// The rows that they read from the large tables do not depend on the number of letters.
func TestIndex_ReadsFewRows(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.die(t, 3, "rare", "2 hours")
	b.exec(t, `UPDATE semel.dead_letters SET owner = 'ann', message_type = 'rare'`)
	b.die(t, services.Size(8000, 200_000), "%s", "1 hour")
	b.exec(t, `UPDATE semel.dead_letters SET owner = 'ben' WHERE id IN (4, 5)`)
	b.exec(t, `ANALYZE semel.dead_letters, semel.dead_letter_entries, semel.dead_letter_kinds, semel.dead_letter_groups`)
	large := b.groups(t, dlq.Filter{}).List[0].ID
	const reads = `SELECT sum(seq_scan), sum(seq_tup_read + idx_tup_fetch) + (
			SELECT sum(pg_stat_get_xact_tuples_returned(indexrelid)) FROM pg_index WHERE indrelid = ANY (array_agg(relid)))
		FROM pg_stat_xact_user_tables WHERE schemaname = $1 AND relname IN ('dead_letters', 'dead_letter_entries')`

	for _, mode := range []string{"force_custom_plan", "force_generic_plan"} {
		for _, f := range []dlq.Filter{
			{},
			{State: dlq.Open},
			{State: dlq.Resolved},
			{Owner: "ann"},
			{Type: "rare"},
			{Consumer: "shipping", Reason: dlq.Exhausted, Before: 4000},
			{Unowned: true, OldestFirst: true, After: 4000},
			{Group: large, Before: 4000},
			{Group: large, Owner: "ben"},
			{Group: large, OldestFirst: true, After: 4000},
		} {
			b.inTx(t, func(tx pgx.Tx) {
				var scans, rows [2]int64
				_, err := tx.Exec(t.Context(), `SET LOCAL plan_cache_mode = `+mode)
				require.NoError(t, err)
				require.NoError(t, tx.QueryRow(t.Context(), reads, b.schema).Scan(&scans[0], &rows[0]))
				f.Limit = 10
				_, listErr := b.store.List(t.Context(), tx, f)
				_, countErr := b.store.Count(t.Context(), tx, f)
				unpaged := f
				unpaged.Before, unpaged.After, unpaged.OldestFirst = 0, 0, false
				_, groupErr := b.store.Groups(t.Context(), tx, unpaged)
				require.NoError(t, errors.Join(listErr, countErr, groupErr, tx.QueryRow(t.Context(), reads, b.schema).Scan(&scans[1], &rows[1])))

				require.Equal(t, scans[0], scans[1], "sequential scans: %s %+v", mode, f)
				require.Positive(t, rows[1]-rows[0])
				require.Less(t, rows[1]-rows[0], int64(500), "%s %+v", mode, f)
			})
		}
	}
}
