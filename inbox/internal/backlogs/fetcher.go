package backlogs

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/tables/stored"
)

// searchEvery is the time between two searches for the backlogs of other processes.
const searchEvery = 2 * time.Second

// Fetcher leases the rows of the backlogs for one poller. It is safe for concurrent use, except that calls of
// [Fetcher.Take] must not overlap.
type Fetcher struct {
	tracker *Tracker

	// The search for the backlogs of other processes continues at the name searchFrom, not before nextSearch.
	searchFrom string
	nextSearch time.Time
}

// NewFetcher returns the fetcher of a new poller.
func (t *Tracker) NewFetcher() *Fetcher { return &Fetcher{tracker: t} }

// IsEmpty reports whether no backlog is known.
func (f *Fetcher) IsEmpty() bool { return f.tracker.scheduler.IsEmpty() }

// NextIn returns the time until the next fetch is due, but at most longest.
func (f *Fetcher) NextIn(longest time.Duration) time.Duration {
	return f.tracker.scheduler.NextFetchIn(longest)
}

// Take leases at most n rows of the backlogs whose fetch is due.
func (f *Fetcher) Take(ctx context.Context, owner pgtype.UUID, terms stored.Terms, n int) ([]*stored.Row, error) {
	if err := f.search(ctx); err != nil {
		return nil, err
	}
	cfg, scheduler := &f.tracker.cfg, f.tracker.scheduler
	fetches, keys := scheduler.BeginFetches(n)
	if len(fetches)+len(keys) == 0 {
		return nil, nil
	}
	rows, err := cfg.Rows.RunFetches(ctx, cfg.DB, owner, terms, fetches, keys, cfg.MaxInFlightBytes)
	if err == nil { // after an error, BeginFetches has already planned each backlog's next fetch
		scheduler.EndFetches(fetches)
	}
	return rows, err
}

// search reads some names of backlogs from the table, if that is due.
func (f *Fetcher) search(ctx context.Context) error {
	if time.Now().Before(f.nextSearch) {
		return nil
	}
	cfg := &f.tracker.cfg
	names, from, err := cfg.Rows.Backlogs(ctx, cfg.DB, f.searchFrom)
	f.searchFrom, f.nextSearch = from, time.Now().Add(searchEvery)
	f.tracker.scheduler.Add(names...)
	return err
}

// Hold notes that the poller holds a row, whether it is in a backlog or not.
func (f *Fetcher) Hold(row *stored.Row) {
	keys := f.tracker.keys
	if row.Key.Valid && row.Backlog.Valid {
		keys.Add(row.Key.Int64, row.Backlog.String)
	}
	if row.Key.Valid && !keys.IsEmpty() {
		keys.SetTaken(row.Key.Int64, true)
	}
}

// Release notes that the poller no longer holds a row. If the row was in a backlog, the next row of its key or
// its backlog may now run, so Release wakes the poller. Under MaxRate, the backlog's next invitation does that.
func (f *Fetcher) Release(row *stored.Row) {
	t := f.tracker
	if row.Key.Valid && !t.keys.IsEmpty() {
		t.keys.SetTaken(row.Key.Int64, false)
	}
	if !row.Backlog.Valid {
		return
	}
	if row.Key.Valid {
		t.scheduler.CheckKeyLater(row.Key.Int64)
	}
	if !row.FromBacklog || t.scheduler.Release(row.Backlog.String) {
		t.wakePoller()
	}
}
