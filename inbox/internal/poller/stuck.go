package poller

import (
	"context"
	"log/slog"
	"time"

	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/tables/stored"
)

// A stored message can be stuck: it waits for a predecessor that is gone, or for a wrong time. The poller
// repairs that in three ways. To ready a row means to make it due.
//
//   - The search scans the keys in small steps, and readies a first row whose predecessor is gone.
//   - The sweep runs less often. It removes stale parked rows, which keep the place of a dead letter and
//     block its key. With BestEffort, it also readies the rows that wait because of an earlier, stricter
//     ordering.
//   - [Queue.repairFutureDates] readies rows that were written while the database's clock was ahead.

const (
	// searchEvery is the shortest delay after the search has reached the last key.
	searchEvery = 2 * time.Second

	// searchDelayFactor limits the load of a search: the delay after a step is this many times the step's
	// duration.
	searchDelayFactor = 50

	// maxSearchDelay caps that delay, because a step may have been slow only while it waited for the server.
	// If every step times out after 10 s, the search then takes a quarter of the poller's time.
	maxSearchDelay = 30 * time.Second

	// sweepEvery is the time between two sweeps.
	sweepEvery = 10 * time.Minute

	// repairDatesEvery is the shortest time between two searches for rows that are dated in the future.
	repairDatesEvery = time.Minute
)

// stuckRows readies the rows that wait for a predecessor that is gone. It belongs to the poller.
//
// That can happen in a rolling deploy that changes the ordering. A process with Strict stores a row that
// waits for an earlier row of its key. A process with BestEffort then handles and removes the earlier row, but
// does not ready the next one. Without the search, that row could wait for ever.
type stuckRows struct {
	queue                 *Queue
	search                stored.KeyScan
	nextSearch, nextSweep time.Time
	logged                pace.Throttle
}

// repair sweeps and takes a step of the search, each if it is due. It reports whether
// the step readied any rows. It ignores errors, because the next poll reports them.
func (s *stuckRows) repair(ctx context.Context) bool {
	q := s.queue
	ctx, cancel := context.WithTimeout(ctx, q.StatementTimeout)
	defer cancel()
	if time.Now().After(s.nextSweep) {
		s.sweep(ctx) // before the poll, so that later rows do not overtake those that it readies
		s.nextSweep = time.Now().Add(sweepEvery)
	}
	began := time.Now()
	if began.Before(s.nextSearch) {
		return false
	}
	n, _ := q.Rows.ReadyStuck(ctx, q.DB, &s.search)
	if n == 0 {
		delay := min(searchDelayFactor*time.Since(began), maxSearchDelay)
		if s.search.AtStart() {
			delay = max(delay, searchEvery)
		}
		s.nextSearch = time.Now().Add(delay)
		return false
	}

	// nextSearch stays as it is, so the next poll takes another step at once.
	if s.logged.Due() {
		q.Logger.InfoContext(ctx, "unblocked messages whose predecessor has left the inbox, as in a deploy that changes the ordering; no action required", slog.Int64("messages", n))
	}
	return true
}

// sweep removes parked rows whose dead letter is closed or missing. With BestEffort, it also readies all
// rows that wait behind another.
// During a deploy, that undoes the order of the processes that still have a stricter ordering, so the sweep
// is rare.
func (s *stuckRows) sweep(ctx context.Context) {
	q := s.queue
	if n, _ := q.Rows.DeleteStaleParked(ctx, q.DB); n > 0 {
		q.Logger.WarnContext(ctx, "unblocking keys: removed the inbox rows of dead letters that were already closed or deleted", slog.Int64("messages", n))
	}
	if q.Ordered() || !q.MayEndOrder(ctx) {
		return
	}
	if n, _ := q.Rows.ReadyAllBehind(ctx, q.DB); n > 0 {
		q.Logger.WarnContext(ctx, "released messages that were waiting behind others of their key, because this process uses BestEffort ordering", slog.Int64("messages", n))
	}
}

// repairFutureDates readies the rows that were written while the database's clock was ahead, until ctx
// ends. It reads all delayed rows. So it runs in its own goroutine, and less often if there are many.
func (q *Queue) repairFutureDates(ctx context.Context) {
	for {
		began := time.Now()
		if n, _ := q.Rows.ReadyFutureDated(ctx, q.DB); n > 0 {
			q.Logger.WarnContext(ctx, "released messages with timestamps in the future: the database clock was ahead; no action required", slog.Int64("messages", n))
			q.Wake()
		}
		if !pace.Sleep(max(repairDatesEvery, searchDelayFactor*time.Since(began)), ctx.Done()) {
			return
		}
	}
}
