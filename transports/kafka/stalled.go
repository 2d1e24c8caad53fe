package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// stall is a partition whose position has not moved between two checks. That is no fault by itself: the
// partition may be idle, or a compaction may have emptied the end of its log.
type stall struct {
	offset int64

	// err is the error that the client has returned for a fetch at offset, or nil.
	err error
}

// checkStalls returns an error if the leader of a partition does not answer, or if records wait behind a
// fetch that fails. Without such records, no later fetch could show that a failure has passed.
func checkStalls(ctx context.Context, client *kgo.Client, partitions []partition, stalls map[partition]stall) error {
	if len(partitions) == 0 {
		return nil
	}
	waiting, err := findWaiting(ctx, client, partitions, stalls)
	if err != nil {
		return fmt.Errorf("reach the leaders of the assigned partitions: %w", err)
	}
	for p := range waiting {
		if err := stalls[p].err; err != nil {
			return fmt.Errorf("fetch %s/%d: %w", p.topic, p.id, err)
		}
	}
	return tryFetches(ctx, client, waiting)
}

// findWaiting asks the leaders of all partitions for their offsets. It returns the next offset of each
// stalled partition whose log goes on after it.
func findWaiting(ctx context.Context, client *kgo.Client, partitions []partition, stalls map[partition]stall) (map[partition]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	ends, err := listOffsets(ctx, client, partitions, logEnd)
	if err != nil {
		return nil, err
	}
	var behind []partition
	for p, s := range stalls {
		if ends[p] > max(s.offset, 0) {
			behind = append(behind, p)
		}
	}
	if len(behind) == 0 {
		return nil, nil
	}
	starts, err := listOffsets(ctx, client, behind, logStart)
	if err != nil {
		return nil, err
	}
	waiting := map[partition]int64{}
	for _, p := range behind {
		if next := max(stalls[p].offset, starts[p]); next < ends[p] {
			waiting[p] = next
		}
	}
	return waiting, nil
}

// tryFetches fetches once at the given offsets, drops the records, and returns the first error. The client
// hides the errors that Kafka calls retriable, such as KAFKA_STORAGE_ERROR, and those of the connection.
func tryFetches(ctx context.Context, client *kgo.Client, offsets map[partition]int64) error {
	if len(offsets) == 0 {
		return nil
	}

	// The request shares a connection with the client's own fetch, and is answered after it.
	ownWait, _ := client.OptValue(kgo.FetchMaxWait).(time.Duration)
	ctx, cancel := context.WithTimeout(ctx, watchTimeout+ownWait)
	defer cancel()
	topics := map[string]bool{}
	for p := range offsets {
		topics[p.topic] = true
	}
	for name := range topics {
		metadata, err := requestMetadata(ctx, client, []string{name})
		if err != nil {
			return fmt.Errorf("find the leaders of topic %q: %w", name, err)
		}
		for i := range metadata.Topics {
			if err := tryTopic(ctx, client, name, &metadata.Topics[i], offsets); err != nil {
				return err
			}
		}
	}
	return nil
}

// tryTopic sends one fetch to each leader of those partitions of a topic that have an offset in offsets.
func tryTopic(ctx context.Context, client *kgo.Client, name string, topic *kmsg.MetadataResponseTopic, offsets map[partition]int64) error {
	byLeader := map[int32][]kmsg.FetchRequestTopicPartition{}
	for _, p := range topic.Partitions {
		offset, isWanted := offsets[partition{name, p.Partition}]
		if !isWanted || p.Leader < 0 { // the next check of the offsets reports a missing leader
			continue
		}
		asked := kmsg.NewFetchRequestTopicPartition()
		asked.Partition, asked.FetchOffset, asked.PartitionMaxBytes = p.Partition, offset, partitionBytes
		byLeader[p.Leader] = append(byLeader[p.Leader], asked)
	}
	for leader, asked := range byLeader {
		req := kmsg.NewPtrFetchRequest()
		req.MaxBytes = partitionBytes
		req.Topics = []kmsg.FetchRequestTopic{{Topic: name, TopicID: topic.TopicID, Partitions: asked}}
		resp, err := req.RequestWith(ctx, client.Broker(int(leader)))
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			return fmt.Errorf("fetch from broker %d: %w", leader, err)
		}
		for _, answered := range resp.Topics {
			for i := range answered.Partitions {
				p := &answered.Partitions[i]
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return fmt.Errorf("fetch %s/%d: %w", name, p.Partition, err)
				}
			}
		}
	}
	return nil
}
