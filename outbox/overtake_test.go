package outbox_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// An event commits after the relay has passed its seq, and its
// successor follows immediately. The successor must not be published first.
func TestRelay_LateCommitKeepsOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := &recorder{ordered: true}
	cfg := quick()
	cfg.Poll = time.Millisecond
	b.relay(t, p, cfg)
	const rounds = 20
	for i := range rounds {
		late := b.begin(t)
		require.NoError(t, outbox.Lock(t.Context(), late, "order", "late"))
		require.NoError(t, b.writer.Write(t.Context(), late, order("late", int64(2*i+1))))
		b.write(t, order("other", int64(i+1)))
		b.awaitPublished(t, 3*i+1)

		require.NoError(t, late.Commit(t.Context()))
		b.write(t, order("late", int64(2*i+2)))
		b.awaitPublished(t, 3*i+3)
	}

	requireOrder(t, p.messages(), 3*rounds)
}

// An unused sequence reports 1 as its last value. A relay that treats this
// value as assigned misses the first event and publishes its successor first.
func TestRelay_FirstEventCommitsLate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := &recorder{ordered: true}
	var hasRead atomic.Bool
	pool := b.hookedPool(t, beforeRead(func(int64) { hasRead.Store(true) }))
	b.relayOn(t, pool, p, quick())
	require.Eventually(t, hasRead.Load, deadline, time.Millisecond)

	late := b.begin(t)
	require.NoError(t, b.writer.Write(t.Context(), late, order("late", 1)))
	b.write(t, order("other", 1))
	b.awaitPublished(t, 1)
	require.NoError(t, b.writer.Write(t.Context(), late, order("late", 2)))
	require.NoError(t, late.Commit(t.Context()))
	b.awaitPublished(t, 3)

	requireOrder(t, p.messages(), 3)
}

// A transaction writes two events of an aggregate, one on each side of the
// reader's position. It commits during a read.
func TestRelay_CommitDuringARead(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := &recorder{ordered: true}
	var commit atomic.Pointer[func()]
	pool := b.hookedPool(t, beforeRead(func(int64) {
		if do := commit.Swap(nil); do != nil {
			(*do)()
		}
	}))
	b.relayOn(t, pool, p, quick())
	const rounds = 10
	for i := range rounds {
		tx := b.begin(t)
		require.NoError(t, b.writer.Write(t.Context(), tx, order("late", int64(2*i+1))))
		b.write(t, order("other", int64(2*i+1)))
		b.awaitPublished(t, 4*i+1)
		require.NoError(t, b.writer.Write(t.Context(), tx, order("late", int64(2*i+2))))
		b.write(t, order("other", int64(2*i+2)))
		committed := make(chan error, 1)
		do := func() { committed <- tx.Commit(t.Context()) }
		commit.Store(&do)
		require.NoError(t, <-committed)
		b.awaitPublished(t, 4*i+4)
	}

	requireOrder(t, p.messages(), 4*rounds)
}

// A transaction commits after the reader has passed its event, and before the
// horizon is refreshed.
func TestRelay_CommitBehindARead(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := &recorder{ordered: true}
	var commit atomic.Pointer[func()]
	pool := b.hookedPool(t, afterRead(func(int64) {
		if do := commit.Swap(nil); do != nil {
			(*do)()
		}
	}))
	b.relayOn(t, pool, p, quick())
	const rounds = 10
	for i := range rounds {
		long := b.begin(t) // forces a horizon refresh
		require.NoError(t, b.writer.Write(t.Context(), long, order("long", int64(i+1))))
		b.write(t, order("other", int64(3*i+1)))
		b.awaitPublished(t, 6*i+1)
		tx := b.begin(t)
		require.NoError(t, b.writer.Write(t.Context(), tx, order("late", int64(2*i+1))))
		committed := make(chan error, 1)
		do := func() { committed <- tx.Commit(t.Context()) }
		commit.Store(&do)
		b.write(t, order("other", int64(3*i+2)))
		require.NoError(t, <-committed)
		b.write(t, order("late", int64(2*i+2)), order("other", int64(3*i+3)))
		b.awaitPublished(t, 6*i+5)
		require.NoError(t, long.Commit(t.Context()))
		b.awaitPublished(t, 6*i+6)
	}

	requireOrder(t, p.messages(), 6*rounds)
}

// The server's clock is set back between two events of an aggregate. Their
// order still follows seq.
func TestRelay_ClockSetBack(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var events []outbox.Event
	for v := range int64(5) {
		events = append(events, order("1", v+1), order("2", v+1))
	}
	b.write(t, events...)
	b.exec(t, `UPDATE semel.outbox SET created_at = created_at - make_interval(hours => version::int)`)
	p := &recorder{ordered: true}
	b.relay(t, p, quick())

	b.awaitPublished(t, len(events))
	requireOrder(t, p.messages(), len(events))
}

// An event hits a partial outage while its successors are already queued. They
// must not overtake it when the aggregate resumes.
func TestRelay_OutageOfAPartKeepsOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	const batch = 10
	var first atomic.Bool
	first.Store(true)
	p := &recorder{ordered: true, answer: func(ctx context.Context, msg *handler.Message) error {
		switch {
		case string(msg.Key) == "far" && first.CompareAndSwap(true, false):
			delay(ctx, 300*time.Millisecond) // until all is read
			return handler.Unavailable(errNo)
		case string(msg.Key) == "slow":
			delay(ctx, 700*time.Millisecond) // until the aggregate is unblocked
		}
		return nil
	}}
	events := []outbox.Event{order("far", 1)} // the first batch
	for i := range batch - 1 {
		events = append(events, order(fmt.Sprint("a", i), 1))
	}
	events = append(events, order("slow", 1)) // the second
	for i := range batch - 1 {
		events = append(events, order(fmt.Sprint("b", i), 1))
	}
	events = append(events, order("far", 2)) // the third
	b.write(t, events...)
	cfg := quick()
	cfg.Batch, cfg.AttemptTimeout = batch, 5*time.Second
	b.relay(t, p, cfg)

	b.awaitPublished(t, len(events))
	requireOrder(t, p.messages(), len(events))
}

// A retried event hits a partial outage. Its aggregate stays blocked.
func TestRelay_RetryDuringPartialOutage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var attempts atomic.Int64
	p := &recorder{ordered: true}
	p.answer = func(ctx context.Context, msg *handler.Message) error {
		if string(msg.Key) != "bad" || msg.Version != 1 {
			delay(ctx, time.Millisecond) // so that others are in its batch
			return nil
		}
		switch n := attempts.Add(1); {
		case n == 1:
			return errNo
		case n < 4:
			return handler.Unavailable(errNo)
		default:
			return nil
		}
	}
	events := []outbox.Event{order("bad", 1), order("bad", 2)}
	const others = 600
	for v := range int64(others) { // keeps confirmations arriving
		events = append(events, order("good", v+1))
	}
	b.write(t, events...)
	b.relay(t, p, quick())

	b.awaitPublished(t, others+2)
	require.Equal(t, []int64{1, 2}, b.sentOf(p, "bad"))
}

// delay simulates latency.
func delay(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// sentOf returns the confirmed versions of an aggregate, in order.
func (b *testBundle) sentOf(p *recorder, aggregate string) (versions []int64) {
	for _, m := range p.messages() {
		if string(m.Key) == aggregate {
			versions = append(versions, m.Version)
		}
	}
	return versions
}

// With Continue, the queued successors of a quarantined event are published in
// order.
func TestRelay_ContinueKeepsOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := &recorder{ordered: true, answer: func(ctx context.Context, msg *handler.Message) error {
		switch {
		case string(msg.Key) == "bad" && msg.Version == 1:
			delay(ctx, 300*time.Millisecond) // until all is read
			return handler.Permanent(errNo)
		case string(msg.Key) == "slow":
			delay(ctx, 300*time.Millisecond) // until the failure is recorded
		}
		return nil
	}}
	b.write(t, order("bad", 1), order("a", 1), // batches of two
		order("bad", 2), order("slow", 1),
		order("b", 1), order("slow", 2),
		order("bad", 3), order("c", 1))
	cfg := quick()
	cfg.Batch, cfg.Quarantine, cfg.AttemptTimeout = 2, outbox.Continue, 5*time.Second
	b.relay(t, p, cfg)

	b.awaitPublished(t, 7)
	require.Equal(t, []int64{2, 3}, b.sentOf(p, "bad"))
}

// An aggregate has two blocking events, after a manual edit or a policy change.
// When the first is published, the second still blocks the third.
func TestRelay_TwoHeldEvents(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := &recorder{ordered: true}
	b.write(t, order("1", 1), order("1", 2), order("1", 3))
	b.exec(t, `UPDATE semel.outbox SET next_attempt_at = clock_timestamp() + interval '1 s' WHERE version = 1`)
	b.exec(t, `UPDATE semel.outbox SET quarantined_at = clock_timestamp() WHERE version = 2`)
	b.relay(t, p, quick())
	b.awaitStates(t, "1", "published quarantined pending")

	b.write(t, order("2", 1))
	b.awaitStates(t, "2", "published")
	require.Equal(t, []int64{1}, b.sentOf(p, "1"))
	b.exec(t, `UPDATE semel.outbox SET discarded_at = clock_timestamp() WHERE version = 2`)
	b.awaitStates(t, "1", "published discarded published")
}

// A failure arrives after another relay has taken the shard. It must not be
// recorded, because the new owner would not know of the block.
func TestRelay_LateFailureIsNotNoted(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.write(t, order("1", 1))
	person := b.begin(t)
	take := func() {
		_, err := person.Exec(t.Context(), schema.Qualify(`UPDATE semel.relay_leases
			SET owner = '00000000-0000-7000-8000-000000000001', epoch = epoch + 1, expires_at = clock_timestamp() + interval '1 h'`, b.Schema))
		require.NoError(t, err)
	}
	taken := sync.OnceFunc(take)
	relay := b.relay(t, &recorder{ordered: true, answer: func(context.Context, *handler.Message) error {
		taken()
		return errNo
	}}, quick())
	testkit.Await(t, "a failure that waits for the lease", func() bool {
		return query[bool](t, b, `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE '%first_failed_at%' AND query LIKE '%' || $1 || '%')`, b.Schema)
	})

	require.NoError(t, person.Commit(t.Context()))

	require.Eventually(t, func() bool { return relay.Stats().Stale > 0 }, deadline, tick)
	require.Zero(t, query[int](t, b, `SELECT attempts FROM semel.outbox`))
	require.Equal(t, "pending", b.states(t, "1"))
}

// On a slow database, the relay still reaches the events after a long blocked
// backlog.
func TestRelay_LongBacklogOnASlowDatabase(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.exec(t, `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, quarantined_at)
		SELECT gen_random_uuid(), 'order', 'bad', 'OrderPaid', CASE WHEN n = 1 THEN clock_timestamp() END FROM generate_series(1, 20000) AS n`)
	b.write(t, order("good", 1))
	pool := b.hookedPool(t, beforeRead(func(int64) { delay(t.Context(), 130*time.Millisecond) }))

	b.relayOn(t, pool, &recorder{ordered: true}, quick())

	b.awaitStates(t, "good", "published")
}
