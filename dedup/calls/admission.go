package calls

import (
	"context"
	"net/http/httptrace"
	"sync"

	"github.com/semel-go/semel/internal/provider/request"
)

// Package httpbreaker can hold a request back, during a provider's rate limit or until it has a slot: a
// place under MaxConcurrent. The request can sleep, which occupies a worker. Or it fails, and its message
// joins a line: the stored messages that wait for one breaker without a worker. The user's function then
// runs again from its start, so only its first request may wait that way.
//
// [Ledger.send] and [Ledger.ask] run the user's function through an admission. The transport of httpbreaker
// finds that admission in the request's context, and calls Admit before each request.

// admission decides how the requests of one run of a user's function wait for a slot or a rate limit.
// It implements [request.Admission].
type admission struct {
	call request.Call

	// repeatable allows stopping the function at its first request, so that its message can join a line.
	repeatable bool

	// Before the function runs, the ledger commits the intent to send: the state [Started] in the call's row.
	// A crash in that state leaves the outcome unknown, even if the first request was only sleeping. So suspend
	// takes the intent back, runs the sleep of that request, and commits the intent again.
	//
	// needsOperator reports whether an operator would have to resolve the call after a 429, because the 429
	// would not prove that the call had no effect. Both functions are nil if the ledger can resolve an unknown
	// outcome itself.
	suspend       func(sleep func()) error
	needsOperator func() bool

	// cancel ends the context of the user's function.
	cancel context.CancelCauseFunc

	// mu guards the fields below. The first request holds it while it waits. So no concurrent request is
	// sent while suspend has taken back the intent.
	mu sync.Mutex

	// begun reports that a request may have been sent.
	begun bool

	// stopped is the reason why the function's context was cancelled at its first request.
	stopped error

	// limit is the last rate limit that has held back the first request, or has refused any request.
	limit request.Limit

	// release, if set, frees the slot of the latest request. The call keeps that slot for its next
	// request. Otherwise the wait for a new slot could use up the call's time, although an earlier request
	// may have had an effect.
	release func()

	// ended is set once the function has returned. No slot is kept after that.
	ended bool
}

// run calls f, and returns the last rate limit that f met, or nil. An error means that f was stopped and
// has sent nothing.
func (a *admission) run(ctx context.Context, f func(context.Context)) (limit request.Limit, stopped error) {
	ctx, cancel := context.WithCancelCause(ctx)
	a.cancel, a.call.Admission = cancel, a
	defer func() {
		cancel(nil)
		limit, stopped = a.end()
	}()
	// A client without httpbreaker never calls Admit, so this trace notices its requests.
	otherClients := &httptrace.ClientTrace{GetConn: func(string) { a.begin() }}
	f(request.WithCall(httptrace.WithClientTrace(ctx, otherClients), &a.call))
	return nil, nil // the deferred function sets the results
}

func (a *admission) begin() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.begun = true
}

// end frees the call's slot after the function has returned, and returns the results of run.
func (a *admission) end() (request.Limit, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
	a.keep(nil)
	if a.begun { // a request may have been sent, so the function does not count as stopped
		return a.limit, nil
	}
	a.begun = true // a goroutine that outlives the function must not touch the call's row
	return a.limit, a.stopped
}

// Admit implements [request.Admission]. It returns nil when the request may be sent.
func (a *admission) Admit(ctx context.Context, s request.Slot, limit request.Limit) error {
	a.mu.Lock()
	if a.begun && a.stopped == nil {
		a.mu.Unlock()
		return a.admitLater(ctx, s, limit)
	}
	defer a.mu.Unlock()
	if a.stopped != nil {
		return a.stopped
	}
	return a.admitFirst(ctx, s, limit)
}

// admitLater admits a request after the first. Such a request always sleeps and never joins a line.
// To join, it would have to fail. An earlier request may have had an effect, so that failure would leave the
// call's outcome unknown.
func (a *admission) admitLater(ctx context.Context, s request.Slot, limit request.Limit) error {
	keep := func(s request.Slot) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.keep(s)
	}
	if s.Take(ctx, request.NoWait) != nil {
		// Free the kept slot before waiting. Two calls that use two breakers could otherwise each hold the
		// slot that the other one waits for.
		keep(nil)
	}
	err := request.Plan(request.Request{From: request.LaterInCall, HasSent: true}).Await(ctx, s, limit)
	if err == nil {
		keep(s)
	}
	return err
}

// keep replaces the call's slot by s, which may be nil. It is called with mu held.
func (a *admission) keep(s request.Slot) {
	if a.release != nil {
		a.release()
		a.release = nil
	}
	if s != nil && !a.ended {
		a.release = s.Keep()
	}
}

// admitFirst lets the function's first request pass, sleep or fail. It is called with mu held.
func (a *admission) admitFirst(ctx context.Context, s request.Slot, limit request.Limit) error {
	isFull := s.Take(ctx, request.NoWait) != nil
	mayJoinLine := a.repeatable && request.LinesOf(ctx).CanWait(limit.Breaker())
	wait := request.Plan(request.Request{
		From: request.FirstOfCall, CanLeave: mayJoinLine, HasSent: request.HasSent(ctx), IsBrief: isFull || limit.EndsSoon(ctx),
	})
	var held error // why the request is still held back after its wait
	sleep := func() { held = wait.Await(ctx, s, limit) }
	switch {
	case wait.Limit == request.NoSleep, a.suspend == nil: // no crash during a sleep can need an operator
		sleep()
	case isFull, limit.Lasts(): // suspend costs two statements, so it runs only if the request must wait
		a.stopped = a.suspend(sleep)
	}

	// A held request stops the whole function if its message can join a line, or if it has got no slot,
	// which CapOf detects. To fail only the request is not enough, because an SDK may hide its error, or retry
	// at once.
	if a.stopped == nil && (mayJoinLine || request.CapOf(held) != nil) {
		a.stopped = held
	}
	if held != nil {
		a.limit = limit
	}
	if a.stopped != nil {
		a.cancel(a.stopped) // a Func sends nothing after that, whichever client it uses
		return a.stopped
	}
	a.begun = true
	if held == nil {
		a.keep(s)
	}
	return held
}

// Refused implements [request.Admission].
func (a *admission) Refused(limit request.Limit) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.limit = limit
}

// RefusalNeedsOperator implements [request.Admission].
func (a *admission) RefusalNeedsOperator() bool { return a.needsOperator != nil && a.needsOperator() }
