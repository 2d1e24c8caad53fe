package twopass

import "context"

// A handler may use the ledger of calls directly, inside its transaction. In two cases the call must be
// postponed. That run of the handler, its first pass, then asks the inbox's engine for a [Step]: work that the
// engine does after a rollback, before it runs the handler again. Here the step is empty, and a later pass
// makes the call.
//
//   - Earlier releases claim some Kafka records under their position, and not under their id. During a rolling
//     deploy, such a release could repeat the call. To prevent that, the engine commits a record of the
//     position before it runs any step. See inbox/internal/attempt/position.go.
//   - A message must first leave its batch, as any message with a step does. A batch could cancel the
//     request, or roll back a neighbour's write on which the request was based.

// Reservation is the empty step. It does no work, and only makes the engine run the handler again.
type Reservation struct{}

// Run implements [Step].
func (Reservation) Run(context.Context) error { return nil }

// Used implements [Step]. It is always true, because the empty step has no result that could be left unused.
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
