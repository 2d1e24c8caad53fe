package relay

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// isStillIdle reports whether the reader may skip a poll. A poll costs four round trips, even on an
// empty outbox. So once the reader is at rest, which means that empty polls have raised its delay
// to [Config.Poll], it first makes a check of one round trip.
//
// If no event is ready or blocks its aggregate, and the outbox's sequence has not advanced, a poll
// would find nothing. Skipping it changes none of the reader's state, so it is as safe as a longer
// [Config.Poll].
func (r *reader) isStillIdle(ctx context.Context) (bool, error) {
	leasesChanged := r.noteLeases()

	// A reader that can follow PostgreSQL's log (see [logReader.hasEngine]) does not use this shortcut.
	if leasesChanged || !r.pollInterval.atRest || r.logReader.hasEngine() || r.remembersEvents() {
		return false, nil
	}

	// The reader limits its reads to short ranges after one has timed out on dead index entries (see
	// [rangeLimit]). The check reads the index from its start, so it would be too slow as well.
	if r.rangeLimit.isLimited() {
		return false, nil
	}

	var last int64      // last is the sequence's last number. r.horizon.Last is that number at the last poll.
	var unfinished bool // unfinished is set if an event is ready, or blocks its aggregate.
	b := &pgx.Batch{}
	b.Queue(r.sql("idle_check")).QueryRow(func(row pgx.Row) error { return row.Scan(&last, &unfinished) })
	_, err := r.table.query(ctx, b)
	return err == nil && !unfinished && last == r.horizon.Last(), err
}

// remembersEvents reports whether events are in progress or blocked. Only a poll notices that
// an operator has discarded a blocking one.
func (r *reader) remembersEvents() bool {
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	return r.state.memory.count() > 0 || r.state.blocked.Count() > 0
}

// noteLeases reports whether the relay's leases have changed since the last call of noteLeases.
// A relay that has just acquired its leases must first find its position with a poll.
func (r *reader) noteLeases() (changed bool) {
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	before := r.polledLeases
	r.polledLeases = r.state.leases.Held()
	return r.polledLeases != before
}
