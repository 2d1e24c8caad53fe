package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

const (
	// instances is the number of relays that share an outbox, on both sides.
	instances = 4

	// relayConns is the number of connections that these relays need.
	relayConns = 4 * instances

	// balanceTimeout is how long the relays may take to divide the shards.
	balanceTimeout = time.Minute

	// findTimeout is longer than the pause between the polls of an idle relay.
	findTimeout = 3 * time.Second
)

// relayGroup is a set of relays that share an outbox. They publish between the
// calls of resume and end.
type relayGroup struct {
	relays  []*outbox.Relay
	paused  []*pausedPublisher
	run     context.Context //nolint:containedctx // cancelled when a relay fails
	group   *errgroup.Group
	stop    context.CancelFunc
	resumed chan struct{}
	once    sync.Once
}

// relayEngine selects how relays find their events.
type relayEngine struct {
	name      string
	configure func(*outbox.RelayConfig)
	ready     func(*outbox.Relay) bool
	// fromLog counts the events that a relay found in the log. It is nil for polling.
	fromLog func(*outbox.Relay) int64
}

func pollingEngine() relayEngine {
	return relayEngine{name: "polling", configure: func(*outbox.RelayConfig) {}, ready: func(*outbox.Relay) bool { return true }}
}

// startRelays starts a paused relay for each publisher. It returns when the
// shards are evenly divided, so that rebalancing is not measured.
func (db *database) startRelays(ctx context.Context, pool *pgxpool.Pool, batch int, publishers []handler.Publisher) (*relayGroup, error) {
	ctx, stop := context.WithCancel(ctx)
	group, run := errgroup.WithContext(ctx)
	g := &relayGroup{run: run, group: group, stop: stop, resumed: make(chan struct{})}
	for i, p := range publishers {
		cfg := outbox.RelayConfig{
			Schema: db.schema, Name: fmt.Sprintf("bench %d", i+1), Batch: batch,
			Window:         confirmWindow / len(publishers),
			AttemptTimeout: 5 * time.Minute, // the pause can be long
			Lease:          10 * time.Minute,
			Logger:         silent(),
		}
		db.engine.configure(&cfg)
		g.paused = append(g.paused, newPausedPublisher(p, g.resumed))
		r, err := outbox.NewRelay(pool, g.paused[i], cfg)
		if err != nil {
			return nil, errors.Join(err, g.end())
		}
		g.relays = append(g.relays, r)
		group.Go(func() error { return r.Run(run) })
	}
	if err := g.awaitBalance(db); err != nil {
		return nil, errors.Join(err, g.end())
	}
	return g, nil
}

// awaitBalance waits until all shards are owned and evenly divided, and the engine is ready.
func (g *relayGroup) awaitBalance(db *database) error {
	const owners = `
		SELECT count(*) FILTER (WHERE owner IS NOT NULL) = $1 AND sum(leases) FILTER (WHERE owner IS NULL) IS NULL AND max(leases) - min(leases) <= 1
		FROM (SELECT owner, count(*) AS leases FROM relay_leases GROUP BY owner) AS o`
	ctx, cancel := context.WithTimeoutCause(g.run, balanceTimeout, errors.New("the relays did not divide the shards, or get their slots, in time"))
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		var shared bool
		err := db.pool.QueryRow(ctx, owners, len(g.relays)).Scan(&shared)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil:
			return fmt.Errorf("read the shard owners: %w", err)
		case shared && !slices.ContainsFunc(g.relays, func(r *outbox.Relay) bool { return !db.engine.ready(r) }):
			return nil
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}

// awaitEvents waits until each relay has found events. An idle relay polls rarely, so it could
// otherwise sleep through much of a short round. A tiny backlog may have no event for some relay.
func (g *relayGroup) awaitEvents() {
	isIdle := func(p *pausedPublisher) bool { return !p.called.Load() }
	for began := time.Now(); time.Since(began) < findTimeout && slices.ContainsFunc(g.paused, isIdle); {
		time.Sleep(10 * time.Millisecond)
	}
}

// resume lets the relays publish.
func (g *relayGroup) resume() { g.once.Do(func() { close(g.resumed) }) }

// sent returns the number of events that are published and marked.
func (g *relayGroup) sent() int64 {
	var sent int64
	for _, r := range g.relays {
		sent += r.Stats().Kinds[aggregateType].Sent
	}
	return sent
}

// logShare returns the percentage of the sent events that an engine found through the log.
func (g *relayGroup) logShare(e relayEngine) float64 {
	var found int64
	for _, r := range g.relays {
		if e.fromLog != nil {
			found += e.fromLog(r)
		}
	}
	return min(100, 100*float64(found)/float64(max(1, g.sent()))) // the last marks may be in progress
}

// end stops the relays and returns their errors. A lost lease, an outage or a
// failed event is an error too, because it invalidates the rate.
func (g *relayGroup) end() error {
	g.resume()
	g.stop()
	err := g.group.Wait()
	for _, r := range g.relays {
		s := r.Stats()
		if k := s.Kinds[aggregateType]; s.Outages+s.Stale+s.LeasesLost+k.Failed+k.Quarantined > 0 {
			err = errors.Join(err, fmt.Errorf("a relay reported failures: %+v", s))
		}
	}
	return err
}

// null is a publisher that discards all messages.
type null struct{}

// Publish implements [handler.Publisher].
func (null) Publish(_ context.Context, msgs []*handler.Message) []error {
	return make([]error, len(msgs))
}

// KeepsOrder implements [handler.OrderedPublisher].
func (null) KeepsOrder() bool { return true }

// nulls returns one null publisher per relay, to measure only the database.
func nulls() []handler.Publisher {
	publishers := make([]handler.Publisher, instances)
	for i := range publishers {
		publishers[i] = null{}
	}
	return publishers
}

// pausedPublisher blocks Publish until resumed is closed.
type pausedPublisher struct {
	handler.Publisher
	resumed <-chan struct{}
	ordered bool
	called  atomic.Bool
}

func newPausedPublisher(p handler.Publisher, resumed <-chan struct{}) *pausedPublisher {
	o, ok := p.(handler.OrderedPublisher)
	return &pausedPublisher{Publisher: p, resumed: resumed, ordered: ok && o.KeepsOrder()}
}

// Publish implements [handler.Publisher].
func (p *pausedPublisher) Publish(ctx context.Context, msgs []*handler.Message) []error {
	p.called.Store(true)
	select {
	case <-p.resumed:
	case <-ctx.Done(): // the wrapped publisher reports the error
	}
	return p.Publisher.Publish(ctx, msgs)
}

// KeepsOrder implements [handler.OrderedPublisher].
func (p *pausedPublisher) KeepsOrder() bool { return p.ordered }
