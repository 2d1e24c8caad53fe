package dedupstore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// TakePurgeTurn reports whether the caller gets the lease to purge the records of consumer.
// The database grants one lease per interval every, so concurrent or restarting processes
// do not purge more often. If every is 0, the lease is always granted; a long purge renews
// its lease this way.
//
// [dedup.Store.Purge] does not check the lease.
func (s Store) TakePurgeTurn(ctx context.Context, db dedup.DB, consumer string, every time.Duration) (taken bool, err error) {
	tag, err := db.Exec(ctx, s.sql("purge_lease"), dedup.ConsumerID(consumer), every)
	if err != nil {
		return false, fmt.Errorf("take purge turn for consumer %.64q: %w", consumer, err)
	}
	return tag.RowsAffected() == 1, nil
}

// QueueWatermark queues on b a query for the time of the consumer's newest purged record.
// Closing b calls report with that time, or with the zero time if nothing was purged. The
// query must follow the claim in the same transaction.
//
// Above READ COMMITTED, the transaction cannot see a purge that committed after
// it began. QueueWatermark therefore registers the consumer again. That
// statement changes nothing, but causes a serialization failure if the
// consumer's row has changed.
func (s Store) QueueWatermark(b *pgx.Batch, consumer string, report func(time.Time)) {
	id := dedup.ConsumerID(consumer)
	b.Queue(s.sql("touch_consumer"), id, consumer)
	b.Queue(s.sql("watermark"), id).QueryRow(func(row pgx.Row) error {
		var before pgtype.Timestamptz
		err := row.Scan(pgscan.Time(&before))
		report(before.Time)
		return err
	})
}
