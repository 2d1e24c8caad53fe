package policy

import (
	"fmt"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox/internal/result"
)

// This file decides about a full inbox, and about a message whose record may have been purged.

// full holds the message, and with it its source, until the inbox has room.
func (d *decider) full(cause error) Action {
	d.fulls++
	if d.fulls == 1 && d.s.Caller != Store {
		d.note = InboxFull
	}
	switch {
	case d.s.Caller != Source:
		return Action{Kind: GiveBack, Err: cause}
	case d.s.Draining:
		return Action{Kind: GiveBack, Err: result.ErrDraining}
	}
	wait := Action{Kind: WaitForRoom, After: d.backoff(d.c.QuickDelay, roomDelay, d.fulls), Err: cause}
	if d.Plan.Place != nil {
		return d.withoutRoom(wait)
	}
	return wait
}

// tooOld makes an expired message a dead letter. After many in a row it halts the source instead,
// because the consumer group was probably reset, or the producer's clock is wrong.
func (d *decider) tooOld(cause error) Action {
	if d.s.TooOldInARow <= MaxTooOld {
		d.note = TooOld
		return d.deadLetter(dlq.TooOld, cause)
	}
	a := Action{Kind: Halt, Err: fmt.Errorf("after %d in a row: %w", MaxTooOld, cause)}
	if d.s.Caller != Source {
		a.Kind = GiveBack
	}
	return a
}
