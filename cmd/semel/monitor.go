package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/singleflight"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/internal/operator/metrics"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// probesNote ends the help of the relay and of the console.
const probesNote = `Health probes:

With -metrics-listen, the command serves /metrics and two probes:

  /healthz  Returns 200 as long as the command is running. It does so even during an outage or a
            shutdown, because restarting the process would not help.
  /readyz   Returns 200 if the database responds within a second and its schema is usable. For a
            relay, the database must also be a primary. Returns 503 if any of these checks fails,
            and during startup and shutdown. The reason for a failure is logged, but is not
            included in the response.

The probes do not check the broker, because replacing a relay would not fix a broker outage. The
metrics include consumer names and aggregate types, but no payloads, keys or error messages. All
/metrics requests share one database connection, which is separate from the main pool. If the port
is already in use, the command exits with code 1.`

const (
	// readyTimeout bounds the check behind /readyz, as in semel.Service.
	readyTimeout = time.Second

	// backlogTimeout bounds the reads behind /metrics. Prometheus waits 10 s by default.
	backlogTimeout = 8 * time.Second

	// monitorTimeout bounds reading a request, and writing its answer.
	monitorTimeout = 15 * time.Second

	// maxScrapes bounds the concurrent requests for /metrics. Further ones get 503.
	maxScrapes = 10
)

// monitor serves the health probes and the Prometheus metrics of semel relay and semel console. Without an
// address it does nothing. A command calls start before it connects to the database, and then watchRelay or
// watchConsole.
type monitor struct {
	address string
	logger  *slog.Logger
	process metrics.Process

	// pool has one connection for all requests to /metrics, so that they take none from the command's work.
	pool *pgxpool.Pool

	// watched is nil until the command has reached its database.
	watched atomic.Pointer[watched]

	// checking lets concurrent probes share one check. Only that check uses unready, the last result, so it
	// needs no lock.
	checking singleflight.Group
	unready  bool
}

// watched is the part of a command that a monitor reports on.
type watched struct {
	ready   func(context.Context) error // answers /readyz
	backlog *metrics.Backlog            // reads the metrics that come from the tables
}

// declareMonitor adds the -metrics-listen flag.
func declareMonitor(c *invocation) *monitor {
	m := &monitor{}
	c.flags.StringVar(&m.address, "metrics-listen", "", "`address` on which to serve /healthz, /readyz and /metrics without authentication, such as :9464 (default: disabled)")
	return m
}

// start serves until the caller calls stop. When ctx ends, /readyz begins to fail. But /healthz still
// succeeds, so that a supervisor does not kill a command during its orderly shutdown.
func (m *monitor) start(ctx context.Context, c *invocation) (stop func(), err error) {
	if m.address == "" {
		return func() {}, nil
	}
	if _, port, err := net.SplitHostPort(m.address); err != nil || port == "" || strings.ContainsAny(m.address, "/@") {
		return nil, c.usage("-metrics-listen %q: not an address with a port, such as :9464 or 127.0.0.1:9464", input.Masked(m.address))
	}
	m.pool, err = scrapePool(ctx, c)
	if err != nil {
		return nil, err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", m.address)
	if err != nil {
		m.pool.Close()
		return nil, fmt.Errorf("%w: choose another address with -metrics-listen", err)
	}
	m.logger = slog.New(slog.NewJSONHandler(c.stderr, nil))
	m.logger.InfoContext(ctx, "serving probes and metrics", slog.String("address", listener.Addr().String()))

	serving, cancel := context.WithCancel(context.WithoutCancel(ctx))
	server := &http.Server{
		Handler: m.routes(ctx, serving), ErrorLog: slog.NewLogLogger(m.logger.Handler(), slog.LevelWarn),
		ReadTimeout: monitorTimeout, WriteTimeout: monitorTimeout, IdleTimeout: 2 * time.Minute,
	}
	var served sync.WaitGroup
	served.Go(func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			m.logger.ErrorContext(ctx, "stopped serving probes and metrics", slog.Any("error", err))
		}
	})
	return func() {
		_ = server.Close() // the command ends anyway
		cancel()
		served.Wait()
		m.pool.Close()
	}, nil
}

// scrapePool returns a pool of one connection, which the first scrape opens.
func scrapePool(ctx context.Context, c *invocation) (*pgxpool.Pool, error) {
	config, _, err := c.config()
	if err != nil {
		return nil, err
	}
	applyConnDefaults(config.ConnConfig)
	config.MaxConns, config.MinConns, config.MinIdleConns = 1, 0, 0
	return pgxpool.NewWithConfig(ctx, config)
}

// watchRelay reports on r, and on the tables that its role is meant to read.
func (m *monitor) watchRelay(r *outbox.Relay, schemaName string) {
	m.process.AddRelay(r)
	m.watched.Store(&watched{ready: r.Ready, backlog: metrics.RelayBacklog(m.pool, schemaName, backlogTimeout, m.logger)})
}

// watchConsole reports on all tables. The console is ready while it can use the schema.
func (m *monitor) watchConsole(pool *pgxpool.Pool, schemaName string) {
	m.watched.Store(&watched{
		ready:   func(ctx context.Context) error { return schema.Check(ctx, pool, schemaName) },
		backlog: metrics.OperatorBacklog(m.pool, schemaName, backlogTimeout, m.logger),
	})
}

// routes returns the handler of the three paths. The context running ends when a signal asks the command to
// stop, and /readyz then fails. The context serving lasts until the command ends, so /metrics still works
// during the shutdown.
func (m *monitor) routes(running, serving context.Context) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		newMetricCollector(func(s *metrics.Snapshot) { m.read(serving, s) }),
	)
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes}))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if !m.isReady(running) {
			http.Error(w, "not ready", http.StatusServiceUnavailable) // the reason is only for the log
			return
		}
		fmt.Fprintln(w, "ok")
	})
	return mux
}

func (m *monitor) read(ctx context.Context, s *metrics.Snapshot) {
	m.process.Read(s)
	if w := m.watched.Load(); w != nil {
		w.backlog.Read(ctx, s)
	}
}

func (m *monitor) isReady(ctx context.Context) bool {
	w := m.watched.Load()
	if w == nil || ctx.Err() != nil {
		return false
	}
	_, err, _ := m.checking.Do("", func() (any, error) { return nil, m.check(ctx, w) })
	return err == nil
}

// check tests whether the command is ready. It logs each change of that result, except the one that a
// shutdown causes.
func (m *monitor) check(ctx context.Context, w *watched) error {
	limited, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	err := w.ready(limited)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil && !m.unready:
		m.logger.WarnContext(ctx, "process is not ready: readiness check failed", slog.Any("error", err))
	case err == nil && m.unready:
		m.logger.InfoContext(ctx, "process is ready again")
	}
	m.unready = err != nil
	return err
}

// metricCollector exports metrics under the names of the module telemetry/prometheus.
// The command cannot import that module, because that module requires the command's own module.
type metricCollector struct {
	read func(*metrics.Snapshot)

	// families is indexed by metrics.Metric.
	families []family
}

// family describes one metric to Prometheus. labels is the number of its labels.
type family struct {
	desc      *prometheus.Desc
	valueType prometheus.ValueType
	labels    int
}

func newMetricCollector(read func(*metrics.Snapshot)) *metricCollector {
	c := &metricCollector{read: read}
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
func (c *metricCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, f := range c.families {
		ch <- f.desc
	}
}

// Collect implements [prometheus.Collector].
func (c *metricCollector) Collect(ch chan<- prometheus.Metric) {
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
