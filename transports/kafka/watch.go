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
	watchCalm    = 10 * time.Second // between looks while all is well
	watchTrouble = 3 * time.Second  // and while it is not
)

// watch asks the brokers for the topics now and then, until ctx ends. The
// client itself waits in silence for a broker that is away and for a topic
// that does not exist.
func (m *member) watch(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	well := true
	for first := true; ; first = false {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		was := well
		well = m.look(ctx)
		if !first {
			// The client alone finds new topics and partitions after minutes. As the
			// group's leader it must also find those of the other members' topics.
			m.client.ForceMetadataRefresh()
		}
		if well && !was {
			m.report.logger.InfoContext(ctx, "Kafka is reachable and has all topics")
		}
		if well {
			m.checkGroup(ctx)
			timer.Reset(m.source.watchEvery)
		} else {
			timer.Reset(watchTrouble)
		}
	}
}

// look reports whether all is well, and logs what is not.
func (m *member) look(ctx context.Context) bool {
	asking, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	topics, err := askForTopics(asking, m.client, m.source.config.Topics)
	todo, isFatal := verdict(err)
	switch {
	case ctx.Err() != nil:
		return true // the Run ends; an error says nothing
	case isFatal:
		m.fail(fmt.Errorf("ask the brokers for the topics: %w: %s", err, todo))
		return false
	case err != nil:
		m.report.problem("Kafka cannot be reached; trying again", err, "see whether the brokers run, and whether kgo.SeedBrokers, TLS and SASL fit them",
			slog.Any("seed_brokers", m.client.OptValue(kgo.SeedBrokers)))
		return false
	}
	well := true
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
		well = false
		todo, isFatal := verdict(err)
		switch {
		case isFatal:
			m.fail(fmt.Errorf("ask for topic %q: %w: %s", name, err, todo))
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			m.report.problem("a topic does not exist; waiting for it", fmt.Errorf("ask for topic %q: %w", name, err),
				"make the topic, or correct SourceConfig.Topics")
		default:
			m.report.problem("a topic is not available; waiting for it", fmt.Errorf("ask for topic %q: %w", name, err),
				"see whether the brokers are well")
		}
	}
	return well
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
}

func askForTopics(ctx context.Context, client *kgo.Client, names []string) ([]kmsg.MetadataResponseTopic, error) {
	// A ping tries each broker once and says at once what is wrong with it; a
	// request goes on trying.
	if err := client.Ping(ctx); err != nil {
		return nil, err
	}
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	for _, name := range names {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(name)
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	return resp.Topics, nil
}
