package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/cmd/semel/internal/kafkaconn"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

// A large event has a client of its own. It must not overtake a failed event of its aggregate.
func TestKafkaPublisher_LargeBehindFailed(t *testing.T) {
	t.Parallel()

	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "all"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.PolicyViolation, Count: 1})
	flags := &producerFlags{connection: kafkaconn.Flags{Brokers: strings.Join(cluster.ListenAddrs(), ",")}, topic: "all"}
	target, err := kafkaTarget(new(invocation), flags, outbox.RelayConfig{AttemptTimeout: time.Minute})
	require.NoError(t, err)
	defer func() { require.NoError(t, target.close(t.Context())) }()
	large := make([]byte, 1_200_000)

	errs := target.publisher.Publish(t.Context(), []*handler.Message{
		{ID: "1", Key: []byte("a")},
		{ID: "2", Key: []byte("a"), Payload: large},
		{ID: "3", Key: []byte("b"), Payload: large},
		{ID: "4", Key: []byte("a")},
		{ID: "5", Key: []byte("b")},
	})

	require.ErrorIs(t, errs[0], kerr.PolicyViolation)
	require.ErrorIs(t, errs[1], kafka.ErrBehindFailed)
	require.NoError(t, errs[2])
	require.ErrorIs(t, errs[3], kafka.ErrBehindFailed)
	require.NoError(t, errs[4])
}
