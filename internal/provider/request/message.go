package request

import (
	"context"
	"sync/atomic"
	"time"
)

// Message is the context of a message whose handling may send requests to a provider. The inbox and the
// HTTP transport share facts through it. Only a message from a source or from the inbox's table has one.
// The inbox can run such a message again without counting an attempt. Set the exported fields before the
// first use.
type Message struct {
	context.Context //nolint:containedctx // this type is a context

	// IsCallers reports that the message belongs to a call such as Process, and not to a source or the poller.
	IsCallers bool

	// WasRefused reports that a rate limit has refused the message before, perhaps in another process.
	WasRefused bool

	Lines Lines

	// ShortLease is set for a stored message that has only a short lease.
	ShortLease Lease

	requests atomic.Int32 // the attempt's requests outside the ledger: see [Message.NoteRequest]
	given    givenErrors  // the errors that the attempt's requests have got: see given.go
}

// Lease keeps other workers away from a stored message. With a short lease, another process can take over soon
// after a crash. But it must not take over early during a call that it could not repeat.
type Lease interface {
	// ExtendLease gives the message its full lease, and returns 0. If that fails, it returns the duration of
	// the full lease. It must not be called inside the handler's transaction, which locks the message's row.
	ExtendLease(ctx context.Context) (missing time.Duration)
}

type messageKey struct{}

// MessageOf returns the sender of ctx, or nil.
func MessageOf(ctx context.Context) *Message {
	s, _ := ctx.Value(messageKey{}).(*Message)
	return s
}

// Value implements [context.Context].
func (s *Message) Value(key any) any {
	if key == (messageKey{}) {
		return s
	}
	return s.Context.Value(key)
}

// BeginAttempt forgets the requests of earlier attempts.
func (s *Message) BeginAttempt() {
	s.requests.Store(0)
	s.given.reset()
}

// NoteRequest records a request outside the ledger (package dedup/calls), and reports whether it is the
// attempt's first. If a limit holds the first request back, the attempt can end, and the message can run
// again later. At a later request, a new run would send the earlier requests again. Calls of the ledger are
// not counted, because a new run skips those that have completed.
func (s *Message) NoteRequest() (isFirst bool) { return s.requests.Add(1) == 1 }

// NoteUnsent undoes [Message.NoteRequest] for a request that a limit has kept from being sent.
func (s *Message) NoteUnsent() { s.requests.Add(-1) }

// HasSent reports whether the attempt of ctx has sent a request outside the ledger.
func HasSent(ctx context.Context) bool {
	s := MessageOf(ctx)
	return s != nil && s.requests.Load() > 0
}
