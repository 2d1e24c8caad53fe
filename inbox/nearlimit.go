package inbox

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/schedule"
)

// storeNearLimit stores and settles a delivery that its broker may soon drop. It runs
// in the source's goroutine, so messages are stored in order, also while a gate is
// unavailable or all workers are busy. If it returns false, t must enter the schedule.
func (r *run) storeNearLimit(ctx context.Context, d *handler.Delivery, t *task) bool {
	if r.followsStored(ctx, t) {
		t.Plan.Work = result.Store
	} else if !d.NearLimit {
		return false
	}
	if isClosed(r.drain.begun) || r.hasDelivery(t.entry.Key) {
		return false
	}
	began := time.Now()
	outcome, err := r.in.storeDelivered(ctx, d.Message)
	if err != nil {
		t.log().DebugContext(ctx, "message near the delivery limit was not stored", slog.Any("error", err))
		return false
	}
	if t.entry.Key != 0 && r.in.cfg.Ordering == PerKey {
		r.storedKeys.Store(t.entry.Key, nil)
	}
	r.in.observe(ctx, Event{Kind: Settled, Message: t.Message, Outcome: outcome, Took: time.Since(began)})
	d.Settled()
	return true
}

// followsStored reports whether t would overtake a message that storeNearLimit
// stored. Only PerKey needs this: the other orderings check with every claim.
func (r *run) followsStored(ctx context.Context, t *task) bool {
	if _, ok := r.storedKeys.Load(t.entry.Key); !ok {
		return false
	}
	if r.hasDelivery(t.entry.Key) { // that delivery is about to be stored
		return true
	}
	if waits, err := r.in.rows.HasKey(ctx, r.in.pool, t.Message.Key); waits || err != nil {
		return true
	}
	r.storedKeys.Delete(t.entry.Key)
	return false
}

// storeDelivered is [Inbox.Store] for a message that may have crashed a process.
func (in *Inbox) storeDelivered(ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, in.cfg.LockTimeout+in.cfg.StatementTimeout)
	defer cancel()
	t := in.newTask(msg, policy.Store)
	if t.isSuspect() {
		var res result.Result
		if t.suspect, res = t.readJournal(ctx); res.Kind != 0 {
			return 0, res.Err
		}
	}
	if t.suspect != nil && t.suspect.crashes > 0 { // from the inbox, its first run would have no mark
		return 0, errors.New("the message may have crashed a process and must run alone first")
	}
	return t.settle(ctx)
}

// hasDelivery reports whether a message of key is in progress and not stored. A
// later message must not reach the inbox before it. Revoked deliveries do not
// count, because their source delivers them again.
func (r *run) hasDelivery(key uint64) bool {
	return r.in.schedule.InLane(key, func(e *schedule.Entry) bool {
		t := taskOf(e)
		return t.Row == nil && (t.delivery == nil || !isClosed(t.delivery.Revoked))
	})
}
