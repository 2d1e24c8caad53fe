package blocked

import (
	"time"

	"github.com/semel-go/semel/outbox/internal/lease"
)

// Row is a block that was read from the table. Its head is the failed event that blocks the aggregate.
type Row struct {
	Head     Event
	Attempts int       // Attempts counts the head's attempts since this relay acquired the lease.
	Due      time.Time // Due is the time of the next attempt. It is zero for a head in quarantine.
}

// Rows is the blocks that the table records for the shards of some leases.
type Rows struct {
	Leases      lease.Set
	ByAggregate map[Aggregate]Row

	// Incomplete has the aggregate types with more blocks than were read. The relay stops reading the events
	// of such a type: see [Set.Recount].
	Incomplete map[string]bool
}

// Merge updates the blocks in memory from the table, where operators may have retried, postponed or
// discarded events. It changes only the blocks of rows.Leases. It returns the heads of the blocks
// that have ended, so that the reader can return to the events behind them. inMemory reports
// whether the relay is processing the event with a seq.
func (s *Set) Merge(rows Rows, inMemory func(seq int64) bool) (ended []Event) {
	s.noteIncomplete(rows.Leases, rows.Incomplete)

	// Drop the blocks that rows lacks, with two exceptions. A transient block, whose failure may be an outage,
	// never has a row. And if the relay is still processing a head, its row may not be written yet.
	//
	// If the rows of a type are incomplete, the table may still have a dropped block, so that block does not
	// count as ended. The whole type stops instead.
	for a, b := range s.blocks {
		_, found := rows.ByAggregate[a]
		gone := !found && rows.Leases.Has(b.head.Lease)
		if gone && !b.transient && !inMemory(b.head.Seq) {
			if !rows.Incomplete[a.Kind] {
				ended = append(ended, b.head)
			}
			delete(s.blocks, a)
		}
	}

	// Add the blocks of the table, or replace those in memory.
	for a, row := range rows.ByAggregate {
		if !rows.Leases.Has(row.Head.Lease) {
			continue
		}
		fresh := &block{head: row.Head, attempts: row.Attempts, due: row.Due}
		switch known := s.blocks[a]; {
		case known == nil:
		case known.takesPrecedence(row, inMemory):
			continue
		case known.head.Seq == row.Head.Seq:
			fresh.history = known.history
		case known.head.Seq < row.Head.Seq: // A later event blocks now, so the events before it are free.
			ended = append(ended, known.head)
		}
		s.blocks[a] = fresh
	}
	return ended
}

// takesPrecedence reports whether Merge must keep this block and ignore the row. While the relay is
// processing the head, the row may still lack the newest result. And a transient block exists only
// in memory, so another event's row must not replace it.
func (b *block) takesPrecedence(row Row, inMemory func(seq int64) bool) bool {
	return inMemory(b.head.Seq) || b.transient && b.head.Seq != row.Head.Seq
}
