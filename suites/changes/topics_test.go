package changes_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// A topic is renamed, and a producer writes to the old one after the consumer has dropped it. The doctor names
// that record, until the consumer reads the topic again. It expects no Kafka group of a consumer of timers.
func renamedTopic(t *testing.T, b *bundle) {
	old, renamed := brokertest.NewTopic(t, brokertest.TopicConfig{}), brokertest.NewTopic(t, brokertest.TopicConfig{})
	seeds := services.Kafka(t)
	start := func(topics ...string) (stop func()) {
		source := kafka.NewSource(kafka.SourceConfig{Group: old.Group, Topics: topics, Logger: slog.New(slog.DiscardHandler)},
			kgo.SeedBrokers(seeds...), kgo.HeartbeatInterval(100*time.Millisecond), kgo.FetchMaxWait(100*time.Millisecond))
		return b.start(t, b.Pool,
			semel.Consumer{Name: "orders", Source: source, Handler: inboxkit.Effect, Config: inbox.Config{Ordering: inbox.BestEffort}},
			semel.Consumer{Name: "jobs", Handler: inboxkit.Effect})
	}
	send := func(topic *brokertest.Topic, id string) {
		require.NoError(t, errors.Join(topic.Publish(t.Context(), []*handler.Message{{ID: id, Payload: []byte("{}")}})...))
	}
	awaitRead := func() {
		testkit.Await(t, "an empty topic", func() bool {
			waiting, err := old.Waiting(t.Context())
			return err == nil && waiting == 0
		})
	}
	doctor := func() string {
		output, _ := b.run(t, "doctor -kafka "+strings.Join(seeds, ","))
		require.Contains(t, output, old.Name)
		return output
	}
	const unread = "no longer reads the topic"

	stop := start(old.Name, renamed.Name)
	send(old, "early")
	awaitRead()
	stop()

	stop = start(renamed.Name)
	send(renamed, "new")
	b.awaitRows(t, 2, "effects")
	require.NotContains(t, doctor(), unread)
	send(old, "late")
	output := doctor()
	require.Contains(t, output, "warning topic "+old.Name+": group "+old.Group+" "+unread+", which has 1 unread record")
	require.NotContains(t, output, "no Kafka group")
	stop()
	require.NotContains(t, doctor(), unread, "a stopped consumer may still read it")

	start(old.Name, renamed.Name)
	b.awaitRows(t, 3, "effects")
	require.NotContains(t, doctor(), unread)
}
