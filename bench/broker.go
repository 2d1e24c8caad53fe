package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// broker is a topic or queue that delivers the same messages in every round.
type broker interface {
	// fill makes all messages available to the next reader.
	fill(ctx context.Context) error

	// consume is a handwritten consumer of n messages. Its workers each have their own keys, and
	// pass up to size messages to handle. It acknowledges them afterwards.
	consume(ctx context.Context, n, size int, handle batchFunc) error

	// source returns a new reader for Run.
	source() handler.Source
}

// openBroker returns a broker with msgs, for batches of up to size messages.
type openBroker func(ctx context.Context, msgs []*handler.Message, size int) (k broker, drop func(), err error)

// onBroker returns a benchmark that has a database and a broker.
func onBroker(open openBroker, size int, measure func(*bench, context.Context, *database, broker) (result, error)) func(*bench, context.Context) (result, error) {
	return func(b *bench, ctx context.Context) (result, error) {
		db, err := newDatabase(ctx, workers)
		if err != nil {
			return result{}, err
		}
		defer db.drop()
		k, drop, err := open(ctx, b.newMessages(b.messages), size)
		if err != nil {
			return result{}, err
		}
		defer drop()
		r, err := measure(b, ctx, db, k)
		r.details = append(r.details, fmt.Sprintf("%d messages of %d bytes, %d workers", b.messages, b.payload, workers))
		return r, err
	}
}

// batchesFrom compares Run with a handwritten consumer, both with batches.
func (b *bench) batchesFrom(ctx context.Context, db *database, k broker) (result, error) {
	theirs := side{"handwritten", func(ctx context.Context) (float64, error) {
		if err := k.fill(ctx); err != nil {
			return 0, err
		}
		baseline := &handwritten.BatchConsumer{Pool: db.pool, ID: db.nextConsumer(b.messages), Work: workOnEach}
		return timed(b.messages, func() error { return k.consume(ctx, b.messages, maxBatch, baseline.Handle) })
	}}
	ours := &runs{db: db, broker: k, handler: work, size: maxBatch, messages: b.messages}
	r, err := b.pairs(ctx, db.checked(side{"Run", ours.measure}), db.checked(theirs))
	r.details = append(r.details, batchDetails(ours.inboxes...))
	return r, err
}

// runs is the side that measures Run on a broker, with batches of up to size messages.
type runs struct {
	db             *database
	broker         broker
	handler        handler.Func
	size, messages int

	// inboxes holds the inbox of each round, for the details.
	inboxes []*inbox.Inbox
}

// measure runs a new inbox until all messages are settled and acknowledged.
func (r *runs) measure(ctx context.Context) (float64, error) {
	if err := r.broker.fill(ctx); err != nil {
		return 0, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return timed(r.messages, func() error {
		src := r.broker.source()
		in, err := r.db.roundInbox(r.db.nextConsumer(r.messages), orderingOf(src), r.size, r.handler, countdown(r.messages, cancel))
		if err != nil {
			return err
		}
		r.inboxes = append(r.inboxes, in)
		if err := in.Run(ctx, src); err != nil {
			return err
		}
		if got := in.Stats().Processed; got < int64(r.messages) {
			return fmt.Errorf("run ended after %d of %d messages: %w", got, r.messages, context.Cause(ctx))
		}
		return nil
	})
}

// nextConsumer returns an unused consumer number, and expects n more effects.
// Each round needs its own consumer, because the ids repeat.
func (db *database) nextConsumer(n int) int32 {
	db.expected.Add(int64(n))
	return db.consumers.Add(1)
}

// roundInbox returns the inbox of a numbered consumer, with batches of up to size messages.
func (db *database) roundInbox(consumer int32, ordering inbox.Ordering, size int, h handler.Func, observer inbox.Observer) (*inbox.Inbox, error) {
	cfg := inbox.Config{Schema: db.schema, Ordering: ordering, Observer: observer, MaxBatch: size, Logger: silent()}
	return inbox.New(db.pool, fmt.Sprintf("bench %d", consumer), h, cfg)
}

// orderingOf returns the ordering that a service gives src by default.
func orderingOf(src handler.Source) inbox.Ordering {
	if ordered, ok := src.(handler.OrderedSource); ok && ordered.KeepsOrder() == nil {
		return inbox.Strict
	}
	return 0
}

// countdown is an observer that calls done when n messages are settled.
func countdown(n int, done func()) inbox.Observer {
	var settled atomic.Int64
	return inbox.ObserverFunc(func(_ context.Context, e inbox.Event) {
		if e.Kind == inbox.Settled && settled.Add(1) == int64(n) {
			done()
		}
	})
}

// timed returns n divided by the duration of f, in seconds.
func timed(n int, f func() error) (float64, error) {
	began := time.Now()
	if err := f(); err != nil {
		return 0, err
	}
	return float64(n) / time.Since(began).Seconds(), nil
}
