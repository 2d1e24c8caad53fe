package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/control"
)

// A service that moves to Semel may have read its topic without a group before, or with a group of another
// name. From the oldest record, the topic's history would take effect a second time. But a new service
// starts there on purpose, so only the user can choose.

// historyAge is the age from which a record may have had an earlier consumer. It leaves time
// to deploy a new topic's producer before its consumer.
const historyAge = time.Hour

// defaultStart returns the default of kgo.ConsumeStartOffset, which is the start of the log. The lookback of
// one nanosecond has no effect after AtStart. It only makes this value differ from a user's own AtStart,
// because the client does not say which options were set.
func defaultStart() kgo.Offset { return kgo.LookbackOffset(time.Nanosecond).AtStart() }

// checkHistory refuses the default start if a partition that the group has not read begins with an old record.
func (m *member) checkHistory(ctx context.Context, commits kadm.OffsetResponses, readers control.Readers) error {
	if !m.startRule.isDefault {
		return nil
	}
	unread, err := m.unreadPartitions(ctx, commits, readers)
	if err != nil || len(unread) == 0 {
		return err
	}

	// The response has the timestamp of each partition's first record. After an error it may still have some.
	firsts, err := requestOffsets(ctx, m.client, unread, 1)
	for _, p := range unread {
		if at := time.UnixMilli(firsts[p].Timestamp); producers.PlausibleTime(at) && time.Since(at) > historyAge {
			return fmt.Errorf("%w: the group has no offsets of topic %q in partition %d, whose records since %s may have been handled by other code: "+
				"pass kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()) to NewSource to handle them all, "+
				"or kgo.ConsumeStartOffset(kgo.NewOffset().AfterMilli(cutover.UnixMilli())) to start at a time",
				errUnsafeStart, p.topic, p.id, at.UTC().Format(time.RFC3339))
		}
	}
	if err != nil {
		return fmt.Errorf("find the oldest records: %w", err)
	}
	return nil
}

// unreadPartitions returns the partitions without a commit, in the topics that this consumer has never read. A
// former consumer that began at the end leaves such partitions. In a topic that this consumer has read, they
// were added during a stop, so no other code has handled their records.
func (m *member) unreadPartitions(ctx context.Context, commits kadm.OffsetResponses, readers control.Readers) ([]partition, error) {
	// A sink that keeps no offsets, as in shadow mode, cannot tell which topics it has read. Any commit may
	// be its own, unless it is known to be new.
	mayOwnCommits := m.offsetWriter.isOff() && !readers.IsNewcomer
	topics := slices.DeleteFunc(slices.Clone(m.source.config.Topics), func(topic string) bool {
		return slices.Contains(readers.OwnTopics, topic) || mayOwnCommits && hasCommit(commits[topic])
	})
	if len(topics) == 0 {
		return nil, nil
	}
	metadata, err := requestMetadata(ctx, m.client, topics)
	if err != nil {
		return nil, fmt.Errorf("fetch topic metadata: %w", err)
	}
	var unread []partition
	for _, topic := range metadata.Topics {
		err := kerr.ErrorForCode(topic.ErrorCode)
		if topic.Topic == nil || errors.Is(err, kerr.UnknownTopicOrPartition) { // a missing topic has no history
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("fetch metadata of topic %q: %w", *topic.Topic, err)
		}
		for _, p := range topic.Partitions {
			if commit, ok := commits.Lookup(*topic.Topic, p.Partition); !ok || commit.At < 0 {
				unread = append(unread, partition{*topic.Topic, p.Partition})
			}
		}
	}
	return unread, nil
}

func hasCommit(partitions map[int32]kadm.OffsetResponse) bool {
	for _, commit := range partitions {
		if commit.At >= 0 {
			return true
		}
	}
	return false
}
