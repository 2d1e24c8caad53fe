package relay

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/pace"
)

const (
	// maxRecorded limits the events that one statement records.
	maxRecorded = 1000

	// recordLinger is how long a few results wait for more. Otherwise a steady flow of
	// single events would cost one commit each.
	recordLinger = 20 * time.Millisecond

	// maxErrorText limits the bytes of an error that a row keeps.
	maxErrorText = 4096
)

// recorder writes the sender's results to the table: it marks confirmed events as published, and
// stores failed attempts in their rows. Only one goroutine uses a recorder.
type recorder struct {
	*env
	state   *state
	results *resultQueue
	binding *binding
	owner   uuid.UUID // owner is this relay's id. A write changes a row only if this relay has its lease.

	failing  trouble // failing is active while writes fail as a whole, as in an outage.
	refusing trouble // refusing is active while single rows are locked or rejected, see [recorder.markAfterRefusal].
}

// run records results until ctx ends. It retries failed writes so that confirmations
// are not lost.
func (r *recorder) run(ctx context.Context) {
	backoff := jitter.New(50*time.Millisecond, time.Second)
	var lastWrite time.Time
	for r.awaitResults(ctx) {
		r.results.gather(lastWrite.Add(recordLinger), r.cfg.Batch, r.isUrgent)
		lastWrite = time.Now()
		results := r.results.take(maxRecorded)
		err := r.record(ctx, results)
		unrecorded := r.toRetry(results, err)
		r.results.done(unrecorded)
		r.logTrouble(ctx, err)
		switch {
		case err == nil:
			backoff.Reset()
		case len(unrecorded) == len(results): // The write made no progress.
			pace.Sleep(backoff.NextBackOff(), ctx.Done())
		}
	}
}

// awaitResults waits until there are results. It reports false when ctx has ended.
func (r *recorder) awaitResults(ctx context.Context) bool {
	for r.results.count() == 0 {
		select {
		case <-ctx.Done():
			return false
		case <-r.results.added:
		}
		if r.expectsMore() {
			pace.Sleep(recordLinger, ctx.Done())
		}
	}
	return ctx.Err() == nil
}

// expectsMore reports whether there are few results, and other events are on their way.
func (r *recorder) expectsMore() bool {
	waiting := r.results.count()
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	return !r.state.stopped && waiting < r.cfg.Batch && r.state.memory.unfinished() > waiting
}

// isUrgent reports whether the reader or a shutdown waits for the results.
func (r *recorder) isUrgent() bool {
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	return r.state.stopped || r.state.readerFull
}

// settleDestination returns nil if the recorder may write these results. A confirmation binds the outbox to
// the relay's destination. A failure does not, because the destination may be a typo.
func (r *recorder) settleDestination(ctx context.Context, results []result) error {
	if slices.ContainsFunc(results, func(res result) bool { return res.err == nil }) {
		return r.binding.bind(ctx)
	}
	return r.binding.check(ctx)
}

// toRetry returns the results that the recorder must write again after an error. If the database
// has refused a row (see [recorder.markAfterRefusal]), and the relay is giving up that row's lease, toRetry
// drops the result. A retry would delay the handover of the lease. The row stays pending, so the next owner
// publishes the event again.
func (r *recorder) toRetry(results []result, cause error) (unrecorded []result) {
	if cause == nil {
		return nil
	}
	refused := isRefusal(cause)
	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, res := range results {
		e := res.event
		leaseEnds := s.stopped || !s.leases.Keeps(e.grant.Lease)
		switch {
		case e.recorded: // The error concerns other results, and this one needs no further write.
		case refused && leaseEnds:
			r.counters.stale.Add(1)
			s.finish(e)
			s.blocked.Release(e.ref())
		default:
			unrecorded = append(unrecorded, res)
		}
	}
	return unrecorded
}

// logTrouble takes the result of each write. It logs an error only for the first failure of a series.
func (r *recorder) logTrouble(ctx context.Context, err error) {
	switch {
	case err == nil:
		r.refusing.ends()
		if r.failing.ends() {
			r.log.InfoContext(ctx, "relay resumed recording published events")
		}
	case ctx.Err() != nil:
	case isRefusal(err):
		if r.refusing.begins() {
			r.log.ErrorContext(ctx, "relay cannot record the results of some events: retrying, other events continue", slog.Any("error", err))
		}
	case r.failing.begins():
		r.log.ErrorContext(ctx, "relay cannot record published events: retrying, they are republished under the same ids if the lease expires",
			slog.Any("error", err))
	}
}

// failedRow holds the columns that queries/fail.sql returns.
type failedRow struct {
	quarantined   bool
	attempts      int
	leaseAttempts int // leaseAttempts counts the attempts since this relay acquired the event's lease.
}

// recordFailed writes a failed attempt to its row, which then blocks the aggregate for
// every relay.
func (r *recorder) recordFailed(ctx context.Context, res result) error {
	row, found, err := r.writeFailure(ctx, res)
	switch {
	case err != nil:
		return fmt.Errorf("record a failed attempt of event %s: %w", res.event.msg.ID, err)
	case found:
		r.reportFailure(ctx, res, row)
	default:
		r.counters.stale.Add(1)
	}
	return nil
}

// writeFailure updates the event's row, and then the block in memory that keeps its aggregate's later
// events back. It finds no row if the event was published or discarded meanwhile, or if the lease is lost.
func (r *recorder) writeFailure(ctx context.Context, res result) (row failedRow, found bool, err error) {
	e, s := res.event, r.state
	s.blockRows.Lock() // The reader must not load the old row now, and then replace the new block with it.
	defer s.blockRows.Unlock()
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StatementTimeout)
	defer cancel()
	err = r.db.each(ctx, []any{&row.quarantined, &row.attempts, &row.leaseAttempts}, func() { found = true }, r.sql("fail"),
		&e.id, r.owner, e.grant.Epoch, errorText(res.err), handler.IsPermanent(res.err), res.delay, r.cfg.MaxAge, res.age)
	if err != nil {
		return row, false, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.finish(e)
	switch {
	case !found, row.quarantined && r.cfg.Continue: // With Continue, a quarantined event blocks nothing.
		s.blocked.Release(e.ref())
	case row.quarantined:
		s.blocked.Quarantine(e.ref(), row.leaseAttempts)
	default:
		s.blocked.SetRetry(e.ref(), row.leaseAttempts, time.Now().Add(res.delay))
	}
	s.wakeReader.send()
	return row, found, nil
}

// reportFailure counts and logs a recorded failure, and calls OnQuarantine.
func (r *recorder) reportFailure(ctx context.Context, res result, row failedRow) {
	e := res.event
	log := r.log.With(
		slog.String("event_id", e.msg.ID), slog.String("event_type", e.msg.Type),
		slog.String("aggregate_type", e.aggregate.Kind), slog.String("aggregate_id", e.aggregate.ID),
		slog.Int("attempts", row.attempts), slog.Any("error", res.err),
	)
	if !row.quarantined {
		r.counters.add(e.aggregate.Kind, KindStats{Failed: 1})
		log.WarnContext(ctx, "event could not be published", slog.Duration("retry_in", res.delay))
		return
	}
	r.counters.add(e.aggregate.Kind, KindStats{Failed: 1, Quarantined: 1})
	log.ErrorContext(ctx, "event is in quarantine: an operator must retry or discard it")
	if r.cfg.OnQuarantine != nil {
		r.cfg.OnQuarantine(ctx, Quarantined{Message: e.msg, Attempts: row.attempts, Err: res.err})
	}
}

// errorText returns a publisher's error as a column of type text can hold it.
func errorText(err error) string {
	return msgrow.MakeStorable(display.Cut(fmt.Sprint(err), maxErrorText))
}
