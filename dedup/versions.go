package dedup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// ErrNoVersion is returned by [Store.Version] when no guarded message of the
// entity was handled, or its version was purged.
var ErrNoVersion = errors.New("no version is recorded for this entity")

// EntityVersion is a version guard's record of one entity for one consumer.
type EntityVersion struct {
	// Kind and Entity identify the entity; see [GuardConfig]. Kind is empty for [OneKind].
	Kind   string
	Entity []byte

	// Version is the highest handled version. MessageID is the stored id of the
	// message that carried it. UpdatedAt is when it was handled, by the database's
	// clock.
	Version   int64
	MessageID ID
	UpdatedAt time.Time

	// Gaps is the number of skipped versions that have not arrived since. It needs
	// [GuardConfig.CountGaps] or [GuardConfig.Hold], and is exact if each version
	// has one message.
	Gaps int64
}

// Version returns a consumer's record of an entity; see [GuardConfig] for kind.
// The error wraps [ErrNoVersion] if there is none.
func (s Store) Version(ctx context.Context, q Querier, consumer, kind string, entity []byte) (EntityVersion, error) {
	v, err := pgscan.One(ctx, q, readVersion, s.queries().sql("version"), ConsumerID(consumer), entityID(storedKind(kind), entity))
	if errors.Is(err, pgx.ErrNoRows) {
		err = ErrNoVersion
	}
	if err != nil {
		return v, fmt.Errorf("read entity version of consumer %.64q: %w", consumer, err)
	}
	return v, nil
}

// Gaps returns up to limit entities for which the consumer has missed versions,
// in no particular order. Only a guard with [GuardConfig.CountGaps] or
// [GuardConfig.Hold] records gaps.
func (s Store) Gaps(ctx context.Context, q Querier, consumer string, limit int) ([]EntityVersion, error) {
	list, err := pgscan.All(ctx, q, readVersion, s.queries().sql("gaps"), ConsumerID(consumer), limit)
	if err != nil {
		return nil, fmt.Errorf("list version gaps of consumer %.64q: %w", consumer, err)
	}
	return list, nil
}

func readVersion(row pgx.CollectableRow) (v EntityVersion, err error) {
	var updated pgtype.Timestamptz
	err = row.Scan(&v.Kind, pgscan.Bytes(&v.Entity), &v.Version, &v.Gaps, &v.MessageID, pgscan.Time(&updated))
	v.UpdatedAt = updated.Time.UTC()
	return v, err
}

// PurgeVersions deletes entity records last updated more than retention ago, by
// the database's clock. The next message of a purged entity runs, whatever its
// version. Retention must therefore exceed the longest delay of a stale
// message, including broker retention and dead-letter replays. With
// [GuardConfig.First], it must also exceed the longest time between two changes
// of an entity.
//
// Semel never calls PurgeVersions automatically: a record takes only about 210
// bytes per entity and consumer. Arguments and results are those of
// [Store.Purge].
func (s Store) PurgeVersions(ctx context.Context, db DB, retention time.Duration, cfg PurgeConfig) (deleted int64, err error) {
	deleted, err = s.purge(ctx, db, "key_versions", s.queries().sql("purge_versions"), retention, cfg)
	if err != nil {
		return deleted, fmt.Errorf("purge versions older than %s (%d deleted): %w", retention, deleted, err)
	}
	return deleted, nil
}
