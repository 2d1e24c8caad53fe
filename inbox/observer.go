package inbox

import (
	"context"
	"slices"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
)

// Observer is notified of each step in the handling of an [Inbox]'s messages. Use it in a program
// without a semel.Service, or for your own monitoring. Otherwise set the service's Telemetry. The
// message waits for Observe, so Observe must return quickly. It must also be safe for concurrent
// use.
type Observer interface {
	Observe(ctx context.Context, e Event)
}

// ObserverFunc is a function that is an [Observer].
type ObserverFunc func(ctx context.Context, e Event)

// Observe calls f.
func (f ObserverFunc) Observe(ctx context.Context, e Event) { f(ctx, e) }

// Event describes one step of a consumer. Fields that do not belong to its Kind are
// zero.
type Event struct {
	Kind     EventKind
	Consumer string
	Message  *handler.Message // read only, and only while Observe runs
	Attempt  int              // from 1; 0 for events that belong to no attempt
	Outcome  handler.Outcome  // Settled
	Reason   string           // DeadLettered
	Err      error            // AttemptFailed, DeadLettered, Paused, Stuck; Resumed: the error of a gate, or nil
	Delay    time.Duration    // AttemptFailed: until the next attempt
	Messages int              // Taken: how many
	Took     time.Duration    // Settled: since it first had a worker; Resumed: of the outage
}

// EventKind says what happened.
type EventKind int

// The events. A message whose first attempt succeeds meets Claimed, Handled, Committing, Committed and
// Settled, in that order.
const (
	// Claimed: the processed id is written, but not committed yet.
	Claimed EventKind = iota + 1
	// Handled: the handler returned nil.
	Handled
	// Committing: COMMIT is about to be sent.
	Committing
	// Committed: the database has confirmed the commit.
	Committed
	// AttemptFailed: an attempt failed and another one will follow.
	AttemptFailed
	// DeadLettered: the message has become a dead letter, and that is committed.
	DeadLettered
	// Settled: the message has its outcome; it is acknowledged next.
	Settled
	// Paused: intake has stopped. The database or a gate (Err is a DependencyError) is
	// unavailable, many messages in a row are too old or stalled, or commits are lost.
	// An operator's pause has this event too. A message stalls if its error looks like an outage although
	// the database is available, or while another process makes its call to a provider.
	Paused
	// Resumed: the cause of the pause has ended.
	Resumed
	// Draining: Run's context ended, nothing new is started.
	Draining
	// Stuck: a handler ignored the end of its context; its goroutine is lost
	// until it returns.
	Stuck
	// Storing: the message is written to the inbox, but not committed yet.
	Storing
	// Taken: this process took messages from the inbox.
	Taken
	// Leaving: the message is removed from the inbox, so that the next of its key may run.
	// That is not committed yet.
	Leaving
	// Parking: the message is dead and blocks its key. That is not committed yet.
	Parking
)

var eventNames = [...]string{
	Claimed: "claimed", Handled: "handled", Committing: "committing", Committed: "committed",
	AttemptFailed: "attempt_failed", DeadLettered: "dead_lettered", Settled: "settled",
	Paused: "paused", Resumed: "resumed", Draining: "draining", Stuck: "stuck",
	Storing: "storing", Taken: "taken", Leaving: "leaving", Parking: "parking",
}

// String returns the event's name as it appears in logs and metrics.
func (k EventKind) String() string {
	if k > 0 && int(k) < len(eventNames) {
		return eventNames[k]
	}
	return "unknown"
}

// Observers returns an [Observer] that passes each event to all observers, in order. It
// skips nil elements. If one observer panics, the later ones still receive the event.
func Observers(observers ...Observer) Observer {
	return observerList(slices.DeleteFunc(slices.Clone(observers), func(o Observer) bool { return o == nil }))
}

// observerList defers the later observers, so that they run even if an earlier one panics.
type observerList []Observer

func (l observerList) Observe(ctx context.Context, e Event) {
	if len(l) > 0 {
		defer l[1:].Observe(ctx, e)
		l[0].Observe(ctx, e)
	}
}

// Tracer creates spans for the steps in the handling of a message. Use it in a program without a
// semel.Service, or for your own tracing. Otherwise set the service's Telemetry. The module
// telemetry/otel implements it. It must return quickly and be safe for concurrent use. A panic is
// logged.
type Tracer interface {
	// StartStep returns the context of a step: ctx, or ctx with more values. Nested steps,
	// user code and the [Observer] receive that context. Semel calls end once, when
	// the step is over. The outcome is 0 for user code, and after an error.
	StartStep(ctx context.Context, s Step) (_ context.Context, end func(handler.Outcome, error))
}

// Step describes a part of a message's path to a [Tracer].
type Step struct {
	Kind     StepKind
	Consumer string
	Message  *handler.Message // read only, and only until the step ends; StepBatch: the first one

	// Causes has one element for StepPrepare and StepHandle, and one for each message of
	// StepBatch. StartStep may set [handler.Cause.Trace].
	Causes []*handler.Cause
}

// StepKind says which part a [Step] is.
type StepKind int

// The first three kinds last from a message's first worker to its outcome, including its attempts in
// memory ([Config.QuickAttempts]) and COMMIT. The others are runs of user code, nested in one of those.
const (
	// StepDelivery: a message from the source of [Inbox.Run].
	StepDelivery StepKind = iota + 1
	// StepCall: a message from a call such as [Inbox.Process] or [Inbox.Store].
	StepCall
	// StepStored: a message from the inbox, which may be a retry or a replay.
	StepStored
	// StepPrepare: one run of [Config.Prepare], or of the prepare function of a
	// [handler.Prepared]. The latter is nested in its StepHandle.
	StepPrepare
	// StepHandle: one run of the handler. A [handler.Prepared] runs in two passes, one before its prepare
	// function and one after it, and the step includes both.
	StepHandle
	// StepBatch: one run of a [handler.BatchFunc] that was postponed to the end of a batch.
	// It is also the round trip that the [handler.Queued] handlers of a batch share.
	StepBatch
)

// eventAt maps each point of an attempt to its event.
var eventAt = [...]EventKind{
	attempt.Claimed: Claimed, attempt.Handled: Handled, attempt.Leaving: Leaving, attempt.Storing: Storing,
	attempt.Parking: Parking, attempt.Committing: Committing, attempt.Committed: Committed,
}

// Reached implements [attempt.Hooks].
func (m *inflight) Reached(ctx context.Context, p attempt.Point, number int) {
	if p == attempt.Claimed {
		m.resetTooOld()
	}
	m.in.reporter.observe(ctx, Event{Kind: eventAt[p], Message: m.Message, Attempt: number})
}
