package request

import "context"

// Outbound is one HTTP request on its way through the transport of package httpbreaker.
type Outbound struct {
	Slot  Slot
	Limit RateLimit

	Effect Effect

	// Header has the request's headers. It is nil if a custom base transport may add more.
	Header map[string][]string

	// HasRate reports that the request needs a turn of a [Rate]. IsLater reports that its failure would waste
	// or repeat an earlier request, so that it books the next turn however late that is.
	HasRate, IsLater bool

	withdraw func()
}

// Admit waits for the request's slot and for the end of its rate limit. It returns an error if the
// request must not be sent now. If an admitted request is not sent after all, call [Outbound.Withdraw].
func (o *Outbound) Admit(ctx context.Context) error {
	err := o.await(ctx)
	if err != nil {
		o.Withdraw()
	}
	return err
}

func (o *Outbound) await(ctx context.Context) error {
	if c := CallOf(ctx); c != nil { // only the ledger knows whether its call may run again
		c.markObserved()
		return c.Admit(ctx, o)
	}
	r := Situation{From: Outside}
	if m := MessageOf(ctx); m != nil && !m.FromCaller {
		r = Situation{From: Handler, CanJoinLine: m.Lines.CanWait(o.Limit.Breaker()), WouldRepeat: o.Record(&m.Log)}
	}
	return Plan(r).Await(ctx, o.Slot, o.Limit)
}

// Record adds the request to l. It reports whether a wait in the line would repeat an earlier request of
// l that should be sent only once.
func (o *Outbound) Record(l *Log) (wouldRepeat bool) {
	wouldRepeat, o.withdraw = l.record(o.Limit.Breaker(), o.Effect)
	o.IsLater = o.IsLater || wouldRepeat
	return wouldRepeat
}

// Withdraw takes a request out of its log, because it was not sent. A second call does nothing.
func (o *Outbound) Withdraw() {
	if o.withdraw != nil {
		o.withdraw()
		o.withdraw = nil
	}
}
