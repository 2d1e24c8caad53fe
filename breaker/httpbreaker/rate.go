package httpbreaker

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/provider/request"
)

// Under [Config.MaxRate], each request books a turn. The further ahead a request may book, the sooner it goes:
//
//   - A later request of an attempt books the next turn, and sleeps. A failure would waste the earlier ones.
//   - A request of a message from the line has been promised its turn, and books it.
//   - A request that cannot wait in a line sleeps, and asks shortly before each turn, as a line does.
//   - Any other request takes only a turn that is about to be lost. Otherwise its message joins the line.

// lastCall is how long before a turn a new message may take it. Lines have asked for it by then.
const lastCall = request.Lead / 4

var errRateTooLow = errors.New("MaxRate leaves no time for a further request of this attempt: " +
	"raise its timeout, such as calls.Options.Timeout, above twice the time between two requests")

// booking is the claim of one request to a slot and a turn. It implements [request.Slot], so the ledger's rules
// for a request without a slot also apply to one without a turn.
type booking struct {
	*ticket
	d     *dependency
	quota request.Quota
	out   *request.Outbound

	turn request.Turn

	// refusal is the reason why the latest try has booked nothing.
	refusal error
}

// newBooking returns nil if [Config.MaxRate] is not set.
func (t *Transport) newBooking(d *dependency, name string, slot *ticket, out *request.Outbound) *booking {
	schedule := request.ScheduleOf(t.cfg.MaxRate)
	if schedule == nil {
		return nil
	}
	// A line keeps the name, and the caller may reuse the memory of the request.
	b := &booking{ticket: slot, d: d, quota: request.Quota{Schedule: schedule, Name: strings.Clone(name)}, out: out}
	out.Slot, out.HasRate = b, true
	return b
}

// Take implements [request.Slot]. It books the turn of a first request.
func (b *booking) Take(ctx context.Context, p request.SlotWait) error {
	if err := b.ticket.Take(ctx, p); err != nil {
		return err
	}
	isLater := b.out.IsLater || p == request.MustSend
	wouldWasteTurn := b.d.breaker.RetryIn() > 0 || b.d.IsActive()
	switch {
	case b.turn.IsBooked, isLater, wouldWasteTurn: // await books a turn that is still missing
		return nil
	case p != request.NoWait:
		return b.queue(ctx, p)
	case b.refusal != nil:
		return b.refusal
	case request.LinesOf(ctx).IsInTurn():
		return b.book(ctx, request.Claim{Within: longestSleep(ctx)})
	default:
		return b.book(ctx, request.Claim{Within: lastCall, Yields: true})
	}
}

// queue sleeps until it has booked a turn. Of the sleeping requests of a name, only the first one asks.
func (b *booking) queue(ctx context.Context, p request.SlotWait) error {
	waiting := ctx
	if p == request.ShortWait {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, longestSleep(ctx))
		defer cancel()
	}
	select {
	case b.d.asking <- struct{}{}:
		defer func() { <-b.d.asking }()
	case <-waiting.Done():
		return b.noTurn()
	}
	for {
		err := b.book(ctx, request.Claim{Within: request.Lead, Yields: true})
		if request.QuotaOf(err) == nil || !pace.Sleep(b.turn.AskIn(), waiting.Done()) {
			return err
		}
	}
}

// await runs directly before the request is sent, and sleeps until its turn. It books one if the request has
// none, or has missed it. That may use half of the request's time. A nil booking returns at once.
func (b *booking) await(ctx context.Context) error {
	if b == nil {
		return nil
	}
	patience := request.MaxBooking
	if deadline, ok := ctx.Deadline(); ok {
		patience = min(patience, time.Until(deadline)/2)
	}
	for giveUp := time.Now().Add(patience); ; {
		if b.turn.IsBooked && pace.Sleep(time.Until(b.turn.From), ctx.Done()) && time.Now().Before(b.turn.Until) {
			return nil
		}
		if ctx.Err() != nil || time.Now().After(giveUp) {
			return b.noTurn()
		}
		err := b.book(ctx, request.Claim{Within: time.Until(giveUp)})
		switch {
		case err == nil:
		case request.QuotaOf(err) == nil: // the database may return in time
			if !pace.Sleep(request.Lead, ctx.Done()) || time.Now().After(giveUp) {
				return err
			}
		case b.out.IsLater && b.quota.Schedule.Gap() > patience: // a free wait would repeat the earlier requests for ever
			return &unsentError{errRateTooLow}
		default:
			return err
		}
	}
}

// book tries once to book a turn.
func (b *booking) book(ctx context.Context, c request.Claim) error {
	var err error
	b.turn, err = b.quota.Schedule.Book(ctx, b.quota.Name, c)
	switch {
	case b.turn.IsBooked:
		b.refusal = nil
	case err == nil, ctx.Err() != nil:
		b.refusal = b.noTurn()
	default:
		b.refusal = &unsentError{err}
	}
	return b.refusal
}

// noTurn returns the error that makes the request's message wait.
func (b *booking) noTurn() error {
	wait := b.turn.AskIn()
	return handler.RetryAfter(wait, &breaker.OpenError{Breaker: b.d.breaker, RetryIn: wait, Err: &request.NoTurnError{Quota: b.quota}})
}
