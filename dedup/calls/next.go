package calls

import (
	"time"

	"github.com/semel-go/semel/internal/tables/callstore"
)

// action is the next step of a try (one invocation of [Ledger.Do]) that has got the lease on its call. The
// intent is the row's note that a request is about to be sent. Each generation of a call has its own
// idempotency key: see [Call.Generation].
type action int

const (
	sendIntended action = iota + 1 // Send the call. Its intent is committed already.
	sendAgain                      // Send it under the same key.
	sendNewKey                     // Send it in a new generation.
	ask                            // Ask the provider.
	wait                           // Wait for the deadline of the last attempt.
	giveUp                         // Leave the call to an operator.
)

// next chooses the action. Sending is safe if the call has had no effect or the
// provider recognises the key. Otherwise the provider or an operator must be
// asked.
//
// t.before describes the call as this try has found it. grace is [Config.Grace], the time for which a request
// may still be in transit after its timeout.
func (t *try) next(grace time.Duration) action {
	o, unsent := &t.opts, t.unsent()
	switch {
	// With AskFirst, the provider is asked even if sending would be safe, as for an unsent or a failed call.
	case o.AskFirst && unsent, o.AskFirst && t.before.state == callstore.Failed:
		return ask
	case t.fresh && t.intendsAtOnce(): // this try has inserted the row, together with the intent
		return sendIntended
	case t.before.state == callstore.Failed:
		return sendNewKey

	// The same key is safe if the provider has not seen it, if an operator has asked for a retry, or if the
	// provider still knows it. Only such an operator's request makes a call Ready after it was sent.
	case !o.AskFirst && (unsent || t.before.state == callstore.Ready || t.remembered(grace)):
		return sendAgain
	case o.WasItDone == nil:
		return giveUp
	case inProgress(t.now, t.call):
		return wait
	default:
		return ask
	}
}

// unsent reports whether the provider has certainly not seen this generation.
// In a state other than Ready or Failed, a request may have been sent without the key.
func (t *try) unsent() bool {
	state := t.row().state
	return t.call.SentFirst.IsZero() && (state == callstore.Ready || state == callstore.Failed)
}

// remembered reports whether the provider will still know the key when the
// slowest possible request arrives. It distrusts an empty key, a key that was not sent,
// and a SentFirst further in the future than clock skew explains.
func (t *try) remembered(grace time.Duration) bool {
	hasKey := t.opts.KeyTTL > 0 && t.call.Key != "" && t.before.sentFirst.Valid
	sentInFuture := t.call.SentFirst.After(t.now.Add(grace))
	lastArrival := t.now.Add(t.opts.Timeout + grace)
	keyExpires := t.call.SentFirst.Add(t.opts.KeyTTL)
	return hasKey && !sentInFuture && !lastArrival.After(keyExpires)
}

// inProgress reports whether the last attempt may still be running. The
// provider's answer to WasItDone could then be stale.
func inProgress(now time.Time, c Call) bool { return now.Before(c.Deadline) }
