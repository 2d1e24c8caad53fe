package relay

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// isStillIdle replaces the four round trips of a poll with one, the idle check, while the reader is
// at rest. It reports whether the outbox has no unfinished event, and has assigned no new seq.
//
// A poll would then find nothing. Skipping it changes none of the reader's state, so the next
// poll is as safe as one after a longer [Config.Poll].
func (r *reader) isStillIdle(ctx context.Context) (bool, error) {
	leasesChanged := r.noteLeases()
	if leasesChanged || !r.pollInterval.atRest || r.follower.hasEngine() || r.remembersEvents() {
		return false, nil
	}
	if r.rangeLimit.isLimited() { // The check reads from the start.
		return false, nil
	}
	var last int64
	var unfinished bool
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

// noteLeases reports whether the relay's leases have changed since its last call.
// A relay that has just acquired its leases must first find its position with a poll.
func (r *reader) noteLeases() (changed bool) {
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	before := r.polledLeases
	r.polledLeases = r.state.leases.Held()
	return r.polledLeases != before
}
