// Package losses notices that a failover or a restore has removed the commits of acknowledged messages. A
// Kafka source can read them again, and has a [Tracker] of its offsets. Other sources cannot. For those, the
// [Watch] finds the span of time whose messages the sender must send again.
package losses

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/inbox/internal/availability"
	"github.com/semel-go/semel/inbox/internal/sampling"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/tables/stored"
)

// Config configures a [Watch]. All fields are required.
type Config struct {
	Pool             *primary.Pool
	Schema, Consumer string
	Rows             *stored.Table
	Monitor          *availability.Monitor
	Activity         *activity.Recorder
	Logger           *slog.Logger

	// Timeout limits one statement. Explain adds a hint to an error that a connection pooler may have caused.
	Timeout time.Duration
	Explain func(error) error

	// ReportPause is called when a Kafka group begins to wait for a decision. The tracker calls the returned
	// function when the wait ends.
	ReportPause func(ctx context.Context, cause lostcommits.Loss) (end func(decided bool))
}

// Watch finds the spans of time whose messages must be sent again, and reports them until an operator closes
// them. It checks at a fixed interval, so neither a pause nor busy workers stop it. It also checks when a
// message reaches another database server, and at shutdown. It is safe for concurrent use.
type Watch struct {
	cfg     Config
	known   knownLosses
	samples *sampling.Book // samples are the acknowledged messages whose records a check looks for.
	logged  pace.Throttle  // logged limits the warnings about failed checks.

	// againAt is the time of the next check while a span is open, or after a failed check. Otherwise it is nil.
	// It serves a process that calls neither Inbox.Run nor Inbox.Work, and so makes no periodic checks. The
	// first message after that time starts the check, through [Watch.Meet].
	againAt atomic.Pointer[time.Time]

	// checking is a lock: it has capacity 1, and a check holds it. Unlike with a mutex, a wait for it can be
	// cancelled. It guards the fields below. open has the spans that no operator has closed yet.
	checking chan struct{}
	open     []lostcommits.Loss
	alarm    unwatchedAlarm
}

// New returns a watch without samples. It does no I/O.
func New(cfg Config) *Watch {
	return &Watch{cfg: cfg, samples: sampling.NewBook(cfg.Schema, cfg.Consumer), checking: make(chan struct{}, 1)}
}

// Open returns the open losses of the watch and of its trackers. A loss repeats if two trackers know it.
func (w *Watch) Open() []lostcommits.Loss { return w.known.all() }

// unwatchedAlarm shows operators one reason why lost commits would go unnoticed. The zero value
// shows none. It is not safe for concurrent use.
type unwatchedAlarm struct{ endAlarm func() }

// set raises the alarm, or ends it if cause is nil. It also ends the alarm during an outage of the database,
// which has its own report.
func (a *unwatchedAlarm) set(cfg *Config, subject string, cause error) {
	if cause == nil || cfg.Monitor.DatabaseIsDown() {
		a.clear()
		return
	}
	a.raise(cfg, subject, cause)
}

func (a *unwatchedAlarm) raise(cfg *Config, subject string, cause error) {
	if a.endAlarm == nil {
		a.endAlarm = cfg.Activity.Alarm(activity.Unwatched, subject, cause)
	}
}

func (a *unwatchedAlarm) clear() {
	if a.endAlarm != nil {
		a.endAlarm()
		a.endAlarm = nil
	}
}

// knownLosses holds the open losses, by the part of the process that watches them.
// It is safe for concurrent use.
type knownLosses struct {
	mu sync.Mutex // guards byTracker

	// byTracker has the key nil for the losses of the [Watch] itself, whose sources cannot read messages again.
	byTracker map[*Tracker][]lostcommits.Loss
}

// set replaces the losses of one tracker.
func (k *knownLosses) set(of *Tracker, losses []lostcommits.Loss) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(losses) == 0 {
		delete(k.byTracker, of)
		return
	}
	if k.byTracker == nil {
		k.byTracker = make(map[*Tracker][]lostcommits.Loss)
	}
	k.byTracker[of] = losses
}

func (k *knownLosses) all() []lostcommits.Loss {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Concat(slices.Collect(maps.Values(k.byTracker))...)
}
