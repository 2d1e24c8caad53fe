package httpbreaker

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
)

// slots enforces [Config.MaxConcurrent] for one breaker. It is safe for concurrent use.
//
// A request has its slot until its response body ends. But programs often defer the Close of one
// response and send the next request. So once the headers have arrived, the same attempt may use
// that slot again. It would otherwise wait for itself. An attempt is one run of a message's handler
// or prepare function.
type slots struct {
	size    int
	breaker *breaker.Breaker

	mu      sync.Mutex // guards the fields below, and each slot and ticket
	taken   []*slot
	waiting []*ticket

	// wake holds the channels that wait for a free slot: see [slots.Free].
	wake []chan<- struct{}
}

// slot is one of the MaxConcurrent places. It exists only while it has users.
type slot struct {
	// attempt identifies the attempt that has the slot. It is nil outside a handler or a prepare step.
	attempt *handler.Cause

	// users counts the requests that have the slot. A call of the ledger (package dedup/calls) that
	// reserves the slot for its next request counts too: see [ticket.Keep].
	users int

	// unanswered is the request that waits for its headers, or nil.
	unanswered *ticket
}

// ticket is the claim of one request to a slot. It implements [request.Slot], and is nil
// if MaxConcurrent is not set. Its methods then do nothing.
type ticket struct {
	slots    *slots
	attempt  *handler.Cause
	patience request.SlotWait

	// granted is closed when the request gets its slot. slot is set from then until the request's end.
	slot    *slot
	granted chan struct{}
}

func (ss *slots) newTicket(ctx context.Context) *ticket {
	if ss.size <= 0 {
		return nil
	}
	return &ticket{slots: ss, attempt: handler.CauseFrom(ctx), granted: make(chan struct{})}
}

// Size implements [request.Cap].
func (ss *slots) Size() int { return ss.size }

// Free implements [request.Cap].
func (ss *slots) Free(wake chan<- struct{}) int {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	free := max(ss.size-len(ss.taken), 0)
	if free == 0 && !slices.Contains(ss.wake, wake) {
		ss.wake = append(ss.wake, wake)
	}
	return free
}

func (ss *slots) isInUse() bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return len(ss.taken) > 0
}

// Take implements [request.Slot]. If the breaker would reject the request, it does not wait.
func (t *ticket) Take(ctx context.Context, p request.SlotWait) error {
	if t == nil {
		return nil
	}
	ss := t.slots
	rejection := &breaker.OpenError{Breaker: ss.breaker, RetryIn: ss.breaker.RetryIn()}
	if rejection.RetryIn > 0 { // the breaker would reject the request, and is then the reason to report
		p = request.NoWait
	} else {
		rejection.Err = &request.FullError{Cap: ss}
	}
	if ss.enter(t, p) || p != request.NoWait && t.wait(ctx) {
		return nil
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%w: %w", rejection, ctx.Err())
	}
	return rejection
}

// enter reports whether t has a slot. Otherwise it queues t, unless p is NoWait. A higher p goes first:
// see [request.SlotWait].
func (ss *slots) enter(t *ticket, p request.SlotWait) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if t.slot != nil || ss.grant(t) {
		return true
	}
	if p != request.NoWait {
		place := len(ss.waiting)
		for place > 0 && ss.waiting[place-1].patience < p {
			place--
		}
		t.patience, ss.waiting = p, slices.Insert(ss.waiting, place, t)
	}
	return false
}

// wait waits for the slot of a queued ticket, and reports whether it came in time. [request.SlotWait]
// explains the timeouts.
func (t *ticket) wait(ctx context.Context) bool {
	var timeout <-chan time.Time
	switch deadline, ok := ctx.Deadline(); {
	case ok && t.patience == request.ShortWait:
		timeout = time.After(time.Until(deadline) / 4)
	case ok && t.patience == request.MustSend:
		timeout = time.After(time.Until(deadline) / 2)
	}
	select {
	case <-t.granted:
		return true
	case <-timeout:
	case <-ctx.Done():
	}
	ss := t.slots
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.waiting = slices.DeleteFunc(ss.waiting, func(other *ticket) bool { return other == t })
	if t.slot == nil && t.patience == request.MustSend && ctx.Err() == nil {
		// Exceed MaxConcurrent. An earlier request of this call may have had an effect, so failing would
		// leave the call's outcome unknown.
		t.occupy(ss.add(t.attempt))
	}
	return t.slot != nil
}

// grant gives t a slot of its own attempt, or a free one, and reports whether there was any. The caller
// holds mu.
func (ss *slots) grant(t *ticket) bool {
	own := slices.IndexFunc(ss.taken, func(s *slot) bool { return s.attempt == t.attempt && s.unanswered == nil })
	switch {
	case own >= 0 && t.attempt != nil:
		t.occupy(ss.taken[own])
	case len(ss.taken) < ss.size:
		t.occupy(ss.add(t.attempt))
	default:
		return false
	}
	return true
}

func (ss *slots) add(attempt *handler.Cause) *slot {
	s := &slot{attempt: attempt}
	ss.taken = append(ss.taken, s)
	return s
}

func (t *ticket) occupy(s *slot) {
	t.slot, s.unanswered = s, t
	s.users++
	close(t.granted)
}

// Keep implements [request.Slot].
func (t *ticket) Keep() (release func()) {
	if t == nil {
		return func() {}
	}
	t.slots.mu.Lock()
	defer t.slots.mu.Unlock()
	t.slot.users++
	return (&ticket{slots: t.slots, slot: t.slot}).release // a second ticket stands for the added user
}

// noteAnswer records that the headers have arrived, so another request of the attempt may share the slot.
func (t *ticket) noteAnswer() {
	if t == nil {
		return
	}
	t.slots.mu.Lock()
	defer t.slots.mu.Unlock()
	if t.slot != nil {
		t.slot.unanswered = nil
		t.slots.serve()
	}
}

// release ends the request's use of its slot, if it has one.
func (t *ticket) release() {
	if t == nil {
		return
	}
	ss := t.slots
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := t.slot
	if s == nil {
		return
	}
	t.slot = nil
	s.users--
	if s.unanswered == t {
		s.unanswered = nil
	}
	ss.taken = slices.DeleteFunc(ss.taken, func(s *slot) bool { return s.users == 0 })
	ss.serve()
}

// serve hands out slots to the waiting requests. If a slot remains, it wakes the callers of [slots.Free]:
// the inbox's queues of messages that wait for this breaker. The caller holds mu.
func (ss *slots) serve() {
	ss.waiting = slices.DeleteFunc(ss.waiting, ss.grant) // each ticket that gets a slot leaves the queue
	if len(ss.taken) >= ss.size {
		return
	}
	for _, wake := range ss.wake {
		select {
		case wake <- struct{}{}:
		default:
		}
	}
	ss.wake = nil
}
