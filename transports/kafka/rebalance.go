package kafka

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/internal/brokers/kafkaowner"
)

// This file starts and ends each [assignment] when the group rebalances. The methods assigned,
// offsetsFetched, revoked and lost are callbacks of the client, which calls them sequentially. Heartbeats and
// polls continue meanwhile.

// assigned starts the new partitions. The client has dropped the buffered
// records of earlier assignments. It fetches the new partitions only after
// assigned returns.
func (m *member) assigned(ctx context.Context, partitions map[string][]int32) {
	m.logRebalance("assigned", partitions)
	m.steps.join.set(nil) // the client calls assigned after each join, also without partitions

	m.polls.wait() // the current poll may still hold records of an earlier assignment
	for topic, ids := range partitions {
		for _, id := range ids {
			m.assign(ctx, partition{topic, id})
		}
	}
}

// offsetsFetched records the committed offsets and owner states (see [suspectRange]) of the new
// partitions. The offset reveals records that were deleted unread. The state reveals a crash of the
// previous owner. The client fetches these partitions only after offsetsFetched returns.
func (m *member) offsetsFetched(ctx context.Context, _ *kgo.Client, fetched *kmsg.OffsetFetchResponse) error {
	suspected := 0
	for i := range fetched.Groups {
		for j := range fetched.Groups[i].Topics {
			topic := &fetched.Groups[i].Topics[j]
			for k := range topic.Partitions {
				p := &topic.Partitions[k]
				a := m.assignment(partition{topic.Topic, p.Partition})
				if a == nil || p.ErrorCode != 0 || p.Offset < 0 { // -1: nothing is committed
					continue
				}
				ownerState := ""
				if p.Metadata != nil {
					ownerState, _ = kafkaowner.Parse(*p.Metadata)
				}
				if a.startAt(p.Offset, ownerState) { // true if the previous owner may have crashed
					suspected++
				}
			}
		}
	}

	// A new assignment delivers only after it was checked for commits that the database has lost (see
	// [offsetWriter]). Ask for that check now, so that the assignment does not wait for the regular one.
	m.offsetWriter.writeSoon()
	if suspected > 0 {
		m.report.logger.InfoContext(ctx, "previous owner did not drain partitions; marking records as redelivered",
			slog.Int("partitions", suspected), slog.Int("records_each_at_most", m.maxSuspects()))
	}
	return nil
}

// revoked stops the partitions, waits for their deliveries, commits, and
// releases them.
func (m *member) revoked(partitions map[string][]int32) {
	m.logRebalance("revoked", partitions)
	var ended []*assignment
	m.polls.without(func() { // runs between two polls, because a poll can replace an assignment
		ended = m.assignmentsOf(partitions)
		for _, a := range ended {
			a.end() // it stays in m.assignments for the commit below
		}
	})

	deadline := time.NewTimer(m.drain)
	defer deadline.Stop()
	abandoned := 0
	for _, a := range ended {
		select {
		case <-a.idle:
		case <-deadline.C:
			deadline.Reset(0) // the deadline has passed for the remaining partitions too
			abandoned++
		}
	}
	if abandoned > 0 {
		m.report.logger.Warn("revoked partitions released with deliveries in flight; their records will be redelivered",
			slog.Int("partitions", abandoned), slog.Duration("drain_timeout", m.drain))
	}

	// The offsets are written to the sink's database before they are committed (see [offsetWriter]). That write
	// gets at most half of the time, so that the commit can follow even if the database is unavailable.
	if len(ended) > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), m.revokeCommit)
		defer cancel()
		m.offsetWriter.flush(min(shutdownTimeout, m.revokeCommit/2))
		m.commits.flush(ctx)
	}
	m.remove(ended)
}

// lost drops partitions that another member already owns. It does not wait or
// commit, because the broker would refuse the commit. It removes the
// assignments before it ends them, so that no commit tells the next owner that they have ended cleanly.
func (m *member) lost(partitions map[string][]int32) {
	m.logRebalance("lost", partitions)
	m.polls.without(func() {
		lost := m.assignmentsOf(partitions)
		m.remove(lost)
		for _, a := range lost {
			a.end()
		}
	})
}

func (m *member) logRebalance(change string, partitions map[string][]int32) {
	n := 0
	for _, ids := range partitions {
		n += len(ids)
	}
	if n > 0 { // the client also reports rebalances that change nothing
		m.report.logger.Info("the group has rebalanced", slog.String("partitions", change), slog.Int("count", n))
	}
}

// assign makes the assignment of a partition and starts its deliverLoop. It returns
// nil when the Run is ending.
func (m *member) assign(ctx context.Context, p partition) *assignment {
	ctx, stop := context.WithCancel(ctx)
	a := newAssignment(m, p, stop)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ending {
		stop()
		return nil
	}
	m.assignments[p] = a
	m.shares.Store(int64(len(m.assignments)))
	m.deliverLoops.Go(func() { a.deliverLoop(ctx) })
	return a
}

// replace ends an assignment without a commit and starts another of the same
// partition. It returns nil when the Run is ending. The caller is a poll, or runs in
// [pollSync.without], so no rebalance takes the partition away meanwhile.
func (m *member) replace(ctx context.Context, a *assignment) *assignment {
	m.remove([]*assignment{a})
	a.end()
	return m.assign(ctx, a.partition)
}

// assignmentsOf returns the current assignments of partitions.
func (m *member) assignmentsOf(partitions map[string][]int32) []*assignment {
	var found []*assignment
	for topic, ids := range partitions {
		for _, id := range ids {
			if a := m.assignment(partition{topic, id}); a != nil {
				found = append(found, a)
			}
		}
	}
	return found
}

// remove removes assignments, if they are still the current ones.
func (m *member) remove(assignments []*assignment) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, a := range assignments {
		if m.assignments[a.partition] == a {
			delete(m.assignments, a.partition)
		}
	}
	m.shares.Store(int64(len(m.assignments)))
}

func (m *member) assignment(p partition) *assignment {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.assignments[p]
}
