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
	// TracerProvider and MeterProvider are the OpenTelemetry providers for traces and metrics. They
	// default to the global providers. To turn off traces or metrics, pass the corresponding no-op
	// provider.
	TracerProvider trace.TracerProvider
	MeterProvider  metric.MeterProvider

	// System is the value of the messaging.system.name attribute for events, such as "kafka" or
	// "rabbitmq". Consumed messages use the name of their transport instead, if it is known.
	// Defaults to "semel".
	System string

	// NewTraces makes consumers start new traces that link to the producer's trace instead of
	// continuing it. Set it if the producers are outside your system, and must not control your
	// sampling. Defaults to false.
	NewTraces bool

	// Backlog, if set, is the connection pool used to read backlog metrics from the database
	// whenever metrics are collected. The pool's role needs the privileges that "semel migrate
	// grants -operator" prints. Only one connection is used at a time. Defaults to no backlog
	// metrics.
	Backlog *pgxpool.Pool

	// Schema is the schema that holds Semel's tables. Defaults to "semel".
	Schema string

	// Timeout is the time limit for reading all backlog metrics, including the wait for a
	// connection. Keep it below the timeout of your metric reader. Defaults to 5 s.
	Timeout time.Duration

	// Logger receives a warning when reads from a table start failing. Defaults to [slog.Default].
	Logger *slog.Logger
}
