package pgxtx_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler/pgxtx"
	"github.com/semel-go/semel/internal/testkit/repotest"
)

func TestRepository(t *testing.T) {
	t.Parallel()

	repotest.Run(t, repotest.OpenPgx, repotest.OpenSQL)
}

// The error of a Begin was ignored. The statements must neither panic nor reach the pool.
func TestWith_NilTransaction(t *testing.T) {
	t.Parallel()
	pool := &pgxpool.Pool{}
	ctx := pgxtx.With(t.Context(), pool, nil)
	q, batch := pgxtx.From(ctx, pool), &pgx.Batch{}
	batch.Queue(`SELECT 1`)

	_, err := q.CopyFrom(ctx, pgx.Identifier{"shipments"}, nil, pgx.CopyFromRows(nil))

	const want = "the transaction that was passed to pgxtx.With is nil"
	require.EqualError(t, err, want)
	require.EqualError(t, q.SendBatch(ctx, batch).Close(), want)
}

// A BeginQuery may set a role or a tenant. A savepoint must not run without it.
func TestRun_OwnQueriesInSavepoint(t *testing.T) {
	t.Parallel()
	s := repotest.New(t, repotest.OpenPgx)
	pool := s.DB.Pool
	opts := pgx.TxOptions{BeginQuery: `BEGIN; SET LOCAL app.tenant = 'a'`}

	err := pgxtx.Run(t.Context(), pool, opts, func(ctx context.Context, _ pgx.Tx) error {
		return pgxtx.Run(ctx, pool, opts, func(context.Context, pgx.Tx) error { return nil })
	})

	require.ErrorContains(t, err, "a savepoint cannot run the BeginQuery")

	ignored := repotest.Failing(func(ctx context.Context) error {
		return pgxtx.Run(ctx, pool, opts, func(context.Context, pgx.Tx) error { return nil })
	})
	require.Contains(t, s.Handle(t, s.Handler(ignored)), "a savepoint cannot run the BeginQuery")
}

// The old code's Commit was left in place. Run failed, but its write was committed.
func TestRun_LeftoverCommit(t *testing.T) {
	t.Parallel()
	var pool *pgxpool.Pool
	s := repotest.New(t, func(t *testing.T, p *pgxpool.Pool) repotest.Repository {
		t.Helper()
		pool = p
		return repotest.OpenPgx(t, p)
	})
	work := func(ctx context.Context) error {
		return pgxtx.Run(ctx, pool, pgx.TxOptions{}, func(ctx context.Context, tx pgx.Tx) error {
			require.NoError(t, s.Insert(ctx, "a"))
			return tx.Commit(ctx)
		})
	}

	require.ErrorContains(t, work(t.Context()), "do not call Commit")
	require.Empty(t, s.Handle(t, s.Handler(repotest.Failing(work))))
	require.Empty(t, s.TakeRows(t))
}
