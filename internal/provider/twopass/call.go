package twopass

import "context"

// A handler may use the ledger of calls directly, inside its transaction. In two cases its first run
// asks for an empty [Step] instead, and a later run makes the call. twopass.go describes these passes.
//
//   - For some messages the inbox's engine must first commit a record, which keeps a process of an earlier
//     release from repeating the calls. The engine does so before it runs any step.
//   - A message must first leave its batch, as any message with a step does. A batch could cancel the
//     request, or roll back a neighbour's write on which the request was based.

// Reservation is the empty step. It does no work, and only makes the engine run the handler again.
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
	if !p.PostponesCalls {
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
