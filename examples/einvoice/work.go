package main

import (
	"context"
	"fmt"
	"time"

	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/examples/internal/procs"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// pace is the interval between orders.
const pace = 50 * time.Millisecond

// senders are the processes that call the providers.
func senders() []string { return []string{"sender-1", "sender-2"} }

// work confirms the orders while it injects faults. It returns when all
// resulting messages are processed.
func (r *run) work(ctx context.Context) error {
	member := func(name, role string) procs.Member {
		return procs.Member{Name: name, Role: role, Config: childConfig{r.Services(name), r.providers.accounts}}
	}
	members := []procs.Member{member("relay", relayRole), member("services", servicesRole)}
	for _, name := range senders() {
		members = append(members, member(name, senderRole))
	}
	c, err := r.Start(members...)
	if err != nil {
		return err
	}
	var lastSeq int64
	return r.Work(ctx, example.Work{
		Procs: c,
		Tasks: []func(context.Context) error{r.confirm, func(ctx context.Context) error { return r.injectFaults(ctx, c) }},
		Progress: func(ctx context.Context) (string, error) {
			var err error
			if lastSeq, err = r.logGates(ctx, lastSeq); err != nil {
				return "", err
			}
			return r.progress(ctx)
		},
	})
}

// confirm confirms the orders at a fixed rate.
func (r *run) confirm(ctx context.Context) error {
	tick := time.NewTicker(pace)
	defer tick.Stop()
	for _, o := range r.orders {
		if err := (erp{outbox.NewWriter(r.Schema)}).confirm(ctx, r.Pool, o); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
	return nil
}

func (r *run) progress(ctx context.Context) (string, error) {
	var orders, sent, waiting, dead int64
	if err := r.Pool.QueryRow(ctx, schema.Qualify(`
		SELECT (SELECT count(*) FROM orders),
		       (SELECT count(*) FROM invoice_requests WHERE status = 'SENT'),
		       (SELECT count(*) FROM semel.inbox_messages WHERE ready_at IS NOT NULL),
		       (SELECT count(*) FROM semel.dead_letters)`, r.Schema)).Scan(&orders, &sent, &waiting, &dead); err != nil {
		return "", fmt.Errorf("query progress: %w", err)
	}
	return fmt.Sprintf("%5d orders confirmed %5d documents sent %5d waiting %3d dead", orders, sent, waiting, dead), nil
}
