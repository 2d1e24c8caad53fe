package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// After a failover or a restore, the consumer's database may lack the effects of records that were already
// handled. The [offsetWriter] notices that, by writing each partition's offset to the database in
// rounds. It keeps its state for a partition in the field written.
//
// This file reads such a partition again without a rebalance. It interrupts the partition's assignment,
// which is one period in which this member of the group owns the partition. It then waits for the deliveries
// in flight, and starts a new assignment at an earlier offset.

// interrupt ends the assignment, so that a new one can read the partition again from
// a.written.offset. The member keeps the partition. The caller holds mu.
func (a *assignment) interrupt() {
	if a.ended {
		return
	}
	a.close()
	a.written.interrupted = true
	a.pauseFetching()
	a.member.offsetWriter.writeSoon()
}

// restartOffset returns where an interrupted assignment restarts. The restart is due only when no delivery
// is in flight, because such a delivery could still commit on the former server. The new assignment's copy
// of that record could then be acknowledged as a duplicate, although the new server lacks its effect.
func (a *assignment) restartOffset() (offset int64, isDue bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.written.offset, a.written.interrupted && a.inFlight == 0
}

// dueRestarts returns the assignments that must restart now, and their offsets for the client.
func (m *member) dueRestarts() (due []*assignment, offsets map[string]map[int32]kgo.EpochOffset) {
	offsets = map[string]map[int32]kgo.EpochOffset{}
	for _, a := range m.all() {
		offset, isDue := a.restartOffset()
		if !isDue {
			continue
		}
		p := a.partition
		if offsets[p.topic] == nil {
			offsets[p.topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[p.topic][p.id] = kgo.EpochOffset{Epoch: -1, Offset: offset}
		due = append(due, a)
	}
	return due, offsets
}

// restartInterrupted replaces the assignments that are due. The offset writer calls it in each round. A replacement
// interrupts the current poll, so restartInterrupted first checks whether any is due.
func (m *member) restartInterrupted(ctx context.Context) {
	if due, _ := m.dueRestarts(); len(due) == 0 {
		return
	}

	// without runs the function between two polls of the Kafka client.
	m.polls.without(func() {
		due, offsets := m.dueRestarts() // a poll or a rebalance may have ended some meanwhile
		if len(due) == 0 || ctx.Err() != nil {
			return
		}
		m.client.SetOffsets(offsets)
		for _, old := range due {
			if a := m.replace(ctx, old); a != nil {
				a.continueFrom(old)
			}
		}
	})
}

// continueFrom starts a new assignment where the interrupted one has left off.
func (a *assignment) continueFrom(old *assignment) {
	old.mu.Lock()
	offset, known, topicID := old.written.offset, old.written.known, old.written.topicID
	hasSuspects := !old.suspects.over(offset)
	old.mu.Unlock()

	a.mu.Lock()
	defer a.mu.Unlock()
	a.tracker.next, a.written.offset, a.written.known = offset, offset, known
	a.written.inheritedID = topicID

	// Suspects are the records that an earlier owner may have been handling when it crashed: see [suspectRange].
	// If some of them are at offset or after it, the new assignment must treat its first records as suspects too.
	if hasSuspects {
		a.suspects = suspect(a.member.maxSuspects())
	} else {
		a.pinnedAs = ownerDrained // lets the offset be committed before any record is fetched
	}
}
