package attempt

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
)

// Hooks connect an attempt with user code. No method may panic.
type Hooks interface {
	// Call runs f and returns the zero result if it succeeds.
	Call(ctx context.Context, f handler.Func, tx pgx.Tx, msg *handler.Message) result.Result
	// Guard runs steps in one other goroutine, and returns the zero result if steps returns.
	// If user code calls runtime.Goexit, or is stuck after ctx has ended, steps never continues.
	Guard(ctx context.Context, steps func(Caller)) result.Result
	// AfterCommit runs the functions that the handler registered.
	AfterCommit(ctx context.Context, cause *handler.Cause)
	// Reached tells the consumer's observer that the attempt has reached p.
	Reached(ctx context.Context, p Point, attempt int)
}

// Caller runs the user code of an item within [Hooks.Guard].
type Caller interface {
	// Call runs f on the calling goroutine and returns the zero result if it succeeds.
	Call(ctx context.Context, it *Item, f handler.Func, tx pgx.Tx, msg *handler.Message) result.Result
}

// Point is a place in an attempt. The events of package inbox document each one.
type Point int8

// The points.
const (
	Claimed Point = iota
	Handled
	Leaving
	Storing
	Parking
	Committing
	Committed
)

// reach tells the observer that the item has reached p. At Storing and Parking no handler runs, so they
// report the number of the last failed attempt. The other points report the next number.
func (it *Item) reach(ctx context.Context, p Point) {
	attempt := it.Failures.Attempts
	if p != Storing && p != Parking {
		attempt++
	}
	it.Hooks.Reached(ctx, p, attempt)
}
