package backlogs

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/tables/stored"
)

// searchEvery is the time between two searches for the backlogs of other processes.
const searchEvery = 2 * time.Second

// Turns is a poller's view of the backlogs. It is safe for concurrent use, except that calls of [Turns.Take]
// must not overlap.
type Turns struct {
	tracker *Tracker

	// The search for the backlogs of other processes continues at the name searchFrom, not before nextSearch.
	searchFrom string
	nextSearch time.Time
}

// Turns returns the view of a new poller.
func (b *Tracker) Turns() *Turns { return &Turns{tracker: b} }

// IsEmpty reports whether no backlog is known.
func (t *Turns) IsEmpty() bool { return t.tracker.scheduler.IsEmpty() }

// NextIn returns the time until the next turn is due, but at most longest.
func (t *Turns) NextIn(longest time.Duration) time.Duration {
	return t.tracker.scheduler.NextTurnIn(longest)
}

// Take leases at most n rows of the backlogs whose turn is due.
func (t *Turns) Take(ctx context.Context, owner pgtype.UUID, terms stored.Terms, n int) ([]*stored.Row, error) {
	if err := t.search(ctx); err != nil {
		return nil, err
	}
	cfg, scheduler := &t.tracker.cfg, t.tracker.scheduler
	turns, keys := scheduler.BeginTurns(n)
	if len(turns)+len(keys) == 0 {
		return nil, nil
	}
	rows, err := cfg.Rows.TakeTurns(ctx, cfg.DB, owner, terms, turns, keys, cfg.MaxInFlightBytes)
	if err == nil { // after an error, End is not needed: Begin has already planned each backlog's next turn
		scheduler.EndTurns(turns)
	}
	return rows, err
}

// search reads some names of backlogs from the table, if that is due.
func (t *Turns) search(ctx context.Context) error {
	if time.Now().Before(t.nextSearch) {
		return nil
	}
	cfg := &t.tracker.cfg
	names, from, err := cfg.Rows.Backlogs(ctx, cfg.DB, t.searchFrom)
	t.searchFrom, t.nextSearch = from, time.Now().Add(searchEvery)
	t.tracker.scheduler.Add(names...)
	return err
}

// Hold notes that the poller holds a row, whether it is in a backlog or not.
func (t *Turns) Hold(row *stored.Row) {
	keys := t.tracker.keys
	if row.Key.Valid && row.Backlog.Valid {
		keys.Add(row.Key.Int64, row.Backlog.String)
	}
	if row.Key.Valid && !keys.IsEmpty() {
		keys.SetTaken(row.Key.Int64, true)
	}
}

// Release notes that the poller no longer holds a row. If the row was in a backlog, the next row of its key or
// its backlog may now run, so Release wakes the poller. Under MaxRate, the backlog's next invitation does that.
func (t *Turns) Release(row *stored.Row) {
	b := t.tracker
	if row.Key.Valid && !b.keys.IsEmpty() {
		b.keys.SetTaken(row.Key.Int64, false)
	}
	if !row.Backlog.Valid {
		return
	}
	if row.Key.Valid {
		b.scheduler.CheckKeyLater(row.Key.Int64)
	}
	if !row.InTurn || b.scheduler.Release(row.Backlog.String) {
		b.wakePoller()
	}
}
