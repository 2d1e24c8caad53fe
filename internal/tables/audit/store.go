package audit

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/schema"
)

const (
	defaultLimit = 100
	purgeBatch   = 10_000
)

//go:embed queries
var queries embed.FS

var defaultSQL = sqlfiles.Load(queries, schema.Default)

// Store is the table decisions of one schema. The zero value is the default
// schema, [schema.Default]. It is safe for concurrent use.
type Store struct{ set sqlfiles.Set }

// NewStore returns the store of the named schema. An empty name means [schema.Default].
func NewStore(schemaName string) Store { return Store{set: sqlfiles.Load(queries, schemaName)} }

func (s Store) sql(name string) string {
	if s.set == nil {
		return defaultSQL(name)
	}
	return s.set(name)
}

// Querier runs the statements of a [Store]. Pass a *pgxpool.Pool, a *pgx.Conn or a pgx.Tx.
// A method that cannot run in a transaction says so.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// Record stores decisions. Pass the transaction that applies them, so that both
// commit together. A read-only role may record a [Look], but not on a standby server.
func (s Store) Record(ctx context.Context, q Querier, decisions ...Decision) error {
	for i := range decisions {
		if err := s.record(ctx, q, &decisions[i]); err != nil {
			return fmt.Errorf("record a decision: %w", err)
		}
	}
	return nil
}

func (s Store) record(ctx context.Context, q Querier, d *Decision) error {
	event, err := parseSubject(d.EventID, d.JobID)
	if err = cmp.Or(d.check(), err); err != nil {
		return err
	}
	consumer, message := pgtype.Int4{Int32: d.ConsumerID, Valid: d.ConsumerID != 0}, messageValue(d.MessageID)

	// Take consumer and message from the letter; they stay as given if it is gone. A call keeps its own message,
	// because the letter of a mismatch names the first message, which may have a call of the same step.
	if d.LetterID != 0 && (d.Action != ResolveCall || !message.Valid) {
		if err := pgscan.Into(ctx, q, []any{&consumer, &message}, s.sql("letter"), d.LetterID); err != nil {
			return err
		}
	}
	args := []any{d.By, consumer, message, d.LetterID, event, d.Detail}
	if d.Action == Look { // a database function records it, so that the role needs no privilege on the table
		return pgscan.Into(ctx, q, []any{nil}, s.sql("look"), args...)
	}
	return pgscan.Into(ctx, q, nil, s.sql("record"), append(args, string(d.Action))...)
}

// Filter selects decisions. The zero value matches all.
type Filter struct {
	// MessageID selects the decisions on a message, its dead letters and its
	// calls, for all consumers. EventID selects those on an event, and JobID those on a job.
	// Set at most one.
	MessageID [16]byte
	EventID   string
	JobID     int64

	// Consumer selects the decisions on the consumer with this name, and on its messages.
	Consumer string

	// Limit is the size of a page. Defaults to 100.
	Limit int

	// Before is the last id of the previous page. Zero selects the first page.
	Before int64
}

// List returns a page of decisions, newest first.
func (s Store) List(ctx context.Context, q Querier, f Filter) ([]Decision, error) {
	message := messageValue(f.MessageID)
	event, err := parseSubject(f.EventID, f.JobID)
	switch {
	case err != nil:
	case f.Limit < 0 || f.Before < 0:
		err = fmt.Errorf("limit %d and before %d must not be negative", f.Limit, f.Before)
	case message.Valid && event.Valid:
		err = fmt.Errorf("a message and event %s exclude each other", f.EventID)
	}
	var decisions []Decision
	if err == nil {
		decisions, err = pgscan.All(ctx, q, decode, s.sql("list"), message, event, cmp.Or(f.Before, math.MaxInt64), cmp.Or(f.Limit, defaultLimit), f.Consumer)
	}
	if err != nil {
		return nil, fmt.Errorf("list decisions: %w", err)
	}
	return decisions, nil
}

func decode(row pgx.CollectableRow) (d Decision, err error) {
	var at pgtype.Timestamptz
	var message pgtype.UUID
	err = row.Scan(&d.ID, pgscan.Time(&at), &d.Role, &d.Consumer, &d.Action, &d.By, &d.ConsumerID, &message, &d.LetterID, &d.EventID, &d.Detail)
	d.At, d.MessageID = at.Time.UTC(), message.Bytes
	if digits, ok := strings.CutPrefix(d.EventID, JobPrefix); ok && err == nil {
		d.EventID = ""
		d.JobID, err = strconv.ParseInt(digits, 16, 64)
	}
	return d, err
}

// Purge deletes the decisions that are older than maxAge by the database's clock.
// It returns their number, even with an error. Each batch is its own
// transaction, so q must be a pool or a connection.
func (s Store) Purge(ctx context.Context, q Querier, maxAge time.Duration) (deleted int64, err error) {
	if maxAge <= 0 {
		return 0, fmt.Errorf("purge decisions: maximum age %s must be positive", maxAge)
	}
	age := pgtype.Interval{Microseconds: maxAge.Microseconds(), Valid: true}
	for n := int64(1); n > 0; deleted += n {
		if err := pgscan.Into(ctx, q, []any{&n}, s.sql("purge"), age, purgeBatch); err != nil {
			return deleted, fmt.Errorf("purge decisions (%d deleted): %w", deleted, err)
		}
	}
	return deleted, nil
}

// messageValue returns id as a query argument. The zero id becomes NULL.
func messageValue(id [16]byte) pgtype.UUID { return pgtype.UUID{Bytes: id, Valid: id != [16]byte{}} }

// JobPrefix begins the UUID that stands for a job in the column event_id, whose index thus also finds the
// decisions on a job. Its version is 0, which no generated UUID has. The job's id follows.
const JobPrefix = "6a6f6200-0000-0000-0000-"

// parseSubject returns the column event_id for an event or a job. Without either, it is NULL.
func parseSubject(id string, job int64) (event pgtype.UUID, err error) {
	if job != 0 {
		id = fmt.Sprintf("%s%012x", JobPrefix, job)
	}
	if id != "" && event.Scan(id) != nil {
		err = fmt.Errorf("event id %.64q must be a UUID", id)
	}
	return event, err
}
