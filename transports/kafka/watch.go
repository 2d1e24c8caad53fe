package kafka

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	watchTimeout = 10 * time.Second

	// watchInterval follows a successful check, and watchRetryInterval a failed
	// one.
	watchInterval      = 10 * time.Second
	watchRetryInterval = 3 * time.Second
)

// watch checks the brokers, the topics and the assigned partitions periodically until ctx ends. The
// client itself reports neither an unavailable broker nor a missing topic.
func (m *member) watch(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	healthy := true
	for first := true; ; first = false {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		wasHealthy := healthy
		down := m.checkTopics(ctx)
		hasTopics := down == nil
		if hasTopics && !first { // at first, the member has not even tried to read
			down = m.checkReading(ctx)
		}
		m.down.Store(&down)
		healthy = down == nil
		if !first {
			// On its own, the client finds new topics and partitions only after minutes. The refresh does not
			// depend on a change of this member's topics: if the client leads the group, it must also find the
			// new partitions of the other members' topics.
			m.client.ForceMetadataRefresh()
		}
		if healthy && !wasHealthy {
			m.report.logger.InfoContext(ctx, "Kafka is reachable and has all topics")
		}
		if hasTopics {
			m.checkGroup(ctx)
			m.checkLogStarts(ctx)
			timer.Reset(m.source.watchEvery)
		} else {
			timer.Reset(watchRetryInterval)
		}
	}
}

// checkTopics returns nil if all topics are available. It logs all problems, and returns the last.
func (m *member) checkTopics(ctx context.Context) (down error) {
	requestCtx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	began := time.Now()
	topics, err := fetchMetadata(requestCtx, m.client, m.source.config.Topics)
	todo, isFatal := m.classify(err)
	switch {
	case ctx.Err() != nil:
		return nil // errors during shutdown are irrelevant
	case m.throttle.explains(err, began):
		return nil
	case isFatal:
		m.fail(fmt.Errorf("fetch topic metadata: %w: %s", err, todo))
		return err
	case err != nil:
		if errors.Is(err, context.DeadlineExceeded) { // this error names no address, and one silent broker can cause it
			err = withDiagnosis(err, diagnose(ctx, m.client, m.source.config.Topics))
		}
		m.report.problem("Kafka cannot be reached; retrying", err, "check that the brokers are running, and that kgo.SeedBrokers, TLS and SASL match them",
			slog.Any("seed_brokers", m.client.OptValue(kgo.SeedBrokers)))
		return err
	}
	for i := range topics {
		name := ""
		if topics[i].Topic != nil {
			name = *topics[i].Topic
		}
		err := kerr.ErrorForCode(topics[i].ErrorCode)
		if err == nil {
			m.countPartitions(ctx, name, len(topics[i].Partitions))
			continue
		}
		down = fmt.Errorf("fetch metadata of topic %q: %w", name, err)
		todo, isFatal := m.classify(err)
		switch {
		case isFatal:
			m.fail(fmt.Errorf("%w: %s", down, todo))
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			m.countPartitions(ctx, name, 0) // if the topic is missing at the start, all its partitions count as added
			m.report.problem("a topic does not exist; waiting for it", down, "create the topic, or correct SourceConfig.Topics")
		default:
			m.report.problem("a topic is not available; waiting for it", down, "check the brokers' health")
		}
	}
	return down
}

// countPartitions logs the growth of a topic. It warns because producers then move
// keys to other partitions, which can reorder their records.
func (m *member) countPartitions(ctx context.Context, topic string, count int) {
	before := m.partitionCounts[topic]
	if before > 0 && count > before {
		m.report.logger.WarnContext(ctx, "partitions were added to a topic",
			slog.String("topic", topic), slog.Int("before", before), slog.Int("after", count))
	}
	m.partitionCounts[topic] = max(before, count) // a broker's metadata can lag
	m.noteFirstCount(topic, count)
}

// noteFirstCount keeps the first number of partitions that this Run has seen for topic, for wasAdded.
func (m *member) noteFirstCount(topic string, count int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, seen := m.firstCounts[topic]; !seen {
		m.firstCounts[topic] = count
	}
}

// wasAdded reports whether p was created during this Run.
func (m *member) wasAdded(p partition) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	count, seen := m.firstCounts[p.topic]
	return seen && int(p.id) >= count
}

// fetchMetadata is requestMetadata for a check that must fail quickly if no broker answers.
func fetchMetadata(ctx context.Context, client *kgo.Client, names []string) ([]kmsg.MetadataResponseTopic, error) {
	// Ping tries each broker once and fails fast. A request would keep retrying.
	if err := client.Ping(ctx); err != nil {
		return nil, err
	}
	resp, err := requestMetadata(ctx, client, names)
	if err != nil {
		return nil, err
	}
	return resp.Topics, nil
}

func requestMetadata(ctx context.Context, client kmsg.Requestor, names []string) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	for _, name := range names {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(name)
		req.Topics = append(req.Topics, topic)
	}
	return req.RequestWith(ctx, client)
}
