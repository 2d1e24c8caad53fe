// Package purgeloop periodically deletes old rows in long-running programs. A
// process must take a lease in the database before it purges. The purge
// frequency therefore does not depend on the number of processes or restarts.
package purgeloop

import (
	"context"
	"log/slog"
	"time"

	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// Rhythm is a purge schedule.
type Rhythm struct {
	Every time.Duration // Every is the interval between purges.
	Check time.Duration // Check is the longest delay before each check whether a purge is due.
}

// Usual returns the production schedule. A purge reads a whole table, while a
// delay of a few hours costs little space.
func Usual() Rhythm { return Rhythm{Every: 6 * time.Hour, Check: 20 * time.Minute} }

// A lease expires after Rhythm.Every, so a running purge renews it more often.
const renewalsPerLease = 4

// leaseTimeout limits each call of TakeLease. Otherwise the loop would hold a connection for as long as
// the table of leases is locked.
const leaseTimeout = 10 * time.Second

// Loop purges one table periodically. All fields are required.
type Loop struct {
	Rhythm

	// TakeLease reports whether the caller may purge. It returns true at most once
	// per interval every, across all processes. An interval of 0 renews the
	// caller's lease.
	TakeLease func(ctx context.Context, every time.Duration) (bool, error)

	// Purge deletes old rows. It must call progress regularly, because that renews the lease.
	Purge func(ctx context.Context, progress func(int64, float64)) (deleted int64, err error)

	Logger *slog.Logger
}

// Run purges periodically until ctx ends. It retries after errors, and logs
// only the first of consecutive failures.
func (l Loop) Run(ctx context.Context) {
	delays := jitter.New(l.Check, l.Check) // each delay is random, from 0 to Check
	timer := time.NewTimer(delays.NextBackOff())
	defer timer.Stop()
	failing := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		began := time.Now()
		acquired, deleted, err := l.once(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			if !failing {
				l.logFailure(ctx, err)
			}
			failing = true
		case acquired:
			failing = false
			if deleted > 0 {
				l.Logger.InfoContext(ctx, "purged old rows", slog.Int64("deleted", deleted), slog.Duration("took", time.Since(began)))
			}
		}
		timer.Reset(delays.NextBackOff())
	}
}

// once purges if it gets the lease, and reports in acquired whether it did.
func (l Loop) once(ctx context.Context) (acquired bool, deleted int64, err error) {
	acquired, err = l.takeLease(ctx, l.Every)
	switch {
	case sqlstate.Is(err, sqlstate.Serialization): // above READ COMMITTED: another process has just taken the lease
		return false, 0, nil
	case err != nil || !acquired:
		return false, 0, err
	}
	renewed := time.Now()
	deleted, err = l.Purge(ctx, func(int64, float64) {
		if time.Since(renewed) > l.Every/renewalsPerLease {
			renewed = time.Now()
			_, _ = l.takeLease(ctx, 0) // a failed renewal only risks a concurrent purge, which is safe
		}
	})
	return true, deleted, err
}

func (l Loop) takeLease(ctx context.Context, every time.Duration) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	return l.TakeLease(ctx, every)
}

func (l Loop) logFailure(ctx context.Context, err error) {
	if sqlstate.Is(err, sqlstate.Forbidden) {
		l.Logger.WarnContext(ctx, "purge not permitted: apply the output of `semel migrate grants`, or purge with another role and set Retention to KeepForever",
			slog.Any("error", err))
		return
	}
	l.Logger.WarnContext(ctx, "purge failed: retrying later", slog.Any("error", err))
}
