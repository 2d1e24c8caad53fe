package relay

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
)

const (
	// reloadEvery is the shortest interval at which all blocks are read again.
	reloadEvery = 500 * time.Millisecond

	// Only the first waiting row of an aggregate defines its block. But an aggregate can have many such
	// rows if an operator has parked them, by setting next_attempt_at by hand. maxBlockRows limits these
	// further rows that one load reads for an aggregate type.
	maxBlockRows = 100_000

	// blockPage is the number of rows in one statement.
	blockPage = 2000
)

// reloader finds the blocked aggregates in the table. A row blocks its aggregate while it waits for
// a retry. It also does so in quarantine, unless [Config.Continue] lets the later events pass.
//
// When the relay gains a lease, the reloader loads its blocks before the reader takes any of its
// events. Otherwise an event could overtake one that failed under the previous owner. It also loads
// all blocks periodically, because operators retry and discard events.
type reloader struct {
	*env
	state *state

	due time.Time // due is when all blocks are read again.
}

// reload runs in each poll, before the reader reads events. It loads the blocks of the leases that are not
// loaded yet, or those of all leases if that is due.
func (r *reloader) reload(ctx context.Context) error {
	began := time.Now()
	all := !began.Before(r.due)
	r.state.mu.Lock()
	grants := r.state.leases.Unloaded()
	if all {
		grants = r.state.leases.Kept()
	}
	r.state.mu.Unlock()

	for _, span := range grants.Leases().Spans() {
		if err := r.reloadSpan(ctx, span, grants); err != nil {
			return fmt.Errorf("read blocked aggregates: %w", err)
		}
	}
	if all { // Full reloads take at most a fifth of the reader's time.
		r.due = time.Now().Add(max(reloadEvery, 4*time.Since(began)))
	}
	return nil
}

// reloadSpan loads the blocks of a span, which is a range of adjacent leases. The reader then returns to
// the events whose blocks have ended, and the queues drop the events that are blocked now.
func (r *reloader) reloadSpan(ctx context.Context, span lease.Span, grants *lease.Grants) error {
	s := r.state
	s.blockRows.Lock() // The recorder must not write a failure between this read and the merge.
	defer s.blockRows.Unlock()
	s.mu.Lock()
	room := s.blocked.RoomForRows(span.Leases)
	s.mu.Unlock()
	rows, err := r.readRows(ctx, span, grants, room)
	if err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	rows.Leases = span.Leases & s.leases.StillHeld(grants) // A lease may have been lost meanwhile.
	s.revisit(s.blocked.Merge(rows, s.memory.has))
	for _, stream := range s.streams.byKind {
		s.prune(stream, time.Now())
	}
	s.leases.MarkLoaded(rows.Leases)
	return nil
}

// readRows reads the blocking rows of a span page by page, and keeps at most room blocks.
// Once a type is beyond a limit, the next pages leave it out.
func (r *reloader) readRows(ctx context.Context, span lease.Span, grants *lease.Grants, room int) (blocked.Rows, error) {
	found := blocked.Rows{ByAggregate: make(map[blocked.Aggregate]blocked.Row), Incomplete: make(map[string]bool)}

	// For each type, blocks counts the blocked aggregates, and further their rows after the first.
	blocks, further := make(map[string]int), make(map[string]int)

	// Each row is scanned into last, and the next page begins after it. Shard -1 precedes all rows.
	last := blockingRow{shard: -1}
	keepFirst := func() error { // The first row of an aggregate defines its block.
		a := last.head.Aggregate
		_, known := found.ByAggregate[a]
		switch {
		case known && further[a.Kind] < maxBlockRows:
			further[a.Kind]++
		case known, found.Incomplete[a.Kind], blocks[a.Kind] >= r.cfg.MaxBlocked, len(found.ByAggregate) >= room:
			// The type has too many further rows or too many blocks, or the room for all types is used up.
			// Incomplete tells package blocked that the table may have blocks that this load lacks.
			found.Incomplete[a.Kind] = true
		default:
			found.ByAggregate[a] = last.block(grants)
			blocks[a.Kind]++
		}
		return nil
	}
	for {
		var page pgconn.CommandTag
		leftOut := slices.AppendSeq([]string{}, maps.Keys(found.Incomplete)) // A nil slice would be NULL.
		b := &pgx.Batch{}
		b.Queue(r.sql("blocked"), span.Lo, span.Hi, blockPage, !r.cfg.Continue, last.shard, last.head.Seq, leftOut).Query(func(rows pgx.Rows) (err error) {
			page, err = pgx.ForEachRow(rows, last.targets(), keepFirst)
			return err
		})
		if _, err := r.db.read(ctx, b); err != nil || page.RowsAffected() < blockPage {
			return found, err
		}
	}
}

// blockingRow holds the columns of queries/blocked.sql.
type blockingRow struct {
	head        blocked.Event
	shard       int16
	attempts    int   // attempts counts the failed attempts under epoch.
	epoch       int64 // epoch is that of the lease at the last failure. Each new owner gets a higher one.
	quarantined bool
	secondsLeft float64 // secondsLeft is the time until the next attempt.
}

func (r *blockingRow) targets() []any {
	h := &r.head
	return []any{&h.Aggregate.Kind, &h.Aggregate.ID, &r.shard, &h.Seq, &h.ID, &r.attempts, &r.epoch, &r.quarantined, &r.secondsLeft}
}

// block converts the row for package blocked. The attempts count only if they were made under the relay's
// present epoch, so a new owner starts with a short backoff.
func (r *blockingRow) block(grants *lease.Grants) blocked.Row {
	row := blocked.Row{Head: r.head}
	row.Head.Lease = lease.Of(r.shard)
	if grants.Has(lease.Grant{Lease: row.Head.Lease, Epoch: r.epoch}) {
		row.Attempts = max(r.attempts, 0)
	}
	if !r.quarantined {
		row.Due = time.Now().Add(time.Duration(r.secondsLeft * float64(time.Second)))
	}
	return row
}
