package replication_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
)

// Two relays that never poll share the events of the log. Each computes the shards
// as the database does.
//
// Both relays stop cleanly, and a third one starts. No event is repeated,
// and no slot remains.
func TestEngine(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")
	first, second := b.following(t, neverPolls()), b.relay(t, neverPolls())
	b.await(t, `SELECT count(DISTINCT owner) = 2 AND bool_and(owner IS NOT NULL) FROM semel.relay_leases`)
	b.requireFollows(t, second)
	for n := range 40 {
		aggregate := fmt.Sprint(strings.Repeat("é世", n), n)
		require.Equal(t, query[int16](t, b, `SELECT semel.shard('order', $1)`, aggregate), commitlog.Shard([]byte("order"), []byte(aggregate)))
		b.publish(t, aggregate)
	}
	require.Equal(t, 2, query[int](t, b, `SELECT count(*) FROM pg_replication_slots WHERE temporary AND starts_with(slot_name, $1)`, commitlog.Publication("semel")))
	require.True(t, query[bool](t, b, `SELECT pubinsert AND NOT (pubupdate OR pubdelete OR pubtruncate) FROM pg_publication`))

	first.stop()
	second.stop()

	require.False(t, first.Stats().FollowsLog)
	b.await(t, `SELECT count(*) = 0 FROM pg_replication_slots`)
	b.following(t, neverPolls())
	b.requirePublishedOnce(t)
}

// Events are committed while no slot exists, so the next slot begins after
// them. The relay publishes them from the table before it follows the log.
func TestEngine_EventsBeforeTheSlot(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")
	b.exec(t, insertMany, 2000)

	b.following(t, neverPolls())
	b.publish(t, "1")

	distinct, _ := b.broker.counts()
	require.Greater(t, distinct, 2000, "PROMISE BROKEN: the log has overtaken the table")
	b.requirePublishedOnce(t)
}

// One statement writes 1,000 events, and the relay is killed after half of
// them. The next relay publishes the rest.
func TestEngine_KilledWithinATransaction(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")
	first := b.following(t, shortLease())
	left, killed := 500, make(chan struct{})
	kill := sync.OnceFunc(func() { first.kill(); close(killed) })
	b.broker.answerWith(func(*handler.Message) error {
		left--
		if left >= 0 {
			return nil
		}
		kill()
		return handler.Unavailable(errRefused)
	})
	b.exec(t, insertMany, 1000)
	<-killed
	first.stop()

	b.broker.answerWith(nil)
	b.relay(t, shortLease())

	require.Greater(t, b.requirePublished(t), 1000)
}

// The slot's position passes the first event of a long transaction, and the
// relay is killed. The next relay publishes the whole transaction in order.
func TestEngine_KilledDuringALongTransaction(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")
	first := b.following(t, shortLease())
	long := b.begin(t)
	require.NoError(t, outbox.Write(t.Context(), long, order("long")))
	b.publish(t, "short")
	b.awaitConfirmed(t)
	first.kill()
	require.NoError(t, outbox.Write(t.Context(), long, order("long")))

	second := b.relay(t, shortLease())
	b.publish(t, "short") // by polling, because the slot waits for the transaction
	second.awaitLog(t, "relay is waiting for open transactions")
	require.NoError(t, long.Commit(t.Context()))
	b.requireFollows(t, second)
	b.publish(t, "long")

	b.requirePublished(t)
}

// A timer warns of a slot that waits. It read a variable that the session then changed, which -race reports.
func TestEngine_SlowSlot(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")
	long := b.begin(t)
	require.NoError(t, outbox.Write(t.Context(), long, order("long")))
	cfg := shortLease()
	cfg.Engine = heldWarnings{slog.DiscardHandler, t.Context().Done()}
	r := b.relay(t, cfg)
	b.await(t, `SELECT EXISTS (SELECT FROM pg_locks WHERE locktype = 'transactionid' AND waitstart < now() - $1::interval)`, 2*cfg.StatementTimeout)

	require.NoError(t, long.Commit(t.Context()))

	b.requireFollows(t, r)
	b.requirePublished(t)
}

// heldWarnings is an engine whose warnings block until the test ends. The race detector misses
// a goroutine that has long ended, or that a real log's lock has ordered.
type heldWarnings struct {
	slog.Handler
	until <-chan struct{}
}

func (e heldWarnings) Follow(ctx context.Context, source commitlog.Source) {
	source.Logger = slog.New(e)
	replication.Engine{}.Follow(ctx, source)
}

func (e heldWarnings) Enabled(_ context.Context, level slog.Level) bool {
	if level == slog.LevelWarn {
		<-e.until
	}
	return false
}

// awaitConfirmed waits until the slot has confirmed the current end of the log.
func (b *testBundle) awaitConfirmed(t *testing.T) {
	t.Helper()
	end := query[string](t, b, `SELECT pg_current_wal_flush_lsn()::text`)
	b.await(t, `SELECT confirmed_flush_lsn >= $1::text::pg_lsn FROM pg_replication_slots`, end)
}

// The broker refuses one event and confirms later ones. The event retains no
// WAL, and is published before its successors after an operator's retry.
func TestEngine_FailedEvent(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")
	cfg := neverPolls()
	cfg.Poll = time.Second // the log does not show a retry
	relay := b.following(t, cfg)
	b.broker.answerWith(func(msg *handler.Message) error {
		if string(msg.Key) == "bad" {
			return handler.Permanent(errRefused)
		}
		return nil
	})
	failed := b.write(t, "bad")
	b.await(t, `SELECT quarantined_at IS NOT NULL FROM semel.outbox WHERE id = $1`, failed)
	b.broker.answerWith(nil)
	b.write(t, "bad")
	b.requireFollows(t, relay)
	b.awaitConfirmed(t)

	_, err := outboxstore.New("").Retry(t.Context(), b.pool, failed)
	require.NoError(t, err)
	b.await(t, `SELECT published_at IS NOT NULL FROM semel.outbox WHERE id = $1`, failed)
	b.publish(t, "bad")

	b.requirePublishedOnce(t)
}

// A commit is in the log, but its session hangs before it becomes visible. The relay publishes
// other events meanwhile, and this one when it is visible, before its successor.
func TestEngine_InvisibleCommit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "synchronous_commit = local")
	relay := b.following(t, neverPolls())
	b.setStandbys(t, "absent") // The wait for it holds the session at the right place.
	tx, e := b.begin(t), order("waiting")
	_, err := tx.Exec(t.Context(), `SET LOCAL synchronous_commit = on`)
	require.NoError(t, err)
	require.NoError(t, outbox.Write(t.Context(), tx, e))
	session := int(tx.Conn().PgConn().PID())
	committed := make(chan error, 1)
	go func() { committed <- tx.Commit(context.WithoutCancel(t.Context())) }()
	release := sync.OnceValue(func() error {
		_ = syscall.Kill(session, syscall.SIGCONT)
		b.setStandbys(t, "")
		return <-committed
	})
	t.Cleanup(func() { _ = release() })
	b.await(t, `SELECT count(*) = 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)
	require.NoError(t, syscall.Kill(session, syscall.SIGSTOP))
	b.setStandbys(t, "")
	for range 60 { // long enough for the reader to leave the log
		b.publish(t, "other")
	}
	require.Zero(t, b.broker.position(e.ID), "PROMISE BROKEN: published before the commit")

	require.NoError(t, release())
	b.publish(t, "waiting")

	require.Positive(t, b.broker.position(e.ID), "PROMISE BROKEN: reordered")
	b.requireFollows(t, relay)
	b.requirePublishedOnce(t)
}

// The WAL sender hangs. The relay polls until the log has caught up.
func TestEngine_Lag(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")
	relay := b.following(t, neverPolls())
	sender := query[int](t, b, `SELECT active_pid FROM pg_replication_slots`)
	require.NoError(t, syscall.Kill(sender, syscall.SIGSTOP))
	resume := sync.OnceFunc(func() { _ = syscall.Kill(sender, syscall.SIGCONT) })
	t.Cleanup(resume)

	for range 3 {
		b.publish(t, "1")
	}
	require.False(t, relay.Stats().FollowsLog)
	resume()

	b.requireFollows(t, relay)
	require.Equal(t, sender, query[int](t, b, `SELECT active_pid FROM pg_replication_slots`), "the slot stays")
	b.requirePublishedOnce(t)
}

// The log has inserts whose rows were changed before the commit. As with polling,
// the table decides.
func TestEngine_RowsChangedBeforeTheCommit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")
	b.following(t, neverPolls())
	require.NoError(t, pgx.BeginFunc(t.Context(), b.pool, func(tx pgx.Tx) error {
		require.NoError(t, outbox.Write(t.Context(), tx, order("deleted"), order("discarded"), order("kept")))
		_, err := tx.Exec(t.Context(), `
			DELETE FROM semel.outbox WHERE aggregateid = 'deleted';
			UPDATE semel.outbox SET discarded_at = now() WHERE aggregateid = 'discarded'`)
		return err
	}))

	b.requirePublishedOnce(t)
}

// An operator makes a published event pending again, which the log does not show.
func TestEngine_RepublishedManually(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, "")
	cfg := neverPolls()
	cfg.Poll = 10 * tick
	b.following(t, cfg)
	events := b.requirePublished(t)

	b.exec(t, `UPDATE semel.outbox SET published_at = NULL`)

	b.requirePublished(t)
	_, copies := b.broker.counts()
	require.Equal(t, 2*events, copies)
}

// Other tables and databases are busy, and the outbox is idle. The slot releases the WAL.
func TestEngine_IdleBesideBusyTables(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t, "")
	b.following(t, neverPolls())
	other, err := pgx.Connect(t.Context(), strings.Replace(b.url, "/postgres?", "/template1?", 1))
	require.NoError(t, err)
	t.Cleanup(func() { _ = other.Close(context.Background()) })
	const fill = `DROP TABLE IF EXISTS busy; CREATE TABLE busy AS SELECT repeat('x', 1000) FROM generate_series(1, 20000)`

	for round := range 4 {
		if round%2 == 0 {
			b.exec(t, fill)
		} else {
			_, err := other.Exec(t.Context(), fill)
			require.NoError(t, err)
		}
		testkit.AwaitEvery(t, "a slot that releases its WAL", deadline, 10*tick, func() bool {
			b.exec(t, `CHECKPOINT`) // logs a point from which decoding can restart
			return query[bool](t, b, `SELECT pg_current_wal_lsn() - restart_lsn < 1e6 FROM pg_replication_slots`)
		})
	}
}
