package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/testkit/services"
)

// stepTimeout bounds a single operation.
const stepTimeout = 2 * time.Minute

// runner holds the state of one soak run.
type runner struct {
	cfg    config
	stderr io.Writer
	pool   *pgxpool.Pool

	// sql serves the statements that need no schema.
	sql sqlfiles.Set

	streams []*stream
	child   *process
	began   time.Time
	samples []sample

	// Owned by the goroutine that runs disturb.
	disturbed int
	visitors  []int64 // duplicates counted by each temporary group member

	mu sync.Mutex // guards lines of progress on stderr
}

// soak sets up, runs and checks one soak.
func soak(ctx context.Context, cfg config, stderr io.Writer) (res result, err error) {
	pool, err := pgxpool.New(ctx, os.Getenv(services.PostgresVariable))
	if err != nil {
		return res, fmt.Errorf("connect to the database that %s names: it is not a connection string", services.PostgresVariable)
	}
	defer pool.Close()
	r := &runner{cfg: cfg, stderr: stderr, pool: pool, sql: sqlfiles.Load(queryFiles, "")}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
		defer cancel()
		for _, s := range r.streams {
			err = errors.Join(err, s.remove(ctx))
		}
	}()
	id := strings.ToLower(rand.Text()[:8])
	for _, broker := range []string{onKafka, onRabbitMQ} {
		s, err := newStream(ctx, pool, target{broker, "soak_" + id + "_" + broker}, cfg.poisonIn())
		r.streams = append(r.streams, s)
		if err != nil {
			return res, err
		}
	}
	r.child, _, err = launch(ctx, setup{Streams: r.targets(onKafka, onRabbitMQ), Mutant: cfg.mutant}, stderr)
	if err != nil {
		return res, err
	}
	defer r.child.kill()

	if err := r.load(ctx); err != nil {
		return res, err
	}
	if err := r.awaitIdle(ctx); err != nil {
		return res, err
	}
	last, err := r.child.finish(ctx)
	if err != nil {
		return res, err
	}
	r.printLogCounts(last.Log)
	return r.conclude(ctx, last)
}

// load sends, disturbs and samples for the configured time. On a busy machine
// it continues until there are enough samples for a trend.
func (r *runner) load(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	timed, stop := context.WithCancel(ctx)
	defer stop()
	enough := make(chan struct{})

	r.began = time.Now()
	r.logf("%s", sampleHeader)
	var all sync.WaitGroup
	run := func(do func(context.Context) error) {
		all.Go(func() {
			if err := do(timed); err != nil {
				fail(err)
			}
		})
	}
	for _, s := range r.streams {
		run(func(ctx context.Context) error { return s.produce(ctx, r.cfg.rate) })
	}
	run(r.disturb)
	run(func(ctx context.Context) error { return r.collectSamples(ctx, enough) })
	all.Go(func() {
		defer stop()
		pause(ctx, r.cfg.length)
		select {
		case <-enough:
		case <-ctx.Done():
		}
	})
	all.Wait()
	return context.Cause(ctx)
}

// collectSamples takes samples until ctx ends. It closes enough after minSamples.
func (r *runner) collectSamples(ctx context.Context, enough chan<- struct{}) error {
	tick := time.NewTicker(r.cfg.sampleEvery())
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		s, err := r.measure(context.WithoutCancel(ctx))
		if err != nil {
			return err
		}
		r.samples = append(r.samples, s)
		if len(r.samples) == minSamples {
			close(enough)
		}
		r.logf("%s", s)
	}
}

// awaitIdle waits until all messages are settled and the brokers are empty, or
// until progress stalls.
func (r *runner) awaitIdle(ctx context.Context) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	advanced, best := time.Now(), int64(math.MinInt64)
	for idle := 0; idle < 2; { // look twice, because a message can be between the broker and the child
		reported, err := r.child.do(ctx, measure)
		if err != nil {
			return err
		}
		open, now := reported.Pending > 0, -int64(reported.Pending)
		for _, s := range r.streams {
			settled, lag, err := s.progress(ctx)
			if err != nil {
				return err
			}
			open = open || lag > 0 || settled < s.distinct.Load()
			now += settled - lag
		}
		idle++
		if open {
			idle = 0
		}
		if now > best { // messages that are fetched and returned again and again are no progress
			advanced, best = time.Now(), now
		}
		if silent := r.cfg.stallTimeout(); time.Since(advanced) > silent {
			r.logf("no progress for %s: counting the current results", silent)
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// conclude computes the result after the last consumer has exited.
func (r *runner) conclude(ctx context.Context, last report) (result, error) {
	res := result{length: r.cfg.length, disturbances: r.disturbed}
	for _, s := range r.streams {
		waiting, err := s.broker.Waiting(ctx)
		if err != nil {
			return res, err
		}
		t, err := s.count(ctx)
		if err != nil {
			return res, err
		}
		t.waiting = waiting
		t.duplicates = int(last.Duplicates[s.target.Broker])
		if s.target.Broker == onKafka {
			for _, n := range r.visitors {
				t.duplicates += int(n)
			}
		}
		res.tallies, res.brokers = append(res.tallies, t), append(res.brokers, s.target.Broker)
	}
	for i := range resourceCount {
		res.trends = append(res.trends, newTrend(i, r.samples))
	}
	return res, nil
}

// targets returns the targets of the streams on these brokers.
func (r *runner) targets(brokers ...string) (targets []target) {
	for _, s := range r.streams {
		if slices.Contains(brokers, s.target.Broker) {
			targets = append(targets, s.target)
		}
	}
	return targets
}

// applications are the names of the child's sessions.
func (r *runner) applications() (names []string) {
	for _, s := range r.streams {
		names = append(names, s.target.Name)
	}
	return names
}

func (r *runner) logf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.stderr, format+"\n", args...)
}

func (r *runner) printLogCounts(counts map[string]int) {
	for _, text := range slices.Sorted(maps.Keys(counts)) {
		r.logf("%8d times in its log: %s", counts[text], text)
	}
}
