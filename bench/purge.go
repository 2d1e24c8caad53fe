package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/internal/tables/outboxpurge"
)

// purgeWriters compares the latency of writers during a purge with their
// latency while that purge is paused.
func (b *bench) purgeWriters(ctx context.Context) (result, error) {
	db, err := newDatabase(ctx, manyWriters)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	if err := db.writeMany(ctx, b.pending, "now() - interval '1 day'"); err != nil {
		return result{}, err
	}
	write := db.writeEvent()
	if _, err := rate(ctx, manyWriters, min(b.round, time.Second), fresh, write); err != nil {
		return result{}, fmt.Errorf("warm up: %w", err)
	}

	p := db.startPurge(ctx)
	defer p.end()
	var goal int64
	during := side{"purging", func(context.Context) (float64, error) {
		goal += int64(b.pending / b.rounds)
		if err := p.resume(goal); err != nil {
			return 0, err
		}
		var w stopwatch
		if _, err := rateWhile(p.run, manyWriters, func() bool { return p.deleted.Load() < goal }, fresh, w.timing(write)); err != nil {
			return 0, err
		}
		return w.p99()
	}}
	paused := side{"paused", func(context.Context) (float64, error) {
		return p99Of(p.run, manyWriters, b.round, write)
	}}
	r, err := b.compare(ctx, ratio("%.2f ms"), during, paused)
	r.details = append(r.details,
		fmt.Sprintf("p99 of a transaction that writes an event, %d writers at full speed, %d events purged", manyWriters, p.deleted.Load()))
	return r, err
}

// pausedPurge is a purge of all published events that pauses at each goal.
type pausedPurge struct {
	run     context.Context //nolint:containedctx // cancelled when the purge fails
	group   *errgroup.Group
	stop    context.CancelFunc
	goals   chan int64
	deleted atomic.Int64
}

func (db *database) startPurge(ctx context.Context) *pausedPurge {
	ctx, stop := context.WithCancel(ctx)
	p := &pausedPurge{stop: stop, goals: make(chan int64)}
	p.group, p.run = errgroup.WithContext(ctx)
	p.group.Go(func() error {
		goal := p.next()
		_, err := outboxpurge.New(db.schema).Purge(p.run, db.pool, time.Hour, outboxpurge.Config{Progress: func(deleted int64, _ float64) {
			p.deleted.Store(deleted)
			if deleted >= goal {
				goal = p.next()
			}
		}})
		if err == nil {
			err = fmt.Errorf("the purge ended early, after %d events", p.deleted.Load())
		}
		return err
	})
	return p
}

// next waits for the next goal, a total number of deleted events.
func (p *pausedPurge) next() int64 {
	select {
	case goal := <-p.goals:
		return goal
	case <-p.run.Done():
		return 0
	}
}

// resume lets the purge continue until it has deleted goal events in total. The
// purge sleeps between batches, so resume waits for the first deletion.
func (p *pausedPurge) resume(goal int64) error {
	before := p.deleted.Load()
	select {
	case p.goals <- goal:
	case <-p.run.Done():
		return context.Cause(p.run)
	}
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for p.deleted.Load() == before {
		select {
		case <-p.run.Done():
			return context.Cause(p.run)
		case <-tick.C:
		}
	}
	return nil
}

// end cancels the purge and waits for it.
func (p *pausedPurge) end() {
	p.stop()
	_ = p.group.Wait() // a failure has already cancelled p.run
}
