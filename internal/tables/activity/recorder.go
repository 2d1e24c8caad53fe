// Package activity records the work of a consumer or a relay for operators: counts per
// minute, starts, pauses, alarms and failed attempts. Packages history and health read the tables.
//
// The recording methods only change a bounded buffer. A timer writes the buffer, so no
// goroutine exists between two writes, and an idle recorder needs no shutdown.
package activity

import (
	"cmp"
	"context"
	"embed"
	"log/slog"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

//go:embed queries/*.sql
var queryFiles embed.FS

// DefaultRetention is the default of [Config.Retention].
const DefaultRetention = 7 * 24 * time.Hour

// Config describes one consumer or relay.
type Config struct {
	Pool   *pgxpool.Pool
	Schema string

	// Consumer is the consumer's id. For a relay it is NULL, and ConsumerName is empty.
	Consumer     pgtype.Int4
	ConsumerName string

	// Name is the name of the process. It defaults to the host and the process id.
	Name string

	// ID is the id of the process. It defaults to a random one.
	ID uuid.UUID

	// Destination says where a relay publishes, as the JSON of a relayhint.Destination, or is empty. It is
	// recorded in the column in_broker, which a consumer uses to describe its source instead.
	Destination string

	// Retention is how long this recorder's rows are kept.
	Retention time.Duration

	// Off makes the recorder write nothing.
	Off bool

	// Outcomes makes the recorder write a row for every outcome.
	Outcomes bool

	Logger *slog.Logger

	// Unavailable, if set, reports a known outage. Then a shutdown does not try to write.
	Unavailable func() bool
}

// Recorder buffers and writes activity. It is safe for concurrent use.
type Recorder struct {
	cfg Config

	// interval is WriteInterval, except in tests.
	interval time.Duration

	writer writer

	// mu guards the fields below.
	mu     sync.Mutex
	buffer batch
	pauses pauses
	alarms alarms

	// startedAt is the time of the first use.
	startedAt time.Time

	// runs holds the runs of the consumer or relay that are in progress. Each has announced itself with
	// [Recorder.Attend]. hasRun is set if there ever was such a run.
	runs   map[*run]bool
	hasRun bool

	// next is the write that is planned or in progress. It is nil if the recorder is idle.
	next *scheduledWrite

	// failures counts the scheduled writes that have failed in a row.
	failures int

	// unreported is the error of a write that failed while no run was in progress. The next call of
	// [Recorder.record] logs it. [Recorder.writeScheduled] says why it is not logged at once.
	unreported error
}

// New returns a recorder. It does no I/O and starts nothing.
func New(cfg Config) *Recorder {
	return &Recorder{
		cfg: cfg, interval: WriteInterval, runs: make(map[*run]bool), alarms: newAlarms(),
		writer: writer{
			cfg: cfg, sql: sqlfiles.Load(queryFiles, cfg.Schema), id: cmp.Or(cfg.ID, uuid.New()),
			connections: connectionsOf(cfg.Pool), lock: make(chan struct{}, 1),
		},
	}
}

// Subject is the message that a record is about. The recorder keeps no reference to it.
type Subject struct {
	// ID is the id under which the message is claimed.
	ID [16]byte

	Message *handler.Message
	Attempt int
}

// Settled records the outcome of a message.
func (r *Recorder) Settled(ctx context.Context, s Subject, outcome handler.Outcome) {
	r.record(ctx, func(now time.Time, c *counts) {
		switch outcome {
		case handler.Processed, handler.Superseded, handler.Skipped:
			c.Handled++
		case handler.Duplicate:
			c.Duplicates++
		}
		if outcome == handler.Processed {
			// The alarm NoEffect counts the messages in a row that had no effect. A Condition without a Reason
			// stands for the opposite, a success, which restarts that count (see [Condition]).
			r.alarms.note(now, Condition{Kind: NoEffect}, "")
		}
		if r.cfg.Outcomes && outcome != handler.Dead { // [Recorder.Died] records a dead letter
			r.addStep(now, c, s, outcome.String(), "")
		}
	})
}

// Failed records a failed attempt with its error.
func (r *Recorder) Failed(ctx context.Context, s Subject, cause error) {
	text := errorText(cause)
	r.record(ctx, func(now time.Time, c *counts) {
		c.Failed++
		r.addStep(now, c, s, "failed", text)
	})
}

// AskedToWait records a first attempt that has asked for a delay. Operators see it in the message's
// history, but it does not count as failed: many such waits would look like a consumer that keeps failing.
func (r *Recorder) AskedToWait(ctx context.Context, s Subject, cause error) {
	text := errorText(cause)
	r.record(ctx, func(now time.Time, c *counts) { r.addStep(now, c, s, "failed", text) })
}

// Died records a committed dead letter. The letter itself keeps the time at which it was made, so the
// message needs a row here only if it fails for good again after a replay.
func (r *Recorder) Died(ctx context.Context, s Subject, cause error, afterReplay bool) {
	text := errorText(cause)
	r.record(ctx, func(now time.Time, c *counts) {
		c.Dead++
		if afterReplay {
			r.addStep(now, c, s, handler.Dead.String(), text)
		}
	})
}

// record calls change with mu held and the counts of the current minute, and plans a write. It also logs
// r.unreported.
func (r *Recorder) record(ctx context.Context, change func(now time.Time, c *counts)) {
	if r.cfg.Off {
		return
	}
	now := time.Now()
	r.mu.Lock()
	change(now, r.buffer.countsAt(now))
	r.schedule(r.interval)
	failure := r.unreported
	r.unreported = nil
	r.mu.Unlock()
	if failure != nil {
		r.warn(ctx, failure)
	}
}

// The buffer's limits. Without [Config.Outcomes] the buffer is written only once per interval, which
// also bounds the rows that a storm of failures adds: about 3,000 per write.
const (
	maxFailureBytes = 1 << 20  // the size of the buffer without Outcomes
	maxOutcomeBytes = 16 << 20 // its size with Outcomes
	writeEarlyBytes = 1 << 20  // with Outcomes, the size at which a write starts at once
)

// addStep buffers a row of activity_messages, or only counts it if the buffer is full. It is called
// with mu held.
func (r *Recorder) addStep(now time.Time, c *counts, s Subject, outcome, cause string) {
	limit := maxFailureBytes
	if r.cfg.Outcomes {
		limit = maxOutcomeBytes
	}
	if r.buffer.bytes >= limit {
		c.Unrecorded++
		return
	}
	r.buffer.add(newStep(now, s, outcome, cause))
	if r.isFilling() {
		r.schedule(0)
	}
}

// isFilling reports whether a write should not wait for the interval. It is called with mu held.
func (r *Recorder) isFilling() bool {
	return r.cfg.Outcomes && r.failures == 0 && r.buffer.bytes >= writeEarlyBytes
}
