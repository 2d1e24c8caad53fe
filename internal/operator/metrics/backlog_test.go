package metrics_test

import (
	"bytes"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/metrics"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A started call needs an operator if its message will not run again.
func TestBacklog_CallOfASupersededMessage(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	fill(t, db, 1)
	exec(t, db, `INSERT INTO processed_messages (consumer_id, message_id, outcome) SELECT consumer_id, message_id, 2 FROM calls`)

	got := readBacklog(t.Context(), newBacklog(t, db))

	require.InDelta(t, 4, got["backlog.unknown_calls shipping"], 0)
}

// fill gives the consumer shipping a multiple of n rows in each state. The consumer idle has none.
func fill(t *testing.T, db *pgtest.DB, n int) {
	t.Helper()
	exec(t, db, `INSERT INTO consumers (id, name) SELECT consumer_id(name), name FROM unnest('{shipping,idle}'::text[]) AS name`)
	for _, sql := range []string{
		`INSERT INTO dead_letters (consumer_id, message_id, reason, state, resolved_at)
			SELECT consumer_id('shipping'), gen_random_uuid(), 'permanent', state, at
			FROM (VALUES ('open', NULL, 2), ('resolved', now(), 1)) AS v (state, at, times), generate_series(1, times * $1)`,
		`INSERT INTO calls (consumer_id, message_id, step, idempotency_key, state)
			SELECT consumer_id('shipping'), gen_random_uuid(), 'charge', 'k', state
			FROM (VALUES (4, 3), (1, 1), (2, 1)) AS v (state, times), generate_series(1, times * $1)`,
		`INSERT INTO losses (consumer_id, source, lost_since, lost_until, decision)
			SELECT consumer_id('shipping'), '', now(), now(), decision
			FROM (VALUES (NULL), ('accept')) AS v (decision), generate_series(1, least($1, 10))`, // this table stays small
		`INSERT INTO inbox_messages (consumer_id, message_id, stored_at, ready_at)
			SELECT consumer_id('shipping'), gen_random_uuid(), now() - interval '5 days', now() + ready::interval
			FROM (VALUES ('-1 day', 1), ('1 day', 2), (NULL, 3)) AS v (ready, times), generate_series(1, times * $1)`,
		`INSERT INTO timers (consumer_id, message_id, message_text, set_at, due_at)
			SELECT consumer_id('shipping'), gen_random_uuid(), i, now() - interval '9 days', now() + interval '1 day' FROM generate_series(1, 4 * $1) AS i`,
		`INSERT INTO outbox (id, aggregatetype, aggregateid, type, created_at, next_attempt_at, quarantined_at, published_at)
			SELECT gen_random_uuid(), 'order', i::text, 'OrderPaid', now() - days * interval '1 day', retry, quarantined, published
			FROM (VALUES (3, NULL, NULL, NULL), (2, now(), NULL, NULL), (1, NULL, now(), NULL), (4, NULL, NULL, now())) AS v (days, retry, quarantined, published),
				generate_series(1, days * $1) AS i`,
	} {
		exec(t, db, sql, n)
	}
}

func newBacklog(t *testing.T, db *pgtest.DB) *metrics.Backlog {
	t.Helper()
	b, err := metrics.NewBacklog(db.Pool, db.Schema, 4*deadline, quiet())
	require.NoError(t, err)
	return b
}

func TestBacklog(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	fill(t, db, 2)
	exec(t, db, `UPDATE outbox SET created_at = '-infinity' WHERE aggregateid = '1'`)

	got := readBacklog(t.Context(), newBacklog(t, db))

	for name, value := range got {
		if strings.Contains(name, "_age") {
			got[name] = float64((int(value) + 43200) / 86400) // in days
		}
	}
	maps.DeleteFunc(got, func(name string, _ float64) bool { return strings.Contains(name, "concerns") })
	require.Equal(t, map[string]float64{
		"backlog.up calls": 1, "backlog.up dead_letters": 1, "backlog.up inbox_messages": 1, "backlog.up outbox": 1,
		"backlog.truncated calls": 0, "backlog.truncated dead_letters": 0, "backlog.truncated inbox_messages": 0, "backlog.truncated outbox": 0,
		"backlog.dead_letters shipping": 4, "backlog.dead_letters idle": 0,
		"backlog.up losses": 1, "backlog.truncated losses": 0, "backlog.losses shipping": 2, "backlog.losses idle": 0,
		"backlog.unknown_calls shipping": 6, "backlog.unknown_calls idle": 0,
		"backlog.stored_messages shipping ready": 2, "backlog.stored_messages shipping delayed": 4, "backlog.stored_messages shipping blocked": 6,
		"backlog.stored_messages idle ready": 0, "backlog.stored_messages idle delayed": 0, "backlog.stored_messages idle blocked": 0,
		"backlog.stored_messages shipping taken": 0, "backlog.stored_messages idle taken": 0,
		"timers.scheduled shipping": 8, "timers.scheduled idle": 0,
		"backlog.stored_age shipping": 5, "backlog.ready_age shipping": 1, "backlog.stored_age idle": 0, "backlog.ready_age idle": 0,
		"backlog.events pending": 6, "backlog.events waiting": 4, "backlog.events quarantined": 2,
		"backlog.event_age pending": 3, "backlog.event_age waiting": 2, "backlog.event_age quarantined": 1,
	}, got)
}

// Only the newest letters were counted. One consumer's flood hid the others, and its own count stood still.
func TestBacklog_CountsAllDeadLetters(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	fill(t, db, 70) // these reach the index
	exec(t, db, `UPDATE dead_letters SET consumer_id = consumer_id('idle') WHERE id = (SELECT min(id) FROM dead_letters WHERE state = 'open')`)
	b := newBacklog(t, db)
	b.SetLimit(3)

	require.Subset(t, readBacklog(t.Context(), b), map[string]float64{
		"backlog.truncated dead_letters": 0, "backlog.dead_letters shipping": 139, "backlog.dead_letters idle": 1,
	})

	exec(t, db, `UPDATE dead_letter_backlog SET below = 1000`)
	got := readBacklog(t.Context(), b)
	require.Subset(t, got, map[string]float64{"backlog.truncated dead_letters": 1, "backlog.dead_letters shipping": 3})
	require.NotContains(t, got, "backlog.dead_letters idle")
}

func TestBacklog_TruncatedIsNeverZero(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	fill(t, db, 5)
	b := newBacklog(t, db)
	b.SetLimit(3)

	got := readBacklog(t.Context(), b)

	require.Subset(t, got, map[string]float64{
		"backlog.truncated calls": 1, "backlog.truncated inbox_messages": 1, "backlog.truncated outbox": 1,
		"backlog.events pending": 3, "backlog.stored_messages shipping ready": 3, "backlog.stored_messages idle ready": 0,
	})
	require.NotContains(t, got, "backlog.unknown_calls idle")
	require.NotContains(t, got, "backlog.stored_messages shipping blocked")
}

func TestBacklog_LockedTable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	var log bytes.Buffer
	b, err := metrics.NewBacklog(db.Pool, db.Schema, 4*time.Second, slog.New(slog.NewTextHandler(&log, nil)))
	require.NoError(t, err)
	fill(t, db, 1)
	tx, err := db.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
	_, err = tx.Exec(t.Context(), `LOCK TABLE calls`)
	require.NoError(t, err)

	readBacklog(t.Context(), b)
	var got map[string]float64
	testkit.AwaitWithin(t, "a read of the later tables", deadline, func() bool {
		got = readBacklog(t.Context(), b)
		return got["backlog.up outbox"] == 1
	})

	require.Subset(t, got, map[string]float64{"backlog.up calls": 0, "backlog.events pending": 3})
	require.NotContains(t, got, "backlog.unknown_calls shipping")
	require.Equal(t, 1, strings.Count(log.String(), "table=calls"), "a lasting failure is logged once")
}

// The state reads these tables for details. The counts of the outbox and the dead letters need none of them.
func TestBacklog_MissingDetailsHideNoCount(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	fill(t, db, 1)
	exec(t, db, `ALTER TABLE relays RENAME TO gone; ALTER TABLE dead_letter_jobs RENAME TO gone_too`)

	require.Subset(t, readBacklog(t.Context(), newBacklog(t, db)), map[string]float64{
		"backlog.up concerns": 0, "backlog.up outbox": 1, "backlog.up dead_letters": 1,
		"backlog.events pending": 3, "backlog.dead_letters shipping": 2,
	})
}

func TestBacklog_MissingSchema(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	b, err := metrics.NewBacklog(db.Pool, db.Schema+"_missing", 0, quiet())
	require.NoError(t, err)

	require.Equal(t, map[string]float64{
		"backlog.up calls": 0, "backlog.up dead_letters": 0, "backlog.up inbox_messages": 0, "backlog.up outbox": 0, "backlog.up losses": 0,
		"backlog.up concerns": 0,
	}, readBacklog(t.Context(), b))
}

func TestBacklog_PgBouncer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	pool, err := pgxpool.New(t.Context(), db.PgBouncer(t))
	require.NoError(t, err)
	defer pool.Close()
	b, err := metrics.NewBacklog(pool, db.Schema, 4*deadline, quiet())
	require.NoError(t, err)

	for range 3 {
		pool.Reset() // a new client would prepare the same names in the same session
		require.Subset(t, readBacklog(t.Context(), b), map[string]float64{
			"backlog.up calls": 1, "backlog.up dead_letters": 1, "backlog.up inbox_messages": 1, "backlog.up outbox": 1, "backlog.up concerns": 1,
		})
	}
}

// No step of a count may read much more than the limit, whatever the size of the table.
func TestBacklog_ReadsBoundedRows(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	fill(t, db, services.Size(2_000, 50_000))
	exec(t, db, `
		INSERT INTO inbox_messages (consumer_id, message_id, key_hash, ready_at, waits_for, waits_since)
		SELECT consumer_id('shipping'), gen_random_uuid(), -n / 2, CASE WHEN n % 2 = 0 THEN now() + interval '1 h' END, 'acct_7', now()
		FROM generate_series(2, 4000) AS n`)
	exec(t, db, `UPDATE dead_letter_backlog SET below = 1000; ANALYZE consumers, dead_letters, calls, inbox_messages, timers, outbox`)
	const limit int64 = 77
	var limited []pgtest.Statement
	config := db.Pool.Config()
	config.ConnConfig.Tracer = pgtest.Tracer{BeforeQuery: func(s pgtest.Statement) {
		if slices.Contains(s.Args, any(limit)) {
			limited = append(limited, s)
		}
	}}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	defer pool.Close()
	b := metrics.OperatorBacklog(pool, db.Schema, 4*deadline, quiet())
	b.SetLimit(limit)
	counts := regexp.MustCompile(`(?:actual rows=|Rows Removed by Filter: )(\d+)`)

	readBacklog(t.Context(), b)

	require.Len(t, limited, 7, "two for events, three for stored messages, and one each for calls and dead letters")
	for _, query := range limited {
		rows, _ := db.Pool.Query(t.Context(), `EXPLAIN (ANALYZE, TIMING OFF) `+query.SQL, query.Args...)
		lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
		require.NoError(t, err)
		plan := strings.Join(lines, "\n")
		require.Regexp(t, counts, plan)
		for _, match := range counts.FindAllStringSubmatch(plan, -1) {
			n, err := strconv.Atoi(match[1])
			require.NoError(t, err)
			require.LessOrEqual(t, n, 1_100, "%s\n%s", query.SQL, plan)
		}
	}
}

// Deleted records have an alert of their own. They must not fire that of lost commits.
func TestBacklog_DeletedRecords(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	exec(t, db, `INSERT INTO consumers (id, name) VALUES (consumer_id('mail'), 'mail')`)
	exec(t, db, `INSERT INTO losses (consumer_id, source, lost_since, lost_until, topic, topic_id, partition, from_offset, to_offset, deleted)
		SELECT consumer_id('mail'), 'shop', now(), now(), 'orders', 'a', i, 20, 20, 5 FROM generate_series(0, 2) AS i`)

	got := readBacklog(t.Context(), newBacklog(t, db))

	require.Subset(t, got, map[string]float64{"backlog.deleted_records mail orders": 15, "concerns deleted mail": 1, "backlog.losses mail": 0})
}
