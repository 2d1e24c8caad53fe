package citus_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/memory"
)

const (
	kills   = 10
	writers = 4

	// betweenKills is the number of orders, and of effects, after which the load counts as full again.
	betweenKills = 300
)

// Writers place orders on the workers, each with an event. A relay and a consumer turn each event
// into an effect on a worker. Meanwhile the coordinator is killed again and again.
func TestCoordinatorCrashes(t *testing.T) {
	crash := variable(t, "CITUS_CRASH")
	b := setup(t)
	b.applySetup(t)
	queue := memory.NewQueue("orders")
	in := b.inbox(t, b.pool, "shipping", effect, inbox.Config{Workers: 8, OutageMaxDelay: 200 * time.Millisecond})
	background(t, func(ctx context.Context) error { return in.Run(ctx, memory.NewSource(queue)) })
	background(t, b.relay(t, queue).Run)
	var placed atomic.Int64
	var stops []func()
	for range writers {
		stops = append(stops, background(t, func(ctx context.Context) error { return b.placeOrders(ctx, &placed) }))
	}

	for range kills {
		orders, effects := placed.Load()+betweenKills, in.Stats().Processed+betweenKills
		testkit.Await(t, "full load", func() bool { return placed.Load() >= orders && in.Stats().Processed >= effects })
		b.crashCoordinator(t, crash)
	}
	for _, stop := range stops {
		stop()
	}
	b.awaitQuiet(t, queue)

	const perID = `SELECT count(*) FROM (
		SELECT sum(o) AS orders, sum(e) AS effects
		FROM (SELECT id, 1 AS o, 0 AS e FROM orders UNION ALL SELECT id, 0, 1 FROM effects) AS both_tables
		GROUP BY id
	) AS ids WHERE `
	result := fmt.Sprintf("lost=%d doubled=%d ghosts=%d dead=%d",
		b.count(t, perID+`effects = 0`), b.count(t, perID+`effects > 1`), b.count(t, perID+`orders = 0`),
		b.count(t, `SELECT count(*) FROM semel.dead_letters`))
	fmt.Printf("CITUS kills=%d orders=%d %s\n", kills, b.count(t, `SELECT count(*) FROM orders`), result)
	require.Equal(t, "lost=0 doubled=0 ghosts=0 dead=0", result)
}

// placeOrders writes without a pause until ctx ends. It repeats no order after an error.
func (b *testBundle) placeOrders(ctx context.Context, placed *atomic.Int64) error {
	events := outbox.NewWriter(b.schema)
	for ctx.Err() == nil {
		work, id := context.WithoutCancel(ctx), outbox.NewID()
		err := pgx.BeginFunc(work, b.pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(work, `INSERT INTO orders VALUES ($1)`, id); err != nil {
				return err
			}
			return events.Write(work, tx, outbox.Event{ID: id, AggregateType: "order", AggregateID: rand.Text(), Type: "Placed"})
		})
		if err != nil {
			time.Sleep(50 * time.Millisecond) // spares the starting coordinator
			continue
		}
		placed.Add(1)
	}
	return nil
}

// crashCoordinator runs the command, and waits for a coordinator that has started since.
// An unlogged table proves the crash, because only the recovery after one empties it.
func (b *testBundle) crashCoordinator(t *testing.T, command string) {
	t.Helper()
	testkit.Await(t, "a mark", func() bool { // the pool may still hold broken connections
		_, err := b.pool.Exec(t.Context(), `CREATE UNLOGGED TABLE IF NOT EXISTS alive (); INSERT INTO alive DEFAULT VALUES`)
		return err == nil
	})
	require.NoError(t, exec.CommandContext(t.Context(), "sh", "-c", command).Run(), "run CITUS_CRASH")
	testkit.Await(t, "a coordinator that has recovered from a crash", func() (recovered bool) {
		return b.pool.QueryRow(t.Context(), `SELECT NOT EXISTS (SELECT FROM alive)`).Scan(&recovered) == nil && recovered
	})
}

// awaitQuiet waits until all events have been handled, and no worker holds a prepared transaction.
func (b *testBundle) awaitQuiet(t *testing.T, queue *memory.Queue) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	awaitZero := func(what, sql string) {
		require.NoError(t, testkit.Poll(ctx, what, func() bool {
			var n int
			return b.pool.QueryRow(ctx, sql).Scan(&n) == nil && n == 0
		}))
	}
	awaitZero("published events", `SELECT count(*) FROM `+b.schema+`.outbox WHERE published_at IS NULL`)
	require.NoError(t, queue.Wait(ctx))
	awaitZero("an empty inbox", `SELECT count(*) FROM `+b.schema+`.inbox_messages`)
	awaitZero("recovered transactions", `SELECT recover_prepared_transactions() + sum(result::int)
		FROM run_command_on_workers('SELECT count(*) FROM pg_prepared_xacts')`)
}
