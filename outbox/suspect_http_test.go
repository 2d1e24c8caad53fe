package outbox_test

import (
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/webhook"
)

// endpoint answers bad events with status, or drops their connection if it is 0.
func endpoint(t *testing.T, status int) *webhook.Publisher {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !strings.HasPrefix(r.Header.Get(handler.HeaderKey), "bad"):
		case status == 0:
			panic(http.ErrAbortHandler)
		default:
			w.WriteHeader(status)
		}
	}))
	t.Cleanup(server.Close)
	p, err := webhook.NewPublisher(server.URL, "whsec_"+base64.StdEncoding.EncodeToString([]byte(strings.Repeat("test", 8))),
		webhook.PublisherConfig{Concurrency: 2, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	t.Cleanup(p.CloseIdleConnections)
	return p
}

// An HTTP endpoint fails several events in a row and accepts the later ones.
// The good events are published, and the bad ones end in quarantine.
func TestRelay_BadEventsOverHTTP(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name        string
		bad, status int
	}{
		{"Three500", 3, http.StatusInternalServerError},
		{"Many503", 50, http.StatusServiceUnavailable},
		{"Many400", 50, http.StatusBadRequest},
		{"Dropped", 10, 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			p := endpoint(t, tt.status)
			b.write(t, slices.Concat(orders("bad", tt.bad, 1), orders("good", 5, 1))...)
			cfg := quick()
			cfg.AttemptTimeout, cfg.RetryDelay, cfg.RetryMaxDelay, cfg.MaxAge = 2*time.Second, time.Second/2, time.Second, 3*time.Second
			b.relay(t, p, cfg)

			b.awaitPublished(t, 5)
			b.awaitQuarantined(t, tt.bad)
		})
	}
}

// The publisher holds back the retries of an account that gets 403. The relay took that
// for a pause of the whole endpoint, so single events of other accounts waited up to 27 s.
func TestRelay_SingleEventsBesideAForbiddenAccount(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t)
	b.write(t, orders("bad", 50, 1)...)
	b.relay(t, endpoint(t, http.StatusForbidden), outbox.RelayConfig{Logger: slog.New(slog.DiscardHandler)})

	for n := range 6 {
		time.Sleep(6 * time.Second) // the relay's backoff grows while nothing is confirmed
		began := time.Now()
		b.write(t, order(fmt.Sprint("good", n), 1))
		b.awaitPublished(t, n+1)
		require.Less(t, time.Since(began), 5*time.Second)
	}
}
