package main_test

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// A RabbitMQ queue has no partitions, so the details of a group only name it. For a Kafka topic they also
// count the partitions.
func TestDLQ_GroupNamesItsOrigin(t *testing.T) {
	t.Parallel()

	tests := []struct{ name, origin, want string }{
		{name: "Queue", origin: `'rabbitmq', 'orders', NULL, ''`, want: "\n  come from orders\n"},
		{name: "Topic", origin: `'kafka', 'orders', n, 'orders/' || n || '/7'`, want: "\n  2 partitions of orders\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			s := newShop(t)
			s.exec(t, `
				INSERT INTO dead_letters (consumer_id, message_id, reason, origin_transport, origin_topic, origin_partition, origin_position)
				SELECT 1, gen_random_uuid(), 'exhausted', `+tt.origin+` FROM generate_series(0, 1) AS n`)
			group := regexp.MustCompile(`[0-9a-f]{12}`).FindString(mustRun(t, s.db, "dlq", "groups"))

			out := mustRun(t, s.db, "dlq", "groups", group)

			require.Contains(t, out, tt.want)
			require.NotContains(t, out, "0 partitions")
		})
	}
}
