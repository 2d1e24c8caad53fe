package inbox

import (
	"context"
	"time"

	"github.com/semel-go/semel/inbox/internal/lines"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/pace"
)

// A line is the stored messages, or rows, that wait for one breaker (lines.go). This file lets a line become
// empty while new deliveries of its keys keep arriving from the source.
//
// A delivery whose key waits in a line is normally stored behind it. But a stored message costs three
// transactions instead of one. After a recovery, steady traffic could feed the line faster than it
// drains, and the consumer would never return to its ordinary path.
//
// So while rows are leaving the line (it "advances"), the first delivery of each key steps aside: it waits
// in memory and lets the rows of its key pass. The later deliveries of that key wait behind it.
//
// [lines.Keys] knows whether the line advances. [lines.Window] ends the wait if so many deliveries wait that
// the source stops. After its wait, the delivery claims again, and that claim checks the order. So the
// order holds even if Keys or Window gives a wrong answer.

// noteBehind notes a claim that has met an earlier message of its key. It reports whether the message
// should step aside for the rows of a line, instead of being stored behind them.
func (m *inflight) noteBehind(res result.Result) (stepsAside bool) {
	if res.Kind == result.BehindLine {
		m.in.heldKeys.Add(m.keyHash(), res.Line)
	}
	if m.Row != nil || !m.mayJoinLine() || m.delivery.NearLimit { // NearLimit: the broker may soon drop it
		return false
	}
	key, _ := m.keyInLine()

	// If the poller has taken a row of the key, the delivery lets that row pass. There is one exception.
	// A trial of the dependency may hang, and blocks its key meanwhile. So the deliveries of that key are
	// stored first. In memory they would pile up and stop their source.
	rowPasses := key.HasRowToPass && !m.in.lines.MayHang(key.Line)
	return rowPasses || m.mayAwaitLine()
}

// stepAside lets the rows of the message's key go first: those that the poller has taken already, and
// further ones while the message may wait. A shutdown returns the waiting messages to their source,
// because storing thousands of them would take too long.
func (m *inflight) stepAside(ctx context.Context) error {
	keys := m.in.heldKeys
	// One of the rows may have the same id, and would wait for this message's lock in memory. So the lock is
	// released. The argument 0 says that the message has no outcome yet.
	m.releaseCopies(0)
	m.in.dispatcher.StepAside(&m.entry)
	for waits := m.mayAwaitLine(); waits; {
		select {
		case <-time.After(keys.ReadDelay()):
			waits = m.mayAwaitLine()
		case <-m.run.drain.begun:
			return ErrDraining
		case <-m.delivery.Revoked:
			waits = false
		}
	}
	resumed := time.Now()
	m.in.dispatcher.Resume(&m.entry)
	err := m.awaitSlot(ctx, nil, nil, nil) // waits for a worker, with no timer, wake-up or extra stop signal
	keys.Passed(m.keyHash(), time.Since(resumed))
	return err
}

// mayAwaitLine reports whether a delivery may wait in memory until its key has left its line.
func (m *inflight) mayAwaitLine() bool {
	key, _ := m.keyInLine()
	return m.in.isDraining(key) && m.run.window.MayWait(m.partition(), m.in.heldKeys.HasHealthy())
}

// isDraining reports whether the key's line advances, and its breaker no longer holds it back.
func (in *Inbox) isDraining(key lines.KeyState) bool {
	return key.Advances && !in.lines.IsHeld(key.Line)
}

// lineForbidsBatch reports whether the message would probably undo a batch, because its key or its
// breaker would hold it. The backlog of a draining line uses batches, or it might never catch up.
func (m *inflight) lineForbidsBatch() bool {
	// FollowsLine is set for an unordered message that must still wait if its key has a message in a line.
	key, waits := m.keyInLine()
	switch row := m.Row; {
	case row == nil: // a delivery
		return waits && (m.FollowsLine || m.Ordered)
	case !row.Line.Valid: // a stored message that is in no line
		return waits && m.FollowsLine
	default: // a message of a line
		return row.IsTrial || row.NeedsRepeat || !m.in.isDraining(key)
	}
}

// noteArrival tells the source's window of a delivery, while keys wait in lines.
func (r *run) noteArrival(m *inflight) {
	if !r.in.heldKeys.IsEmpty() {
		r.window.Arrive(m.partition(), r.budget.count()+1) // the source's unanswered deliveries, and this one
	}
}

// watchHeldKeys regularly reads the first row of each key that waits in a line, until ctx ends. A change of
// that row shows that the line advances, also through the work of other processes.
//
// It ignores errors, because the next poll reports them. Without a read, no line counts as advancing, so no
// delivery waits.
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
		// With a stricter ordering than PerKey, the read also includes the rows that were stored behind a line.
		if first, err := in.rows.FirstRows(ctx, in.watched, hashes, in.cfg.Ordering != PerKey); err == nil {
			keys.EndRead(hashes, first)
		}
	}
}

// keyInLine returns the state of the message's key, and whether that key is known to wait in a line.
func (m *inflight) keyInLine() (_ lines.KeyState, waits bool) {
	if m.in.heldKeys.IsEmpty() || len(m.Message.Key) == 0 {
		return lines.KeyState{}, false
	}
	return m.in.heldKeys.State(m.keyHash())
}

func (m *inflight) keyHash() int64 { return stored.KeyHash(m.Message.Key).Int64 }

func (m *inflight) partition() lines.Partition {
	return lines.Partition{Topic: m.Message.Origin.Topic, Number: m.Message.Origin.Partition}
}
