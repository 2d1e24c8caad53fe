package handler

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// BatchFunc handles one or more messages in one transaction, usually with set-based SQL. The rules
// of [Func] apply. No two messages in a call have the same id, or the same non-empty key.
//
// After an error the transaction is rolled back. Semel then calls the function separately for each
// message, and only those calls count as attempts.
type BatchFunc func(ctx context.Context, tx pgx.Tx, msgs []*Message) error

// BatchErrors lets a [BatchFunc] return an error for each message, by index. It means
// success if all elements are nil. A length other than that of the messages is an error.
type BatchErrors []error

// Error joins the texts of the errors.
func (e BatchErrors) Error() string { return fmt.Sprint(errors.Join(e...)) }

// collector is the engine's transaction. Collect reports false outside a batch. Otherwise
// the engine calls run before COMMIT, with all messages that were collected for it. run is a
// pointer because Go cannot compare functions: the engine groups the messages by that address.
type collector interface {
	Collect(run *func(context.Context, pgx.Tx, []*Message, []*Cause) error, msg *Message, cause *Cause) bool
}

// Batch returns a handler that passes all its messages in one transaction to f, in a single call.
// Use it if one statement can do the work for many messages, and an ordinary handler is too slow
// even in batches. inbox.Config.MaxBatch limits the number of messages, and defaults to 1. Call
// Batch once and reuse the handler. It is safe for concurrent use if f is.
//
// The handler works behind a [Mux] and middleware. In a batch, middleware returns before
// f runs, so its deadlines and context values do not reach f. Middleware that uses the
// transaction after the handler makes each message run alone.
//
// If middleware has used the transaction before the handler, f receives that message immediately,
// in a separate call. The middleware of the next message then sees the writes of f, so a check such
// as "skip if already paid" stays correct.
//
// The statements of dedup's version guard cause no separate call if the guarded entity is the
// message's key, because the messages of a batch have different keys. If the guarded entity is
// instead the key of an earlier message in the batch, each message runs alone.
//
// The context of f has no [Cause]. Use [ContextOf] for work on behalf of one message.
func Batch(f BatchFunc) Func {
	run := f.run
	return func(ctx context.Context, tx pgx.Tx, msg *Message) error {
		if c, ok := tx.(collector); ok && c.Collect(&run, msg, CauseFrom(ctx)) {
			return nil
		}
		return run(ctx, tx, []*Message{msg}, []*Cause{CauseFrom(ctx)})
	}
}

type causesKey struct{}

// ContextOf returns the context of a [BatchFunc] with the [Cause] of one of its messages.
// An outbox event written with it inherits that message's correlation and trace. For any
// other context or message it returns ctx.
func ContextOf(ctx context.Context, msg *Message) context.Context {
	if causes, _ := ctx.Value(causesKey{}).(map[*Message]*Cause); causes[msg] != nil {
		return WithCause(ctx, causes[msg])
	}
	return ctx
}

func (f BatchFunc) run(ctx context.Context, tx pgx.Tx, msgs []*Message, causes []*Cause) error {
	byMessage := make(map[*Message]*Cause, len(msgs))
	for i, msg := range msgs {
		byMessage[msg] = causes[i]
	}
	err := f(context.WithValue(WithCause(ctx, nil), causesKey{}, byMessage), tx, msgs)

	each, ok := err.(BatchErrors) //nolint:errorlint // a wrapped list is a failure, even if it is empty
	switch {
	case !ok:
		return err
	case len(each) != len(msgs):
		return fmt.Errorf("batch handler returned %d results for %d messages", len(each), len(msgs))
	case len(each) == 1:
		return each[0]
	}
	return errors.Join(each...)
}
