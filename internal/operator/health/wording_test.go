package health_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/blockedkeys"
)

// A topic's name was mistyped. The advice sent the operator to a healthy broker, to wait for its return.
func TestWording_MissingTopic(t *testing.T) {
	t.Parallel()

	outages := []history.Pause{outageOf(history.PauseBroker, ago(9), time.Time{})}
	events := health.Events{Count: health.Count{N: 3}, Oldest: ago(9), Since: ago(9)}

	concerns := health.Judge(&health.State{
		At:        ago(0),
		Consumers: []*health.Consumer{{Name: "orders", Running: true, Outages: outages}},
		Outbox:    health.Outbox{Relays: 1, Pending: events, Free: events, Outages: outages},
	})

	require.Len(t, concerns, 2)
	for _, c := range concerns {
		require.Contains(t, c.Action, "mistyped", c.Kind)
		require.NotContains(t, c.Summary, "cannot reach")
	}
}

// A dead letter call_unknown blocked its key. The advice was to replay it, which fails until
// its call is resolved.
func TestWording_KeyBlockedByUnknownCall(t *testing.T) {
	t.Parallel()

	c := &health.Consumer{Name: "orders", Running: true, Dead: 1, DeadOfCalls: 1, UnknownCalls: health.Count{N: 1}}
	c.Blocked = blockedkeys.Keys{Worst: []blockedkeys.Key{{Key: "a", For: time.Hour, DeadLetterID: 1, Behind: 1}}, Total: 1, Holding: 1, Behind: 1}

	concerns := health.Judge(&health.State{At: ago(0), Consumers: []*health.Consumer{c}})

	require.Len(t, concerns, 2)
	for _, c := range concerns {
		require.Contains(t, c.Action, "semel calls resolve", c.Kind)
	}
}
