package ratelimit

import (
	"context"
	"sync/atomic"
	"time"
)

// Sender is the context of a message that a source or the worker has delivered. The inbox can
// run such a message again without counting an attempt. Set its exported fields before the first use.
type Sender struct {
	context.Context //nolint:containedctx // this type is a context

	// WasRefused reports that a rate limit has refused the message before, perhaps in another process.
	WasRefused bool

	// Lines is set if the message may join a line, and is not in a line's turn now.
	Lines interface{ Has(Breaker) bool }

	// HeldElsewhere may be nil. It returns the time at which another process's breaker for the same
	// dependency held the message, or zero if the failure cannot confirm an outage.
	// It must be safe for concurrent use.
	HeldElsewhere func(b Breaker, failure error) (since time.Time)

	requests atomic.Int32
	given    givenErrors
}

type senderKey struct{}

// SenderOf returns the sender of ctx, or nil.
func SenderOf(ctx context.Context) *Sender {
	s, _ := ctx.Value(senderKey{}).(*Sender)
	return s
}

// Value implements [context.Context].
func (s *Sender) Value(key any) any {
	if key == (senderKey{}) {
		return s
	}
	return s.Context.Value(key)
}

// BeginAttempt forgets the requests of earlier attempts.
func (s *Sender) BeginAttempt() {
	s.requests.Store(0)
	s.given.reset()
}

// NoteRequest records a request outside the ledger, and reports whether it is the attempt's first.
// Another run would repeat that request, whereas it would skip a completed call of the ledger.
func (s *Sender) NoteRequest() (isFirst bool) { return s.requests.Add(1) == 1 }

// NoteUnsent takes back a request that was held.
func (s *Sender) NoteUnsent() { s.requests.Add(-1) }

// HasSent reports whether the attempt of ctx has made such a request.
func HasSent(ctx context.Context) bool {
	s := SenderOf(ctx)
	return s != nil && s.requests.Load() > 0
}

// HeldElsewhere is [Sender.HeldElsewhere] for the message of ctx.
func HeldElsewhere(ctx context.Context, b Breaker, failure error) (since time.Time) {
	s := SenderOf(ctx)
	if s == nil || s.HeldElsewhere == nil {
		return time.Time{}
	}
	return s.HeldElsewhere(b, failure)
}

// LeavesTrialsToLine reports whether the message of ctx must not test b, because messages wait in its line.
// Their turns make the trials, and limit the workers that hang in them.
func LeavesTrialsToLine(ctx context.Context, b Breaker) bool {
	s := SenderOf(ctx)
	return s != nil && s.Lines != nil && s.Lines.Has(b)
}
