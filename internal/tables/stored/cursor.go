package stored

import (
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/durable"
)

const (
	// If a full read, one from the start of the index, passes at most maxCheapEntries, every poll is a
	// full read.
	maxCheapEntries = 1000

	// Otherwise each entry delays the next full read by delayPerEntry, which is about 50 times the cost
	// of reading it. maxFullReadDelay equals the default lease, because a crash can delay a message for
	// that long anyway.
	delayPerEntry    = 4 * time.Microsecond
	maxFullReadDelay = time.Minute

	// While a row is leased, its due time is the end of that lease. So a row that is handled and deleted leaves a
	// dead index entry at a time in the future. To avoid those entries, a poll that begins at the floor (see
	// [cursor]) looks only a short time ahead for the next due row: busyAhead if the last poll took rows, and
	// otherwise idleAhead.
	busyAhead, idleAhead = 20 * time.Millisecond, time.Second
)

// cursor decides where a poll begins in an index of due times. It does no I/O.
//
// While an old snapshot is open, as during pg_dump, the index keeps the entries of all rows that were
// deleted since. A poll from the start of the index would read them all. So when such a read has become
// expensive, polls begin at the floor: a due time before which no row is expected.
//
// The floor must not move past a row that a poll has seen and not taken, or past one that has yet to commit.
// Each writer gets its transaction id before it reads the clock. So the floor moves to a time only after all
// transactions that had an id at that time have ended, except long ones: see [longWriter].
//
// If this process makes a row ready in the past, it lowers the floor. Another session can do the same
// unnoticed, so a poll still reads from the start now and then.
type cursor struct {
	// floor is zero if it is unknown. It is valid only on server.
	floor  time.Time
	server durable.Server

	// safeUntil is the time up to which the floor may move: all transactions that were writing at that
	// time have ended, or are in longWriters. The time of candidate becomes safeUntil when that holds for it too.
	safeUntil   time.Time
	candidate   writers
	longWriters longWriters

	// highestSeq is that of all rows that polls have taken. safeSeq is what it was at safeUntil. A writer also
	// gets its transaction id before it draws a seq, so only long writers can still commit a row up to safeSeq.
	highestSeq, safeSeq int64

	// nextFullRead is the local time of the next read from the start of the index, and fullReadDelay the
	// interval between such reads.
	nextFullRead  time.Time
	fullReadDelay time.Duration

	lastPollTookRows bool
}

// writers describes the transactions that were writing at one time, by the server's clock.
type writers struct {
	at time.Time

	// All transactions with an id below oldest have ended. Those that get an id later get at least next.
	oldest, next int64

	// seq is the cursor's highestSeq before that time.
	seq int64
}

// poll is one read of an index, with its findings.
type poll struct {
	// from is where the read begins: the floor, or -infinity. ahead limits how far into the future the poll
	// looks for the next due row. NULL means no limit.
	from  pgtype.Timestamptz
	ahead pgtype.Interval

	writers writers
	server  durable.Server

	// open is zero unless [cursor.watchesWriters]. ended has the long writers that are missing from it.
	open  openWriters
	ended longWriters

	// taken counts the rows that it took, and entries the index entries that it read.
	taken   int
	entries int64

	// earliestLeft is the earliest due time among the rows that the poll has not taken. nextDueIn is the
	// time from now to the next due row. Each may be NULL.
	earliestLeft pgtype.Timestamptz
	nextDueIn    pgtype.Interval
}

func fromStart() pgtype.Timestamptz {
	return pgtype.Timestamptz{InfinityModifier: pgtype.NegativeInfinity, Valid: true}
}

func (p *poll) isFromStart() bool { return p.from.InfinityModifier == pgtype.NegativeInfinity }

// begin returns the next poll. It reads from the start if the floor is unknown, or if such a read is due. An
// unknown floor is the zero time, whose Unix time is negative.
func (c *cursor) begin(now time.Time) *poll {
	if c.floor.Unix() <= 0 || !now.Before(c.nextFullRead) {
		c.nextFullRead = now.Add(c.fullReadDelay) // if this read times out, the next poll still has the floor
		return &poll{from: fromStart()}
	}
	ahead := idleAhead
	if c.lastPollTookRows {
		ahead = busyAhead
	}
	return &poll{from: pgtype.Timestamptz{Time: c.floor, Valid: true}, ahead: Interval(ahead)}
}

// end moves the cursor after a poll has committed. It reports whether that poll's floor was valid.
func (c *cursor) end(p *poll, now time.Time) (valid bool) {
	clockWentBack := p.writers.at.Before(c.candidate.at)
	if !p.server.Is(c.server) || clockWentBack {
		*c = cursor{server: p.server} // the cursor's times and transaction ids no longer apply
		if !p.isFromStart() {
			return false
		}
	}
	if p.writers.oldest >= c.candidate.next { // all transactions of the candidate have ended
		c.safeUntil, c.safeSeq = c.candidate.at, c.candidate.seq
		c.candidate = p.writers
		c.candidate.seq = c.highestSeq
	}
	c.floor, c.lastPollTookRows = c.safeUntil, p.taken > 0
	c.lower(p.earliestLeft)
	c.returnToEndedWriters(p)
	c.passLongWriters(p)
	if p.isFromStart() {
		c.fullReadDelay = 0
		if p.entries > maxCheapEntries {
			c.fullReadDelay = min(time.Duration(p.entries)*delayPerEntry, maxFullReadDelay)
		}
		c.nextFullRead = now.Add(c.fullReadDelay)
	}
	return true
}

// lower makes the next poll begin at to or earlier, unless to is NULL.
func (c *cursor) lower(to pgtype.Timestamptz) {
	if to.Valid && to.Time.Before(c.floor) {
		c.floor = to.Time
	}
}
