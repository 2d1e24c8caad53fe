package backlogs

import (
	"context"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/tables/stored"
)

// Config configures a [Tracker].
type Config struct {
	Rows *stored.Table
	DB   stored.DB

	// These are the inbox's settings of the same names.
	Workers, WorkAhead, MaxInFlightBytes int
	Gates                                []*breaker.Breaker

	// HeldInMemory reports that no message of this process joins a backlog.
	HeldInMemory bool

	// Ordered reports whether the ordering in force is stricter than BestEffort.
	Ordered func() bool

	// WakePoller must have capacity 1.
	WakePoller chan<- struct{}

	// OnJoin is called after a message has joined the backlog of a breaker.
	OnJoin func(*breaker.Breaker)
}

// Tracker is this process's view of a consumer's backlogs and their keys. It is safe for concurrent use.
type Tracker struct {
	cfg       Config
	scheduler *scheduler
	keys      *waitingKeys
}

// NewTracker returns a tracker without backlogs.
func NewTracker(cfg Config) *Tracker {
	return &Tracker{cfg: cfg, scheduler: newScheduler(cfg.Workers, cfg.WorkAhead, cfg.WakePoller), keys: newWaitingKeys()}
}

// HasBacklog reports whether messages wait for dependency in a backlog.
func (t *Tracker) HasBacklog(dependency *breaker.Breaker) bool { return t.scheduler.Has(dependency) }

// WatchKeys regularly reads the first row of each key that waits in a backlog, until ctx ends. If that row
// has changed, the backlog is progressing, perhaps through the work of another process.
//
// Most reads omit the keys of throttled backlogs. Such a backlog can last for hours, and no delivery waits in
// memory for its progress. Its keys are read only to forget those that have left.
//
// It ignores errors, because the next poll reports them. Without a successful read no backlog counts as
// progressing, so no delivery waits in memory.
func (t *Tracker) WatchKeys(ctx context.Context) {
	for read := 1; pace.Sleep(t.keys.ReadDelay(), ctx.Done()); read++ {
		for t.keys.IsEmpty() {
			select {
			case <-t.keys.Added():
			case <-ctx.Done():
				return
			}
		}
		var omitted map[string]bool
		if read%throttledReadEvery != 0 {
			omitted = t.scheduler.Throttled()
		}
		hashes := t.keys.BeginRead(omitted)
		if len(hashes) == 0 {
			continue
		}
		if first, err := t.cfg.Rows.FirstRows(ctx, t.cfg.DB, hashes, t.cfg.Ordered()); err == nil {
			t.keys.EndRead(hashes, first)
		}
	}
}

func (t *Tracker) wakePoller() {
	select {
	case t.cfg.WakePoller <- struct{}{}:
	default:
	}
}
