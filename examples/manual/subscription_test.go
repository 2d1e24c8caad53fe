package manual

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
)

// A subscription renews twice. It is then postponed and cancelled, each time also when its job is already due.
func TestSubscription(t *testing.T) {
	t.Parallel()

	db := database(t, invoicesTable,
		`CREATE TABLE subscriptions AS SELECT 'ann' AS customer, false AS active, now() AS renews_at, 0 AS version, 900 AS cents`)
	psp := newFakePSP(t, succeeds)
	renewIn := func(d time.Duration) {
		commit(t, db, func(ctx context.Context, tx pgx.Tx) error { return scheduleRenewal(ctx, tx, "ann", time.Now().Add(d)) })
	}
	cancel := func() {
		commit(t, db, func(ctx context.Context, tx pgx.Tx) error { return unsubscribe(ctx, tx, "ann") })
	}
	chargesAfter := func(d time.Duration) int {
		inboxtest.Advance(t, db, d, Renewals(), Bank(db.Pool, psp.provider(t, db)))
		return len(psp.requests())
	}

	renewIn(-2 * day)
	require.Equal(t, 1, chargesAfter(0))
	require.Equal(t, 2, chargesAfter(31*day))

	renewIn(-time.Hour)
	renewIn(10 * day)
	require.Equal(t, 2, chargesAfter(0), "postponed too late")

	cancel()
	require.Equal(t, 2, chargesAfter(100*day))

	renewIn(-time.Hour)
	cancel()
	require.Equal(t, 2, chargesAfter(0), "cancelled too late")

	require.Zero(t, countRows(t, db.Pool, `semel.stored`))
	require.Equal(t, 2, countRows(t, db.Pool, `invoices WHERE state = 'paid' AND cents = 900`))
}

// An operator corrected the customer in a dead letter. A replay keeps the old key, so the samples must not read that.
func TestSamples_ReadThePayload(t *testing.T) {
	t.Parallel()

	db := database(t, `CREATE TABLE subscriptions AS SELECT 'ann' AS customer, true AS active, now() AS renews_at, 1 AS version, 900 AS cents`,
		`CREATE TABLE invoices (id text PRIMARY KEY, status text, cents bigint, state text)`, `INSERT INTO invoices VALUES ('in_1', 'OPEN')`)
	edited := func(payload string) *handler.Message {
		return &handler.Message{Key: []byte("old"), Type: "renew", Payload: []byte(payload)}
	}

	commit(t, db, func(ctx context.Context, tx pgx.Tx) error {
		return errors.Join(
			Renewals().Handler(ctx, tx, edited(`{"customer": "ann", "version": 1}`)),
			invoicePaid(ctx, tx, edited(`{"data":{"object":{"id":"in_1"}}}`)))
	})

	require.Equal(t, 2, countRows(t, db.Pool, `invoices WHERE status = 'PAID' OR id LIKE 'ann:%'`))
}
