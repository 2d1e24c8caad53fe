package handler

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/provider/twopass"
)

var errQueuedLate = errors.New("a statement or event was queued after the handler had returned, and was not sent: a callback must not queue")

// sendCollected serves all queued handlers. The engine tells collections apart by this
// address, so the routes of a [Mux] share one round trip.
var sendCollected = func(ctx context.Context, tx pgx.Tx, _ []*Message, causes []*Cause) error {
	queues := make([]*queue, len(causes))
	var earliest time.Time
	for i, cause := range causes {
		queues[i] = cause.queued
		if own := cause.queued.deadline; !own.IsZero() && (earliest.IsZero() || own.Before(earliest)) {
			earliest = own
		}
	}
	if earliest.IsZero() {
		return send(ctx, tx, queues...)
	}
	// The middleware has returned, but a limit such as that of Timeout must still hold.
	ctx, cancel := context.WithDeadline(ctx, earliest)
	defer cancel()
	if err := send(ctx, tx, queues...); err != nil {
		return err
	}
	return ctx.Err()
}

// Queued returns a handler for a function that queues its statements on b instead of sending them.
// Use it if the statements do not depend on each other's results, and an ordinary handler is too
// slow even in batches. The statements for all messages in a transaction are sent in one round
// trip, in the order in which the handlers ran. The inbox's Config.MaxBatch limits the number of
// messages, and defaults to 1. The handler is safe for concurrent use if f is.
//
// f runs for one message, with that message's context. If it returns an error, none of the
// statements in b are sent. The arguments of its statements are encoded later, so it must not reuse
// their memory. Statements that control the transaction, such as COMMIT or SAVEPOINT, are rejected.
//
// To check a result, set a callback such as [pgx.QueuedQuery.Exec]. Its error fails the
// message. It may call [Cause.End] and [Cause.AfterCommit]. If it queues on b, the attempt
// fails. In a batch it runs after the middleware has returned, so ctx may have ended.
//
// A callback runs after all statements are sent. Its error rolls them all back, but it cannot skip
// a later statement. Put the condition of a write into its SQL instead.
//
// If a statement or a callback fails in a batch, the transaction is rolled back. Semel
// then runs each message alone, and only those runs count as attempts.
//
// The handler works behind a [Mux] and middleware. If middleware has used the transaction before
// the handler, the statements of that message are sent at once. The same holds if a statement has a
// semicolon before its end, even in a literal. Middleware that uses the transaction after the
// handler makes each message run alone. A deadline such as that of [Timeout] still applies.
//
// It panics if f is nil.
//
// Several queued routes of a [Mux] share the round trip. A callback that returns nil undoes no
// statement, even if it calls [Skip]. The earliest deadline of the messages limits the shared round
// trip. If it passes, each message runs alone.
//
// In a batch, middleware sees the error of f, but no error of a statement or a callback. It sees
// that error when the message runs again alone. As with [Batch], the statements of dedup's version
// guard do not count as a use of the transaction if the entity is the message's key.
func Queued(f func(ctx context.Context, b *pgx.Batch, msg *Message) error) Func {
	if f == nil {
		panic("handler: Queued handler is nil")
	}
	return func(ctx context.Context, tx pgx.Tx, msg *Message) error {
		q := &queue{}
		if err := f(ctx, &q.batch, msg); err != nil {
			return err
		}
		q.statements = q.batch.QueuedQueries
		if len(q.statements) == 0 {
			twopass.NoteEmptyQueue(ctx)
			return nil
		}
		if err := q.check(); err != nil {
			return err
		}
		if q.postpone(ctx, tx, msg) {
			return nil
		}
		return send(ctx, tx, q)
	}
}

// QueuedJSON is like [Queued], but for JSON payloads. The payload is decoded into a new T, by the
// rules of [JSON].
//
// It panics if f is nil, or if the fields of the struct T are all unexported.
func QueuedJSON[T any](f func(ctx context.Context, b *pgx.Batch, value T, msg *Message) error) Func {
	if f == nil {
		panic("handler: QueuedJSON handler is nil")
	}
	decode := jsonDecoder[T]()
	return Queued(func(ctx context.Context, b *pgx.Batch, msg *Message) error {
		var value T
		if err := decode(msg, &value); err != nil {
			return err
		}
		return f(ctx, b, value, msg)
	})
}

// queue holds the work of one call of a queued handler.
type queue struct {
	// batch belongs to the user's function. statements is its content when that function returned.
	batch      pgx.Batch
	statements []*pgx.QueuedQuery

	// deadline is that of the handler's context, or zero. It is set if the sending is postponed.
	deadline time.Time
}

// check refuses statements that control the transaction. After a ROLLBACK, the server would
// commit the rest of the round trip without its claims, including the neighbours' statements.
func (q *queue) check() error {
	for i, statement := range q.statements {
		if command := transactionCommand(statement.SQL); command != "" {
			return fmt.Errorf("queued statement %d is %s: a queued handler must not control the transaction", i+1, command)
		}
	}
	return nil
}

// postpone reports whether the engine will send the statements at the end of its batch.
func (q *queue) postpone(ctx context.Context, tx pgx.Tx, msg *Message) bool {
	engine, ok := tx.(collector)
	cause := CauseFrom(ctx)

	// The message's Cause carries q to sendCollected, and has room for only one queue. Collect refuses the
	// message if it is not in a batch.
	canCarry := cause != nil && cause.queued == nil
	if !ok || !canCarry || !q.canShare() || !engine.Collect(&sendCollected, msg, cause) {
		return false
	}
	q.deadline, _ = ctx.Deadline()
	cause.queued = q
	return true
}

// canShare reports whether the statements may travel with those of other messages. The simple
// protocol accepts several statements in one text, whose results would reach a neighbour's callbacks.
func (q *queue) canShare() bool {
	for _, statement := range q.statements {
		if !isOneStatement(statement.SQL) {
			return false
		}
	}
	return true
}

// send runs the statements of queues and their callbacks, in one round trip.
func send(ctx context.Context, tx pgx.Tx, queues ...*queue) error {
	all := &pgx.Batch{QueuedQueries: make([]*pgx.QueuedQuery, 0, len(queues)*len(queues[0].statements))}
	for _, q := range queues {
		all.QueuedQueries = append(all.QueuedQueries, q.statements...)
	}
	isolateCallbacks(all.QueuedQueries)
	if err := tx.SendBatch(ctx, all).Close(); err != nil {
		return err
	}
	for _, q := range queues {
		if q.batch.Len() > len(q.statements) {
			return errQueuedLate
		}
	}
	return nil
}
