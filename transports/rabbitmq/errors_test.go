package rabbitmq_test

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// The old process of a rolling deploy holds the user's last connection or channel.
// The new source waits, and consumes after the old process has ended.
func TestSource_UserLimitReached(t *testing.T) {
	t.Parallel()

	services.Long(t)
	for _, limit := range []string{"max-connections", "max-channels"} {
		b := setup(t)
		config := b.sourceConfig()
		config.URL = brokertest.RabbitMQUser(t, "s3cret", ".*", ".*", ".*")
		brokertest.LimitRabbitMQUser(t, config.URL, `{"`+limit+`":3}`)
		var old []*amqp.Connection
		for range 3 {
			conn, err := amqp.Dial(config.URL)
			require.NoError(t, err)
			t.Cleanup(func() { _ = conn.Close() })
			_, err = conn.Channel()
			require.NoError(t, err)
			old = append(old, conn)
		}
		r := run(t, config, transporttest.SinkConfig{})
		require.Eventually(t, func() bool { return r.source.Stats().Failures > 1 || len(r.result) > 0 }, waitTimeout, tick)
		require.Empty(t, r.result, "Run ended: %v", r.source.Stats().LastError)

		for _, conn := range old {
			require.NoError(t, conn.Close())
		}
		r.await(t, rabbitmq.Consuming)
		r.stop(t)
	}
}

// The broker answers 404, 530 or 541 at the start, for a temporary or a lasting reason.
// Only a lasting reason, such as a denied transient queue, ends Run.
func TestSource_AmbiguousCodes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	for _, tt := range []struct {
		code   int
		reason string
		final  bool
	}{
		{541, "INTERNAL_ERROR - Feature `transient_nonexcl_queues` is deprecated.\nBy default, this feature is not permitted anymore.", true},
		{541, "INTERNAL_ERROR - access to vhost 'deprecated' refused for user 'u': vhost 'deprecated' is down", false},
		{530, "NOT_ALLOWED - access to vhost '/' refused for user 'u': connection limit (1) is reached", false},
		{530, "NOT_ALLOWED - vhost limit not found", true},
		{404, "NOT_FOUND - home node 'rabbit@a' of durable queue 'q' in vhost '/' is down or inaccessible", false},
		{404, "NOT_FOUND - failed to perform operation on queue 'q' in vhost '/' due to timeout", false},
		{404, "NOT_FOUND - queue 'q' in vhost '/' process is stopped by supervisor", false},
		{404, "NOT_FOUND - no queue 'home node ' in vhost '/'", true},
	} {
		answer := &amqp.Error{Code: tt.code, Reason: tt.reason, Server: true}
		config := b.sourceConfig()
		config.Declare = func(*amqp.Channel) error { return answer }
		r := run(t, config, transporttest.SinkConfig{})
		require.Eventually(t, func() bool { return r.source.Stats().Failures > 1 || len(r.result) > 0 }, waitTimeout, tick)
		r.cancel()
		require.Equal(t, tt.final, r.ended(t) != nil, tt.reason)
	}
}
