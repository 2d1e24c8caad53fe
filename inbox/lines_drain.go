package inbox

import (
	"context"
	"time"

	"github.com/semel-go/semel/inbox/internal/lines"
	"github.com/semel-go/semel/inbox/internal/pace"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/stored"
)

// A delivery whose key waits in a line is normally stored behind it. But a stored message costs three
// transactions instead of one. After a recovery, steady traffic could feed the line faster than it
// drains, and the consumer would never return to its ordinary path.
//
// So while the line advances, the first delivery of each key steps aside and waits in memory, with the
// others behind it. [lines.Keys] knows whether the line advances, and [lines.Window] ends the wait
// if it stops the source. The delivery then claims again, so the order depends on neither.

// noteBehind notes a claim that has met an earlier message of its key. It reports whether the task
// should step aside for the rows of a line, instead of being stored behind them.
func (t *task) noteBehind(res result.Result) (stepsAside bool) {
	if res.Kind == result.BehindLine {
		t.in.heldKeys.Add(t.keyHash(), res.Line)
	}
	if t.Row != nil || !t.mayJoinLine() || t.delivery.NearLimit {
		return false
	}
	key, _ := t.keyInLine()
	// A hanging trial holds its key. The deliveries must be stored first, or they would stop their source meanwhile.
	rowPasses := key.HasRowToPass && !t.in.lines.MayHang(key.Line)
	return rowPasses || t.mayAwaitLine()
}

// stepAside lets the rows of the task's key go first: those that the poller has taken already, and
// further ones while the task may wait. A shutdown returns the waiting messages to their source,
// because storing thousands of them would take too long.
func (t *task) stepAside(ctx context.Context) error {
	keys := t.in.heldKeys
	t.releaseCopies(0) // one of the rows may be its own copy
	t.in.dispatcher.StepAside(&t.entry)
	for waits := t.mayAwaitLine(); waits; {
		select {
		case <-time.After(keys.ReadDelay()):
			waits = t.mayAwaitLine()
		case <-t.run.drain.begun:
			return ErrDraining
		case <-t.delivery.Revoked:
			waits = false
		}
	}
	resumed := time.Now()
	t.in.dispatcher.Resume(&t.entry)
	err := t.await(ctx, nil, nil, nil)
	keys.Passed(t.keyHash(), time.Since(resumed))
	return err
}

// mayAwaitLine reports whether a delivery may wait in memory until its key has left its line.
func (t *task) mayAwaitLine() bool {
	key, _ := t.keyInLine()
	return t.in.isDraining(key) && t.run.window.MayWait(t.partition(), t.in.heldKeys.HasHealthy())
}

// isDraining reports whether the key's line advances, and its breaker no longer holds it back.
func (in *Inbox) isDraining(key lines.KeyState) bool {
	return key.Advances && !in.lines.IsHeld(key.Line)
}

// lineForbidsBatch reports whether the task would probably undo a batch, because its key or its
// breaker would hold it. The backlog of a draining line uses batches, or it might never catch up.
func (t *task) lineForbidsBatch() bool {
	key, waits := t.keyInLine()
	switch row := t.Row; {
	case row == nil:
		return waits && (t.FollowsLine || t.Ordered)
	case !row.Line.Valid:
		return waits && t.FollowsLine
	default:
		return row.IsTrial || row.NeedsRepeat || !t.in.isDraining(key)
	}
}

// noteArrival tells the source's window of a delivery, while keys wait in lines.
func (r *run) noteArrival(t *task) {
	if !r.in.heldKeys.IsEmpty() {
		r.window.Arrive(t.partition(), r.budget.count()+1)
	}
}

// watchHeldKeys reads the first row of each key that waits in a line, until ctx ends. It ignores errors,
// because the poller's poll reports them. Without a read no line advances, so no delivery waits.
func (in *Inbox) watchHeldKeys(ctx context.Context) {
	keys := in.heldKeys
	for pace.Sleep(keys.ReadDelay(), ctx.Done()) {
		for keys.IsEmpty() {
			select {
			case <-keys.Added():
			case <-ctx.Done():
				return
			}
		}
		hashes := keys.BeginRead()
		if first, err := in.rows.FirstRows(ctx, in.watched, hashes, in.cfg.Ordering != PerKey); err == nil {
			keys.EndRead(hashes, first)
		}
	}
}

// keyInLine is [lines.Keys.State] for the task's key.
func (t *task) keyInLine() (_ lines.KeyState, waits bool) {
	if t.in.heldKeys.IsEmpty() || len(t.Message.Key) == 0 {
		return lines.KeyState{}, false
	}
	return t.in.heldKeys.State(t.keyHash())
}

func (t *task) keyHash() int64 { return stored.KeyHash(t.Message.Key).Int64 }

func (t *task) partition() lines.Partition {
	return lines.Partition{Topic: t.Message.Origin.Topic, Number: t.Message.Origin.Partition}
}
