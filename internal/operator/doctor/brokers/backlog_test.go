package brokers_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/operator/doctor/brokers"
)

// backlog is a consumer group and a RabbitMQ queue.
type backlog struct{ waiting, consumers int64 }

func (b backlog) Lag(context.Context, ...string) (kadm.DescribedGroupLags, error) {
	return kadm.DescribedGroupLags{"shipping": {
		Members: make([]kadm.DescribedGroupMember, b.consumers), Lag: kadm.GroupLag{"orders": {0: {Lag: b.waiting}}},
	}}, nil
}

func (b backlog) Queue(_ context.Context, _, name string) (brokers.Queue, error) {
	return brokers.Queue{Name: name, TTL: day, DeadLetters: true, DeliveryLimit: -1, Ready: b.waiting, Consumers: b.consumers}, nil
}

func TestBrokerBacklogs(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name           string
		broker         backlog
		maxBatch, pool int
		workers        int // if set, the consumer has the pool for itself
		want           int
	}{
		{name: "ManyWait", broker: backlog{1000, 1}, maxBatch: 1, want: 1},
		{name: "FewWait", broker: backlog{999, 1}, maxBatch: 1},
		{name: "Stopped", broker: backlog{1000, 0}, maxBatch: 1},
		{name: "HasBatches", broker: backlog{1000, 1}, maxBatch: 10},
		{name: "CannotBatch", broker: backlog{1000, 1}},
		{name: "SmallPool", broker: backlog{1000, 1}, maxBatch: 10, pool: 9, want: 1},
		{name: "SmallPoolAndNoBatches", broker: backlog{1000, 1}, maxBatch: 1, pool: 4, want: 2},
		{name: "SmallPoolKeepsUp", broker: backlog{999, 1}, maxBatch: 10, pool: 4},
		{name: "WorkersFillThePool", broker: backlog{1000, 1}, maxBatch: 10, pool: 8, workers: 6, want: 1},
		{name: "PoolHasRoom", broker: backlog{1000, 1}, maxBatch: 10, pool: 8, workers: 5},
		{name: "LargePool", broker: backlog{1000, 1}, maxBatch: 10, pool: 10},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			consumers := []doctor.Consumer{shipping()}
			consumers[0].Settings.MaxBatch, consumers[0].Settings.PoolSize = tt.maxBatch, tt.pool
			if tt.workers > 0 {
				consumers[0].Settings.Workers, consumers[0].Settings.PoolID = tt.workers, "own"
			}

			require.Len(t, brokers.GroupBacklogs(t.Context(), tt.broker, "", consumers), tt.want)
			consumers[0].Name, consumers[0].Groups = "renamed", []string{"other", "shipping"}
			require.Len(t, brokers.GroupBacklogs(t.Context(), tt.broker, "", consumers), tt.want, "in a recorded group")
			require.Equal(t, tt.want, doctor.Count(brokers.Queues(t.Context(), tt.broker, "/", []string{"orders"}, consumers), doctor.Warning))
		})
	}
}
