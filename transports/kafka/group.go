package kafka

import (
	"context"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/semel-go/semel/internal/brokers/kafkaowner"
)

// checkGroup warns once for each other consumer that reads one of the source's
// topics in the same group. It finds their names in the metadata of the group's commits, where each Semel
// source writes the name of its consumer. [member.watch] calls it periodically.
//
// It finds the consumers that [member.checkNewcomer] could not refuse, such as two that began together.
func (m *member) checkGroup(ctx context.Context) {
	if m.consumer == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	commits, err := kadm.NewClient(m.client).FetchOffsets(ctx, m.source.config.Group)
	if err != nil {
		return // either the group is new, or the client meets the same error when it joins, and reports it
	}
	for _, topic := range m.source.config.Topics {
		for _, other := range kafkaowner.Consumers(commits[topic]) {
			if other == m.consumer || m.otherConsumers[other] {
				continue
			}
			m.otherConsumers[other] = true
			m.report.logger.WarnContext(ctx, "another consumer is using the same group: each gets only part of the messages",
				slog.String("consumer", m.consumer), slog.String("other_consumer", other), slog.String("topic", topic))
		}
	}
}
