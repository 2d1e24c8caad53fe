package txscope

import (
	"context"
	"fmt"
	"slices"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
)

// Unit is an open transaction or savepoint.
type Unit[T comparable] struct {
	Tx T

	// Commit keeps the writes.
	Commit func() error

	// Undo drops the writes. It must also work after Commit has failed, and after the context has ended.
	Undo func()

	independent bool // see [Scope]
}

// Beginner opens the units of one call of Run.
type Beginner[T comparable] interface {
	Transaction(ctx context.Context) (Unit[T], error)
	Savepoint(ctx context.Context, outer T) (Unit[T], error)
}

// Run calls work in a savepoint if ctx has a transaction for pool, and otherwise in a new transaction.
func (d Driver[P, T]) Run(ctx context.Context, pool P, begin Beginner[T], work func(context.Context, T) error) error {
	outer, err := d.Find(ctx, pool)
	switch {
	case err != nil:
		return control.RefuseStatement(ctx, err)
	case outer != nil:
		return d.inSavepoint(ctx, pool, outer, begin, work)
	}
	unit, err := begin.Transaction(ctx)
	if err != nil {
		return err
	}
	unit.independent = true
	end := &control.TxEnd{Context: ctx, OfRepository: true}
	defer end.Reach()
	return d.completeAndCallBack(end, pool, unit, work)
}

func (d Driver[P, T]) inSavepoint(ctx context.Context, pool P, outer *Scope[T], begin Beginner[T], work func(context.Context, T) error) error {
	if outer.inRun.Swap(true) {
		return control.RefuseStatement(ctx, errInRun)
	}
	defer outer.inRun.Store(false)
	unit, err := begin.Savepoint(ctx, outer.Tx)
	if err != nil {
		return err
	}
	unit.independent = outer.independent
	cause := handler.CauseFrom(ctx)
	if cause == nil {
		return d.completeAndCallBack(ctx, pool, unit, work)
	}
	before, undo := *cause, unit.Undo
	unit.Undo = func() {
		undo()
		RestoreCallbacks(cause, before)
	}
	return d.complete(ctx, pool, unit, work)
}

// completeAndCallBack collects the AfterCommit callbacks of work, and runs them if unit commits.
func (d Driver[P, T]) completeAndCallBack(ctx context.Context, pool P, unit Unit[T], work func(context.Context, T) error) error {
	cause := withoutCallbacks(handler.CauseFrom(ctx))
	if err := d.complete(handler.WithCause(ctx, cause), pool, unit, work); err != nil {
		return err
	}
	cause.Committed()
	return nil
}

// complete calls work and commits unit. It undoes unit after an error or a panic, and if ctx has ended.
func (d Driver[P, T]) complete(ctx context.Context, pool P, unit Unit[T], work func(context.Context, T) error) error {
	scope, committed := &Scope[T]{Tx: unit.Tx, independent: unit.independent, ofRun: true}, false
	defer func() {
		scope.ended.Store(true)
		if !committed {
			unit.Undo()
		}
	}()
	if err := work(d.enter(ctx, pool, scope), unit.Tx); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if scope.inRun.Swap(true) {
		return control.RefuseStatement(ctx, errInRun) // a goroutine of work is halfway through its savepoint
	}
	err := unit.Commit()
	committed = err == nil
	return err
}

// withoutCallbacks returns the Cause for a new transaction, whose commit runs only its own callbacks.
func withoutCallbacks(outer *handler.Cause) *handler.Cause {
	if outer == nil {
		return &handler.Cause{}
	}
	cause := &handler.Cause{
		Consumer: outer.Consumer, Message: outer.Message, MessageID: outer.MessageID,
		Attempt: outer.Attempt, Replay: outer.Replay, Trace: outer.Trace,
	}
	cause.Keep(outer.Kept())
	return cause
}

// RestoreCallbacks drops the AfterCommit callbacks that cause has got since it was copied to before. Its
// trace, kept value and outcome stay, because they do not describe a write that was rolled back.
func RestoreCallbacks(cause *handler.Cause, before handler.Cause) {
	before.Trace = cause.Trace
	before.Keep(cause.Kept())
	before.End(cause.Outcome())
	*cause = before
}

// CheckIsolation returns an error unless the isolation level of the open transaction is at least as strict as
// wanted. read runs a query in that transaction. The levels have PostgreSQL's names, and may be empty.
func CheckIsolation(ctx context.Context, wanted string, read func(query string, result *string) error) error {
	if wanted == "" || wanted == "read uncommitted" || wanted == "read committed" {
		return nil
	}
	var current string
	if err := read(`SELECT current_setting('transaction_isolation')`, &current); err != nil {
		return fmt.Errorf("read the isolation level: %w", err)
	}
	rising := []string{"repeatable read", "serializable"}
	switch needed := slices.Index(rising, wanted); {
	case needed < 0:
		return control.RefuseStatement(ctx, fmt.Errorf("PostgreSQL has no isolation level %q", wanted))
	case slices.Index(rising, current) < needed:
		return control.RefuseStatement(ctx, fmt.Errorf("a savepoint cannot raise the isolation level from %s to %s: begin the enclosing transaction at that level, as with the inbox's Config.TxOptions", current, wanted))
	}
	return nil
}
