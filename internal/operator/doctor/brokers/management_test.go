package brokers_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/doctor/brokers"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// send declares something by the management API.
func send(t *testing.T, base, path string, body any) {
	t.Helper()
	text, err := json.Marshal(body)
	require.NoError(t, err)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, base+path, bytes.NewReader(text))
	require.NoError(t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Less(t, response.StatusCode, 300, path)
}

// Checks the effective arguments and policies on a real RabbitMQ, including
// names that need escaping.
func TestManagement(t *testing.T) {
	t.Parallel()
	services.Long(t)

	type arguments = map[string]any
	node := brokertest.NewManagedRabbitMQNode(t)
	base := node.Management
	plainQuorum := brokers.Queue{Type: "quorum", TTL: -1, DeliveryLimit: -1}
	if brokertest.RabbitMQMajor(t, node.URL) >= 4 {
		plainQuorum.DeliveryLimit, plainQuorum.ByDefault = 20, true
	}
	send(t, base, "/api/vhosts/shop%2Feu", arguments{})
	send(t, base, "/api/permissions/shop%2Feu/guest", arguments{"configure": ".*", "write": ".*", "read": ".*"})
	send(t, base, "/api/policies/shop%2Feu/limits", arguments{
		"pattern": "^ruled", "apply-to": "queues", "definition": arguments{"message-ttl": 60000, "delivery-limit": 7, "dead-letter-exchange": "dead"},
	})
	send(t, base, "/api/operator-policies/shop%2Feu/cap", arguments{
		"pattern": "capped$", "apply-to": "queues", "definition": arguments{"message-ttl": 5000},
	})
	tests := []struct {
		name      string
		arguments arguments
		want      brokers.Queue
	}{
		{name: "plain", want: brokers.Queue{Type: "classic", TTL: -1, DeliveryLimit: -1}},
		{name: "a/b c%", arguments: arguments{"x-message-ttl": 3600000, "x-dead-letter-exchange": ""}, want: brokers.Queue{Type: "classic", TTL: time.Hour, DeliveryLimit: -1, DeadLetters: true}},
		{name: "quorum", arguments: arguments{"x-queue-type": "quorum"}, want: plainQuorum},
		{name: "limited", arguments: arguments{"x-queue-type": "quorum", "x-delivery-limit": 3}, want: brokers.Queue{Type: "quorum", TTL: -1, DeliveryLimit: 3}},
		{name: "ruled", arguments: arguments{"x-queue-type": "quorum"}, want: brokers.Queue{Type: "quorum", TTL: time.Minute, DeliveryLimit: 7, DeadLetters: true}},
		{name: "ruled-and-limited", arguments: arguments{"x-queue-type": "quorum", "x-delivery-limit": 3}, want: brokers.Queue{Type: "quorum", TTL: time.Minute, DeliveryLimit: 3, DeadLetters: true}},
		// The broker skips a policy if the queue type does not support all its
		// keys.
		{name: "ruled-classic", arguments: arguments{"x-message-ttl": 1000}, want: brokers.Queue{Type: "classic", TTL: time.Second, DeliveryLimit: -1}},
		{name: "ruled-and-capped", arguments: arguments{"x-queue-type": "quorum"}, want: brokers.Queue{Type: "quorum", TTL: 5 * time.Second, DeliveryLimit: 7, DeadLetters: true}},
		{name: "capped", arguments: arguments{"x-message-ttl": 1000}, want: brokers.Queue{Type: "classic", TTL: time.Second, DeliveryLimit: -1}},
		{
			name: "ordered", arguments: arguments{"x-single-active-consumer": true, "x-max-priority": 5},
			want: brokers.Queue{Type: "classic", TTL: -1, DeliveryLimit: -1, SingleActiveConsumer: true, HasPriorities: true},
		},
		{name: "stream", arguments: arguments{"x-queue-type": "stream"}, want: brokers.Queue{Type: "stream", TTL: -1, DeliveryLimit: -1}},
	}
	management, err := brokers.NewManagement(base + "/")
	require.NoError(t, err)
	for _, tt := range tests {
		queue := arguments{"durable": true}
		if tt.arguments != nil {
			queue["arguments"] = tt.arguments
		}
		send(t, base, "/api/queues/shop%2Feu/"+url.PathEscape(tt.name), queue)
	}
	// Its policies are known with a queue's first statistics, which come every 5 s.
	for _, tt := range tests {
		tt.want.Name = tt.name
		var got brokers.Queue
		testkit.Await(t, "the effective policy of "+tt.name, func() bool {
			got, err = management.Queue(t.Context(), "shop/eu", tt.name)
			return err == nil || !strings.Contains(err.Error(), "the response lacks the effective policy")
		})
		require.NoError(t, err)
		require.Equal(t, tt.want, got)
	}

	conn, err := amqp.Dial(node.URL + "shop%2Feu")
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	ch, err := conn.Channel()
	require.NoError(t, err)
	for name, exclusive := range map[string]bool{"plain": true, "capped": false} {
		_, err := ch.Consume(name, "", false, exclusive, false, false, nil)
		require.NoError(t, err)
		testkit.Await(t, "the exclusive or shared use of "+name, func() bool {
			q, err := management.Queue(t.Context(), "shop/eu", name)
			return err == nil && q.Exclusive == exclusive && q.Shared != exclusive
		})
	}

	_, err = management.Queue(t.Context(), "shop/eu", "missing")
	require.ErrorIs(t, err, brokers.ErrNoQueue)
	_, err = management.Queue(t.Context(), "/", "plain")
	require.ErrorIs(t, err, brokers.ErrNoQueue)

	wrong, err := brokers.NewManagement(strings.Replace(base, "guest:guest", "guest:hunter2", 1))
	require.NoError(t, err)
	_, err = wrong.Queue(t.Context(), "/", "plain")
	require.ErrorContains(t, err, `access denied for user "guest" (401 Unauthorized)`)
	require.NotContains(t, err.Error(), "hunter2")
}

// Covers responses of other RabbitMQ versions and of other servers.
func TestManagement_Answers(t *testing.T) {
	t.Parallel()

	const quorum = `{"name": "q", "type": "quorum", "arguments": {}, "effective_policy_definition": []}`
	tests := []struct {
		name            string
		status          int
		queue, overview string
		want            brokers.Queue
		err             string
	}{
		{
			name: "DefaultLimit", queue: quorum, overview: `{"rabbitmq_version": "4.1.0"}`,
			want: brokers.Queue{Name: "q", Type: "quorum", TTL: -1, DeliveryLimit: 20, ByDefault: true},
		},
		{
			name: "NoDefaultLimit", queue: quorum, overview: `{"rabbitmq_version": "3.13.7"}`,
			want: brokers.Queue{Name: "q", Type: "quorum", TTL: -1, DeliveryLimit: -1},
		},
		{
			name: "Unlimited", queue: `{"name": "q", "type": "quorum", "arguments": {"x-delivery-limit": -1}, "effective_policy_definition": {"delivery-limit": -1}}`,
			want: brokers.Queue{Name: "q", Type: "quorum", TTL: -1, DeliveryLimit: -1},
		},
		{
			name: "UnlimitedByOneOfTwo", queue: `{"name": "q", "type": "quorum", "arguments": {"x-delivery-limit": 5}, "effective_policy_definition": {"delivery-limit": -1}}`,
			want: brokers.Queue{Name: "q", Type: "quorum", TTL: -1, DeliveryLimit: 5},
		},
		{name: "NoPolicies", queue: `{"name": "q", "type": "classic", "arguments": {}}`, err: "the response lacks the effective policy"},
		{name: "OddVersion", queue: quorum, overview: `{"rabbitmq_version": "four"}`, err: `invalid RabbitMQ version "four"`},
		{name: "OddNumber", queue: `{"name": "q", "arguments": {"x-message-ttl": "1h"}, "effective_policy_definition": {}}`, err: `message-ttl is "1h", not an integer`},
		{name: "OddPolicy", queue: `{"name": "q", "arguments": {}, "effective_policy_definition": {"message-ttl": 1.5}}`, err: "message-ttl is 1.5, not an integer"},
		{name: "NoJSON", queue: `<html>`, err: "read the response"},
		{name: "ServerError", status: http.StatusInternalServerError, queue: `{}`, err: "status 500 Internal Server Error"},
		{name: "Forbidden", status: http.StatusForbidden, queue: `{}`, err: `access denied for user "shop"`},
		{name: "NotRabbitMQ", status: http.StatusNotFound, queue: "404 page not found", err: "status 404 Not Found from a server that is not RabbitMQ"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				user, password, _ := r.BasicAuth()
				if user != "shop" || password != "hunter2" {
					t.Errorf("logs in as %q", user)
				}
				if r.URL.Path == "/rabbit/api/overview" {
					_, _ = w.Write([]byte(tt.overview))
					return
				}
				if want := "/rabbit/api/queues/%2F/q"; r.URL.EscapedPath() != want {
					t.Errorf("asks for %s, not %s", r.URL.EscapedPath(), want)
				}
				if tt.status != 0 {
					w.WriteHeader(tt.status)
				}
				_, _ = w.Write([]byte(tt.queue))
			}))
			t.Cleanup(server.Close)
			management, err := brokers.NewManagement(strings.Replace(server.URL, "://", "://shop:hunter2@", 1) + "/rabbit")
			require.NoError(t, err)

			got, err := management.Queue(t.Context(), "/", "q")

			if tt.err != "" {
				require.ErrorContains(t, err, tt.err)
				require.NotErrorIs(t, err, brokers.ErrNoQueue)
				require.NotContains(t, err.Error(), "hunter2")
				return
			}
			require.NoError(t, err)
			require.Equal(t, tt.want, got)
		})
	}
}

func TestManagement_Address(t *testing.T) {
	t.Parallel()

	for _, address := range []string{"", "localhost:15672", "amqp://user:hunter2@host", "http://", "http://user:hunter2@[bad/", "http://user:hunter2@ho st/"} {
		_, err := brokers.NewManagement(address)
		require.ErrorContains(t, err, "expected the form http://user:password@host:15672", address)
		require.NotContains(t, err.Error(), "hunter2")
	}

	management, err := brokers.NewManagement("http://user:hunter2@127.0.0.1:1") // port 1 is closed
	require.NoError(t, err)
	_, err = management.Queue(t.Context(), "/", "q")
	require.ErrorContains(t, err, "127.0.0.1:1")
	require.NotContains(t, err.Error(), "hunter2")
}

// The doctor has a list of nodes, and the first one fails.
// It asks the next node and stays with it; if all fail, the error names each.
func TestManagement_Nodes(t *testing.T) {
	t.Parallel()

	var failedRequests atomic.Int32
	failed := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		failedRequests.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(failed.Close)
	working := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`{"name": "q", "type": "classic", "effective_policy_definition": {}}`))
	}))
	t.Cleanup(working.Close)
	management, err := brokers.NewManagement(strings.Replace(failed.URL, "://", "://shop:hunter2@", 1), working.URL)
	require.NoError(t, err)

	for range 2 {
		_, err := management.Queue(t.Context(), "/", "q")
		require.NoError(t, err)
	}
	require.EqualValues(t, 1, failedRequests.Load())

	working.Close()
	_, err = management.Queue(t.Context(), "/", "q")
	require.ErrorContains(t, err, "node "+working.URL)
	require.ErrorContains(t, err, "node "+failed.URL+": status 503")
	require.NotContains(t, err.Error(), "hunter2")
}
