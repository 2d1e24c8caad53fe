package inbox_test

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// standbyBundle is a private primary with Semel's tables. Its standby is stopped.
type standbyBundle struct {
	*testBundle
	pair *pgserver.Pair
}

// setupStandby adds params to the connection string. Commits wait for no standby yet.
func setupStandby(t *testing.T, params string) *standbyBundle {
	t.Helper()
	pair := pgserver.StartPair(t, pgserver.PairConfig{Asynchronous: true})
	db := &pgtest.DB{Schema: schema.Default, URL: pair.URL() + "&search_path=" + schema.Default + params}
	db.Pool = db.NewPool(t, 10)
	b := &standbyBundle{testBundle: &testBundle{&inboxkit.Bundle{Adjust: withoutTimers, DB: db}}, pair: pair}
	_, err := schema.Up(t.Context(), b.Pool, b.Schema, 0)
	require.NoError(t, err)
	b.Exec(t, `CREATE TABLE effects (message_id text)`)
	pair.AwaitReplay(t)
	pair.Standby.Stop()
	return b
}

// freshInbox empties the tables, and returns an inbox that has passed its start checks.
// None of its timeouts ends a wait for the standby.
func (b *standbyBundle) freshInbox(t *testing.T, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	b.Exec(t, `DELETE FROM effects; DELETE FROM inbox_messages; DELETE FROM dead_letters; DELETE FROM processed_messages`)
	cfg.Ordering = cmp.Or(cfg.Ordering, inbox.BestEffort) // an earlier case may have recorded another
	b.Events = &recorder{}
	cfg.StatementTimeout, cfg.HandlerTimeout, cfg.Activity = time.Minute, time.Minute, inbox.ActivityOff
	in := b.Inbox(t, h, cfg)
	_, err := in.StoreAll(t.Context(), nil)
	require.NoError(t, err)
	return in
}

// requireStandby makes commits wait for the stopped standby, until the result is called or the test ends.
func (b *standbyBundle) requireStandby(t *testing.T) (giveUp func()) {
	t.Helper()
	b.pair.SetSynchronous(t, true)
	giveUp = sync.OnceFunc(func() { b.pair.SetSynchronous(t, false) })
	t.Cleanup(giveUp)
	return giveUp
}

// cancelWaits cancels every commit that waits for the standby, until done reports true.
func (b *standbyBundle) cancelWaits(t *testing.T, done func() bool) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), b.pair.Primary.LocalURL())
	require.NoError(t, err)
	defer func() { _ = conn.Close(t.Context()) }()
	testkit.AwaitWithin(t, "a result of the cancelled waits", deadline, func() bool {
		_, err := conn.Exec(t.Context(), `SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)
		return err == nil && done()
	})
}

// acceptCancelled passes a message to the inbox, and cancels every wait for the standby meanwhile.
func (b *standbyBundle) acceptCancelled(t *testing.T, accept entrance, in *inbox.Inbox, msg *handler.Message) error {
	t.Helper()
	result := make(chan error, 1)
	go func() {
		_, err := accept(in, t.Context(), msg)
		result <- err
	}()
	b.cancelWaits(t, func() bool { return len(result) > 0 })
	return <-result
}

// entrance is a method whose nil error lets its caller acknowledge the message.
type entrance func(*inbox.Inbox, context.Context, *handler.Message) (handler.Outcome, error)

var viaProcess, viaStore entrance = (*inbox.Inbox).Process, (*inbox.Inbox).Store

func viaStoreAll(in *inbox.Inbox, ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
	outcomes, err := in.StoreAll(ctx, []*handler.Message{msg})
	if err != nil {
		return 0, err
	}
	return outcomes[0], nil
}

// viaBatch adds a neighbour, so that the message shares a transaction.
func viaBatch(in *inbox.Inbox, ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
	results, _ := in.ProcessBatch(ctx, []*handler.Message{msg, message("neighbour")})
	return results[0].Outcome, results[0].Err
}

func refuse(context.Context, pgx.Tx, *handler.Message) error {
	return handler.Permanent(errors.New("no stock"))
}

// The subtests share one server and change its settings, so they run in turn. The sessions
// have turned off both the wait for the standby and the warning of a cancelled one.
func TestStandby(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupStandby(t, "&synchronous_commit=local&client_min_messages=error")
	t.Run("Duplicate", b.testDuplicate)
	t.Run("CancelledCommit", b.testCancelledCommit)
	t.Run("Source", b.testSource)
	t.Run("DuplicatesShareOneWait", b.testDuplicatesShareOneWait)
	t.Run("Shortcut", b.testShortcut)
	t.Run("StoreTx", b.testStoreTx)
	t.Run("ReadOnly", b.testReadOnly)
	t.Run("TimeoutBehindWaitingCommit", b.testTimeoutBehindWaitingCommit)
}

// A redelivery found a record that the standby lacked, and was acknowledged.
// The failover removed the record, and the message was lost.
func (b *standbyBundle) testDuplicate(t *testing.T) {
	plain, other := keyed("evt_1", "k"), &handler.Message{ID: "evt_1", Payload: []byte("other")}
	aliased := &handler.Message{ID: "evt_1", AliasID: "evt_0"}
	batches, strict := inbox.Config{Workers: 1, MaxBatch: 2}, inbox.Config{Ordering: inbox.Strict}
	preparing := inbox.Config{BadID: inbox.BadIDRequire, Prepare: func(context.Context, *handler.Message) error { return nil }}
	tests := []struct {
		name         string
		cfg          inbox.Config
		h            handler.Func
		accept       entrance
		first, again *handler.Message
		want         handler.Outcome
	}{
		{name: "Process", h: effect, accept: viaProcess, first: plain, again: plain, want: handler.Duplicate},
		{name: "Redelivered", h: effect, accept: viaProcess, first: plain, again: asRedelivery(plain), want: handler.Duplicate},
		{name: "InBatch", cfg: batches, h: effect, accept: viaBatch, first: plain, again: plain, want: handler.Duplicate},
		{name: "ViaInbox", cfg: inbox.Config{Ordering: inbox.ViaInbox}, h: effect, accept: viaProcess, first: plain, again: plain, want: handler.Duplicate},
		{name: "Store", h: effect, accept: viaStore, first: plain, again: plain, want: handler.Duplicate},
		{name: "StoreInOrder", cfg: strict, h: effect, accept: viaStore, first: plain, again: plain, want: handler.Duplicate},
		{name: "StoreAll", h: effect, accept: viaStoreAll, first: plain, again: plain, want: handler.Duplicate},
		{name: "WithAlias", h: effect, accept: viaProcess, first: aliased, again: aliased, want: handler.Duplicate},
		{name: "FormerIDBeforePrepare", cfg: preparing, h: effect, accept: viaProcess, first: cloudRecord(false), again: cloudRecord(true), want: handler.Duplicate},
		{name: "Dead", h: refuse, accept: viaProcess, first: plain, again: plain, want: handler.Duplicate},
		{name: "WithoutID", h: effect, accept: viaProcess, first: message(""), again: asRedelivery(message("")), want: handler.Duplicate},
		{name: "Mismatch", h: effect, accept: viaProcess, first: plain, again: other, want: handler.Mismatch},
		{name: "SkippedMismatch", cfg: inbox.Config{Mismatch: inbox.MismatchSkip}, h: effect, accept: viaStore, first: plain, again: other, want: handler.Mismatch},
		{name: "Shadow", cfg: inbox.Config{Shadow: true}, h: effect, accept: viaProcess, first: plain, again: plain, want: handler.Processed},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			in := b.freshInbox(t, tt.h, tt.cfg)
			_, err := tt.accept(in, t.Context(), tt.first)
			require.NoError(t, err)
			before := in.Stats()
			giveUp := b.requireStandby(t)

			err = b.acceptCancelled(t, tt.accept, in, tt.again)

			require.ErrorIs(t, err, inbox.ErrOutage)
			require.Zero(t, in.Stats().Duplicates)
			require.Equal(t, before.FailedAttempts, in.Stats().FailedAttempts)
			giveUp()
			outcome, err := tt.accept(in, t.Context(), tt.again)
			require.NoError(t, err)
			require.Equal(t, tt.want, outcome)
		})
	}
}

// An operator cancelled a COMMIT that waited for the standby, and the server only warned.
// The message was acknowledged, and the failover removed its effect.
func (b *standbyBundle) testCancelledCommit(t *testing.T) {
	var announced atomic.Int64
	withHook := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		handler.CauseFrom(ctx).AfterCommit(func() { announced.Add(1) })
		return effect(ctx, tx, msg)
	}
	setBased := handler.Batch(func(context.Context, pgx.Tx, []*handler.Message) error { return nil })
	viaSQL := sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
		_, err := tx.ExecContext(ctx, `SET LOCAL client_min_messages = error`)
		return err
	})
	later := func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.RetryAfter(time.Hour, errors.New("no stock"))
	}
	plain, batches := keyed("evt_1", "k"), inbox.Config{Workers: 1, MaxBatch: 2}
	tests := []struct {
		name   string
		cfg    inbox.Config
		h      handler.Func
		accept entrance
		msg    *handler.Message
	}{
		{name: "Process", h: withHook, accept: viaProcess, msg: plain},
		{name: "InBatch", cfg: batches, h: withHook, accept: viaBatch, msg: plain},
		{name: "BatchFunc", cfg: batches, h: setBased, accept: viaBatch, msg: plain},
		{name: "DatabaseSQL", h: viaSQL, accept: viaProcess, msg: plain},
		{name: "StoredAfterFailure", cfg: inbox.Config{Retry: retries}, h: later, accept: viaProcess, msg: plain},
		{name: "Store", h: effect, accept: viaStore, msg: plain},
		{name: "StoreInOrder", cfg: inbox.Config{Ordering: inbox.Strict}, h: effect, accept: viaStore, msg: plain},
		{name: "StoreAll", h: effect, accept: viaStoreAll, msg: plain},
		{name: "DeadLetter", h: refuse, accept: viaProcess, msg: plain},
		{name: "WithoutID", h: effect, accept: viaStore, msg: message("")},
		{name: "TooOld", h: effect, accept: viaProcess, msg: inboxkit.Old("evt_1", 20*day)},
	}
	b.purged(t, "14 days")
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			announced.Store(0)
			tt.cfg.OnDeadLetter = func(context.Context, *dlq.Letter) { announced.Add(1) }
			in := b.freshInbox(t, tt.h, tt.cfg)
			giveUp := b.requireStandby(t)

			err := b.acceptCancelled(t, tt.accept, in, tt.msg)

			require.ErrorIs(t, err, inbox.ErrOutage)
			require.Zero(t, announced.Load())
			require.Empty(t, b.Events.Kinds(inbox.Committed))
			stats := in.Stats()
			require.Zero(t, stats.Processed+stats.Stored+stats.Dead+stats.Duplicates)
			giveUp()
			outcome, err := tt.accept(in, t.Context(), asRedelivery(tt.msg))
			require.NoError(t, err)
			require.Equal(t, handler.Duplicate, outcome, "the cancelled COMMIT took effect on this server")
		})
	}
}

// A restarted consumer acknowledged the redeliveries of commits that no standby had.
// It pauses instead, and uses no attempt.
func (b *standbyBundle) testSource(t *testing.T) {
	tests := []struct {
		name                string
		recorded, nearLimit bool
	}{
		{name: "Duplicate", recorded: true},
		{name: "DuplicateNearLimit", recorded: true, nearLimit: true},
		{name: "New"},
		{name: "NewNearLimit", nearLimit: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			in, source := b.freshInbox(t, effect, inbox.Config{}), newScripted()
			if tt.recorded {
				requireOutcome(t, in, message("evt_1"), handler.Processed)
			}
			r := start(t, in, source)
			t.Cleanup(func() { require.NoError(t, <-r.Done) })
			t.Cleanup(r.Stop)
			giveUp := b.requireStandby(t)
			d := source.Delivery(message("evt_1"), nil)
			d.NearLimit = tt.nearLimit
			delivered := make(chan error, 1)

			go func() { delivered <- r.Sink.Deliver(t.Context(), d) }()
			b.cancelWaits(t, func() bool { return in.Stats().Paused || source.Answer("evt_1") != "" })

			require.NoError(t, <-delivered)
			require.Empty(t, source.Answer("evt_1"))
			giveUp()
			testkit.AwaitWithin(t, "a settled delivery and its effect", deadline, func() bool { return source.Answer("evt_1") == "settled" && b.Effects(t, "evt_1") == 1 })
			if tt.recorded {
				require.Zero(t, in.Stats().FailedAttempts)
			}
		})
	}
}

// Each duplicate must wait for the standby, and a storm of them could take the whole pool.
// They wait without a connection, behind one commit.
func (b *standbyBundle) testDuplicatesShareOneWait(t *testing.T) {
	in, msgs := b.freshInbox(t, effect, inbox.Config{}), distinctKeys(30)
	processAll(t, in, msgs...)
	giveUp := b.requireStandby(t)
	acquired := b.Pool.Stat().AcquireCount()
	results := make(chan error, len(msgs))

	for _, msg := range msgs {
		go func() {
			_, err := in.Store(t.Context(), msg)
			results <- err
		}()
	}

	require.Eventually(t, func() bool {
		stat := b.Pool.Stat()
		allHaveRead := stat.AcquireCount() > acquired+2*int64(len(msgs)) // each claims, then reads its record
		return allHaveRead && stat.AcquiredConns() == 1
	}, deadline, tick)
	b.pair.Primary.AwaitWaiting(t, 1)
	require.Empty(t, results)
	giveUp()
	for range msgs {
		require.NoError(t, <-results)
	}
}

// StoreTx found a record that the standby lacked, and wrote nothing.
// So the caller's COMMIT did not wait, and the caller acknowledged.
func (b *standbyBundle) testStoreTx(t *testing.T) {
	for _, msg := range []*handler.Message{message("evt_1"), {ID: "evt_1", AliasID: "evt_0"}} {
		t.Run(fmt.Sprintf("Alias=%t", msg.AliasID != ""), func(t *testing.T) {
			in := b.freshInbox(t, effect, inbox.Config{})
			requireOutcome(t, in, msg, handler.Processed)
			giveUp := b.requireStandby(t)
			tx, err := b.Pool.BeginTx(t.Context(), pgx.TxOptions{BeginQuery: `BEGIN; SET LOCAL synchronous_commit = on`})
			require.NoError(t, err)
			committed := make(chan error, 1)

			outcome, err := in.StoreTx(t.Context(), tx, msg)
			go func() { committed <- tx.Commit(t.Context()) }()

			require.NoError(t, err)
			require.Equal(t, handler.Duplicate, outcome)
			testkit.AwaitWithin(t, "a commit that ends or waits for the standby", deadline, func() bool { return len(committed) > 0 || b.pair.Primary.Waiting(t) > 0 })
			require.Empty(t, committed)
			giveUp()
			require.NoError(t, <-committed)
		})
	}
}

// A COMMIT that waited for the standby kept its row locks. The handlers behind it timed out, and used attempts.
func (b *standbyBundle) testTimeoutBehindWaitingCommit(t *testing.T) {
	b.Exec(t, `CREATE TABLE balances AS SELECT 0 AS amount`)
	tests := []struct {
		name, limit    string
		handlerTimeout time.Duration
	}{
		{name: "HandlerTimeout", limit: `lock_timeout = 0`, handlerTimeout: 50 * time.Millisecond},
		{name: "LockTimeout", limit: `lock_timeout = 50`, handlerTimeout: time.Minute},
		{name: "StatementTimeout", limit: `statement_timeout = 50`, handlerTimeout: time.Minute},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			book := func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
				_, err := tx.Exec(ctx, `SET LOCAL `+tt.limit+`; UPDATE balances SET amount = amount + 1`)
				return err
			}
			in := b.Inbox(t, book, inbox.Config{
				Ordering: inbox.BestEffort, HandlerTimeout: tt.handlerTimeout, StatementTimeout: time.Minute, Activity: inbox.ActivityOff,
			})
			_, err := in.StoreAll(t.Context(), nil)
			require.NoError(t, err)
			giveUp := b.requireStandby(t)
			committed, processed := make(chan error, 1), make(chan error, 1)
			go func() {
				_, err := b.Pool.Exec(t.Context(), `SET LOCAL synchronous_commit = on; UPDATE balances SET amount = 1`)
				committed <- err
			}()
			b.pair.Primary.AwaitWaiting(t, 1)

			go func() {
				_, err := in.Process(t.Context(), message(t.Name()))
				processed <- err
			}()
			b.pair.Primary.AwaitWaiting(t, 2) // the second commit is the probe's
			b.cancelWaits(t, func() bool { return len(processed) > 0 })

			require.ErrorIs(t, <-processed, inbox.ErrOutage)
			require.Zero(t, in.Stats().FailedAttempts)
			giveUp()
			<-committed // it was cancelled too
		})
	}
}

// A former primary turned read-only and kept its connections.
// Those that had refused a write went back to the pool, and refused the next one too.
func (b *standbyBundle) testReadOnly(t *testing.T) {
	tests := []struct {
		name   string
		accept entrance
		msg    *handler.Message
	}{
		{name: "Process", accept: viaProcess, msg: message("evt_1")},
		{name: "InBatch", accept: viaBatch, msg: message("evt_1")},
		{name: "Store", accept: viaStore, msg: message("evt_1")},
		{name: "StoreAll", accept: viaStoreAll, msg: message("evt_1")},
		{name: "Journal", accept: viaProcess, msg: asRedelivery(message("evt_1"))},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			pool := b.NewPool(t, 1)
			in := b.InboxOn(t, pool, "readonly"+tt.name, effect, inbox.Config{Workers: 1, MaxBatch: 2, Activity: inbox.ActivityOff})
			requireOutcome(t, in, message("evt_0"), handler.Processed)
			_, err := pool.Exec(t.Context(), `SET default_transaction_read_only = on`)
			require.NoError(t, err)

			_, err = tt.accept(in, t.Context(), tt.msg)

			require.NoError(t, err, "the next connection is writable")
			require.Zero(t, in.Stats().FailedAttempts)
		})
	}

	t.Run("Replay", func(t *testing.T) {
		in := b.freshInbox(t, refuse, inbox.Config{})
		requireOutcome(t, in, message("evt_1"), handler.Dead)
		letter, pool := b.Letters(t)[0], b.NewPool(t, 1)
		in = b.InboxOn(t, pool, "shipping", effect, inbox.Config{Activity: inbox.ActivityOff})
		requireOutcome(t, in, message("evt_0"), handler.Processed)
		_, err := pool.Exec(t.Context(), `SET default_transaction_read_only = on`)
		require.NoError(t, err)

		_, err = in.Replay(t.Context(), letter.ID)
		require.ErrorIs(t, err, inbox.ErrOutage)
		outcome, err := in.Replay(t.Context(), letter.ID)

		require.NoError(t, err, "the next connection is writable")
		require.Equal(t, handler.Processed, outcome)
	})
}

// A COMMIT was cancelled while the standby was unavailable, and then the standby was promoted.
// The message had been acknowledged, and had no effect on the new primary.
func TestFailover_CancelledCommit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupStandby(t, "")
	in, source := b.freshInbox(t, effect, inbox.Config{}), newScripted()
	r := start(t, in, source)
	t.Cleanup(func() { require.NoError(t, <-r.Done) })
	t.Cleanup(r.Stop)
	b.pair.SetSynchronous(t, true)
	require.NoError(t, r.Sink.Deliver(t.Context(), source.Delivery(message("evt_1"), nil)))

	b.cancelWaits(t, func() bool { return in.Stats().Paused || source.Answer("evt_1") != "" })
	b.pair.Failover(t)

	require.Eventually(t, func() bool { return source.Answer("evt_1") == "settled" }, deadline, tick)
	effects := pgserver.Query[int](t, b.pair.Primary, `SELECT count(*) FROM semel.effects`)
	require.Equal(t, 1, effects, "the acknowledged message has one effect on the new primary")
}

// A failover broke the connections of user code, and was over before the probe. So the messages used attempts.
func TestFailover_BeforeTheProbe(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupStandby(t, "")
	var running sync.WaitGroup
	failedOver := make(chan struct{})
	// interrupted returns user code whose first run ends with fail, after the failover.
	interrupted := func(fail func(context.Context, pgx.Tx) error) handler.Func {
		var ran atomic.Bool
		running.Add(1)
		return func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			if ran.Swap(true) {
				return nil
			}
			running.Done()
			<-failedOver
			return fail(ctx, tx)
		}
	}
	statement := func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `SELECT`)
		return err
	}
	ledger := interrupted(func(context.Context, pgx.Tx) error { return sqlstate.MarkOutage(io.ErrUnexpectedEOF) })
	tests := []struct {
		name    string
		h       handler.Func
		prepare func(context.Context, *handler.Message) error
	}{
		{name: "handler", h: interrupted(statement)},
		{name: "prepare", h: effect, prepare: func(ctx context.Context, msg *handler.Message) error { return ledger(ctx, nil, msg) }},
	}
	inboxes := make([]*inbox.Inbox, len(tests))
	for i, tt := range tests {
		cfg := inbox.Config{Prepare: tt.prepare, MaxBatch: 1, HandlerTimeout: time.Hour, StatementTimeout: time.Minute, Activity: inbox.ActivityOff}
		inboxes[i] = b.InboxOn(t, b.Pool, tt.name, tt.h, cfg)
		_, err := inboxes[i].StoreAll(t.Context(), nil)
		require.NoError(t, err)
	}
	b.pair.StartStandby(t)
	b.pair.AwaitReplay(t)
	results := make(chan error, len(tests))
	for _, in := range inboxes {
		go func() {
			_, err := in.Process(t.Context(), message("evt_1"))
			results <- err
		}()
	}
	running.Wait()

	b.pair.Failover(t)
	b.Pool.Reset() // otherwise a broken connection would fail the probe
	close(failedOver)

	for range tests {
		require.NoError(t, <-results)
	}
	for i, tt := range tests {
		require.Zero(t, inboxes[i].Stats().FailedAttempts, tt.name)
	}
}

// After a failover the poller returns its rows. If their release failed once, they waited for the end of the lease.
func TestFailover_ReleaseFails(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupStandby(t, "")
	b.Exec(t, `
		CREATE SEQUENCE releases;
		CREATE FUNCTION fail_once() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			IF nextval('releases') = 1 THEN RAISE 'the release fails'; END IF;
			RETURN NEW;
		END $$;
		CREATE TRIGGER fail_once BEFORE UPDATE ON inbox_messages FOR EACH ROW
			WHEN (OLD.lease_owner IS NOT NULL AND NEW.lease_owner IS NULL) EXECUTE FUNCTION fail_once()`)
	h := &inboxkit.Blocking{Release: make(chan struct{})}
	in := b.freshInbox(t, h.Handle, inbox.Config{Lease: time.Hour, MaxBatch: 1})
	_, err := in.Store(t.Context(), message("evt_1"))
	require.NoError(t, err)
	runWith(t, in)
	require.Eventually(t, func() bool { return h.Running.Load() > 0 }, deadline, tick)
	b.pair.StartStandby(t)
	b.pair.AwaitReplay(t)

	b.pair.Failover(t)
	close(h.Release)

	b.pair.Primary.Await(t, `SELECT count(*) = 1 FROM semel.effects`)
	require.Greater(t, pgserver.Query[int](t, b.pair.Primary, `SELECT last_value FROM semel.releases`), 1, "a release has failed")
}
