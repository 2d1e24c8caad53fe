package main

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/semel-go/semel/internal/operator/metrics"
)

// figureCollector exports figures under the names of the module telemetry/prometheus.
// The command cannot import that module, because the module requires the library.
type figureCollector struct {
	read func(*metrics.Snapshot)

	// families is indexed by metrics.Metric.
	families []family
}

type family struct {
	desc      *prometheus.Desc
	valueType prometheus.ValueType
	labels    int
}

func newFigureCollector(read func(*metrics.Snapshot)) *figureCollector {
	c := &figureCollector{read: read}
	for _, d := range metrics.Catalogue() {
		name, valueType := strings.ReplaceAll(d.Name, ".", "_"), prometheus.GaugeValue
		switch d.Kind {
		case metrics.Counter:
			name, valueType = name+"_total", prometheus.CounterValue
		case metrics.Age:
			name += "_seconds"
		}
		c.families = append(c.families, family{desc: prometheus.NewDesc(name, d.Help, d.Labels, nil), valueType: valueType, labels: len(d.Labels)})
	}
	return c
}

// Describe implements [prometheus.Collector].
func (c *figureCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, f := range c.families {
		ch <- f.desc
	}
}

// Collect implements [prometheus.Collector].
func (c *figureCollector) Collect(ch chan<- prometheus.Metric) {
	s := metrics.NewSnapshot()
	c.read(s)
	for series, value := range s.Values {
		f := c.families[series.Metric]
		metric, err := prometheus.NewConstMetric(f.desc, f.valueType, value, series.Labels[:f.labels]...)
		if err != nil {
			metric = prometheus.NewInvalidMetric(f.desc, err)
		}
		ch <- metric
	}
}
