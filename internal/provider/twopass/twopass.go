// Package twopass connects a handler.Prepared handler with the inbox's engine.
//
// Its prepare function must run outside a transaction, but the engine reaches the handler only inside one.
// So the message makes two passes through its middleware, each in a transaction.
// In the first pass the handler asks for a [Step]. The engine rolls back and runs
// that step. In the second pass the handler finds the step, with its result.
//
// The package also carries other facts between the engine and the code that a handler calls, such as
// the choice of a handler.Mux. They travel in the same context.
package twopass

import (
	"context"
	"errors"
	"sync"
	"time"
)

// ErrPending is the error of a handler that has asked for a step. Package handler exports it.
var ErrPending = errors.New("the inbox must prepare the message first")

var (
	errNoInbox = errors.New("a Prepared handler needs an inbox: pass it to inbox.New, and let middleware pass its context on")
	errTwice   = errors.New("the message reached Prepared twice: build the handler once, do not retry in middleware, and make all calls in one prepare function")
)

// Step is the work between the two passes. It keeps its own result.
type Step interface {
	Run(ctx context.Context) error

	// Used reports whether the second pass has taken the result.
	Used() bool
}

// Request is the request of a first pass to the engine.
type Request struct {
	Step Step

	// Route is the context that middleware passed to the handler. The step gets its values.
	Route context.Context //nolint:containedctx // it outlives the pass only for its values
}

// Pass is one run of a handler and its middleware in a transaction. It is itself the
// context of that run, so that handlers without a step pay no allocation for it.
// After [Pass.Begin] it is safe for concurrent use.
type Pass struct {
	context.Context //nolint:containedctx // this type is a context

	// Finished is the step that has run before a second pass. It is nil in a first pass.
	Finished Step

	// PostponesCalls reports that the handler must leave its calls to providers to a later pass,
	// because its message is in a batch. See [Pass.BeforeCall].
	PostponesCalls bool

	// MissingLease is the duration of the full lease if the stored message has only a short one, and
	// otherwise 0. The handler's transaction locks the message's row, so a call cannot extend that lease.
	MissingLease time.Duration

	mu       sync.Mutex // guards the fields below
	request  Request
	conflict error // set if the handler has asked for a second step
	routing  Routing
	called   bool // set by [Pass.BeforeCall]
	ended    bool // set by [Pass.End]

	queuedNothing bool // set by [NoteEmptyQueue]
	routeEnded    bool // set by [NoteRouteEnd]
}

type passKey struct{}

// Begin returns the context of the pass, which extends ctx.
func (p *Pass) Begin(ctx context.Context) context.Context {
	p.Context = ctx
	return p
}

// Value implements [context.Context].
func (p *Pass) Value(key any) any {
	if key == (passKey{}) {
		return p
	}
	return p.Context.Value(key)
}

// End marks that the handler has returned. A goroutine that outlives it can ask for nothing.
func (p *Pass) End() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
}

// Running returns the pass that ctx belongs to. It returns nil outside a handler, and
// after that handler has returned.
func Running(ctx context.Context) *Pass {
	p, _ := ctx.Value(passKey{}).(*Pass)
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return nil
	}
	return p
}

// Ask requests step from the engine. It returns [ErrPending], or the reason why step cannot run.
func Ask(ctx context.Context, step Step) error {
	p := Running(ctx)
	if p == nil {
		return errNoInbox
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	// A message may have only one step. A [Reservation] does not count: it is an empty step that only
	// makes the engine run the handler again, so step may replace it.
	hasOwnStep := p.request.Step != nil && p.request.Step != Reservation{}
	if hasOwnStep || p.Finished != nil {
		p.request, p.conflict = Request{}, errTwice
	}
	if p.conflict != nil {
		return p.conflict
	}
	p.request = Request{Step: step, Route: ctx}
	return ErrPending
}

// Asked reports whether the running pass of ctx has asked for a step. Unlike
// [ErrPending], that fact survives middleware that replaces or drops errors.
func Asked(ctx context.Context) bool {
	p := Running(ctx)
	return p != nil && p.Request().Step != nil
}

// Request returns the request of the pass. Its Step is nil if there is none.
func (p *Pass) Request() Request {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.request
}

// Conflict returns an error if the pass has asked for a second step.
func (p *Pass) Conflict() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.conflict
}
