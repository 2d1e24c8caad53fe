package dlq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/letterindex"
)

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

	// Unowned selects the dead letters without an owner.
	Unowned bool

	// Limit is the size of a page of [Store.List]. Defaults to 100.
	Limit int

	// Before is the last id of the previous page of [Store.List]. Zero selects
	// the first page.
	Before int64

	// Group is an id that semel dlq groups prints, unless it is empty. Only open dead letters
	// belong to a group. It excludes Key, Since and Until.
	Group string

	// OldestFirst reverses the order of [Store.List]. After is then the last id of
	// the previous page.
	OldestFirst bool
	After       int64

	// Key is the key of the dead letter's message, unless it is empty.
	Key string `json:",omitzero"` // A job stores the JSON of its filter, and a hash of that.

	// Since and Until bound the time of the last failure, unless they are zero. Until is excluded.
	Since, Until time.Time `json:",omitzero"`
}

// List returns a page of dead letters, newest first, without payloads and
// headers. The order is that of [Letter.CreatedAt], which a failed replay does not change.
func (s Store) List(ctx context.Context, q Querier, f Filter) ([]Letter, error) {
	ids, args, err := s.page(ctx, q, &f)
	var letters []Letter
	if err == nil {
		// ids is the statement that selects the page. It replaces the parameter of queries/list.sql. With a
		// single statement, no letter can change between the filter and the result.
		sql := strings.Replace(s.queries().sql("list"), "unnest($1::bigint[])", "unnest(ARRAY(\n"+ids+"))", 1)
		letters, err = pgscan.All(ctx, q, decode, sql, args)
	}
	if err != nil {
		return nil, fmt.Errorf("list dead letters: %w", err)
	}
	return letters, nil
}

// IDs returns the ids of the page that [Store.List] returns. It is fast enough
// for a page of millions.
func (s Store) IDs(ctx context.Context, q Querier, f Filter) ([]int64, error) {
	sql, args, err := s.page(ctx, q, &f)
	var ids []int64
	if err == nil {
		ids, err = pgscan.All(ctx, q, pgx.RowTo[int64], sql, args)
	}
	if err != nil {
		return nil, fmt.Errorf("list dead letters: %w", err)
	}
	return ids, nil
}

// page returns the statement that selects the ids of a page.
func (s Store) page(ctx context.Context, q Querier, f *Filter) (sql string, args pgx.StrictNamedArgs, err error) {
	if f.Limit < 0 || f.Before < 0 {
		return "", nil, fmt.Errorf("limit %d and before %d must not be negative", f.Limit, f.Before)
	}
	sql, args, err = s.filtered(ctx, q, f, s.queries().sql("ids"), s.queries().sql("ids_scan"))
	if err != nil {
		return "", nil, err
	}
	args["after"] = f.After
	args["before"] = cmp.Or(f.Before, math.MaxInt64)
	args["limit"] = cmp.Or(f.Limit, letterindex.DefaultLimit)
	args["oldest_first"] = f.OldestFirst
	return sql, args, nil
}

// filtered returns one of two equivalent statements, and the arguments of f. The statement indexed reads the
// tables of package letterindex, and is the only one that knows groups. The slower scan reads the letters
// themselves. It is needed for keys and times, and while the index lacks old letters.
func (s Store) filtered(ctx context.Context, q Querier, f *Filter, indexed, scan string) (sql string, args pgx.StrictNamedArgs, err error) {
	args, err = letterindex.Args(f.Consumer, string(f.State), string(f.Reason), f.Type, f.Owner, f.Unowned, f.Group)
	searches := f.Key != "" || !f.Since.IsZero() || !f.Until.IsZero()
	switch {
	case err != nil:
		return "", nil, err
	case f.Group != "" && searches:
		return "", nil, errors.New("a filter with a Group cannot have Key, Since or Until")
	case f.Group != "":
		return indexed, args, nil
	case !searches:
		if missing, _, err := s.queries().index.Backlog(ctx, q); err != nil || missing == 0 {
			return indexed, args, err
		}
	}
	args["key"] = []byte(f.Key)
	args["since"] = pgtype.Timestamptz{Time: f.Since, Valid: !f.Since.IsZero()}
	args["until"] = pgtype.Timestamptz{Time: f.Until, Valid: !f.Until.IsZero()}
	return scan, args, nil
}

// Total is the number of dead letters that agree in consumer, reason, type,
// state and owner.
type Total struct {
	// Consumer is "" if it is not registered.
	Consumer   string
	ConsumerID int32
	Reason     Reason
	Type       string
	State      State
	Owner      string
	Count      int64
}

// Totals counts the matching dead letters exactly, sorted by the fields of
// [Total]. It ignores paging. Its cost grows with the number of totals, not of dead letters.
func (s Store) Totals(ctx context.Context, q Querier, f Filter) ([]Total, error) {
	sql, args, err := s.filtered(ctx, q, &f, s.queries().sql("totals"), s.queries().sql("totals_scan"))
	var totals []Total
	if err == nil {
		totals, err = pgscan.All(ctx, q, pgx.RowToStructByPos[Total], sql, args)
	}
	if err != nil {
		return nil, fmt.Errorf("count dead letters: %w", err)
	}
	return totals, nil
}

// Count returns the number of matching dead letters. It ignores paging.
func (s Store) Count(ctx context.Context, q Querier, f Filter) (n int64, err error) {
	totals, err := s.Totals(ctx, q, f)
	for i := range totals {
		n += totals[i].Count
	}
	return n, err
}
