package kafka_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// The brokers refuse the producer id until an ACL reaches them, one after the
// other. Publish reports an outage until then, and afterwards works with the same client.
func TestPublisher_ProducerIDRefused(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, refusal := range []*kerr.Error{kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed} {
		t.Run(refusal.Message, func(t *testing.T) {
			t.Parallel()

			b := setup(t, 1)
			var granting atomic.Int32 // the number of brokers that have the ACL
			b.cluster.ControlKey(int16(kmsg.InitProducerID), func(req kmsg.Request) (kmsg.Response, error, bool) {
				b.cluster.KeepControl()
				resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
				resp.ErrorCode = refusal.Code
				return resp, nil, b.cluster.CurrentNode() >= granting.Load()
			})
			p := kafka.NewPublisher(b.producer(t)).To(b.topic)
			publish := func() error { return p.Publish(t.Context(), []*handler.Message{{ID: "one"}})[0] }

			for range 2 {
				for range 4 {
					err := publish()
					require.ErrorIs(t, err, refusal)
					require.ErrorContains(t, err, "grant the client Write")
					require.True(t, handler.IsUnavailable(err))
				}
				granting.Add(1)
			}

			require.NoError(t, publish())
		})
	}
}

// The first attempt ends before a slow broker has answered, and the ACL is still
// missing at the second. The client must not get to keep that refusal either.
func TestPublisher_ProducerIDRefusedAfterTimeout(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	attempt, endAttempt := context.WithCancel(t.Context())
	defer endAttempt()
	timedOut := make(chan struct{})
	var granted atomic.Bool
	b.cluster.ControlKey(int16(kmsg.InitProducerID), func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.KeepControl()
		endAttempt()
		b.cluster.SleepControl(func() { <-timedOut })
		resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		return resp, nil, !granted.Load()
	})
	p := kafka.NewPublisher(b.producer(t)).To(b.topic)
	publish := func(ctx context.Context) error { return p.Publish(ctx, []*handler.Message{{ID: "one"}})[0] }

	err := publish(attempt)
	close(timedOut)
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorIs(t, publish(t.Context()), kerr.ClusterAuthorizationFailed)
	granted.Store(true)

	require.NoError(t, publish(t.Context()))
}

// If other code has used the client too early, only a new client helps. The events wait for it.
func TestPublisher_ClientKeepsRefusal(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, Err: kerr.ClusterAuthorizationFailed, Count: 1})
	client := b.producer(t)
	_, _, err := client.ProducerID(t.Context())
	require.ErrorIs(t, err, kerr.ClusterAuthorizationFailed)

	err = kafka.NewPublisher(client).To(b.topic).Publish(t.Context(), []*handler.Message{{ID: "one"}})[0]

	require.ErrorContains(t, err, "restart the process")
	require.True(t, handler.IsUnavailable(err))
}
