package inbox_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// One replica had the partition, and another took the replays and stored messages.
// Both read a balance and wrote the sum, so one update replaced the other.
func TestSerial_ReplayUnderTrafficLosesNoUpdate(t *testing.T) {
	t.Parallel()

	const each = 20
	b, msgs := setup(t), inboxkit.DistinctKeys(4*each)
	b.Exec(t, `CREATE TABLE balance AS SELECT 0 AS cents`)
	deposit := func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		var cents int
		if err := tx.QueryRow(ctx, `SELECT cents FROM balance, pg_sleep(0.002)`).Scan(&cents); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, `UPDATE balance SET cents = $1`, cents+1)
		return err
	}
	inboxkit.ProcessAll(t, b.Inbox(t, inboxkit.FailPermanently, serialConfig(1)), msgs[:each]...)
	active, standby := b.Inbox(t, deposit, serialConfig(1)), b.InboxOn(t, b.NewPool(t, 4), "shipping", deposit, serialConfig(1))
	queue := memory.NewQueue("deposits")
	inboxkit.Runs(t, active, memory.NewSource(queue))
	inboxkit.Works(t, standby)

	for i, letter := range b.Letters(t) {
		next := msgs[each+3*i:]
		require.NoError(t, errors.Join(queue.Publish(t.Context(), next[:2])...))
		_, err := standby.Store(t.Context(), next[2])
		require.NoError(t, err)
		inboxkit.RequireReplayed(t, standby, letter.ID, handler.Processed)
	}

	testkit.AwaitCount(t, "deposits", 4*each, func() int64 { return active.Stats().Processed + standby.Stats().Processed })
	require.Equal(t, 4*each, b.Count(t, `SELECT cents FROM balance`))
}

// The old loops of two partitions ran at the same time. The lock must not halve that rate, or change the handler's settings.
func TestSerial_DeliveriesOfTwoProcessesOverlap(t *testing.T) {
	t.Parallel()

	b, blocking := setup(t), &inboxkit.Blocking{Release: make(chan struct{})}
	var processes errgroup.Group
	var timeouts [2]string
	for i := range timeouts {
		pool := b.PoolWith(t, map[string]string{"lock_timeout": "7min"})
		in := b.InboxOn(t, pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			return errors.Join(tx.QueryRow(ctx, `SHOW lock_timeout`).Scan(&timeouts[i]), blocking.Handle(ctx, tx, msg))
		}, serialConfig(1))
		processes.Go(func() error {
			_, err := in.Process(t.Context(), inboxkit.Fresh())
			return err
		})
	}

	testkit.AwaitCount(t, "running handlers", 2, func() int { return int(blocking.Running.Load()) })
	close(blocking.Release)

	require.NoError(t, processes.Wait())
	require.Equal(t, [2]string{"7min", "7min"}, timeouts)
	require.Empty(t, b.Letters(t))
}

// Another process holds the lock beyond this one's time limit. The message uses no attempt, and the log names the holder.
func TestSerial_WaitsBeyondTheLocksTimeout(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	var log testkit.Log
	b, blocking := setup(t), &inboxkit.Blocking{Release: make(chan struct{})}
	patient, hasty := serialConfig(1), serialConfig(1)
	patient.HandlerTimeout = time.Hour
	hasty.HandlerTimeout, hasty.WatchdogGrace, hasty.Logger = 2*time.Second, time.Millisecond, log.Logger(slog.LevelError)
	holder, waiter := b.Inbox(t, blocking.Handle, patient), b.InboxOn(t, b.NewPool(t, 4), "shipping", effect, hasty)
	_, err := holder.Store(t.Context(), message("stored"))
	require.NoError(t, err)
	inboxkit.Works(t, holder)
	testkit.Await(t, "the stored message", func() bool { return blocking.Running.Load() == 1 })
	source, sink := startSerial(t, waiter)

	require.NoError(t, sink.Deliver(t.Context(), source.Delivery(message("delivered"), nil)))

	testkit.Await(t, "the holder's name", func() bool { return len(log.Lines("blocked by a lock that another database session holds", "pid")) > 0 })
	require.Zero(t, b.Effects(t, "delivered"))
	close(blocking.Release)
	testkit.Await(t, "the delivery", func() bool { return b.Effects(t, "delivered") == 1 })
	b.RequireNothingSpent(t, waiter)
}
