package systemtest_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/webhook"
)

// Relays of the last release publish to Kafka, and keep doing so while the outbox gets its table for the
// destination. They record nothing there, and yet a new relay to an endpoint is refused.
func TestUpgrade_Destination(t *testing.T) {
	t.Parallel()

	last := release.Last.Build(t, relayPairSource)
	p := startRelayPair(t, "poll", last, last)
	_, err := schema.Down(t.Context(), p.pool, schema.Default, 29)
	require.NoError(t, err)
	p.write(t, 5)
	_, err = schema.Up(t.Context(), p.pool, schema.Default, 0)
	require.NoError(t, err)
	p.write(t, 5)

	endpoint := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(endpoint.Close)
	publisher, err := webhook.NewPublisher(endpoint.URL, "whsec_"+strings.Repeat("test", 8), webhook.PublisherConfig{})
	require.NoError(t, err)
	newcomer, err := outbox.NewRelay(p.pool, publisher, outbox.RelayConfig{})
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()

	require.ErrorContains(t, newcomer.Run(ctx), `the outbox publishes to "kafka"`)
	p.requireEachOnceInOrder(t)
}
