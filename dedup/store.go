package dedup

import (
	"context"
	"embed"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/heapwalk"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/schema"
)

//go:embed queries
var queryFiles embed.FS

// Store is the processed_messages table of one schema. It is safe for concurrent use.
//
// The zero value uses [schema.Default]. Its claims and its version guard refuse the context of a handler
// whose consumer or API has another schema, because tenants would share their records there.
type Store struct {
	q *queries // q is nil in the zero value, which uses the default schema.
}

type queries struct {
	sql    sqlfiles.Set
	schema string
	purge  string
}

var defaultQueries = newQueries(schema.Default)

// NewStore returns the store for the named schema. For an empty name, it returns the zero value.
func NewStore(schemaName string) Store {
	if schemaName == "" {
		return Store{}
	}
	return Store{q: newQueries(schemaName)}
}

func newQueries(schemaName string) *queries {
	sql := sqlfiles.Load(queryFiles, schemaName)
	return &queries{
		sql:    sql,
		schema: schemaName,
		purge:  schema.Qualify(heapwalk.ExpandPurgeable(sql("purge"), sqlfiles.Rule("purge_cutoff")), schemaName),
	}
}

func (s Store) queries() *queries {
	if s.q != nil {
		return s.q
	}
	return defaultQueries
}

func (s Store) checkSchema(ctx context.Context) error {
	if s.q != nil {
		return nil
	}
	return control.CheckUnnamedSchema(ctx, "dedup.NewStore(%s)", "to start without the records and versions of the default schema")
}

// Entry is the row that a claim writes. It serves the engine of package inbox,
// and callers of [Store.ClaimMany].
type Entry struct {
	ConsumerID  int32
	MessageID   ID
	Fingerprint pgtype.Int8 // NULL: unknown, matches everything
	Text        pgtype.Text // the original id, if MessageID is its hash
	Outcome     handler.Outcome
	Variant     pgtype.Text // [handler.Message.Variant]; NULL: unknown
}

// Limits are the transaction-local timeouts that [Store.QueueClaim] sets. Create them once
// with [NewLimits].
//
// Deprecated: Not for applications. It serves the engine of package inbox.
type Limits struct {
	// lock and idle hold strings. They are boxed once, to avoid an allocation per message.
	lock, idle any
}

// NewLimits returns limits of at least 1 ms each, so neither can be disabled.
//
// Deprecated: Not for applications. It serves the engine of package inbox.
//
// Lock bounds a claim's wait for a copy in flight elsewhere; the claim then
// fails with SQLSTATE 55P03. The session's own lock_timeout is restored
// afterwards. Idle is how long the transaction may be idle before the server
// ends it. This frees the claims of a frozen process.
func NewLimits(lock, idle time.Duration) Limits {
	return Limits{lock: milliseconds(lock), idle: milliseconds(idle)}
}

// Lock returns the lock limit as a value for lock_timeout.
//
// Deprecated: Not for applications. It serves the engine of package inbox.
func (l Limits) Lock() any { return l.lock }

// QueueClaim queues the claims of entries on b, directly after [pgx.Batch.BeginTx].
//
// Deprecated: Not for applications. It serves the engine of package inbox. Call [Store.Claim].
//
// Set again if the caller already holds these messages, as in a replay. The
// claim then takes over rows with outcome stored or dead.
func (s Store) QueueClaim(b *pgx.Batch, entries []Entry, again bool, limits Limits) {
	sql := s.queries().sql("claim_timed")
	if again {
		sql = s.queries().sql("reclaim_timed")
	}
	for i := range entries {
		e := &entries[i]
		var variant any // nil needs no allocation
		if e.Variant.Valid {
			variant = e.Variant
		}
		b.Queue(sql, e.ConsumerID, e.MessageID, e.Fingerprint, e.Text, int16(e.Outcome), limits.lock, limits.idle, variant)
	}
}

// ReadClaim reads and closes the results of a batch of BEGIN and claims. It sets claimed[i]
// if the transaction owns entry i of [Store.QueueClaim].
//
// Deprecated: Not for applications. It serves the engine of package inbox.
func ReadClaim(results pgx.BatchResults, claimed []bool) error {
	_, err := results.Exec() // BEGIN
	for i := 0; i < len(claimed) && err == nil; i++ {
		var tag pgconn.CommandTag
		tag, err = results.Exec()
		if err == nil {
			claimed[i] = tag.RowsAffected() == 1
		}
	}
	closeErr := results.Close()
	if err == nil {
		err = closeErr
	}
	return err
}

// Seen is the stored record of a message. It serves the engine of package
// inbox, and callers of [Store.SeenMany].
type Seen struct {
	Found       bool
	Outcome     handler.Outcome
	Fingerprint pgtype.Int8
	Variant     string // [handler.Message.Variant]; empty: unknown

	// AliasOf is the id of another message if this record only stands for that
	// message's [handler.Message.AliasID].
	AliasOf string
}

// Differs reports whether the record has a different fingerprint. It returns
// false if either fingerprint is unknown.
func (s Seen) Differs(fingerprint pgtype.Int8) bool {
	return s.Fingerprint.Valid && fingerprint.Valid && s.Fingerprint.Int64 != fingerprint.Int64
}

// QueueSeen queues on b a query for the record of a message. Closing b fills seen. The
// query must follow the claim.
//
// Deprecated: Not for applications. It serves the engine of package inbox.
func (s Store) QueueSeen(b *pgx.Batch, consumerID int32, id ID, seen *Seen) {
	b.Queue(s.queries().sql("seen"), consumerID, id).Query(func(rows pgx.Rows) error {
		for rows.Next() {
			seen.Found = true
			var outcome int16
			if err := rows.Scan(&outcome, &seen.Fingerprint, &seen.Variant, &seen.AliasOf); err != nil {
				return err
			}
			seen.Outcome = handler.Outcome(outcome)
		}
		return rows.Err()
	})
}
