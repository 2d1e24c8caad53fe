package main

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/cmd/semel/internal/kafkaconn"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

// Each target keeps its default for an attempt, and -attempt-timeout replaces it.
func TestChooseTarget_AttemptTimeout(t *testing.T) { //nolint:paralleltest // sets a variable
	t.Setenv(webhookSecretVariable, "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIz")
	server := httptest.NewServer(http.NotFoundHandler()) // No target sends anything.
	defer server.Close()
	address := server.Listener.Addr().String()
	toKafka := producerFlags{connection: kafkaconn.Flags{Brokers: address}}
	const s = time.Second
	for name, tt := range map[string]struct {
		kafka              producerFlags
		rabbitmq           rabbitMQFlags
		http               httpFlags
		lease, given, want time.Duration
	}{
		"Kafka":           {kafka: toKafka, lease: 60 * s, want: 5 * s},
		"KafkaShortLease": {kafka: toKafka, lease: 4 * s, want: 2 * s},
		"KafkaShortest":   {kafka: toKafka, lease: 60 * s, given: minAttemptTimeout, want: minAttemptTimeout},
		"KafkaLong":       {kafka: toKafka, lease: 2 * time.Hour, given: time.Hour, want: time.Hour},
		"RabbitMQ":        {rabbitmq: rabbitMQFlags{url: "amqp://" + address}, lease: 60 * s, given: 30 * s, want: 30 * s},
		"HTTP":            {http: httpFlags{url: server.URL}, lease: 60 * s, want: 25 * s},
		"HTTPRequest":     {http: httpFlags{url: server.URL, timeout: 4 * s}, lease: 60 * s, want: 5 * s},
		"HTTPLong":        {http: httpFlags{url: server.URL}, lease: 100 * s, given: 50 * s, want: 50 * s},
	} {
		cfg := outbox.RelayConfig{Lease: tt.lease, AttemptTimeout: tt.given}

		target, err := chooseTarget(new(invocation), &tt.kafka, &tt.rabbitmq, &tt.http, &cfg)

		require.NoError(t, err, name)
		require.Equal(t, tt.want, cfg.AttemptTimeout, name)
		if slow, ok := target.publisher.(handler.SlowPublisher); ok {
			require.Equal(t, tt.want, slow.AttemptTimeout(), name)
		}
		require.NoError(t, target.close(t.Context()), name)
	}
}
