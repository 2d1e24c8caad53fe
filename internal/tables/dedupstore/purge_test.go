package dedupstore_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// The watermark is edited manually. A far future makes every message too old, and
// a far past none.
func TestQueueWatermark_ManualEdit(t *testing.T) {
	t.Parallel()

	tests := []struct {
		before string
		want   string // for a message from yesterday
	}{
		{before: "20000-01-01", want: "too old"},
		{before: "0001-01-01 00:00Z", want: "remembered"},
		{before: "0044-03-15 BC", want: "remembered"},
	}
	for _, tt := range tests {
		t.Run(tt.before, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.exec(t, `UPDATE consumers SET purged_before = $1::text::timestamptz WHERE name = 'shipping'`, tt.before)
			var before time.Time
			var batch pgx.Batch
			b.store.QueueWatermark(&batch, "shipping", func(at time.Time) { before = at })

			require.NoError(t, b.Pool.SendBatch(t.Context(), &batch).Close())

			got := "remembered"
			if time.Now().AddDate(0, 0, -1).Before(before) {
				got = "too old"
			}
			require.Equal(t, tt.want, got)
		})
	}
}
