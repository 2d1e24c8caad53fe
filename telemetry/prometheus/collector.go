package prometheus

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/metrics"
	"github.com/semel-go/semel/outbox"
)

// Collector is a [prometheus.Collector], a semel.Telemetry and an [inbox.Observer]. One collector
// serves all consumers, relays and breakers of a process, and keeps them for its whole life. It is
// safe for concurrent use.
type Collector struct {
	process metrics.Process  // reads the consumers, relays and breakers of this process
	backlog *metrics.Backlog // reads the backlogs from the database

	// families is indexed by metrics.Metric.
	families []family

	duration *prometheus.HistogramVec
}

// family is the Prometheus form of one metric of metrics.Catalogue.
type family struct {
	desc      *prometheus.Desc
	valueType prometheus.ValueType
	labels    int // the number of labels
}

// New returns a collector for the caller to register. It does no I/O and reports all
// invalid settings together.
func New(cfg Config) (*Collector, error) {
	buckets, bucketsErr := cfg.buckets()
	backlog, err := metrics.NewBacklog(cfg.Backlog, cfg.Schema, cfg.Timeout, cfg.Logger)
	if err := errors.Join(err, bucketsErr); err != nil {
		return nil, fmt.Errorf("create Prometheus collector: %w", err)
	}
	c := &Collector{backlog: backlog, duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "semel_consumer_duration_seconds", Help: "Time taken to handle a message, from when a worker first picks it up until its outcome is known.", Buckets: buckets,
	}, []string{"consumer", "outcome"})}
	for _, d := range metrics.Catalogue() {
		c.families = append(c.families, familyOf(d))
	}
	return c, nil
}

func familyOf(d metrics.Definition) family {
	name, valueType := strings.ReplaceAll(d.Name, ".", "_"), prometheus.GaugeValue
	switch d.Kind {
	case metrics.Counter:
		name, valueType = name+"_total", prometheus.CounterValue
	case metrics.Age:
		name += "_seconds"
	}
	return family{desc: prometheus.NewDesc(name, d.Help, d.Labels, nil), valueType: valueType, labels: len(d.Labels)}
}

// AddConsumer exports the metrics of in, and of the breakers in its [inbox.Config.Gates]. Durations and dead
// letters also need the collector as [inbox.Config.Observer]. Inboxes of one name are summed. Nil and repeats
// are ignored.
func (c *Collector) AddConsumer(in *inbox.Inbox) {
	if in != nil {
		c.process.AddConsumer(in)
		c.duration.WithLabelValues(in.Consumer(), handler.Processed.String()) // creates the series, at 0
	}
}

// AddRelay exports the metrics of r. Several relays are summed. Nil and repeats are ignored.
func (c *Collector) AddRelay(r *outbox.Relay) { c.process.AddRelay(r) }

// AddBreaker exports the metrics of b. Breakers of one name are summed. Nil and repeats
// are ignored.
func (c *Collector) AddBreaker(b *breaker.Breaker) { c.process.AddBreaker(b) }

// AddBreakers exports a changing set of breakers: pass the Stats method of an
// httpbreaker.Transport, once. Each scrape calls stats, which must return soon.
func (c *Collector) AddBreakers(stats func() []breaker.Stats) { c.process.AddBreakers(stats) }

// Observe implements [inbox.Observer].
func (c *Collector) Observe(_ context.Context, e inbox.Event) {
	if e.Kind == inbox.Settled {
		c.duration.WithLabelValues(e.Consumer, e.Outcome.String()).Observe(e.Took.Seconds())
	}
	c.process.Observe(e)
}

// Describe implements [prometheus.Collector].
func (c *Collector) Describe(ch chan<- *prometheus.Desc) {
	c.duration.Describe(ch)
	for _, f := range c.families {
		ch <- f.desc
	}
}

// Collect implements [prometheus.Collector]. It returns within [Config.Timeout]. An
// unavailable database does not fail the scrape.
func (c *Collector) Collect(ch chan<- prometheus.Metric) {
	s := metrics.NewSnapshot()
	c.process.Read(s)
	c.duration.Collect(ch)
	c.backlog.Read(context.Background(), s)
	for series, value := range s.Values {
		f := c.families[series.Metric]
		metric, err := prometheus.NewConstMetric(f.desc, f.valueType, value, series.Labels[:f.labels]...)
		if err != nil {
			metric = prometheus.NewInvalidMetric(f.desc, err)
		}
		ch <- metric
	}
}
