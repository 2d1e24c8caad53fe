package main

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/examples/internal/procs"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// lead and trail are how long reviewers work before and after the outage.
const (
	lead  = 4 * time.Second
	trail = 4 * time.Second
)

var relays = [...]string{"relay-1", "relay-2"}

// work approves merchants while it injects faults. It returns when the
// consumers have handled all approvals.
func (r *run) work(ctx context.Context) error {
	ids, err := submit(ctx, r.Pool, r.rate*int((lead+r.down+trail)/time.Second))
	if err != nil {
		return err
	}
	notifier := outbox.NewNotifier(r.Pool, r.Schema)
	endpoint, err := example.Listen(ctx, newEndpoint(approvals{pool: r.Pool, events: outbox.NewWriter(r.Schema), wake: notifier.Wake}))
	if err != nil {
		return err
	}
	calls, err := example.Listen(ctx, &api{pool: r.Pool})
	if err != nil {
		return err
	}
	r.reviewers = &reviewers{endpoint: endpoint.URL, client: &http.Client{Timeout: 30 * time.Second}}
	member := func(name, role string) procs.Member {
		return procs.Member{Name: name, Role: role, Config: childConfig{r.Services(name), r.proxy.Address(), calls.URL}}
	}
	c, err := r.Start(
		member(provisioning, provisioningRole), member(searchIndex, searchIndexRole),
		member(relays[0], relayRole), member(relays[1], relayRole),
	)
	if err != nil {
		return err
	}
	return r.Work(ctx, example.Work{
		Procs:      c,
		Tasks:      []func(context.Context) error{func(ctx context.Context) error { return r.review(ctx, c, ids) }},
		Background: []func(context.Context) error{endpoint.Run, calls.Run, notifier.Run, r.reader.read},
		Progress:   r.progress,
		Settled:    r.settled,
	})
}

// review runs the reviewers and the faults concurrently.
func (r *run) review(ctx context.Context, c *procs.Group, ids []string) error {
	if err := r.ready(ctx); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return r.reviewers.work(ctx, ids, r.rate) })
	g.Go(func() error { return r.injectFaults(ctx, c) })
	return g.Wait()
}

// ready opens connections and waits until each relay has a lease. This keeps
// startup out of the measured latencies.
func (r *run) ready(ctx context.Context) error {
	conns := make([]*pgxpool.Conn, connections/2)
	for i := range conns {
		conn, err := r.Pool.Acquire(ctx)
		if err != nil {
			return fmt.Errorf("connect to the database: %w", err)
		}
		defer conn.Release()
		conns[i] = conn
	}
	for owners := 0; owners < len(relays); {
		if err := conns[0].QueryRow(ctx, schema.Qualify(`SELECT count(DISTINCT owner) FROM semel.relay_leases`, r.Schema)).Scan(&owners); err != nil {
			return fmt.Errorf("count relays with leases: %w", err)
		}
		if err := example.Wait(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) progress(ctx context.Context) (string, error) {
	var approved, pending, configs, indexed int64
	if err := r.Pool.QueryRow(ctx, schema.Qualify(`
		SELECT (SELECT count(*) FROM merchants WHERE status = 'approved'),
		       (SELECT count(*) FROM semel.outbox WHERE published_at IS NULL),
		       (SELECT count(*) FROM configurations),
		       (SELECT count(*) FROM search_index)`, r.Schema)).Scan(&approved, &pending, &configs, &indexed); err != nil {
		return "", fmt.Errorf("query progress: %w", err)
	}
	r.peakPending = max(r.peakPending, pending)
	return fmt.Sprintf("%6d approved (p99 %3d ms) %6d events wait %6d published %6d configured %6d indexed",
		approved, r.reviewers.all().p99().Milliseconds(), pending, approved-pending, configs, indexed), nil
}

// settled reports whether the consumers and the reader have read all records.
func (r *run) settled(ctx context.Context) (bool, error) {
	if settled, err := r.Settled(ctx); err != nil || !settled {
		return false, err
	}
	written, err := r.Kafka.Written(ctx, r.Topic)
	return err == nil && r.reader.len() >= written, err
}
