package stored

import (
	"slices"
	"time"
)

// An open transaction holds back the floor of a [cursor], because it may have written rows that no poll can see
// yet. If it stayed open for minutes, each poll would read all index entries since its start, including the whole
// backlog of a crowded key.
//
// So the floor passes a transaction that has been open for longWriterAge. The cursor remembers where the rows of
// that long writer can begin, and returns there when it has ended. The statements that take rows make that
// check too, with their own snapshot. They could otherwise see a new row of the writer, and miss an older one.

// longWriterAge is above the duration of most transactions, because the end of a long writer costs a further poll.
const longWriterAge = time.Second

// longWriter is an open transaction that the floor has passed. Its rows are not due before at, and come after seq.
type longWriter struct {
	id  int64
	at  time.Time
	seq int64
}

// longWriters has at most one element for each session or prepared transaction of the server.
type longWriters []longWriter

// columns returns the fields as arguments of a statement.
func (ws longWriters) columns() (ids []int64, ats []time.Time, seqs []int64) {
	for _, w := range ws {
		ids, ats, seqs = append(ids, w.id), append(ats, w.at), append(seqs, w.seq)
	}
	return ids, ats, seqs
}

// openWriters is the snapshot at the end of a poll. Of the transactions with an id below limit, only ids are open.
type openWriters struct {
	limit int64
	ids   []int64
}

// watchesWriters reports whether the next poll must read the [openWriters]. Cheap polls need no floor.
func (c *cursor) watchesWriters() bool { return c.fullReadDelay > 0 || len(c.longWriters) > 0 }

// returnToEndedWriters forgets the long writers that have ended, and moves the floor back to their rows.
func (c *cursor) returnToEndedWriters(p *poll) {
	var stillOpen longWriters
	for _, w := range c.longWriters {
		if slices.Contains(p.open.ids, w.id) {
			stillOpen = append(stillOpen, w)
			continue
		}
		p.ended = append(p.ended, w)
		if w.at.Before(c.floor) {
			c.floor = w.at
		}
	}
	c.longWriters = stillOpen
}

// passLongWriters lets the next poll move the floor to the candidate, if only long writers hold that back.
func (c *cursor) passLongWriters(p *poll) {
	if p.open.limit < c.candidate.next { // the snapshot may not list all writers of the candidate
		return
	}
	var further longWriters
	for _, id := range p.open.ids {
		isKnown := slices.ContainsFunc(c.longWriters, func(w longWriter) bool { return w.id == id })
		if id < c.candidate.next && !isKnown {
			further = append(further, longWriter{id: id, at: c.safeUntil, seq: c.safeSeq})
		}
	}
	if len(further) == 0 || p.writers.at.Sub(c.candidate.at) >= longWriterAge {
		c.longWriters = append(c.longWriters, further...)
		c.candidate.next = 0
	}
}
