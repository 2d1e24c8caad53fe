package audit_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Only adjacent and equal decisions form a series. The pages together have each decision once, even if
// one series is longer than a page may read.
func TestListSeries(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO decisions (action, decided_by, consumer_id, detail, decided_at)
		SELECT action, name, consumer, detail, now() + seconds * interval '1 s'
		FROM (VALUES
			(1, 'look', 'bob', 2, NULL, 0, 2), (2, 'assign', 'bob', 2, 'cat', 0, 3), (3, 'assign', 'bob', 2, 'dan', 0, 4),
			(4, 'replay', 'bob', 2, NULL, 0, 5), (5, 'replay', 'bob', 1, NULL, 0, 6), (6, 'replay', 'ann', 1, NULL, 0, 7),
			(7, 'replay', 'ann', 1, NULL, 11, 100008)
		) AS s (place, action, name, consumer, detail, seconds, n), generate_series(1, n)
		ORDER BY place`)
	require.NoError(t, err)

	var pages [][]int64
	for f := (audit.Filter{Limit: 4}); len(pages) == 0 || f.Before != 0; {
		var series []audit.Series
		series, f.Before, err = audit.NewStore(db.Schema).ListSeries(t.Context(), db.Pool, f)
		require.NoError(t, err)
		var counts []int64
		for _, s := range series {
			counts = append(counts, s.Count)
		}
		pages = append(pages, counts)
	}

	require.Equal(t, [][]int64{{100_000}, {8, 7, 6, 5}, {4, 3, 1, 1}}, pages)
}
