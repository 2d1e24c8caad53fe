package otel

import (
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"
)

// Config holds the optional settings of a [Telemetry]. The zero value is ready to use.
type Config struct {
	// TracerProvider and MeterProvider receive the traces and the metrics. They default to the
	// global providers. To turn off traces or metrics, pass the corresponding no-op provider.
	TracerProvider trace.TracerProvider
	MeterProvider  metric.MeterProvider

	// System is the value of the attribute messaging.system.name for events, such as "kafka" or
	// "rabbitmq". For a consumed message, the transport from which it came is used instead, if that
	// is known. Defaults to "semel".
	System string

	// NewTraces makes a consumer start its own traces, which only link to the producer's trace. Set
	// it if the producers are outside your system, and must not control your sampling. Defaults to
	// false.
	NewTraces bool

	// Backlog, if set, is the pool through which the backlogs are read from the database, each time
	// that metrics are collected. The pool's role needs the privileges that "semel migrate grants
	// -operator" prints. Only one connection is used at a time. Defaults to no backlog metrics.
	Backlog *pgxpool.Pool

	// Schema is the schema that holds Semel's tables. Defaults to "semel".
	Schema string

	// Timeout limits the time for reading all backlogs, including the wait for a connection. Keep
	// it below the timeout of your metric reader. Defaults to 5 s.
	Timeout time.Duration

	// Logger receives a warning when reading a table begins to fail. Defaults to [slog.Default].
	Logger *slog.Logger
}
