package kafka

import (
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"
)

// lockMode is the weight with which a caller acquires the lock of a topic. That lock is a semaphore, which
// works like a sync.RWMutex whose wait a context can end: an exclusive caller takes its whole capacity.
type lockMode int64

const (
	shared    lockMode = 1
	exclusive lockMode = 1 << 30
)

// topicLocks lets a publisher send one record alone. The client batches the
// records of concurrent calls, and a broker refuses a whole batch for one record.
// So ordinary sends share the lock of their topic, and the retry of a single record takes it exclusively.
// It is safe for concurrent use.
type topicLocks struct {
	// byTopic maps the name of a topic to its *semaphore.Weighted.
	byTopic sync.Map
}

// lock locks topics in sorted order, which rules out deadlocks. If ctx ends, it stops waiting and
// returns without the remaining locks. So the caller must check ctx before it sends. unlock releases only
// the locks that were acquired.
func (l *topicLocks) lock(ctx context.Context, topics []string, mode lockMode) (unlock func()) {
	topics = slices.Clone(topics)
	slices.Sort(topics)
	var held []*semaphore.Weighted
	for _, topic := range slices.Compact(topics) {
		value, _ := l.byTopic.LoadOrStore(topic, semaphore.NewWeighted(int64(exclusive)))
		if s, _ := value.(*semaphore.Weighted); s.Acquire(ctx, int64(mode)) == nil {
			held = append(held, s)
		}
	}
	return func() {
		for _, s := range held {
			s.Release(int64(mode))
		}
	}
}
