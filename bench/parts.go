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
	var inboxes []*inbox.Inbox
	var moved, worked []float64
	// The consumer changes in each round, because the ids repeat.
	var consumer int
	parts := side{"parts", func(ctx context.Context) (float64, error) {
		if err := k.fill(ctx); err != nil {
			return 0, err
		}
		move, err := timed(len(msgs), func() error { return k.move(ctx, len(msgs)) })
		if err != nil {
			return 0, fmt.Errorf("move with %s: %w", k.client(), err)
		}
		consumer++
		db.expected.Add(int64(len(msgs)))
		work, err := db.baselineRate(ctx, int32(consumer), size, msgs)
		if err != nil {
			return 0, fmt.Errorf("handwritten consumer: %w", err)
		}
		moved, worked = append(moved, move), append(worked, work)
		return sequentialRate(move, work), nil
	}}
	whole := side{"Run", func(ctx context.Context) (float64, error) {
		if err := k.fill(ctx); err != nil {
			return 0, err
		}
		consumer++
		db.expected.Add(int64(len(msgs)))
		return timed(len(msgs), func() error {
			in, err := runAll(ctx, db, consumer, size, work, k.source(), len(msgs))
			inboxes = append(inboxes, in)
			return err
		})
	}}
	r, err := b.pairs(ctx, db.checked(whole), db.checked(parts))
	if err != nil {
		return result{}, err
	}
	r.details = append(r.details,
		fmt.Sprintf("[%s alone %.0f/s, handwritten alone %.0f/s]", k.client(), median(moved), median(worked)),
		fmt.Sprintf("%d messages of %d bytes, %d workers", len(msgs), payloadBytes, workers))
	if size > 1 {
		r.details = append(r.details, batchDetails(inboxes...))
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

// runAll runs a new inbox until n messages of src are settled and acknowledged.
func runAll(ctx context.Context, db *database, consumer, size int, h handler.Func, src handler.Source, n int) (*inbox.Inbox, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	in, err := db.roundInbox(consumer, size, h, countdown(n, cancel))
	if err != nil {
		return nil, err
	}
	if err := in.Run(ctx, src); err != nil {
		return nil, err
	}
	if got := in.Stats().Processed; got < int64(n) {
		return nil, fmt.Errorf("run ended after %d of %d messages: %w", got, n, context.Cause(ctx))
	}
	return in, nil
}

// roundInbox returns the inbox of a numbered consumer, with batches of up to size messages.
func (db *database) roundInbox(consumer, size int, h handler.Func, observer inbox.Observer) (*inbox.Inbox, error) {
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
