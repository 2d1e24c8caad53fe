package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

const (
	defaultReplayRate     = 50.0
	defaultReplayFailures = 10

	// checkEvery is the interval between two progress checks of a bulk replay.
	checkEvery = time.Second
)

// ErrDieAgain is returned by [Store.ReplayAll] when [ReplayAllConfig.MaxFailures]
// replayed messages have become dead letters again.
var ErrDieAgain = errors.New("the replayed messages die again")

// ReplayAllConfig holds the optional settings of a bulk replay.
//
// Deprecated: Only [Store.ReplayAll] uses it. Use
// [github.com/semel-go/semel/inbox/repair.Config].
type ReplayAllConfig struct {
	// By names the operator.
	By string

	// Rate is the number of replays started per second. Defaults to 50; negative means no
	// limit.
	Rate float64

	// MaxFailures is the number of failed replays that stops the bulk replay. Defaults to
	// 10; negative means no limit. Unlike in a job, a replay counts only once its letter is
	// open again. If no process has a handler for the message's type, that happens only after
	// three attempts.
	MaxFailures int

	// Progress, if set, is called about once a second and at the end.
	Progress func(Replayed)
}

// Replayed is the progress of a bulk replay.
//
// Deprecated: Only [Store.ReplayAll] uses it. Use
// [github.com/semel-go/semel/inbox/repair.Job].
type Replayed struct {
	// Begun lists the queued dead letters. Workers handle them even if the bulk replay
	// stops.
	Begun []int64

	// Refused lists the letters that were closed or redacted meanwhile.
	Refused []RefusedReplay

	// These count the letters of Begun. Waiting are still in the inbox, Handled have had
	// their effect, and DiedAgain are open again. Superseded and Skipped were ended by their
	// handler without an effect.
	Waiting, Handled, DiedAgain, Superseded, Skipped int64
}

// RefusedReplay is a dead letter that could not be replayed, and why.
//
// Deprecated: Only [Store.ReplayAll] uses it. Use
// [github.com/semel-go/semel/inbox/repair.Store.Letters].
type RefusedReplay struct {
	ID  int64
	Err error // wraps [ErrNoDeadLetter] or [ErrRedacted]
}

// ReplayAll calls [Store.Replay] for each id in order. Pass the oldest first to keep the
// order of messages that are not parked.
//
// It returns when the last message is queued, not when it is handled. The error wraps
// [ErrDieAgain], or comes from ctx or the database. A second call with the same ids
// continues, and refuses the letters that were handled meanwhile.
//
// Deprecated: Use a job of package [github.com/semel-go/semel/inbox/repair], which is
// faster and survives a crash.
func (s Store) ReplayAll(ctx context.Context, db DB, ids []int64, cfg ReplayAllConfig) (Replayed, error) {
	b := bulkReplay{store: s, db: db, cfg: cfg}
	b.cfg.Rate = cmp.Or(cfg.Rate, defaultReplayRate)
	b.cfg.MaxFailures = cmp.Or(cfg.MaxFailures, defaultReplayFailures)
	err := b.run(ctx, ids)

	// The final counts are read even if ctx has ended.
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), checkEvery)
	defer cancel()
	checkErr := b.check(last)
	if err == nil {
		err = checkErr
	}
	if err != nil {
		return b.done, fmt.Errorf("replay %d dead letters (%d begun): %w", len(ids), len(b.done.Begun), err)
	}
	return b.done, nil
}

// bulkReplay is one call of [Store.ReplayAll].
type bulkReplay struct {
	store Store
	db    DB
	cfg   ReplayAllConfig
	done  Replayed

	// claimed has the id under which each letter of done.Begun is claimed.
	claimed []dedup.ID
}

// run queues the replays at the configured rate. About once a second it checks their results, and stops if
// too many have died again.
func (b *bulkReplay) run(ctx context.Context, ids []int64) error {
	next, checked := time.Now(), time.Now()
	interval := checkEvery
	for _, id := range ids {
		if b.cfg.Rate > 0 {
			pace.Sleep(time.Until(next), ctx.Done())
			if err := context.Cause(ctx); err != nil {
				return err
			}
			next = next.Add(time.Duration(float64(time.Second) / b.cfg.Rate))
		}
		if time.Since(checked) >= interval {
			began := time.Now()
			if err := b.check(ctx); err != nil {
				return err
			}
			checked = time.Now()
			interval = max(checkEvery, 10*checked.Sub(began)) // slow checks use at most about a tenth of the time
			if next.Before(began) {
				next = checked // the replays are behind their schedule, and must not catch up in a burst
			}
		}
		claimed, err := b.store.replay(ctx, b.db, id, b.cfg.By)
		switch {
		case err == nil:
			b.done.Begun, b.claimed = append(b.done.Begun, id), append(b.claimed, claimed)
		case errors.Is(err, ErrNoDeadLetter) || errors.Is(err, ErrRedacted):
			b.done.Refused = append(b.done.Refused, RefusedReplay{ID: id, Err: err})
		default:
			return err
		}
	}
	return nil
}

// check counts the results of the started replays, and reports the progress. It returns [ErrDieAgain] if too
// many have failed.
func (b *bulkReplay) check(ctx context.Context) error {
	d := &b.done
	counts := []any{&d.Waiting, &d.Handled, &d.DiedAgain, &d.Superseded, &d.Skipped}
	err := pgscan.Into(ctx, b.db, counts, b.store.tables().sql("replayed"), d.Begun, stored.UUIDs(b.claimed))
	if err != nil {
		return fmt.Errorf("read the progress: %w", err)
	}
	if b.cfg.Progress != nil {
		b.cfg.Progress(*d)
	}
	if b.cfg.MaxFailures > 0 && d.DiedAgain >= int64(b.cfg.MaxFailures) {
		return fmt.Errorf("%w: %d of them", ErrDieAgain, d.DiedAgain)
	}
	return nil
}
