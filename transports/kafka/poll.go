package kafka

import (
	"context"
	"log/slog"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// pollRecords is the most records of one poll. [SourceConfig.WindowRecords] limits the records that the source
// holds, but the source checks that limit only after it has queued a fetch. So pollRecords also bounds the
// excess.
const pollRecords = 1000

// poll passes fetched records to the assignments until ctx ends. An [assignment] is one period in which this
// member of the group owns a partition. It queues the records, and its own goroutine delivers them to the
// sink, which is usually an inbox. So a blocked sink does not delay poll.
func (m *member) poll(ctx context.Context) {
	defer m.polls.close()
	for ctx.Err() == nil {
		polling, end := m.polls.begin(ctx)
		fetches := m.client.PollRecords(polling, pollRecords)
		for i := range fetches {
			for j := range fetches[i].Topics {
				topic := &fetches[i].Topics[j]
				for k := range topic.Partitions {
					m.routeFetch(ctx, topic, &topic.Partitions[k])
				}
			}
		}
		end()
	}
}

// routeFetch passes the fetched records of one partition to its assignment. It logs the fetch's error, a
// rewound log, and records that Kafka has deleted unread.
func (m *member) routeFetch(ctx context.Context, topic *kgo.FetchTopic, f *kgo.FetchPartition) {
	p := partition{topic.Topic, f.Partition}
	if f.Err != nil {
		m.fetchFailed(p, f.Err)
	}
	if len(f.Records) == 0 {
		return
	}
	a := m.assignment(p)
	if a == nil {
		return // partition lost: the new owner fetches these records
	}

	// If several databases share the topic, foreign marks the records that belong to the others.
	foreign, err := m.filter.findForeign(f.Records, topic.TopicID)
	if err != nil {
		m.fail(err)
	}
	if ctx.Err() != nil {
		// If findForeign has failed at a record, the next Run must read that record again. So neither this
		// fetch nor a later one of the same poll may move the offset past it.
		return
	}

	// expected is the offset at which the fetch should have begun. lost counts the records from there on that
	// Kafka has deleted. ok is false if the fetch begins before expected, which means that the log was rewound.
	expected, lost, ok := a.enqueue(f, topic.TopicID, foreign)
	if !ok {
		m.source.health.rewound()
		m.report.partition(p, "the log was rewound; reading the partition from its start",
			slog.Int64("expected_offset", expected), slog.Int64("first_offset", f.Records[0].Offset))
		// The offsets refer to different records, so the old assignment must not
		// commit.
		a = m.replace(ctx, a)
		if a == nil {
			return
		}
		_, lost, _ = a.enqueue(f, topic.TopicID, foreign)
	}
	if lost > 0 {
		m.source.health.lost(lost)
		m.report.partition(p, "records were deleted by the topic's retention before they were consumed; continuing at the oldest record",
			slog.Int64("expected_offset", expected), slog.Int64("log_start_offset", f.LogStartOffset), slog.Int64("records_lost", lost))
	}
}

// pollSync lets a rebalance wait until the records of the current poll are
// queued. Otherwise, records polled before a revocation could reach the
// partition's next assignment.
type pollSync struct {
	// gate is held while no poll may begin.
	gate sync.Mutex

	// mu guards the fields below.
	mu sync.Mutex

	// done is closed when the latest poll has queued its records, and interrupt ends that poll's wait for
	// records. Both are nil before the first poll.
	done      chan struct{}
	interrupt context.CancelFunc

	closed bool
}

// begin returns the context for a poll. The caller calls end after it has
// queued the polled records.
func (s *pollSync) begin(ctx context.Context) (polling context.Context, end func()) {
	polling, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	s.gate.Lock()
	defer s.gate.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.done, s.interrupt = done, cancel
	return polling, func() { cancel(); close(done) }
}

// wait interrupts the current poll and waits until its records are queued.
func (s *pollSync) wait() {
	s.mu.Lock()
	done, interrupt, closed := s.done, s.interrupt, s.closed
	s.mu.Unlock()
	if done == nil || closed {
		return
	}
	interrupt()
	<-done
}

// without runs f between two polls, and never concurrently with another call of without. A poll or a
// restart (see [assignment.interrupt]) can replace the assignment of a partition. So a rebalance ends its
// assignments inside f. Otherwise it could end the old assignment and miss the new one.
func (s *pollSync) without(f func()) {
	s.gate.Lock()
	defer s.gate.Unlock()
	s.wait()
	f()
}

// close marks the end of polling.
func (s *pollSync) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}
