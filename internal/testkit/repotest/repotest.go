// Package repotest has the tests that sqltx, pgxtx, gormtx and sqlxtx must all pass.
package repotest

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"log/slog"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

const tables = `CREATE TABLE shipments (id bigserial, order_id text)`

// ErrRefused is the error of [Refuse].
var ErrRefused = errors.New("refused")

// Step is a piece of a service's code.
type Step = func(ctx context.Context) error

// Repository is written with the package under test, on one pool.
type Repository struct {
	// Handler returns a handler that calls With, and then step.
	Handler func(step Step) handler.Func

	// Without calls Without for the pool.
	Without func(ctx context.Context) context.Context

	// From calls From, and drops its result.
	From func(ctx context.Context)

	// Run calls Run.
	Run func(ctx context.Context, opts sql.TxOptions, work Step) error

	// Insert adds a row to the table shipments, through From.
	Insert func(ctx context.Context, orderID string) error

	// Text returns the one value of a query, through From.
	Text func(ctx context.Context, query string) (string, error)

	// Open starts a query through From, and returns the function that closes its rows.
	Open func(ctx context.Context, query string) (closeRows func(), err error)
}

// Open returns a repository on the connections of pool.
type Open func(t *testing.T, pool *pgxpool.Pool) Repository

// Run runs all tests for the repositories of open. otherDriver must return a
// repository of pgxtx for a package of database/sql, and the reverse.
func Run(t *testing.T, open, otherDriver Open) {
	t.Helper()
	for name, test := range map[string]func(*testing.T, *Shop){
		"Transactions": testTransactions,
		"Mistakes":     testMistakes,
		"Ended":        testEnded,
		"WithoutWith":  testWithoutWith,
		"OtherDriver": func(t *testing.T, s *Shop) {
			t.Helper()
			testOtherPool(t, s, otherDriver(t, s.DB.Pool), "but this code needs one of")
		},
		"OtherPool": func(t *testing.T, s *Shop) {
			t.Helper()
			testOtherPool(t, s, open(t, s.DB.NewPool(t, 2)), "for another pool")
		},
		"SecondDatabase": func(t *testing.T, s *Shop) { t.Helper(); testSecondDatabase(t, s, New(t, open)) },
		"Options":        testOptions,
		"AfterCommit":    testAfterCommit,
		"Goroutines":     testGoroutines,
		"Prepared":       testPrepared,
		"Batches":        testBatches,
		"Idempotency":    testIdempotency,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, New(t, open))
		})
	}
	t.Run("Check", func(t *testing.T) {
		t.Parallel()
		testCheck(t, open)
	})
}

// SQL returns a *sql.DB on the connections of pool.
func SQL(t *testing.T, pool *pgxpool.Pool) *sql.DB {
	t.Helper()
	db := stdlib.OpenDBFromPool(pool)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// Shop is a repository with a schema of its own.
type Shop struct {
	Repository
	DB *pgtest.DB

	config inbox.Config
}

// New returns a shop without shipments.
func New(t *testing.T, open Open) *Shop {
	t.Helper()
	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), tables)
	require.NoError(t, err)
	return &Shop{Repository: open(t, db.Pool), DB: db, config: inbox.Config{
		Schema: db.Schema, Workers: 1, QuickAttempts: 1, Retry: inbox.Retry{Attempts: 1}, Logger: slog.New(slog.DiscardHandler),
	}}
}

// Handle passes a new message to h. It returns the error of its dead letter, or "" if h has committed.
func (s *Shop) Handle(t *testing.T, h handler.Func) (failure string) {
	t.Helper()
	in, err := inbox.New(s.DB.Pool, "shipping", h, s.config)
	require.NoError(t, err)
	msg := &handler.Message{ID: rand.Text(), Payload: []byte(`{}`)}
	outcome, err := in.Process(t.Context(), msg)
	require.NoError(t, err)
	if outcome != handler.Processed {
		require.NoError(t, s.DB.Pool.QueryRow(t.Context(), `SELECT errors[1] FROM dead_letters WHERE message_text = $1`, msg.ID).Scan(&failure))
	}
	return failure
}

// TakeRows deletes the shipments, and returns their orders, joined in the order of their inserts.
func (s *Shop) TakeRows(t *testing.T) (orders string) {
	t.Helper()
	require.NoError(t, s.DB.Pool.QueryRow(t.Context(), `WITH taken AS (DELETE FROM shipments RETURNING *)
		SELECT coalesce(string_agg(order_id, '' ORDER BY id), '') FROM taken`).Scan(&orders))
	return orders
}

// Add inserts a shipment.
func (r Repository) Add(orderID string) Step {
	return func(ctx context.Context) error { return r.Insert(ctx, orderID) }
}

// addInvalid fails on the server, because a text cannot hold a zero byte.
func (r Repository) addInvalid() Step { return r.Add("\x00") }

// Transaction runs steps in a transaction of the repository.
func (r Repository) Transaction(steps ...Step) Step {
	return r.transactionWith(sql.TxOptions{}, steps...)
}

func (r Repository) transactionWith(opts sql.TxOptions, steps ...Step) Step {
	return func(ctx context.Context) error { return r.Run(ctx, opts, InOrder(steps...)) }
}

// cancelled is a transaction whose context ends between two steps.
func (r Repository) cancelled(before, after Step) Step {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		return r.Transaction(before, func(context.Context) error { cancel(); return nil }, after)(ctx)
	}
}

// outside runs steps on the repository's pool.
func (r Repository) outside(steps ...Step) Step {
	return func(ctx context.Context) error { return InOrder(steps...)(r.Without(ctx)) }
}

// InOrder runs the steps until one fails.
func InOrder(steps ...Step) Step {
	return func(ctx context.Context) error {
		for _, step := range steps {
			if err := step(ctx); err != nil {
				return err
			}
		}
		return nil
	}
}

// Refuse is a step that fails.
func Refuse(context.Context) error { return ErrRefused }

// Failing expects step to fail or panic, and lets its caller continue.
func Failing(step Step) Step {
	return func(ctx context.Context) error {
		defer func() { _ = recover() }()
		if step(ctx) == nil {
			return errors.New("the step has not failed")
		}
		return nil
	}
}

// keep stores its context in kept, without the cancellation.
func keep(kept *context.Context) Step {
	return func(ctx context.Context) error {
		*kept = context.WithoutCancel(ctx)
		return nil
	}
}

// plain returns a handler that runs step without calling With.
func plain(step Step) handler.Func {
	return func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error { return step(ctx) }
}
