package inbox

import (
	"context"
	"time"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/purging"
)

// KeepForever is the [Config.Retention] of a consumer that purges nothing.
const KeepForever time.Duration = -1

// purge periodically deletes expired records, closed dead letters and decisions until ctx ends.
// One process of the consumer does so at a time, on one connection.
func (in *Inbox) purge(ctx context.Context) {
	purgeRecords := in.cfg.Retention >= 0
	purgeLetters := in.cfg.DeadLetterRetention > 0 || in.cfg.DeadLetterRedactAfter > 0
	if !purgeRecords && !purgeLetters && in.cfg.DecisionRetention == 0 {
		return
	}
	purging.Loop{
		Rhythm: in.purges,
		Turn: func(ctx context.Context, every time.Duration) (bool, error) {
			return in.store.t.claims.TakePurgeTurn(ctx, in.pool, in.consumer, every)
		},
		Purge: func(ctx context.Context, progress func(int64, float64)) (purged int64, err error) {
			if purgeRecords {
				purged, err = in.store.t.claims.Purge(ctx, in.pool, in.cfg.Retention, dedup.PurgeConfig{Consumer: in.consumer, Progress: progress})
				if err == nil {
					var calls int64 // of messages that have no row
					calls, err = in.store.t.claims.PurgeCalls(ctx, in.pool, in.cfg.Retention, dedup.PurgeConfig{Consumer: in.consumer, Progress: progress})
					purged += calls
				}
				if err == nil {
					err = in.journal.Purge(ctx, in.cfg.Retention)
				}
			}
			if purgeLetters && err == nil {
				var letters dlq.Purged
				letters, err = in.store.t.letters.Purge(ctx, in.pool, dlq.PurgeConfig{
					Consumer: in.consumer, MaxAge: in.cfg.DeadLetterRetention, RedactAfter: in.cfg.DeadLetterRedactAfter, Progress: progress,
				})
				purged += letters.Deleted + letters.Redacted
			}
			if in.cfg.DecisionRetention > 0 && err == nil {
				var decisions int64
				decisions, err = audit.NewStore(in.cfg.Schema).Purge(ctx, in.pool, in.cfg.DecisionRetention)
				purged += decisions
			}
			return purged, err
		},
		Logger: in.log(),
	}.Run(ctx)
}
