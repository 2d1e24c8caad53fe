package main

import (
	"context"
	"fmt"
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/repair"
)

// insertFinished writes $1 handled messages of 1,000 customers. Each has four rows: a record, a call, an event and its activity.
const insertFinished = `
	WITH m AS MATERIALIZED (
		SELECT 'evt_' || n AS name, gen_random_uuid() AS id, 'cus_' || n % 1000 AS customer,
			convert_to(json_build_object('customer', 'cus_' || n % 1000, 'note', repeat('x', $2))::text, 'UTF8') AS body
		FROM generate_series(0, $1 - 1) AS n
	), records AS (
		INSERT INTO processed_messages (consumer_id, message_id, message_text, outcome) SELECT consumer_id('bench'), id, name, 1 FROM m
	), calls AS (
		INSERT INTO calls (consumer_id, message_id, message_text, step, state, idempotency_key, result) SELECT consumer_id('bench'), id, name, 'charge', 2, id, body FROM m
	), activity AS (
		INSERT INTO activity_messages (at, consumer_id, message_id, message_text, outcome, key) SELECT now(), consumer_id('bench'), id, name, 'processed', customer::bytea FROM m
	)
	INSERT INTO outbox (id, aggregatetype, aggregateid, type, causation_id, payload, published_at) SELECT id, 'customer', customer, 'charged', name, body, now() FROM m`

// erase measures the erasure of one customer, while a consumer handles messages at full speed.
func (b *bench) erase(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	messages := b.rows / 4
	if _, err := db.pool.Exec(ctx, insertFinished, messages, payloadBytes); err != nil {
		return result{}, fmt.Errorf("store finished rows: %w", err)
	}
	if err := db.exec(ctx, `VACUUM ANALYZE processed_messages, calls, activity_messages, outbox`); err != nil {
		return result{}, err
	}
	in, err := db.inbox(db.pool, "bench", work)
	if err != nil {
		return result{}, err
	}

	var done atomic.Bool
	var perSecond float64
	var latency stopwatch
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() (err error) {
		perSecond, err = rateWhile(ctx, 2, func() bool { return !done.Load() }, fresh, latency.timing(expect(handler.Processed, in.Process)))
		return err
	})
	var r result
	group.Go(func() (err error) {
		defer done.Store(true)
		r, err = db.eraseCustomer(ctx, int64(4*((messages+999)/1000)))
		return err
	})
	if err := group.Wait(); err != nil {
		return result{}, err
	}
	p99, err := latency.p99()
	r.details = append(r.details, fmt.Sprintf("among %d finished rows; 2 workers handled %.0f messages/s meanwhile, p99 %.1f ms", 4*messages, perSecond, p99))
	return r, err
}

// eraseCustomer returns the seconds of an erasure that must blank so many rows.
func (db *database) eraseCustomer(ctx context.Context, want int64) (result, error) {
	heap, peak := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}, uint64(0)
	runtime.GC() // otherwise the first sample is that of an earlier benchmark
	began := time.Now()
	erased, err := repair.NewStore(db.schema).Erase(ctx, db.pool, repair.Erasure{
		Keys: []string{"cus_0"}, Texts: []string{"ann@example.com"}, Apply: true,
		Progress: func(string, int64) {
			metrics.Read(heap)
			peak = max(peak, heap[0].Value.Uint64())
		},
	})
	if err != nil {
		return result{}, err
	}
	var blanked int64
	for _, rows := range erased.Blanked {
		blanked += rows.Count
	}
	if blanked != want || !erased.Complete {
		return result{}, fmt.Errorf("the erasure blanked %d of %d rows", blanked, want)
	}
	return result{value: time.Since(began).Seconds(), digits: 1, details: []string{
		fmt.Sprintf("live heap at most %.1f MB; %d rows blanked", float64(peak)/1e6, blanked),
	}}, nil
}
