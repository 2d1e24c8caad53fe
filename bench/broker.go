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
	// client returns the name of the plain client, for the output.
	client() string

	// fill makes all messages available to the next reader.
	fill(ctx context.Context) error

	// move consumes and acknowledges n messages with the plain client, then
	// disconnects.
	move(ctx context.Context, n int) error

	// source returns a new reader for Run.
	source() handler.Source
}

// parts compares Run with its two parts, each measured alone: the plain client
// and the handwritten consumer. The parts share the same cores, so their times
// add up.
// Both sides handle up to size messages per transaction.
func (b *bench) parts(ctx context.Context, db *database, k broker, msgs []*handler.Message, size int) (result, error) {
	var moved, worked []float64
	parts := side{"parts", func(ctx context.Context) (float64, error) {
		if err := k.fill(ctx); err != nil {
			return 0, err
		}
		move, err := timed(len(msgs), func() error { return k.move(ctx, len(msgs)) })
		if err != nil {
			return 0, fmt.Errorf("move with %s: %w", k.client(), err)
		}
		work, err := db.baselineRate(ctx, db.nextConsumer(len(msgs)), size, msgs)
		if err != nil {
			return 0, fmt.Errorf("handwritten consumer: %w", err)
		}
		moved, worked = append(moved, move), append(worked, work)
		return sequentialRate(move, work), nil
	}}
	whole := &runs{db: db, broker: k, handler: work, size: size, messages: len(msgs)}
	r, err := b.pairs(ctx, db.checked(side{"Run", whole.measure}), db.checked(parts))
	if err != nil {
		return result{}, err
	}
	r.details = append(r.details,
		fmt.Sprintf("[%s alone %.0f/s, handwritten alone %.0f/s]", k.client(), median(moved), median(worked)),
		fmt.Sprintf("%d messages of %d bytes, %d workers", len(msgs), payloadBytes, workers))
	if size > 1 {
		r.details = append(r.details, batchDetails(whole.inboxes...))
	}
	return r, nil
}

// baselineRate handles msgs with the handwritten consumer for the batch size.
func (db *database) baselineRate(ctx context.Context, consumer int32, size int, msgs []*handler.Message) (float64, error) {
	if size == 1 {
		return handleAll(ctx, workers, msgs, expectNew(&handwritten.Consumer{Pool: db.pool, ID: consumer, Work: work}))
	}
	baseline := &handwritten.BatchConsumer{Pool: db.pool, ID: consumer, Work: workOnEach}
	return handleInBatches(ctx, size, msgs, baseline.Handle)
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
		in, err := r.db.roundInbox(r.db.nextConsumer(r.messages), r.size, r.handler, countdown(r.messages, cancel))
		if err != nil {
			return err
		}
		r.inboxes = append(r.inboxes, in)
		if err := in.Run(ctx, r.broker.source()); err != nil {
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
func (db *database) roundInbox(consumer int32, size int, h handler.Func, observer inbox.Observer) (*inbox.Inbox, error) {
	cfg := inbox.Config{Schema: db.schema, Observer: observer, Logger: silent()}
	if err := setMaxBatch(&cfg, size); err != nil {
		return nil, err
	}
	return inbox.New(db.pool, fmt.Sprintf("bench %d", consumer), h, cfg)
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
