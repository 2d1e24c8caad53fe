package inbox

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/lanes"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
)

// storeNearLimit stores and acknowledges a delivery that its broker may soon drop, because it is near the
// broker's limit of redeliveries. It also stores the later deliveries of that key, to keep their order.
//
// It runs in the source's goroutine, so messages are stored in order, also while a gate is unavailable or
// all workers are busy. If it returns false, m must enter the dispatcher.
func (r *run) storeNearLimit(ctx context.Context, d *handler.Delivery, m *inflight) bool {
	if r.followsStored(ctx, m) {
		m.Plan.Work = result.Store // in case m must enter the dispatcher after all
	} else if !d.NearLimit {
		return false
	}
	// During a drain, a source must ask for the store, by a context that outlasts that of its Run.
	if isClosed(r.drain.begun) && (!d.NearLimit || ctx.Err() != nil) || r.hasDelivery(m) {
		return false
	}
	began, storing := time.Now(), r.in.newInflight(d.Message, policy.Store)
	outcome, err := storing.storeDelivered(ctx)
	mayBeStored := err == nil || storing.history.InDoubt()

	// Remember the key, so that [run.followsStored] keeps its later deliveries behind this message. keyLane
	// is a hash of the key, or 0 for a message without one.
	if mayBeStored && m.keyLane != 0 && !m.Ordered {
		r.storedKeys.Store(m.keyLane, nil)
	}
	if err != nil {
		m.log().DebugContext(ctx, "could not store a message that is near the delivery limit", slog.Any("error", err))

		// A COMMIT without an answer may have stored the message. m continues with that history, so that it does
		// not mistake its own record for that of another copy.
		if mayBeStored {
			m.Identity, m.history = storing.Identity, storing.history
		}
		return false
	}
	if outcome == handler.Stored {
		m.warnOfLostPlace(ctx, errNearLimit)
	}
	r.in.reporter.observe(ctx, Event{Kind: Settled, Message: m.Message, Outcome: outcome, Took: time.Since(began)})
	d.Settled()
	return true
}

// followsStored reports whether m would overtake a message that storeNearLimit
// stored. Only BestEffort needs this: the other orderings check with every claim.
func (r *run) followsStored(ctx context.Context, m *inflight) bool {
	if _, ok := r.storedKeys.Load(m.keyLane); !ok {
		return false
	}
	if r.hasDelivery(m) { // that delivery is about to be stored
		return true
	}
	if waits, err := r.in.rows.HasKey(ctx, r.in.watched, m.Message.Key); waits || err != nil {
		return true
	}
	r.storedKeys.Delete(m.keyLane)
	return false
}

// storeDelivered is [Inbox.Store] for the delivery of a source. Such a message may have crashed a process
// (see [suspicion]), and storeDelivered refuses it if the journal has a crash mark for it.
func (m *inflight) storeDelivered(ctx context.Context) (handler.Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, m.in.cfg.LockTimeout+m.in.cfg.StatementTimeout)
	defer cancel()
	if m.isSuspect() {
		var res result.Result
		m.suspect, res = m.readJournal(ctx)
		if !res.Stops() && !m.suspect.hasCrashed() {
			res = m.identify(ctx) // with Config.ID, this finds the marks of the handler
		}
		if res.Stops() {
			return 0, res.Err
		}
	}

	// A newly stored message is no suspect, so the poller would run it without a crash mark, next to other
	// messages. It could then crash the process again.
	if m.suspect.hasCrashed() {
		return 0, errors.New("the message may have crashed a process and must run alone first")
	}
	return m.settle(ctx)
}

// hasDelivery reports whether an earlier message with the key of next is in the dispatcher and not stored.
// If so, next must not reach the inbox before it. Revoked deliveries do not count, because their source
// delivers them again.
func (r *run) hasDelivery(next *inflight) bool {
	return next.keyLane != 0 && r.in.dispatcher.InLane(next.entry.Key, func(e *lanes.Entry) bool {
		m := inflightOf(e)
		revoked := m.delivery != nil && isClosed(m.delivery.Revoked)
		return m.keyLane == next.keyLane && m.Row == nil && !revoked
	})
}
