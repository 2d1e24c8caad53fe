package buckets

import (
	"context"
	"embed"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

// ErrRefused is returned by [Store.Admit] for a source whose range the database does not own.
var ErrRefused = errors.New("bucket range mismatch")

//go:embed queries
var queries embed.FS

// Sink is an optional interface of the handler.Sink to which a source delivers. The database of such a
// sink stores the range of its consumer.
type Sink interface {
	// AdmitBuckets returns an error if a source with this range must not start.
	AdmitBuckets(ctx context.Context, r Range) error
}

// Store reads and writes the ranges of one schema. It is safe for concurrent use.
type Store struct {
	sql       sqlfiles.Set
	consumers dedup.Store
}

// NewStore returns the store of a schema. An empty name means the default schema.
func NewStore(schemaName string) Store {
	return Store{sql: sqlfiles.Load(queries, schemaName), consumers: dedup.NewStore(schemaName)}
}

// Load returns the range of a consumer. It is zero for an unknown one.
func (s Store) Load(ctx context.Context, db dedup.DB, consumer string) (r Range, err error) {
	err = db.QueryRow(ctx, s.sql("load"), consumer).Scan(&r.First, &r.Last, &r.Count)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return Range{}, fmt.Errorf("read the buckets of consumer %q: %w", consumer, err)
	}
	return r, nil
}

// List returns the ranges of the consumers that have buckets or have read Kafka, by their names.
// It omits a retired consumer without buckets.
func (s Store) List(ctx context.Context, q pgscan.Querier) (map[string]Range, error) {
	var name string
	var r Range
	ranges := make(map[string]Range)
	err := pgscan.Each(ctx, q, []any{&name, &r.First, &r.Last, &r.Count}, func() { ranges[name] = r }, s.sql("list"))
	if err != nil {
		return nil, fmt.Errorf("list the buckets of consumers: %w", err)
	}
	return ranges, nil
}

// Admit returns [ErrRefused] unless the consumer owns exactly the configured range. A consumer
// that has handled nothing yet gets that range.
func (s Store) Admit(ctx context.Context, db dedup.DB, consumer string, configured Range) error {
	stored, err := s.Load(ctx, db, consumer)
	if err == nil && stored.IsZero() && !configured.IsZero() {
		stored, err = s.storeFirst(ctx, db, consumer, configured)
	}
	switch {
	case err != nil || stored == configured:
		return err
	case stored.IsZero():
		return fmt.Errorf("%w: SourceConfig.Buckets is %s, but the consumer has run without buckets in this database: "+
			"if it is a backup from before a split, repeat semel consumer split; otherwise split it, or remove the setting", ErrRefused, configured)
	}
	return fmt.Errorf("%w: SourceConfig.Buckets is %s, but this database owns %s: "+
		"correct the setting or the connection string; only semel consumer split changes a range", ErrRefused, configured, stored)
}

// storeFirst gives r to a consumer that has no range and has handled nothing. It returns the consumer's
// range afterwards, which another process may have stored.
func (s Store) storeFirst(ctx context.Context, db dedup.DB, consumer string, r Range) (Range, error) {
	err := s.consumers.Register(ctx, db, consumer) // a restore may have removed the name
	if err == nil {
		// r.Group("") is the suffix of the Kafka groups that read this range, such as ".0-3of8". Stored offsets of
		// those groups do not count as earlier work, because they concern only these buckets.
		_, err = db.Exec(ctx, s.sql("first"), consumer, r.First, r.Last, r.Count, r.Group(""))
	}
	if err != nil {
		return Range{}, fmt.Errorf("store the buckets of consumer %q: %w", consumer, err)
	}
	return s.Load(ctx, db, consumer)
}
