package httpbreaker

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
)

// seats enforces [Config.MaxConcurrent] for one breaker. It is safe for concurrent use.
//
// A request has its seat until its response body ends. But programs often defer the Close of one
// response and send the next request. So once the headers have arrived, the same attempt may use
// that seat again. It would otherwise wait for itself. An attempt is one run of a message's handler
// or prepare function.
type seats struct {
	size int

	mu      sync.Mutex // guards the fields below, and each seat and reservation
	taken   []*seat
	waiting []*seatReservation

	// wake holds the channels that wait for a free seat: see [seats.Free].
	wake []chan<- struct{}
}

// seat is the place of one request in flight under the concurrency limit. It exists only while it has users.
type seat struct {
	// attempt identifies the attempt that has the seat. It is nil outside a handler or a prepare step.
	attempt *handler.Cause

	// users counts the requests that have the seat. A call of the ledger (package dedup/calls) that
	// reserves the seat for its next request counts too: see [seatReservation.keep].
	users int

	// unanswered is the request that waits for its headers, or nil.
	unanswered *seatReservation
}

// seatReservation follows one request while it waits for a seat and while it has one. It is nil if
// MaxConcurrent is not set, and keep, noteAnswer and release then do nothing.
type seatReservation struct {
	seats    *seats
	attempt  *handler.Cause
	priority patience

	// granted is closed when the request gets its seat. seat is set from then until the request's end.
	seat    *seat
	granted chan struct{}
}

// newReservation returns nil if [Config.MaxConcurrent] is not set.
func (ss *seats) newReservation(ctx context.Context) *seatReservation {
	if ss.size <= 0 {
		return nil
	}
	return &seatReservation{seats: ss, attempt: handler.CauseFrom(ctx), granted: make(chan struct{})}
}

// Size implements [request.Cap].
func (ss *seats) Size() int { return ss.size }

// Free implements [request.Cap].
func (ss *seats) Free(wake chan<- struct{}) int {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	free := max(ss.size-len(ss.taken), 0)
	if free == 0 && !slices.Contains(ss.wake, wake) {
		ss.wake = append(ss.wake, wake)
	}
	return free
}

func (ss *seats) isInUse() bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return len(ss.taken) > 0
}

// seatWait says how a request waits for a seat. [outbound.takeSeat] chooses it.
type seatWait struct {
	// priority orders the waiting requests. A higher one goes first.
	priority patience

	timeout time.Duration

	// thenExceed gives the request a seat after the timeout, although that exceeds MaxConcurrent.
	thenExceed bool
}

// tryTake reports whether the request has a seat, or has got one without waiting.
func (r *seatReservation) tryTake() bool {
	r.seats.mu.Lock()
	defer r.seats.mu.Unlock()
	return r.seat != nil || r.seats.grant(r)
}

// take is [seatReservation.tryTake] with a wait.
func (r *seatReservation) take(ctx context.Context, w seatWait) bool {
	return r.seats.enter(r, w.priority) || r.wait(ctx, w)
}

// enter reports whether r has a seat. Otherwise it queues r.
func (ss *seats) enter(r *seatReservation, priority patience) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if r.seat != nil || ss.grant(r) {
		return true
	}
	place := len(ss.waiting)
	for place > 0 && ss.waiting[place-1].priority < priority {
		place--
	}
	r.priority, ss.waiting = priority, slices.Insert(ss.waiting, place, r)
	return false
}

// wait waits for the seat of a queued reservation, and reports whether it came in time.
func (r *seatReservation) wait(ctx context.Context, w seatWait) bool {
	select {
	case <-r.granted:
		return true
	case <-time.After(w.timeout):
	case <-ctx.Done():
	}
	ss := r.seats
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.waiting = slices.DeleteFunc(ss.waiting, func(other *seatReservation) bool { return other == r })
	if r.seat == nil && w.thenExceed && ctx.Err() == nil {
		r.occupy(ss.add(r.attempt))
	}
	return r.seat != nil
}

// grant gives r a seat of its own attempt, or a free one, and reports whether there was any. The caller
// holds mu.
func (ss *seats) grant(r *seatReservation) bool {
	own := slices.IndexFunc(ss.taken, func(s *seat) bool { return s.attempt == r.attempt && s.unanswered == nil })
	switch {
	case own >= 0 && r.attempt != nil:
		r.occupy(ss.taken[own])
	case len(ss.taken) < ss.size:
		r.occupy(ss.add(r.attempt))
	default:
		return false
	}
	return true
}

func (ss *seats) add(attempt *handler.Cause) *seat {
	s := &seat{attempt: attempt}
	ss.taken = append(ss.taken, s)
	return s
}

func (r *seatReservation) occupy(s *seat) {
	r.seat, s.unanswered = s, r
	s.users++
	close(r.granted)
}

// keep reserves the request's seat for the attempt's next requests, until release is called. The
// request must have a seat.
func (r *seatReservation) keep() (release func()) {
	if r == nil {
		return func() {}
	}
	r.seats.mu.Lock()
	defer r.seats.mu.Unlock()
	r.seat.users++
	return (&seatReservation{seats: r.seats, seat: r.seat}).release // a second reservation stands for the added user
}

// noteAnswer records that the headers have arrived, so another request of the attempt may share the seat.
func (r *seatReservation) noteAnswer() {
	if r == nil {
		return
	}
	r.seats.mu.Lock()
	defer r.seats.mu.Unlock()
	if r.seat != nil {
		r.seat.unanswered = nil
		r.seats.serve()
	}
}

// release ends the request's use of its seat, if it has one.
func (r *seatReservation) release() {
	if r == nil {
		return
	}
	ss := r.seats
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := r.seat
	if s == nil {
		return
	}
	r.seat = nil
	s.users--
	if s.unanswered == r {
		s.unanswered = nil
	}
	ss.taken = slices.DeleteFunc(ss.taken, func(s *seat) bool { return s.users == 0 })
	ss.serve()
}

// serve hands out seats to the waiting requests. If a seat remains, it wakes the backlogs that have called
// [seats.Free]. The caller holds mu.
func (ss *seats) serve() {
	ss.waiting = slices.DeleteFunc(ss.waiting, ss.grant) // each reservation that gets a seat leaves the queue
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
