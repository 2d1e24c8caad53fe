package manual

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A subscription renews twice. It is then postponed and cancelled, each time also when its timer is already due.
func TestSubscription(t *testing.T) {
	t.Parallel()

	services.Postgres(t)
	ctx := t.Context()
	db := inboxtest.Database(t, `CREATE TABLE subscriptions (customer text PRIMARY KEY, active bool, renews_at timestamptz);
		CREATE TABLE invoices (id serial, customer text, period text, charged bool); INSERT INTO subscriptions VALUES ('ann')`)
	renewIn := func(d time.Duration) {
		require.NoError(t, pgx.BeginFunc(ctx, db.Pool, func(tx pgx.Tx) error {
			at := time.Now().Add(d)
			_, err := tx.Exec(ctx, `UPDATE subscriptions SET active = true, renews_at = $1`, at)
			return errors.Join(err, scheduleRenewal(ctx, tx, "ann", at))
		}))
	}
	cancel := func() {
		require.NoError(t, pgx.BeginFunc(ctx, db.Pool, func(tx pgx.Tx) error { return unsubscribe(ctx, tx, "ann") }))
	}
	fire := func() {
		inboxtest.Fire(t, db, "billing", "renew:ann", renew, inboxtest.Config(inbox.Config{Ordering: inbox.ViaInbox}))
	}
	count := func(rows string) (n int) {
		require.NoError(t, db.Pool.QueryRow(ctx, `SELECT count(*) FROM `+rows).Scan(&n))
		return n
	}
	const renewals = `semel.stored WHERE consumer = 'billing'`

	for month := range 2 {
		renewIn(time.Duration(month-2) * 48 * time.Hour)
		fire()
		require.Equal(t, []int{month + 1, 1}, []int{count("invoices"), count(renewals)})
	}

	renewIn(-time.Hour)
	renewIn(time.Hour)
	fire()
	require.Equal(t, []int{2, 1}, []int{count("invoices"), count(renewals)}, "postponed too late")

	cancel()
	require.Zero(t, count(renewals))

	renewIn(-time.Hour)
	cancel()
	fire()
	require.Equal(t, []int{2, 0}, []int{count("invoices"), count(renewals)}, "cancelled too late")

	require.Equal(t, 2, count(`semel.stored WHERE consumer = 'charges'`))
	var period string
	require.NoError(t, db.Pool.QueryRow(ctx, `SELECT period FROM invoices WHERE id = 2`).Scan(&period))
	inboxtest.Fire(t, db, "charges", "ann:"+period, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `UPDATE invoices SET charged = true WHERE period = $1::json->>'period'`, msg.Payload)
		return err
	})
	require.Equal(t, 1, count("invoices WHERE id = 2 AND charged"))
}

// An operator corrected the customer in a dead letter. A replay keeps the old key, so the samples must not read that.
func TestSamples_ReadThePayload(t *testing.T) {
	t.Parallel()

	services.Postgres(t)
	db := inboxtest.Database(t, `CREATE TABLE subscriptions AS SELECT 'ann' AS customer, false AS active, now() AS renews_at;
		CREATE TABLE invoices AS SELECT 'in_1' AS id, 'OPEN' AS status`)
	edited := func(payload string) *handler.Message {
		return &handler.Message{Key: []byte("old"), Payload: []byte(payload)}
	}

	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
		return errors.Join(renew(t.Context(), tx, edited("ann")), invoicePaid(t.Context(), tx, edited(`{"data":{"object":{"id":"in_1"}}}`)))
	}))

	var status string
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT status FROM invoices`).Scan(&status))
	require.Equal(t, "PAID", status)
}
