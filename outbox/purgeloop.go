package outbox

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/semel-go/semel/internal/postgres/purgeloop"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/outboxpurge"
)

// KeepForever is the [RelayConfig.Retention] of a relay that purges nothing.
const KeepForever time.Duration = -1

// purge deletes old events periodically until ctx ends. Every relay runs this loop, but a lease in the
// database lets only one of them purge at a time.
func (r *Relay) purge(ctx context.Context) {
	if r.cfg.Retention < 0 {
		return
	}
	store := outboxpurge.New(r.cfg.Schema)

	// Every is the interval between purges, and Check the longest wait before a relay asks for the lease.
	// A short retention shortens both.
	rhythm := r.purges
	rhythm.Every = min(rhythm.Every, r.cfg.Retention)
	rhythm.Check = min(rhythm.Check, rhythm.Every)
	purgeloop.Loop{
		Rhythm: rhythm,
		TakeLease: func(ctx context.Context, every time.Duration) (bool, error) {
			return r.takePurgeLease(ctx, every)
		},
		Purge: func(ctx context.Context, progress func(int64, float64)) (int64, error) {
			deleted, err := store.Purge(ctx, r.pool, r.cfg.Retention, outboxpurge.Config{
				Progress: progress, Archive: r.cfg.Archive, ArchiveRetention: r.cfg.ArchiveRetention,
			})
			if ctx.Err() == nil {
				r.purged.add(deleted, err)
			}
			return deleted, err
		},
		Logger: r.cfg.Logger.With(slog.String("relay", r.cfg.Name)),
	}.Run(ctx)
}

// takePurgeLease reports whether this relay may purge. It may if no relay took
// the lease within the interval every. An interval of 0 always takes the lease.
func (r *Relay) takePurgeLease(ctx context.Context, every time.Duration) (taken bool, err error) {
	sql := sqlfiles.Load(queryFiles, r.cfg.Schema)
	tag, err := r.pool.Exec(ctx, sql("purge_lease"), every)
	if err != nil {
		return false, fmt.Errorf("take the turn to purge the outbox: %w", err)
	}
	return tag.RowsAffected() == 1, nil
}
