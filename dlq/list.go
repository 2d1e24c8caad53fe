package dlq

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/pgscan"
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

	// Group is the id of a [Group], unless it is empty. Only open letters belong
	// to a group. A malformed id causes [ErrBadGroup].
	Group string

	// OldestFirst reverses the order of [Store.List]. After is then the last id of
	// the previous page.
	OldestFirst bool
	After       int64
}

// args returns the arguments that all statements with a filter share.
func (f *Filter) args() (pgx.StrictNamedArgs, error) {
	if f.Unowned && f.Owner != "" {
		return nil, fmt.Errorf("owner %.64q and unowned exclude each other", f.Owner)
	}
	var err error
	group := pgtype.Int8{Valid: f.Group != ""}
	if group.Valid {
		group.Int64, err = parseGroup(f.Group)
	}
	return pgx.StrictNamedArgs{
		"consumer": f.Consumer,
		"state":    string(f.State),
		"reason":   string(f.Reason),
		"type":     f.Type,
		"owner":    f.Owner,
		"unowned":  f.Unowned,
		"group":    group,
	}, err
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
	args["limit"] = cmp.Or(f.Limit, defaultLimit)
	args["oldest_first"] = f.OldestFirst
	return sql, args, nil
}

// filtered returns one of two equivalent statements, with the conditions of f. The statement indexed reads
// the index: tables that triggers derive from the letters (see "Groups" in doc.go). The slower scan reads
// the letters themselves, and is needed while the index lacks old ones. A filter with a group always gets
// indexed, because only the index knows groups.
func (s Store) filtered(ctx context.Context, q Querier, f *Filter, indexed, scan string) (sql string, args pgx.StrictNamedArgs, err error) {
	args, err = f.args()
	if err != nil || f.Group != "" {
		return s.withFilter(indexed), args, err
	}
	// Filter has no fields for a search by key or time. The command semel passes such a search in a wrapper of the
	// connection q. It needs the scan, because queries/search.sql reads columns of the letters themselves.
	if searcher, ok := q.(control.LetterSearcher); ok {
		search := searcher.LetterSearch()
		args["key"] = []byte(search.Key)
		args["since"] = pgtype.Timestamptz{Time: search.Since, Valid: !search.Since.IsZero()}
		args["until"] = pgtype.Timestamptz{Time: search.Until, Valid: !search.Until.IsZero()}
		return strings.Replace(scan, filterMark, s.queries().sql("filter")+s.queries().sql("search"), 1), args, nil
	}
	if left, _, err := s.backlog(ctx, q); err != nil || left > 0 { // the index may still lack some letters
		return s.withFilter(scan), args, err
	}
	return s.withFilter(indexed), args, nil
}

// filterMark is the place in a statement for the conditions in queries/filter.sql.
const filterMark = "/* filter.sql */"

// withFilter completes a statement with the conditions for [Filter.args].
func (s Store) withFilter(sql string) string {
	return strings.Replace(sql, filterMark, s.queries().sql("filter"), 1)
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
// [Total]. It ignores paging. Its cost grows with the number of totals, not of letters.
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

// Consumers returns the names of all consumers, sorted.
func (s Store) Consumers(ctx context.Context, q Querier) ([]string, error) {
	names, err := pgscan.All(ctx, q, pgx.RowTo[string], s.queries().sql("consumers"))
	if err != nil {
		return nil, fmt.Errorf("list consumers: %w", err)
	}
	return names, nil
}
