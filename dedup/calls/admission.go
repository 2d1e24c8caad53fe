package calls

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http/httptrace"
	"sync"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/redact"
)

// Package httpbreaker can hold a request back, during a provider's rate limit or until it has a slot: a
// place under MaxConcurrent. The request can sleep, which occupies a worker. Or it fails, and its message
// joins a line: the stored messages that wait for one breaker without a worker. The user's function then
// runs again from its start, so it may wait that way only while it has sent nothing but reads to other breakers.
//
// [Ledger.send] and [Ledger.ask] run the user's function through an admission. The transport of httpbreaker
// finds that admission in the request's context, and calls Admit before each request.

// admission decides how the requests of one run of a user's function wait for a slot or a rate limit.
// It implements [request.Admission].
type admission struct {
	call request.Call
	wire wire

	// repeatable allows stopping the function before its first write, so that its message can join a line.
	repeatable bool

	// expectsHeader is set if the ledger relies on an idempotency key, and a header must have it.
	expectsHeader bool

	// demandsKey holds back the first write, unless a header has that key: see missingkey.go.
	demandsKey bool

	// followsUnknown is set if the try has found the call with an unknown outcome.
	followsUnknown bool

	// followsRun is set if the try has run another function before, such as [Options.WasItDone].
	followsRun bool

	// Before the function runs, the ledger commits the intent to send: the state [callstore.Started] in the call's row.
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

	// followsUncertainWrite reports that a request has begun after a write with an unknown outcome.
	followsUncertainWrite bool

	// refusal is the reason why the function's context was cancelled at a request that could double an effect.
	refusal error

	// readConn is the connection of another client's request that must not be sent if it is a GET, or nil.
	readConn io.Closer

	// stopped is the reason why the function's context was cancelled at a request that was held back.
	stopped error

	// limit is the last rate limit that has held back the first request, or has refused any request.
	limit request.RateLimit

	// release, if set, frees the slot of the latest request. The call keeps that slot for its next
	// request. Otherwise the wait for a new slot could use up the call's time, although an earlier request
	// may have had an effect.
	release func()

	// ended is set once the function has returned. No slot is kept after that.
	ended bool
}

// runResult is the end of a user's function.
type runResult struct {
	// err is its error, with the meaning that a %v may have removed.
	err error

	// stopped is the reason why the function was stopped before it had any effect, or nil.
	stopped error

	// limit is the last rate limit that it has met, or nil.
	limit request.RateLimit
}

// run calls f with a context through which the admission sees its requests.
func (a *admission) run(ctx context.Context, f func(context.Context) error) (r runResult) {
	ctx, cancel := context.WithCancelCause(ctx)
	a.cancel, a.call.Admission, a.call.Log = cancel, a, &request.Log{}
	defer func() {
		cancel(nil)
		r.limit, r.stopped = a.end()
	}()
	// A client without httpbreaker never calls Admit, so this trace notices its requests.
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn:              func(string) { a.begin() },
		GotConn:              a.noteConn,
		WroteHeaderField:     a.wire.noteHeader,
		WroteHeaders:         a.noteWritten,
		GotFirstResponseByte: a.wire.noteAnswer,
	})
	r.err = redact.URLs(f(request.WithCall(ctx, &a.call)))
	if breaker.Of(r.err) == nil {
		r.err = a.call.Restore(r.err, isFinal)
	}
	r.err = a.explainRefusal(r.err)
	return r
}

func isFinal(err error) bool {
	return handler.IsPermanent(err) || errors.Is(err, handler.ErrCallUnknown)
}

// begin runs when any client of net/http asks for a connection.
func (a *admission) begin() {
	a.wire.noteConnecting()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.begun = true
	if !a.call.Log.InExchange() { // Admit has checked a request of httpbreaker
		_ = a.checkResend(request.Write) // the trace shows no method yet, so the request may be a write
	}
}

// end frees the call's slot after the function has returned, and returns the results of run.
func (a *admission) end() (request.RateLimit, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
	a.keep(nil)
	a.begun = true // a goroutine that outlives the function must not touch the call's row
	if !a.sentOnlyReads() {
		return a.limit, nil
	}
	return a.limit, a.stopped
}

// Admit implements [request.Admission].
func (a *admission) Admit(ctx context.Context, o *request.Outbound) error {
	a.mu.Lock()
	if a.stopped != nil {
		defer a.mu.Unlock()
		return a.stopped
	}
	if err := cmp.Or(a.checkResend(o.Effect), a.checkKey(o)); err != nil {
		a.mu.Unlock()
		return err
	}
	r := a.describe(ctx, o)
	wait := request.Plan(r)
	if wait.Slot == request.MustSend {
		a.begun = true
		a.mu.Unlock()
		return a.admitWithoutStop(ctx, o, wait)
	}
	defer a.mu.Unlock()
	return a.admitOrStop(ctx, o, wait, r.CanJoinLine)
}

// describe records a request, and returns the facts for its wait. It is called with mu held.
func (a *admission) describe(ctx context.Context, o *request.Outbound) request.Situation {
	b := o.Limit.Breaker()
	sentOnlyReads := a.sentOnlyReads()
	wouldRepeat := o.Record(a.call.Log) || !sentOnlyReads
	r := request.Situation{
		From:        request.FirstOfCall,
		CanJoinLine: (a.repeatable || o.HasRate) && request.LinesOf(ctx).CanWait(b),
		WouldRepeat: wouldRepeat || request.WouldRepeat(ctx, b),
	}
	o.IsLater = o.IsLater || r.WouldRepeat || a.followsRun
	r.IsBrief = lacksSlot(ctx, o) || o.Limit.EndsSoon(ctx)
	if a.begun || wouldRepeat {
		r.From = request.LaterInCall
	}
	return r
}

// lacksSlot takes the request's slot if one is free.
func lacksSlot(ctx context.Context, o *request.Outbound) bool {
	return o.Slot.Take(ctx, request.NoWait) != nil
}

// admitWithoutStop lets a request sleep whose function must not be stopped any more.
func (a *admission) admitWithoutStop(ctx context.Context, o *request.Outbound, wait request.Wait) error {
	keep := func(s request.Slot) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.keep(s)
	}
	if lacksSlot(ctx, o) {
		// Free the kept slot before waiting. Two calls that use two breakers could otherwise each hold the
		// slot that the other one waits for.
		keep(nil)
	}
	err := wait.Await(ctx, o.Slot, o.Limit)
	if err == nil {
		keep(o.Slot)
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

// admitOrStop lets a request pass, sleep or fail whose function has had no effect yet. It is called with mu held.
func (a *admission) admitOrStop(ctx context.Context, o *request.Outbound, wait request.Wait, mayJoinLine bool) error {
	var held error // why the request is still held back after its wait
	sleep := func() { held = wait.Await(ctx, o.Slot, o.Limit) }
	switch {
	case wait.Limit == request.NoSleep, a.suspend == nil: // no crash during a sleep can need an operator
		sleep()
	case lacksSlot(ctx, o), o.Limit.IsActive(): // suspend costs two statements, so it runs only if the request must wait
		a.stopped = a.suspend(sleep)
	}

	// A held request stops the whole function if its message can join a line, or if it has got no slot,
	// which CapOf detects, or no turn. To fail only the request is not enough, because an SDK may hide its
	// error, or retry at once.
	if a.stopped == nil && (mayJoinLine || request.CapOf(held) != nil || o.HasRate) {
		a.stopped = held
	}
	if held != nil {
		a.limit = o.Limit
	}
	if a.stopped != nil {
		a.cancel(a.stopped) // a Func sends nothing after that, whichever client it uses
		return a.stopped
	}
	a.begun = true
	if held == nil {
		a.keep(o.Slot)
	}
	return held
}

// reachedWork reports whether a request may have done the call's work, whatever its method: it has carried
// the key, or the client has followed its redirect.
func (a *admission) reachedWork() bool {
	return a.wire.counts().keyed > 0 || a.call.Log.WasRedirected()
}

// sentOnlyReads reports whether each request so far is certainly no write, because httpbreaker has seen it.
// A GET with an unknown outcome counts as a write, unless a key protects it.
func (a *admission) sentOnlyReads() bool {
	return !a.call.Log.HasWrite() && !a.hasOpenRead() && !a.reachedWork() && a.wire.counts().all <= a.call.Log.Reads()
}

// sentOnlyOne reports whether the function's latest request is known to be its only one.
func (a *admission) sentOnlyOne() bool {
	return a.wire.counts().all <= 1 && !a.call.Log.FollowsWrite() && !a.call.Log.WasRedirected()
}

// Watch implements [request.Admission].
func (a *admission) Watch(ctx context.Context, effect request.Effect) (context.Context, func()) {
	own := &wire{key: a.wire.key}
	trace := &httptrace.ClientTrace{WroteHeaderField: own.noteHeader, WroteHeaders: func() { own.endRequest() }}
	return httptrace.WithClientTrace(ctx, trace), func() {
		seen := own.counts()
		if seen.all > 1 && effect != request.Harmless {
			return
		}
		a.wire.forget(seen)
		a.call.Log.ForgetWritten(seen.writes)
	}
}

// NoteRateLimit implements [request.Admission].
func (a *admission) NoteRateLimit(limit request.RateLimit) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.limit = limit
}

// RateLimitNeedsOperator implements [request.Admission].
func (a *admission) RateLimitNeedsOperator() bool { return a.needsOperator != nil && a.needsOperator() }

// FollowsRequest implements [request.Admission].
func (a *admission) FollowsRequest() bool { return a.followsUnknown || a.resent() }
