package manual

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/inboxtest"
)

const day = 24 * time.Hour

func startDunning(t *testing.T, db *inboxtest.DB, invoice string) {
	t.Helper()
	commit(t, db, func(ctx context.Context, tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `INSERT INTO invoices (id, cents, state) VALUES ($1, 500, 'open')`, invoice); err != nil {
			return err
		}
		b := bill{Invoice: invoice, Customer: "ann", Cents: 500}
		_, err := collect.Add(ctx, tx, collection{Bill: b})
		return err
	})
}

func transfer(ctx context.Context, db *inboxtest.DB, invoice string) (booked bool, err error) {
	err = pgx.BeginFunc(ctx, db.Pool, func(tx pgx.Tx) error {
		booked, err = payByTransfer(ctx, tx, invoice)
		return err
	})
	return booked, err
}

// A card is declined each time. There are four tries at the planned times, although each first response is lost
// and the commit of the second decline fails.
func TestDunning_Ends(t *testing.T) {
	t.Parallel()

	db := database(t, invoicesTable)
	failCommits(t, db, 1, "invoices", `NEW.declines = 2`)
	psp := newFakePSP(t, declines)
	psp.losesResponses.Store(true)
	dunning := Dunning(db.Pool, psp.provider(t, db))
	startDunning(t, db, "7")
	inboxtest.Advance(t, db, 0, dunning)

	for i, wait := range []time.Duration{3 * day, 5 * day, 7 * day} {
		inboxtest.Advance(t, db, wait-time.Hour, dunning)
		require.Len(t, psp.requests(), i+1)
		inboxtest.Advance(t, db, time.Hour, dunning)
		require.Len(t, psp.requests(), i+2)
	}

	require.Equal(t, 1, countRows(t, db.Pool, `invoices WHERE state = 'uncollectible' AND declines = 4`))
	require.Zero(t, countRows(t, db.Pool, `semel.stored`))
}

// The first try is declined. The invoice is then paid in one of several ways, and the customer never pays twice.
func TestDunning_IsPaid(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name                   string
		second                 func(string) pspResponse
		paysBefore, paysDuring bool // by a transfer, before or during the second try
		requests               int
		invoice                string
	}{
		{name: "BySecondTry", second: succeeds, requests: 2, invoice: `charge_id = 'ch_1' AND NOT refunded`},
		{name: "BetweenTries", second: succeeds, paysBefore: true, requests: 1, invoice: `charge_id IS NULL`},
		{name: "DuringADecline", second: declines, paysDuring: true, requests: 2, invoice: `charge_id IS NULL`},
		{name: "DuringACharge", second: succeeds, paysDuring: true, requests: 3, invoice: `charge_id = 'ch_1' AND refunded`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			db := database(t, invoicesTable)
			var isSecond atomic.Bool
			psp := newFakePSP(t, func(request string) pspResponse {
				if !isSecond.Swap(true) {
					return declines(request)
				}
				if tt.paysDuring {
					_, _ = transfer(t.Context(), db, "7")
				}
				return tt.second(request)
			})
			dunning := Dunning(db.Pool, psp.provider(t, db))
			startDunning(t, db, "7")
			inboxtest.Advance(t, db, day, dunning)
			if tt.paysBefore {
				_, err := transfer(t.Context(), db, "7")
				require.NoError(t, err)
			}

			inboxtest.Advance(t, db, 30*day, dunning)

			require.Len(t, psp.requests(), tt.requests)
			require.Equal(t, 1, countRows(t, db.Pool, `invoices WHERE state = 'paid' AND declines = 1 AND `+tt.invoice))
		})
	}
}

// A transfer is not yet committed when a charge on one of two replicas returns. The job waits for the
// invoice's lock, finds the invoice paid, and refunds the charge once, although the refund's first commit fails.
func TestDunning_TransferAndChargeAtOnce(t *testing.T) {
	t.Parallel()

	db := database(t, invoicesTable)
	failCommits(t, db, 1, "invoices", `NEW.refunded`)
	psp := newFakePSP(t, succeeds)
	startDunning(t, db, "7")
	tx, err := db.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(t.Context()) }()
	booked, err := payByTransfer(t.Context(), tx, "7")
	require.NoError(t, err)
	require.True(t, booked)

	for range 2 {
		startReplica(t, db.Pool, Dunning(db.Pool, psp.provider(t, db)))
	}
	awaitRows(t, db.Pool, 1, waitingForRows)
	require.NoError(t, tx.Commit(t.Context()))

	awaitRows(t, db.Pool, 1, `invoices WHERE refunded`)
	require.Len(t, psp.requests(), 2)
	require.Equal(t, "/charges/ch_1/refund ", psp.requests()[1])
	booked, err = transfer(t.Context(), db, "7")
	require.NoError(t, err)
	require.False(t, booked, "a second transfer")
}

// waitingForRows selects the sessions of the test's database that wait for the lock of a row.
const waitingForRows = `pg_stat_activity WHERE datname = current_database() AND wait_event IN ('transactionid', 'tuple')`
