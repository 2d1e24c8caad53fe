package twopass

import "context"

// A handler may use the ledger of calls directly, inside its transaction. For some messages the inbox's
// engine must first commit a record, which keeps a process of an earlier release from repeating the calls.
// The engine does so before it runs any [Step]. So the handler's first run asks for an empty step, and its
// second run makes the call. twopass.go describes these two passes.

// Reservation is the empty step. It only makes the engine commit that record.
type Reservation struct{}

// Run implements [Step].
func (Reservation) Run(context.Context) error { return nil }

// Used implements [Step].
func (Reservation) Used() bool { return true }

// BeforeCall records that the handler itself uses the ledger, without a step. It returns
// [ErrPending] if the handler must leave that call to a second pass.
func (p *Pass) BeforeCall() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.called = true
	if !p.Unreserved { // the record exists, or this message needs none
		return nil
	}
	if p.request.Step == nil {
		p.request = Request{Step: Reservation{}}
	}
	return ErrPending
}

// Called reports whether the handler has used the ledger in this pass.
func (p *Pass) Called() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.called
}
