package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/examples/internal/procs"
	"github.com/semel-go/semel/schema"
)

const (
	// pace is the interval between interchanges, killEvery between kills.
	pace      = 40 * time.Millisecond
	killEvery = 2 * time.Second

	intakeProcess = "intake"
	relayProcess  = "relay"
)

// work delivers the files while it kills processes. It returns when all
// resulting messages are processed.
func (r *run) work(ctx context.Context) error {
	member := func(name, role string) procs.Member {
		return procs.Member{Name: name, Role: role, Config: childConfig{r.Services(name), r.folder, r.lenient}}
	}
	members := []procs.Member{member(intakeProcess, intakeRole), member(relayProcess, relayRole)}
	for _, name := range topicConsumers() {
		members = append(members, member(name, consumerRole))
	}
	c, err := r.Start(members...)
	if err != nil {
		return err
	}
	var delivered atomic.Int64
	return r.Work(ctx, example.Work{
		Procs:      c,
		Tasks:      []func(context.Context) error{func(ctx context.Context) error { return r.deliver(ctx, &delivered) }},
		Background: []func(context.Context) error{func(ctx context.Context) error { return r.kill(ctx, c) }},
		Progress:   func(ctx context.Context) (string, error) { return r.progress(ctx, delivered.Load()) },
		Settled:    r.settled,
	})
}

// deliver puts the files into the folder at a fixed rate.
func (r *run) deliver(ctx context.Context, delivered *atomic.Int64) error {
	for _, f := range r.files {
		if err := put(r.folder, f.name, f.data); err != nil {
			return err
		}
		delivered.Add(1)
		if err := example.Wait(ctx, pace); err != nil {
			return err
		}
	}
	return nil
}

// kill kills processes in sequence while work is in progress.
func (r *run) kill(ctx context.Context, c *procs.Group) error {
	inFlight := func(name string) example.Step {
		return example.Step{After: killEvery, Do: func() error {
			n, err := r.KillInFlight(ctx, c, name)
			if err != nil {
				return err
			}
			r.kills++
			r.Logf("%s killed with SIGKILL during %d transactions; restarting it", name, n)
			return nil
		}}
	}
	return example.RunSteps(ctx,
		inFlight(intakeProcess),
		example.Step{After: killEvery, Do: func() error {
			r.kills++
			r.Logf("%s killed with SIGKILL; restarting it", relayProcess)
			return c.Replace(relayProcess, func() {})
		}},
		inFlight(warehouse),
		inFlight(intakeProcess),
	)
}

func (r *run) progress(ctx context.Context, delivered int64) (string, error) {
	var accepted, refused, orders, erps, picks, notes int64
	if err := r.Pool.QueryRow(ctx, schema.Qualify(`
		SELECT (SELECT count(*) FROM interchanges),
		       (SELECT count(*) FROM semel.dead_letters),
		       (SELECT count(*) FROM orders),
		       (SELECT count(*) FROM erp_orders),
		       (SELECT count(*) FROM pick_lists),
		       (SELECT count(*) FROM notifications)`, r.Schema)).Scan(&accepted, &refused, &orders, &erps, &picks, &notes); err != nil {
		return "", fmt.Errorf("query progress: %w", err)
	}
	return fmt.Sprintf("%5d files %5d interchanges accepted %3d refused %5d orders %5d in the ERP %5d in the warehouse %5d notified",
		delivered, accepted, refused, orders, erps, picks, notes), nil
}

// settled reports whether all files and resulting events are processed.
func (r *run) settled(ctx context.Context) (bool, error) {
	if left, err := hasPending(r.folder); err != nil || left {
		return false, err
	}
	return r.Settled(ctx)
}
