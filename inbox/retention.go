package inbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/pace"
	"github.com/semel-go/semel/inbox/internal/startup"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

const (
	// maxProviderRetention is the bound of the column consumers.provider_retention.
	maxProviderRetention = 100 * 360 * 24 * time.Hour

	// maxRaiseTries limits the retries after conflicts with other writers of the consumer's row.
	maxRaiseTries = 20
)

// retention tracks how long the consumer's webhook providers may send copies. The database
// holds that time too, because the process that purges may have no webhook handler.
type retention struct {
	// isDefault reports that [Config.Retention] was not set. Only then does a provider extend it.
	isDefault bool

	// longest is the longest time that a webhook handler of this process has asked for.
	longest atomic.Int64

	// stored is the value of longest that needs no further write.
	stored atomic.Int64

	// noted reports that the recorded settings have the current retention.
	noted atomic.Bool

	warnedOfShort, warnedOfGrant sync.Once
}

// ask raises the time that this process needs.
func (r *retention) ask(d time.Duration) {
	d = min(d, maxProviderRetention)
	for known := r.asked(); known < d; known = r.asked() {
		r.longest.CompareAndSwap(int64(known), int64(d))
	}
}

func (r *retention) asked() time.Duration { return time.Duration(r.longest.Load()) }

func (r *retention) isStored() bool { return r.stored.Load() >= r.longest.Load() }

// storeAskedRetention stores a time that the start has not stored. Otherwise it does no I/O.
func (in *Inbox) storeAskedRetention(ctx context.Context) error {
	if in.retention.isStored() {
		return nil
	}
	err := in.startup.Repeat(ctx, in.retention.isStored, in.noteSettings)
	if err != nil && !in.retention.isStored() {
		return fmt.Errorf("extend the retention of consumer %q: %w", in.consumer, startup.MarkOutage(ctx, in.startup.Explain(err)))
	}
	in.warnOfSettings(ctx, err)
	return nil
}

// warnOfSettings logs an error of [Inbox.noteSettings] that must not stop the consumer.
// An operator's pause locks the consumer's row for as long as its COMMIT waits for a standby.
// [Inbox.storeAskedRetention] still stores the providers' time before any message of theirs.
func (in *Inbox) warnOfSettings(ctx context.Context, err error) {
	if err != nil && !errors.Is(ctx.Err(), context.Canceled) {
		in.log().WarnContext(ctx, "settings not recorded", slog.Any("error", in.startup.Explain(err)))
	}
}

// catchUpSettings repeats a failed write of the settings until ctx ends. Otherwise it does no I/O.
func (in *Inbox) catchUpSettings(ctx context.Context) {
	for pace.Sleep(in.cfg.StatementTimeout, ctx.Done()) {
		_ = in.startup.Repeat(ctx, in.retention.noted.Load, in.noteSettings) // the first failure was logged
	}
}

// noteSettings stores the providers' time, and records the settings with the retention that
// results. It repeats if another process has raised that time meanwhile, or the doctor would
// see an outdated retention. It runs only as a step of the start.
func (in *Inbox) noteSettings(ctx context.Context, db dedup.DB) error {
	ctx, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	in.retention.noted.Store(false)
	asked, settings := in.retention.asked(), in.cfg.settings(in.pool.Config().MaxConns)
	settings.PoolID = in.poolID()
	var noted time.Duration
	for {
		current, err := in.agreeOnRetention(ctx, db, asked)
		if err != nil {
			return err
		}
		in.retention.stored.Store(int64(asked))
		if current == noted {
			in.retention.noted.Store(true)
			return nil
		}
		settings.Retention, noted = current, current
		if err := in.store.t.claims.NoteSettings(ctx, db, in.consumer, settings); err != nil {
			return err
		}
	}
}

// agreeOnRetention raises the stored time of the providers to asked, and returns the
// retention by which this process purges.
func (in *Inbox) agreeOnRetention(ctx context.Context, db dedup.DB, asked time.Duration) (time.Duration, error) {
	var microseconds int64
	if err := db.QueryRow(ctx, in.store.t.sql("provider_retention"), dedup.ConsumerID(in.consumer)).Scan(&microseconds); err != nil {
		return 0, fmt.Errorf("read the retention of webhook providers: %w", err)
	}
	needed := time.Duration(microseconds) * time.Microsecond
	if needed < asked {
		if err := in.raiseProviderRetention(ctx, db, asked); err != nil {
			return 0, fmt.Errorf("store the retention of webhook providers: %w", err)
		}
		needed = asked
	}
	if in.retention.isDefault {
		return max(in.cfg.Retention, needed), nil
	}
	if in.cfg.purgesRecords() && in.cfg.Retention < needed {
		in.retention.warnedOfShort.Do(func() {
			in.log().WarnContext(ctx, "retention is shorter than a webhook provider needs: a late copy runs again",
				slog.Duration("retention", in.cfg.Retention), slog.Duration("needed", needed))
		})
	}
	return in.cfg.Retention, nil
}

// raiseProviderRetention only warns if the role lacks the privilege, which older releases did not need.
func (in *Inbox) raiseProviderRetention(ctx context.Context, db dedup.DB, asked time.Duration) (err error) {
	for range maxRaiseTries {
		_, err = db.Exec(ctx, in.store.t.sql("raise_provider_retention"), dedup.ConsumerID(in.consumer), asked)
		if !sqlstate.Is(err, sqlstate.Serialization) {
			break
		}
	}
	if !sqlstate.Is(err, sqlstate.Forbidden) {
		return err
	}
	in.retention.warnedOfGrant.Do(func() {
		in.log().WarnContext(ctx, "retention of a webhook provider not stored: apply the output of `semel migrate grants`",
			slog.Duration("needed", asked), slog.Any("error", err))
	})
	return nil
}
