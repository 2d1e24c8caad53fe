// Package letterindex has what the lists of package dlq and the operators' groups share. Both read the index:
// tables that triggers derive from the dead letters.
package letterindex

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

//go:embed queries
var queries embed.FS

// DefaultLimit is the size of a page.
const DefaultLimit = 100

// Index is the index of one schema.
type Index struct{ sql sqlfiles.Set }

// New returns the index of the named schema.
func New(schemaName string) Index { return Index{sqlfiles.Load(queries, schemaName)} }

// Args returns the arguments of states/letter_filter.sql, and the group. The parameters are the fields of a dlq.Filter.
func Args(consumer, state, reason, messageType, owner string, unowned bool, groupID string) (pgx.StrictNamedArgs, error) {
	if unowned && owner != "" {
		return nil, fmt.Errorf("owner %.64q and unowned exclude each other", owner)
	}
	var err error
	group := pgtype.Int8{Valid: groupID != ""}
	if group.Valid {
		group.Int64, err = ParseGroup(groupID)
	}
	return pgx.StrictNamedArgs{
		"consumer": consumer,
		"state":    state,
		"reason":   reason,
		"type":     messageType,
		"owner":    owner,
		"unowned":  unowned,
		"group":    group,
	}, err
}

// ErrBadGroup is returned for a group id that is not 12 hexadecimal digits.
var ErrBadGroup = errors.New("invalid dead-letter group id")

// FormatGroup returns the text of a group's id.
func FormatGroup(id int64) string { return fmt.Sprintf("%012x", id) }

// ParseGroup reverses FormatGroup. An id has 48 bits, which are 12 hexadecimal digits.
func ParseGroup(text string) (int64, error) {
	id, err := strconv.ParseUint(text, 16, 48)
	if err != nil || len(text) != len(FormatGroup(0)) {
		return 0, fmt.Errorf("%w %.64q: it must be 12 hexadecimal digits", ErrBadGroup, text)
	}
	return int64(id), nil
}

// Backlog returns an upper bound of the letters that are missing from the index, and the database's time.
func (x Index) Backlog(ctx context.Context, q pgscan.Querier) (left int64, now time.Time, err error) {
	var at pgtype.Timestamptz
	err = pgscan.Into(ctx, q, []any{&left, pgscan.Time(&at)}, x.sql("backlog"))
	return left, msgrow.UTC(at), err
}
