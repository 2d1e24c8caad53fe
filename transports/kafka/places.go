package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// placesOf lets a semel.Service refuse two consumers of one topic in one group.
func placesOf(config SourceConfig, opts []kgo.Opt) []control.Place {
	var places []control.Place
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(config.Topics))) {
		places = append(places, control.Place{
			Name:    fmt.Sprintf("topic %q in group %q", topic, config.Group),
			Brokers: func() []string { return seedsOf(opts) },
		})
	}
	return places
}

// seedsOf returns the seed brokers in opts. With SASL it returns none, because a hosted Kafka can serve many
// clusters at one address, and choose among them by the login. [member.claimTopics] covers that case.
func seedsOf(opts []kgo.Opt) []string {
	// Only a client reveals its options. With an ended context, it connects to no broker.
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	client, err := kgo.NewClient(append(slices.Clone(opts), kgo.WithContext(ctx))...)
	if err != nil {
		return nil
	}
	defer client.Close()
	if logins, _ := client.OptValue(kgo.SASL).([]sasl.Mechanism); len(logins) > 0 {
		return nil
	}
	return seedBrokers(client)
}

// claimTopics refuses a topic that another consumer of the same semel.Service reads in this group. Unlike
// the settings, a topic's id proves that whatever the login or the address.
func (m *member) claimTopics(ctx context.Context, cluster string, topicIDs map[string]string) error {
	for _, topic := range m.source.config.Topics {
		id, ok := topicIDs[topic]
		if !ok || strings.HasPrefix(id, lostcommits.NoTopicID) {
			continue
		}
		if other := control.ClaimPlace(ctx, fmt.Sprintf("%q %q %q", cluster, id, m.source.config.Group)); other != "" {
			return fmt.Errorf("%w: consumer %q of this service reads topic %q in this group too: give each a SourceConfig.Group of its own",
				errUnsafeStart, other, topic)
		}
	}
	return nil
}
