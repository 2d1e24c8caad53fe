package relay

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// glanceShare limits glances to this part of the reader's time. Like a sweep, a glance walks
// the index entries that await vacuum, and an old snapshot can keep millions of them.
const glanceShare = 20

// isStillIdle replaces the four round trips of a poll with one, the glance, while the reader is
// at rest. It reports whether the outbox has no unfinished event, and has assigned no new seq.
//
// A poll would then find nothing. Skipping it changes none of the reader's state, so the next
// poll is as safe as one after a longer [Config.Poll].
func (r *reader) isStillIdle(ctx context.Context) (bool, error) {
	began := time.Now()
	if !r.rhythm.atRest || r.follower.hasEngine() || began.Before(r.glanceFrom) || r.remembersEvents() {
		return false, nil
	}
	var last int64
	var unfinished bool
	b := &pgx.Batch{}
	b.Queue(r.sql("glance")).QueryRow(func(row pgx.Row) error { return row.Scan(&last, &unfinished) })
	_, err := r.table.query(ctx, b)
	r.glanceFrom = began.Add(glanceShare * time.Since(began))
	return err == nil && !unfinished && last == r.horizon.Last(), err
}

// remembersEvents reports whether events are in progress or blocked. Only a poll notices that
// an operator has discarded a blocking one.
func (r *reader) remembersEvents() bool {
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	return r.state.memory.count() > 0 || r.state.blocked.Count() > 0
}
