package adopting_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/adopting/after"
	"github.com/semel-go/semel/examples/adopting/before"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/transports/memory"
)

func TestHandler_Check(t *testing.T) {
	t.Parallel()

	db := inboxtest.Database(t, tables, openAccounts)
	accounts := after.Accounts{DB: stdlib.OpenDBFromPool(db.Pool)}
	inboxtest.Check(t, db, after.Handler(accounts), inboxtest.Config(after.Config()),
		inboxtest.Messages(
			after.Transfer{ID: "booked", From: "a0", To: "a1", Cents: 70},
			after.Transfer{ID: "refused", From: "a0", To: "a2", Cents: 70}),
		inboxtest.Effect(`SELECT * FROM accounts`), inboxtest.Effect(`SELECT * FROM refusals`))
}

// The repository reads a balance and writes the sum. Without Serial, two payments into one
// account overwrite each other, and Check says so.
func TestHandler_NeedsSerial(t *testing.T) {
	t.Parallel()

	b := newBank(t)
	report := &recorder{TB: t}

	inboxtest.Check(report, b.DB, after.Handler(after.Accounts{DB: b.sqlDB}),
		inboxtest.Messages(
			after.Transfer{ID: "first", From: "a0", To: "a2", Cents: 10},
			after.Transfer{ID: "second", From: "a1", To: "a2", Cents: 20}),
		inboxtest.Effect(`SELECT * FROM accounts`))

	require.Contains(t, report.text, "FOR UPDATE")
}

// recorder keeps the mistake that Check reports.
type recorder struct {
	testing.TB
	text string
}

func (r *recorder) Errorf(format string, args ...any) { r.text += fmt.Sprintf(format, args...) }

// A transfer is refused, and then its cause disappears: funds arrive, or the account is opened.
// It must stay refused. A handler that returns the refusal as a plain error executes it in a retry.
func TestHandler_Refusal(t *testing.T) {
	t.Parallel()

	returnsEveryError := func(accounts after.Accounts) handler.Func {
		return sqltx.JSON(func(ctx context.Context, tx *sql.Tx, transfer after.Transfer, _ *handler.Message) error {
			return accounts.Move(sqltx.With(ctx, accounts.DB, tx), transfer)
		})
	}
	overdraft := before.Transfer{ID: "t1", From: "a0", To: "a1", Cents: 150}
	unknown := before.Transfer{ID: "t1", From: "new", To: "a1", Cents: 150}
	tests := []struct {
		name                        string
		handler                     func(after.Accounts) handler.Func
		transfer                    before.Transfer
		executed, refusals, letters int
	}{
		{name: "WritesARow", handler: after.Handler, transfer: overdraft, refusals: 1},
		{name: "Permanent", handler: after.Handler, transfer: unknown, letters: 1},
		{name: "PlainError", handler: returnsEveryError, transfer: overdraft, executed: 1},
	}
	for _, tt := range tests {
		for mode, serial := range map[string]bool{"Serial": true, "Parallel": false} {
			t.Run(tt.name+"/"+mode, func(t *testing.T) {
				t.Parallel()

				b := newBank(t)
				h, config := tt.handler(after.Accounts{DB: b.sqlDB}), after.Config()
				config.Serial, config.Retry = serial, inbox.Retry{Attempts: 1000, MaxDelay: 200 * time.Millisecond}
				var refused atomic.Bool
				in, err := inbox.New(b.Pool, "transfers", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
					defer refused.Store(true)
					return h(ctx, tx, msg)
				}, config)
				require.NoError(t, err)
				queue := memory.NewQueue("transfers")
				send := func() {
					require.NoError(t, errors.Join(queue.Publish(t.Context(), []*handler.Message{message(tt.transfer)})...))
				}
				start(t, func(ctx context.Context) error { return in.Run(ctx, memory.NewSource(queue)) })
				send()
				testkit.Await(t, "the refusal", refused.Load)

				_, err = b.Pool.Exec(t.Context(), `
					UPDATE accounts SET balance = 500 WHERE name = 'a0';
					INSERT INTO accounts VALUES ('new', 500)`)
				require.NoError(t, err)
				send() // a copy gets no second chance either
				require.NoError(t, queue.Wait(t.Context()))
				testkit.Await(t, "the last retry", func() bool { return b.count(t, `semel.stored`) == 0 })

				require.Equal(t, tt.executed, b.count(t, `accounts WHERE name = 'a1' AND balance > 100`))
				require.Equal(t, tt.refusals, b.count(t, `refusals`))
				require.Equal(t, tt.letters, b.count(t, `semel.dead_letters`))
			})
		}
	}
}
