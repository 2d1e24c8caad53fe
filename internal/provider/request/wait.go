package request

import "context"

// A request that cannot be sent yet either sleeps in its worker, or fails so that its message waits in a line.
// Failing frees the worker, but the message then runs again from its start. Only [Plan] makes that choice.

// Origin says which code has made a request.
type Origin int8

// The origins.
const (
	Outside     Origin = iota // Not through the ledger, and no source or poller will redeliver its message.
	Handler                   // Not through the ledger, in the user code of any other message.
	FirstOfCall               // The first request of a ledger's call.
	LaterInCall               // A later request of such a call.
)

// Situation has the facts on which [Plan] decides.
type Situation struct {
	From Origin

	// CanJoinLine reports that the message can wait in the breaker's line, and that its code may be stopped here.
	CanJoinLine bool

	// WouldRepeat reports that the message's next run would repeat a request that it should send only once.
	WouldRepeat bool

	// IsBrief reports that the request would wait for a slot, or for a rate limit that ends soon. Only the
	// first request of a call needs it, because the ledger must know beforehand whether that one sleeps.
	IsBrief bool
}

// Sleep says what a request does during a rate limit.
type Sleep int8

// The kinds of sleep.
const (
	NoSleep      Sleep = iota // It fails at once.
	SleepIfBrief              // It sleeps if the limit ends soon, and otherwise fails at once.
	FullSleep                 // It sleeps for as long as a request may, and fails if the limit is still active.
)

// Wait says how a request waits for its slot, and then for a rate limit.
type Wait struct {
	Slot  SlotWait
	Limit Sleep
}

// Plan chooses the wait of a request.
func Plan(r Situation) Wait {
	switch {
	case r.CanJoinLine && !r.WouldRepeat: // nothing would be repeated, so the worker is freed at once
		return Wait{NoWait, NoSleep}
	case r.From == LaterInCall: // a failure would leave the call's outcome unknown
		return Wait{MustSend, FullSleep}
	case r.From == FirstOfCall && r.CanJoinLine && !r.IsBrief: // the limit would outlast the sleep
		return Wait{NoWait, NoSleep}
	case r.From == Handler && r.CanJoinLine:
		return Wait{FullWait, SleepIfBrief}
	case r.From == Outside, r.From == Handler && r.WouldRepeat:
		return Wait{FullWait, FullSleep}
	}
	return Wait{ShortWait, FullSleep} // leaves most of the time for the request itself
}

// Await waits for the slot, and then for the rate limit, which may have begun meanwhile.
func (w Wait) Await(ctx context.Context, s Slot, limit RateLimit) error {
	if err := s.Take(ctx, w.Slot); err != nil {
		return err
	}
	return limit.Wait(ctx, w.Limit)
}
