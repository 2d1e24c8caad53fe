package request

import (
	"context"
	"time"
)

// Message is the context of a message's user code. Set its exported fields before the first use. It is then
// safe for concurrent use.
type Message struct {
	context.Context //nolint:containedctx // this type is a context

	// Backlogs must not be nil.
	Backlogs Backlogs

	// ShortLease is set for a stored message that has only a short lease.
	ShortLease Lease

	// Log describes the present attempt. It omits the requests of the ledger's calls, because the message's
	// next run skips the calls that have completed.
	Log Log

	// FromCaller reports that the message belongs to a call such as Process, and not to a source or the poller.
	FromCaller bool

	// WasRateLimited reports that the message has met a rate limit before, perhaps in another process.
	WasRateLimited bool
}

// Lease keeps other workers away from a stored message. With a short lease, another process can take over soon
// after a crash. But it must not take over early during a call that it could not repeat.
type Lease interface {
	// ExtendLease gives the message its full lease, and returns 0. If that fails, it returns the duration of
	// the full lease. It must not be called inside the handler's transaction, which locks the message's row.
	ExtendLease(ctx context.Context) (missing time.Duration)
}

type messageKey struct{}

// MessageOf returns the message of ctx, or nil.
func MessageOf(ctx context.Context) *Message {
	m, _ := ctx.Value(messageKey{}).(*Message)
	return m
}

// Value implements [context.Context].
func (m *Message) Value(key any) any {
	if key == (messageKey{}) {
		return m
	}
	return m.Context.Value(key)
}

// WouldRepeat reports whether the message of ctx would repeat a request that it should send only once, if it
// waited in the backlog of b.
func WouldRepeat(ctx context.Context, b Breaker) bool {
	m := MessageOf(ctx)
	if m == nil {
		return false
	}
	m.Log.lock()
	defer m.Log.mu.Unlock()
	return m.Log.wouldRepeat(b)
}
