package relay

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A writer draws a seq while the locks are listed, so the list may lack it. If the horizon had
// that seq, the reader would not return to the event, and its successor would overtake it.
func TestHorizon_OmitsASeqDrawnMeanwhile(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, prepare string
		want          int64
	}{
		{name: "New", prepare: `SELECT`, want: 0},
		{name: "Restarted", prepare: `ALTER SEQUENCE outbox_seq_seq RESTART WITH 100`, want: 99},
		{name: "Used", prepare: `SELECT setval('outbox_seq_seq', 100)`, want: 100},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			_, err := b.db.Pool.Exec(t.Context(), tt.prepare)
			require.NoError(t, err)
			const drawingLocks = `(SELECT * FROM pg_locks WHERE (SELECT nextval('outbox_seq_seq')) > 0)`
			horizon := strings.Replace(b.sql("horizon"), "pg_catalog.pg_locks", drawingLocks, 1)

			var last, drawn int64
			require.NoError(t, b.db.Pool.QueryRow(t.Context(), horizon, b.db.Schema).Scan(&last, nil))

			require.Equal(t, tt.want, last)
			require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT pg_sequence_last_value('outbox_seq_seq')`).Scan(&drawn))
			require.Equal(t, tt.want+1, drawn, "no seq was drawn meanwhile")
		})
	}
}
