package handler

import (
	"context"
	"fmt"
)

// Cause identifies the message that a handler is processing, and the current attempt. Semel adds it
// to the context of the handler and of inbox.Config.Prepare, where you can read it with
// [CauseFrom]. The outbox uses it to fill in the unset fields of events, and the call ledger uses
// it to identify calls. It is not safe for concurrent modification.
type Cause struct {
	// Consumer is the name of the consumer whose handler runs.
	Consumer string

	// Message is the message being handled.
	Message *Message

	// MessageID is the id under which Semel records the message as processed. Semel also sets it
	// for a message without an ID, and keeps it for retries and replays.
	// dedup.ID(MessageID).String() is its text. If it is zero, dedup.MessageID of the message's id
	// applies.
	//
	// If the message has no ID, this text replaces it in logs, in the call ledger's Call.Message,
	// and as the cause of outbox events. In a [BatchFunc], read it from the context of [ContextOf].
	MessageID [16]byte

	// Attempt is the number of this attempt, starting at 1, or 0 if unknown.
	Attempt int

	// Replay reports whether an operator is replaying the message.
	Replay bool

	// Trace holds the traceparent and tracestate of this attempt, if a tracer has
	// set them. Events and timers inherit them instead of those of Message.
	Trace Headers

	kept        any
	outcome     Outcome
	afterCommit []func()

	// queued holds the statements of a [Queued] handler until the end of the batch.
	queued *queue
}

// Keep passes value from inbox.Config.Prepare to the handler of the same attempt, which starts
// after Prepare returns nil. With [Prepared], return the value from your prepare function instead.
// For values that must outlive the attempt, use the call ledger.
func (c *Cause) Keep(value any) { c.kept = value }

// Kept returns the value passed to [Cause.Keep], or nil.
func (c *Cause) Kept() any { return c.kept }

// End replaces the outcome [Processed] with [Superseded] or [Skipped], provided
// that the handler returns nil. It ignores other outcomes. Call it from the
// handler's goroutine while the handler runs. It has no effect in Prepare.
func (c *Cause) End(outcome Outcome) {
	if outcome == Superseded || outcome == Skipped {
		c.outcome = outcome
	}
}

// Outcome returns the outcome that the message gets if the handler returns nil.
//
// Use it in the unit test of a handler that calls [Cause.End].
func (c *Cause) Outcome() Outcome {
	if c.outcome == 0 {
		return Processed
	}
	return c.outcome
}

// AfterCommit registers f to run after the handler's transaction commits. f must return quickly.
// The handler's context has ended by then, so f needs [context.WithoutCancel] to send a request,
// for example to a cache.
//
// If the transaction does not commit, f never runs. It also does not run if the response to the
// COMMIT is lost, or if the wait for a synchronous standby is cancelled. Call AfterCommit from the
// handler's goroutine while the handler is running, from another callback, or inside sqltx.Run or
// pgxtx.Run. If you call it anywhere else, for example in a prepare step, f never runs.
//
// A failed Run drops the functions that were registered in it, and so does the
// rollback of a savepoint from tx.Begin. A savepoint in SQL, such as that of GORM's Transaction,
// drops none. So register f after such a savepoint has succeeded.
//
// Outside a handler and Run, [CauseFrom] returns nil, and AfterCommit then calls f at once. So
// code that follows its own commit can serve both handlers and HTTP requests. In a handler, pass its
// context on, or f runs before the commit.
func (c *Cause) AfterCommit(f func()) {
	if c == nil {
		f()
		return
	}
	c.afterCommit = append(c.afterCommit, f)
}

// Committed runs the functions registered with [Cause.AfterCommit].
//
// Semel calls it after the commit, and a handler's unit test may do so. A handler must not call it.
//
// A function that a callback registers runs after all those from before the commit. If callbacks are nested
// more than 100 deep, as when one always registers itself again, Committed drops the rest of that chain, runs
// the other callbacks, and panics. A consumer logs that panic, and the message stays settled. In a
// transaction without a message, the panic reaches the caller of Run, or the HTTP server.
func (c *Cause) Committed() {
	for _, f := range c.takeCallbacks() {
		f()
	}

	tooDeep := false
	for _, nested := range c.takeCallbacks() {
		if !c.runCallback(nested, 2) {
			tooDeep = true
		}
	}
	if tooDeep {
		panic(fmt.Sprintf("handler: AfterCommit callbacks are nested more than %d deep: a callback must not keep registering itself", maxCallbackDepth))
	}
}

const maxCallbackDepth = 100

// runCallback calls f, and then the callbacks that f registers. It stops and returns false at the first one
// beyond maxCallbackDepth. It goes depth first, because a callback that registers itself twice would fill
// the memory long before it reached that depth level by level.
func (c *Cause) runCallback(f func(), depth int) bool {
	if depth > maxCallbackDepth {
		return false
	}
	f()
	for _, nested := range c.takeCallbacks() {
		if !c.runCallback(nested, depth+1) {
			return false
		}
	}
	return true
}

func (c *Cause) takeCallbacks() []func() {
	callbacks := c.afterCommit
	c.afterCommit = nil
	return callbacks
}

type causeKey struct{}

// WithCause returns a copy of ctx that carries cause. Semel calls it for
// each attempt. Call it yourself only to run a handler without an inbox, as in
// a unit test. Code outside a handler can also use it to pass [Cause.Trace] to a
// timer that it schedules.
func WithCause(ctx context.Context, cause *Cause) context.Context {
	return context.WithValue(ctx, causeKey{}, cause)
}

// CauseFrom returns the Cause in ctx, or nil if there is none.
//
// A transaction without a message has a Cause too, for [Cause.AfterCommit]: that of an HTTP handler of
// package idempotency, and one that Run of sqltx or pgxtx begins outside a handler. Its Message is nil.
func CauseFrom(ctx context.Context) *Cause {
	cause, _ := ctx.Value(causeKey{}).(*Cause)
	return cause
}
