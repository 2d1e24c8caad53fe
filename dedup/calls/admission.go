package calls

import (
	"context"
	"net/http/httptrace"
	"sync"

	"github.com/semel-go/semel/internal/provider/ratelimit"
)

// admission decides how the requests of one run of a user's function wait for a rate limit.
// It implements [ratelimit.Call].
type admission struct {
	// repeatable allows stopping the function at its first request, so that its message can join a line.
	repeatable bool

	// suspend surrounds the sleep of the first request, and needsOperator judges a refusal.
	// Both are nil if an unknown outcome needs no operator.
	suspend       func(sleep func()) error
	needsOperator func() bool

	cancel context.CancelCauseFunc

	// mu guards the fields below. The first request keeps it while it waits, so no other leaves without an intent.
	mu sync.Mutex

	// begun reports that a request may have left.
	begun bool

	// stopped is the reason why the function's context was cancelled at its first request.
	stopped error
	hold    ratelimit.Hold
}

// run calls f, and returns the last limit that it met. An error means that f was stopped and has sent nothing.
func (a *admission) run(ctx context.Context, f func(context.Context)) (hold ratelimit.Hold, stopped error) {
	ctx, cancel := context.WithCancelCause(ctx)
	a.cancel = cancel
	defer func() {
		cancel(nil)
		hold, stopped = a.end()
	}()
	otherClients := &httptrace.ClientTrace{GetConn: func(string) { a.begin() }}
	f(ratelimit.WithCall(httptrace.WithClientTrace(ctx, otherClients), a))
	return nil, nil
}

func (a *admission) begin() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.begun = true
}

func (a *admission) end() (ratelimit.Hold, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.begun {
		return a.hold, nil
	}
	a.begun = true // a goroutine that outlives the function must not touch the call's row
	return a.hold, a.stopped
}

// Admit implements [ratelimit.Call]. A later request always sleeps, because its error would leave the outcome unknown.
func (a *admission) Admit(ctx context.Context, h ratelimit.Hold) error {
	a.mu.Lock()
	if a.begun && a.stopped == nil {
		a.mu.Unlock()
		return h.Wait(ratelimit.WithoutLines(ctx))
	}
	defer a.mu.Unlock()
	if a.stopped != nil {
		return a.stopped
	}
	return a.admitFirst(ctx, h)
}

// admitFirst is called with mu held.
func (a *admission) admitFirst(ctx context.Context, h ratelimit.Hold) error {
	var held error
	sleep := func() { held = h.Wait(ratelimit.WithoutLines(ctx)) }
	switch {
	case a.repeatable && ratelimit.HasLine(ctx, h.Breaker()):
		held = h.Wait(ctx)
		a.stopped = held
	case a.suspend == nil:
		sleep()
	case h.Lasts():
		a.stopped = a.suspend(sleep)
	}
	if held != nil {
		a.hold = h
	}
	if a.stopped != nil {
		a.cancel(a.stopped) // a Func sends nothing after that, whichever client it uses
		return a.stopped
	}
	a.begun = true
	return held
}

// Refused implements [ratelimit.Call].
func (a *admission) Refused(h ratelimit.Hold) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.hold = h
}

// RefusalNeedsOperator implements [ratelimit.Call].
func (a *admission) RefusalNeedsOperator() bool { return a.needsOperator != nil && a.needsOperator() }
