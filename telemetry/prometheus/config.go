package prometheus

import (
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Config holds the optional settings of a [Collector]. The zero value is ready to use.
type Config struct {
	// Backlog, if set, is the connection pool used to read backlog metrics from the database on
	// each scrape. The pool's role needs the privileges that "semel migrate grants -operator"
	// prints. The collector uses one connection at a time. Defaults to no backlog metrics.
	Backlog *pgxpool.Pool

	// Schema is the schema that holds Semel's tables. Defaults to "semel".
	Schema string

	// Timeout is the time limit for reading all backlog metrics, including the wait for a
	// connection. Keep it below the scrape_timeout of Prometheus. Defaults to 5 s.
	Timeout time.Duration

	// Buckets are the upper bounds of the duration histogram's buckets, in seconds and in
	// increasing order. Defaults to 15 buckets from 1 ms to 60 s.
	Buckets []float64

	// Logger receives a warning when reads from a table start failing. Defaults to [slog.Default].
	Logger *slog.Logger
}

// buckets returns the bounds of the duration histogram. It checks their order here, because the Prometheus
// client would otherwise panic when it first uses the histogram.
func (c Config) buckets() ([]float64, error) {
	if len(c.Buckets) == 0 {
		return []float64{0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60}, nil
	}
	for i, bound := range c.Buckets {
		if math.IsNaN(bound) || i > 0 && bound <= c.Buckets[i-1] {
			return nil, fmt.Errorf("the value of Buckets[%d] is %v; it must be a number above the previous one", i, bound)
		}
	}
	return append([]float64(nil), c.Buckets...), nil
}
