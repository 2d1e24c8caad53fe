package metrics_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/metrics"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

const (
	deadline = time.Minute
	tick     = 10 * time.Millisecond
)

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// named keys each value by the metric's name without "semel.", and its labels.
func named(read func(*metrics.Snapshot)) map[string]float64 {
	s, catalogue, values := metrics.NewSnapshot(), metrics.Catalogue(), make(map[string]float64)
	read(s)
	for series, value := range s.Values {
		name := strings.TrimPrefix(catalogue[series.Metric].Name, "semel.")
		values[strings.TrimSpace(name+" "+series.Labels[0]+" "+series.Labels[1])] = value
	}
	return values
}

func readBacklog(ctx context.Context, b *metrics.Backlog) map[string]float64 {
	return named(func(s *metrics.Snapshot) { b.Read(ctx, s) })
}

func exec(t *testing.T, db *pgtest.DB, sql string, args ...any) {
	t.Helper()
	_, err := db.Pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
}
