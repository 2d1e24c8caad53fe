package kafka

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
)

var _ handler.BacklogSource = (*Source)(nil)

// The special timestamps of a ListOffsets request.
const (
	endOfLog   int64 = -1
	startOfLog int64 = -2
)

// Backlog returns the distance from the first unsettled record to the end of each
// assigned partition, by "topic/partition". Compaction and transaction markers make it
// higher than the number of messages. It asks the brokers, so it also works during a
// pause. Outside of Run it returns no partitions. It returns a [handler.BrokerDown] while the source
// cannot read some of its records, as when a topic is missing or one broker cannot be reached.
//
// The inbox records the result for the console and semel status.
func (s *Source) Backlog(ctx context.Context) (map[string]int64, error) {
	s.mu.Lock()
	m := s.member
	s.mu.Unlock()
	if m == nil {
		return nil, nil
	}
	if down := m.down.Load(); down != nil && *down != nil {
		return nil, handler.BrokerDown(*down)
	}

	// A partition's position is its first unsettled offset, or the next one to fetch if all are settled.
	positions := make(map[partition]int64)
	for _, a := range m.all() {
		a.mu.Lock()
		positions[a.partition] = a.tracker.next
		if len(a.tracker.entries) > 0 {
			positions[a.partition] = a.tracker.entries[0].offset
		}
		a.mu.Unlock()
	}
	if len(positions) == 0 {
		return nil, nil
	}

	// A position can lie before the start of the log: a new group has no position yet, and the topic's
	// retention deletes old records. The backlog then counts from the start.
	starts, err := m.listOffsets(ctx, positions, startOfLog)
	if err != nil {
		return nil, err
	}
	ends, err := m.listOffsets(ctx, positions, endOfLog)
	if err != nil {
		return nil, err
	}
	backlog := make(map[string]int64, len(positions))
	for p, position := range positions {
		backlog[fmt.Sprintf("%s/%d", p.topic, p.id)] = max(ends[p]-max(position, starts[p]), 0)
	}
	return backlog, nil
}

// listOffsets returns the offset at timestamp for each key of partitions. Unlike the function
// [listOffsets], it sets no isolation level, so the end of a log includes the records of open transactions.
func (m *member) listOffsets(ctx context.Context, partitions map[partition]int64, timestamp int64) (map[partition]int64, error) {
	byTopic := make(map[string][]kmsg.ListOffsetsRequestTopicPartition)
	for p := range partitions {
		asked := kmsg.NewListOffsetsRequestTopicPartition()
		asked.Partition, asked.Timestamp = p.id, timestamp
		byTopic[p.topic] = append(byTopic[p.topic], asked)
	}
	req := kmsg.NewPtrListOffsetsRequest()
	for name, asked := range byTopic {
		topic := kmsg.NewListOffsetsRequestTopic()
		topic.Topic, topic.Partitions = name, asked
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return nil, fmt.Errorf("list offsets: %w", err)
	}
	offsets := make(map[partition]int64, len(partitions))
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("list offsets of topic %q, partition %d: %w", topic.Topic, p.Partition, err)
			}
			offsets[partition{topic.Topic, p.Partition}] = p.Offset
		}
	}
	return offsets, nil
}
