package control

import "context"

// If a repository has no access to the transaction, its statement never reaches the database.
// The refusal is therefore recorded in the handler's context, where the owner of the transaction finds it.

// InHandler reports whether ctx belongs to a handler whose transaction has not yet ended. Unlike [InTx], it
// is false for the transaction of a repository in HTTP code.
func InHandler(ctx context.Context) bool { return ofHandler(ctx) != nil }

// RefuseStatement records that a statement of the handler of ctx was refused, and returns reason. Outside a
// handler it records nothing.
func RefuseStatement(ctx context.Context, reason error) error {
	if e := ofHandler(ctx); e != nil {
		e.refusal.CompareAndSwap(nil, &reason)
	}
	return reason
}

// Refused returns the first reason that was passed to [RefuseStatement], or nil. After a refusal, a part of the
// handler's work is missing, so the owner must not commit.
func (e *TxEnd) Refused() error {
	if reason := e.refusal.Load(); reason != nil {
		return *reason
	}
	return nil
}

// ofHandler returns the TxEnd of the innermost handler of ctx, or nil if its transaction has ended.
func ofHandler(ctx context.Context) *TxEnd {
	e, ok := ctx.Value(txEndKey{}).(*TxEnd)
	switch {
	case ok && e.OfRepository:
		return ofHandler(e.Context)
	case ok && !e.reached.Load():
		return e
	}
	return nil
}
