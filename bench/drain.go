package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
)

// drainTimeout is how long a drain may make no progress.
const drainTimeout = time.Minute

// The unpublished events of each side, for [database.checkNone].
const (
	pendingOutbox   = `outbox WHERE published_at IS NULL`
	pendingOutgoing = `outgoing WHERE published_at IS NULL`
)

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
		relays.awaitEvents()
		undo, err := before(ctx)
		if err != nil {
			return 0, err
		}
		defer undo()
		relays.resume()
		return l.drain(relays.run, relays.sent, pendingOutbox)
	}
}

// drainedByBaseline returns a side whose handwritten relays discard the backlog.
func (l *backlog) drainedByBaseline(batch int) func(context.Context) (float64, error) {
	discard := func(context.Context, []*handler.Message) error { return nil }
	return l.drainedThrough(batch, slices.Repeat([]handwritten.PublishFunc{discard}, instances))
}

// drainedThrough returns a side that publishes the backlog with one handwritten relay for each client.
func (l *backlog) drainedThrough(batch int, clients []handwritten.PublishFunc) func(context.Context) (float64, error) {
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
		for _, publish := range clients {
			relay := &handwritten.Relay{Pool: l.db.pool, Batch: batch, Publish: publish}
			group.Go(func() error { return handwritten.Poll(run, relay.Next, &sent) })
		}
		return l.drain(run, sent.Load, pendingOutgoing)
	}
}

// drain returns the rate of running relays, once they have marked the whole backlog.
func (l *backlog) drain(ctx context.Context, sent func() int64, pending string) (float64, error) {
	rate, err := steady(ctx, l.n, sent)
	if err != nil {
		return 0, err
	}
	if err := awaitCount(ctx, int64(l.n), sent); err != nil {
		return 0, err
	}
	return rate, l.db.checkNone(ctx, pending)
}

// awaitCount waits until done returns at least n.
func awaitCount(ctx context.Context, n int64, done func() int64) error {
	moved, last := time.Now(), int64(0)
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for {
		switch count := done(); {
		case count >= n:
			return nil
		case count != last:
			moved, last = time.Now(), count
		case time.Since(moved) > drainTimeout:
			return fmt.Errorf("%d of %d messages were finished, then none for %s", count, n, drainTimeout)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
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
