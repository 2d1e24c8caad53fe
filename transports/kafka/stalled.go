package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A partition is stalled if its position has not moved between two checks, although its log goes on. That is
// no fault by itself, because a compaction may have emptied the end of the log. And the client hides many
// failed fetches, such as those with KAFKA_STORAGE_ERROR or a broken connection. So the member fetches at that
// position once itself, and only a failure of that fetch counts.

// checkFetches returns an error if the leader of a partition does not answer, or if a stalled partition cannot
// be fetched. unmoved has the positions that have not moved since the last check.
func checkFetches(ctx context.Context, client *kgo.Client, partitions []partition, unmoved map[partition]int64) error {
	if len(partitions) == 0 {
		return nil
	}
	stalled, err := findStalled(ctx, client, partitions, unmoved)
	if err != nil {
		return fmt.Errorf("reach the leaders of the assigned partitions: %w", err)
	}

	// A fetch shares its connection with the client's own, and is answered after it.
	ownWait, _ := client.OptValue(kgo.FetchMaxWait).(time.Duration)
	ctx, cancel := context.WithTimeout(ctx, watchTimeout+ownWait)
	defer cancel()
	for _, name := range slices.Sorted(maps.Keys(stalled)) {
		if err := tryTopic(ctx, client, name, stalled[name]); err != nil {
			return err
		}
	}
	return nil
}

// findStalled asks the leaders of all partitions for their offsets. It returns the next offset of each
// stalled partition, by topic and partition.
func findStalled(ctx context.Context, client *kgo.Client, partitions []partition, unmoved map[partition]int64) (map[string]map[int32]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	ends, err := listOffsets(ctx, client, partitions, logEnd)
	if err != nil {
		return nil, err
	}
	var behind []partition
	for p, position := range unmoved {
		if ends[p] > max(position, 0) {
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
	stalled := map[string]map[int32]int64{}
	for _, p := range behind {
		next := max(unmoved[p], starts[p])
		if next >= ends[p] {
			continue
		}
		if stalled[p.topic] == nil {
			stalled[p.topic] = map[int32]int64{}
		}
		stalled[p.topic][p.id] = next
	}
	return stalled, nil
}

// tryTopic fetches the partitions of a topic at the given offsets, from the brokers that the client would ask.
func tryTopic(ctx context.Context, client *kgo.Client, name string, offsets map[int32]int64) error {
	metadata, err := requestMetadata(ctx, client, []string{name})
	if err != nil {
		return fmt.Errorf("find the leaders of topic %q: %w", name, err)
	}
	for i := range metadata.Topics {
		topic := &metadata.Topics[i]
		byLeader := map[int32][]int32{}
		for _, p := range topic.Partitions {
			if _, isStalled := offsets[p.Partition]; isStalled && p.Leader >= 0 { // findStalled reports a missing leader
				byLeader[p.Leader] = append(byLeader[p.Leader], p.Partition)
			}
		}
		f := trialFetch{client: client, topic: name, topicID: topic.TopicID, offsets: offsets}
		byFollower, err := f.send(ctx, byLeader)
		if err == nil {
			_, err = f.send(ctx, byFollower)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// trialFetch fetches and decodes records as the client does, and drops them.
type trialFetch struct {
	client  *kgo.Client
	topic   string
	topicID [16]byte
	offsets map[int32]int64
}

// send asks each broker for its partitions. With kgo.Rack, a leader may name a follower instead of answering.
func (f trialFetch) send(ctx context.Context, byBroker map[int32][]int32) (byFollower map[int32][]int32, err error) {
	byFollower = map[int32][]int32{}
	for _, broker := range slices.Sorted(maps.Keys(byBroker)) {
		resp, err := f.request(byBroker[broker]).RequestWith(ctx, f.client.Broker(int(broker)))
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			return nil, fmt.Errorf("fetch from broker %d: %w", broker, err)
		}
		for _, topic := range resp.Topics {
			for i := range topic.Partitions {
				p := &topic.Partitions[i]
				if err := f.decode(p); err != nil {
					return nil, fmt.Errorf("fetch %s/%d: %w", f.topic, p.Partition, err)
				}
				if follower := p.PreferredReadReplica; follower >= 0 {
					byFollower[follower] = append(byFollower[follower], p.Partition)
				}
			}
		}
	}
	return byFollower, nil
}

func (f trialFetch) request(partitions []int32) *kmsg.FetchRequest {
	topic := kmsg.FetchRequestTopic{Topic: f.topic, TopicID: f.topicID}
	for _, id := range partitions {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset = id, f.offsets[id]
		p.PartitionMaxBytes, _ = f.client.OptValue(kgo.FetchMaxPartitionBytes).(int32)
		topic.Partitions = append(topic.Partitions, p)
	}
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{topic}
	req.MaxBytes, _ = f.client.OptValue(kgo.FetchMaxBytes).(int32)
	req.Rack, _ = f.client.OptValue(kgo.Rack).(string)
	return req
}

// decode returns the broker's error for p, or that of records which the client cannot read.
func (f trialFetch) decode(p *kmsg.FetchResponseTopicPartition) error {
	decompressor, _ := f.client.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	opts := kgo.ProcessFetchPartitionOpts{Topic: f.topic, Partition: p.Partition, Offset: f.offsets[p.Partition]}
	opts.DisableCRCValidation, _ = f.client.OptValue(kgo.DisableFetchCRCValidation).(bool)
	fetched, _ := kgo.ProcessFetchPartition(opts, p, decompressor, nil)
	return fetched.Err
}
