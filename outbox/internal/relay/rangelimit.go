package relay

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// minRange is a number of seqs that is quick to read, even if all their rows are dead. A seq is an
// event's number from the outbox's sequence, by which the reader reads the table (see [cursor]).
const minRange = 1000

// rangeLimit limits the range of seqs that one read covers. Its zero value sets no limit.
//
// While a long transaction holds an old snapshot, vacuum cannot remove the index entries of
// published events. A read from seq 0 must step over all these dead entries, and may exceed
// StatementTimeout. After such a timeout, the reader reads in short ranges of seqs. It doubles the
// range after each quick read, because billions of old seqs may have no entry at all.
//
// When the grown range reaches the dead entries, it can be far too long. So the reader asks the
// server to cancel a slow read early, and then shrinks the range. After a timeout in the client,
// the server may have crashed, and the reader must return to seq 0. A cancellation by the server
// shows that it has not crashed, so the reader keeps its position.
type rangeLimit struct {
	// seqs is the length of the range, or 0 for no limit.
	seqs int64

	// overhead is the time of a read of minRange, which includes the wait for a connection.
	overhead time.Duration
}

func (r *rangeLimit) isLimited() bool { return r.seqs > 0 }

// noteError begins to limit the reads after a poll that has timed out.
func (r *rangeLimit) noteError(err error) {
	if errors.Is(err, context.DeadlineExceeded) || sqlstate.IsTimeout(err) {
		r.seqs = minRange
	}
}

// apply limits a read to the range, and sets the time after which the server cancels it. A read of
// minRange is not cancelled early, because it cannot shrink, and the server may just be slow.
func (r *rangeLimit) apply(c *cursor, timeout time.Duration) {
	if r.isLimited() && c.upTo-c.after > r.seqs {
		c.upTo, c.isShortened = c.after+r.seqs, true
	}
	if r.seqs > minRange {
		c.cancelAfter = max(timeout/10, time.Millisecond)
	}
}

// adapt changes the range after a read, and returns the progress of its cursor. got and err are the
// result of that read.
func (r *rangeLimit) adapt(c *cursor, got progress, err error) (progress, error) {
	switch {
	case c.cancelAfter > 0 && sqlstate.Is(err, sqlstate.Cancelled):
		// The range was too long. That is no error: the cursor stays, and tries a shorter range.
		r.seqs = max(min(r.seqs, c.upTo-c.after)/8, minRange)
		return progress{last: c.after, more: true}, nil
	case !r.isLimited(), err != nil, got.torn, got.more:
		// There is no limit, or the read has not covered its range: it has failed, it was discarded because it
		// may have missed events (torn), or it has stopped before the end (more).
		return got, err
	}

	// A read is quick if it takes little longer than one of minRange, and is far from being cancelled.
	if r.seqs == minRange {
		r.overhead = c.pace.took
	}
	isQuick := c.pace.took <= 2*r.overhead+c.cancelAfter/4
	switch {
	case isQuick && c.isShortened:
		r.seqs = min(r.seqs, math.MaxInt64/2) * 2
	case isQuick && c.after == 0: // One read covers the whole table again.
		r.seqs = 0
	}

	// The read has covered its whole range, so the cursor moves to the end, even if it found no event.
	got.last, got.more = max(c.after, c.upTo), c.isShortened
	return got, nil
}
