package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// disturbance is a fault injected into the running consumer.
type disturbance struct {
	name string
	what string
	do   func(*runner, context.Context) error
}

// disturbances returns all disturbances in rotation order.
func disturbances() []disturbance {
	return []disturbance{
		{"terminate", "the consumer's database sessions are terminated", (*runner).terminate},
		{"visit", "another member joins the Kafka group and leaves", (*runner).visit},
		{"cut", "the consumer's connections to the brokers are cut", (*runner).cutConnections},
		{"freeze", "the consumer is frozen (SIGSTOP)", (*runner).freeze},
		{"restart", "the consumer drains and restarts", (*runner).restart},
	}
}

// choose returns the disturbances in a comma-separated list, or all if it is
// empty.
func choose(list string) ([]disturbance, error) {
	if list == "" {
		return disturbances(), nil
	}
	var chosen []disturbance
	for name := range strings.SplitSeq(list, ",") {
		i := slices.IndexFunc(disturbances(), func(d disturbance) bool { return d.name == name })
		if i < 0 {
			return nil, fmt.Errorf("-disturb: unknown name %q: use any of %s", name, names())
		}
		chosen = append(chosen, disturbances()[i])
	}
	return chosen, nil
}

func names() string {
	var names []string
	for _, d := range disturbances() {
		names = append(names, d.name)
	}
	return strings.Join(names, ",")
}

// disturb runs the disturbances in rotation, with pauses, until ctx ends. A
// started disturbance always completes. The first two tenths of the run are
// undisturbed, because the second tenth is the baseline.
func (r *runner) disturb(ctx context.Context) error {
	if !pause(ctx, r.cfg.length/5) {
		return nil
	}
	for all := r.cfg.disturbances; ; {
		d := all[r.disturbed%len(all)]
		r.logf("%8s -- %s", time.Since(r.began).Round(time.Second), d.what)
		if err := d.do(r, context.WithoutCancel(ctx)); err != nil {
			return fmt.Errorf("disturb the consumer (%s): %w", d.what, err)
		}
		r.disturbed++
		if !pause(ctx, r.cfg.disturbEvery()) {
			return nil
		}
	}
}

func (r *runner) terminate(ctx context.Context) error {
	var n int
	return r.pool.QueryRow(ctx, r.sql("terminate"), r.applications()).Scan(&n)
}

// visit has a second process take half of the partitions for a while.
func (r *runner) visit(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	visitor, _, err := launch(ctx, setup{Streams: r.targets(onKafka), Application: "_visitor"}, r.stderr)
	if err != nil {
		return err
	}
	defer visitor.kill()
	pause(ctx, r.cfg.visit())
	last, err := visitor.finish(ctx)
	r.visitors = append(r.visitors, last.Duplicates[onKafka])
	return err
}

func (r *runner) cutConnections(ctx context.Context) error {
	_, err := r.child.do(ctx, cut)
	return err
}

func (r *runner) freeze(ctx context.Context) error {
	resume, err := r.child.suspend()
	if err != nil {
		return err
	}
	defer resume()
	pause(ctx, r.cfg.freeze())
	return nil
}

func (r *runner) restart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	_, err := r.child.do(ctx, restart)
	return err
}

// pause waits and reports false if ctx ended first.
func pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
