package inbox

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/purgeloop"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/lostcommits"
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
	if in.pause.HasBacklog() { // the messages that wait in the broker would become too old
		return 0, nil
	}
	if waits, err := in.hasOpenGap(ctx); waits || err != nil {
		return 0, err
	}
	retention, err := in.agreeOnRetention(ctx, in.pool, in.retention.asked())
	if err != nil {
		return 0, err
	}
	var purged int64
	requested, err := in.requestPurge(ctx, retention)
	if err == nil && !requested {
		purged, err = in.scanRecords(ctx, retention, progress)
	}
	if err != nil {
		return purged, err
	}
	return purged, in.journal.Purge(ctx, retention)
}

// requestPurge leaves the consumer's records to the next scan of any consumer, because each
// scan reads the whole table. It returns false if the caller must scan. That includes the turn
// after a request that was not served, so no consumer depends on another.
//
// The request holds the cutoff of this moment. So a scan deletes only records that this process
// would have deleted. The recorded settings would not be safe: any process that starts overwrites them.
func (in *Inbox) requestPurge(ctx context.Context, retention time.Duration) (requested bool, err error) {
	tag, err := in.pool.Exec(ctx, in.store.t.sql("request_purge"), dedup.ConsumerID(in.consumer), retention, in.purges.Every)
	if err != nil && !purgesAlone(err) {
		return false, fmt.Errorf("request a purge: %w", err)
	}
	return tag.RowsAffected() == 1, nil
}

// scanRecords purges the records and calls of this consumer, and of all that have requested it.
func (in *Inbox) scanRecords(ctx context.Context, retention time.Duration, progress func(int64, float64)) (int64, error) {
	others, err := in.takePurgeRequests(ctx)
	if err != nil && !purgesAlone(err) {
		return 0, fmt.Errorf("take the requests to purge: %w", err)
	}
	claims, cfg := in.store.t.claims, dedup.PurgeConfig{Consumer: in.consumer, Others: others, Progress: progress}
	records, err := claims.Purge(ctx, in.pool, retention, cfg)
	if err != nil {
		return records, err
	}
	calls, err := claims.PurgeCalls(ctx, in.pool, retention, cfg)
	return records + calls, err
}

// takePurgeRequests returns the present age of the cutoff that each other consumer has requested.
// It drops the request of a consumer that has since been paused, or has lost commits.
// After a raise of the retention, it leaves the request to that consumer.
func (in *Inbox) takePurgeRequests(ctx context.Context) (map[string]time.Duration, error) {
	ages := make(map[string]time.Duration)
	var name string
	var cutoff, now pgtype.Timestamptz
	err := pgscan.Each(ctx, in.pool, []any{&name, pgscan.Time(&cutoff), pgscan.Time(&now)}, func() {
		age := now.Time.Sub(cutoff.Time)
		if name != in.consumer && age >= dedup.MinRetention { // a younger one comes from another server's clock
			ages[name] = age
		}
	}, in.store.t.sql("take_purge_requests"), dedup.ConsumerID(in.consumer))
	if err != nil || len(ages) == 0 {
		return nil, err
	}
	pauses, err := in.store.t.pauses.List(ctx, in.pool)
	if err != nil {
		return nil, err
	}
	for _, state := range pauses {
		if state.LeavesBacklog() {
			delete(ages, state.Consumer)
		}
	}
	losses, err := lostcommits.NewStore(in.cfg.Schema).List(ctx, in.pool, lostcommits.Filter{})
	if err != nil {
		return nil, err
	}
	for _, loss := range losses {
		if loss.Gap != nil {
			delete(ages, loss.Consumer)
		}
	}
	return ages, nil
}

// purgesAlone reports whether err only keeps this turn from sharing a scan. The role may
// lack a privilege, or have met another writer above READ COMMITTED.
func purgesAlone(err error) bool {
	return sqlstate.Is(err, sqlstate.Forbidden) || sqlstate.Is(err, sqlstate.Serialization)
}

func (c *Config) purgesRecords() bool { return c.Retention >= 0 }
func (c *Config) purgesLetters() bool {
	return c.DeadLetterRetention > 0 || c.DeadLetterRedactAfter > 0
}
func (c *Config) purgesDecisions() bool { return c.DecisionRetention > 0 }
