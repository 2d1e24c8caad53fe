package pgscan

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// Querier is a pool, a connection or a transaction.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// All runs a query and decodes each of its rows.
func All[T any](ctx context.Context, q Querier, decode pgx.RowToFunc[T], sql string, args ...any) ([]T, error) {
	rows, err := q.Query(ctx, sql, args...)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, decode)
}

// One runs a query and decodes its only row. It returns [pgx.ErrNoRows] or
// [pgx.ErrTooManyRows] for any other number of rows.
func One[T any](ctx context.Context, q Querier, decode pgx.RowToFunc[T], sql string, args ...any) (T, error) {
	rows, err := q.Query(ctx, sql, args...)
	if err != nil {
		var zero T
		return zero, err
	}
	return pgx.CollectExactlyOneRow(rows, decode)
}

// Each runs a query. It scans each row into targets, and then calls f.
func Each(ctx context.Context, q Querier, targets []any, f func(), sql string, args ...any) error {
	rows, err := q.Query(ctx, sql, args...)
	if err != nil {
		return err
	}
	_, err = pgx.ForEachRow(rows, targets, func() error {
		f()
		return nil
	})
	return err
}

// Into runs a query of at most one row, and scans that row into targets.
// Unlike [One], it accepts a missing row: the targets then stay unchanged.
func Into(ctx context.Context, q Querier, targets []any, sql string, args ...any) error {
	return Each(ctx, q, targets, func() {}, sql, args...)
}
