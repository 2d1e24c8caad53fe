// Command child is the consumer that a chaos campaign kills. It runs inbox.Run.
// An Observer and a wrapped source provide the crash points.
package main

import (
	"context"
	"math/rand/v2"
	"os"
	"time"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/suites/chaos/wire"
)

func main() {
	trap := newTrap(os.Stdout)
	wire.Main(trap.arm, func(ctx context.Context, setup wire.Setup) error { return run(ctx, setup, trap) })
}

func run(ctx context.Context, setup wire.Setup, trap *trap) error {
	pool, err := setup.Connect(wire.PoolConfig{MaxConns: 6, SearchPath: true})
	if err != nil {
		return err
	}
	defer pool.Close()
	h := work(trap)
	if setup.Backlogs {
		h = limited(h)
	}
	in, err := inbox.New(pool, setup.Consumer, h, config(setup, trap))
	if err != nil {
		return err
	}
	trap.shortcuts = testhook.Of(in).Shortcuts
	if rand.IntN(2) == 0 { // a child may be killed before it has met enough duplicates
		testhook.Of(in).ExpectDuplicates()
	}
	src, err := source(setup)
	if err != nil {
		return err
	}
	return in.Run(ctx, tap(src, trap))
}

// config uses short delays, so that messages go through many states in one
// round.
func config(setup wire.Setup, trap *trap) inbox.Config {
	config := inbox.Config{
		Schema:        setup.Schema,
		Ordering:      inbox.BestEffort,
		DrainTimeout:  10 * time.Second,
		QuickAttempts: 2,
		QuickDelay:    5 * time.Millisecond,
		QuickMaxDelay: 50 * time.Millisecond,
		Retry:         inbox.Retry{Attempts: 10_000, Delay: 5 * time.Millisecond, MaxDelay: 100 * time.Millisecond},
		RetryOf:       retryOf,
		Lease:         time.Second,
		WorkAhead:     setup.WorkAhead,
		MaxBatch:      setup.MaxBatch,
		Observer:      inbox.ObserverFunc(trap.observe),
	}
	if setup.Backlogs {
		config.Observer = inbox.Observers(inbox.ObserverFunc(trap.observeBacklogs), config.Observer)
	}
	if setup.Strict {
		config.Ordering = inbox.Strict
	}
	return config
}
