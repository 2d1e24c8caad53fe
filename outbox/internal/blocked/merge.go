package blocked

import (
	"time"

	"github.com/semel-go/semel/outbox/internal/lease"
)

// Row is a stored block as the table has it.
type Row struct {
	Head     Event
	Attempts int       // Attempts counts those that the head spent under the present grant.
	Due      time.Time // Due is zero for a head in quarantine.
}

// Rows is the stored blocks of some leases.
type Rows struct {
	Leases      lease.Set
	ByAggregate map[Aggregate]Row

	// Incomplete has the aggregate types with more blocks than were read. They stop, see [Set.Recount].
	Incomplete map[string]bool
}

// Merge brings the blocks of the rows' leases up to date, because operators retry,
// park and discard events. It returns the former heads whose events are now free.
// inMemory reports whether the relay is processing the event with a seq.
func (s *Set) Merge(rows Rows, inMemory func(seq int64) bool) (ended []Event) {
	s.noteIncomplete(rows.Leases, rows.Incomplete)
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
		case known.head.Seq < row.Head.Seq:
			ended = append(ended, known.head)
		}
		s.blocks[a] = fresh
	}
	return ended
}

// takesPrecedence reports whether the relay knows more about an aggregate than its row
// shows. A head in memory has a result that the row may still lack. A transient
// head has no row that could speak for it, and the row of another event must not free it.
func (b *block) takesPrecedence(row Row, inMemory func(seq int64) bool) bool {
	return inMemory(b.head.Seq) || b.transient && b.head.Seq != row.Head.Seq
}
