package policy

import (
	"errors"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/stored"
)

// The messages of a backlog wait in the inbox and not in memory, so that one unavailable provider does not
// delay the messages for others. This file decides when a message joins a backlog.

func (d *decider) mayJoin(b *breaker.Breaker) bool {
	return d.s.MayJoinBacklog && d.s.Breakers[b].AllowsBacklog && d.handling()
}

// join stores the message in the backlog of b. The whole backlog waits for retryIn, and this message for delay.
//
// NeedsRepeat lets the message pass the others in the backlog, so that its call is repeated before the idempotency
// key expires. It is set if an attempt has left a call unfinished (keyExpires), or if a rate limit has refused
// a request (limitWait). [stored.Place] explains the other fields.
func (d *decider) join(b *breaker.Breaker, retryIn, delay time.Duration, cause error) Action {
	d.Plan.Place = &stored.Place{
		Backlog: d.s.Breakers[b].Backlog, Breaker: b, RetryIn: retryIn, Full: request.CapOf(cause), Quota: request.QuotaOf(cause),
		Tried:       !errors.Is(cause, breaker.ErrOpen),
		NeedsRepeat: d.keyExpires || d.Stalls.limitWait > 0,
		RefusedFor:  d.Stalls.limitWait,
		Suspect:     d.s.Suspect,
	}
	return d.storeWaiting(delay, cause)
}

// stayInBacklog keeps a postponed message in its backlog, if it has one. The later messages of its key then go on
// waiting.
func (d *decider) stayInBacklog() {
	if d.s.InBacklog {
		d.Plan.Place = &stored.Place{Backlog: d.s.Backlog, Tried: true, RefusedFor: d.Stalls.limitWait, Suspect: d.s.Suspect}
	}
}

// storeWaiting stores a message that has not failed this time.
func (d *decider) storeWaiting(delay time.Duration, cause error) Action {
	if d.Failures.Attempts == 0 {
		cause = nil // with an error in its row, operators would be told that the message keeps failing
	}
	return d.store(delay, cause)
}

// behindBacklog decides about an unordered message whose key has an earlier one in a backlog. The message
// waits even if this process is configured without backlogs, because processes with both configurations run
// side by side in a rolling deploy.
func (d *decider) behindBacklog() Action {
	switch {
	case d.s.Stored, d.s.MayJoinBacklog:
		d.Plan.Place = &stored.Place{Backlog: d.r.Backlog, NeedsRepeat: d.keyExpires, RefusedFor: d.Stalls.limitWait, Suspect: d.s.Suspect}
		return d.store(0, nil)
	case d.s.Draining:
		return Action{Kind: GiveBack, Err: result.ErrDraining}
	}

	// The delivery may not join a backlog, so it waits in memory. The action is WaitForRoom although the inbox need
	// not be full, because that kind of wait lets the key's earlier messages in the backlog run meanwhile.
	d.waits++
	return Action{Kind: WaitForRoom, After: d.backoff(d.c.QuickDelay, d.c.QuickMaxDelay, d.waits)}
}

// withoutRoom lets a message wait in memory if the inbox is too full for it to join its backlog. After the
// wait its handler runs again, because the provider may recover long before the inbox has room.
func (d *decider) withoutRoom(wait Action) Action {
	if place := d.Plan.Place; place.Breaker != nil {
		wait.Kind, wait.After, wait.Prefer = RetryInPlace, max(wait.After, place.RetryIn, d.Plan.Delay), place.NeedsRepeat
	}
	d.Plan.Work, d.Plan.Place, d.Plan.Delay, d.Plan.Err = result.Handle, nil, 0, nil
	return wait
}
