package startup_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/memory"
)

// Process and Run report a bad setup at start, and the error names the remedy.
func TestStart_Refused(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	unreachable, err := pgxpool.New(t.Context(), "postgres://app:hunter2@127.0.0.1:1/app?connect_timeout=1")
	require.NoError(t, err)
	t.Cleanup(unreachable.Close)

	tests := []struct {
		name string
		pool *pgxpool.Pool
		cfg  inbox.Config
		want error
		says string
	}{
		{name: "SynchronousCommitOff", pool: b.PoolWith(t, map[string]string{"synchronous_commit": "off"}), want: inbox.ErrSynchronousCommit, says: "set it to on"},
		{name: "ReadOnly", pool: b.PoolWith(t, map[string]string{"default_transaction_read_only": "on"}), want: inbox.ErrReadOnlyDatabase, says: "primary"},
		{name: "NoTables", pool: b.Pool, cfg: inbox.Config{Schema: "missing_schema"}, want: schema.ErrOutdated, says: "semel migrate up"},
		{name: "Unreachable", pool: unreachable, want: inbox.ErrOutage, says: "127.0.0.1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			if tt.cfg.Schema == "" {
				tt.cfg.Schema = b.Schema
			}
			in, err := inbox.New(tt.pool, "shipping", inboxkit.Effect, tt.cfg)
			require.NoError(t, err, "New does no I/O")
			ctx, cancel := context.WithTimeout(t.Context(), inboxkit.Deadline)
			defer cancel()

			_, err = in.Process(ctx, inboxkit.Message("evt_1"))
			require.ErrorIs(t, err, tt.want)
			require.ErrorContains(t, err, tt.says)
			require.ErrorContains(t, err, `"shipping"`)
			require.NotContains(t, err.Error(), "hunter2")

			err = in.Run(ctx, memory.NewSource(memory.NewQueue("payments")))
			require.ErrorIs(t, err, tt.want)
		})
	}
}

// Failed start checks run again, so fixing the database needs no restart.
func TestStart_AgainAfterFailing(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	table := pgx.Identifier{b.Schema, "schema_migrations"}.Sanitize()
	b.Exec(t, `ALTER TABLE `+table+` RENAME TO hidden`)
	in := b.Inbox(t, inboxkit.Effect, inbox.Config{})
	_, err := in.Process(t.Context(), inboxkit.Message("evt_1"))
	require.ErrorIs(t, err, schema.ErrOutdated)

	b.Exec(t, `ALTER TABLE `+pgx.Identifier{b.Schema, "hidden"}.Sanitize()+` RENAME TO schema_migrations`)
	outcome, err := in.Process(t.Context(), inboxkit.Message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
}

// Migrations run before a deploy and may outlast its rollback. A newer schema
// is therefore accepted, unless a migration requires a newer binary.
func TestStart_NewerSchema(t *testing.T) {
	t.Parallel()

	const migrate = `INSERT INTO schema_migrations (version, name, oldest_binary) VALUES ($1, 'from_the_future', $2)`
	b := inboxkit.SetupQuiet(t)
	b.Exec(t, `ALTER TABLE processed_messages ADD COLUMN later text NOT NULL DEFAULT ''`)
	b.Exec(t, `ALTER TABLE dead_letters ADD COLUMN later text NOT NULL DEFAULT ''`)
	b.Exec(t, migrate, schema.Version+1, schema.Version)
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Type == "poison" {
			return handler.Permanent(errors.New("poison"))
		}
		return inboxkit.Effect(ctx, tx, msg)
	}, inbox.Config{})
	for want, msg := range map[handler.Outcome]*handler.Message{
		handler.Processed: inboxkit.Message("evt_1"),
		handler.Dead:      {ID: "evt_2", Type: "poison"},
	} {
		outcome, err := in.Process(t.Context(), msg)
		require.NoError(t, err)
		require.Equal(t, want, outcome)
	}
	require.Len(t, b.Letters(t), 1)

	b.Exec(t, migrate, schema.Version+2, schema.Version+2)
	_, err := b.Inbox(t, inboxkit.Effect, inbox.Config{}).Process(t.Context(), inboxkit.Message("evt_3"))

	require.ErrorIs(t, err, schema.ErrTooNew)
	require.ErrorContains(t, err, "deploy a newer one")
	require.Zero(t, b.Effects(t, "evt_3"))
}

func TestStart_MissingPermission(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	role := fmt.Sprintf("semel_test_%d", time.Now().UnixNano())
	b.Exec(t, `CREATE ROLE `+role+` LOGIN PASSWORD 'weak'`)
	t.Cleanup(func() {
		_, err := b.Pool.Exec(context.Background(), `DROP OWNED BY `+role+`; DROP ROLE `+role)
		require.NoError(t, err)
	})
	b.Exec(t, `GRANT USAGE ON SCHEMA `+pgx.Identifier{b.Schema}.Sanitize()+` TO `+role)
	b.Exec(t, `GRANT SELECT ON ALL TABLES IN SCHEMA `+pgx.Identifier{b.Schema}.Sanitize()+` TO `+role)
	cfg, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	cfg.ConnConfig.User, cfg.ConnConfig.Password = role, "weak"
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	in := b.InboxOn(t, pool, "shipping", inboxkit.Effect, inbox.Config{})

	_, err = in.Process(t.Context(), inboxkit.Message("evt_1"))

	require.ErrorIs(t, err, schema.ErrForbidden)
	require.ErrorContains(t, err, "GRANT")
	require.ErrorContains(t, err, "processed_messages")
}

// Every value of synchronous_commit except off flushes a commit to disk before
// confirming it.
func TestStart_SynchronousCommit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	for _, value := range []string{"on", "local", "remote_write", "remote_apply"} {
		in := b.InboxOn(t, b.PoolWith(t, map[string]string{"synchronous_commit": value}), "shipping", inboxkit.Effect, inbox.Config{})
		outcome, err := in.Process(t.Context(), inboxkit.Message(value))
		require.NoError(t, err, value)
		require.Equal(t, handler.Processed, outcome)
	}

	// A setting on the role does not appear in the pool's configuration.
	pool := b.AsApplication(t)
	b.Exec(t, `ALTER ROLE `+pool.Config().ConnConfig.User+` SET synchronous_commit = off`)
	_, err := b.InboxOn(t, pool, "shipping", inboxkit.Effect, inbox.Config{}).Process(t.Context(), inboxkit.Message("off"))
	require.ErrorIs(t, err, inbox.ErrSynchronousCommit)
}

// Ids and texts are UTF-8, so a database with another encoding is rejected.
func TestStart_Encoding(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	b.Exec(t, `CREATE DATABASE `+b.Schema+` ENCODING 'SQL_ASCII' LOCALE 'C' TEMPLATE template0`)
	t.Cleanup(func() {
		_, err := b.Pool.Exec(context.WithoutCancel(t.Context()), `DROP DATABASE `+b.Schema+` WITH (FORCE)`)
		require.NoError(t, err)
	})
	cfg := b.Pool.Config()
	cfg.ConnConfig.Database = b.Schema
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)

	_, err = b.InboxOn(t, pool, "shipping", inboxkit.Effect, inbox.Config{}).Process(t.Context(), inboxkit.Message("evt_1"))

	require.ErrorIs(t, err, inbox.ErrEncoding)
	require.ErrorContains(t, err, "SQL_ASCII")
}

// Two consumers with the same id would treat each other's messages as
// duplicates.
func TestStart_ConsumerCollision(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	b.Exec(t, `INSERT INTO `+pgx.Identifier{b.Schema, "consumers"}.Sanitize()+` (id, name) VALUES ($1, 'another')`, dedup.ConsumerID("shipping"))

	_, err := b.Inbox(t, inboxkit.Effect, inbox.Config{}).Process(t.Context(), inboxkit.Message("evt_1"))

	require.ErrorIs(t, err, dedup.ErrConsumerCollision)
	require.ErrorContains(t, err, `"another"`)
}

// A shutdown during the start checks is not an error, so an aborted deploy
// raises no alert.
func TestRun_StoppedWhileStarting(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	blocker, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, blocker.Rollback(context.WithoutCancel(t.Context()))) }()
	_, err = blocker.Exec(t.Context(), `LOCK TABLE `+pgx.Identifier{b.Schema, "schema_migrations"}.Sanitize()+` IN ACCESS EXCLUSIVE MODE`)
	require.NoError(t, err)
	in := b.Inbox(t, inboxkit.Effect, inbox.Config{})
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- in.Run(ctx, inboxkit.NewScripted()) }()
	testkit.AwaitWithin(t, "a start that waits for the lock", inboxkit.Deadline, func() bool {
		return b.Count(t, `SELECT count(*) FROM pg_stat_activity WHERE application_name = '`+b.Schema+`' AND wait_event_type = 'Lock'`) > 0
	})

	stop()

	require.NoError(t, <-done)
}

// By default pgx prepares statements. Behind this PgBouncer, later transactions
// would miss them or find another client's, so the start check fails.
func TestPgBouncer_PreparedStatements(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	pool := inboxkit.PoolThrough(t, b.PgBouncer(t), "&pool_min_conns=2&pool_health_check_period=50ms")
	// The check at start waits only briefly for its second connection.
	require.Eventually(t, func() bool { return pool.Stat().IdleConns() >= 2 }, inboxkit.Deadline, inboxkit.Tick)
	in := b.InboxOn(t, pool, "shipping", inboxkit.Effect, inbox.Config{})

	_, err := in.Process(t.Context(), inboxkit.Message("evt_1"))
	require.ErrorIs(t, err, inbox.ErrPooler)
	require.ErrorContains(t, err, "default_query_exec_mode=cache_describe")
	require.ErrorContains(t, err, "max_prepared_statements")
	require.Eventually(t, func() bool { return pool.Stat().IdleConns() >= 2 }, inboxkit.Deadline, inboxkit.Tick)
	err = in.Run(t.Context(), memory.NewSource(memory.NewQueue("payments")))
	require.ErrorIs(t, err, inbox.ErrPooler)
	require.Zero(t, b.Effects(t, "evt_1"))
}

// A pool from pgxpool.New2 does not show its query mode, so the start skipped this check.
func TestPgBouncer_New2(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	pool, err := pgxpool.New2(t.Context(), b.PgBouncer(t)+"&pool_min_conns=2&pool_health_check_period=50ms", pgxpool.Options{})
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	require.Eventually(t, func() bool { return pool.Stat().IdleConns() >= 2 }, inboxkit.Deadline, inboxkit.Tick)
	in := b.InboxOn(t, pool, "shipping", inboxkit.Effect, inbox.Config{})

	_, err = in.Process(t.Context(), inboxkit.Message("evt_1"))

	require.ErrorIs(t, err, inbox.ErrPooler)
}

// A pool of one connection cannot detect the pooler at start. Later errors
// count as an outage, never as a failed attempt.
func TestPgBouncer_PreparedStatementsNoticedLate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	url := b.PgBouncer(t)
	var processes sync.WaitGroup
	for p := range 4 {
		in := b.InboxOn(t, inboxkit.PoolThrough(t, url, "&pool_max_conns=1"), fmt.Sprint("consumer-", p), inboxkit.Effect, inbox.Config{})
		processes.Go(func() {
			for i := range 25 {
				outcome, err := in.Process(t.Context(), inboxkit.Message(fmt.Sprint("evt_", i)))
				if err != nil && !errors.Is(err, inbox.ErrPooler) || err == nil && outcome != handler.Processed {
					t.Errorf("evt_%d: %s, %v", i, outcome, err)
				}
			}
			if failed := in.Stats().FailedAttempts; failed > 0 {
				t.Errorf("%d attempts failed", failed)
			}
		})
	}
	processes.Wait()
	require.Empty(t, b.Letters(t))
}

// A database was moved by logical replication, which copies no sequences.
// New rows then came before the old ones, and ViaInbox ran the newest message of a key first.
func TestStart_SequenceIsBehind(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const inboxSequence = "inbox_messages_seq_seq"
	tests := []struct {
		name      string
		sequences []string
		pool      func(*inboxkit.Bundle, *testing.T) *pgxpool.Pool
	}{
		{name: "Owner", pool: func(b *inboxkit.Bundle, _ *testing.T) *pgxpool.Pool { return b.Pool }, sequences: []string{
			inboxSequence, "dead_letters_id_seq", "dead_letter_changes_seq_seq", "decisions_id_seq", "activity_messages_id_seq", "outbox_seq_seq",
		}},
		{name: "Application", pool: (*inboxkit.Bundle).AsApplication, sequences: []string{inboxSequence, "dead_letters_id_seq", "decisions_id_seq"}},
		{name: "RoleCannotReadSequences", sequences: []string{inboxSequence}, pool: func(b *inboxkit.Bundle, t *testing.T) *pgxpool.Pool {
			pool := b.AsApplication(t)
			b.Exec(t, `REVOKE ALL ON ALL SEQUENCES IN SCHEMA `+pgx.Identifier{b.Schema}.Sanitize()+` FROM `+pool.Config().ConnConfig.User)
			return pool
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.SetupQuiet(t)
			pool := tt.pool(b, t)
			cfg := inbox.Config{Ordering: inbox.ViaInbox, DeadLetterRoute: inboxkit.Route, Activity: inbox.ActivityAll}
			before := b.Inbox(t, inboxkit.Effect, cfg)
			inboxkit.ProcessAll(t, before, inboxkit.Keyed("m1", "k"), inboxkit.Keyed("m2", "k"), inboxkit.Keyed("m3", "k"), inboxkit.Message(" "))
			require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))
			require.NoError(t, before.FlushActivity(t.Context()))
			for _, sequence := range tt.sequences {
				b.Exec(t, `SELECT setval($1, 1, false)`, sequence)
			}
			in := b.InboxOn(t, pool, "shipping", inboxkit.Effect, cfg)

			_, err := in.Store(t.Context(), inboxkit.Keyed("m4", "k"))

			require.Error(t, err)
			require.NotErrorIs(t, err, inbox.ErrOutage)
			for _, sequence := range tt.sequences {
				require.ErrorContains(t, err, sequence)
			}
			_, repair, _ := strings.Cut(err.Error(), ", and run ")
			b.Exec(t, repair)
			inboxkit.RequireOutcome(t, in, inboxkit.Keyed("m4", "k"), handler.Stored)
			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM (SELECT message FROM stored ORDER BY seq DESC LIMIT 1) AS last WHERE message = 'm4'`))
		})
	}
}

// A cached sequence lets a later message of a key overtake. The consumer names the repair, and starts.
func TestStart_CachedSequence(t *testing.T) {
	t.Parallel()

	b, log := inboxkit.SetupQuiet(t), &testkit.Log{}
	b.Exec(t, `ALTER SEQUENCE inbox_messages_seq_seq CACHE 20`)
	defer b.Exec(t, `ALTER SEQUENCE inbox_messages_seq_seq CACHE 1`)

	inboxkit.RequireOutcome(t, b.Inbox(t, inboxkit.Effect, inbox.Config{Logger: log.Logger(slog.LevelError)}), inboxkit.Message("evt_1"), handler.Processed)

	require.Len(t, log.Lines("lose their order", "inbox_messages_seq_seq CACHE 1"), 1)
}

// A consumer needs no table of activity, so a lock on one must not keep it from starting.
func TestStart_SequenceCheckMeetsALock(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, log := inboxkit.SetupQuiet(t), &testkit.Log{}
	maintenance, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = maintenance.Rollback(t.Context()) }()
	_, err = maintenance.Exec(t.Context(), `LOCK activity_messages`)
	require.NoError(t, err)

	inboxkit.RequireOutcome(t, b.Inbox(t, inboxkit.Effect, inbox.Config{Logger: slog.New(slog.NewTextHandler(log, nil))}), inboxkit.Message("evt_1"), handler.Processed)

	require.True(t, log.Has("level=WARN", "could not check the PostgreSQL sequences"))
}

// The callers of StoreTx hold the whole pool, and each starts another consumer. All
// start checks pass, although they take turns on two temporary connections.
func TestStart_ManyConsumersOnAFullPool(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const consumers = 5
	db := pgtest.New(t)
	var open atomic.Int32
	var tooMany atomic.Bool
	config := db.Pool.Config()
	config.MaxConns = consumers
	config.BeforeClose = func(*pgx.Conn) { open.Add(-1) }
	config.AfterConnect = func(context.Context, *pgx.Conn) error {
		tooMany.CompareAndSwap(false, open.Add(1) > consumers+2)
		return nil
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)

	var begun, stored sync.WaitGroup
	begun.Add(consumers)
	stored.Add(consumers)
	var callers errgroup.Group
	for i := range consumers {
		in, err := inbox.New(pool, "tenant-"+strconv.Itoa(i), func(context.Context, pgx.Tx, *handler.Message) error { return nil },
			inbox.Config{Schema: db.Schema, Activity: inbox.ActivityOff})
		require.NoError(t, err)
		tx, err := pool.Begin(t.Context())
		require.NoError(t, err)
		callers.Go(func() error {
			defer tx.Rollback(t.Context()) //nolint:errcheck // the test needs no commit
			begun.Done()
			begun.Wait()
			_, err := in.StoreTx(t.Context(), tx, &handler.Message{ID: "evt_1"})
			stored.Done()
			stored.Wait()
			return err
		})
	}

	require.NoError(t, callers.Wait())
	require.False(t, tooMany.Load())
}
