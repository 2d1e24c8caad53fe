package inbox

import (
	"sync/atomic"

	"github.com/semel-go/semel/handler"
)

// Stats holds the counts since [New], and the current activity.
type Stats struct {
	Processed  int64
	Superseded int64 // strictly older than one already handled; not run
	Skipped    int64 // a handler decided not to run them
	Duplicates int64
	Mismatches int64
	Dead       int64
	Stored     int64 // into the inbox: for a later attempt, behind their key, in a breaker's backlog, or by Store

	FailedAttempts int64 // including those followed by a success, excluding those later blamed on a dependency
	Reruns         int64 // runs repeated after a serialization failure or a deadlock
	Outages        int64 // times the intake was paused, for any cause except too_old
	TooOld         int64 // messages whose record may be purged

	Batches       int64 // transactions of more than one message, see [Config.MaxBatch]
	Batched       int64 // messages in them
	BatchesUndone int64 // batches that were rolled back, so that their messages ran alone

	ShadowDuplicates int64 // duplicates that ran because of [Config.Shadow]
	ShadowRejected   int64 // mismatches, unusable ids and expired messages that ran for the same reason

	Running int // handlers that run now
	Waiting int // messages taken that wait for their key, a worker or their next attempt
	Stuck   int // goroutines of handlers that ignored the end of their context
	Paused  bool

	// PausedBy lists the causes of the current pauses in order: database, dependency (a
	// gate), lost_commits, operator (see "semel consumer pause"), stalled and too_old.
	PausedBy []string

	// Losses lists the lost database commits that wait for semel recover, or that are being read again.
	Losses []Loss

	GatesClosed []string // unavailable dependencies of [Config.Gates]

	// Blocked counts the keys that are blocked by their first message (see [BlockedKey]), and
	// BlockedKeys lists 20 of them. With [Strict] or [ViaInbox], Run and Work refresh both every 10
	// s.
	Blocked     int
	BlockedKeys []BlockedKey
}

// counters holds the fields of [Stats] that the engine counts itself. The index of outcomes is a
// [handler.Outcome], of which Mismatch is the highest.
type counters struct {
	outcomes         [handler.Mismatch + 1]atomic.Int64
	failedAttempts   atomic.Int64
	reruns           atomic.Int64
	tooOld           atomic.Int64
	batches          atomic.Int64
	batched          atomic.Int64
	batchesUndone    atomic.Int64
	shadowDuplicates atomic.Int64
	shadowRejected   atomic.Int64
	stuck            atomic.Int64
}

// handled is the number of committed handler transactions.
func (c *counters) handled() int64 {
	return c.outcomes[handler.Processed].Load() + c.outcomes[handler.Superseded].Load() + c.outcomes[handler.Skipped].Load()
}

// Stats returns a snapshot of this process's counters, for example for a test. For monitoring, set
// the Telemetry of a semel.Service instead. It is safe for concurrent use.
func (in *Inbox) Stats() Stats {
	c := &in.reporter.counters
	running, waiting := in.dispatcher.Counts()
	blockedKeys, blocked := in.blocked.snapshot()
	paused, pausedBy := in.intake.paused()
	return Stats{
		Processed:        c.outcomes[handler.Processed].Load(),
		Superseded:       c.outcomes[handler.Superseded].Load(),
		Skipped:          c.outcomes[handler.Skipped].Load(),
		Duplicates:       c.outcomes[handler.Duplicate].Load(),
		Mismatches:       c.outcomes[handler.Mismatch].Load(),
		Dead:             c.outcomes[handler.Dead].Load(),
		Stored:           c.outcomes[handler.Stored].Load(),
		FailedAttempts:   c.failedAttempts.Load(),
		Reruns:           c.reruns.Load(),
		Outages:          in.intake.outages.Load(),
		TooOld:           c.tooOld.Load(),
		Batches:          c.batches.Load(),
		Batched:          c.batched.Load(),
		BatchesUndone:    c.batchesUndone.Load(),
		ShadowDuplicates: c.shadowDuplicates.Load(),
		ShadowRejected:   c.shadowRejected.Load(),
		Running:          running,
		Waiting:          waiting,
		Stuck:            int(c.stuck.Load()),
		Paused:           paused,
		PausedBy:         pausedBy,
		Losses:           publicLosses(in.losses.Open()),
		GatesClosed:      in.intake.closedGates(),
		Blocked:          blocked,
		BlockedKeys:      blockedKeys,
	}
}
