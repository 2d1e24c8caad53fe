package backlogs

import (
	"strconv"
	"time"

	"github.com/semel-go/semel/inbox/internal/result"
)

// A delivery whose key has rows in a backlog is normally stored behind them. But a stored message costs
// three transactions instead of one. After a recovery, steady traffic could fill the backlog faster than it
// drains, and the consumer would never return to handling deliveries directly.
//
// So while the backlog is progressing, which means that rows are leaving it, the first delivery of each key
// waits in memory and the rows of its key run first. Later deliveries of that key queue behind it.
//
// [waitingKeys] knows whether a backlog is progressing. [Backpressure] ends the wait if so many deliveries
// are waiting that the source stops. After its wait the delivery claims again, and that claim checks the
// order.
//
// An ordered key that waits behind a retry has the same problem, so it is treated as a backlog of its own.

// Arrive records that the message is a delivery of the source that backpressure watches. nearLimit
// reports that the broker may soon drop it. unanswered counts that source's other unacknowledged
// deliveries.
func (m *Member) Arrive(backpressure *Backpressure, nearLimit bool, unanswered func() int) {
	m.backpressure, m.nearLimit = backpressure, nearLimit
	if !m.Tracker.keys.IsEmpty() {
		backpressure.arrive(m.partition(), unanswered()+1)
	}
}

// WaitsInMemory is called after a claim has found an earlier message of the same key. It reports whether
// the message should wait in memory for the rows of a backlog, instead of being stored behind them.
func (m *Member) WaitsInMemory(res result.Result) bool {
	if res.Kind == result.BehindBacklog {
		m.Tracker.keys.Add(m.keyHash(), res.Backlog)
	}
	if m.Row != nil || !m.MayJoin() || m.nearLimit {
		return false
	}
	key, isKnown := m.keyInBacklog()
	if !isKnown {
		m.Tracker.keys.Add(m.keyHash(), retryBacklogOf(m.keyHash()))
	}

	// If the poller has leased a row of the key, that row runs first. The exception is a trial that may
	// hang, and would block its key meanwhile. The deliveries of that key are stored first, because in
	// memory they would pile up and stop their source.
	rowGoesFirst := key.RowGoesFirst && !m.Tracker.scheduler.MayHang(key.Backlog)
	return rowGoesFirst || m.MayWaitForDrain()
}

// retryBacklogOf names the backlog of an ordered key that waits behind a retry. No breaker's backlog has a
// NUL in its name.
func retryBacklogOf(key int64) string { return "\x00" + strconv.FormatInt(key, 10) }

// MayWaitForDrain reports whether a delivery may wait in memory until its key has left its backlog.
func (m *Member) MayWaitForDrain() bool {
	key, _ := m.keyInBacklog()
	return m.isDraining(key) && m.backpressure.mayWait(m.partition(), m.Tracker.keys.HasHealthy())
}

// RecheckDelay returns the time after which the result of [Member.MayWaitForDrain] may have changed.
func (m *Member) RecheckDelay() time.Duration { return m.Tracker.keys.ReadDelay() }

// NoteRowWentFirst records that a row of the delivery's key has run ahead of it, and has delayed it by
// took.
func (m *Member) NoteRowWentFirst(took time.Duration) {
	m.Tracker.keys.NoteRowWentFirst(m.keyHash(), took)
}

// isDraining reports whether the key's backlog is progressing, and is neither paused nor throttled.
func (m *Member) isDraining(key keyState) bool {
	return key.IsProgressing && !m.Tracker.scheduler.IsHeld(key.Backlog)
}

func (m *Member) partition() partition {
	return partition{Topic: m.Message.Origin.Topic, Number: m.Message.Origin.Partition}
}
