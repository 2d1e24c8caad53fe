package inbox

import (
	"context"
	"hash/maphash"
	"log/slog"
	"maps"
	"sync"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/tables/activity"
)

// noEffectWatch helps to report the messages that end with neither an effect nor a dead letter,
// such as skipped messages and refused webhooks. One such message is normal. If all end that
// way, an operator must learn of it.
type noEffectWatch struct {
	// mu guards the fields below.
	mu sync.Mutex

	// duplicate is the id of the latest duplicate. content is the hash of that message's key and payload, or 0
	// if the duplicate before it had another id.
	duplicate dedup.ID
	content   uint64

	// refusals counts the refused webhooks by their status.
	refusals map[int]int64
}

// noteNoEffect records why a message had no effect, unless that is plainly intended, as for a type that a
// [handler.Mux] routes to [handler.Skip].
func (r *reporter) noteNoEffect(ctx context.Context, it *attempt.Item, outcome handler.Outcome) {
	c := activity.Condition{Kind: activity.NoEffect}
	switch {
	case it.Replay != nil: // its operator sees the outcome
		return
	case outcome == handler.Skipped && !it.Routing().ToSkip:
		c = whySkipped(it)
		r.logSkippedType(ctx, it)
	case outcome == handler.Superseded:
		c.Reason = "superseded by a higher version"
	case outcome == handler.Mismatch && r.cfg.Mismatch == MismatchSkip:
		c.Reason = "dropped by MismatchSkip, because the id is recorded with another payload"
	case outcome == handler.Duplicate && r.noEffect.reusesID(it.ID, it.Message):
		c.Reason = "taken for duplicates, because different messages have the same id"
	default:
		return
	}
	r.activity.Note(ctx, c, nil)
	if c.Kind == activity.Untyped && r.logged.untyped.Due() {
		r.logOf(it).ErrorContext(ctx, "message has no type: skipped")
	}
}

// logSkippedType logs each type that the fallback of a Mux skips. After a deploy is rolled back, it may
// be a type that the consumer needs.
func (r *reporter) logSkippedType(ctx context.Context, it *attempt.Item) {
	routing := it.Routing()
	if !routing.ToFallback || routing.Type == "" {
		return
	}
	if kind, isFirst := r.logged.skippedTypes.First(routing.Type); isFirst {
		r.log().WarnContext(ctx, "type has no route: its messages are skipped", slog.String("type", kind))
	}
}

// whySkipped describes a skipped message for operators. Most skips are routine, which means that a healthy
// consumer may have them all day. A message that reaches the fallback because it has no type is not.
func whySkipped(it *attempt.Item) activity.Condition {
	c := activity.Condition{Kind: activity.NoEffect, Routine: true}
	switch routing := it.Routing(); {
	case routing.ToFallback && routing.Type != "":
		c.Reason, c.Type = "skipped, because the Mux has no route for the type", routing.Type
	case it.Message.Payload == nil: // a tombstone usually has no headers, and so no type
		c.Reason = "skipped tombstones"
	case routing.ToFallback:
		return activity.Condition{Kind: activity.Untyped, Reason: "skipped"}
	default:
		c.Reason, c.Type = "skipped by a middleware or a handler", it.Message.Type
	}
	return c
}

// reusesID records a duplicate, and reports whether it has the id of the duplicate before it, but another key
// or payload. That reveals a producer that sends a constant id. The check for a mismatch can miss such a
// producer, because a fingerprint does not cover the key, for example.
//
// A source that rereads old messages delivers many duplicates, each with another id. To keep those cheap,
// the first duplicate of an id is not hashed. So the third in a row is the first that can be reported.
func (w *noEffectWatch) reusesID(id dedup.ID, msg *handler.Message) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if id != w.duplicate {
		w.duplicate, w.content = id, 0
		return false
	}
	payload := msg.Stable // if set, the part of the payload that the producer keeps when it resends
	if payload == nil {
		payload = msg.Payload
	}
	before := w.content
	w.content = maphash.Bytes(laneSeed, msgrow.AsReceived(msg).Key) + maphash.Bytes(laneSeed, payload)
	return before != 0 && before != w.content
}

// noteWebhook records how a webhook request has ended, for the alarms and the metrics. The webhook handler
// calls it through [control.Inbox].
func (r *reporter) noteWebhook(ctx context.Context, w control.Webhook) {
	c := activity.Condition{Kind: activity.NoEffect, Subject: w.Endpoint, Reason: w.Reason, Type: w.Type, Routine: w.Routine}
	if w.RefusedWith != 0 {
		c.Kind = activity.Refused
		r.noEffect.countRefusal(w.RefusedWith)
	} else {
		// Even a dropped event proves that the provider's requests are accepted. A condition without a reason
		// stands for a success, and ends the endpoint's series of refusals.
		r.activity.Note(ctx, activity.Condition{Kind: activity.Refused, Subject: w.Endpoint}, nil)
	}
	r.activity.Note(ctx, c, nil) // if the request has produced a message, c has no reason and is a success too
}

func (w *noEffectWatch) countRefusal(status int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.refusals == nil {
		w.refusals = make(map[int]int64)
	}
	w.refusals[status]++
}

// refusedWebhooks returns the counts of refused webhooks by their HTTP status.
func (w *noEffectWatch) refusedWebhooks() map[int]int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.refusals)
}
