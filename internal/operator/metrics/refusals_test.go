package metrics_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/metrics"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/transports/webhook"
)

// A large webhook got status 413, without a log line or a metric. Each refusal is
// counted, and each reason has a log line that the other reasons cannot suppress.
func TestProcess_RefusedWebhooks(t *testing.T) {
	t.Parallel()

	var log testkit.Log
	in := scenes.NewInbox(t, pgtest.New(t), inbox.Config{Activity: inbox.ActivityOff}, func(*handler.Message) error { return nil })
	hook, err := webhook.NewHandler(in, webhook.Stripe("whsec_currentcurrentcurrent"), webhook.Config{MaxBody: 1024, Logger: log.Logger(slog.LevelWarn)})
	require.NoError(t, err)
	var process metrics.Process
	process.AddConsumer(in)

	hook.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil))
	for range 3 {
		hook.ServeHTTP(httptest.NewRecorder(), scenes.StripeRequest(t, "whsec_currentcurrentcurrent", strings.Repeat(" ", 2048)+`{}`))
	}

	require.Len(t, log.Lines("webhook refused", "body is too large"), 1)
	require.Len(t, log.Lines("webhook refused", "use POST"), 1)
	snapshot, counts := metrics.NewSnapshot(), map[string]float64{}
	process.Read(snapshot)
	for series, n := range snapshot.Values {
		if metrics.Catalogue()[series.Metric].Name == "semel.consumer.refused_webhooks" {
			counts[series.Labels[1]] = n
		}
	}
	require.Equal(t, map[string]float64{"400": 0, "401": 0, "405": 1, "408": 0, "413": 3, "415": 0, "503": 0}, counts)
}
