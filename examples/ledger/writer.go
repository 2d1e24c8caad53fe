package main

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// connections is the number of concurrent booking transactions.
const connections = 4

// writerConfig configures the writer process.
type writerConfig struct {
	example.Services

	Rate, Batch, Relays int
	For                 time.Duration
}

// write books the postings and prints its stats.
func write(ctx context.Context, c writerConfig) error {
	pool, err := c.Pool(ctx, connections+2)
	if err != nil {
		return err
	}
	defer pool.Close()
	if err := c.awaitRelays(ctx, pool); err != nil {
		return err
	}
	notifier := outbox.NewNotifier(pool, c.Schema)
	w := &writer{
		ledger: &ledger{pool: pool, events: outbox.NewWriter(c.Schema), wake: notifier.Wake},
		pace:   newPace(c.Rate, c.For, c.Batch),
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return w.work(ctx) })
	g.Go(func() error { return notifier.Run(ctx) })
	g.Go(func() error { return printStats(ctx, os.Stdout, w.stats) })
	return g.Wait()
}

// leasesSQL counts the live relays that own shards, and those of the 256 shards that have no such owner.
const leasesSQL = `
	SELECT count(DISTINCT l.owner), 256 - coalesce(sum(l.hi - l.lo + 1), 0)
	FROM semel.relay_leases AS l JOIN semel.relays AS r ON r.id = l.owner
	WHERE l.expires_at > clock_timestamp() AND r.alive_until > clock_timestamp()`

// awaitRelays waits until the relays share all shards. This keeps startup out
// of the measurement.
func (c writerConfig) awaitRelays(ctx context.Context, pool *pgxpool.Pool) error {
	for {
		var owners, unowned int
		if err := pool.QueryRow(ctx, schema.Qualify(leasesSQL, c.Schema)).Scan(&owners, &unowned); err != nil {
			return err
		}
		if owners == c.Relays && unowned == 0 {
			return nil
		}
		if err := example.Wait(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
}

// writer books postings as they arrive.
type writer struct {
	ledger *ledger
	pace   *pace

	// orders holds the last order number.
	orders                 atomic.Int64
	postings, transactions atomic.Int64
	// busy and took are in nanoseconds. took is 0 until the writer finishes.
	busy, took atomic.Int64
}

// work books postings until the schedule ends.
func (w *writer) work(ctx context.Context) error {
	batches := make(chan int)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		w.pace.dispatch(ctx, batches)
		return nil
	})
	for range connections {
		g.Go(func() error { return w.book(ctx, batches) })
	}
	err := g.Wait()
	w.took.Store(int64(time.Since(w.pace.began)))
	return err
}

// book books one batch after the other on one connection.
func (w *writer) book(ctx context.Context, batches <-chan int) error {
	gen := generator{orders: &w.orders}
	for n := range batches {
		began := time.Now()
		postings := gen.next(n)
		if err := w.ledger.book(ctx, postings); err != nil {
			return err
		}
		gen.committed(postings)
		w.busy.Add(int64(time.Since(began)))
		w.transactions.Add(1)
		w.postings.Add(int64(n))
	}
	return nil
}

func (w *writer) stats() childStats {
	took := time.Duration(w.took.Load()) // read first: if it is set, the counts are final
	n := childStats{Began: w.pace.began, Done: took > 0, Took: took}
	if !n.Done {
		n.Took = time.Since(w.pace.began)
	}
	n.Postings, n.Transactions, n.Waiting = w.postings.Load(), w.transactions.Load(), w.pace.waiting()
	n.Busy = time.Duration(w.busy.Load()) / connections
	return n
}
