package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A handler ignored the error of a statement that pgx never sent, and the
// message counted as processed. Such a handler has failed, unless it rolled back to
// a savepoint.
func TestHandlerTx_IgnoredError(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const write = `UPDATE balances SET amount = $1 RETURNING id`
	live, unencodable := t.Context(), make(chan int)
	ended, cancel := context.WithCancel(live)
	cancel()
	batch := func(arg any, callback func(pgx.Row) error) *pgx.Batch {
		b := &pgx.Batch{}
		q := b.Queue(write, arg)
		if callback != nil {
			q.QueryRow(callback)
		}
		return b
	}
	refuse := func(row pgx.Row) error { return errors.Join(row.Scan(nil), errors.New("not wanted")) }
	tests := []struct {
		name     string
		do       func(tx pgx.Tx)
		harmless bool
	}{
		{name: "Exec", do: func(tx pgx.Tx) { _, _ = tx.Exec(ended, write, 1) }},
		{name: "ExecArgument", do: func(tx pgx.Tx) { _, _ = tx.Exec(live, write, unencodable) }},
		{name: "Query", do: func(tx pgx.Tx) { rows, _ := tx.Query(ended, write, 1); rows.Close() }},
		{name: "QueryRow", do: func(tx pgx.Tx) { tx.QueryRow(ended, write, 1) }},
		{name: "QueryRowArgument", do: func(tx pgx.Tx) { _ = tx.QueryRow(live, write).Scan(nil) }},
		{name: "Batch", do: func(tx pgx.Tx) { _ = tx.SendBatch(ended, batch(1, nil)).Close() }},
		{name: "BatchArgument", do: func(tx pgx.Tx) { _ = tx.SendBatch(live, batch(unencodable, refuse)).Close() }},
		{name: "Copy", do: func(tx pgx.Tx) {
			_, _ = tx.CopyFrom(ended, pgx.Identifier{"balances"}, []string{"id"}, pgx.CopyFromRows(nil))
		}},
		{name: "ConnectionBusy", do: func(tx pgx.Tx) {
			rows, _ := tx.Query(live, `SELECT 1`)
			defer rows.Close()
			_, _ = tx.Exec(live, `DELETE FROM balances`)
		}},
		{name: "ReleasedSavepoint", do: func(tx pgx.Tx) {
			_ = pgx.BeginFunc(live, tx, func(tx pgx.Tx) error { _, _ = tx.Exec(ended, write, 1); return nil })
		}},
		{name: "RollbackNotSent", do: func(tx pgx.Tx) { nested, _ := tx.Begin(live); _ = nested.Rollback(ended) }},
		{name: "RolledBackSavepoint", harmless: true, do: func(tx pgx.Tx) {
			_ = pgx.BeginFunc(live, tx, func(tx pgx.Tx) error { _, err := tx.Exec(ended, write, 1); return err })
		}},
		{name: "RolledBackSQLSavepoint", harmless: true, do: func(tx pgx.Tx) {
			_, _ = tx.Exec(live, `SAVEPOINT s`)
			_, _ = tx.Exec(ended, write, 1)
			_, _ = tx.Exec(live, `ROLLBACK TO s`)
		}},
		{name: "NoRows", harmless: true, do: func(tx pgx.Tx) { _ = tx.QueryRow(live, `SELECT 1 WHERE false`).Scan(nil) }},
		{name: "ScanOfNull", harmless: true, do: func(tx pgx.Tx) { _ = tx.QueryRow(live, `SELECT NULL::int`).Scan(new(int)) }},
		{name: "BatchCallback", harmless: true, do: func(tx pgx.Tx) { _ = tx.SendBatch(live, batch(1, refuse)).Close() }},
	}
	b := setup(t)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				err := effect(ctx, tx, msg)
				tt.do(tx)
				return err
			}, inbox.Config{})

			if tt.harmless {
				requireOutcome(t, in, message(tt.name), handler.Processed)
				return
			}
			requireOutcome(t, in, message(tt.name), handler.Dead)
			require.Zero(t, b.Effects(t, tt.name))
		})
	}
}

// A handler returned nil after its context had ended, without its
// last write. After a timeout the attempt fails; after the caller cancels, the
// message must be redelivered.
func TestHandlerTx_NilAfterTheContextEnded(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	late := func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		<-ctx.Done()
		return nil
	}
	b := setup(t)
	requireOutcome(t, b.Inbox(t, late, inbox.Config{HandlerTimeout: 200 * time.Millisecond}), message("evt_1"), handler.Dead)
	b.onlyLetter(t, "returned nil after its context ended")
	requireOutcome(t, b.Inbox(t, handler.Timeout(time.Millisecond)(late), inbox.Config{}), message("evt_2"), handler.Dead)
	prepare := func(ctx context.Context, msg *handler.Message) error { return late(ctx, nil, msg) }
	requireOutcome(t, b.Inbox(t, effect, inbox.Config{HandlerTimeout: 200 * time.Millisecond, Prepare: prepare}), message("prepared"), handler.Dead)

	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	in := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { leave(); return nil }, inbox.Config{})
	_, err := in.Process(ctx, message("evt_3"))
	require.ErrorIs(t, err, context.Canceled)
	require.Zero(t, in.Stats().FailedAttempts)
	requireOutcome(t, b.Inbox(t, effect, inbox.Config{}), message("evt_3"), handler.Processed)
}

// In the mode simple_protocol, pgx reports an unsent batch with an untyped error.
// A handler that ignores this error has failed, as in the other modes.
func TestHandlerTx_UnsentBatchInTextModes(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol} {
		config := b.Pool.Config()
		config.ConnConfig.DefaultQueryExecMode = mode
		pool, err := pgxpool.NewWithConfig(t.Context(), config)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		in := b.InboxOn(t, pool, "batches", func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			batch := &pgx.Batch{}
			batch.Queue(`SELECT $1`, make(chan int)).Query(func(pgx.Rows) error { return nil })
			_ = tx.SendBatch(ctx, batch).Close()
			return nil
		}, inbox.Config{})

		requireOutcome(t, in, message(mode.String()), handler.Dead)
	}
}

// thenRuns returns a handler that writes its effect and then executes sql.
func thenRuns(sql string) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := effect(ctx, tx, msg); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, sql)
		return err
	}
}

// onlyLetter waits for a dead letter and requires that its errors contain want.
func (b *testBundle) onlyLetter(t *testing.T, want string) dlq.Letter {
	t.Helper()
	testkit.AwaitWithin(t, "the dead letter", 3*deadline, func() bool { return b.Count(t, `SELECT count(*) FROM dead_letters`) > 0 })
	letters := b.Letters(t)
	require.Len(t, letters, 1)
	require.Contains(t, strings.Join(letters[0].Errors, "\n"), want)
	return letters[0]
}

// A handler's script ended the transaction and began another one, and the
// engine committed that one. A rollback fails the attempt, and a commit makes a
// dead letter at once.
func TestSameTx_HandlerEndsTheTransaction(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const second = `; INSERT INTO effects VALUES ('second')`
	tests := []struct {
		name      string
		sql       string
		ordering  inbox.Ordering
		key       string
		committed bool
	}{
		{name: "RollbackBegin", sql: `ROLLBACK; BEGIN` + second},
		{name: "RollbackAndChainStored", sql: `ROLLBACK AND CHAIN` + second, ordering: inbox.ViaInbox, key: "k"},
		{name: "Commit", sql: `COMMIT`, committed: true},
		{name: "CommitBegin", sql: `COMMIT; BEGIN` + second, committed: true},
		{name: "CommitThenError", sql: `COMMIT; BEGIN; SELECT 1/0`, committed: true},
		{name: "CommitThenConnectionLost", sql: `COMMIT; SELECT pg_terminate_backend(pg_backend_pid())`, committed: true},
		{name: "CommitStrict", sql: `END AND CHAIN` + second, ordering: inbox.Strict, key: "k", committed: true},
		{name: "CommitStored", sql: `COMMIT; BEGIN` + second, ordering: inbox.ViaInbox, committed: true},
		{name: "CommitStoredInOrder", sql: `COMMIT; BEGIN` + second, ordering: inbox.ViaInbox, key: "k", committed: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			cfg, msg := inbox.Config{Ordering: tt.ordering}, keyed("evt_1", tt.key)
			in := b.Inbox(t, thenRuns(tt.sql), cfg)
			stop := works(t, in)
			_, err := in.Process(t.Context(), msg)
			require.NoError(t, err)

			text, attempts, effects := "began another one", 3, 0
			if tt.committed {
				text, attempts, effects = "its earlier writes are committed", 1, 1
			}
			letter := b.onlyLetter(t, text)
			stop()
			require.Equal(t, attempts, letter.Attempts)
			require.Equal(t, handler.Dead, b.outcomeOf(t, "evt_1"))
			requireOutcome(t, in, msg, handler.Duplicate)
			require.Equal(t, effects, b.Effects(t, "evt_1"))
			require.Zero(t, b.Effects(t, "second"))

			outcome, err := in.Replay(t.Context(), letter.ID)
			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
			require.Equal(t, dlq.Open, b.onlyLetter(t, text).State)
			outcome, err = b.Inbox(t, effect, cfg).Replay(t.Context(), letter.ID)
			require.NoError(t, err)
			require.Equal(t, handler.Processed, outcome)
			require.Zero(t, b.InboxRows(t))
		})
	}
}

// The check distinguishes an ended transaction from a removed marker, also
// behind a pooler and without prepared statements.
func TestSameTx_BehindPgBouncer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	url := b.PgBouncer(t)
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheDescribe, pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol} {
		config, err := pgxpool.ParseConfig(url)
		require.NoError(t, err)
		config.ConnConfig.DefaultQueryExecMode = mode
		pool, err := pgxpool.NewWithConfig(t.Context(), config)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		in := b.InboxOn(t, pool, fmt.Sprint("mode", int(mode)), func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			_, err := tx.Exec(ctx, msg.ID)
			return err
		}, inbox.Config{})

		requireOutcome(t, in, message(`RESET ALL`), handler.Processed)
		requireOutcome(t, in, message(`SAVEPOINT s; ROLLBACK TO s`), handler.Processed)
		requireOutcome(t, in, message(`ROLLBACK; BEGIN`), handler.Dead)
		requireOutcome(t, in, message(`COMMIT; BEGIN`), handler.Dead)
	}
}

// After a handler's ROLLBACK, its writes autocommitted in every
// attempt. A later statement is refused, and a script that has committed is not
// repeated.
func TestSameTx_WritesAfterRollback(t *testing.T) {
	t.Parallel()

	b := setup(t)
	requireOutcome(t, b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, _ = tx.Exec(ctx, `ROLLBACK`)
		return effect(ctx, tx, msg)
	}, inbox.Config{}), message("evt_1"), handler.Dead)
	require.Zero(t, b.Effects(t, "evt_1"))
	b.onlyLetter(t, "ended by the handler")

	requireOutcome(t, b.Inbox(t, thenRuns(`ROLLBACK; INSERT INTO effects VALUES ('script')`), inbox.Config{}), message("evt_2"), handler.Dead)
	require.Equal(t, 1, b.Effects(t, "script"))
}

// A handler committed, and its dead letter could not be written at once. The
// next delivery writes it, instead of being a duplicate.
func TestSameTx_CommitIsRemembered(t *testing.T) {
	t.Parallel()

	b := setup(t)
	repair := b.trigger(t, `TRIGGER refuse BEFORE INSERT ON dead_letters`, `RAISE 'not here'`)
	in := b.Inbox(t, thenRuns(`COMMIT; BEGIN`), inbox.Config{})
	_, err := in.Process(t.Context(), message("evt_1"))
	require.ErrorIs(t, err, inbox.ErrOutage)
	repair()

	requireOutcome(t, in, message("evt_1"), handler.Dead)
	b.onlyLetter(t, "its earlier writes are committed")
}

// trigger creates a row trigger, such as "TRIGGER t BEFORE INSERT ON effects", with
// a PL/pgSQL body. The returned function drops it.
func (b *testBundle) trigger(t *testing.T, head, body string) (drop func()) {
	t.Helper()
	name := fmt.Sprint("f", time.Now().UnixNano())
	b.Exec(t, `CREATE FUNCTION `+name+`() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN `+body+`; END $$;
		CREATE `+head+` FOR EACH ROW EXECUTE FUNCTION `+name+`()`)
	return func() { b.Exec(t, `DROP FUNCTION `+name+` CASCADE`) }
}

// A handler's role or search path made the engine's next statement fail,
// which counted as an endless outage. The engine's statements use the pool's
// settings, and the handler's deferred triggers keep the handler's.
func TestConclude_HandlerChangesSettings(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, value := range map[string]string{"role": "pg_monitor", "search_path": "tenant_7"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.trigger(t, `TRIGGER audit AFTER DELETE ON inbox_messages`, `UPDATE balances SET amount = amount + 1; RETURN NULL`)
			b.trigger(t, `CONSTRAINT TRIGGER tenant AFTER INSERT ON effects INITIALLY DEFERRED`,
				`ASSERT current_setting('search_path') = 'tenant_7' OR current_setting('role') = 'pg_monitor'; RETURN NULL`)
			in := b.Inbox(t, thenRuns(`SET LOCAL `+name+` = `+value), inbox.Config{Ordering: inbox.ViaInbox})
			for i := range 3 {
				requireOutcome(t, in, keyed(fmt.Sprint("evt_", i), "k"), handler.Stored)
			}
			works(t, in)

			require.Eventually(t, func() bool { return in.Stats().Processed == 3 }, deadline, tick)
			require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM effects`))
			require.Zero(t, b.InboxRows(t))
			require.Zero(t, in.Stats().FailedAttempts)
		})
	}
}

// A handler made its transaction read-only, and the engine's next write
// counted as an endless outage. PostgreSQL cannot undo that setting, so the attempt fails.
func TestConclude_HandlerSetsReadOnly(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, thenRuns(`SET TRANSACTION READ ONLY`), inbox.Config{Ordering: inbox.ViaInbox})
	requireOutcome(t, in, keyed("evt_1", "k"), handler.Stored)
	works(t, in)

	require.Equal(t, dlq.Exhausted, b.onlyLetter(t, "the handler made it read-only").Reason)
	require.Zero(t, b.Effects(t, "evt_1"))
}

// A handler's SET without LOCAL stayed on the pooled connection and failed
// every later claim. The engine replaces that connection.
func TestConclude_HandlerChangesTheSession(t *testing.T) {
	t.Parallel()

	for _, sql := range []string{`SET ROLE pg_monitor`, `SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY`} {
		b := setup(t)
		in := b.InboxOn(t, b.NewPool(t, 1), "shipping", thenRuns(sql), inbox.Config{})
		for i := range 3 {
			requireOutcome(t, in, message(fmt.Sprint("evt_", i)), handler.Processed)
		}
		require.Zero(t, in.Stats().FailedAttempts)
	}
}

// The engine limits its own statements with a deadline on the socket. Neither
// the handler nor the next user of the connection inherits that deadline.
func TestTimebox_DeadlineDoesNotLeak(t *testing.T) {
	t.Parallel()

	b := setup(t)
	pool := watchedPool(t, b.Pool)
	var socket *watchedSocket
	var limitedInHandler bool
	in := b.InboxOn(t, pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		socket = watchedSocketOf(tx)
		limitedInHandler = socket.limited.Load()
		return effect(ctx, tx, msg)
	}, inbox.Config{})

	for _, want := range []handler.Outcome{handler.Processed, handler.Duplicate} {
		outcome, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)
		require.Equal(t, want, outcome)
		require.Positive(t, socket.limitedWrites.Swap(0), "the engine set no deadline")
		require.False(t, limitedInHandler, "the handler ran under the engine's deadline")
		require.False(t, socket.limited.Load(), "the connection returned to the pool with a deadline")
	}
	require.Equal(t, int64(1), pool.Stat().NewConnsCount(), "no connection was broken")
}

// If the server does not answer a COMMIT, a deadline ends the wait. The message
// spends no attempt and takes effect once.
func TestTimebox_UnansweredCommit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	proxy, pool := b.through(t, "")
	var socket *watchedSocket
	in := b.InboxOn(t, watchedPool(t, pool), "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := effect(ctx, tx, msg); err != nil || socket != nil {
			return err
		}
		socket = watchedSocketOf(tx)
		socket.loseNext.Store(true)
		proxy.Refuse(true)
		return nil
	}, inbox.Config{})

	_, err := in.Process(t.Context(), message("evt_1"))
	require.ErrorIs(t, err, inbox.ErrOutage)
	require.True(t, socket.lostWasLimited.Load(), "the COMMIT had no deadline")

	proxy.Refuse(false)
	testkit.AwaitWithin(t, "a successful repeat", deadline, func() bool {
		_, err := in.Process(t.Context(), message("evt_1"))
		return err == nil
	})
	require.Equal(t, 1, b.Effects(t, "evt_1"))
	require.Zero(t, in.Stats().FailedAttempts)
	require.Empty(t, b.Letters(t))
}

// watchedSocket lets a test observe and expire deadlines without waiting for them.
type watchedSocket struct {
	net.Conn
	limited        atomic.Bool  // a deadline is set
	limitedWrites  atomic.Int32 // writes under a deadline
	loseNext       atomic.Bool  // drop the next write, and let its answer time out at once
	lostWasLimited atomic.Bool  // the dropped write had a deadline
}

// watchedPool returns a pool of one watched connection, configured like base.
func watchedPool(t *testing.T, base *pgxpool.Pool) *pgxpool.Pool {
	t.Helper()
	config := base.Config()
	config.MaxConns = 1
	config.ConnConfig.AfterNetConnect = func(_ context.Context, _ *pgconn.Config, conn net.Conn) (net.Conn, error) {
		return &watchedSocket{Conn: conn}, nil
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func watchedSocketOf(tx pgx.Tx) *watchedSocket {
	return tx.Conn().PgConn().Conn().(*watchedSocket)
}

func (s *watchedSocket) SetDeadline(at time.Time) error {
	s.limited.Store(!at.IsZero())
	return s.Conn.SetDeadline(at)
}

func (s *watchedSocket) Write(p []byte) (int, error) {
	if s.limited.Load() {
		s.limitedWrites.Add(1)
	}
	if s.loseNext.Swap(false) {
		s.lostWasLimited.Store(s.limited.Load())
		return len(p), s.SetReadDeadline(time.Now())
	}
	return s.Conn.Write(p)
}
