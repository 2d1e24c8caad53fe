// Package txscope carries a transaction in a context, for packages sqltx and pgxtx.
//
// It has one rule. Code that runs inside a transaction gets that transaction or an error. It gets
// its pool only after [Without], because a write through the pool would survive a rollback.
// In a handler, a refused statement also fails the attempt, even if the code ignores that error.
package txscope

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/semel-go/semel/internal/control"
)

var errInRun = errors.New("the transaction is in use by a call of Run: pass on the context that Run provides, and use it in one goroutine at a time")

// Driver joins pools of type P with their transactions of type T.
type Driver[P, T comparable] struct {
	// Package is the name of the public package, for errors.
	Package string

	// WithName is the function that a handler must call, for errors.
	WithName string

	// ErrEnded is the driver's own error for an ended transaction.
	ErrEnded error
}

// Scope is a context in which Tx takes the place of one pool.
type Scope[T comparable] struct {
	Tx T

	// independent is set if Run has begun Tx, which therefore commits without a handler.
	independent bool

	// ofRun is set if Run has opened the scope, and not With.
	ofRun bool

	// ended is set once the Run that has opened the scope returns. After With, Tx reports its own end.
	ended atomic.Bool

	// inRun is set while a Run has a savepoint in this scope. Its rollback would also
	// undo the statements that another goroutine has sent meanwhile.
	inRun atomic.Bool
}

// Refusal is the reason why a repository gets neither a transaction nor its pool.
type Refusal struct {
	ctx    context.Context //nolint:containedctx // a statement may bring another context than the handler's
	reason error
}

// NewRefusal returns the refusal of a repository that has asked for the transaction of ctx.
func NewRefusal(ctx context.Context, reason error) Refusal { return Refusal{ctx: ctx, reason: reason} }

// Reason returns the reason, and has no effect on the handler.
func (r Refusal) Reason() error { return r.reason }

// Fail returns the reason as the error of a statement, and keeps the handler from committing.
func (r Refusal) Fail() error { return control.RefuseStatement(r.ctx, r.reason) }

// poolKey leads to the *Scope of a pool, which is nil after Without.
type poolKey[P comparable] struct{ pool P }

// packageKey leads to the Package of the innermost scope of any pool.
type packageKey struct{}

// With returns a context in which tx takes the place of pool.
func (d Driver[P, T]) With(ctx context.Context, pool P, tx T) context.Context {
	return d.enter(ctx, pool, &Scope[T]{Tx: tx})
}

// Without returns a context in which pool has no transaction.
func (Driver[P, T]) Without(ctx context.Context, pool P) context.Context {
	return context.WithValue(ctx, poolKey[P]{pool}, (*Scope[T])(nil))
}

// Find returns the scope of pool. It returns nil and no error if the caller may use pool itself.
func (d Driver[P, T]) Find(ctx context.Context, pool P) (*Scope[T], error) {
	scope, known := ctx.Value(poolKey[P]{pool}).(*Scope[T])
	var none T
	switch {
	case !known:
		return nil, d.checkOutside(ctx)
	case scope == nil:
		return nil, nil //nolint:nilnil // no scope is a result
	case scope.Tx == none:
		return nil, fmt.Errorf("the transaction that was passed to %s is nil", d.WithName)
	case scope.ended.Load():
		return nil, fmt.Errorf("the context has outlived its call of Run: %w", d.ErrEnded)
	case scope.inRun.Load():
		return nil, errInRun
	}
	return scope, nil
}

// TxOf returns the transaction that ctx has for pool, even if it is in use or has ended, or else the zero value.
func (Driver[P, T]) TxOf(ctx context.Context, pool P) (tx T) {
	if scope, _ := ctx.Value(poolKey[P]{pool}).(*Scope[T]); scope != nil {
		return scope.Tx
	}
	return tx
}

// IsIndependent reports whether ctx has left any outer transaction for pool: by Without, or for a new one of Run.
func (Driver[P, T]) IsIndependent(ctx context.Context, pool P) bool {
	scope, known := ctx.Value(poolKey[P]{pool}).(*Scope[T])
	return known && (scope == nil || scope.independent)
}

// InRun reports whether ctx belongs to the work of a Run for pool.
func (Driver[P, T]) InRun(ctx context.Context, pool P) bool {
	scope, _ := ctx.Value(poolKey[P]{pool}).(*Scope[T])
	return scope != nil && scope.ofRun
}

// Share returns a context in which other has the scope that ctx has for pool.
func (Driver[P, T]) Share(ctx context.Context, pool, other P) context.Context {
	return context.WithValue(ctx, poolKey[P]{other}, ctx.Value(poolKey[P]{pool}))
}

// checkOutside returns an error if ctx belongs to a transaction, although it has none for the pool.
func (d Driver[P, T]) checkOutside(ctx context.Context) error {
	switch other, _ := ctx.Value(packageKey{}).(string); {
	case other == d.Package:
		return fmt.Errorf("the context has a transaction for another pool: pass this pool to %s too, or to %s.Without if it leads to another database", d.WithName, d.Package)
	case other != "":
		return fmt.Errorf("the context has a transaction of %s, but this code needs one of %s: pass that to %s, or pass this pool to %[2]s.Without", other, d.Package, d.WithName)
	case control.InTx(ctx):
		return fmt.Errorf("the handler has not passed its transaction on: call %s, and use the context that it returns", d.WithName)
	}
	return nil
}

func (d Driver[P, T]) enter(ctx context.Context, pool P, scope *Scope[T]) context.Context {
	return context.WithValue(context.WithValue(ctx, packageKey{}, d.Package), poolKey[P]{pool}, scope)
}
