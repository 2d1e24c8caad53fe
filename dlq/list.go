package dlq

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// defaultLimit is the size of a page.
const defaultLimit = 100

// Filter selects the dead letters to list or count. The zero value matches all.
type Filter struct {
	// Consumer is a consumer's name. Empty matches all.
	Consumer string

	// State, Reason and Type must match exactly, unless they are empty.
	State  State
	Reason Reason
	Type   string

	// Owner must match exactly, unless it is empty.
	Owner string

	// Unowned selects the letters without an owner.
	Unowned bool

	// Limit is the size of a page of [Store.List]. Defaults to 100.
	Limit int

	// Before is the last id of the previous page of [Store.List]. Zero selects
	// the first page.
	Before int64
}

func (f *Filter) check() error {
	if f.Unowned && f.Owner != "" {
		return fmt.Errorf("owner %.64q and unowned exclude each other", f.Owner)
	}
	return nil
}

// List returns a page of dead letters, newest first, without payloads and
// headers. q is a pool, a connection or a transaction.
func (s Store) List(ctx context.Context, q querier, f Filter) ([]Letter, error) {
	limit := f.Limit
	if limit == 0 {
		limit = defaultLimit
	}
	if limit < 0 || f.Before < 0 {
		return nil, fmt.Errorf("list dead letters: limit %d and before %d must not be negative", f.Limit, f.Before)
	}
	if err := f.check(); err != nil {
		return nil, fmt.Errorf("list dead letters: %w", err)
	}
	rows, err := q.Query(ctx, s.queries().sql("list"), f.Consumer, string(f.State), string(f.Reason), f.Type, f.Before, limit, f.Owner, f.Unowned)
	var letters []Letter
	if err == nil {
		letters, err = pgx.CollectRows(rows, decode)
	}
	if err != nil {
		return nil, fmt.Errorf("list dead letters: %w", err)
	}
	return letters, nil
}

// Count returns the number of matching dead letters. It ignores paging.
func (s Store) Count(ctx context.Context, q querier, f Filter) (int64, error) {
	if err := f.check(); err != nil {
		return 0, fmt.Errorf("count dead letters: %w", err)
	}
	rows, err := q.Query(ctx, s.queries().sql("count"), f.Consumer, string(f.State), string(f.Reason), f.Type, f.Owner, f.Unowned)
	var n int64
	if err == nil {
		n, err = pgx.CollectExactlyOneRow(rows, pgx.RowTo[int64])
	}
	if err != nil {
		return 0, fmt.Errorf("count dead letters: %w", err)
	}
	return n, nil
}

// Consumers returns the names of all consumers, sorted.
func (s Store) Consumers(ctx context.Context, q querier) ([]string, error) {
	rows, err := q.Query(ctx, s.queries().sql("consumers"))
	var names []string
	if err == nil {
		names, err = pgx.CollectRows(rows, pgx.RowTo[string])
	}
	if err != nil {
		return nil, fmt.Errorf("list consumers: %w", err)
	}
	return names, nil
}
