package inbox

import (
	"cmp"
	"context"
	"time"

	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/durable"
)

// rest frees the task's slot until timer or wake fires, then waits for a slot again.
func (t *task) rest(ctx context.Context, timer <-chan time.Time, wake <-chan struct{}) error {
	if t.caller != policy.Store {
		t.in.dispatcher.Rest(&t.entry)
		return t.await(ctx, timer, wake, nil)
	}
	select { // Store uses no slot
	case <-timer:
	case <-wake:
	case <-ctx.Done():
	}
	return cmp.Or(context.Cause(ctx), t.outageMeanwhile())
}

// yield is rest, but stored messages of the task's key may pass it and make room.
func (t *task) yield(ctx context.Context, d time.Duration) error {
	t.releaseCopies(0) // one of them may be its own copy
	t.in.dispatcher.Yield(&t.entry)
	return t.await(ctx, time.After(d), nil, nil)
}

// waitOut waits for the database or a dependency.
func (t *task) waitOut(ctx context.Context, action policy.Action) error {
	t.in.intake.monitor.WaitFor(&t.entry, action.Breaker, action.Err, action.Probed)
	if action.Breaker != nil { // a drain waits for no dependency, even if other messages go on
		return t.await(ctx, nil, nil, t.run.drain.begun)
	}
	return t.await(ctx, nil, nil, nil)
}

// waitForLimit waits for a provider's rate limit.
func (t *task) waitForLimit(ctx context.Context, action policy.Action) error {
	if action.Prefer {
		t.in.dispatcher.Prefer(&t.entry)
	}
	return t.restUntilDrain(ctx, action.After)
}

// restUntilDrain is rest for a delay that can be minutes, so a drain does not wait for it.
func (t *task) restUntilDrain(ctx context.Context, d time.Duration) error {
	var draining <-chan struct{}
	if t.run != nil {
		draining = t.run.drain.begun
	}
	t.in.dispatcher.Rest(&t.entry)
	return t.await(ctx, time.After(d), nil, draining)
}

// probe tests the database. If the task is cancelled or revoked first, it returns that cause.
func (t *task) probe(ctx context.Context) (server durable.Server, failure, cause error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if t.run != nil {
		t.run.helpers.Go(func() {
			select {
			case <-t.delivery.Revoked:
				cancel(ErrRevoked)
			case <-ctx.Done():
			}
		})
	}
	server, failure = t.in.intake.database.Probe(ctx)
	if failure != nil {
		cause = context.Cause(ctx)
	}
	return server, failure, cause
}

// await waits until the task has a slot. Timer and wake resume a resting task, and stop
// ends the wait. Each may be nil. After an error the task must leave the dispatcher.
func (t *task) await(ctx context.Context, timer <-chan time.Time, wake, stop <-chan struct{}) error {
	var revoked <-chan struct{}
	if t.run != nil {
		revoked, stop = t.delivery.Revoked, cmp.Or(stop, t.run.drain.givenUp)
	}
	for {
		select {
		case <-t.entry.Granted():
			return t.mayStart(ctx)
		case <-timer:
			t.in.dispatcher.Resume(&t.entry)
		case <-wake:
			wake = nil
			t.in.dispatcher.Resume(&t.entry)
		case <-revoked:
			revoked = nil
			if !t.run.keepsRevoked() {
				return cmp.Or(context.Cause(ctx), ErrRevoked)
			}
		case <-stop:
			return ErrDraining
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// signal sends on a channel of capacity 1 without blocking.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// outageMeanwhile returns [ErrOutage] if a probe has failed while the task's caller waited.
// Otherwise the waiting messages would run into the same timeouts, one after another.
// A new call always tries, because without a source nothing else detects the recovery.
func (t *task) outageMeanwhile() error {
	outage := t.in.intake.database.Outage()
	if t.caller == policy.Source || outage == nil || outage == t.earlierOutage {
		return nil
	}
	return result.Outage(*outage, nil)
}

// mayStart returns an error if a task that has got its slot must go back to its caller.
func (t *task) mayStart(ctx context.Context) error {
	if err := t.outageMeanwhile(); err != nil || t.caller != policy.Process {
		return err
	}
	return t.in.intake.pause.Check(ctx)
}
