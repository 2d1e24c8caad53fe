package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/bench/internal/network"
	"github.com/semel-go/semel/handler"
)

// consumerID identifies the baseline's consumer.
const consumerID = 1

// inline compares Process with the equivalent handwritten transaction.
func (b *bench) inline(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	return b.againstBaseline(ctx, db, db.pool, workers)
}

// remoteWorkers is less than workers, so that round trips limit the rate and
// the disk does not.
const remoteWorkers = 8

// remote is like inline, with a delay added to each round trip.
func (b *bench) remote(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, remoteWorkers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	return db.remotely(ctx, remoteWorkers, func(pool *pgxpool.Pool) (result, error) { return b.againstBaseline(ctx, db, pool, remoteWorkers) })
}

// remotely calls measure with a pool for n workers, which adds a delay to each round trip.
func (db *database) remotely(ctx context.Context, n int, measure func(*pgxpool.Pool) (result, error)) (result, error) {
	defer network.SpareProcessors(n)()
	pool, err := newPool(ctx, db.schema, n, network.Dial)
	if err != nil {
		return result{}, err
	}
	defer pool.Close()
	r, err := measure(pool)
	r.details = append(r.details, fmt.Sprintf("%s added to each round trip", network.TripDelay))
	return r, err
}

func (b *bench) againstBaseline(ctx context.Context, db *database, pool *pgxpool.Pool, n int) (result, error) {
	in, err := db.inbox(pool, "bench", work)
	if err != nil {
		return result{}, err
	}
	baseline := &handwritten.Consumer{Pool: pool, ID: consumerID, Work: work}
	return b.sameNewMessages(ctx, n, expect(handler.Processed, in.Process), expectNew(baseline))
}

// duplicate compares the rates at which duplicates are detected. Each worker
// repeats its own handled messages, so no id is in progress twice.
func (b *bench) duplicate(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	in, err := db.inbox(db.pool, "bench", work)
	if err != nil {
		return result{}, err
	}
	baseline := &handwritten.Consumer{Pool: db.pool, ID: consumerID, Work: work}

	const each = 500
	settled := newMessages(workers * each)
	for _, handle := range activeSides(b, expect(handler.Processed, in.Process), expectNew(baseline)) {
		if _, err := handleAll(ctx, workers, settled, handle); err != nil {
			return result{}, err
		}
	}
	again := func(worker int) func() *handler.Message {
		own, i := settled[worker*each:(worker+1)*each], 0
		return func() *handler.Message {
			i++
			return own[i%each]
		}
	}
	return b.sameLoad(ctx, workers, again, expect(handler.Duplicate, in.Process), expectDuplicate(baseline))
}

// sameLoad compares two handlers under the same load. A short warm-up opens the
// connections and prepares the statements.
func (b *bench) sameLoad(ctx context.Context, n int, next func(int) func() *handler.Message, semel, baseline handleFunc) (result, error) {
	loaded := func(name string, handle handleFunc) side {
		return side{name, func(ctx context.Context) (float64, error) { return rate(ctx, n, b.round, next, handle) }}
	}
	for _, handle := range activeSides(b, semel, baseline) {
		if _, err := rate(ctx, n, min(b.round, time.Second), next, handle); err != nil {
			return result{}, fmt.Errorf("warm up: %w", err)
		}
	}
	r, err := b.pairs(ctx, loaded("semel", semel), loaded("handwritten", baseline))
	r.details = append(r.details, fmt.Sprintf("%d workers", n))
	return r, err
}

// sameNewMessages is [bench.sameLoad] with new messages.
func (b *bench) sameNewMessages(ctx context.Context, n int, semel, baseline handleFunc) (result, error) {
	r, err := b.sameLoad(ctx, n, b.fresh, semel, baseline)
	r.details = append(r.details, fmt.Sprintf("%d bytes", b.payload))
	return r, err
}

var (
	errNotFresh = errors.New("handwritten: a new message was reported as a duplicate")
	errFresh    = errors.New("handwritten: a duplicate was handled again")
)

func expectNew(c *handwritten.Consumer) handleFunc {
	return func(ctx context.Context, msg *handler.Message) error {
		fresh, err := c.Handle(ctx, msg)
		if err == nil && !fresh {
			err = errNotFresh
		}
		return err
	}
}

func expectDuplicate(c *handwritten.Consumer) handleFunc {
	return func(ctx context.Context, msg *handler.Message) error {
		fresh, err := c.Handle(ctx, msg)
		if err == nil && fresh {
			err = errFresh
		}
		return err
	}
}
