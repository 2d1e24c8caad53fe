package relay

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/tables/activity"
)

// A publisher may declare a topology, such as an exchange. If that conflicts with the broker's, it can publish
// nothing until an operator has acted. Such a conflict refuses the relay's start. A running relay reports it, and
// its events wait as in an outage.

// topologyCheck returns the publisher's check, or nil if it declares no topology.
func (r *Relay) topologyCheck() func(context.Context) error {
	if known := relayhint.DestinationOf(r.publisher); known != nil {
		return known.CheckTopology
	}
	return nil
}

// HasTopology reports whether [Relay.AdmitTopology] has anything to check.
func (r *Relay) HasTopology() bool { return r.topologyCheck() != nil }

// AdmitTopology returns an error if the broker reports a conflict before the deadline. Once it has returned
// nil, a conflict no longer refuses the start of this relay.
func (r *Relay) AdmitTopology(ctx context.Context, deadline time.Time) error {
	check := r.topologyCheck()
	if check == nil || r.isTopologyAdmitted.Load() {
		return nil
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if conflict := check(ctx); conflict != nil && ctx.Err() == nil {
		return fmt.Errorf("start relay: %w", control.Refusal(conflict))
	}
	r.isTopologyAdmitted.Store(true)
	return nil
}

// watchTopology reports each conflict to operators while it lasts, until the caller calls stop.
func (r *Relay) watchTopology(ctx context.Context, self member) (stop func()) {
	check := r.topologyCheck()
	if check == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for pace.Sleep(inspectEvery, ctx.Done()) {
			if conflict := check(ctx); conflict != nil {
				r.awaitRepair(ctx, self, conflict, check)
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// awaitRepair reports a conflict until check passes, or ctx ends.
func (r *Relay) awaitRepair(ctx context.Context, self member, conflict error, check func(context.Context) error) {
	defer self.activity.Pause(activity.TopologyConflict, "", conflict)()
	var logged pace.Throttle
	for ; conflict != nil; conflict = check(ctx) {
		if logged.DueEvery(time.Minute) {
			r.env.log.ErrorContext(ctx, "relay cannot publish: the broker refuses the publisher's declarations", slog.Any("error", conflict))
			_ = self.activity.Flush(ctx) // After an error, the next periodic write records the pause.
		}
		if !pace.Sleep(inspectEvery, ctx.Done()) {
			return
		}
	}
}
