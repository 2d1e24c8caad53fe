package prometheus_test

import (
	"fmt"
	"log/slog"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	semelprom "github.com/semel-go/semel/telemetry/prometheus"
)

const (
	deadline = 90 * time.Second
	tick     = 50 * time.Millisecond
)

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

func TestNew_InvalidConfig(t *testing.T) {
	t.Parallel()

	_, err := semelprom.New(semelprom.Config{Schema: strings.Repeat("s", 100), Timeout: -1, Buckets: []float64{1, 1}})
	for _, finding := range []string{"schema", "Timeout", "Buckets[1]"} {
		require.ErrorContains(t, err, finding)
	}

	_, err = semelprom.New(semelprom.Config{Buckets: []float64{math.NaN()}})
	require.ErrorContains(t, err, "Buckets[0]")
}

func TestCollector_Duration(t *testing.T) {
	t.Parallel()

	c, err := semelprom.New(semelprom.Config{Buckets: []float64{1}})
	require.NoError(t, err)

	for _, took := range []time.Duration{500 * time.Millisecond, 2 * time.Second} {
		c.Observe(t.Context(), inbox.Event{Kind: inbox.Settled, Consumer: "shipping", Outcome: handler.Processed, Took: took})
		c.Observe(t.Context(), inbox.Event{Kind: inbox.Resumed, Consumer: "shipping", Took: took})
	}

	require.NoError(t, testutil.CollectAndCompare(c, strings.NewReader(`
# HELP semel_consumer_duration_seconds Time taken to handle a message, from when a worker first picks it up until its outcome is known.
# TYPE semel_consumer_duration_seconds histogram
semel_consumer_duration_seconds_bucket{consumer="shipping",outcome="processed",le="1"} 1
semel_consumer_duration_seconds_bucket{consumer="shipping",outcome="processed",le="+Inf"} 2
semel_consumer_duration_seconds_sum{consumer="shipping",outcome="processed"} 2.5
semel_consumer_duration_seconds_count{consumer="shipping",outcome="processed"} 2
`)))
}

// The pool has no free connection. The scrape ends, and reports no backlog as empty.
func TestCollector_ExhaustedPool(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	pool := db.NewPool(t, 1)
	conn, err := pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	c, err := semelprom.New(semelprom.Config{Backlog: pool, Schema: db.Schema, Timeout: 20 * time.Millisecond, Logger: quiet()})
	require.NoError(t, err)

	require.NoError(t, testutil.CollectAndCompare(c, strings.NewReader(`
# HELP semel_backlog_up 1 if Semel read this table's backlog metrics successfully, 0 if the read failed.
# TYPE semel_backlog_up gauge
semel_backlog_up{table="calls"} 0
semel_backlog_up{table="concerns"} 0
semel_backlog_up{table="dead_letters"} 0
semel_backlog_up{table="inbox_messages"} 0
semel_backlog_up{table="losses"} 0
semel_backlog_up{table="outbox"} 0
`)))
}

func TestDoc_ListsEveryMetric(t *testing.T) {
	t.Parallel()

	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(startShop(t))
	documented := regexp.MustCompile(`semel_\w+(\{.*\})?: .*`).FindAllString(read(t, "doc.go"), -1)
	described := make(chan *prometheus.Desc, 1000)
	c, err := semelprom.New(semelprom.Config{})
	require.NoError(t, err)
	c.Describe(described)
	require.Equal(t, len(documented), len(described))
	require.Eventually(t, func() bool {
		families, err := registry.Gather()
		return err != nil || len(families) == len(documented)
	}, deadline, tick, "the shop has no figures for some metrics")

	families, err := registry.Gather()

	require.NoError(t, err)
	var exported []string
	for _, f := range families {
		var labels []string
		for _, l := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, l.GetName())
		}
		slices.Sort(labels)
		exported = append(exported, strings.Replace(fmt.Sprintf("%s{%s}: %s", f.GetName(), strings.Join(labels, ","), f.GetHelp()), "{}", "", 1))
	}
	require.ElementsMatch(t, documented, exported)
	problems, err := promlint.NewWithMetricFamilies(families).Lint()
	require.NoError(t, err)
	require.Empty(t, problems)
}
