package inbox_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/memory"
)

// through returns a fault proxy and a pool that connects through it.
func (b *testBundle) through(t *testing.T, params string) (*faultproxy.Proxy, *pgxpool.Pool) {
	t.Helper()
	cfg, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	upstream := net.JoinHostPort(cfg.ConnConfig.Host, strconv.Itoa(int(cfg.ConnConfig.Port)))
	proxy := faultproxy.New(t, upstream)
	u, err := url.Parse(b.URL)
	require.NoError(t, err)
	u.Host = proxy.Addr()
	q := u.Query()
	q.Set("pool_max_conns", "10")
	q.Set("connect_timeout", "2")
	u.RawQuery = q.Encode() + params
	pool, err := pgxpool.New(t.Context(), u.String())
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return proxy, pool
}

// COMMIT reached the server, but its reply was lost. Assuming failure
// doubled the effect; assuming success could lose it (pgx#1223).
func TestFault_CommitAnswerLost(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name string
		h    handler.Func
		want handler.Outcome
	}{
		{name: "Effect", h: effect, want: handler.Processed},
		{name: "Superseded", h: ending(handler.Superseded), want: handler.Superseded},
		{name: "DeadLetter", want: handler.Dead, h: func(context.Context, pgx.Tx, *handler.Message) error {
			return handler.Permanent(errors.New("no"))
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			proxy, pool := b.through(t, "")
			calls := 0
			in := b.InboxOn(t, pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				calls++
				return tt.h(ctx, tx, msg)
			}, inbox.Config{})
			_, err := in.Process(t.Context(), message("evt_0")) // prepares the statements and runs the start checks
			require.NoError(t, err)
			calls = 0

			// Drop the reply to the next request that contains "commit".
			cut := proxy.CutReply(func(sent []byte) bool { return bytes.Contains(sent, []byte("commit")) })
			outcome, err := in.Process(t.Context(), message("evt_1"))
			require.NoError(t, err, "no false failure")
			require.Equal(t, tt.want, outcome)
			select {
			case <-cut:
			case <-time.After(deadline):
				t.Fatal("the COMMIT was never cut: the test proves nothing")
			}

			require.Equal(t, 1, calls, "the second claim found the record")
			if tt.want != handler.Dead {
				require.Equal(t, 1, b.Effects(t, "evt_1"))
				require.Empty(t, b.Letters(t))
			} else {
				letters := b.Letters(t)
				require.Len(t, letters, 2)
				require.EqualValues(t, 1, letters[1].Count)
				require.Equal(t, 1, letters[1].Attempts)
				require.Len(t, b.Events.Kinds(inbox.DeadLettered), 2, "each dead letter is reported")
			}
			outcome, err = in.Process(t.Context(), message("evt_1"))
			require.NoError(t, err)
			require.Equal(t, handler.Duplicate, outcome)
		})
	}
}

// A connection lost in a handler spends an attempt only if the database is
// available.
func TestFault_ConnectionLostInTheHandler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	proxy, pool := b.through(t, "")
	calls := 0
	in := b.InboxOn(t, pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		calls++
		if calls == 1 {
			proxy.Cut()
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{})

	outcome, err := in.Process(t.Context(), message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.Equal(t, int64(1), in.Stats().FailedAttempts)
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// While the database is unavailable, Process returns ErrOutage and spends no
// attempt.
func TestFault_ProcessDuringOutage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, kind := range []string{"Refused", "BlackHole"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			proxy, pool := b.through(t, "")
			in := b.InboxOn(t, pool, "shipping", effect, inbox.Config{StatementTimeout: testkit.ShortTimeout, LockTimeout: 200 * time.Millisecond})
			_, err := in.Process(t.Context(), message("evt_0"))
			require.NoError(t, err)

			ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
			defer cancel()
			if kind == "Refused" {
				proxy.Refuse(true)
				proxy.Cut()
			} else {
				proxy.BlackHole(true) // for new connections
				proxy.Pause()         // for existing connections
			}
			_, err = in.Process(ctx, message("evt_1"))
			require.ErrorIs(t, err, inbox.ErrOutage)
			require.NotContains(t, err.Error(), "password")
			require.Zero(t, in.Stats().FailedAttempts)

			proxy.Refuse(false)
			proxy.BlackHole(false)
			proxy.Cut()
			proxy.Resume()
			testkit.AwaitWithin(t, "a processed message", deadline, func() bool {
				outcome, err := in.Process(t.Context(), message("evt_1"))
				return err == nil && outcome == handler.Processed
			})
			require.Equal(t, 1, b.Effects(t, "evt_1"))
			require.Empty(t, b.Letters(t))
		})
	}
}

// During an outage, Run acknowledges nothing, writes no dead letter and spends
// no attempt. It handles all messages afterwards.
func TestFault_RunDuringOutage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	proxy, pool := b.through(t, "")
	in := b.InboxOn(t, pool, "shipping", effect, inbox.Config{})
	queue := memory.NewQueue("payments")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() { require.NoError(t, in.Run(ctx, memory.NewSource(queue))) })

	const messages = 300
	publish := func(from, to int) {
		for i := from; i < to; i++ {
			require.NoError(t, queue.Publish(t.Context(), []*handler.Message{message(fmt.Sprintf("evt_%d", i))})[0])
		}
	}
	publish(0, messages/2)
	require.NoError(t, queue.Wait(t.Context()))

	proxy.Refuse(true)
	proxy.Cut()
	publish(messages/2, messages)
	require.Eventually(t, func() bool { return in.Stats().Paused && len(b.Events.Kinds(inbox.Paused)) == 1 }, deadline, tick)
	proxy.Refuse(false)

	require.NoError(t, queue.Wait(t.Context()))
	cancel()
	wg.Wait()

	require.Equal(t, messages, b.Count(t, `SELECT count(DISTINCT message_id) FROM effects`))
	require.Equal(t, messages, b.Count(t, `SELECT count(*) FROM effects`))
	require.Empty(t, b.Letters(t))
	require.Zero(t, in.Stats().FailedAttempts)
	require.Len(t, b.Events.Kinds(inbox.Resumed), 1)
}

// An engine statement that fails independently of the message, here on a
// missing table, is also an outage. The engine logs it and retries with
// backoff.
func TestFault_TableGoneWhileRunning(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.Permanent(errors.New("no"))
	}, inbox.Config{})
	queue := memory.NewQueue("payments")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() { require.NoError(t, in.Run(ctx, memory.NewSource(queue))) })
	require.NoError(t, queue.Publish(t.Context(), []*handler.Message{message("evt_1")})[0])
	require.NoError(t, queue.Wait(t.Context()))

	table := pgx.Identifier{b.Schema, "dead_letters"}.Sanitize()
	b.Exec(t, `ALTER TABLE `+table+` RENAME TO hidden`)
	require.NoError(t, queue.Publish(t.Context(), []*handler.Message{message("evt_2")})[0])
	require.Eventually(t, func() bool { return in.Stats().Waiting == 1 }, deadline, tick)
	b.Exec(t, `ALTER TABLE `+pgx.Identifier{b.Schema, "hidden"}.Sanitize()+` RENAME TO dead_letters`)

	require.NoError(t, queue.Wait(t.Context()))
	cancel()
	wg.Wait()
	require.Len(t, b.Letters(t), 2)
}

// A locked table looked healthy to the probe. It is an outage: intake pauses
// and no attempt is spent.
func TestProbe_LockedTable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for table, msg := range map[string]*handler.Message{
		"processed_messages": message("evt_1"),
		"inbox_messages":     keyed("evt_1", "k"),
		"dead_letters":       message(" "),
	} {
		t.Run(table, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, effect, inbox.Config{StatementTimeout: testkit.ShortTimeout, LockTimeout: 50 * time.Millisecond, Ordering: inbox.Strict})
			requireOutcome(t, in, message("evt_0"), handler.Processed)
			migration, err := b.Pool.Begin(t.Context())
			require.NoError(t, err)
			defer func() { _ = migration.Rollback(t.Context()) }()
			_, err = migration.Exec(t.Context(), `LOCK `+table)
			require.NoError(t, err)
			runWith(t, in, msg)

			testkit.Await(t, "the pause", func() bool { return in.Stats().Paused })
			require.NoError(t, migration.Rollback(t.Context()))

			require.Eventually(t, func() bool { return len(b.Events.Kinds(inbox.Settled)) == 2 }, deadline, tick)
			require.Zero(t, in.Stats().FailedAttempts)
			require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM processed_messages`), "a probe leaves no row")
		})
	}
}

// Without its synchronous standby the server answered no COMMIT, but a probe
// that rolled back looked healthy. The message stays unacknowledged until a COMMIT is confirmed.
func TestProbe_MissingSynchronousStandby(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := &testBundle{&inboxkit.Bundle{Adjust: withoutTimers, DB: &pgtest.DB{Schema: schema.Default, URL: ownServer(t)}, Events: &recorder{}}}
	b.Pool = b.NewPool(t, 10)
	_, err := schema.Up(t.Context(), b.Pool, b.Schema, 0)
	require.NoError(t, err)
	b.Exec(t, `CREATE TABLE effects (message_id text)`)
	in := b.Inbox(t, effect, inbox.Config{HandlerTimeout: 2 * time.Second, StatementTimeout: 2 * time.Second})
	requireOutcome(t, in, message("evt_0"), handler.Processed)
	setStandby := func(name string, wantCommit bool) {
		b.Exec(t, `ALTER SYSTEM SET synchronous_standby_names = '`+name+`'`)
		b.Exec(t, `SELECT pg_reload_conf()`)
		testkit.AwaitWithin(t, "the reloaded standby setting", deadline, func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			_, err := b.Pool.Exec(ctx, `INSERT INTO effects VALUES ('reloaded')`)
			return (err == nil) == wantCommit
		})
	}

	setStandby("missing", false)
	for range 2 { // the second call finds a record that no standby has
		_, err = in.Process(t.Context(), message("evt_1"))
		require.ErrorIs(t, err, inbox.ErrOutage)
	}
	setStandby("", true)

	requireOutcome(t, in, message("evt_1"), handler.Duplicate)
	require.Equal(t, 1, b.Effects(t, "evt_1"))
	require.Zero(t, in.Stats().FailedAttempts)
}

// ownServer starts a PostgreSQL server that the test may reconfigure, and returns its URL.
func ownServer(t *testing.T) string {
	t.Helper()
	return pgserver.New(t, "").URL()
}

// stalling returns an inbox with short bounds, and a function that waits for a text in its log.
func (b *testBundle) stalling(t *testing.T, h handler.Func, cfg inbox.Config) (in *inbox.Inbox, awaitLog func(string)) {
	t.Helper()
	log := &testkit.Log{}
	cfg.Logger, cfg.OutageMaxDelay = slog.New(slog.NewTextHandler(log, nil)), 5*time.Millisecond
	in = b.Inbox(t, h, cfg)
	inbox.StallAge(in, 100*time.Millisecond)
	return in, func(text string) {
		t.Helper()
		require.Eventually(t, func() bool { return log.Has(text) }, 3*deadline, 10*tick, text)
	}
}

// runWith runs the inbox on a queue of these messages until the test ends.
func runWith(t *testing.T, in *inbox.Inbox, msgs ...*handler.Message) {
	t.Helper()
	queue := memory.NewQueue("payments")
	require.NoError(t, errors.Join(queue.Publish(t.Context(), msgs)...))
	done := make(chan error, 1)
	go func() { done <- in.Run(t.Context(), memory.NewSource(queue)) }()
	t.Cleanup(func() { require.NoError(t, <-done) })
}

// failsAtCommit makes the COMMIT of effects fail with an outage error.
func (b *testBundle) failsAtCommit(t *testing.T) (repair func()) {
	t.Helper()
	return b.trigger(t, `CONSTRAINT TRIGGER full_disk AFTER INSERT ON effects INITIALLY DEFERRED`, `RAISE 'tablespace is full' USING ERRCODE = 'disk_full'`)
}

// The server ended a handler's idle session before every COMMIT, and
// the message ran forever. It becomes a dead letter, and its key continues.
func TestStalled_SessionEndsBeforeEveryCommit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in, _ := b.stalling(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID != "idle" {
			return effect(ctx, tx, msg)
		}
		err := thenRuns(`SET LOCAL idle_in_transaction_session_timeout = 1`)(ctx, tx, msg)
		// Waits for the end of the session and drops the server's last message, as a
		// reset connection does. The COMMIT then fails without an SQLSTATE.
		_, _ = tx.Conn().PgConn().Frontend().Receive()
		return err
	}, inbox.Config{QuickAttempts: 1})

	runWith(t, in, keyed("idle", "k"), keyed("next", "k"))

	require.Equal(t, dlq.Exhausted, b.onlyLetter(t, "while the database was available: commit").Reason)
	testkit.AwaitWithin(t, "the effect of the next message", deadline, func() bool { return b.Effects(t, "next") == 1 })
	require.Zero(t, b.Effects(t, "idle"))
}

// Process reported an outage for one message, and its caller
// redelivered it forever. The repeats of all calls count together.
func TestStalled_CallerRepeats(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.failsAtCommit(t)
	in, _ := b.stalling(t, effect, inbox.Config{})

	testkit.AwaitWithin(t, "a result other than an outage", 3*deadline, func() bool {
		_, err := in.Process(t.Context(), message("evt_1"))
		return !errors.Is(err, inbox.ErrOutage)
	})

	require.Equal(t, 3, b.onlyLetter(t, "tablespace is full").Attempts)
	require.GreaterOrEqual(t, len(b.Events.Kinds(inbox.Handled)), 3*20)
}

// A handler answered "in flight" every time, and its message waited for
// ever. It becomes a dead letter.
func TestStalled_AlwaysInFlight(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in, _ := b.stalling(t, func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.InFlight(errors.New("export is running"))
	}, inbox.Config{QuickAttempts: 1, Lease: 100 * time.Millisecond})

	runWith(t, in, message("evt_1"))

	b.onlyLetter(t, "export is running")
}

// Every COMMIT fails while the probe succeeds. Intake pauses, the log names
// the statement, and no message spends an attempt.
func TestStalled_ManyInARow(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	repair := b.failsAtCommit(t)
	in, awaitLog := b.stalling(t, effect, inbox.Config{QuickAttempts: 1})
	msgs := make([]*handler.Message, 12)
	for i := range msgs {
		msgs[i] = message(fmt.Sprint("evt_", i))
	}
	runWith(t, in, msgs...)

	awaitLog(`intake paused until one succeeds, for at most 2 minutes" consumer=shipping error="commit: ERROR: tablespace is full`)
	require.Eventually(t, func() bool { return in.Stats().Paused }, deadline, tick)
	repair()

	require.Eventually(t, func() bool { return in.Stats().Processed == 12 && !in.Stats().Paused }, deadline, tick)
	require.Zero(t, in.Stats().FailedAttempts)
}

// A forgotten session held a message, which waited without a log line. The
// log names the session, and the message is handled when the session ends.
func TestStalled_HeldByAnotherSession(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, name := range []string{"LockTimeout", "Cancelled"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			holder, err := b.Pool.Begin(t.Context())
			require.NoError(t, err)
			defer func() { _ = holder.Rollback(t.Context()) }()
			cfg := inbox.Config{QuickAttempts: 1, LockTimeout: 20 * time.Millisecond}
			if name == "Cancelled" { // as with a statement_timeout below LockTimeout
				b.trigger(t, `TRIGGER wait BEFORE INSERT ON processed_messages`,
					`PERFORM pg_advisory_xact_lock(hashtext(TG_TABLE_SCHEMA || NEW.message_id)); RETURN NEW; EXCEPTION WHEN lock_not_available THEN RAISE query_canceled`)
			}
			_, err = dedup.NewStore(b.Schema).Claim(t.Context(), holder, "shipping", "evt_1")
			require.NoError(t, err)
			in, awaitLog := b.stalling(t, effect, cfg)
			runWith(t, in, message("evt_1"))

			awaitLog(fmt.Sprintf(`session="pid %d,`, holder.Conn().PgConn().PID()))
			require.NoError(t, holder.Rollback(t.Context()))

			require.Eventually(t, func() bool { return in.Stats().Processed == 1 }, deadline, tick)
			require.Zero(t, in.Stats().FailedAttempts)
		})
	}
}

// The database refused one dead letter every time, and only a warning said
// so. An error names the message, which stays unacknowledged until it can be written.
func TestStalled_DeadLetterIsRefused(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	repair := b.trigger(t, `TRIGGER refuse BEFORE INSERT ON dead_letters`, `RAISE 'not here'`)
	in, awaitLog := b.stalling(t, effect, inbox.Config{MaxPayload: 1})
	runWith(t, in, message("evt_1"))

	awaitLog(`leaving it unacknowledged" consumer=shipping message_id=evt_1`)
	repair()
	b.onlyLetter(t, "too large")
}

// Stalling messages filled a poller's window and looked like a common fault.
// The healthy message behind them is handled.
func TestStalled_HealthyMessageBehindMany(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const window = 10
	b := setup(t)
	b.failsAtCommit(t)
	in, _ := b.stalling(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == fmt.Sprint(window) {
			return nil
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{Ordering: inbox.ViaInbox, WorkAhead: window})
	for i := range window + 1 {
		requireOutcome(t, in, message(fmt.Sprint(i)), handler.Stored)
	}
	works(t, in)

	require.Eventually(t, func() bool { return in.Stats().Processed == 1 }, 3*deadline, tick)
}

// A trigger kept a handled message in the inbox, which ran again silently
// with every lease. The log names the cause, and the repeats count.
func TestStalled_RowStaysInTheInbox(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, key := range []string{"k", ""} {
		b := setup(t)
		b.trigger(t, `TRIGGER keep BEFORE DELETE ON inbox_messages`, `RETURN NULL`)
		in, awaitLog := b.stalling(t, effect, inbox.Config{Ordering: inbox.ViaInbox, QuickAttempts: 1})
		requireOutcome(t, in, keyed("evt_1", key), handler.Stored)
		stop := works(t, in)

		awaitLog("kept its row")
		if key != "" { // without a key the dead letter needs the DELETE too
			b.onlyLetter(t, "kept its row")
		}
		stop()
		require.Zero(t, b.Effects(t, "evt_1"))
	}
}

// The table of records was locked, and ProcessBatch got 60 messages.
// Each waited for its own timeouts, so the call took more than nine minutes.
func TestFault_WaitingCallersShareAnOutage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	inOneCall := func(ctx context.Context, in *inbox.Inbox, msgs []*handler.Message) []inbox.Result {
		results, _ := in.ProcessBatch(ctx, msgs)
		return results
	}
	concurrently := func(ctx context.Context, in *inbox.Inbox, msgs []*handler.Message) []inbox.Result {
		results := make([]inbox.Result, len(msgs))
		var callers sync.WaitGroup
		for i, msg := range msgs {
			callers.Go(func() { results[i].Outcome, results[i].Err = in.Process(ctx, msg) })
		}
		callers.Wait()
		return results
	}
	tests := []struct {
		name    string
		cfg     inbox.Config
		process func(context.Context, *inbox.Inbox, []*handler.Message) []inbox.Result
	}{
		{name: "ProcessBatch", cfg: inbox.Config{MaxBatch: 1}, process: inOneCall},
		{name: "ProcessBatchInBatches", cfg: inbox.Config{MaxBatch: 50}, process: inOneCall},
		{name: "ProcessBatchViaInbox", cfg: inbox.Config{Ordering: inbox.ViaInbox}, process: inOneCall},
		{name: "Process", cfg: inbox.Config{MaxBatch: 1}, process: concurrently},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			tt.cfg.Workers = 2
			in := b.InboxOn(t, b.PoolWith(t, map[string]string{"lock_timeout": "300ms"}), b.Schema, effect, tt.cfg)
			processAll(t, in, message("start"))
			migration, err := b.Pool.Begin(t.Context())
			require.NoError(t, err)
			defer func() { _ = migration.Rollback(t.Context()) }()
			_, err = migration.Exec(t.Context(), `LOCK processed_messages`)
			require.NoError(t, err)
			ctx, cancel := context.WithTimeout(t.Context(), deadline)
			defer cancel()

			results := tt.process(ctx, in, distinctKeys(200))

			for _, r := range results {
				require.ErrorIs(t, r.Err, inbox.ErrOutage)
			}
			require.NoError(t, migration.Rollback(t.Context()))
			require.NotContains(t, processAll(t, in, distinctKeys(5)...), handler.Duplicate)
		})
	}
}

// The handler's table could not grow, while the probe found free pages.
// Each message used its attempts on the full disk.
func TestFault_DiskFullInTheHandler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const fullDisk = `RAISE 'could not extend file' USING ERRCODE = 'disk_full'`

	t.Run("Freed", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		free := b.trigger(t, `TRIGGER full_disk BEFORE INSERT ON effects`, fullDisk)
		in := b.Inbox(t, effect, inbox.Config{})
		_, err := in.Process(t.Context(), message("evt_0"))
		require.ErrorIs(t, err, inbox.ErrOutage)
		runWith(t, in, message("evt_1"), message("evt_2"))
		require.Eventually(t, func() bool { return len(b.Events.Kinds(inbox.Claimed)) > 20 }, deadline, tick)

		free()

		require.Eventually(t, func() bool { return in.Stats().Processed == 2 }, deadline, tick)
		require.Zero(t, in.Stats().FailedAttempts)
	})

	t.Run("CausedByTheMessage", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		b.trigger(t, `TRIGGER full_disk BEFORE INSERT ON effects`, fullDisk)
		in, _ := b.stalling(t, effect, inbox.Config{QuickAttempts: 1})

		runWith(t, in, message("evt_1"))

		require.Equal(t, dlq.Exhausted, b.onlyLetter(t, "while the database was available: ERROR: could not extend file").Reason)
	})
}
