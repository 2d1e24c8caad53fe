package otel

import (
	"cmp"
	"fmt"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/metric"
	semconv "go.opentelemetry.io/otel/semconv/v1.45.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/metrics"
	"github.com/semel-go/semel/outbox"
)

// scope is the instrumentation scope: the name of this package's tracer and meter.
const scope = "github.com/semel-go/semel/telemetry/otel"

// Telemetry is a semel.Telemetry for a service. For an inbox without a service, it is an
// [inbox.Tracer] and an [inbox.Observer]: set it as both. One Telemetry serves all consumers,
// relays and breakers of a process, and keeps them for its whole life. It is safe for concurrent use.
type Telemetry struct {
	tracer    trace.Tracer
	system    string
	newTraces bool

	instruments  instruments
	registration metric.Registration // the callback that reports the metrics named "semel"
	process      metrics.Process     // reads the consumers, relays and breakers of this process
	backlog      *metrics.Backlog    // reads the backlogs from the database

	// systems and destinations limit the number of distinct values of those two attributes.
	systems, destinations metrics.Labels
}

// New creates the instruments. It does no I/O. It returns an error for invalid settings,
// or if the meter refuses an instrument.
func New(cfg Config) (*Telemetry, error) {
	if cfg.TracerProvider == nil {
		cfg.TracerProvider = otel.GetTracerProvider()
	}
	if cfg.MeterProvider == nil {
		cfg.MeterProvider = otel.GetMeterProvider()
	}
	t := &Telemetry{
		tracer: cfg.TracerProvider.Tracer(scope, trace.WithSchemaURL(semconv.SchemaURL)),
		system: cmp.Or(cfg.System, "semel"), newTraces: cfg.NewTraces,
	}
	meter := cfg.MeterProvider.Meter(scope, metric.WithSchemaURL(semconv.SchemaURL))
	var err error
	t.backlog, err = metrics.NewBacklog(cfg.Backlog, cfg.Schema, cfg.Timeout, cfg.Logger)
	if err != nil {
		return nil, fmt.Errorf("set up telemetry: %w", err)
	}
	t.instruments, err = newInstruments(meter)
	if err != nil {
		return nil, fmt.Errorf("create messaging instruments: %w", err)
	}
	t.registration, err = t.observeFigures(meter)
	if err != nil {
		return nil, fmt.Errorf("create observable instruments: %w", err)
	}
	return t, nil
}

// Close stops the metrics whose names begin with "semel". Call it before you close
// [Config.Backlog], unless the meter provider has shut down.
func (t *Telemetry) Close() error { return t.registration.Unregister() }

// AddConsumer exports the metrics of in, and of the breakers in its [inbox.Config.Gates]. Inboxes of one
// name are summed. Nil and repeats are ignored.
func (t *Telemetry) AddConsumer(in *inbox.Inbox) { t.process.AddConsumer(in) }

// AddRelay exports the metrics of r. Several relays are summed. Nil and repeats are ignored.
func (t *Telemetry) AddRelay(r *outbox.Relay) { t.process.AddRelay(r) }

// AddBreaker exports the metrics of b. Breakers of one name are summed. Nil and repeats
// are ignored.
func (t *Telemetry) AddBreaker(b *breaker.Breaker) { t.process.AddBreaker(b) }

// AddBreakers exports a changing set of breakers: pass the Stats method of an
// httpbreaker.Transport, once. Each collection calls stats, which must return soon.
func (t *Telemetry) AddBreakers(stats func() []breaker.Stats) { t.process.AddBreakers(stats) }
