package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
)

// drainTimeout is how long a drain may make no progress.
const drainTimeout = time.Minute

// relayed returns a side that publishes the backlog with Semel's relays.
func (l *backlog) relayed(batch int, publishers []handler.Publisher) func(context.Context) (float64, error) {
	return l.relayedAfter(batch, publishers, func(context.Context) (func(), error) { return func() {}, nil })
}

// relayedAfter is like relayed, but calls before once the table is filled, and
// undo at the end of the round.
func (l *backlog) relayedAfter(batch int, publishers []handler.Publisher, before func(context.Context) (undo func(), err error)) func(context.Context) (float64, error) {
	return func(ctx context.Context) (rate float64, err error) {
		if err := l.db.exec(ctx, `TRUNCATE outbox`); err != nil {
			return 0, err
		}
		relays, err := l.db.startRelays(ctx, l.db.pool, batch, publishers)
		if err != nil {
			return 0, err
		}
		defer func() { err = errors.Join(err, relays.end()) }()
		if err := l.fillOutbox(ctx); err != nil {
			return 0, err
		}
		undo, err := before(ctx)
		if err != nil {
			return 0, err
		}
		defer undo()
		relays.resume()
		return steady(relays.run, l.n, relays.sent)
	}
}

// drainedByBaseline returns a side that publishes the backlog with handwritten
// relays.
func (l *backlog) drainedByBaseline(batch int) func(context.Context) (float64, error) {
	return func(ctx context.Context) (rate float64, err error) {
		if err := l.fillBaseline(ctx); err != nil {
			return 0, err
		}
		ctx, stop := context.WithCancel(ctx)
		group, run := errgroup.WithContext(ctx)
		defer func() {
			stop()
			err = errors.Join(err, group.Wait())
		}()
		var sent atomic.Int64
		baseline := &handwritten.Relay{Pool: l.db.pool, Batch: batch, Publisher: null{}}
		for range instances {
			group.Go(func() error {
				for {
					n, err := baseline.Next(run)
					switch {
					case ctx.Err() != nil: // stopped
						return nil
					case err != nil:
						return err
					case n == 0:
						return nil
					}
					sent.Add(int64(n))
				}
			})
		}
		return steady(run, l.n, sent.Load)
	}
}

// steady returns the rate at which a backlog of n shrinks between 10% and 90%
// of progress. This excludes the startup, and the end, when some workers are
// idle.
func steady(ctx context.Context, n int, done func() int64) (float64, error) {
	from, to := int64(n/10), int64(n-n/10)
	var began, moved time.Time
	first, last := int64(0), int64(-1)
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for {
		now, count := time.Now(), done()
		if count != last {
			moved, last = now, count
		}
		switch {
		case began.IsZero() && count >= from:
			began, first = now, count
		case count < to && now.Sub(moved) > drainTimeout:
			return 0, fmt.Errorf("%d of %d events were published, then none for %s", count, n, drainTimeout)
		}
		if count >= to {
			if count == first {
				return 0, fmt.Errorf("%d events are too few to measure a rate: raise -events or -messages", n)
			}
			return float64(count-first) / now.Sub(began).Seconds(), nil
		}
		select {
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		case <-tick.C:
		}
	}
}
