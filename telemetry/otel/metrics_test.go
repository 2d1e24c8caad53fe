package otel_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
	semelotel "github.com/semel-go/semel/telemetry/otel"
	"github.com/semel-go/semel/transports/memory"
)

// collected is one metric. The value of a histogram is its count.
type collected struct {
	metricdata.Metrics
	labels []string
	series int
	total  float64
}

func (b *testBundle) collect(t *testing.T) map[string]collected {
	t.Helper()
	var data metricdata.ResourceMetrics
	require.NoError(t, b.metrics.Collect(t.Context(), &data))
	all := make(map[string]collected)
	for _, scope := range data.ScopeMetrics {
		for _, m := range scope.Metrics {
			c := collected{Metrics: m}
			switch data := m.Data.(type) {
			case metricdata.Sum[int64]:
				addPoints(&c, data.DataPoints)
			case metricdata.Sum[float64]:
				addPoints(&c, data.DataPoints)
			case metricdata.Gauge[float64]:
				addPoints(&c, data.DataPoints)
			case metricdata.Histogram[float64]:
				for _, p := range data.DataPoints {
					c.series, c.total = c.series+1, c.total+float64(p.Count)
				}
			}
			all[m.Name] = c
		}
	}
	return all
}

func addPoints[N int64 | float64](c *collected, points []metricdata.DataPoint[N]) {
	for _, p := range points {
		c.series, c.total, c.labels = c.series+1, c.total+float64(p.Value), nil
		for _, a := range p.Attributes.ToSlice() {
			c.labels = append(c.labels, string(a.Key))
		}
	}
}

func (b *testBundle) total(t *testing.T, name string) float64 {
	t.Helper()
	return b.collect(t)[name].total
}

// counted is a source whose broker has a backlog.
type counted struct{ *memory.Source }

func (counted) Backlog(context.Context) (map[string]int64, error) {
	return map[string]int64{"orders": 740}, nil
}

func TestMetrics_AreDocumented(t *testing.T) {
	t.Parallel()

	b := setup(t, semelotel.Config{})
	b.tel.AddBreaker(breaker.New("bank", breaker.Config{}))
	b.tel.AddBreakers(func() []breaker.Stats { return []breaker.Stats{{Name: "carrier", Calls: 5}} })
	in := b.inbox(t, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "poison" {
			return handler.Permanent(errors.New("no such order"))
		}
		return outbox.NewWriter(b.Schema).Write(ctx, tx, outbox.Event{AggregateType: "parcel", AggregateID: "1", Type: "ParcelSent"})
	}, inbox.Config{})
	for _, id := range []string{"a", "a", "poison"} {
		_, err := in.Process(t.Context(), &handler.Message{ID: id})
		require.NoError(t, err)
	}
	_, err := b.Pool.Exec(t.Context(), `
		INSERT INTO losses (consumer_id, source, lost_since, lost_until, topic, topic_id, partition, from_offset, to_offset, deleted)
		VALUES (consumer_id('shipping'), 'shop', now(), now(), 'orders', 'a', 0, 20, 20, 15)`)
	require.NoError(t, err)
	b.relay(t, memory.NewQueue("events"))
	start(t, func(ctx context.Context) error {
		return in.Run(ctx, counted{memory.NewSource(memory.NewQueue("orders"))})
	})
	await(t, "the broker's lag in the metrics", func() bool {
		return in.FlushActivity(t.Context()) == nil && b.total(t, "semel.backlog.broker_lag") == 740
	})
	await(t, "the published event in the metrics", func() bool { return b.total(t, "semel.relay.published_events") == 1 })
	b.startAPI(t)
	await(t, "the request in the metrics", func() bool { return b.total(t, "semel.api.requests") == 1 })

	all := b.collect(t)

	var exported, documented []string
	for name, c := range all {
		if strings.HasPrefix(name, "semel.") {
			name = strings.Replace(fmt.Sprintf("%s{%s}: %s", name, strings.Join(c.labels, ","), c.Description), "{}", "", 1)
		}
		exported = append(exported, name)
	}
	doc, err := os.ReadFile("doc.go")
	require.NoError(t, err)
	for _, item := range regexp.MustCompile(`- ((semel|messaging)\..*)`).FindAllStringSubmatch(string(doc), -1) {
		documented = append(documented, item[1])
	}
	require.ElementsMatch(t, documented, exported)
	for name, want := range map[string]float64{
		"messaging.process.duration": 3, "messaging.client.consumed.messages": 3, "messaging.client.sent.messages": 1,
		"semel.consumer.messages": 3, "semel.consumer.dead_letters": 1, "semel.backlog.dead_letters": 1, "semel.breaker.calls": 5,
		"semel.concerns": 2, "semel.backlog.consumer_up": 1, "semel.backlog.deleted_records": 15,
	} {
		require.Equal(t, want, all[name].total, name)
	}
	require.IsType(t, metricdata.Sum[float64]{}, all["semel.consumer.messages"].Data)
	require.Equal(t, "s", all["semel.backlog.event_age"].Unit)
}

// A table was read, and then the read fails. Its last value must not be reported again.
func TestMetrics_FailedRead(t *testing.T) {
	t.Parallel()

	b := setup(t, semelotel.Config{Logger: quiet()})
	require.Contains(t, b.collect(t), "semel.backlog.events")
	_, err := b.Pool.Exec(t.Context(), `ALTER TABLE outbox RENAME TO gone`)
	require.NoError(t, err)

	all := b.collect(t)

	require.NotContains(t, all, "semel.backlog.events")
	require.Equal(t, 4.0, all["semel.backlog.up"].total, "the four other tables")
	require.NoError(t, b.tel.Close())
	require.Empty(t, b.collect(t))
}

func TestMetrics_DestinationsAreBounded(t *testing.T) {
	t.Parallel()

	b := setup(t, semelotel.Config{})
	var msgs []*handler.Message
	for i := range 500 {
		msgs = append(msgs, &handler.Message{ID: strconv.Itoa(i), Type: strconv.Itoa(i), Origin: handler.Origin{Topic: strconv.Itoa(i)}})
	}

	b.tel.Publisher(memory.NewQueue("events")).Publish(t.Context(), msgs)

	require.Equal(t, 201, b.collect(t)["messaging.client.sent.messages"].series)
}

func TestNew_InvalidConfig(t *testing.T) {
	t.Parallel()

	_, err := semelotel.New(semelotel.Config{Timeout: -1})

	require.ErrorContains(t, err, "Timeout")
}

func TestImports_OnlyTheAPI(t *testing.T) {
	t.Parallel()

	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()

	require.NoError(t, err)
	require.Contains(t, string(out), "go.opentelemetry.io/otel/trace\n")
	require.NotRegexp(t, `go.opentelemetry.io/otel/(sdk|exporters)`, string(out))
}
