package retention

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/startup"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

var errNoTime = errors.New("the event has no readable time, so it may be older than the deduplication records")

// CheckAge returns an error if the consumer may no longer have the record of an event that occurred at the
// given time, which is zero if unknown. A claim could not tell whether such an event is a duplicate.
func (k *Keeper) CheckAge(ctx context.Context, occurred time.Time) error {
	since, err := k.keptSince(ctx)
	switch {
	case err != nil:
		return startup.MarkOutage(ctx, k.cfg.Startup.Explain(err))
	case !occurred.Before(since):
		return nil
	case occurred.IsZero():
		return errNoTime
	}
	return fmt.Errorf("%w: it occurred at %s, and records are kept since %s: fetch only later events",
		result.ErrTooOld, occurred.UTC().Format(time.RFC3339), since.UTC().Format(time.RFC3339))
}

// keptSince returns the time since which the consumer keeps all records, or zero if it has always done so.
// That is the beginning of the retention, unless a purge with a shorter one has deleted later records.
func (k *Keeper) keptSince(ctx context.Context) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, k.cfg.StatementTimeout)
	defer cancel()
	_, retention, err := k.agreeOnRetention(ctx, k.cfg.Pool, k.asked())
	if err != nil {
		return time.Time{}, err
	}
	var purged, now pgtype.Timestamptz
	row := k.cfg.Pool.QueryRow(ctx, k.sql("purged_before"), dedup.ConsumerID(k.cfg.Consumer))
	if err := row.Scan(pgscan.Time(&purged), pgscan.Time(&now)); err != nil {
		return time.Time{}, fmt.Errorf("read the time of the last purge: %w", err)
	}
	if cutoff := now.Time.Add(-retention); retention >= 0 && cutoff.After(purged.Time) {
		return cutoff, nil
	}
	return purged.Time, nil
}
