package outbox_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/webhook"
)

// roundTrip answers a request with a status, without a network.
type roundTrip func(*http.Request) int

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: f(r), Header: http.Header{}, Body: http.NoBody, Request: r}, nil
}

// An endpoint answers 404 during a deploy, and may be slow afterwards.
// The relay publishes every event, and by default gives each request 15 to 30 seconds.
func TestRelay_EndpointIsDeployed(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var requests, allowed atomic.Int64
	p, err := webhook.NewPublisher("https://endpoint.invalid", "whsec_"+strings.Repeat("test", 8), webhook.PublisherConfig{
		Transport: roundTrip(func(r *http.Request) int {
			deadline, _ := r.Context().Deadline()
			allowed.Store(int64(time.Until(deadline)))
			if requests.Add(1) <= 6 {
				return http.StatusNotFound
			}
			return http.StatusOK
		}),
	})
	require.NoError(t, err)
	b.write(t, orders("good", 5, 1)...)
	cfg := quick()
	cfg.AttemptTimeout = 0
	b.relay(t, p, cfg)

	b.awaitPublished(t, 5)
	require.InDelta(t, 22.5, time.Duration(allowed.Load()).Seconds(), 7.5)
	for _, tight := range []outbox.RelayConfig{{Lease: 10 * time.Second}, {MaxAge: 35 * time.Second}} {
		_, err := outbox.NewRelay(b.Pool, p, tight)
		require.NoError(t, err)
	}
}
