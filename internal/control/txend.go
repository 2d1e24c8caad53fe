package control

import (
	"context"
	"sync/atomic"
)

// A handler that writes an event wakes the relays, which publish the outbox. But a relay cannot see the
// event before the handler's transaction commits. So the wake-up waits in the handler's context.

// TxEnd is a handler's context that postpones the wake-up of the relays until its transaction ends.
// Unlike a handler.Cause, it is safe for concurrent use, also by a goroutine that outlives the handler.
// Its owner, the code that runs the transaction, holds it by value, which saves an allocation.
type TxEnd struct {
	context.Context //nolint:containedctx // this type is a context

	// OfRepository is set for a transaction that a repository's Run has begun.
	OfRepository bool

	waiting atomic.Pointer[func()] // the postponed function, or nil
	reached atomic.Bool            // set once the transaction has ended
	refusal atomic.Pointer[error]  // the first reason that was passed to [RefuseStatement]
}

type txEndKey struct{}

// Value implements [context.Context].
func (e *TxEnd) Value(key any) any {
	if key == (txEndKey{}) {
		return e
	}
	return e.Context.Value(key)
}

// Reach records the end of the transaction, and runs the postponed function. The owner also calls it
// without a commit, because the handler may have written events in a transaction of its own.
func (e *TxEnd) Reach() {
	e.reached.Store(true)
	if f := e.waiting.Swap(nil); f != nil {
		(*f)()
	}
}

// AtTxEnd runs f when the handler's transaction of ctx ends, or at once if none is open. Only one function
// can wait. If a different one is waiting, AtTxEnd runs that one now. So f must tolerate an early call.
func AtTxEnd(ctx context.Context, f *func()) {
	e, ok := ctx.Value(txEndKey{}).(*TxEnd)
	if !ok {
		(*f)()
		return
	}
	if earlier := e.waiting.Swap(f); earlier != nil && earlier != f {
		(*earlier)()
	}
	if e.reached.Load() { // the transaction has ended already, so the owner will not run f
		e.Reach()
	}
}

// InTx reports whether ctx belongs to a transaction that has not yet ended.
func InTx(ctx context.Context) bool {
	e, ok := ctx.Value(txEndKey{}).(*TxEnd)
	return ok && !e.reached.Load()
}
