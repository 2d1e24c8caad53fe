package kafka_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

// refuseLogins drops the connections of n, and refuses all logins until the caller calls accept.
func (b *testBundle) refuseLogins(n *network) (accept func()) {
	fault := b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.SASLAuthenticate}, Err: kerr.SaslAuthenticationFailed, Count: -1})
	n.cut()
	n.restore()
	return func() { fault.Remove() }
}

// The connections dropped, and the brokers refused logins for a few seconds, as Amazon MSK does above
// its rate. Run ended with the advice to check the password.
func TestSource_LoginsRefusedBriefly(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	protocols := map[string]kgo.Opt{"Classic": kgo.Balancers(kgo.CooperativeStickyBalancer()), "ServerSide": kgo.ServerSideBalancer()}
	for name, protocol := range protocols {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setupRights(t, protocol)
			b.produce(t, 0, "before")
			var n network
			var logged log
			config := b.config()
			config.Logger = logged.logger()
			source := b.sourceOf(config, protocol, as("admin"), n.opt())
			source.SetWatchInterval(50 * time.Millisecond)
			r := start(t, source, transporttest.SinkConfig{Settle: true})
			b.awaitCommitted(t, 0, 1)

			accept := b.refuseLogins(&n)
			testkit.Await(t, "the report of the refusal", func() bool {
				_, err := source.Backlog(t.Context())
				isReported := handler.IsBrokerDown(err) && logged.Has("Kafka cannot be reached", "SASL_AUTHENTICATION_FAILED")
				return isClosed(r.ended) || isReported && logged.Has("consumer group session failed", "SASL_AUTHENTICATION_FAILED")
			})
			accept()

			require.False(t, isClosed(r.ended), "Run has ended")
			b.produce(t, 0, "after")
			b.awaitCommitted(t, 0, 2)
			r.stop(t)
		})
	}
}

// The password was rotated while the source ran. Run must end, so that a restart reads the new one.
func TestSource_LoginsRefusedForGood(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupRights(t, nil)
	b.produce(t, 0, "before")
	var n network
	source := b.source(as("admin"), n.opt())
	source.SetLoginPatience(time.Second)
	r := start(t, source, transporttest.SinkConfig{Settle: true})
	b.awaitCommitted(t, 0, 1)

	accept := b.refuseLogins(&n)
	defer accept()

	err := r.await(t)
	require.ErrorIs(t, err, kerr.SaslAuthenticationFailed)
	require.ErrorContains(t, err, "check the user and the password")
}

// Refused logins are an outage for a relay. The same publisher works again afterwards.
func TestPublisher_LoginsRefusedBriefly(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupRights(t, nil)
	var n network
	publisher := kafka.NewPublisher(b.producer(t, append(kafka.WithinAttempt(2*time.Second), as("admin"), n.opt())...)).To(b.topic)
	publish := func(id string) error {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		return publisher.Publish(ctx, []*handler.Message{{ID: id}})[0]
	}
	testkit.Await(t, "the first event", func() bool { return publish("before") == nil })

	accept := b.refuseLogins(&n)
	err := publish("meanwhile")
	accept()

	require.True(t, handler.IsBrokerDown(err), "%v", err)
	testkit.Await(t, "the retry", func() bool { return publish("meanwhile") == nil })
}
