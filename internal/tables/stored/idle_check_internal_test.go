package stored

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func TestIsIdle(t *testing.T) {
	t.Parallel()

	row := func(values string) string {
		return `INSERT INTO inbox_messages (message_id, message_text, key, key_hash, consumer_id, ready_at) VALUES (message_id('m'), 'm', 'k', -1, ` + values + `)`
	}
	timer := func(values string) string {
		return `INSERT INTO timers (message_id, message_text, consumer_id, due_at) VALUES (message_id('m'), 'm', ` + values + `)`
	}
	tests := []struct {
		name, change string
		pause        time.Duration
		want         bool
	}{
		{name: "Empty", want: true},
		{name: "Ready", change: row(`1, now() - interval '1 day'`)},
		{name: "ReadySoon", change: row(`1, now() + interval '1 min'`)},
		{name: "Delayed", change: row(`1, now() + interval '1 day'`), want: true},
		{name: "Behind", change: row(`1, NULL`)},
		{name: "AnotherConsumer", change: row(`2, now()`), want: true},
		{name: "TimerSoon", change: timer(`1, now() + interval '1 min'`)},
		{name: "TimerLater", change: timer(`1, now() + interval '1 day'`), want: true},
		{name: "FormerPrimary", change: `SET TRANSACTION READ ONLY`},
		{name: "PollsNeedAFloor", pause: time.Second},
	}
	db := pgtest.New(t)
	for _, tt := range tests {
		tx, err := db.Pool.BeginTx(t.Context(), pgx.TxOptions{})
		require.NoError(t, err)
		_, changeErr := tx.Exec(t.Context(), tt.change)
		table := New(db.Schema, time.Minute).Of(1)
		table.cursors.rows.fullReadDelay = tt.pause

		idle, err := table.IsIdle(t.Context(), tx, time.Hour)

		require.NoError(t, tx.Rollback(t.Context()))
		require.NoError(t, changeErr, tt.name)
		require.NoError(t, err, tt.name)
		require.Equal(t, tt.want, idle, tt.name)
	}
}
