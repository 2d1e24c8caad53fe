package retention

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/purgeloop"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// Purge periodically deletes expired records, closed dead letters and decisions until ctx ends.
// One process of the consumer does so at a time, on one connection.
func (k *Keeper) Purge(ctx context.Context) {
	if !k.cfg.purgesRecords() && !k.cfg.purgesLetters() && !k.cfg.purgesDecisions() {
		return
	}
	purgeloop.Loop{
		Rhythm: k.rhythm,
		TakeLease: func(ctx context.Context, every time.Duration) (bool, error) {
			return k.cfg.Records.TakePurgeTurn(ctx, k.cfg.Pool, k.cfg.Consumer, every)
		},
		Purge:  k.PurgeOnce,
		Logger: k.cfg.Logger,
	}.Run(ctx)
}

// PurgeEvery lets a test set the periods of [Keeper.Purge]. Call it before the first use.
func (k *Keeper) PurgeEvery(every, check time.Duration) {
	k.rhythm = purgeloop.Rhythm{Every: every, Check: check}
}

// PurgeOnce makes one purge of the records, the dead letters and the decisions, as far as the config asks for
// each. It returns the number of rows that it has changed, even with an error.
//
// After each batch of a table's scan, progress gets the number of rows that this scan has changed, and the
// fraction of the table that it has read. The purge of the decisions reports no progress.
func (k *Keeper) PurgeOnce(ctx context.Context, progress func(int64, float64)) (purged int64, err error) {
	if k.cfg.purgesRecords() {
		purged, err = k.purgeRecords(ctx, progress)
		if err != nil {
			return purged, err
		}
	}
	if k.cfg.purgesLetters() {
		letters, err := k.cfg.Letters.Purge(ctx, k.cfg.Pool, dlqstore.PurgeConfig{
			Consumer:    k.cfg.Consumer,
			MaxAge:      k.cfg.DeadLetterRetention,
			RedactAfter: k.cfg.DeadLetterRedactAfter,
			Progress:    progress,
		})
		purged += letters.Deleted + letters.Redacted
		if err != nil {
			return purged, err
		}
	}
	if k.cfg.purgesDecisions() {
		decisions, err := audit.NewStore(k.cfg.Schema).Purge(ctx, k.cfg.Pool, k.cfg.DecisionRetention)
		return purged + decisions, err
	}
	return purged, nil
}

// purgeRecords deletes expired records, the calls of messages that have no record, and old crash marks.
func (k *Keeper) purgeRecords(ctx context.Context, progress func(int64, float64)) (int64, error) {
	// After an operator's pause, old messages may still wait in the broker. A purge would make them too old.
	if k.cfg.IsCatchingUp() {
		return 0, nil
	}
	if waits, err := k.hasOpenGap(ctx); waits || err != nil {
		return 0, err
	}
	own, retention, err := k.agreeOnRetention(ctx, k.cfg.Pool, k.asked())
	if err == nil && retention != own {
		// If the other process has started after this one, the record does not show the doctor yet that a
		// process inherits its time.
		err = k.cfg.Records.NoteDefaultRetention(ctx, k.cfg.Pool, k.cfg.Consumer, own)
	}
	if err != nil || retention < 0 {
		return 0, err
	}
	var purged int64
	requested, err := k.requestPurge(ctx, retention)
	if err == nil && !requested {
		purged, err = k.scanRecords(ctx, retention, progress)
	}
	if err != nil {
		return purged, err
	}
	return purged, k.cfg.Journal.Purge(ctx, retention)
}

// hasOpenGap reports whether the database has lost the commits of Kafka offsets that the consumer may still
// read again. A purge must wait, because those messages would otherwise count as too old.
func (k *Keeper) hasOpenGap(ctx context.Context) (bool, error) {
	open, err := lostcommits.NewStore(k.cfg.Schema).List(ctx, k.cfg.Pool, lostcommits.Filter{Consumer: k.cfg.Consumer})
	if sqlstate.Is(err, sqlstate.Forbidden) { // the grant on losses is optional, and a role without it still purges
		return false, nil
	}
	return slices.ContainsFunc(open, func(l lostcommits.Loss) bool { return l.Gap != nil }), err
}

// requestPurge asks the next consumer that scans the table to purge this consumer's records too. Each scan
// reads the whole table, so consumers share it. requestPurge returns false if the caller must scan. That also
// happens if this consumer's last request is still open, so no consumer depends on another.
//
// The request holds the cutoff of this moment: the time before which records may be deleted. So a scan deletes
// only records that this process would have deleted. To take the retention from the consumer's recorded
// settings would not be safe, because a process that starts with a shorter Retention overwrites them.
func (k *Keeper) requestPurge(ctx context.Context, retention time.Duration) (requested bool, err error) {
	tag, err := k.cfg.Pool.Exec(ctx, k.sql("request_purge"), dedup.ConsumerID(k.cfg.Consumer), retention, k.rhythm.Every)
	if err != nil && !purgesAlone(err) {
		return false, fmt.Errorf("request a purge: %w", err)
	}
	return tag.RowsAffected() == 1, nil
}

// scanRecords purges the records and calls of this consumer, and of all that have requested it.
func (k *Keeper) scanRecords(ctx context.Context, retention time.Duration, progress func(int64, float64)) (int64, error) {
	others, err := k.takePurgeRequests(ctx)
	if err != nil && !purgesAlone(err) {
		return 0, fmt.Errorf("take the requests to purge: %w", err)
	}
	claims, cfg := k.cfg.Records, dedup.PurgeConfig{Consumer: k.cfg.Consumer, Others: others, Progress: progress}
	records, err := claims.Purge(ctx, k.cfg.Pool, retention, cfg)
	if err != nil {
		return records, err
	}
	calls, err := claims.PurgeCalls(ctx, k.cfg.Pool, retention, cfg)
	return records + calls, err
}

// takePurgeRequests returns the present age of the cutoff that each other consumer has requested.
// It drops the request of a consumer that has since been paused, or has lost commits.
// If a consumer's retention was raised since its request, the request stays open, and that consumer scans itself.
func (k *Keeper) takePurgeRequests(ctx context.Context) (map[string]time.Duration, error) {
	ages := make(map[string]time.Duration)
	var name string
	var cutoff, now pgtype.Timestamptz
	err := pgscan.Each(ctx, k.cfg.Pool, []any{&name, pgscan.Time(&cutoff), pgscan.Time(&now)}, func() {
		age := now.Time.Sub(cutoff.Time)

		// The query also returns this consumer's own request, which scanRecords serves anyway. No retention is
		// below the minimum, so a younger cutoff comes from another server's clock, and is ignored.
		if name != k.cfg.Consumer && age >= dedup.MinRetention {
			ages[name] = age
		}
	}, k.sql("take_purge_requests"), dedup.ConsumerID(k.cfg.Consumer))
	if err != nil || len(ages) == 0 {
		return nil, err
	}
	pauses, err := k.cfg.Pauses.List(ctx, k.cfg.Pool)
	if err != nil {
		return nil, err
	}
	for _, state := range pauses {
		if state.LeavesBacklog() {
			delete(ages, state.Consumer)
		}
	}
	losses, err := lostcommits.NewStore(k.cfg.Schema).List(ctx, k.cfg.Pool, lostcommits.Filter{})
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

// purgesAlone reports whether err only keeps this purge from sharing a scan. The role may
// lack a privilege, or have met another writer above READ COMMITTED.
func purgesAlone(err error) bool {
	return sqlstate.Is(err, sqlstate.Forbidden) || sqlstate.Is(err, sqlstate.Serialization)
}

func (c *Config) purgesRecords() bool { return c.Retention >= 0 }
func (c *Config) purgesLetters() bool {
	return c.DeadLetterRetention > 0 || c.DeadLetterRedactAfter > 0
}
func (c *Config) purgesDecisions() bool { return c.DecisionRetention > 0 }
