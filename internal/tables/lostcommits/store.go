package lostcommits

import (
	"context"
	"embed"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/buckets"
)

//go:embed queries
var queries embed.FS

// DB is a pool, a connection or a transaction.
type DB interface {
	pgscan.Querier
	dedup.DB
}

// Store reads and writes the losses of one schema. It is safe for concurrent use.
//
// A role may lack the grants on these tables. The store's errors then have SQLSTATE 42501, and a
// consumer must continue without these tables.
type Store struct {
	sql       sqlfiles.Set
	consumers dedup.Store
	ranges    buckets.Store
}

// NewStore returns the store of a schema. An empty name means the default schema.
func NewStore(schemaName string) Store {
	return Store{sql: sqlfiles.Load(queries, schemaName), consumers: dedup.NewStore(schemaName), ranges: buckets.NewStore(schemaName)}
}

// Note records the Consumer, Source, Gap, Deleted, NewTopicID, Since and Until of l. If l has an ID or a
// gap, a second call records nothing. Without an ID, the database draws a random one.
//
// It also registers the consumer, because a restore may have removed its name.
func (s Store) Note(ctx context.Context, db DB, l Loss) error {
	if err := s.consumers.Register(ctx, db, l.Consumer); err != nil {
		return fmt.Errorf("record lost database commits: %w", err)
	}
	var gap gapColumns
	if l.Gap != nil {
		gap = gapColumns{&l.Gap.Topic, &l.Gap.TopicID, &l.Gap.Number, &l.Gap.From, &l.Gap.To}
	}
	var deleted int64
	if l.Deleted { // the stored form of deleted records is an empty gap, and their number
		gap.from, deleted = gap.to, l.Gap.To-l.Gap.From
	}
	_, err := db.Exec(ctx, s.sql("note"), l.ID, dedup.ConsumerID(l.Consumer), l.Source, l.Since, l.Until,
		gap.topic, gap.topicID, gap.number, gap.from, gap.to, deleted, l.NewTopicID)
	if err != nil {
		return fmt.Errorf("record lost database commits: %w", err)
	}
	return nil
}

// gapColumns holds a [Gap] as nullable columns. They are all NULL for a source that cannot go back to
// read its messages again.
type gapColumns struct {
	topic, topicID *string
	number         *int32
	from, to       *int64
}

// Filter selects losses. The zero value selects the open ones of all consumers.
type Filter struct {
	Consumer string

	// Closed adds the losses that are no longer open.
	Closed bool

	// Deleted adds the records that Kafka has deleted unread.
	Deleted bool
}

// List returns losses in the order in which they were noticed.
func (s Store) List(ctx context.Context, db DB, f Filter) ([]Loss, error) {
	consumer := pgtype.Int4{Int32: dedup.ConsumerID(f.Consumer), Valid: f.Consumer != ""}
	losses, err := pgscan.All(ctx, db, scanLoss, s.sql("list"), consumer, f.Closed, f.Deleted)
	if err != nil {
		return nil, fmt.Errorf("list lost database commits: %w", err)
	}
	return losses, nil
}

func scanLoss(row pgx.CollectableRow) (Loss, error) {
	var l Loss
	var gap gapColumns
	var reached, deleted int64
	var decidedAt pgtype.Timestamptz
	err := row.Scan(&l.ID, &l.Consumer, &l.Source, &gap.topic, &gap.topicID, &gap.number, &gap.from, &gap.to, &reached, &deleted, &l.NewTopicID,
		pgscan.FiniteTime(&l.Since), pgscan.FiniteTime(&l.Until), pgscan.FiniteTime(&l.NoticedAt),
		&l.Decision, &l.DecidedBy, pgscan.Time(&decidedAt))
	if err == nil && gap.topic != nil {
		l.Gap = &Gap{Partition: Partition{*gap.topic, *gap.topicID, *gap.number}, From: *gap.from, To: *gap.to, Reached: reached}
		if deleted > 0 { // Note has stored an empty gap and the number of deleted offsets
			l.Deleted, l.Gap.From, l.Gap.Reached = true, l.Gap.To-deleted, l.Gap.To-deleted
		}
	}
	l.DecidedAt = decidedAt.Time
	return l, err
}

// Decide records a decision on one loss, and reports whether it applied. [GoBack] applies
// to an undecided gap. [Accept] applies to an undecided loss, and to a gap that the
// consumers have not finished reading, for example because its topic is gone.
func (s Store) Decide(ctx context.Context, db DB, id pgtype.UUID, d Decision, by string) (applied bool, err error) {
	applied, err = pgscan.One(ctx, db, pgx.RowTo[bool], s.sql("decide"), id, string(d), by)
	if err != nil {
		return false, fmt.Errorf("decide on lost database commits: %w", err)
	}
	return applied, nil
}
