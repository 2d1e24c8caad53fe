package pgxtx

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/txscope"
)

// Querier runs statements, as *pgxpool.Pool and pgx.Tx do. The code of sqlc accepts it.
//
// A later version may add methods, so embed it if you implement it.
type Querier interface {
	Exec(ctx context.Context, query string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, query string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, query string, args ...any) pgx.Row
	SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults
	CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error)
}

func scopes() txscope.Driver[*pgxpool.Pool, pgx.Tx] {
	return txscope.Driver[*pgxpool.Pool, pgx.Tx]{Package: "pgxtx", WithName: "pgxtx.With", ErrEnded: pgx.ErrTxClosed}
}

// With returns a context in which [From] and [Run] use tx in place of pool. Both must lead to the same
// database, and tx keeps its own role and search_path. If your repositories have several pools on that
// database, call With for each.
//
// One goroutine at a time may use the transaction.
func With(ctx context.Context, pool *pgxpool.Pool, tx pgx.Tx) context.Context {
	return scopes().With(ctx, pool, tx)
}

// Without returns a context in which [From] and [Run] use pool itself, even inside a transaction or after its
// end. Use it for a second database, and for work that outlives the handler. Writes through pool are
// not exactly-once: a rollback leaves them, and a retry repeats them.
func Without(ctx context.Context, pool *pgxpool.Pool) context.Context {
	return scopes().Without(ctx, pool)
}

// From returns the transaction that ctx has for pool. Outside any transaction, it returns pool.
// It is safe for concurrent use, but a transaction is not.
//
// A write through pool would survive the rollback of a handler. So in these cases From never returns pool,
// and each statement of its result fails with the reason. That fails the attempt, even if the handler
// ignores the error:
//
//   - The transaction has ended. The error is or wraps [pgx.ErrTxClosed].
//   - The handler has not called [With].
//   - The transaction is for another pool, or comes from package sqltx.
//   - A call of [Run] is using the transaction, and ctx does not come from that call.
func From(ctx context.Context, pool *pgxpool.Pool) Querier {
	switch scope, err := scopes().Find(ctx, pool); {
	case err != nil:
		return refusal{txscope.NewRefusal(ctx, err)}
	case scope != nil:
		return scope.Tx
	}
	return pool
}

// refusal is a Querier whose statements all fail.
type refusal struct{ txscope.Refusal }

func (r refusal) Exec(context.Context, string, ...any) (pgconn.CommandTag, error) {
	return pgconn.CommandTag{}, r.Fail()
}

func (r refusal) Query(context.Context, string, ...any) (pgx.Rows, error) {
	return pgx.FailedBatchResults(&pgx.Batch{}, r.Fail()).Query()
}

func (r refusal) QueryRow(context.Context, string, ...any) pgx.Row {
	return pgx.FailedBatchResults(&pgx.Batch{}, r.Fail()).QueryRow()
}

func (r refusal) SendBatch(_ context.Context, batch *pgx.Batch) pgx.BatchResults {
	return pgx.FailedBatchResults(batch, r.Fail())
}

func (r refusal) CopyFrom(context.Context, pgx.Identifier, []string, pgx.CopyFromSource) (int64, error) {
	return 0, r.Fail()
}
