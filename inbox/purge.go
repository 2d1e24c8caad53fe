package inbox

import (
	"context"
	"time"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/purgeloop"
)

// KeepForever is the [Config.Retention] of a consumer that purges nothing.
const KeepForever time.Duration = -1

// purge periodically deletes expired records, closed dead letters and decisions until ctx ends.
// One process of the consumer does so at a time, on one connection.
func (in *Inbox) purge(ctx context.Context) {
	if !in.cfg.purgesRecords() && !in.cfg.purgesLetters() && !in.cfg.purgesDecisions() {
		return
	}
	purgeloop.Loop{
		Rhythm: in.purges,
		TakeLease: func(ctx context.Context, every time.Duration) (bool, error) {
			return in.store.t.claims.TakePurgeTurn(ctx, in.pool, in.consumer, every)
		},
		Purge:  in.purgeOnce,
		Logger: in.log(),
	}.Run(ctx)
}

// purgeOnce returns the number of rows that it has changed, even with an error.
func (in *Inbox) purgeOnce(ctx context.Context, progress func(int64, float64)) (purged int64, err error) {
	if in.cfg.purgesRecords() {
		purged, err = in.purgeRecords(ctx, progress)
		if err != nil {
			return purged, err
		}
	}
	if in.cfg.purgesLetters() {
		letters, err := in.store.t.letters.Purge(ctx, in.pool, dlq.PurgeConfig{
			Consumer:    in.consumer,
			MaxAge:      in.cfg.DeadLetterRetention,
			RedactAfter: in.cfg.DeadLetterRedactAfter,
			Progress:    progress,
		})
		purged += letters.Deleted + letters.Redacted
		if err != nil {
			return purged, err
		}
	}
	if in.cfg.purgesDecisions() {
		decisions, err := audit.NewStore(in.cfg.Schema).Purge(ctx, in.pool, in.cfg.DecisionRetention)
		return purged + decisions, err
	}
	return purged, nil
}

// purgeRecords deletes expired records, the calls of messages that have no record, and old crash marks.
func (in *Inbox) purgeRecords(ctx context.Context, progress func(int64, float64)) (int64, error) {
	if in.pause.hasBacklog.Load() { // the messages that wait in the broker would become too old
		return 0, nil
	}
	if waits, err := in.hasOpenGap(ctx); waits || err != nil {
		return 0, err
	}
	retention, err := in.agreeOnRetention(ctx, in.pool, in.retention.asked())
	if err != nil {
		return 0, err
	}
	claims, cfg := in.store.t.claims, dedup.PurgeConfig{Consumer: in.consumer, Progress: progress}
	records, err := claims.Purge(ctx, in.pool, retention, cfg)
	if err != nil {
		return records, err
	}
	calls, err := claims.PurgeCalls(ctx, in.pool, retention, cfg)
	if err != nil {
		return records + calls, err
	}
	return records + calls, in.journal.Purge(ctx, retention)
}

func (c *Config) purgesRecords() bool { return c.Retention >= 0 }
func (c *Config) purgesLetters() bool {
	return c.DeadLetterRetention > 0 || c.DeadLetterRedactAfter > 0
}
func (c *Config) purgesDecisions() bool { return c.DecisionRetention > 0 }
