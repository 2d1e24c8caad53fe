package manual

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// accountsTable has n active accounts, and one that is closed.
func accountsTable(n int) string {
	return fmt.Sprintf(`CREATE TABLE accounts AS
		SELECT gen_random_uuid()::text AS id, 100 + n AS monthly_cents, n > 0 AS active FROM generate_series(0, %d) AS n`, n)
}

// A run has eleven pages, and a page in the middle fails twice at its commit. Each account is charged once,
// and the next night's run charges none of them again.
func TestBillingRun_ManyPages(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const accounts = 10*pageSize + 50
	db := database(t, invoicesTable, accountsTable(accounts))
	var middle string
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT id FROM accounts WHERE active ORDER BY id OFFSET $1 LIMIT 1`, accounts/2).Scan(&middle))
	failCommits(t, db, 2, "invoices", `NEW.id LIKE '`+middle+`%'`)
	psp := newFakePSP(t, succeeds)

	for _, day := range []int{1, 2} {
		inboxtest.Deliver(t, db, BillingRun(time.UTC), semel.Period{To: time.Date(2027, 3, day, 2, 0, 0, 0, time.UTC)})
		inboxtest.Advance(t, db, 0, BillingPages(), Bank(db.Pool, psp.provider(t, db)))

		require.Len(t, psp.requests(), accounts)
		require.Equal(t, accounts, countRows(t, db.Pool, `invoices AS i JOIN accounts AS a
			ON i.id = a.id || ':2027-03' AND i.cents = a.monthly_cents AND a.active AND i.state = 'paid'`))
		require.Equal(t, 11*day, countRows(t, db.Pool, `semel.processed WHERE consumer = 'billing-pages'`))
	}
}

// The second page becomes a dead letter, so its run ends there. The next night's run bills the remaining accounts.
func TestBillingRun_NextRunFinishesAFailedOne(t *testing.T) {
	t.Parallel()

	const accounts = pageSize + 1
	db := database(t, invoicesTable, accountsTable(accounts))
	run := func(day int, pages semel.Consumer) {
		inboxtest.Deliver(t, db, BillingRun(time.UTC), semel.Period{To: time.Date(2027, 3, day, 2, 0, 0, 0, time.UTC)})
		inboxtest.Drain(t, db, pages)
	}

	run(1, pageJobs.Consumer(billPage.Handle(func(ctx context.Context, tx pgx.Tx, p page, msg *handler.Message) error {
		if err := billAccounts(ctx, tx, p, msg); err != nil || p.After == "" {
			return err
		}
		return handler.Permanent(errors.New("the page fails"))
	})))
	require.Equal(t, pageSize, countRows(t, db.Pool, `semel.stored WHERE consumer = 'bank'`))

	run(2, BillingPages())
	require.Equal(t, accounts, countRows(t, db.Pool, `semel.stored WHERE consumer = 'bank'`))
}

// Two databases with two replicas each share one provider. Their runs have the same ids and overlap, and
// the first response to each charge is lost.
func TestBillingRun_TwoDatabasesAndOneBank(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const accounts = pageSize + 5
	psp := newFakePSP(t, succeeds)
	psp.losesResponses.Store(true)
	databases := []*inboxtest.DB{database(t, invoicesTable, accountsTable(accounts)), database(t, invoicesTable, accountsTable(accounts))}
	now := time.Now().UTC()
	midMonth := time.FixedZone("mid-month", (15-now.Day())*24*60*60) // so that no month ends during the test

	for _, db := range databases {
		run := BillingRun(midMonth)
		run.Schedule = func(after time.Time) time.Time { return after.Truncate(time.Second).Add(time.Second) }
		for range 2 {
			startReplica(t, db.Pool, run, BillingPages(), Bank(db.Pool, psp.provider(t, db)))
		}
	}

	for _, db := range databases {
		awaitRows(t, db.Pool, accounts, `invoices WHERE state = 'paid'`)
		awaitRows(t, db.Pool, 4, `(SELECT FROM semel.processed WHERE consumer = 'billing-pages' LIMIT 4) AS pages`)
	}
	require.Len(t, psp.requests(), 2*accounts)
}
