package brokers_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/operator/doctor/brokers"
)

// A message that the broker drops is lost without a dead letter.
func TestQueues_Drops(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name  string
		queue oneQueue
		want  []doctor.Level
		found []string
	}{
		{name: "Classic", queue: oneQueue{Type: "classic", TTL: -1, DeliveryLimit: -1}, want: []doctor.Level{doctor.OK}, found: []string{"no delivery limit or TTL silently drops messages"}},
		{
			name: "LimitAlone", queue: oneQueue{Type: "quorum", TTL: -1, DeliveryLimit: 20, ByDefault: true}, want: []doctor.Level{doctor.Problem},
			found: []string{"redelivered at most 20 times (RabbitMQ's default), then it is dropped: there is no dead letter exchange"},
		},
		{name: "LimitWithDeadLetters", queue: oneQueue{Type: "quorum", TTL: -1, DeliveryLimit: 20, DeadLetters: true}, want: []doctor.Level{doctor.Warning}, found: []string{"at most 20 times, then it goes to the dead letter exchange"}},
		{name: "LowestLimit", queue: oneQueue{Type: "quorum", TTL: -1, DeliveryLimit: 4, DeadLetters: true}, want: []doctor.Level{doctor.Warning}, found: []string{"at most 4 times, then it goes to the dead letter exchange"}},
		{
			name: "LowLimit", queue: oneQueue{Type: "quorum", TTL: -1, DeliveryLimit: 3, DeadLetters: true}, want: []doctor.Level{doctor.Warning, doctor.Warning},
			found: []string{"dead letter exchange", "a message is redelivered at most 3 times"},
		},
		{
			name: "LowLimitAlone", queue: oneQueue{Type: "quorum", TTL: -1, DeliveryLimit: 0}, want: []doctor.Level{doctor.Problem, doctor.Warning},
			found: []string{"then it is dropped", "redelivered at most 0 times"},
		},
		{
			name: "TTLAlone", queue: oneQueue{Type: "classic", TTL: time.Hour, DeliveryLimit: -1}, want: []doctor.Level{doctor.Warning},
			found: []string{"not handled within 1h is dropped: there is no dead letter exchange"},
		},
		{name: "TTLWithDeadLetters", queue: oneQueue{Type: "classic", TTL: time.Hour, DeliveryLimit: -1, DeadLetters: true}, want: []doctor.Level{doctor.OK}, found: []string{""}},
		{name: "Stream", queue: oneQueue{Type: "stream", TTL: -1, DeliveryLimit: -1}, want: []doctor.Level{doctor.Problem}, found: []string{"it is a stream"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			tt.queue.Name = "payments"
			findings := brokers.Queues(t.Context(), tt.queue, "/", []string{"payments"}, nil)

			require.Equal(t, tt.want, levels(findings))
			for i, f := range findings {
				require.Equal(t, "payments", f.Object)
				require.Contains(t, f.Found, tt.found[i])
				require.Equal(t, f.Level == doctor.OK, f.Why == "")
				require.Equal(t, f.Level == doctor.OK, f.Do == "")
			}
		})
	}
}

// RabbitMQ 4.3 can delay returned messages, so that later ones overtake them. The
// doctor reports that for a queue whose single active consumer is meant to keep the order.
func TestQueues_DelayedRetry(t *testing.T) {
	t.Parallel()

	const ordered = `"x-single-active-consumer": true`
	tests := []struct {
		name, arguments, policy string
		want                    doctor.Level
	}{
		{name: "Policy", arguments: ordered, policy: `"delayed-retry-type": "all"`, want: doctor.Problem},
		{name: "Argument", arguments: ordered + `, "x-delayed-retry-type": "failed"`, want: doctor.Problem},
		{name: "Returned", arguments: ordered, policy: `"delayed-retry-type": "returned"`, want: doctor.Problem},
		{name: "Disabled", arguments: ordered, policy: `"delayed-retry-type": "disabled"`, want: doctor.OK},
		{name: "Unset", arguments: ordered, want: doctor.OK},
		{name: "Unordered", arguments: `"x-single-active-consumer": false`, policy: `"delayed-retry-type": "all"`, want: doctor.OK},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				fmt.Fprintf(w, `{"name": "q", "type": "quorum", "arguments": {"x-delivery-limit": -1, %s}, "effective_policy_definition": {%s}}`, tt.arguments, tt.policy)
			}))
			t.Cleanup(server.Close)
			management, err := brokers.NewManagement(server.URL)
			require.NoError(t, err)

			findings := brokers.Queues(t.Context(), management, "/", []string{"q"}, nil)

			require.Equal(t, tt.want, findings[len(findings)-1].Level)
		})
	}
}

// noQueue is a broker without the queue, or that does not answer.
type noQueue struct{ err error }

func (q noQueue) Queue(context.Context, string, string) (brokers.Queue, error) {
	return brokers.Queue{}, q.err
}

func TestQueues_Unreadable(t *testing.T) {
	t.Parallel()

	findings := brokers.Queues(t.Context(), noQueue{fmt.Errorf("ask: %w", brokers.ErrNoQueue)}, "shop", []string{"a", "b"}, withRetention(14*day))
	require.Equal(t, []doctor.Level{doctor.Problem, doctor.Problem}, levels(findings))
	require.Equal(t, "the queue does not exist in vhost shop", findings[0].Found)

	findings = brokers.Queues(t.Context(), noQueue{errors.New("refused")}, "/", []string{"a"}, withRetention(14*day))
	require.Equal(t, []doctor.Level{doctor.NotChecked}, levels(findings))
	require.True(t, findings[0].Failed)
}
