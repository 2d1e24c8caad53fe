package dedupstore_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// QueueClaim restores the session's lock_timeout. It fails with 55P03 when
// another transaction holds a copy for longer than the lock limit.
func TestQueueClaim_Settings(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	store := dedupstore.New(db.Schema)
	limits := dedupstore.NewLimits(50*time.Millisecond, 7*time.Second)
	entry := dedup.Entry{ConsumerID: 1, MessageID: dedup.MessageID("evt_1"), Outcome: handler.Processed}

	begin := func() (pgx.Tx, bool, error) {
		conn, err := db.Pool.Acquire(t.Context())
		require.NoError(t, err)
		t.Cleanup(conn.Release)
		_, err = conn.Exec(t.Context(), `SET lock_timeout = '12345ms'`)
		require.NoError(t, err)
		b := &pgx.Batch{}
		b.BeginTx(pgx.TxOptions{})
		claimed := make([]bool, 1)
		store.QueueClaim(b, entry, dedupstore.Form{}, limits)
		results := conn.Conn().SendBatch(t.Context(), b)
		tx := results.Tx()
		t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
		err = dedupstore.ReadClaim(results, claimed)
		return tx, claimed[0], err
	}
	first, _, err := begin()
	require.NoError(t, err)
	for setting, want := range map[string]string{"lock_timeout": "12345ms", "idle_in_transaction_session_timeout": "7s"} {
		var got string
		require.NoError(t, first.QueryRow(t.Context(), `SELECT current_setting($1)`, setting).Scan(&got))
		require.Equal(t, want, got, setting)
	}

	_, _, err = begin()
	var pg *pgconn.PgError
	require.ErrorAs(t, err, &pg)
	require.Equal(t, "55P03", pg.Code)
}
