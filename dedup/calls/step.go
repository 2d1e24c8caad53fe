package calls

import (
	"context"
	"fmt"

	"github.com/semel-go/semel/handler"
)

// Step returns a prepare function for [handler.Prepared] that makes one call through
// [Ledger.Do]. send is a [Func] that also gets the message's value. The handler gets the
// stored result, so it needs no [Ledger.Result].
//
// The name identifies the call among those of its message. Keep it stable: under a new
// name, a message that is retried makes the call again. The function is safe for
// concurrent use if send is.
//
// It panics if l or send is nil, or if [Ledger.Check] rejects name or o.
//
// No call is made for a duplicate, or for a message that is still waiting for an earlier message
// with the same key.
//
// To use database/sql or GORM in the handler, put that code in a function f that takes a *sql.Tx, and let
// the handler return sqltx.Func(f)(ctx, tx, msg).
func Step[T any](
	l *Ledger, name string, send func(ctx context.Context, key string, value T) (result []byte, err error), o Options,
) func(ctx context.Context, value T, msg *handler.Message) ([]byte, error) {
	mustBeValid("Step", l, name, send != nil, o)
	return func(ctx context.Context, value T, msg *handler.Message) ([]byte, error) {
		call := func(ctx context.Context, key string) ([]byte, error) { return send(ctx, key, value) }
		return l.Do(ctx, msg, name, call, o)
	}
}

// mustBeValid panics if the arguments of a constructor are invalid.
func mustBeValid(constructor string, l *Ledger, name string, hasFunctions bool, o Options) {
	if l == nil || !hasFunctions {
		panic("calls: " + constructor + " ledger or function is nil")
	}
	if err := l.Check(name, o); err != nil {
		panic(fmt.Sprintf("calls: %s: %v", constructor, err))
	}
}
